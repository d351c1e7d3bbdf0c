"""Tests the SQL daemons as a replication source: the dump commands, the statements and variables
around them, and the position of a snapshot (S7)."""
import struct
import threading

import pymysql
import pytest

from binlog_dump import FORMAT, GTID, HEARTBEAT, PREVIOUS_GTIDS, ROTATE, WRITE_ROWS, XID, Consumer, number_of
from live import Cluster, wait_until
from queries import error_of, run

FATAL = 1236  # ER_SOURCE_FATAL_ERROR_READING_BINLOG
BLOCKS = 0


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, b LONGBLOB)")
        assert "not open" in refusal(Consumer(cluster.port).from_position("", 4))
        cluster.tool("binlog", "on", "--file-size", "4K")
        yield cluster


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True)


@pytest.fixture
def client(ports):
    with connect(ports[0]) as client:
        yield client


def refusal(consumer, number=FATAL):
    with pytest.raises(pymysql.Error) as error:
        list(consumer)
    assert error.value.args[0] == number
    return error.value.args[1]


def status(client):
    """Returns the file, the position, the stream's UUID and the number of transactions."""
    file, position, _, _, gtids = run(client, "SHOW BINARY LOG STATUS")[0]
    name, _, numbers = gtids.partition(":")
    return file, position, name, int(numbers.split("-")[-1] or 0)


def insert(client, count, size=1):
    for _ in range(count):
        run(client, f"INSERT INTO t (b) VALUES (REPEAT('x', {size}))")
    return status(client)


def test_variables_describe_the_binlog(client, ports):
    assert run(client, "SELECT @@log_bin, @@gtid_mode, @@binlog_format, @@binlog_row_metadata, @@max_binlog_size") == (
        (1, "ON", "ROW", "FULL", 4096),)
    identity = "SELECT @@server_id, @@server_uuid"
    assert run(client, identity) == run(connect(ports[1]), identity)
    assert error_of(client, "SET binlog_format = STATEMENT") == 1235
    assert error_of(client, "SET binlog_format = ROW") is None
    _, _, name, count = insert(client, 2)
    assert run(client, "SHOW VARIABLES LIKE 'gtid_executed'") == (("gtid_executed", f"{name}:1-{count}"),)
    assert run(client, f"SELECT WAIT_FOR_EXECUTED_GTID_SET('{name}:{count}'), WAIT_FOR_EXECUTED_GTID_SET('{name}:{count + 1}', 0.02)") == ((0, 1),)


def test_sql_log_bin_omits_transactions(client):
    before = status(client)
    run(client, "SET sql_log_bin = 0")
    run(client, "CREATE TABLE unlogged (id INT PRIMARY KEY)")
    assert insert(client, 1) == before
    run(client, "BEGIN")
    assert error_of(client, "SET sql_log_bin = 1") == 1694


def test_statements_that_would_end_or_forge_the_binlog_are_refused(client):
    name = status(client)[2]
    document = '{"%s": 1}' % ("k" * 70000)
    run(client, "CREATE TABLE documents (id INT PRIMARY KEY, t LONGTEXT, j JSON)")
    run(client, f"INSERT INTO documents VALUES (1, '{document}', '1')")
    run(client, "CREATE PROCEDURE ansi() BEGIN SET sql_mode = ANSI_QUOTES; DROP TABLE documents; END")
    assert error_of(client, f"UPDATE documents SET j = '{document}'") == 3151
    run(client, "SET sql_mode = ''")  # Now only the binlog refuses the long key.
    for sql in ("CREATE TABLE copied SELECT CAST(t AS JSON) AS j FROM documents",
                "ALTER TABLE documents MODIFY t JSON",
                "ALTER TABLE documents MODIFY t JSON, ALGORITHM=COPY",
                f"ALTER TABLE documents ADD d JSON DEFAULT ('{document}')",
                f"UPDATE documents SET j = '{document}' WHERE id = 1",
                "CALL ansi()"):
        assert error_of(client, sql) == 1598, sql[:60]
    run(client, "PREPARE s FROM 'DROP TABLE documents'")
    run(client, "SET sql_mode = NO_BACKSLASH_ESCAPES")
    assert error_of(client, "EXECUTE s") == 1598
    run(client, "DELETE FROM documents")
    assert status(client)[2] == name


def test_a_dump_by_position_crosses_files(client, ports):
    file, position, _, count = insert(client, 1)
    last_file, last_position, _, _ = insert(client, 10, 1000)
    assert last_file > file
    events = list(Consumer(ports[1]).from_position(file, position))
    assert events[0] == (ROTATE, 0, struct.pack("<Q", position) + file.encode())
    assert events[1][:2] == (FORMAT, 0)
    assert [number_of(event) for event in events if event.type == GTID] == list(range(count + 1, count + 11))
    assert events[-1].end_position == last_position
    assert events == list(Consumer(ports[0]).from_position(file, position))
    shown = run(client, f"SHOW BINLOG EVENTS IN '{file}' FROM {position} LIMIT 1")
    assert [row[:3] + row[4:5] for row in shown] == [(file, position, "Gtid", events[2].end_position)]
    assert run(client, "SHOW BINARY LOGS")[-1] == (last_file, last_position, "No")


@pytest.mark.parametrize("end", ["\0", "\0rest"], ids=["last", "inside"])
def test_the_names_in_commands_end_at_a_nul(client, ports, end):
    file, position, _, count = insert(client, 1)
    insert(client, 1)
    consumer = Consumer(ports[0]).register("there" + end, 3307)
    assert [row[1] for row in run(client, "SHOW REPLICAS")] == ["there"]
    assert consumer.from_position(file + end, position).numbers() == [count + 1]
    assert wait_until(lambda: not run(client, "SHOW REPLICAS"))
    assert Consumer(ports[0]).from_position(end, 4).numbers()[-1] == count + 1
    client.select_db("mysql" + end)
    client._execute_command(pymysql.constants.COMMAND.COM_FIELD_LIST, "user\0Hos_" + end)
    assert b"Host" in client._read_packet().get_all_data()
    assert client._read_packet().is_eof_packet()
    client._execute_command(pymysql.constants.COMMAND.COM_STMT_PREPARE, "DO 1\0")
    assert client._read_packet().is_ok_packet()


def test_flush_begins_a_file_without_a_transaction(client):
    file, _, _, count = insert(client, 1)
    run(client, "FLUSH TABLES WITH READ LOCK")
    for statement in ("FLUSH BINARY LOGS", "FLUSH LOGS"):
        run(client, statement)
    new_file, _, _, new_count = status(client)
    assert (int(new_file[-6:]), new_count) == (int(file[-6:]) + 2, count)


def test_a_dump_by_gtid_sends_exactly_the_missing_transactions(client, ports):
    _, _, name, count = insert(client, 8, 1000)
    gtids = f"{name}:1-{count - 7}:{count - 5}-{count - 1},3e11fa47-71ca-11e1-9e33-c80aa9429562:1-9"
    events = list(Consumer(ports[0]).from_gtids(gtids))
    assert [event.type for event in events[:3]] == [ROTATE, FORMAT, PREVIOUS_GTIDS]
    assert [number_of(event) for event in events if event.type == GTID] == [count - 6, count]
    assert sum(event.type == XID for event in events) == 2


def test_wrong_requests_are_refused(client, ports):
    file, position, name, count = insert(client, 1)
    assert "first log file" in refusal(Consumer(ports[0]).from_position("binlog.999999", 4))
    assert "> file size" in refusal(Consumer(ports[0]).from_position(file, position + 1))
    assert "bogus data" in refusal(Consumer(ports[0]).from_position(file, 5))
    assert "more GTIDs" in refusal(Consumer(ports[0]).from_gtids(f"{name}:1-{count + 1}"))
    assert "checksum" in refusal(Consumer(ports[0], checksum=None).from_gtids(""))
    run(client, "CREATE USER reader")
    refusal(Consumer(ports[0], user="reader").from_gtids(""), 1227)
    with pytest.raises(pymysql.Error, match="1227"):
        Consumer(ports[0], user="reader").register("", 0)


def test_a_waiting_dump_has_heartbeats_and_can_be_superseded_or_killed(client, ports):
    file, position, _, count = insert(client, 1)
    settings = ("@source_heartbeat_period = 20000000", "@replica_uuid = 'abc'")
    first = Consumer(ports[1], *settings).register("there", 3307).from_position(file, position, BLOCKS)
    assert first.next_of(HEARTBEAT)[1:] == (position, file.encode())
    assert [row[:3] + row[4:] for row in run(client, "SHOW REPLICAS")] == [(7, "there", 3307, "abc")]
    assert run(client, f"SELECT command FROM information_schema.processlist WHERE id = {first.id}") == (("Binlog Dump",),)
    insert(client, 1)
    assert number_of(first.next_of(GTID)) == count + 1
    second = Consumer(ports[0], *settings).from_position(file, position, BLOCKS)
    assert "same server_uuid" in refusal(first)
    run(client, f"KILL {second.id}")
    refusal(second, 2013)


@pytest.mark.slow
def test_a_stalled_consumer_delays_nobody_and_is_dropped(client, ports):
    file, position, _, _ = status(client)
    stalled = Consumer(ports[0], "net_write_timeout = 1").from_position(file, position, BLOCKS)
    reading = Consumer(ports[0], server_id=8).from_position(file, position, BLOCKS)
    stalled.next_of(FORMAT)
    reading.next_of(FORMAT)
    run(client, f"INSERT INTO t (b) VALUES (REPEAT('x', {17 << 20}))")  # The event needs two packets.
    assert len(reading.next_of(WRITE_ROWS).body) > 17 << 20
    assert wait_until(lambda: not run(client, f"SELECT 1 FROM information_schema.processlist WHERE id = {stalled.id}"))


def test_a_snapshot_has_exactly_the_transactions_before_its_position(client, ports):
    """Each transaction inserts one row, so rows and GTIDs must rise together."""
    def write():
        with connect(ports[1]) as writer:
            while not is_over.is_set():
                run(writer, "INSERT INTO t (b) VALUES ('')")

    def observe():
        run(client, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        first, rows = status(client), run(client, "SELECT COUNT(*) FROM t")[0][0]
        assert status(client) == first
        assert run(client, "SELECT @@gtid_executed") == ((f"{first[2]}:1-{first[3]}",),)
        return rows, first[3]

    insert(client, 2)
    is_over, (rows, count) = threading.Event(), observe()
    writers = [threading.Thread(target=write) for _ in range(3)]
    for writer in writers:
        writer.start()
    try:
        seen = set()
        while len(seen) < 15:
            seen.add(observe())
    finally:
        is_over.set()
        for writer in writers:
            writer.join()
    assert {now_rows - now_count for now_rows, now_count in seen} == {rows - count}


def test_purged_transactions_are_refused(client, ports):
    old_file, old_position, name, _ = insert(client, 1)
    file, _, _, count = insert(client, 6, 1000)
    assert error_of(client, "PURGE BINARY LOGS TO 'other.000001'") == 1373
    run(client, "PURGE BINARY LOGS BEFORE NOW() - INTERVAL 1 DAY")
    assert run(client, "SELECT @@gtid_purged") == ((f"{name}:1",),)  # It stands for the writes before the binlog.
    run(client, f"PURGE BINARY LOGS TO '{file}'")
    assert [row[0] for row in run(client, "SHOW BINARY LOGS")] == [file]
    assert "purged required" in refusal(Consumer(ports[0]).from_gtids(f"{name}:1"))
    assert "first log file" in refusal(Consumer(ports[0]).from_position(old_file, old_position))
    purged = run(client, "SELECT @@gtid_purged")[0][0]
    assert Consumer(ports[0]).from_gtids(purged).numbers() == list(range(int(purged.split("-")[-1]) + 1, count + 1))


def test_purge_keeps_the_files_that_a_consumer_has_yet_to_read(client, ports):
    file, position, _, _ = insert(client, 1)
    slow = Consumer(ports[1]).from_position(file, position, BLOCKS)
    slow.next_of(FORMAT)
    run(client, f"INSERT INTO t (b) VALUES (REPEAT('x', {12 << 20}))")  # It exceeds the buffers of the socket.
    newest, _, _, count = insert(client, 6, 1000)
    for purge in (f"TO '{newest}'", "BEFORE NOW() + INTERVAL 1 DAY"):
        run(client, f"PURGE BINARY LOGS {purge}")
        assert [warning[1] for warning in run(client, "SHOW WARNINGS")] == [1867]
        assert run(client, "SHOW BINARY LOGS")[0][0] == file
    while number_of(slow.next_of(GTID)) < count:
        pass
    run(client, f"KILL {slow.id}")


def test_a_consumer_of_an_ended_stream_never_continues_in_the_next(cluster, client, ports):
    file, position, name, count = insert(client, 1)
    waiting = Consumer(ports[0]).from_position(file, position, BLOCKS)
    waiting.next_of(FORMAT)
    cluster.tool("binlog", "off")
    assert "has ended" in refusal(waiting)
    cluster.tool("binlog", "on")
    assert insert(client, 1)[2] != name
    assert "purged required" in refusal(Consumer(ports[0]).from_gtids(f"{name}:1-{count}"))
    assert "first log file" in refusal(Consumer(ports[0]).from_position(file, position))
