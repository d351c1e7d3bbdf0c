"""Tests fully replicated tables (E9) in a cluster with eight shards and two SQL daemons."""
import re
import threading

import pymysql
import pytest

from live import Cluster, wait_until

ER_ILLEGAL_HA_CREATE_OPTION, ER_WRONG_VALUE, ER_ALTER_OPERATION_NOT_SUPPORTED = 1478, 1525, 1845
ON, OFF = "COMMENT='NDB_TABLE=FULLY_REPLICATED=1'", "COMMENT='NDB_TABLE=FULLY_REPLICATED=0'"
COLUMNS = "(id INT PRIMARY KEY, code VARCHAR(9) UNIQUE, region INT, rate INT, KEY (region DESC, rate))"
SCHEMA = """CREATE DATABASE d; USE d; CREATE TABLE orders (id INT PRIMARY KEY, country INT);
INSERT INTO orders WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 599) SELECT i, i % 60 FROM s"""
ROWS = "SELECT id, CONCAT('c', id), NULLIF(id % 7, 0), id FROM orders WHERE id < 60"
JOIN = "SELECT STRAIGHT_JOIN SUM(rate) FROM orders JOIN countries ON countries.id = orders.country"
JOIN_SUM = 10 * sum(range(60))


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=60).cursor()


def run(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall()


def requests(cursor, sql):
    """Runs the statement, and returns how many requests to shards it has made."""
    before = int(run(cursor, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1])
    run(cursor, sql)
    return int(run(cursor, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1]) - before


def becomes_local(cursor, table="countries"):
    return wait_until(lambda: requests(cursor, f"SELECT * FROM {table} LIMIT 1") == 0)


def shards_of(cursor, sql):
    return re.search(r"Shards: ([^;]*)", run(cursor, f"EXPLAIN {sql}")[0][-1])[1]


def error_of(cursor, sql):
    with pytest.raises(pymysql.MySQLError) as error:
        run(cursor, sql)
    return error.value.args[0]


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", "8", "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql(SCHEMA)
        yield cluster


@pytest.fixture
def sessions(cluster):
    """A session in each SQL daemon. Both daemons have a copy of a new table `countries`."""
    ann, bob = (connect(port) for port in cluster.sql_ports())
    with ann.connection, bob.connection:
        run(ann, "DROP TABLE IF EXISTS countries, other")
        run(ann, f"CREATE TABLE countries {COLUMNS} {ON}")
        run(ann, f"INSERT INTO countries {ROWS}")
        assert becomes_local(ann) and becomes_local(bob)
        yield ann, bob


def test_a_join_makes_no_request_for_the_table(sessions):
    ann, _ = sessions
    assert run(ann, JOIN) == ((JOIN_SUM,),)
    assert requests(ann, JOIN) == requests(ann, "SELECT country FROM orders") == 8
    (line,) = (line for line in run(ann, f"EXPLAIN ANALYZE {JOIN}")[0][0].splitlines() if " on countries" in line)
    assert "shards: 0 (local copy)" in line and "requests=0 " in line
    assert shards_of(ann, "SELECT * FROM countries FOR SHARE") == "1 (locking read)"
    assert requests(ann, "SELECT * FROM countries FOR SHARE") == 1


def test_the_copy_answers_like_an_ordinary_table(sessions):
    ann, _ = sessions
    run(ann, f"CREATE TABLE other {COLUMNS}")
    run(ann, f"INSERT INTO other {ROWS}")
    for query in ("SELECT * FROM {}", "SELECT * FROM {} WHERE id IN (3, 99, 7)", "SELECT id FROM {} WHERE code = 'C17'",
                  "SELECT id FROM {} WHERE region IS NULL ORDER BY rate", "SELECT * FROM {} ORDER BY id DESC LIMIT 3, 4",
                  "SELECT id FROM {} WHERE region BETWEEN 2 AND 4 ORDER BY region, rate DESC", "SELECT MIN(rate), MAX(id), COUNT(*) FROM {}",
                  "SELECT region, SUM(rate) FROM {} GROUP BY region ORDER BY 1", "SELECT DISTINCT region FROM {} ORDER BY 1",
                  "SELECT id FROM {} WHERE rate % 5 = 1 ORDER BY -rate LIMIT 2",
                  "SELECT a.id, (SELECT COUNT(*) FROM {0} b WHERE b.region = a.id) FROM {0} a WHERE a.id < 9"):
        assert run(ann, query.format("countries")) == run(ann, query.format("other")), query
        assert requests(ann, query.format("countries")) == 0, query


def test_every_isolation_level_keeps_its_meaning(sessions):
    ann, bob = sessions
    rate = "SELECT rate FROM countries WHERE id = 1"
    run(bob, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    run(ann, "UPDATE countries SET rate = 100 WHERE id = 1")
    assert run(bob, rate) == ((1,),) and run(bob, f"{rate} FOR UPDATE") == ((100,),)
    run(bob, "UPDATE countries SET rate = 200 WHERE id = 1")
    assert run(bob, rate) == ((200,),) and run(ann, rate) == ((100,),)
    run(bob, "SELECT SUM(rate) FROM countries")  # This scan takes the deferred write to its shard (X19).
    run(ann, "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
    assert run(ann, rate) == ((200,),)
    run(bob, "ROLLBACK")
    run(bob, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    run(bob, "BEGIN")
    assert run(bob, rate) == ((100,),)
    assert error_of(ann, f"{rate} FOR UPDATE NOWAIT") == 3572


def test_a_prepared_xa_branch_is_invisible_until_it_commits(sessions):
    ann, bob = sessions
    for sql in ("XA START 'x'", "UPDATE countries SET rate = rate + 1", "XA END 'x'", "XA PREPARE 'x'"):
        run(ann, sql)
    assert run(bob, JOIN) == ((JOIN_SUM,),)
    run(ann, "XA COMMIT 'x'")
    assert run(bob, JOIN) == ((JOIN_SUM + 600,),)
    assert becomes_local(bob)


def test_schema_changes_reach_the_other_daemon(sessions):
    ann, bob = sessions
    run(ann, "ALTER TABLE countries ADD COLUMN name VARCHAR(9) DEFAULT 'new' FIRST, DROP COLUMN code")
    run(ann, "ALTER TABLE countries ADD KEY by_rate (rate)")
    assert becomes_local(bob)
    assert run(bob, "SELECT * FROM countries FORCE INDEX (by_rate) WHERE rate = 8") == (("new", 8, 1, 8),)
    run(ann, "ALTER TABLE countries MODIFY rate BIGINT")
    run(ann, "RENAME TABLE countries TO other")
    run(ann, "CREATE TABLE countries LIKE other")
    run(ann, "INSERT INTO countries SELECT * FROM other WHERE id < 5")
    assert becomes_local(bob, "other") and becomes_local(bob)
    assert run(bob, "SELECT COUNT(*) FROM countries") == ((5,),)
    run(ann, "TRUNCATE countries")
    assert run(bob, "SELECT COUNT(*) FROM countries") == ((0,),)
    assert becomes_local(bob)
    assert run(bob, "CHECK TABLE other")[-1][-1] == "OK"


@pytest.mark.parametrize("algorithm", ("INPLACE", "COPY"))
def test_alter_table_switches_the_option_off_and_on(sessions, algorithm):
    ann, bob = sessions
    assert error_of(ann, f"ALTER TABLE countries {OFF}, ALGORITHM=INSTANT") == ER_ALTER_OPERATION_NOT_SUPPORTED
    run(ann, f"ALTER TABLE countries {OFF}, ALGORITHM={algorithm}")
    assert shards_of(bob, "SELECT * FROM countries") == "8 of 8" and run(bob, JOIN) == ((JOIN_SUM,),)
    run(ann, f"ALTER TABLE countries {ON}, ALGORITHM={algorithm}")
    assert becomes_local(bob) and run(bob, JOIN) == ((JOIN_SUM,),)
    assert error_of(bob, "INSERT INTO countries VALUES (99, 'c1', 0, 0)") == 1062


def test_the_comment_always_shows_the_option(sessions):
    ann, _ = sessions
    for given, shown in (("ISO codes", "ISO codes NDB_TABLE=FULLY_REPLICATED=1"),
                         ("NDB_TABLE=READ_BACKUP=1 x", "NDB_TABLE=FULLY_REPLICATED=1,READ_BACKUP=1 x"),
                         ("a NDB_TABLE=NOLOGGING=0,fully_replicated=true b", "a NDB_TABLE=NOLOGGING=0,fully_replicated=true b")):
        run(ann, f"ALTER TABLE countries COMMENT='{given}', ALGORITHM=INSTANT")
        assert run(ann, "SHOW CREATE TABLE countries")[0][1].endswith(f"COMMENT='{shown}'")
        assert shards_of(ann, "SELECT * FROM countries") == "0 (local copy)"
    run(ann, f"CREATE TEMPORARY TABLE mine (a INT) {ON}")
    run(ann, "CREATE TEMPORARY TABLE alike LIKE countries")
    run(ann, "INSERT INTO alike SELECT * FROM countries")
    assert run(ann, "SELECT COUNT(*) FROM alike") == ((60,),)


def test_bad_values_and_partitions_are_refused(sessions):
    ann, _ = sessions
    for value in ("2", "", "yes", "1;"):
        assert error_of(ann, f"CREATE TABLE other (a INT) COMMENT='NDB_TABLE=FULLY_REPLICATED={value}'") == ER_WRONG_VALUE
    assert error_of(ann, f"CREATE TABLE other (a INT) {ON} PARTITION BY HASH (a) PARTITIONS 2") == ER_ILLEGAL_HA_CREATE_OPTION
    run(ann, "ALTER TABLE countries DROP KEY code")
    run(ann, "CREATE TABLE other LIKE countries")
    assert error_of(ann, "ALTER TABLE other PARTITION BY HASH (id) PARTITIONS 1") == ER_ILLEGAL_HA_CREATE_OPTION


def test_an_exchange_with_a_partition_moves_the_rows(sessions):
    ann, bob = sessions
    run(ann, "ALTER TABLE countries DROP KEY code")
    run(ann, "CREATE TABLE other LIKE countries")
    run(ann, f"ALTER TABLE other {OFF} PARTITION BY HASH (id) PARTITIONS 1")
    run(ann, "INSERT INTO other SELECT * FROM countries WHERE id < 20")
    run(ann, "ALTER TABLE other EXCHANGE PARTITION p0 WITH TABLE countries")
    assert becomes_local(bob)
    for table, count in (("countries", 20), ("other", 60)):
        assert len(run(bob, f"SELECT a.id FROM orders STRAIGHT_JOIN {table} a USING (id)")) == count


def test_long_rows_are_copied_until_the_table_is_too_large(sessions):
    ann, bob = sessions
    total = "SELECT SUM(LENGTH(body)) FROM other"
    run(ann, f"CREATE TABLE other (id INT PRIMARY KEY, body LONGBLOB) {ON}")
    run(ann, "INSERT INTO other SELECT id, REPEAT('x', 2000000) FROM countries WHERE id < 2")
    assert becomes_local(bob, "other") and run(bob, total) == ((4000000,),)
    run(ann, "INSERT INTO other SELECT id, REPEAT('x', 2000000) FROM countries WHERE id BETWEEN 2 AND 34")
    run(bob, "ANALYZE TABLE other")

    def is_too_large():
        assert run(bob, "SELECT COUNT(*) FROM other") == ((35,),)
        return shards_of(bob, total) == "1 (too large for a local copy)"

    assert wait_until(is_too_large)  # The old copy stays, unused, until the large commit has passed the write buffer.
    assert requests(bob, "SELECT id FROM other WHERE id = 1") == 1
    run(ann, "DROP TABLE other")


def test_no_read_is_stale_across_a_failover_of_the_system_shard(cluster, sessions):
    ann, bob = sessions
    acknowledged, stop = [0], threading.Event()

    def write():
        while not stop.wait(0.005):
            try:
                run(ann, f"UPDATE countries SET rate = {acknowledged[0] + 1} WHERE id = 0")
                acknowledged[0] += 1
            except pymysql.MySQLError:
                ann.connection.ping()

    def read_until(count):
        while acknowledged[0] < count and writer.is_alive():
            least = acknowledged[0]
            assert run(bob, "SELECT rate FROM countries WHERE id = 0")[0][0] >= least

    (primary,) = (node["name"] for node in cluster.status() if node["role"] == "storage"
                  for shard in node["detail"]["store"]["shards"] if shard["id"] == 1 and shard["role"] == "primary")
    writer = threading.Thread(target=write)
    writer.start()
    try:
        read_until(20)
        cluster.crash(primary)
        read_until(acknowledged[0] + 40)
        assert writer.is_alive()
    finally:
        stop.set()
        writer.join()
    assert becomes_local(bob)
