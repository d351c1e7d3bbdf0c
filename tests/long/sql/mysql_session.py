"""A connection for mysql_suite.py, which gives the answers of the text protocol and of prepared statements in one form.

Statements and values are strings in Latin-1. It maps each byte to one character, so any character set passes through.
"""
import contextlib
import dataclasses
import struct

import pymysql
from pymysql.connections import MySQLResult
from pymysql.constants import CLIENT, COMMAND, FIELD_TYPE, FLAG

from mysqltest import text_of
from raw_client import Packet

ANSWER_SECONDS = 60
LOST, STALLED = -1, -2  # These take the place of an error's number.
FLOATING_SCALE = 31
# The clock is fixed so that both servers have the same NOW(). A lock that a file never releases must not cost much time.
SETTINGS = "SET NAMES utf8mb4, timestamp = 1700000000, time_zone = '+03:00', innodb_lock_wait_timeout = 2, lock_wait_timeout = 5"


@dataclasses.dataclass
class Answer:
    error: int = 0
    message: str = ""
    labels: list = dataclasses.field(default_factory=list)
    rows: list = dataclasses.field(default_factory=list)  # those of all result sets
    affected_rows: int = 0


def temporal_text(parts, field):
    if field.type_code == FIELD_TYPE.DATE:
        return "%04d-%02d-%02d" % parts[:3]
    fraction = f".{parts[-1]:06}"[:field.scale + 1].rstrip(".")
    if field.type_code == FIELD_TYPE.TIME:
        is_negative, days, hours, minutes, seconds, _ = parts
        return f"{'-' * is_negative}{days * 24 + hours:02}:{minutes:02}:{seconds:02}{fraction}"
    return "%04d-%02d-%02d %02d:%02d:%02d" % parts[:6] + fraction


def read_binary_value(packet, field):
    value = packet.value(field.type_code, field.flags & FLAG.UNSIGNED)
    if isinstance(value, tuple):
        return temporal_text(value, field)
    if isinstance(value, float) and field.scale < FLOATING_SCALE:
        return f"{value:.{field.scale}f}"
    if isinstance(value, float):
        return f"{value:.6g}" if field.type_code == FIELD_TYPE.FLOAT else repr(value).removesuffix(".0")
    return value


class BinaryResult(MySQLResult):
    """The result of a prepared statement, which PyMySQL cannot read by itself."""

    def _read_row_from_packet(self, packet):
        packet = Packet(packet.get_all_data()[1:])
        nulls = int.from_bytes(packet.take((len(self.fields) + 9) // 8), "little") >> 2
        return [None if nulls >> index & 1 else read_binary_value(packet, field) for index, field in enumerate(self.fields)]


def comparable(value, field):
    """Returns the value as text. A DOUBLE keeps 13 digits, because its last ones depend on the order of the operations."""
    text = text_of(value)
    return f"{float(text):.13g}" if field.type_code == FIELD_TYPE.DOUBLE and len(text) > 14 else text


class Session:
    """A statement starts with send(), or with prepare() and execute(). Then reap() returns its Answer. No method raises
    the errors of the server or the connection, except for the constructor."""

    def __init__(self, port, user="root", password="", database="test"):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, password=password, database=database, charset="utf8mb4",
                                          use_unicode=False, conv={}, autocommit=None, read_timeout=ANSWER_SECONDS,
                                          client_flag=CLIENT.MULTI_STATEMENTS, ssl_disabled=True)
        self.connection.encoding = "latin1"
        self.answer, self.result_type = Answer(), MySQLResult
        self.statement_id, self.parameter_count = None, 0
        self.query(SETTINGS)

    def close(self):
        self.connection._force_close()

    @contextlib.contextmanager
    def noting_errors(self):
        try:
            yield
        except pymysql.MySQLError as error:
            message = str(error.args[-1])
            self.answer = Answer(error.args[0] if self.connection.open else STALLED if "timed out" in message else LOST, message)

    def send(self, sql):
        self.answer, self.result_type = Answer(), MySQLResult
        with self.noting_errors():
            self.connection._execute_command(COMMAND.COM_QUERY, sql)

    def prepare(self, sql):
        """Replaces the session's prepared statement. Returns the number of the error, or 0."""
        self.answer, self.result_type = Answer(), BinaryResult
        with self.noting_errors():
            if self.statement_id is not None:
                self.connection._execute_command(COMMAND.COM_STMT_CLOSE, struct.pack("<I", self.statement_id))
            self.statement_id, self.parameter_count = None, 0
            self.connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
            self.statement_id, column_count, self.parameter_count = self.connection._read_packet().read_struct("<xIHH")
            for count in (self.parameter_count, column_count):
                for _ in range(count + 1 if count else 0):  # An EOF packet follows the definitions.
                    self.connection._read_packet()
        return self.answer.error

    def execute(self):
        if not self.answer.error:
            with self.noting_errors():
                self.connection._execute_command(COMMAND.COM_STMT_EXECUTE, struct.pack("<IBI", self.statement_id, 0, 1))

    def reap(self):
        with self.noting_errors():
            has_next = not self.answer.error
            while has_next:
                result = self.result_type(self.connection)
                result.read()
                if result.description:
                    self.answer.labels = [field.name.lower() for field in result.fields]
                    self.answer.rows += [tuple(map(comparable, row, result.fields)) for row in result.rows]
                else:
                    self.answer.affected_rows = result.affected_rows
                has_next = result.has_next
        return self.answer

    def query(self, sql):
        self.send(sql)
        return self.reap()
