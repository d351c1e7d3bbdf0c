"""Sends and reads very long values, for tests/live/limits/test_long_values.py and
tests/long/limits/gibibyte_value.py.

A value repeats a block whose length is prime, so pieces that arrive in the wrong order change its
digest. Values are streamed and compared by digest. Only a literal is held in memory whole.
"""
import hashlib
import multiprocessing
import random
import struct
import time

import pymysql
from pymysql.constants import COMMAND

from live import expect
from queries import run

BLOCK_BYTES = 100003
PIECE_BYTES = 0xffffff


def connect(port, database="d"):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database=database, autocommit=True, read_timeout=300,
                           write_timeout=300, max_allowed_packet=1 << 30)


class Value:
    """A value of random bytes or, with `letters`, a string of those characters."""

    def __init__(self, size, seed, letters=None):
        rng = random.Random(seed)
        self.block = rng.randbytes(BLOCK_BYTES) if letters is None else "".join(rng.choices(letters, k=BLOCK_BYTES)).encode()
        self.count = size // len(self.block)
        self.size = self.count * len(self.block)
        self.expression = f"REPEAT(X'{self.block.hex()}', {self.count})"

    def digest(self, behind=b""):
        digest = hashlib.sha1()
        for _ in range(self.count):
            digest.update(self.block)
        digest.update(behind)
        return digest.hexdigest()

    def literal(self):
        escaped = self.block.replace(b"\\", b"\\\\").replace(b"'", b"\\'").replace(b"\0", b"\\0")
        return b"'" + escaped * self.count + b"'"


def send(connection, command, *parts):
    """Sends the parts as one command. PyMySQL is too slow here, because it copies the rest of a
    payload for each packet."""
    whole, sequence = memoryview(b"".join((bytes([command]), *parts))), 0
    for at in range(0, len(whole) + 1, PIECE_BYTES):
        piece = whole[at:at + PIECE_BYTES]
        connection._sock.sendall(struct.pack("<I", len(piece))[:3] + bytes([sequence % 256]))
        connection._sock.sendall(piece)
        sequence += 1
    connection._next_seq_id = sequence % 256


def by_literal(connection, before, value, behind):
    send(connection, COMMAND.COM_QUERY, before.encode(), value.literal(), behind.encode())
    connection._read_packet()


def prepare(connection, sql):
    """Prepares a statement that has one parameter and no result set."""
    connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
    statement = struct.unpack("<xI", connection._read_packet()._data[:5])[0]
    for _ in range(2):  # Skip the parameter's definition and the EOF packet.
        connection._read_packet()
    return statement


def by_parameter(connection, sql, value):
    head = struct.pack("<IBIBBHBQ", prepare(connection, sql), 0, 1, 0, 1, 252, 0xfe, value.size)
    send(connection, COMMAND.COM_STMT_EXECUTE, head, value.block * value.count)
    connection._read_packet()


def by_long_data(connection, sql, value):
    statement = prepare(connection, sql)
    for at in range(0, value.count, 10):
        send(connection, COMMAND.COM_STMT_SEND_LONG_DATA, struct.pack("<IH", statement, 0), value.block * min(10, value.count - at))
    send(connection, COMMAND.COM_STMT_EXECUTE, struct.pack("<IBIBBH", statement, 0, 1, 0, 1, 252))
    connection._read_packet()


def digest_of(connection, sql):
    """Returns the digest of the single value that the query returns. The value must be longer than
    one packet."""
    connection._execute_command(COMMAND.COM_QUERY, sql)
    for _ in range(3):  # Skip the column count, the column definition and the EOF packet.
        connection._read_packet()
    digest, size, skipped = hashlib.sha1(), PIECE_BYTES, 9
    while size == PIECE_BYTES:
        header = connection._read_bytes(4)
        size, connection._next_seq_id = int.from_bytes(header[:3], "little"), (header[3] + 1) % 256
        piece = connection._read_bytes(size)
        expect(size == PIECE_BYTES or skipped == 0, f"{sql}: {piece[:200]}")
        digest.update(memoryview(piece)[skipped:])
        skipped = 0
    connection._read_packet()
    return digest.hexdigest()


def answers(connection, sql, *expected):
    got = run(connection, sql)
    expect(got == expected, f"{sql[:100]}: {str(got)[:300]}")


def row_bytes(cluster):
    """Returns the row memory of the storage daemon that uses the most."""
    return max(node["detail"]["store"]["memory_used"] for node in cluster.status() if node["role"] == "storage")


class Bystander(multiprocessing.Process):
    """Another session that writes small rows to all shards. It is a process, because a thread would
    wait for the test's own long copies."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.longest_s = port, multiprocessing.Value("d")
        self.is_begun, self.is_over = multiprocessing.Event(), multiprocessing.Event()
        self.start()
        expect(self.is_begun.wait(60), "another session cannot begin")

    def run(self):
        connection, count = connect(self.port), 0
        run(connection, "CREATE TABLE IF NOT EXISTS small (id INT PRIMARY KEY, n INT)")
        self.is_begun.set()
        while not self.is_over.wait(0.01):
            start, count = time.monotonic(), count + 1
            run(connection, f"REPLACE INTO small VALUES ({count % 16}, {count})")
            self.longest_s.value = max(self.longest_s.value, time.monotonic() - start)

    def end(self):
        """Stops the session and returns its longest wait."""
        self.is_over.set()
        self.join()
        expect(self.exitcode == 0, "another session got an error")
        return self.longest_s.value
