"""`tessera compare` against a standby and a backup. The tests share two clusters and run in order.

tests/long/binlog/compare_command.py compares with MySQL.
"""
import subprocess

import pytest

from comparing import DIFFERENT, FAILED, TYPES, change_each_type, compare, expect_named, fill, hot_writes
from live import TOOL, Cluster, free_port, wait_until
from queries import run
from replica import catch_up, connect, run_all, status, value

SMALL = ("--storage", "1", "--replicas", "1", "--shards", "2", "--durability", "replicated")
ROWS = 200


@pytest.fixture(scope="module")
def east():
    with Cluster(*SMALL, "--binlog", "--sql", "2") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def west(east):
    with Cluster(*SMALL) as cluster, connect(east.port) as source, connect(cluster.port) as replica:
        run(replica, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {east.port}, SOURCE_USER = 'root'")
        run(replica, "START REPLICA")
        fill(source, ROWS)
        catch_up(source, replica)
        yield cluster


@pytest.fixture
def source(east):
    with connect(east.port) as connection:
        yield connection


@pytest.fixture
def replica(west):
    with connect(west.port) as connection:
        yield connection


@pytest.fixture(scope="module")
def store(east, west, tmp_path_factory):
    path = tmp_path_factory.mktemp("store")
    east.tool("backup", str(path))
    return path


def test_writes_are_no_differences(east, west, store, source):
    run_all(source, "SET sql_mode = 'ALLOW_INVALID_DATES'\nUPDATE d.types SET id = -1 WHERE id = 1")
    with hot_writes(east.port):
        assert wait_until(lambda: "rechecking" in compare(east, west.port))
        assert wait_until(lambda: "rechecking" in compare(west, east.port))
        assert "changes of rows since the backup" in compare(east, store)
    assert "row (id = -1) of `d`.`types`: extra here" in compare(east, store, "--ignore-binlog", status=DIFFERENT)
    assert "does not reach back" in compare(west, store, status=DIFFERENT)


def test_a_changed_value_of_each_type_is_named(east, west, store, source):
    changed = change_each_type(source, ROWS)
    with hot_writes(east.port):
        expect_named(compare(east, west.port, "--chunk-rows", "30", status=DIFFERENT), changed)
        expect_named(compare(east, store, status=DIFFERENT), changed)
    text = compare(west, east.port, "--max-rows", "3", status=DIFFERENT)
    assert text.count("\nrow ") == 3 and f"at least {len(TYPES)} rows" in text
    assert "All 1 tables" in compare(east, west.port, "--table", "d.hot")


def test_a_command_that_is_killed_in_the_pause_leaves_nothing_behind(east, west, source, replica):
    run_all(source, "LOCK TABLES d.hot WRITE")  # It keeps the command waiting for its lock.
    command = subprocess.Popen([TOOL, "compare", f"mysql://root@127.0.0.1:{east.port}", "--table", "d.types", "--data", west.data])
    has_paused = wait_until(lambda: "WITH READ LOCK" in str(run(source, "SHOW PROCESSLIST")))
    command.kill()
    command.wait()
    run_all(source, "UNLOCK TABLES\nUPDATE d.hot SET n = -1")
    catch_up(source, replica)
    assert has_paused and status(replica)["Replica_SQL_Running"] == "Yes" and value(replica, "SELECT MAX(n) FROM d.hot") == -1


def test_rows_and_definitions_of_one_side_are_named(east, west, source, replica, tmp_path):
    run_all(source, """
CREATE DATABASE e
CREATE TABLE e.bag (n INT, m INT DEFAULT 1, KEY (n))
CREATE TABLE e.words (w VARCHAR(9) PRIMARY KEY)
CREATE TABLE e.gone (n INT)
CREATE TABLE e.logins (at DATETIME) COMMENT 'NDB_TABLE=TTL=60@at'
CREATE TABLE e.kept (at DATETIME) COMMENT 'NDB_TABLE=TTL=60@at' PLAIN_COMMENT=1
CREATE VIEW e.v AS SELECT 1 AS n
INSERT INTO e.kept VALUES ('2000-01-01')
INSERT INTO e.logins VALUES ('2000-01-01'), (NULL)
INSERT INTO e.bag (n) VALUES (1), (1), (1), (2)
INSERT INTO e.words VALUES ('a\\n')""")
    catch_up(source, replica)
    east.tool("backup", str(tmp_path))
    run_all(replica, """
DELETE FROM e.bag WHERE n = 1 LIMIT 2
DELETE FROM e.kept
ALTER TABLE e.bag DROP KEY n, MODIFY m BIGINT DEFAULT 1, ADD more INT
UPDATE e.words SET w = UPPER(w)
ALTER VIEW e.v AS SELECT 2 AS n
DROP TABLE e.gone""")
    for other in (east.port, tmp_path):
        text = compare(west, other, "--database", "e", status=DIFFERENT)
        for line in ("row (n = 1, m = 1) of `e`.`bag`: missing here, 2 times", r"row (w = 'A\x0a') of `e`.`words`: extra here",
                     "of `e`.`kept`: missing here",
                     "table `e`.`gone`: missing here", "index `e`.`bag`.`n`: missing here", "column `e`.`bag`.`more`: extra here",
                     "column `e`.`bag`.`m`: ", "view `e`.`v`: ", "the rows of 3 of 4 tables, and 5 definitions"):
            assert line in text


def test_accounts_are_compared_on_request(east, west, source, replica):
    run_all(source, "CREATE USER ann IDENTIFIED BY 'a'\nGRANT SELECT ON d.* TO ann")
    compare(west, east.port, "--table", "d.hot", "--accounts")
    run_all(replica, "ALTER USER ann IDENTIFIED BY 'b'\nGRANT DROP ON e.* TO ann\nCREATE USER bob")
    text = compare(west, east.port, "--table", "d.hot", "--accounts", status=DIFFERENT)
    for line in ("account 'ann'@'%': the password", "GRANT DROP ON `e`.* TO `ann`@`%`: extra here", "'bob'@'%': extra here", "3 definitions"):
        assert line in text


def test_what_cannot_be_compared_is_a_failure(east, west, store, source):
    compare(east, free_port(), status=FAILED)
    assert "neither side has" in compare(east, west.port, "--table", "d.typo", status=FAILED)
    run(source, "TRUNCATE d.log")
    assert "DDL since the backup" in compare(east, store, "--table", "d.log", status=FAILED)
    for path in store.glob("backups/*/rows/*"):
        path.write_bytes(path.read_bytes()[:-1])
    compare(east, store, "--table", "d.hot", status=FAILED)
