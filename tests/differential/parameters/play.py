"""Plays the cells of the matrix on a server, and stores and compares the answers."""
import os
import pathlib
import re
import struct
import sys
import zlib

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "live" / "lib"))
import matrix  # noqa: E402
import raw_client as b  # noqa: E402

TYPES = "types"  # This cell has no value. Its answer is the types that the reply to PREPARE gives the placeholders.
TYPE_NAMES = {b.LONGLONG: "integer", b.NEWDECIMAL: "decimal", b.DOUBLE: "double", b.DATE: "date", b.TIME: "time", b.DATETIME: "datetime",
              b.YEAR: "year", b.BIT: "bit", b.JSON: "json", b.GEOMETRY: "geometry", b.VAR_STRING: "string", b.LONG_BLOB: "blob"}
LONG_DATA_TYPES = {b.TINY_BLOB, b.MEDIUM_BLOB, b.LONG_BLOB, b.BLOB, b.VAR_STRING, b.STRING}


def flags_of(place, value):
    """Spreads the flags over the cells, so that a run that plays each cell once still uses all flags in every place."""
    names = list(matrix.FLAGS)
    return names[(zlib.crc32(place.encode()) + list(matrix.VALUES).index(value)) % len(names)]


def shown(value, kind):
    if value is None:
        return "NULL"
    if isinstance(value, bytes):
        text = value.decode(errors="replace")
        return text if text.isprintable() and "\ufffd" not in text else "0x" + value.hex()
    if not isinstance(value, tuple):
        return repr(value).removesuffix(".0")
    fraction = f".{value[-1]:06}" if value[-1] else ""
    if kind == b.TIME:
        return f"{'-' * value[0]}{value[1] * 24 + value[2]:02}:{value[3]:02}:{value[4]:02}{fraction}"
    return "{:04}-{:02}-{:02}".format(*value) + ("" if kind == b.DATE else " {:02}:{:02}:{:02}".format(*value[3:]) + fraction)


class Client(b.RawClient):
    """A connection that executes all statements with one set of flags."""

    def __init__(self, port, flags):
        super().__init__(port, flags.capabilities)
        self.flags = flags

    def release(self, statement):
        self.write(struct.pack("<BI", b.COM_STMT_CLOSE, statement))

    def with_long_data(self, statement, index, parameter):
        if not self.flags.has_long_data or parameter.type not in LONG_DATA_TYPES:
            return parameter
        data = b.Packet(parameter.data).string()
        self.send_long_data(statement, index, data[:1])
        self.send_long_data(statement, index, data[1:])
        return b.Parameter(parameter.type)

    def rows(self, statement, parameters, with_types=True):
        parameters = [self.with_long_data(statement, index, parameter) for index, parameter in enumerate(parameters)]
        if self.flags.execute & matrix.PARAMETER_COUNT_AVAILABLE and not self.flags.repeats:
            parameters.append(matrix.string(b.STRING, "an attribute")._replace(name=b"note"))
        rows = self.execute(statement, parameters, self.flags.execute, with_types)
        if self.status & b.CURSOR_EXISTS:
            rows = self.fetch(statement, 1 << 20)
        text = ";".join(",".join(shown(value, kind) for value, (kind, _) in zip(row, self.columns)) for row in rows) if rows else "none"
        while self.status & b.MORE_RESULTS:
            self.read_result(self.binary_row)
        return text

    def outcome(self, statement, parameters, reading, with_types):
        """Returns the rows of a query, or the rows that another statement stores, or the number of the error."""
        try:
            if not reading:
                return self.rows(statement, parameters, with_types)
            self.query("BEGIN")
            self.rows(statement, parameters, with_types)
            return ";".join(shown(value, None) for value, in self.query(reading)) or "none"
        except b.Refused as error:
            return f"!{error}"
        finally:
            if reading:
                self.query("ROLLBACK")

    def answer(self, place, value):
        statement = self.prepare(place)
        parameters = [matrix.VALUES[value]] * len(self.parameter_types)
        for with_types in (True, False) if self.flags.repeats else (True,):
            answer = self.outcome(statement, parameters, matrix.PLACES[place], with_types)
        self.release(statement)
        return answer

    def types(self, sql):
        self.release(self.prepare(sql))
        return " ".join(TYPE_NAMES.get(kind, str(kind)) + "+" * (kind == b.LONGLONG and is_unsigned) for kind, is_unsigned in self.parameter_types)


class Server:
    """A database of the test on one server, and a connection for each set of flags."""

    def __init__(self, ports):
        self.database = f"parameters_{os.getpid()}"
        self.clients = {name: Client(ports[i % len(ports)], flags) for i, (name, flags) in enumerate(matrix.FLAGS.items())}
        self.plain = self.clients["plain"]
        self.plain.query(f"CREATE DATABASE {self.database} COLLATE utf8mb4_0900_ai_ci")
        for client in self.clients.values():
            client.query(f"USE {self.database}")
            client.query(matrix.SESSION)
        for sql in matrix.SETUP:
            self.plain.query(sql)

    def close(self):
        self.plain.query(f"DROP DATABASE {self.database}")
        for client in self.clients.values():
            client.close()

    def answers(self, places, flags=None):
        """Returns {(place, value): answer}. Without `flags`, each cell has those of flags_of."""
        found = {}
        for place in places:
            found[place, TYPES] = self.plain.types(place)
            for value in matrix.VALUES:
                found[place, value] = self.clients[flags or flags_of(place, value)].answer(place, value)
        return found


def save_recording(answers):
    columns = [TYPES, *matrix.VALUES]
    lines = [["place", *columns], *([place, *(answers[place, value] for value in columns)] for place in matrix.PLACES)]
    (HERE / "mysql.tsv").write_text("".join("\t".join(line) + "\n" for line in lines), encoding="utf-8")


def load_recording():
    (_, *columns), *lines = (line.split("\t") for line in (HERE / "mysql.tsv").read_text(encoding="utf-8").splitlines())
    return {(place, value): answer for place, *answers in lines for value, answer in zip(columns, answers, strict=True)}


def load_differences():
    lines = (HERE / "differences.txt").read_text(encoding="utf-8").splitlines()
    rows = [line.split(" ; ") for line in lines if line and not line.startswith("#")]
    return {(place, value): answer for place, values, answer in rows for value in values.split(" & ")}


def meaning(answer):
    """Two errors are equal, and so are two numbers or times that differ only in the zeros that end their fractions."""
    return "!" if answer.startswith("!") else re.sub(r"(?:(\.\d*[1-9])|\.)0*(?=;|$)", r"\1", answer)


def faults(mysql, tessera):
    """Yields a line for each answer of Tessera that is not MySQL's, or not the one that differences.txt gives instead."""
    known = load_differences()
    for cell, answer in tessera.items():
        if meaning(answer) != meaning(known.get(cell, mysql[cell])):
            yield f"{cell[0]} with {cell[1]}: MySQL {mysql[cell]}, Tessera {answer}" + (f", listed {known[cell]}" if cell in known else "")
