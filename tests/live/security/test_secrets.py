"""Tests that a client cannot predict the server's random numbers, and that a false server gets no password."""
import contextlib
import socket
import struct
import subprocess
import threading

import pymysql
import pytest

from commands import attempt, sql, succeeds
from live import TOOL

WORD = 2**64
PASSWORD = b"correct-horse-battery"
NONCE = b"abcdefghijklmnopqrst"
PROTOCOL_41, SECURE_CONNECTION, PLUGIN_AUTH = 0x200, 0x8000, 0x80000


def rotate(value, bits):
    return (value << bits | value >> (64 - bits)) % WORD


def fifth_word(words):
    """Returns what xoshiro256** yields after these four words. Each word reveals the second word of the state."""
    a, b, c, d = (rotate(word * pow(9, -1, WORD) % WORD, 57) * pow(5, -1, WORD) % WORD for word in words)
    first, next_first = c ^ a ^ (a << 17) % WORD, d ^ b ^ (b << 17) % WORD  # The state's first word after one and two steps.
    e = next_first ^ rotate(first ^ next_first, 45) ^ (c << 17) % WORD
    return rotate(e * 5 % WORD, 7) * 9 % WORD


def test_random_bytes_do_not_reveal_the_generator(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root") as connection, connection.cursor() as cursor:
        cursor.execute("SELECT RANDOM_BYTES(40)")
        words = struct.unpack("<5Q", cursor.fetchone()[0])
    assert fifth_word([11520, 0, 1509978240, 1215971899390074240]) == 1216172134540287360, "the attack must work"
    assert len(set(words)) == 5 and fifth_word(words[:4]) != words[4]


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    folder = tmp_path_factory.mktemp("secrets")
    (folder / "password").write_bytes(PASSWORD)
    (folder / "dump.sql").write_text("DO 1;\n")
    succeeds("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x", "-keyout", folder / "key.pem",
             "-out", folder / "ca.pem")
    succeeds("openssl", "pkey", "-in", folder / "key.pem", "-pubout", "-out", folder / "public.pem")
    return folder


class FalseServer:
    """Offers no TLS, asks each client for its password with the given plugin, and records the packets that it gets."""

    def __init__(self, files, plugin, way):
        self.files, self.plugin, self.way, self.logins = files, plugin, way, []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                self.logins.append([])
                with client, contextlib.suppress(OSError, EOFError):
                    client.settimeout(20)
                    self.ask(client)

    def ask(self, client):
        packets = self.logins[-1]

        def send(payload):
            client.sendall(struct.pack("<I", len(payload) | 2 * len(packets) << 24) + payload)

        def exchange(payload):
            send(payload)
            if len(header := client.recv(4, socket.MSG_WAITALL)) < 4:
                raise EOFError
            size = int.from_bytes(header[:3], "little")
            packets.append(client.recv(size, socket.MSG_WAITALL) if size else b"")
            return packets[-1]

        offered = 1 | PROTOCOL_41 | SECURE_CONNECTION | (0 if self.way == "without plugins" else PLUGIN_AUTH)
        first = self.plugin if self.way == "in the greeting" else "mysql_native_password"
        exchange(b"\x0a8.4.0\0" + struct.pack("<I8sxHBHHB10x", 1, NONCE[:8], offered & 0xffff, 45, 2, offered >> 16, 21)
                 + NONCE[8:] + b"\0" + first.encode() + b"\0")
        answer = exchange(b"\xfe" + self.plugin.encode() + b"\0" + (b"\4Password:" if self.plugin == "dialog" else NONCE + b"\0"))
        if self.plugin == "caching_sha2_password":
            answer = exchange(b"\1\4")
        if answer in (b"\1", b"\2"):
            exchange(b"\1" + (self.files / "public.pem").read_bytes())
        send(b"\xff\x15\x04#28000Access denied")

    def has_password(self):
        """The password may have come as it is, or encrypted with the key that this server has supplied."""
        def decrypted(packet):
            masked = subprocess.run(["openssl", "pkeyutl", "-decrypt", "-inkey", self.files / "key.pem", "-pkeyopt",
                                     "rsa_padding_mode:oaep"], input=packet, capture_output=True, check=False).stdout
            return bytes(a ^ b for a, b in zip(masked, NONCE * 13))

        return any(PASSWORD in (decrypted(packet) if len(packet) == 256 else packet) for login in self.logins for packet in login)


def attack(files, plugin, way, *words):
    """Runs a command against a false server, whose address replaces {} in the words. Returns the server and the output."""
    with contextlib.closing(FalseServer(files, plugin, way)) as server:
        run = attempt(TOOL, *(str(word).format(server.address) for word in words))
    assert run.returncode != 0 and server.logins, run.stdout
    return server, run.stdout


@pytest.mark.parametrize("way", ["in the greeting", "by a switch", "without plugins"])
@pytest.mark.parametrize("plugin", ["mysql_clear_password", "dialog", "caching_sha2_password", "sha256_password"])
def test_a_server_without_tls_gets_no_password(files, plugin, way):
    server, _ = attack(files, plugin, way, "backup", files / "store", "--host", "{}", "--password-file", files / "password")
    assert not server.has_password()


@pytest.mark.parametrize("plugin", ["mysql_clear_password", "caching_sha2_password"])
def test_no_command_gives_its_password_away(cluster, files, plugin):
    url, login = f"mysql://ada:{PASSWORD.decode()}@{{}}/d", ("--host", "{}", "--password-file", files / "password")
    for words in (("top", *login), ("import", files / "dump.sql", *login), ("compare", url, "--data", cluster.data),
                  ("import", url, "--data", cluster.data), ("import", url, "--source-ssl", "disabled", "--data", cluster.data)):
        server, output = attack(files, plugin, "by a switch", *words)
        assert not server.has_password() and "without TLS" in output, (words, output)


def test_a_server_gets_nothing_if_it_lacks_the_required_tls(cluster, files):
    for words in (("import", f"mysql://ada:{PASSWORD.decode()}@{{}}/d", "--source-ssl", "required", "--data", cluster.data),
                  ("backup", files / "store", "--host", "{}", "--password-file", files / "password", "--ssl-ca", files / "ca.pem")):
        server, _ = attack(files, "mysql_clear_password", "in the greeting", *words)
        assert not any(server.logins), words


@pytest.mark.parametrize("plugin", ["caching_sha2_password", "mysql_native_password"])
def test_a_true_server_still_admits_the_tool(cluster, plugin):
    def compare(tls, password="secret"):
        return attempt(TOOL, "compare", f"mysql://{plugin}:{password}@127.0.0.1:{cluster.port}/{plugin}", "--other-ssl", tls,
                       "--data", cluster.data)

    sql(cluster.port, f"CREATE DATABASE {plugin}; CREATE USER {plugin} IDENTIFIED WITH {plugin} BY 'secret';"
                      f"GRANT ALL ON *.* TO {plugin}")
    # caching_sha2_password needs the password itself until the server has cached its hash.
    assert ("without TLS" in compare("disabled").stdout) == (plugin == "caching_sha2_password")
    for tls in ("required", "preferred", "disabled"):
        assert (run := compare(tls)).returncode == 0, run.stdout
    for tls in ("required", "disabled"):
        assert compare(tls, "wrong").returncode != 0
