"""Pipelined commands, and the statements of one text, get the replies of serial execution.

Plain reads among them overlap (sql/query/read_group.h). Each test sends the same commands over two
connections, once one by one and once in a single write, and compares every byte of the replies.
"""
import random
import struct

import pymysql
import pytest
from pymysql.constants import CLIENT, COMMAND, FIELD_TYPE, SERVER_STATUS

from live import Cluster, wait_until
from queries import run

ROW_COUNT = 300
OK, EOF, ERROR = 0, 0xfe, 0xff


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "4", "--sql", "2") as started:
        rows = ",".join(f"({i}, {i % 7}, 'text {i}', REPEAT('x', {40000 if i % 50 == 0 else 900}))" for i in range(ROW_COUNT))
        started.mysql(f"""CREATE DATABASE d; CREATE DATABASE e; USE d;
            CREATE TABLE t (id INT PRIMARY KEY, n BIGINT, s VARCHAR(20) UNIQUE, big BLOB, KEY (n)); INSERT t VALUES {rows};
            CREATE TABLE e.t (id INT PRIMARY KEY, n INT) SELECT id, -n n FROM t;
            CREATE TABLE copied (id INT PRIMARY KEY, n INT) COMMENT 'NDB_TABLE=FULLY_REPLICATED=1' SELECT id, n FROM t;
            CREATE TABLE expiring (id INT PRIMARY KEY, at DATETIME) COMMENT 'NDB_TABLE=TTL=0@at';
            CREATE TABLE w (id INT PRIMARY KEY, n INT); CREATE TABLE secret (id INT PRIMARY KEY); INSERT secret VALUES (1);
            CREATE VIEW v AS SELECT id, n + 1 m FROM t;
            CREATE USER ann; GRANT SELECT ON d.t TO ann""")
        yield started


class Client:
    """Sends raw commands. PyMySQL only logs in."""

    def __init__(self, port, user="root"):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, database="d", autocommit=True,
                                          client_flag=CLIENT.MULTI_STATEMENTS, read_timeout=120)

    def send(self, commands):
        self.connection._sock.sendall(b"".join(struct.pack("<I", len(command)) + command for command in commands))

    def packet(self):
        return self.connection._read_bytes(int.from_bytes(self.connection._read_bytes(4)[:3], "little"))

    def until_end(self):
        packets = [self.packet()]
        while packets[-1][0] != ERROR and not (packets[-1][0] == EOF and len(packets[-1]) == 5):
            packets.append(self.packet())
        return packets

    def reply(self):
        """Returns the packets of all results of one command."""
        packets = []
        while True:
            packets.append(self.packet())
            if packets[-1][0] not in (OK, ERROR):
                packets += self.until_end() + self.until_end()
            if packets[-1][0] == ERROR or not packets[-1][3] & SERVER_STATUS.SERVER_MORE_RESULTS_EXISTS:
                return packets

    def prepare(self, sql):
        self.send([bytes([COMMAND.COM_STMT_PREPARE]) + sql.encode()])
        statement, column_count, parameter_count = struct.unpack("<xIHH", self.packet()[:9])
        for _ in filter(None, (column_count, parameter_count)):
            self.until_end()
        return statement

    def pipelined(self, commands):
        self.send(commands)
        return [self.reply() for _ in commands]

    def serial(self, commands):
        return [self.pipelined([command])[0] for command in commands]


def query(sql):
    return bytes([COMMAND.COM_QUERY]) + sql.encode()


def execute(statement, value, sends_type=True):
    kind = FIELD_TYPE.VAR_STRING if isinstance(value, str) else FIELD_TYPE.LONGLONG
    return (struct.pack("<BIBIBB", COMMAND.COM_STMT_EXECUTE, statement, 0, 1, 0, sends_type) + struct.pack("<H", kind) * sends_type
            + (bytes([len(value)]) + value.encode() if isinstance(value, str) else struct.pack("<q", value)))


def values(reply):
    """Returns the values of a text result with one column."""
    return [packet[1:].decode() for packet in reply[3:-1]]


READS = [
    "SELECT n, s FROM t WHERE id = ?", "SELECT * FROM t WHERE id IN (?, 5, 50, 100, 1000)", "SELECT id FROM t WHERE s = CONCAT('text ', ?)",
    "SELECT id FROM t WHERE id > ? ORDER BY id DESC LIMIT 3", "SELECT n, COUNT(*) FROM t WHERE id < ? GROUP BY n ORDER BY n",
    "SELECT SUM(CRC32(big) + RAND(1) * 0) FROM t WHERE id > ?", "SELECT MD5(big) FROM t WHERE id > ? ORDER BY id", "SELECT m FROM v WHERE id = ?",
    "SELECT a.s, b.n FROM t a JOIN e.t b ON b.id = a.n WHERE a.id = ?", "SELECT (SELECT n FROM t WHERE id = ?)",
    "SELECT n FROM copied WHERE id = ?", "SELECT COUNT(*), SUM(n) FROM w WHERE id <> ?", "SELECT id FROM t WHERE id = ? LIMIT 0",
    "SELECT SQL_CALC_FOUND_ROWS id FROM t WHERE id < ? ORDER BY id LIMIT 1", "SELECT id FROM t WHERE id = ? AND id IS NULL",
    # These warn or fail, in the daemon or in a shard, before or after their first row.
    "SELECT s + 0 FROM t WHERE id = ?", "SELECT n FROM t WHERE id = CONCAT(?, 'x')", "SELECT 1 / n FROM t WHERE id = ?",
    "SELECT id FROM t WHERE id = ? AND n * 9223372036854775807 > 0", "SELECT (SELECT id FROM t WHERE id < ?) FROM t WHERE id = 1",
]
OTHERS = [
    "SHOW WARNINGS", "SELECT FOUND_ROWS(), ROW_COUNT(), @@warning_count, @x FROM t WHERE id = ?", "SELECT @x := n FROM t WHERE id = ?",
    "SELECT id FROM t WHERE id = @x", "SELECT n INTO @x FROM t WHERE id = ?", "SELECT n FROM t WHERE id = ? FOR SHARE",
    "REPLACE w VALUES (? % 5, 1)", "UPDATE w SET n = n + ?", "DELETE FROM w WHERE id = ? % 5", "BEGIN", "COMMIT", "ROLLBACK",
    "SET autocommit = ? % 2", "SET transaction_isolation = ? % 4", "SET sql_select_limit = ?", "SET NAMES latin1", "SET NAMES utf8mb4",
    "SELECT nothing FROM t WHERE id = ?", "SELECT 1 FROM nowhere", "SELECT FROM", "SELECT ';' /* ; */ FROM t WHERE id = ?",
]


def draw_statement(rng):
    return rng.choice(READS if rng.random() < 0.8 else OTHERS).replace("?", str(rng.randrange(ROW_COUNT + 20)))


def fresh_clients(ports):
    """Yields a client of each SQL daemon. Each finds the same rows, and has the same ids for READS."""
    for port in ports:
        client = Client(port)
        run(client.connection, "DELETE FROM w")
        assert [client.prepare(sql) for sql in READS] == list(range(1, len(READS) + 1))
        yield client
        run(client.connection, "ROLLBACK")
        client.connection.close()


@pytest.mark.parametrize("case", range(3))
def test_a_pipeline_gets_the_replies_of_serial_execution(ports, seed, case):
    rng, commands, types = random.Random(seed * 100 + case), [], {}
    for _ in range(300):
        statement, choice = rng.randrange(len(READS)) + 1, rng.random()
        value = rng.choice((int, int, str))(rng.randrange(ROW_COUNT))
        if choice < 0.4:
            commands.append(execute(statement, value, types.get(statement) != type(value)))
            types[statement] = type(value)
        elif choice < 0.42:
            commands.append(rng.choice((bytes([COMMAND.COM_PING]), execute(999, 1), execute(1, 1)[:8])))
        else:
            commands.append(query("; ".join(draw_statement(rng) for _ in range(1 if choice < 0.9 else 4))))
    serial, pipelined = (way(client, commands) for way, client in zip((Client.serial, Client.pipelined), fresh_clients(ports)))
    for command, expected, reply in zip(commands, serial, pipelined):
        assert reply == expected, command


def test_a_text_gets_the_results_of_its_statements_up_to_the_first_error(ports, seed):
    def without_more_flag(packets):
        has_status = [packet[0] == OK and len(packet) >= 7 or packet[0] == EOF for packet in packets]
        return [packet[:3] + bytes([packet[3] & ~SERVER_STATUS.SERVER_MORE_RESULTS_EXISTS]) + packet[4:] if has else packet
                for packet, has in zip(packets, has_status)]

    def one_by_one(client, statements):
        packets = []
        for statement in statements:
            packets += client.serial([query(statement)])[0]
            if packets[-1][0] == ERROR:
                break
        return packets

    def as_text(client, statements):
        return client.serial([query(";".join(statements))])[0]

    rng = random.Random(seed)
    # A syntax error quotes the rest of its text, so it differs by design.
    texts = [[sql for sql in (draw_statement(rng) for _ in range(8)) if sql != "SELECT FROM"] for _ in range(50)]
    serial, joined = ([without_more_flag(way(client, text)) for text in texts]
                      for way, client in zip((one_by_one, as_text), fresh_clients(ports)))
    for text, expected, reply in zip(texts, serial, joined):
        assert reply == expected, text


def test_pipelined_reads_overlap_and_so_run_at_one_time(ports):
    client = Client(ports[0])
    statement = client.prepare("SELECT NOW(6) FROM t WHERE id = ?")
    for commands in ([query(f"SELECT NOW(6) FROM t WHERE id = {i}") for i in range(30)], [execute(statement, i) for i in range(30)]):
        assert len({reply[3] for reply in client.pipelined(commands)}) == 1
        assert len({reply[3] for reply in client.serial(commands)}) > 20


def test_a_read_sees_the_writes_and_settings_before_it_in_the_pipeline(ports):
    read = query("SELECT n FROM t WHERE id = 3")
    changes = ["UPDATE t SET n = 40 WHERE id = 3", "BEGIN", "UPDATE t SET n = 41 WHERE id = 3", "ROLLBACK", "USE e", "USE d",
               "CREATE TEMPORARY TABLE t SELECT 3 id, 77 n", "DROP TEMPORARY TABLE t", "UPDATE t SET n = 3 WHERE id = 3"]
    replies = Client(ports[0]).pipelined([command for change in changes for command in (query(change), read, read)])
    expected = [[value] for value in "40 40 41 40 -3 40 77 40 3".split()]
    assert [values(reply) for reply in replies[1::3]] == [values(reply) for reply in replies[2::3]] == expected


def test_reads_that_are_sent_ahead_obey_privileges_and_expiry(ports):
    read = query("SELECT n FROM t WHERE id = 1")
    replies = Client(ports[0], "ann").pipelined([read, query("SELECT id FROM secret"), read])
    assert values(replies[0]) == values(replies[2]) == ["1"] and replies[1][0][:3] == struct.pack("<BH", ERROR, 1142)
    client, count = Client(ports[0]), query("SELECT COUNT(*) FROM expiring")
    run(client.connection, "SET PERSIST tessera_expiry_allowance_ms = 3600000")  # The purge leaves the row alone.
    run(client.connection, "INSERT expiring VALUES (1, UTC_TIMESTAMP() - INTERVAL 1 MINUTE), (2, NULL)")
    replies = client.pipelined([count, count, query("SET tessera_show_expired_rows = ON"), count, count])
    assert [values(replies[i]) for i in (0, 1, 3, 4)] == [["1"], ["1"], ["2"], ["2"]]


def test_queued_reads_wait_for_a_table_lock_and_then_see_its_writes(ports):
    holder, client = Client(ports[1]), Client(ports[0])
    run(holder.connection, "DELETE FROM w")
    run(holder.connection, "LOCK TABLES w WRITE")
    client.send([query("SELECT n FROM t WHERE id = 1")] + [query("SELECT COUNT(*) FROM w")] * 2)
    assert wait_until(lambda: any("metadata lock" in str(row) for row in run(holder.connection, "SHOW PROCESSLIST")))
    run(holder.connection, "INSERT w VALUES (1, 1)")
    run(holder.connection, "UNLOCK TABLES")
    assert [values(client.reply()) for _ in range(3)] == [["1"]] * 3


def test_a_client_may_leave_in_the_middle_of_a_pipeline(ports):
    client, watcher = Client(ports[0]), Client(ports[0])
    client.send([query("SELECT * FROM t")] * 200)
    client.reply()
    client.connection._force_close()
    gone = f"SELECT 1 FROM information_schema.processlist WHERE id = {client.connection.thread_id()}"
    assert wait_until(lambda: not run(watcher.connection, gone))
    run(watcher.connection, "ALTER TABLE t COMMENT 'no read still uses it'")
