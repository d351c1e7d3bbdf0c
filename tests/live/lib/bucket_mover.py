"""Keeps the buckets of a live cluster moving, by ADMIN_MOVE_BUCKETS requests that no `tessera` command sends."""
import hmac
import os
import pathlib
import random
import socket
import struct
import threading

from frames import WIRE_VERSION, crc32c, sized

HELLO, CHALLENGE, ADMIN, ADMIN_MOVE_BUCKETS = 80, 111, 130, 30
NODE_CONTROLLER, NODE_TOOL, ROLE_TOOL = 1, 901, 4
BUCKET_COUNT, HEADER_BYTES, NONCE_BYTES, BINDING_BYTES = 3840, 64, 32, 32


class Controller:
    """An authenticated connection to the controller, as in tool/link/daemon_link.c."""

    def __init__(self, cluster):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(60)
        self.socket.connect(f"{cluster.data}/meta1/peer.sock")
        secret, nonce = pathlib.Path(cluster.data, "secret").read_bytes().rstrip(b"\n"), os.urandom(NONCE_BYTES)
        other_nonce = self.exchange(CHALLENGE, sized(nonce))[-NONCE_BYTES:]
        hello = struct.pack("<HBIB", NODE_TOOL, ROLE_TOOL, 0, WIRE_VERSION)
        proved = b"tessera peer handshake" + nonce + other_nonce + bytes(BINDING_BYTES) + struct.pack("<BH", 0, NODE_CONTROLLER)
        self.exchange(HELLO, hello + sized(hmac.digest(secret, proved + hello, "sha256")))

    def exchange(self, kind, fields):
        """Sends a message, and returns the fields of the reply."""
        body = struct.pack("<BBHHH", kind, WIRE_VERSION, 0, NODE_TOOL, NODE_CONTROLLER).ljust(HEADER_BYTES, b"\0") + fields
        self.socket.sendall(struct.pack("<II", len(body) + 8, crc32c(body)) + body)
        size, _ = struct.unpack("<II", self.receive(8))
        return self.receive(size - 8)[HEADER_BYTES:]

    def receive(self, size):
        data = b""
        while len(data) < size:
            more = self.socket.recv(size - len(data))
            assert more, "the controller has closed the connection"
            data += more
        return data

    def move(self, buckets, shard):
        bitmap = sum(1 << bucket for bucket in buckets).to_bytes(BUCKET_COUNT // 8, "little")
        reply = self.exchange(ADMIN, struct.pack("<QBQ", 1, ADMIN_MOVE_BUCKETS, shard) + sized(b"") + sized(bitmap) + sized(b""))
        assert reply[8] == 0, reply


class BucketMover:
    """Inside `with BucketMover(cluster, shard_count):` random buckets move to random shards. Now and then all go to one."""

    def __init__(self, cluster, shard_count, pause=0.15):
        self.controller, self.shard_count, self.pause = Controller(cluster), shard_count, pause
        self.is_over, self.thread, self.error = threading.Event(), threading.Thread(target=self.run), None

    def run(self):
        chance = random.Random(1)
        try:
            while not self.is_over.wait(self.pause):
                count = chance.choice((40, 400, 1000, 1000, 2000, BUCKET_COUNT))
                self.controller.move(chance.sample(range(BUCKET_COUNT), count), chance.randint(1, self.shard_count))
        except (OSError, AssertionError) as error:
            self.error = error

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()
        self.controller.socket.close()
        if self.error is not None:
            raise self.error
