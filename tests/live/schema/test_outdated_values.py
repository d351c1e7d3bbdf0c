"""Tests CHECK TABLE .. FOR UPGRADE and REPAIR TABLE .. EXTENDED.

Another time zone stands for a release that has corrected a function, because it also changes the results.
"""
import pymysql
import pytest

from live import Cluster
from replica import catch_up, connect, expect_equal, run_all


@pytest.fixture(scope="module")
def shards():
    with Cluster("--shards", "4", "--binlog") as cluster:
        yield cluster


@pytest.fixture
def ask(shards):
    shards.mysql("DROP DATABASE IF EXISTS d; CREATE DATABASE d")
    with pymysql.connect(host="127.0.0.1", port=shards.port, user="root", database="d", autocommit=True) as connection:
        def last_value(sql):
            cursor = connection.cursor()
            cursor.execute(sql)
            return (cursor.fetchone() or [None])[-1]
        yield last_value


def fill(ask, definition, options=""):
    ask("SET time_zone = '+00:00'")
    ask(f"CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, body LONGTEXT, {definition}) {options}")
    ask("INSERT INTO t (id, at, body) VALUES (1, '2020-01-01 01:00', REPEAT('x', 3000000)), (2, '2020-01-01 02:00', ''), (3, NULL, '')")
    assert ask("CHECK TABLE t FOR UPGRADE") == "OK"
    ask("SET time_zone = '+05:00'")


def test_a_standby_repeats_the_repair(shards, ask):
    fill(ask, "h INT AS (HOUR(at)) STORED")
    assert ask("REPAIR TABLE t EXTENDED") == "OK" and ask("SELECT h FROM t WHERE id = 1") == 6
    with Cluster() as standby, connect(shards.port) as source, connect(standby.port) as replica:
        run_all(replica, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {shards.port}, SOURCE_USER = 'root'\n"
                         "START REPLICA")
        catch_up(source, replica)
        expect_equal(source, replica, "d")


@pytest.mark.parametrize("options", ["", "PARTITION BY HASH (id) PARTITIONS 2"])
@pytest.mark.parametrize("definition", ["h INT AS (HOUR(at)) STORED, KEY k (h), n INT AS (LENGTH(body)) STORED",
                                        "h INT AS (HOUR(at)), KEY k (h), CHECK (body REGEXP '^(x|$)')", "KEY k ((HOUR(at)))"])
def test_outdated_values_are_found_and_computed_again(ask, definition, options):
    fill(ask, definition, options)
    search = "SELECT id FROM t FORCE INDEX (k) WHERE HOUR(at) = 6"
    assert ask("CHECK TABLE t") == ask("REPAIR TABLE t") == "OK"
    assert ask("CHECK TABLE t FOR UPGRADE").startswith("2 rows have outdated") and ask(search) is None
    assert ask("REPAIR TABLE t EXTENDED") == ask("CHECK TABLE t FOR UPGRADE") == "OK"
    assert ask(search) == 1


def test_a_constraint_that_refuses_stored_rows_is_reported(ask):
    fill(ask, "CHECK (HOUR(at) < 7)")
    assert "refuses 1 rows" in ask("CHECK TABLE t FOR UPGRADE")


def test_a_repair_does_not_break_a_foreign_key(ask):
    fill(ask, "h INT AS (HOUR(at)) STORED UNIQUE")
    ask("CREATE TABLE child (n INT, h INT AS (n) STORED, FOREIGN KEY (h) REFERENCES t (h))")
    for table, error in ("t", "1833"), ("child", "1832"):
        with pytest.raises(pymysql.Error, match=error):
            ask(f"REPAIR TABLE {table} EXTENDED")


def test_the_check_uses_the_collation_version_of_the_writer(ask):
    ask("CREATE TABLE t (a CHAR, is_v BOOL AS (a COLLATE utf8mb4_sv_0900_ai_ci = 'v') STORED) SELECT 'w' AS a")
    assert ask("CHECK TABLE t FOR UPGRADE") == "OK"
