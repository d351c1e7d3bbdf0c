"""A cluster for the statement fuzzer, which notices a crashed daemon and classifies the crash.

The kind of a crash is a short text that stays the same until the bug is fixed, such as "crash
expr_eval.c: state != NULL" for a failed CHECK. It has no line number and no folder, because those
change with unrelated commits.
"""
import os
import re
import struct

import pymysql
from pymysql.constants import COMMAND

import live

SANITIZED = live.BUILD + "-asan"  # `./runtests --all` builds this directory.
GONE = {0, 2003, 2006, 2013, 2014, 2055}
BROKEN = re.compile(r"FATAL \S+ (?:\S*/)?([\w.]+):\d+: broken invariant: (.*)$", re.MULTILINE)
UNDEFINED = re.compile(r"^(?:\S*/)?([\w.]+):\d+:\d+: runtime error: (.*)$", re.MULTILINE)
ADDRESS = re.compile(r"ERROR: AddressSanitizer:? ([\w-]+)")
FRAME = re.compile(r"^ *#\d+ 0x\w+ in (\w+) (?:\S*/)?([\w-]+\.[chy]):\d+", re.MULTILINE)
SIGNALLED = re.compile(r"has crashed with (SIG\w+).*? a statement of the kind (\w+)", re.DOTALL)
OUTSIDE = re.compile(r"sanitizer|asan|interceptor|^check\.c|^arena\.c|^fiber\.c")
ENVIRONMENT = {
    "ASAN_OPTIONS": "detect_leaks=0:abort_on_error=0:allocator_may_return_null=1",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
}


def kind_of(log):
    """Returns the kind of a crash, given the end of the daemon's log."""
    for pattern in (BROKEN, UNDEFINED):
        match = pattern.search(log)
        if match:
            return f"crash {match[1]}: {re.sub(r'0x[0-9a-f]+|-?[0-9][0-9.e+]*', 'N', match[2])}"
    match = ADDRESS.search(log)
    if match:
        for name, file in FRAME.findall(log[match.end() :]):
            if not OUTSIDE.search(file) and not OUTSIDE.search(name):
                return f"crash {file} {name}: {match[1]}"
        return f"crash somewhere: {match[1]}"
    match = SIGNALLED.search(log)
    return f"crash in {match[2]}: {match[1]}" if match else "crash without a word"


class Connection(pymysql.connections.Connection):
    """Adds server-side prepared statements, which PyMySQL lacks. Their results are read and
    discarded."""

    def prepared(self, text, values):
        """Prepares, executes and closes a statement. Each value is bytes, int, float or None."""
        self._execute_command(COMMAND.COM_STMT_PREPARE, text)
        packet = self._read_packet()
        statement, columns, parameters = struct.unpack("<xIHH", packet._data[:9])
        for count in (parameters, columns):
            self._skip(count)
        try:
            self._execute_command(COMMAND.COM_STMT_EXECUTE, execution(statement, values[:parameters]))
            self._skip_results()
        finally:
            if self._sock is not None:
                self._execute_command(COMMAND.COM_STMT_CLOSE, struct.pack("<I", statement))

    def _skip(self, count):
        while count > 0:
            self._read_packet()
            count -= 1
            if count == 0:
                self._read_packet()

    def _skip_results(self):
        """Reads and discards all results of one command."""
        while True:
            packet = self._read_packet()
            if packet.is_ok_packet():
                packet.advance(1)
                packet.read_length_encoded_integer()
                packet.read_length_encoded_integer()
                status = packet.read_uint16()
            else:
                self._skip(packet.read_length_encoded_integer())
                packet = self._read_packet()
                while not packet.is_eof_packet():
                    packet = self._read_packet()
                status = struct.unpack("<H", packet._data[3:5])[0]
            if not status & 8:  # SERVER_MORE_RESULTS_EXISTS
                return


class DiscardingConnection(Connection):
    """Discards the results of all statements, because PyMySQL cannot decode those of every character set."""

    def query(self, sql, unbuffered=False):
        self._execute_command(COMMAND.COM_QUERY, sql)
        self._skip_results()
        self._result = pymysql.connections.MySQLResult(self)
        return 0


def execution(statement, values):
    """Returns the payload of COM_STMT_EXECUTE."""
    body = struct.pack("<IBI", statement, 0, 1)
    if not values:
        return body
    nulls = bytearray((len(values) + 7) // 8)
    kinds, data = b"", b""
    for i, value in enumerate(values):
        if value is None:
            nulls[i // 8] |= 1 << i % 8
            kinds += b"\x06\x00"
        elif isinstance(value, int):
            kinds += b"\x08\x00" if value < 1 << 63 else b"\x08\x80"
            data += (value % (1 << 64)).to_bytes(8, "little")
        elif isinstance(value, float):
            kinds += b"\x05\x00"
            data += struct.pack("<d", value)
        else:
            kinds += b"\xfd\x00"
            data += b"\xfe" + struct.pack("<Q", len(value)) + value
    return body + bytes(nulls) + b"\x01" + kinds + data


class WatchedCluster:
    """A cluster that can be replaced by a new one after a daemon has crashed."""

    def __init__(self, *layout, build=SANITIZED, **variant):
        self.layout, self.build, self.variant, self.cluster, self.ends = layout, build, variant, None, 0

    def __enter__(self):
        if not os.path.exists(os.path.join(self.build, "bin", "tessera")):
            raise RuntimeError(f"{self.build} has no daemons. `./runtests --all` builds them.")
        os.environ.update(ENVIRONMENT)
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def start(self):
        self.cluster = live.Cluster(*self.layout, build=self.build, **self.variant).__enter__()
        self.nodes = {node: self.cluster.pid(node) for node in self.cluster.nodes()}

    def stop(self):
        if self.cluster is not None:
            self.cluster.__exit__()
            self.cluster = None

    def restart(self):
        self.ends += 1
        self.stop()
        self.start()

    def log(self, node, size=20000):
        """Returns the end of the node's log."""
        with open(os.path.join(self.cluster.data, node, "tessera.log"), "rb") as file:
            file.seek(max(0, os.path.getsize(file.name) - size))
            return file.read().decode("utf8", "replace")

    def connect(self, user="root", connection_type=Connection, **options):
        options = {"autocommit": True, "read_timeout": 60, "connect_timeout": 10, "charset": "utf8mb4", **options}
        return connection_type(host="127.0.0.1", port=self.cluster.port, user=user, **options)

    def ended(self):
        """Returns the name of a node whose daemon has ended, or None."""
        for node, pid in self.nodes.items():
            try:
                with open(f"/proc/{pid}/stat", encoding="latin1") as stat:
                    if stat.read().rsplit(")", 1)[1].split()[0] not in "ZX":
                        continue
            except OSError:
                pass
            return node
        return None
