"""A database's binlog is replayed into a copy beside it, as a point-in-time restore does (B3)."""
import base64
import struct
import zlib

import pytest

from binlog_dump import HEADER_BYTES, Consumer
from live import Cluster
from queries import error_of, run
from replica import connect, expect_equal, run_all, value

TABLE_MAP, HAS_INVISIBLE_KEY = 19, 4
THOUSAND = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--durability", "replicated", "--binlog") as cluster:
        yield cluster


@pytest.fixture
def root(cluster):
    with connect(cluster.port) as connection:
        run_all(connection, "CREATE DATABASE live\nCREATE DATABASE copy\nUSE live")
        yield connection
        run_all(connection, "DROP DATABASE live\nDROP DATABASE copy")


def events_of(root, script):
    before = value(root, "SELECT @@gtid_executed")
    run_all(root, script)
    run(root, "SELECT @@gtid_executed")  # This waits until the binlog has the script.
    return list(Consumer(root.port).from_gtids(before))[1:]


def replay(root, events):
    """Returns the number of the error, or None."""
    data = b""
    for event in events:
        encoded = struct.pack("<IBIIIH", 1700000000, event.type, 1, HEADER_BYTES + len(event.body) + 4, 0, 0) + event.body
        data += encoded + struct.pack("<I", zlib.crc32(encoded))
    return error_of(root, f"BINLOG '{base64.b64encode(data).decode()}' ONLY DATABASE live AS copy")


@pytest.mark.parametrize("definition", ["(a INT, b INT)", "(a INT, b INT, KEY (a))", "(a INT, b INT, KEY (a) GLOBAL)", "(a INT, b INT UNIQUE)",
                                        "(a INT, b INT) PARTITION BY HASH (a) PARTITIONS 2"])
def test_each_image_changes_another_of_many_equal_rows(root, definition):
    fill = f"INSERT INTO t (a) {THOUSAND} SELECT 0 FROM n, (SELECT 1 UNION SELECT 2) AS twice"
    for script in (f"CREATE TABLE t {definition}\n{fill}", "UPDATE t SET a = 1", "DELETE FROM t LIMIT 1500",
                   f"{fill}\nUPDATE t SET a = a + 1\nUPDATE t SET a = 3 - a LIMIT 1200\nDELETE FROM t LIMIT 1100"):
        assert replay(root, events_of(root, script)) is None
        expect_equal(root, root, "live", "copy")
    run(root, "DELETE FROM copy.t LIMIT 1")
    assert replay(root, events_of(root, "UPDATE t SET a = 9")) == 1032


@pytest.mark.parametrize("index", ["KEY", "UNIQUE"])
def test_no_row_is_sought_by_a_virtual_column(root, index):
    """A restore computes the column in UTC, so the copy's second row has the key of the source's first (REPLAY-FIND-3)."""
    run_all(root, f"CREATE TABLE t (made TIMESTAMP, n INT, h INT AS (HOUR(made)) NOT NULL, {index} (h))\nCREATE TABLE copy.t LIKE t\n"
                  "SET time_zone = '+09:00'\nINSERT INTO t (made, n) VALUES ('2026-01-01 10:00', 1), ('2026-01-01 19:00', 2)\n"
                  "SET time_zone = '+00:00'\nINSERT INTO copy.t (made, n) SELECT made, n FROM t")
    assert replay(root, events_of(root, "DELETE FROM t WHERE n = 1")) is None
    assert run(root, "SELECT n FROM copy.t") == ((2,),)


def test_replayed_events_are_disabled(root):
    schedule = "ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01'"
    run_all(root, f"CREATE EVENT changed {schedule} DO DO 1\nCREATE EVENT copy.changed {schedule} DO DO 1")
    assert replay(root, events_of(root, f"CREATE EVENT made {schedule} DO DO 1\nCREATE EVENT woken {schedule} DISABLE DO DO 1\n"
                                        "ALTER EVENT woken ENABLE\nALTER EVENT changed DO DO 2")) is None
    assert run(root, "SELECT status FROM information_schema.events WHERE event_schema = 'copy'") == (("DISABLED",),) * 3
    run(root, "CREATE DATABASE other")
    events = events_of(root, "ALTER EVENT made RENAME TO other.made\nDROP EVENT other.made")
    assert replay(root, events) == 1235 and not run(root, "SHOW EVENTS FROM other")


def test_no_definition_runs_stored_code(root):
    """The table of stop words is the only way from a definition to a function that no other check refuses."""
    create = "CREATE TABLE texts (body TEXT, FULLTEXT (body))"
    events = events_of(root, create)
    run_all(root, "CREATE FUNCTION f() RETURNS CHAR(3) DETERMINISTIC SQL SECURITY INVOKER RETURN @ran := 'yes'\n"
                  "CREATE SQL SECURITY INVOKER VIEW words AS SELECT f() AS value\n"
                  "SET innodb_ft_user_stopword_table = 'live/words'\nDROP TABLE texts")
    assert (replay(root, events), error_of(root, create), value(root, "SELECT @ran")) == (1235, 1235, None)
    assert error_of(root, "CREATE TABLE filled SELECT f()") is None


def test_a_table_map_names_a_generated_invisible_key(root):
    run_all(root, "CREATE TABLE copy.t (a BIGINT UNSIGNED, b BIGINT UNSIGNED)\nSET sql_generate_invisible_primary_key = ON\n"
                  "CREATE TABLE t (a BIGINT UNSIGNED, b BIGINT UNSIGNED)")
    events = events_of(root, "INSERT INTO t VALUES (500, 7)\nALTER TABLE t ALTER my_row_id SET VISIBLE\nDELETE FROM t")
    assert [event.body[6] & HAS_INVISIBLE_KEY for event in events if event.type == TABLE_MAP] == [HAS_INVISIBLE_KEY, 0]
    assert replay(root, events) == 13146 and not run(root, "SELECT * FROM copy.t")
