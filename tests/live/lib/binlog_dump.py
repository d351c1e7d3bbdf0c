"""A small consumer of the binlog, which shows the events as the server sends them."""
import collections
import struct
import uuid
import zlib

import pymysql

from queries import run

ROTATE, FORMAT, XID, HEARTBEAT, WRITE_ROWS, GTID, PREVIOUS_GTIDS = 4, 15, 16, 27, 30, 33, 35
COM_BINLOG_DUMP, COM_REGISTER_SLAVE, COM_BINLOG_DUMP_GTID = 18, 21, 30
DOES_NOT_BLOCK = 1
HEADER_BYTES = 19

Event = collections.namedtuple("Event", "type end_position body")


def encode_gtids(text):
    sources = [part.strip().split(":") for part in text.split(",") if part]
    encoded = struct.pack("<Q", len(sources))
    for name, *ranges in sources:
        encoded += uuid.UUID(name).bytes + struct.pack("<Q", len(ranges))
        for bounds in (text.split("-") for text in ranges):
            encoded += struct.pack("<QQ", int(bounds[0]), int(bounds[-1]) + 1)
    return encoded


def number_of(event):
    """Returns the transaction number of a GTID event."""
    return struct.unpack_from("<Q", event.body, 17)[0]


def gtid_of(event):
    return f"{uuid.UUID(bytes=event.body[1:17])}:{number_of(event)}"


class Consumer:
    """Iterating yields the events of the dump, and verifies their checksums."""

    def __init__(self, port, *settings, user="root", server_id=7, checksum="CRC32"):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, autocommit=True, read_timeout=60)
        self.id, self.server_id = self.connection.thread_id(), server_id
        for setting in (*settings, *([f"@master_binlog_checksum = '{checksum}'"] if checksum else [])):
            run(self.connection, f"SET {setting}")

    def register(self, host, port):
        report = struct.pack("<IB", self.server_id, len(host)) + host.encode() + struct.pack("<BBHII", 0, 0, port, 0, 0)
        self.connection._execute_command(COM_REGISTER_SLAVE, report)
        self.connection._read_packet()
        return self

    def from_position(self, file, position, flags=DOES_NOT_BLOCK):
        self.connection._execute_command(COM_BINLOG_DUMP, struct.pack("<IHI", position, flags, self.server_id) + file.encode())
        return self

    def from_gtids(self, text, flags=DOES_NOT_BLOCK):
        gtids = encode_gtids(text)
        self.connection._execute_command(COM_BINLOG_DUMP_GTID, struct.pack("<HIIQI", flags, self.server_id, 0, 4, len(gtids)) + gtids)
        return self

    def __iter__(self):
        while not (packet := self.connection._read_packet()).is_eof_packet():
            event = packet.get_all_data()[1:]
            _, kind, _, size, end_position, _ = struct.unpack_from("<IBIIIH", event)
            assert size == len(event) and zlib.crc32(event[:-4]) == int.from_bytes(event[-4:], "little")
            yield Event(kind, end_position, event[HEADER_BYTES:-4])

    def numbers(self):
        return [number_of(event) for event in self if event.type == GTID]

    def transactions(self):
        """Returns each transaction's GTID, its original commit time, and its rows events without their table ids."""
        found = []
        for event in self:
            if event.type == GTID:
                has_original = event.body[48] & 0x80
                found.append((gtid_of(event), event.body[49:56] if has_original else event.body[42:49], []))
            elif WRITE_ROWS <= event.type < GTID:
                found[-1][2].append((event.type, event.body[10:]))
        return found

    def next_of(self, kind):
        return next(event for event in self if event.type == kind)
