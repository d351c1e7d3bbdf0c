"""A connection that converts no values. Each is None or a string, in which bytes that are not UTF-8 are surrogates.

PyMySQL only logs in and sends. Its parser of rows would use more processor time than all the servers together.
"""
import contextlib

import pymysql
from pymysql.constants import COMMAND

import live

(client,) = live.import_from("differential/isolation", "client")

PATIENCE_SECONDS = 300
PACKET_BYTES_MAX = 0xFFFFFF
NAME = 4  # the position of a column's name in its definition


class Refused(Exception):
    """The server has answered with an error. The arguments are its number and its message."""


def quoted(*names):
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def literal(text):
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def cells_of(packet):
    cells, at, end = [], 0, len(packet)
    while at < end:
        size, at = packet[at], at + 1
        if size == client.NULL:
            cells.append(None)
            continue
        if size > client.NULL:
            size, at = client.integer_at(packet, at - 1)
        cells.append(packet[at:at + size].decode("utf-8", "surrogateescape"))
        at += size
    return tuple(cells)


class Session(contextlib.AbstractContextManager):
    def __init__(self, port, user="root", password=""):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, password=password, autocommit=True,
                                          read_timeout=PATIENCE_SECONDS, write_timeout=PATIENCE_SECONDS)
        self.columns, self.has_warnings = [], False

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.connection.open:
            self.connection.close()

    def read_packet(self):
        read, packet, size = self.connection._rfile.read, b"", PACKET_BYTES_MAX
        while size == PACKET_BYTES_MAX:
            size = int.from_bytes(read(4)[:3], "little")
            packet += read(size)
        if not packet:
            raise pymysql.OperationalError("the server has closed the connection")
        if packet[0] == client.ERR:
            raise Refused(int.from_bytes(packet[1:3], "little"), packet[9:].decode(errors="replace"))
        return packet

    def read_until_eof(self):
        packets = []
        while (packet := self.read_packet())[0] != client.EOF or len(packet) > 5:
            packets.append(packet)
        return packets, packet

    def run(self, sql):
        """Returns the rows of the last result set. Raises Refused, or pymysql.Error if the connection is lost."""
        self.connection._execute_command(COMMAND.COM_QUERY, sql.encode("utf-8", "surrogateescape"))
        rows, status = [], client.MORE_RESULTS
        try:
            while status & client.MORE_RESULTS:
                if (packet := self.read_packet())[0] == client.OK:
                    at = client.integer_at(packet, client.integer_at(packet, 1)[1])[1]  # after the count of rows and the id
                    status, self.has_warnings = packet[at], any(packet[at + 2:at + 4])
                else:
                    (self.columns, _), (rows, eof) = self.read_until_eof(), self.read_until_eof()
                    status, self.has_warnings = eof[3], any(eof[1:3])
        except OSError as error:
            raise pymysql.OperationalError(str(error)) from None
        return list(map(cells_of, rows))

    def value(self, sql):
        return self.run(sql)[0][0]

    def records(self, sql):
        return [{cells_of(column)[NAME]: cell for column, cell in zip(self.columns, row)} for row in self.run(sql)]
