"""A DNS server for the hosts of hosts.py, whose records a test changes and which it can silence."""
import contextlib
import ipaddress
import os
import socket
import struct
import threading

from hosts import DISK

TYPE_OF_VERSION = {4: 1, 6: 28}  # The record types A and AAAA.
ANSWER, NO_SUCH_NAME = 0x8580, 0x8583


class NameServer:
    """`with NameServer(host) as server:` serves `server.records`, which maps each name to a list of addresses."""

    def __init__(self, host):
        self.host, self.records, self.is_silent, self.stops = host, {}, False, False
        self.thread = threading.Thread(target=self.serve, daemon=True)

    def attach(self, host):
        """Makes this the name server of a host, until its power fails."""
        with open(os.path.join(host.directory, "resolv.conf"), "w") as file:
            file.write(f"nameserver {self.host.address}\n")
        host.run("mount", "--bind", f"{DISK}/resolv.conf", "/etc/resolv.conf")

    def reply(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        [kind] = struct.unpack_from(">H", query, at + 1)
        addresses = [ipaddress.ip_address(text) for text in self.records.get(".".join(labels), [])]
        answers = [struct.pack(">HHHIH", 0xC00C, kind, 1, 0, len(address.packed)) + address.packed
                   for address in addresses if TYPE_OF_VERSION[address.version] == kind]
        header = struct.pack(">5H", ANSWER if addresses else NO_SUCH_NAME, 1, len(answers), 0, 0)
        return query[:2] + header + query[12:at + 5] + b"".join(answers)

    def serve(self):
        while not self.stops:
            with contextlib.suppress(OSError):
                query, client = self.socket.recvfrom(1500)
                if not self.is_silent:
                    self.socket.sendto(self.reply(query), client)

    def __enter__(self):
        with self.host.network():
            self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((self.host.address, 53))
        self.socket.settimeout(0.2)
        self.thread.start()
        for host in self.host.hosts:
            self.attach(host)
        return self

    def __exit__(self, *_):
        self.stops = True
        self.thread.join()
        self.socket.close()
