"""Tests values of 100 MB on two replicas, with a raised max_allowed_packet.

Every way of sending a value must store the same bytes, and deleting a value must free its memory.
tests/sql/changes/long_values.test covers the SQL operations on long values.
"""
import subprocess
import threading

import pytest

import longs
from live import CLIENT_OPTIONS, REPLICATED, Cluster, wait_until
from longs import Value, answers, digest_of
from queries import error_of, run

SIZE = 100_000_000
NODES = ("store1", "store2", "sql1")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--memory", "3G") as cluster:
        cluster.first_pids = [cluster.pid(node) for node in NODES]
        cluster.mysql("SET GLOBAL max_allowed_packet = 268435456; CREATE DATABASE d;"
                      "CREATE TABLE d.t (id INT PRIMARY KEY, bytes LONGBLOB, text LONGTEXT, more LONGBLOB, most LONGBLOB)")
        yield cluster


@pytest.fixture(scope="module")
def connection(cluster):
    return longs.connect(cluster.port)


@pytest.fixture
def long_row(connection):
    """Makes sure that the table has the row with id 1, which holds a long value."""
    if not run(connection, "SELECT id FROM t WHERE id = 1"):
        longs.by_parameter(connection, "INSERT INTO t (id, bytes) VALUES (1, ?)", Value(SIZE, 3))


def test_a_literal_a_parameter_and_long_data_are_stored_intact(connection):
    run(connection, "DELETE FROM t")
    first, second, third = Value(SIZE, 1), Value(SIZE, 2, "abc 'ä€"), Value(SIZE, 3)
    longs.by_literal(connection, "INSERT INTO t (id, bytes) VALUES (1, _binary", first, ")")
    assert digest_of(connection, "SELECT bytes FROM t WHERE id = 1") == first.digest(), "a literal"
    longs.by_parameter(connection, "REPLACE INTO t (id, text) VALUES (1, ?)", second)
    assert digest_of(connection, "SELECT text FROM t") == second.digest(), "a parameter"
    longs.by_long_data(connection, "UPDATE t SET text = NULL, bytes = ? WHERE id = 1", third)
    answers(connection, "SELECT SHA1(bytes), text FROM t", (third.digest(), None))


def test_the_statement_budget_follows_max_allowed_packet(cluster, long_row):
    """A session with the default max_allowed_packet cannot copy the value twice, and gets
    ER_OUT_OF_SORTMEMORY (1038)."""
    cluster.mysql("SET GLOBAL max_allowed_packet = 67108864")
    connection = longs.connect(cluster.port)
    cluster.mysql("SET GLOBAL max_allowed_packet = 268435456")
    assert error_of(connection, "UPDATE t SET text = '', id = 2, bytes = bytes, more = bytes, most = bytes") == 1038, \
        "no 1038"
    answers(connection, "SELECT id, LENGTH(more) FROM t", (1, None))


def test_a_dump_can_be_restored(cluster, connection, long_row):
    (before,) = run(connection, "SELECT CRC32(bytes) FROM t")
    options = [*CLIENT_OPTIONS, "-h127.0.0.1", f"-P{cluster.port}", "-uroot", "--max-allowed-packet=1G", "d"]
    dump = subprocess.run(["mariadb-dump", *options, "t"], stdout=subprocess.PIPE, check=True, timeout=120).stdout
    subprocess.run(["mariadb", *options], input=dump, check=True, timeout=120)
    answers(connection, "SELECT CRC32(bytes) FROM t", before)


def test_a_killed_insert_leaves_nothing(cluster, connection):
    """KILL QUERY arrives after the first pieces of the values have reached storage."""
    victim, errors, before = longs.connect(cluster.port), [], longs.row_bytes(cluster)
    (victim_id,), = run(victim, "SELECT CONNECTION_ID()")
    run(victim, "BEGIN")
    insert = "INSERT INTO t (id, bytes) SELECT n, REPEAT('k', 70000000) FROM (VALUES ROW(2), ROW(3), ROW(4), ROW(5)) AS four (n)"
    thread = threading.Thread(target=lambda: errors.append(error_of(victim, insert)))
    thread.start()
    while thread.is_alive() and longs.row_bytes(cluster) < before + 1_000_000:
        pass
    run(connection, f"KILL QUERY {victim_id}")
    thread.join()
    run(victim, "COMMIT")
    assert errors in ([1317], [None]), f"{errors}"
    answers(connection, "SELECT COUNT(*), SUM(LENGTH(bytes)) FROM t WHERE id > 1", (0, None) if errors[0] else (4, 280000000))


def test_delete_frees_the_memory(cluster, connection, long_row):
    run(connection, "PURGE HISTORY")  # The tables that earlier tests have dropped are still cached.
    assert longs.row_bytes(cluster) > 0.9 * SIZE, f"{longs.row_bytes(cluster)} bytes before"
    run(connection, "DELETE FROM t")
    assert wait_until(lambda: longs.row_bytes(cluster) < 1_000_000), f"{longs.row_bytes(cluster)} bytes stay"


def test_no_daemon_has_restarted(cluster):
    assert [cluster.pid(node) for node in NODES] == cluster.first_pids


def test_load_data_stores_a_long_field_whole_or_fails(cluster, tmp_path):
    def load(size):
        path = tmp_path / "long.txt"
        path.write_bytes(b"1\t" + b"x" * size + b"\n")
        return cluster.mysql(f"LOAD DATA LOCAL INFILE '{path}' INTO TABLE d.loaded", "--local-infile=1", check=False)

    cluster.mysql("SET GLOBAL local_infile = ON, GLOBAL max_allowed_packet = 120000512;"
                  "CREATE TABLE d.loaded (id INT PRIMARY KEY, bytes LONGBLOB)")
    try:
        assert "ERROR 1153" in load(121_000_000)
        assert load(70_000_000) == ""
        assert cluster.mysql("SELECT LENGTH(bytes) FROM d.loaded", "-N") == "70000000\n"
    finally:
        cluster.mysql("SET GLOBAL max_allowed_packet = 268435456; DROP TABLE d.loaded")
