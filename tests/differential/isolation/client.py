"""A minimal MySQL client that can read an answer piece by piece. It supports only accounts without a password.

The usual drivers block from the first byte of an answer to its last. The player cannot use them, because a server
sends the first result of a multi-statement request while the second statement is still waiting for a lock.
"""
import socket
import struct

PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION, MULTI_STATEMENTS, MULTI_RESULTS, PLUGIN_AUTH = 1 << 9, 1 << 13, 1 << 15, 1 << 16, 1 << 17, 1 << 19
CAPABILITIES = PROTOCOL_41 | TRANSACTIONS | SECURE_CONNECTION | MULTI_STATEMENTS | MULTI_RESULTS | PLUGIN_AUTH
UTF8MB4 = 255
MORE_RESULTS = 8
COM_QUERY = b"\x03"
OK, NULL, EOF, ERR = 0x00, 0xFB, 0xFE, 0xFF
ANSWER_SECONDS_MAX = 120


class SqlError(Exception):
    def __init__(self, packet):
        self.number = int.from_bytes(packet[1:3], "little")
        super().__init__(f"error {self.number}: {packet[9:].decode(errors='replace')}")


def integer_at(packet, at):
    """Returns a length-encoded integer and the position after it."""
    size = {0xFC: 2, 0xFD: 3, 0xFE: 8}.get(packet[at], 0)
    return int.from_bytes(packet[at + 1:at + 1 + size], "little") if size else packet[at], at + 1 + size


def row_of(packet):
    row, at = [], 0
    while at < len(packet):
        if packet[at] == NULL:
            row.append(None)
            at += 1
        else:
            size, at = integer_at(packet, at)
            row.append(packet[at:at + size].decode(errors="replace"))
            at += size
    return row


def read_answer():
    """Parses one answer. This is a coroutine that receives one packet for each send(). It returns the result of the
    last statement, which is a list of rows, a count of changed rows, or a SqlError."""
    status = MORE_RESULTS
    while status & MORE_RESULTS:
        packet = yield
        if packet[0] == OK:
            answer, at = integer_at(packet, 1)
            status = packet[integer_at(packet, at)[1]]
            continue
        while packet[0] not in (EOF, ERR):  # Skip the column definitions.
            packet = yield
        answer = []
        while packet[0] != ERR and (packet := (yield))[0] not in (EOF, ERR):
            answer.append(row_of(packet))
        if packet[0] == ERR:
            return SqlError(packet)
        status = packet[3]
    return answer


class Connection:
    def __init__(self, port, user="root"):
        self.socket = socket.create_connection(("127.0.0.1", port), ANSWER_SECONDS_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.buffer = bytearray()
        self.start(self.log_in(user))
        self.id = self.wait()

    def log_in(self, user):
        greeting = yield
        if greeting[0] == ERR:
            return SqlError(greeting)
        self.write(1, struct.pack("<IIB23x", CAPABILITIES, 1 << 24, UTF8MB4) + user.encode() + b"\0\0caching_sha2_password\0")
        packet = yield
        if packet[0] == EOF:  # The server asks for another authentication method. The password is empty for that one too.
            self.write(3, b"")
            packet = yield
        return struct.unpack_from("<I", greeting, greeting.index(0) + 1)[0] if packet[0] == OK else SqlError(packet)

    def fileno(self):
        return self.socket.fileno()

    def close(self):
        self.socket.close()

    def write(self, sequence, payload):
        self.socket.sendall(struct.pack("<I", len(payload) | sequence << 24) + payload)

    def start(self, reader):
        self.reader = reader
        next(reader)

    def send(self, sql):
        self.write(0, COM_QUERY + sql.encode())
        self.start(read_answer())

    def receive(self):
        """Reads from the socket once. Returns the answer if it is complete now, else None."""
        data = self.socket.recv(1 << 18)
        if not data:
            raise ConnectionError("the server has closed the connection")
        self.buffer += data
        while len(self.buffer) >= (end := 4 + int.from_bytes(self.buffer[:3], "little")):
            packet = bytes(self.buffer[4:end])
            del self.buffer[:end]
            try:
                self.reader.send(packet)
            except StopIteration as done:
                return done.value
        return None

    def wait(self):
        while (answer := self.receive()) is None:
            pass
        if isinstance(answer, SqlError):
            raise answer
        return answer

    def query(self, sql):
        self.send(sql)
        return self.wait()
