"""Copies show the table of a CREATE TABLE .. SELECT only when the statement has committed (A4).

The binlog has the first rows of a large table long before that. The tests share their clusters and run in order.
"""
import concurrent.futures
import contextlib

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from replica import catch_up, connect, run_all, value
from test_schedule import await_span, mark, restore, scheduled

SMALL = ("--embedded", "--memory", "128M", "--binlog")
ROWS, GATE_ROW = 10000, 9000


@pytest.fixture(scope="module")
def source():
    with Cluster(*SMALL) as cluster:
        cluster.store, connection = scheduled(cluster)
        run(connection, "CREATE TABLE d.n WITH RECURSIVE r AS (SELECT 0 i UNION ALL SELECT i + 1 FROM r WHERE i < 99) TABLE r")
        yield cluster


def follow(cluster, source):
    connection = connect(cluster.port)
    run_all(connection, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {source.port}, SOURCE_USER = 'root', "
                        "SOURCE_CONNECT_RETRY = 1\nSTART REPLICA")
    return connection


@pytest.fixture(scope="module")
def standbys(source):
    """The second follows the first."""
    with Cluster(*SMALL) as first, Cluster(*SMALL) as second:
        yield follow(first, source), follow(second, first)


def last_gtid(connection):
    uuid, numbers = value(connection, "SELECT @@gtid_executed").split(":")
    return f"{uuid}:{numbers.split('-')[-1]}"


@contextlib.contextmanager
def filling(source, table, last_id="id"):
    """Yields the future error of a statement, which waits near its end while the block runs."""
    with connect(source.port) as creator, connect(source.port) as gate, concurrent.futures.ThreadPoolExecutor() as pool:
        run(gate, "DO GET_LOCK('gate', 0)")
        before = int(last_gtid(gate).split(":")[1])
        error = pool.submit(error_of, creator, f"CREATE TABLE d.{table} (PRIMARY KEY (id), KEY (v(3))) SELECT REPEAT('x', 3000) v, "
                            f"IF(id < {GATE_ROW} OR GET_LOCK('arrived', 0) + GET_LOCK('gate', 300) < 2, id, {last_id}) id "
                            "FROM (SELECT a.i * 100 + b.i id FROM d.n a, d.n b ORDER BY id LIMIT 10000) q")
        assert wait_until(lambda: value(gate, "SELECT IS_USED_LOCK('arrived')"), 120)
        assert int(last_gtid(gate).split(":")[1]) > before + 1, "no rows have committed"
        try:
            yield error
        finally:
            gate.close()
            error.exception()
            gate.connect()


def row_count(connection, table):
    """Returns None if no statement finds the table."""
    if run(connection, f"SHOW TABLES FROM d LIKE '{table}'"):
        return value(connection, f"SELECT COUNT(*) FROM d.{table} FORCE INDEX (v) WHERE v LIKE 'x%'")
    assert error_of(connection, f"SELECT * FROM d.{table}") == error_of(connection, f"TRUNCATE d.{table}") == 1146
    return None


def counts(source, standbys, table):
    for standby in standbys:
        catch_up(connect(source.port), standby)
    return {row_count(standby, table) for standby in standbys}


def test_no_copy_shows_the_table_before_the_commit(source, standbys):
    store = f"{source.directory}/seed"
    with Cluster(*SMALL) as seeded, Cluster(*SMALL) as restored, connect(source.port) as root:
        with filling(source, "x") as error:
            middle = mark(root)
            source.tool("backup", store)
            seeded.tool("restore", store, "--standby")
            copies = (*standbys, follow(seeded, source))
            assert counts(source, copies, "x") == {None}
        assert error.result() is None and counts(source, copies, "x") == {ROWS}
        assert {value(copy, "SELECT @@gtid_executed") for copy in standbys} == {value(root, "SELECT @@gtid_executed")}
        await_span(source)
        assert "had not finished: `d`.`x`" in restore(restored, source.store, middle)
        assert restored.mysql("CREATE TABLE d.x (a INT); SHOW TABLES FROM d", "-N").split() == ["n", "t", "x"]
        assert "had not finished: `d`.`x`" in restore(restored, source.store, middle, "--database", "d", "--as", "e")
        assert restored.mysql("CREATE TABLE e.x (a INT); SHOW TABLES FROM e", "-N").split() == ["n", "t", "x"]
        assert "did not exist" in restore(restored, source.store, middle, "--table", "d.x", "--as", "y")
        assert "Left out" not in restore(restored, source.store, "latest", "--table", "d.x", "--as", "y")
        assert row_count(connect(restored.port), "y") == ROWS


def test_a_failed_statement_leaves_nothing_and_hides_no_dropped_table_from_a_restore(source, standbys):
    with connect(source.port) as root:
        run(root, "DROP TABLE d.t")
        with filling(source, "t", last_id="0") as error:
            pass
        assert error.result() == 1062 and counts(source, standbys, "t") == {None}
        await_span(source)
        assert "dropped it" in restore(source, source.store, "latest", "--table", "d.t")
        assert run(root, "SELECT * FROM d.t") == ((1, 1),)


def test_a_crash_of_the_source_takes_the_table_back_and_its_loss_leaves_a_clear_error(source, standbys):
    first, second = standbys
    with filling(source, "z"):
        assert counts(source, standbys, "z") == {None}
        run_all(second, "STOP REPLICA\nRESET REPLICA ALL")
        source.restart()
    with pytest.raises(pymysql.OperationalError, match="1050.*remove it with DROP TABLE"):
        run(second, "CREATE TABLE IF NOT EXISTS d.z SELECT 1")
    assert error_of(second, "RENAME TABLE d.n TO d.old, d.z TO d.n") == 1146
    run_all(second, "DROP TABLE d.z\nCREATE TABLE d.z (v CHAR, KEY (v)) SELECT 'x' v")
    assert row_count(second, "z") == 1
    run(connect(source.port), "CREATE TABLE d.z (KEY (v)) SELECT 'x' v UNION SELECT 'xx'")
    assert counts(source, [first], "z") == {2}
