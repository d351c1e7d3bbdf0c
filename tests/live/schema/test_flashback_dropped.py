"""Tests FLASHBACK TABLE, FLASHBACK DATABASE and clones of the past (H5)."""
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from bucket_mover import BUCKET_COUNT, Controller
from database_contents import Server, expect_same
from live import Cluster, wait_until
from queries import error_of, run
from replica import catch_up, connect, expect_equal, run_all, value

SHOP = """
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, state VARCHAR(9), code INT, UNIQUE (code), CONSTRAINT positive CHECK (code > 0))
CREATE TABLE items (id INT PRIMARY KEY, order_id INT, boss INT, \
CONSTRAINT of_order FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE, FOREIGN KEY (boss) REFERENCES items (id))
CREATE TABLE audit (n INT)
INSERT INTO orders WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) SELECT i, 'open', i FROM n
INSERT INTO items SELECT id, id, NULL FROM orders
CREATE TRIGGER counted AFTER INSERT ON items FOR EACH ROW INSERT INTO {0}.audit VALUES (NEW.id)
CREATE FUNCTION total() RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM {0}.items)
CREATE VIEW summary AS SELECT total() AS total
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM audit
"""
MANY = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 69) SELECT a.i * 70 + b.i + 1, MD5(a.i * 70 + b.i) FROM n a, n b"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        yield cluster


def shop(cluster, name):
    connection = connect(cluster.port)
    run_all(connection, f"CREATE DATABASE {name} COLLATE utf8mb4_bin\nUSE {name}\n{SHOP.format(name)}")
    return connection


def state_of(connection, *tables):
    return [(run(connection, f"SHOW CREATE TABLE {table}"), sorted(run(connection, f"SELECT * FROM {table}"))) for table in tables]


def warnings_of(connection, statement):
    run(connection, statement)
    return " ".join(text for _, _, text in run(connection, "SHOW WARNINGS"))


@pytest.mark.parametrize("definition, change", [
    ("(a INT, b TEXT)", "DO 0"),
    ("(a INT PRIMARY KEY, b CHAR(32), KEY (b) GLOBAL) STORAGE MEMORY", "ALTER TABLE t ADD KEY gone (b, a)\nDROP INDEX gone ON t"),
    ("(a INT PRIMARY KEY, b TEXT, c INT) PARTITION BY HASH (a) PARTITIONS 3", "ALTER TABLE t DROP c, ADD d INT DEFAULT 7 FIRST"),
    ("(a INT AUTO_INCREMENT PRIMARY KEY, b LONGTEXT, UNIQUE (b(32)))", "UPDATE t SET b = REPEAT(b, 50000) WHERE a < 3\nALTER TABLE t FORCE")])
def test_a_table_returns_without_a_copy(cluster, definition, change):
    one, other = (connect(port) for port in cluster.sql_ports())
    run_all(one, f"DROP DATABASE IF EXISTS kinds\nCREATE DATABASE kinds\nUSE kinds\nCREATE TABLE t {definition}\nINSERT INTO t (a, b) {MANY}\n"
            f"{change}")
    before = state_of(one, "t")
    run_all(one, "DROP TABLE t\nFLASHBACK TABLE t")
    assert one.affected_rows() == 0 and state_of(one, "t") == before
    run_all(other, "USE kinds\nINSERT INTO t (a, b) VALUES (-1, 'new')\nALTER TABLE t ADD KEY again (b(9))")
    assert value(other, "SELECT COUNT(*) FROM t FORCE INDEX (again) WHERE b >= ''") == 4901 and run(other, "CHECK TABLE t")[0][3] == "OK"


def test_the_listed_undo_of_a_drop_brings_parents_back_first(cluster):
    root = shop(cluster, "ordered")
    run_all(root, "CREATE TABLE notes (item INT, FOREIGN KEY (item) REFERENCES items (id))\nDROP TABLE notes, items, audit, orders")
    run_all(root, value(root, "SELECT `undo` FROM tessera.recent_changes ORDER BY id DESC LIMIT 1").replace("; ", "\n"))
    assert value(root, "SELECT COUNT(*) FROM items LEFT JOIN notes ON item = id") == 100


def test_a_database_above_its_quota_gets_no_table_back(cluster):
    root = connect(cluster.port)
    run_all(root, "CREATE DATABASE tenant\nUSE tenant")
    for name in "abc":
        run_all(root, f"CREATE TABLE {name} SELECT REPEAT('x', 700000) AS x\nDROP TABLE {name}")
    run_all(root, "ALTER DATABASE tenant MAX_STORED_BYTES = 1M\nFLASHBACK TABLE a\nFLASHBACK TABLE b")
    assert error_of(root, "FLASHBACK TABLE c") == 1114
    run_all(root, "DROP TABLE a\nFLASHBACK TABLE c")


def test_a_database_returns_after_a_restart_and_a_new_controller():
    with Cluster() as cluster:
        admin = shop(cluster, "d")
        run_all(admin, "DELETE FROM orders WHERE id > 90\nALTER DATABASE d MAX_STORED_BYTES = 1G\nCREATE DATABASE bare\n"
                "CREATE PROCEDURE bare.p() DO 1")
        before = Server(cluster.port).contents("d"), run(admin, "SHOW CREATE DATABASE d")
        run_all(admin, "DROP DATABASE d\nDROP DATABASE bare\nCREATE DATABASE d\nCREATE TABLE d.later (a INT)\nDROP TABLE d.later")
        cluster.restart()
        admin = connect(cluster.port)
        assert error_of(admin, "FLASHBACK DATABASE d") == 1007
        run_all(admin, "FLASHBACK DATABASE bare\nCALL bare.p()\nFLASHBACK DATABASE d TO e\nDROP DATABASE e\nDROP DATABASE d")
        cluster.crash("meta1")
        run_all(admin, "FLASHBACK DATABASE e TO d\nUSE d\nALTER EVENT nightly ENABLE")
        after = Server(cluster.port).contents("d")
        expect_same({name: [row.replace("d.", "`d`.") for row in rows] for name, rows in before[0].items()}, after)
        assert run(admin, "SHOW CREATE DATABASE d") == before[1]
        run(admin, "INSERT INTO orders (code) VALUES (999)")
        assert admin.insert_id() > 100 and error_of(admin, "INSERT INTO orders (code) VALUES (1)") == 1062
        run_all(admin, "INSERT INTO items VALUES (200, 1, NULL)\nDELETE FROM orders WHERE id <= 10")
        assert run(admin, "SELECT * FROM summary, audit") == ((80, 200),)


def test_a_dropped_table_moves_with_its_buckets():
    with Cluster() as cluster:
        admin, controller = shop(cluster, "d"), Controller(cluster)
        before = state_of(admin, "orders", "items")
        run(admin, "DROP TABLE items, orders")
        controller.move(range(BUCKET_COUNT), 2)
        assert wait_until(lambda: value(admin, "SELECT MAX(buckets) FROM tessera.shards") == BUCKET_COUNT)
        controller.socket.close()
        run_all(admin, "FLASHBACK TABLE orders\nFLASHBACK TABLE items")
        assert state_of(admin, "orders", "items") == before and run(admin, "CHECK TABLE orders")[0][3] == "OK"


def test_foreign_keys_return_in_both_directions_and_are_checked(cluster):
    admin = shop(cluster, "fk")
    before = state_of(admin, "orders", "items")
    run(admin, "DROP TABLE items, orders")
    assert error_of(admin, "FLASHBACK TABLE items") == 1824
    run_all(admin, "CREATE TABLE orders (id BIGINT PRIMARY KEY)")
    assert error_of(admin, "FLASHBACK TABLE items") == 3780
    run_all(admin, "RENAME TABLE orders TO unfit\nFLASHBACK TABLE orders")
    assert warnings_of(admin, "FLASHBACK TABLE items") == "" and state_of(admin, "orders", "items") == before
    run_all(admin, "SET foreign_key_checks = 0\nDROP TABLE orders\nSET foreign_key_checks = 1\nFLASHBACK TABLE orders\n"
            "DELETE FROM orders WHERE id = 1")
    assert value(admin, "SELECT COUNT(*) FROM items") == 99
    deleter = connect(cluster.sql_ports()[1], database="fk")
    run(admin, "DROP TABLE items")
    run_all(deleter, "BEGIN\nDELETE FROM orders WHERE id = 2")
    with ThreadPoolExecutor() as pool:
        warnings = pool.submit(warnings_of, admin, "FLASHBACK TABLE items")
        assert wait_until(lambda: run(deleter, "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%metadata lock%'"))
        run(deleter, "COMMIT")
        assert "have no parent" in warnings.result() and "of_order" in warnings.result()


def test_a_truncated_table_replaces_only_an_empty_and_unchanged_one(cluster):
    admin = shop(cluster, "cut")
    before = state_of(admin, "items")
    run_all(admin, "TRUNCATE items\nFLASHBACK TABLE items")
    assert state_of(admin, "items") == before
    run_all(admin, "TRUNCATE items\nINSERT INTO items VALUES (500, 1, NULL)")
    with pytest.raises(pymysql.MySQLError, match="1050.*Add TO"):
        run(admin, "FLASHBACK TABLE items")
    warnings = warnings_of(admin, "FLASHBACK TABLE items TO old")
    assert "trigger 'counted' is left out" in warnings and "constraint 'of_order' has a generated name" in warnings
    assert "REFERENCES `old`" in run(admin, "SHOW CREATE TABLE old")[0][1]
    assert run(admin, "SELECT COUNT(*) FROM old UNION ALL SELECT COUNT(*) FROM items UNION ALL SELECT n FROM audit") == ((100,), (1,), (500,))
    run_all(admin, "TRUNCATE audit\nALTER TABLE audit ADD m INT")
    assert error_of(admin, "FLASHBACK TABLE audit") == 1050


def test_the_last_drop_returns_first_and_nothing_else_counts_as_one(cluster):
    admin = connect(cluster.port)
    run_all(admin, """CREATE DATABASE twice\nUSE twice\nCREATE TABLE t SELECT 1 n\nDROP TABLE t\nCREATE TABLE t SELECT 2 n\nDROP TABLE t
        CREATE TABLE t (n INT) PARTITION BY HASH (n) PARTITIONS 2 SELECT 3 n\nALTER TABLE t FORCE\nALTER TABLE t TRUNCATE PARTITION ALL
        RENAME TABLE t TO u\nDROP TABLE u\nCREATE VIEW v AS SELECT 1""")
    for statement, number in {"FLASHBACK TABLE t TO v": 1050, "FLASHBACK TABLE t TO `x `": 1103, "FLASHBACK TABLE never": 1051,
                              "FLASHBACK TABLE v": 1051, "FLASHBACK DATABASE never": 1049, "FLASHBACK DATABASE twice TO x": 1049,
                              "FLASHBACK TABLE mysql.t": 3552}.items():
        assert error_of(admin, statement) == number, statement
    run_all(admin, "FLASHBACK TABLE t TO second\nFLASHBACK TABLE t TO first")
    assert run(admin, "SELECT * FROM first, second") == ((1, 2),) and error_of(admin, "FLASHBACK TABLE t") == 1051
    run_all(admin, "DROP TABLE first\nPURGE HISTORY")
    assert error_of(admin, "FLASHBACK TABLE first") == 1051


def test_an_account_needs_the_right_to_the_past_and_to_the_target(cluster):
    admin = shop(cluster, "owned")
    moment = value(admin, "SELECT time FROM tessera.recent_changes WHERE tables LIKE 'owned.%' ORDER BY id DESC")
    run_all(admin, "DROP TABLE items\nCREATE USER ann\nCREATE DATABASE gone\nCREATE TABLE gone.t SELECT 1 n\n"
                   "GRANT SELECT, DROP ON gone.* TO ann\nDROP DATABASE gone")
    for statement, grants in {
            "FLASHBACK TABLE owned.items": ("SELECT ON owned.*", "DROP ON owned.*", "CREATE ON owned.*", "INSERT ON owned.*", "TRIGGER ON owned.*",
                                            "REFERENCES ON owned.*", "SET_ANY_DEFINER ON *.*"),
            f"CREATE TABLE owned.copy CLONE owned.orders AS OF TIMESTAMP '{moment}'": ("SELECT ON owned.*", "DROP ON owned.*"),
            "FLASHBACK DATABASE gone TO back": ("SELECT ON gone.*", "DROP ON gone.*", "CREATE ON back.*", "INSERT ON back.*")}.items():
        run_all(admin, "\n".join(f"GRANT {grant} TO ann" for grant in (*grants, "SYSTEM_USER ON *.*")))
        for grant in grants:
            run(admin, f"REVOKE {grant} FROM ann")
            assert error_of(connect(cluster.port, user="ann"), statement) in (1044, 1142, 1227), grant
            run(admin, f"GRANT {grant} TO ann")
        ann = connect(cluster.port, user="ann")
        run(admin, "SET GLOBAL read_only = 1")
        error = error_of(ann, statement)
        run(admin, "SET GLOBAL read_only = 0")
        assert (error, error_of(ann, statement)) == (1290, None)


def test_a_tenant_cannot_exceed_its_quota_with_dropped_tables(cluster):
    admin = connect(cluster.port)
    run_all(admin, "CREATE DATABASE small MAX_STORED_BYTES = 300K\nCREATE USER bo\nGRANT ALL ON small.* TO bo")
    bo = connect(cluster.port, user="bo", database="small")
    run_all(bo, f"CREATE TABLE t (a INT PRIMARY KEY, b TEXT)\nINSERT INTO t {MANY}\nDROP TABLE t\nCREATE TABLE u (a INT PRIMARY KEY, b TEXT)\n"
            f"INSERT INTO u {MANY}")
    assert error_of(bo, "FLASHBACK TABLE t") == 1114 and run(bo, "SHOW TABLES") == (("u",),)
    run_all(bo, "DROP TABLE u\nFLASHBACK TABLE t")
    assert value(bo, "SELECT COUNT(*) FROM t") == 4900


def test_a_clone_of_the_past_has_the_old_definitions_and_rows(cluster):
    admin = shop(cluster, "past")
    run_all(admin, f"CREATE TABLE wide (a INT PRIMARY KEY, b TEXT) PARTITION BY HASH (a) PARTITIONS 2\nINSERT INTO wide {MANY}")
    before = state_of(admin, "orders", "items", "wide")
    run_all(admin, "ALTER TABLE wide DROP b\nDELETE FROM orders\nDROP TABLE items\nALTER TABLE orders FORCE\nDROP FUNCTION total")
    moment = value(admin, "SELECT time FROM tessera.recent_changes WHERE tables = 'past.wide' AND statement LIKE 'ALTER%'")
    run_all(admin, f"CREATE TABLE old CLONE wide AS OF TIMESTAMP '{moment}'\nCREATE DATABASE earlier CLONE past AS OF TIMESTAMP '{moment}'\n"
            "USE earlier")
    assert state_of(admin, "orders", "items", "wide") == before and sorted(run(admin, "TABLE past.old")) == before[2][1]
    assert value(admin, "TABLE summary") == 100
    assert error_of(admin, "CREATE DATABASE x CLONE past AS OF TIMESTAMP '2001-01-01'") and not run(admin, "SHOW DATABASES LIKE 'x'")


def test_a_standby_and_a_point_in_time_restore_follow():
    with Cluster("--embedded", "--binlog") as cluster, Cluster("--embedded") as standby:
        admin, follower, store = shop(cluster, "d"), connect(standby.port), f"{cluster.directory}/store"
        run_all(follower, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {cluster.port}, SOURCE_USER = 'root'\n"
                "START REPLICA")
        run_all(admin, f"CREATE TABLE wide (a INT PRIMARY KEY, b TEXT)\nINSERT INTO wide {MANY}\nALTER DATABASE d MAX_STORED_BYTES = 1G")
        cluster.tool("backup", "schedule", store, "--upload-every", "1s")
        assert wait_until(lambda: "latest" in cluster.tool("status", "--json"), 60)
        before = state_of(admin, "orders", "items", "wide"), run(admin, "SHOW CREATE DATABASE d"), Server(cluster.port).contents("d")
        for number, script in enumerate(("DROP TABLE items, wide\nFLASHBACK TABLE items\nFLASHBACK TABLE wide",
                                         "TRUNCATE wide\nFLASHBACK TABLE wide TO old\nDROP TABLE wide\nRENAME TABLE old TO wide",
                                         "DROP DATABASE d\nFLASHBACK DATABASE d\nUSE d")):
            run_all(admin, script)
            assert (state_of(admin, "orders", "items", "wide"), run(admin, "SHOW CREATE DATABASE d"), Server(cluster.port).contents("d")) == before
            catch_up(admin, follower)
            expect_equal(admin, follower, "d")
            cluster.tool("restore", store, "--until", "latest", "--database", "d", "--as", f"restored{number}")
            expect_equal(admin, admin, "d", f"restored{number}")
        run_all(admin, "INSERT INTO items VALUES (200, 1, NULL)\nDELETE FROM orders WHERE id < 9")
        catch_up(admin, follower)
        expect_equal(admin, follower, "d")
        assert run(follower, "SELECT * FROM d.summary, d.audit") == ((92, 200),)


def test_the_search_passes_later_drops_of_every_kind(cluster):
    admin = connect(cluster.port)
    many = [f"m{i}" for i in range(40)]
    run_all(admin, "CREATE DATABASE far\nUSE far\nCREATE TABLE t SELECT 1 AS a\nCREATE TABLE p PARTITION BY KEY (a) PARTITIONS 2 SELECT 2 AS a")
    for name in many:
        run(admin, f"CREATE TABLE {name} SELECT '{name}' AS a")
    run_all(admin, "CREATE DATABASE far1\nCREATE TABLE far1.t SELECT 3 AS a\nCREATE DATABASE far2\nCREATE TABLE u (a INT, b INT UNIQUE, c INT)")
    run_all(admin, f"DROP TABLE t\nDROP DATABASE far1\nTRUNCATE p\nDROP TABLE {', '.join(many)}\nDROP DATABASE far2")
    run_all(admin, "ALTER TABLE p TRUNCATE PARTITION ALL\nALTER TABLE u DROP c\nALTER TABLE u DROP KEY b\nALTER TABLE u MODIFY a TEXT\nDROP TABLE u")
    run_all(admin, "FLASHBACK TABLE t\nFLASHBACK TABLE p TO q\nFLASHBACK TABLE m0\nFLASHBACK TABLE m39\nFLASHBACK DATABASE far1")
    assert run(admin, "SELECT * FROM t, q, far1.t, m0, m39") == ((1, 2, 3, "m0", "m39"),)
    assert error_of(admin, "FLASHBACK TABLE never") == 1051 and error_of(admin, "FLASHBACK DATABASE never") == 1049


def test_the_remains_of_a_failed_flashback_do_not_hide_the_drop():
    with Cluster("--embedded", "--binlog") as cluster:
        admin = connect(cluster.port)
        run_all(admin, "CREATE DATABASE k MAX_STORED_BYTES = 1G\nCREATE TABLE k.t SELECT 7 AS a\nCREATE USER al\nGRANT ALL ON k.* TO al")
        definition = run(admin, "SHOW CREATE DATABASE k")
        run_all(admin, "DROP DATABASE k\nCREATE DATABASE k\nDROP DATABASE k\nCREATE DATABASE k\nCREATE TABLE k.`#clone-1-2-3` (a INT)")
        with pytest.raises(pymysql.MySQLError, match="unfinished clone"):
            run(admin, "FLASHBACK DATABASE k")
        run_all(connect(cluster.port, user="al"), "DROP DATABASE k\nFLASHBACK DATABASE k")
        assert run(admin, "SHOW TABLES FROM k") == (("t",),) and value(admin, "TABLE k.t") == 7
        assert run(admin, "SHOW CREATE DATABASE k") == definition
        run_all(admin, "CREATE DATABASE v\nCREATE VIEW v.old AS SELECT 1\nDROP DATABASE v\n"
                "CREATE DATABASE v\nCREATE VIEW v.new AS SELECT 2\nDROP DATABASE v\nFLASHBACK DATABASE v")
        assert run(admin, "SHOW TABLES FROM v") == (("new",),)
