"""Tests the reads and the purge of tables with a time to live (X17), with eight shards and two SQL daemons.

tests/sql/tables/expiry.test has the writes and the definitions, test_expiry_time.py the transactions and clocks,
and binlog/test_expiry_replica.py the copies.
"""
import concurrent.futures

import pytest
from pymysql.constants import CLIENT

from bucket_mover import BucketMover
from expiring import FUTURE, PAST, TTL, counter, fill, hold_purge, is_purged, release_purge, stored_count
from live import EMBEDDED, Cluster, wait_until
from queries import error_of, run
from replica import connect, run_all, value

SHARD_COUNT = 8
ER_SPECIFIC_ACCESS_DENIED_ERROR, ER_RECORD_FILE_FULL, ER_ROW_IS_REFERENCED_2 = 1227, 1114, 1451
COLUMNS = ("(id INT PRIMARY KEY, code INT UNIQUE, g INT, h INT, words TEXT, j JSON, t DATETIME(6), "
           "KEY (g, code), KEY (h) GLOBAL, KEY (t), KEY ((CAST(j AS UNSIGNED ARRAY))) {})")
# Every third row has expired, and so have the first, the last and all of group 4. Some are too long for one message.
ROW = ("id, 1000 - id, id % 7, id DIV 2, CONCAT('word', id % 5, REPEAT(' ', IF(id % 50 < 2, 300000, 0))), JSON_ARRAY(id % 9), "
       f"IF(id % 3 = 0 OR id % 7 = 4 OR id IN (1, 400), {PAST}, IF(id % 3 = 1, {FUTURE}, NULL))")
READS = """
SELECT id, LENGTH(words) FROM {t}
SELECT id FROM {t} WHERE id = 3
SELECT id FROM {t} WHERE id IN (1, 2, 3, 4, 5, 6, 150, 151)
SELECT id FROM {t} WHERE id BETWEEN 10 AND 90 ORDER BY id DESC LIMIT 7 OFFSET 2
SELECT id FROM {t} WHERE code = 997
SELECT code FROM {t} WHERE code IN (994, 995, 996, 997)
SELECT code FROM {t} WHERE code > 900 ORDER BY code LIMIT 5
SELECT id FROM {t} WHERE h IN (1, 3, 9)
SELECT id FROM {t} WHERE t < UTC_TIMESTAMP()
SELECT id FROM {t} WHERE g = 4 OR code = 991 OR id = 5
SELECT id FROM {t} WHERE 3 MEMBER OF (j) OR 4 MEMBER OF (j)
SELECT COUNT(*) FROM {t}
SELECT COUNT(*) FROM {t} WHERE id > 100
SELECT COUNT(*) FROM {t} WHERE g = 2
SELECT MIN(id), MAX(id), MIN(code), MAX(code), MIN(t) > UTC_TIMESTAMP() FROM {t}
SELECT g, COUNT(*), SUM(id), COUNT(DISTINCT h) FROM {t} GROUP BY g
SELECT g, MAX(code) FROM {t} GROUP BY g
SELECT DISTINCT g FROM {t}
SELECT id FROM {t} ORDER BY h * 3 % 11, id LIMIT 9
SELECT n.id, e.code FROM numbers n LEFT JOIN {t} e USING (id) WHERE n.id < 30
SELECT STRAIGHT_JOIN COUNT(*) FROM numbers n JOIN {t} e ON e.code = n.id + 600
SELECT COUNT(*) FROM {t} a JOIN {t} b ON a.h + 0 = b.id + 0
SELECT id FROM numbers n WHERE id < 10 AND EXISTS (SELECT 1 FROM {t} WHERE g = n.id)
SELECT id FROM numbers WHERE id < 30 AND id NOT IN (SELECT id FROM {t})
SELECT id FROM {t} WHERE id IN (2, 3, 4, 5) FOR UPDATE
SELECT id FROM {t} WHERE code = 997 FOR UPDATE
SELECT id FROM {t} WHERE g = 3 ORDER BY code LIMIT 6 FOR SHARE
SELECT id FROM {t} ORDER BY id LIMIT 3 FOR UPDATE SKIP LOCKED
""".strip().splitlines()


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", str(SHARD_COUNT), "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.fixture
def sessions(ports):
    """A session in each SQL daemon. The purge is held back until a test releases it."""
    with connect(ports[0], database="d") as ann, connect(ports[1], database="d") as bob:
        hold_purge(ann)
        run(ann, "DROP TABLE IF EXISTS e, other, numbers")
        yield ann, bob


def expect_same_reads(connection, reads):
    for read in reads:
        assert sorted(run(connection, read.format(t="e")), key=repr) == sorted(run(connection, read.format(t="other")), key=repr), read


@pytest.mark.parametrize("kind", ["sharded", "replicated"])
def test_no_read_sees_an_expired_row(sessions, kind):
    """The table `other` has no time to live, and only the live rows."""
    ann, bob = sessions
    is_sharded = kind == "sharded"
    columns = COLUMNS.format(", FULLTEXT (words)") if is_sharded else COLUMNS.format("").replace(" GLOBAL", "")
    run_all(ann, f"CREATE TABLE e {columns} COMMENT 'NDB_TABLE=TTL=0@t,FULLY_REPLICATED={int(not is_sharded)}'\n"
                 f"CREATE TABLE other {columns}\nCREATE TABLE numbers (id INT PRIMARY KEY)")
    fill(ann, "numbers", "id", 400)
    run_all(ann, f"INSERT INTO e SELECT {ROW} FROM numbers\nINSERT INTO other SELECT {ROW} FROM numbers\n"
                 "DELETE FROM other WHERE t < UTC_TIMESTAMP()")

    def reads_locally():
        before = counter(bob, "Tessera_shard_requests", "SESSION")
        run(bob, "SELECT id FROM e")
        return counter(bob, "Tessera_shard_requests", "SESSION") == before

    assert is_sharded or wait_until(reads_locally)
    expect_same_reads(bob, READS + ["SELECT id FROM {t} WHERE MATCH (words) AGAINST ('word2')"] * is_sharded)
    run_all(bob, "HANDLER e OPEN\nHANDLER other OPEN")
    assert [row[0] for row in run(bob, "HANDLER e READ `PRIMARY` FIRST LIMIT 3")] == [2, 5, 7]
    for setting in ("transaction_isolation = 'READ-UNCOMMITTED'", "transaction_isolation = 'SERIALIZABLE', autocommit = 0"):
        run(bob, f"SET {setting}")
        expect_same_reads(bob, READS[1:13])
    run(bob, "ROLLBACK")
    assert stored_count(ann, "e") == 400 > value(ann, "SELECT COUNT(*) FROM e")


def test_overlapping_reads_follow_the_session(sessions, ports):
    ann, _ = sessions
    run_all(ann, f"CREATE TABLE e (id INT PRIMARY KEY, t DATETIME) {TTL}\nINSERT INTO e VALUES (1, {PAST}), (2, NULL)")
    with connect(ports[1], database="d", client_flag=CLIENT.MULTI_STATEMENTS) as connection, connection.cursor() as cursor:
        for setting, rows in (("OFF", ((2,),)), ("ON", ((1,), (2,)))):
            cursor.execute(f"SET tessera_show_expired_rows = {setting}")
            cursor.execute(";".join(["SELECT id FROM e WHERE id IN (1, 2)"] * 3))
            for _ in range(3):
                assert cursor.fetchall() == rows
                cursor.nextset()


def test_only_an_administrator_sees_expired_rows(sessions, ports):
    run(sessions[0], "CREATE USER IF NOT EXISTS app")
    with connect(ports[0], user="app") as app:
        assert error_of(app, "SET tessera_show_expired_rows = ON") == ER_SPECIFIC_ACCESS_DENIED_ERROR


@pytest.mark.parametrize("change, ids", [("n = 1", [1]), ("code = 8", [1, 2]), (f"t = {PAST}", [2])])
@pytest.mark.parametrize("write", ["INSERT IGNORE e VALUES (2, 7, 0, NULL)",
                                   "INSERT IGNORE e SELECT 2, 7, 0, NULL UNION SELECT 3, 7, 0, NULL",
                                   "INSERT e VALUES (2, 7, 0, NULL) ON DUPLICATE KEY UPDATE n = 5"])
def test_a_write_waits_for_the_row_that_has_its_unique_key(sessions, write, change, ids):
    ann, bob = sessions
    run_all(ann, f"CREATE TABLE e (id INT PRIMARY KEY, code INT UNIQUE, n INT, t DATETIME) {TTL}\n"
                 f"INSERT e VALUES (1, 7, 0, {FUTURE})\nBEGIN\nSELECT * FROM e WHERE id = 1 FOR UPDATE")
    if "IGNORE" in write:
        run_all(bob, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE\nBEGIN")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(run, bob, write)
        assert wait_until(lambda: "row lock" in str(run(ann, "SHOW PROCESSLIST")))
        run_all(ann, f"UPDATE e SET {change} WHERE id = 1\nCOMMIT")
        writing.result()
    run(bob, "COMMIT")
    assert [row[0] for row in run(ann, "SELECT id FROM e ORDER BY id")] == ids


@pytest.mark.parametrize("rows, ids", [("(3, 7, 0, NULL)", [1]), ("(3, 8, 0, NULL)", [1, 3]),
                                       (f"(3, 7, 0, NULL), (4, 8, 0, {PAST}), (5, 8, 0, NULL), (6, 8, 0, NULL)", [1, 5])])
def test_insert_ignore_does_not_wait_for_a_live_duplicate(sessions, rows, ids):
    ann, bob = sessions
    run_all(ann, f"CREATE TABLE e (id INT PRIMARY KEY, code INT UNIQUE, n INT, t DATETIME) {TTL}\n"
                 f"INSERT e VALUES (1, 7, 0, {FUTURE}), (2, 8, 0, {PAST})\nBEGIN\nUPDATE e SET n = 1 WHERE id = 1")
    run_all(bob, f"SET innodb_lock_wait_timeout = 3\nINSERT IGNORE e VALUES {rows}")
    run(ann, "COMMIT")
    assert [row[0] for row in run(ann, "SELECT id FROM e ORDER BY id")] == ids


def test_a_live_child_restricts_without_a_wait(sessions):
    ann, bob = sessions
    run_all(ann, "CREATE TABLE other (id INT PRIMARY KEY)\nINSERT other VALUES (1)\n"
                 f"CREATE TABLE e (id INT PRIMARY KEY, p INT, n INT, t DATETIME, FOREIGN KEY (p) REFERENCES other (id)) {TTL}\n"
                 f"INSERT e VALUES (1, 1, 0, {FUTURE})\nBEGIN\nUPDATE e SET n = 1 WHERE id = 1")
    run(bob, "SET innodb_lock_wait_timeout = 3")
    assert error_of(bob, "REPLACE other VALUES (1)") == ER_ROW_IS_REFERENCED_2


def test_an_insert_does_not_wait_for_a_spilled_live_duplicate():
    """In this variant, every second transaction spills its rows (L11)."""
    with Cluster(*EMBEDDED, forces_spills=True) as cluster, connect(cluster.port) as ann, connect(cluster.port) as bob:
        run_all(ann, f"CREATE DATABASE d\nUSE d\nCREATE TABLE e (id INT PRIMARY KEY, code INT UNIQUE, n INT, t DATETIME) {TTL}\n"
                     "INSERT e (id, code) VALUES (0, 0), (1, 1), (2, 2), (3, 3), (4, 4), (5, 5)")
        run(bob, "SET innodb_lock_wait_timeout = 3")
        for row in range(6):
            run_all(ann, f"BEGIN\nUPDATE e SET n = 1 WHERE id BETWEEN {row} AND {row} + 0.5\nDO SLEEP(0.05)")
            run(bob, f"INSERT IGNORE d.e (id, code) VALUES (9, {row})")
            assert error_of(bob, f"INSERT d.e (id, code) VALUES (9, {row})") == 1062
            run_all(ann, "ROLLBACK" + "\nDELETE FROM e WHERE id = 9" * (row % 2))


def test_writers_of_one_expired_key_queue_up(sessions, ports):
    """Exactly one INSERT of each key succeeds, and the others get ER_DUP_ENTRY (1062) instead of a deadlock."""
    def insert_all(port):
        with connect(port, database="d") as connection:
            return [error_of(connection, f"INSERT INTO e VALUES ({id}, {id}, NULL)") for id in range(1, 61)]

    run(sessions[0], f"CREATE TABLE e (id INT PRIMARY KEY, code INT UNIQUE, t DATETIME) {TTL}")
    fill(sessions[0], "e", f"id, id, {PAST}", 60)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        for errors in zip(*pool.map(insert_all, ports * 2)):
            assert sorted(errors, key=bool) == [None, 1062, 1062, 1062]


def test_the_purge_deletes_exactly_the_expired_rows(sessions):
    ann, bob = sessions
    shapes = {"p_scanned": "t DATETIME, PRIMARY KEY (id)) {}",
              "p_indexed": "t TIMESTAMP(3) NULL, PRIMARY KEY (id), KEY (t), UNIQUE (code)) {}",
              "p_descending": "t DATETIME(1), KEY (t DESC, code)) {}",
              "p_partitioned": "t DATETIME, PRIMARY KEY (id)) {} PARTITION BY HASH (id) PARTITIONS 3",
              "p_replicated": "t DATETIME, PRIMARY KEY (id)) COMMENT 'NDB_TABLE=FULLY_REPLICATED=1,TTL=0@t'"}
    before = counter(ann, "Tessera_expiry_purged_rows")
    for table, rest in shapes.items():
        run(ann, f"CREATE TABLE {table} (id INT, code INT, {rest.format(TTL)}")
        fill(ann, table, f"id, id, ELT(id % 4 + 1, {PAST}, {PAST}, {FUTURE}, NULL)", 3000)
    run(ann, "CREATE TRIGGER never BEFORE DELETE ON p_scanned FOR EACH ROW SIGNAL SQLSTATE '45000'")
    run_all(bob, "BEGIN\nSELECT COUNT(*) FROM p_indexed")
    release_purge(ann)
    for table in shapes:
        assert is_purged(ann, table) and stored_count(ann, table) == 1500, table
        assert run(ann, f"CHECK TABLE {table}")[-1][-1] == "OK"
    assert wait_until(lambda: counter(ann, "Tessera_expiry_purged_rows") == before + 1500 * len(shapes))
    assert stored_count(bob, "p_indexed") == 3000, "a snapshot keeps its rows"
    run_all(bob, f"COMMIT\nDROP TABLE {', '.join(shapes)}")


def test_the_purge_passes_locked_rows_and_tables(sessions):
    ann, bob = sessions
    for table in ("e", "other"):
        run(ann, f"CREATE TABLE {table} (id INT PRIMARY KEY, t DATETIME) {TTL}")
        fill(ann, table, f"id, {PAST}", 100)
    with connect(ann.port, database="d") as locker:
        run(locker, "LOCK TABLES other READ")
        run_all(bob, f"SET tessera_show_expired_rows = ON\nBEGIN\nUPDATE e SET t = {FUTURE} WHERE id = 1\n"
                     "SELECT * FROM e WHERE id = 2 FOR UPDATE")
        release_purge(ann)
        assert wait_until(lambda: stored_count(ann, "e") == 2) and stored_count(ann, "other") == 100
    run(bob, "COMMIT")
    assert is_purged(ann, "other") and is_purged(ann, "e") and run(ann, "SELECT id FROM e") == ((1,),)


def test_an_alter_that_purges_keeps_a_concurrent_change(sessions):
    ann, bob = sessions
    run_all(ann, f"CREATE TABLE e (id INT PRIMARY KEY, t DATETIME) {TTL}\nINSERT INTO e VALUES (1, {PAST})\nLOCK TABLES e WRITE")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        altering = pool.submit(run, bob, "ALTER TABLE e COMMENT 'NDB_TABLE=TTL=OFF'")
        assert wait_until(lambda: "metadata lock" in str(run(ann, "SHOW PROCESSLIST")))
        run_all(ann, "ALTER TABLE e ALTER t SET DEFAULT '2030-01-01'\nUNLOCK TABLES")
        altering.result()
    assert all(part in run(ann, "SHOW CREATE TABLE e")[0][1] for part in ("2030-01-01", "TTL=OFF"))
    assert not run(ann, "SELECT * FROM e")


def test_the_purge_runs_beside_moving_buckets_and_rebuilds(cluster, sessions):
    ann, bob = sessions
    run(ann, f"CREATE TABLE e (id INT PRIMARY KEY, code INT UNIQUE, t DATETIME(6)) {TTL}")
    fill(ann, "e", "id, id, IF(id % 2, NULL, UTC_TIMESTAMP(6) + INTERVAL id * 400 MICROSECOND)", 5000)
    release_purge(ann)

    def alter():
        for change in ("ADD KEY by_time (t)", "MODIFY code BIGINT", "DROP KEY by_time", "MODIFY code INT"):
            run(bob, f"ALTER TABLE e {change}")

    with BucketMover(cluster, SHARD_COUNT), concurrent.futures.ThreadPoolExecutor(1) as pool:
        altering, id = pool.submit(alter), 5000
        while not altering.done() or value(ann, "SELECT COUNT(t) FROM e") > 0:
            id += 1
            assert error_of(ann, f"INSERT INTO e VALUES ({id}, {-(id % 5)}, {PAST})") is None
            assert run(ann, "SELECT SUM(t IS NULL), SUM(id > 5000) FROM e") == ((2500, 0),)
        altering.result()
    assert is_purged(ann, "e") and stored_count(ann, "e") == 2500
    assert run(ann, "CHECK TABLE e")[-1][-1] == "OK"


@pytest.mark.real_timeouts
def test_another_daemon_takes_over_the_purge():
    """A stopped daemon is not restarted, so the other one must purge all shards."""
    with Cluster("--shards", str(SHARD_COUNT), "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql("CREATE DATABASE d")
        ann = connect(cluster.sql_ports()[0], database="d")
        hold_purge(ann)
        run(ann, f"CREATE TABLE e (id INT PRIMARY KEY, t DATETIME) {TTL}")
        fill(ann, "e", f"id, {PAST}", 2000)
        with cluster.paused("sql2"):
            release_purge(ann)
            assert is_purged(ann, "e")


@pytest.mark.slow
def test_the_purge_frees_a_full_cluster():
    with Cluster("--memory", "128M", "--durability", "replicated") as full, connect(full.port) as ann:
        run_all(ann, f"CREATE DATABASE d\nUSE d\nCREATE TABLE e (id SERIAL, t DATETIME, pad BLOB) STORAGE MEMORY {TTL}")
        hold_purge(ann)
        insert = "INSERT INTO e (t, pad) VALUES " + ", ".join([f"({PAST}, RANDOM_BYTES(1000))"] * 200)
        while (error := error_of(ann, insert)) is None:
            pass
        assert error == ER_RECORD_FILE_FULL
        release_purge(ann)
        assert is_purged(ann, "e") and wait_until(lambda: error_of(ann, insert) is None)


@pytest.mark.slow
def test_the_purge_deletes_long_rows_that_exceed_the_memory():
    with Cluster(*EMBEDDED, "--memory", "400M", "--durability", "replicated") as small, connect(small.port) as ann:
        run_all(ann, f"CREATE DATABASE d\nUSE d\nCREATE TABLE e (id INT PRIMARY KEY, t DATETIME, pad LONGBLOB) {TTL}")
        hold_purge(ann)
        for i in range(8):
            run(ann, f"INSERT INTO e VALUES ({i}, {PAST}, REPEAT('x', 34000000))")
        run(ann, "ALTER TABLE e COMMENT 'NDB_TABLE=TTL=OFF'")  # Its single pass must leave no expired row.
        assert stored_count(ann, "e") == 0
