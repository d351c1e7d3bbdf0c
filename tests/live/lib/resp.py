"""A small client of the Redis protocol, which shows replies as the server has typed them."""
import socket


class Error(str):
    """An error reply. It is returned and not raised, so that it can be part of an array."""


class Status(str):
    """A reply such as OK."""


def encode(*words):
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Client:
    """client("SET", "k", 1) runs one command. A closed connection raises ConnectionError."""

    def __init__(self, port, tls=None, host="127.0.0.1"):
        self.socket = socket.create_connection((host, port), timeout=120)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")
        self.input = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()

    def __call__(self, *words):
        return self.pipeline([words])[0]

    def send(self, commands):
        """Sends the commands with one write. Each is a list of words, or a text with spaces between them."""
        self.socket.sendall(b"".join(encode(*(each.split() if isinstance(each, str) else each)) for each in commands))

    def pipeline(self, commands):
        self.send(commands)
        return [self.read() for _ in commands]

    def read(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the server has closed the connection")
        mark, text = line[:1], line[1:-2]
        if mark in b"+-":
            return (Status if mark == b"+" else Error)(text.decode(errors="replace"))
        if mark == b":":
            return int(text)
        if mark in b"#,(":
            return mark + text
        if mark == b"_" or text == b"-1":
            return None
        if mark in b"$=":
            return self.input.read(int(text) + 2)[:-2]
        if mark == b"%":
            return dict((self.read(), self.read()) for _ in range(int(text)))
        return [self.read() for _ in range(int(text))]
