"""Tests that row images have every column, whichever way a row is changed (S3a)."""
import pytest

from binlog_dump import Consumer
from expiring import FUTURE, PAST, TTL, hold_purge, is_purged, release_purge
from live import Cluster
from queries import error_of, run
from replica import connect, run_all, value

UPDATE_ROWS, DELETE_ROWS = 31, 32
OPTIONS = ("--storage", "1", "--replicas", "1", "--shards", "2", "--durability", "replicated", "--binlog")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*OPTIONS) as made:
        yield made


def old_rows_after(cluster, gtids):
    """Returns the bytes of all events that have before-images."""
    return b"".join(event.body for event in Consumer(cluster.port).from_gtids(gtids) if event.type in (UPDATE_ROWS, DELETE_ROWS))


def test_old_rows_get_the_values_of_a_new_virtual_column(cluster):
    with connect(cluster.port) as client:
        hold_purge(client)
        rows = ", ".join(f"({id}, 0, {1 + (id == 5)}, {PAST if id > 7 else FUTURE})" for id in range(1, 10))
        run_all(client, f"""CREATE DATABASE d\nUSE d\nCREATE TABLE p (id INT PRIMARY KEY)\nINSERT INTO p VALUES (1), (2)
CREATE TABLE e (id INT PRIMARY KEY, n INT, p INT, t DATETIME, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE) {TTL}
INSERT INTO e VALUES {rows}
ALTER TABLE e ADD v CHAR(9) AS (CONCAT('<', id, ':', n, '>')), ALGORITHM = INSTANT""")
        start = value(client, "SELECT @@gtid_executed")
        run_all(client, f"""UPDATE e SET n = 1 WHERE id = 1
DELETE FROM e WHERE id = 2
REPLACE INTO e (id, n) VALUES (3, 1)
INSERT INTO e (id) VALUES (4), (4) ON DUPLICATE KEY UPDATE n = n + 1
DELETE FROM p WHERE id = 2
BEGIN\nSAVEPOINT s\nUPDATE e SET n = 7 WHERE id IN (6, 7)\nROLLBACK TO s\nUPDATE e SET n = 7 WHERE id = 6\nDELETE FROM e WHERE id = 6\nCOMMIT
UPDATE IGNORE e SET id = 1 WHERE id = 7
INSERT INTO e (id, n) VALUES (8, 1)""")
        release_purge(client)
        assert is_purged(client, "e")
        images = old_rows_after(cluster, start)
        assert [images.count(f"<{id}:0>".encode()) for id in range(1, 10)] == [1, 1, 1, 1, 1, 1, 0, 1, 1]
        assert b":7>" not in images and b"<4:2>" in images


def test_a_row_that_no_event_can_carry_can_be_deleted(cluster):
    """RENDER-IMAGE-1"""
    cluster.tool("binlog", "off")
    with connect(cluster.port) as client:
        run_all(client, "CREATE DATABASE old\nUSE old\nCREATE TABLE t (id INT PRIMARY KEY, n INT, j JSON)\n"
                        "SET sql_mode = ''\n"  # A dump has the document as a string, and is loaded without strict mode.
                        "INSERT INTO t VALUES (1, 0, CONCAT(JSON_OBJECT(REPEAT('k', 70000), 1)))\nSET sql_mode = DEFAULT")
        cluster.tool("binlog", "on")
        start = value(client, "SELECT @@gtid_executed")
        run(client, "UPDATE t SET n = 1 WHERE id = 1")
        run(client, "DELETE FROM t")
        assert 0 < len(old_rows_after(cluster, start)) < 100


@pytest.mark.slow
@pytest.mark.real_timeouts
def test_a_large_transaction_is_refused_only_while_the_stream_daemon_is_down():
    """S4d. The old values count."""
    with Cluster(*OPTIONS) as cluster:
        cluster.tool("binlog", "on", "--redo-size", "16M")
        client = connect(cluster.port)
        run_all(client, "CREATE DATABASE big\nUSE big\nCREATE TABLE t (k INT, id INT, b LONGBLOB, PRIMARY KEY (k, id)) ENGINE NDB PARTITION BY KEY (k)")
        for id in range(3):
            run(client, f"INSERT INTO t VALUES (0, {id}, REPEAT('x', 6000000))")
        start = value(client, "SELECT @@gtid_executed")
        cluster.tool("kill", "stream1")
        assert error_of(client, "DELETE FROM t WHERE k = 0") == 1598
        assert value(client, "SELECT COUNT(*) FROM t") == 3
        cluster.tool("start")
        run(client, "DELETE FROM t WHERE k = 0")
        assert len(Consumer(cluster.port).from_gtids(start).numbers()) == 1


def test_a_transaction_that_has_restated_nothing_does_not_enter_a_new_binlog(cluster):
    cluster.tool("binlog", "off")
    with connect(cluster.port) as early, connect(cluster.port) as plain:
        run_all(early, "CREATE DATABASE o\nUSE o\nCREATE TABLE t (n INT)\nCREATE TABLE u (n INT)\nINSERT INTO t VALUES (1)\n"
                       "ALTER TABLE t ADD v INT AS (n + 1)\nBEGIN\nDELETE FROM t")
        run_all(plain, "BEGIN\nINSERT INTO o.u VALUES (1)")
        cluster.tool("binlog", "on")
        assert [error_of(each, "COMMIT") for each in (early, plain)] == [1213, None]
