"""The data dictionary as a table of the system shard (V7): reading it through SQL, its history, and
the conversion of an old data directory."""
import contextlib
import glob
import shutil
import sqlite3

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from old_directory import old_cluster, run

HISTORY = "SELECT statement FROM mysql.tessera_dictionary_history ORDER BY id"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED) as replicated:
        run(replicated, "CREATE DATABASE d")
        yield replicated


def connect(cluster, user="root", password=""):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, password=password, autocommit=True).cursor()


def rows(cursor, statement):
    cursor.execute(statement)
    return cursor.fetchall()


def error_of(cursor, statement):
    with pytest.raises(pymysql.MySQLError) as caught:
        cursor.execute(statement)
    return caught.value.args[0]


def stored_keys(cluster):
    with contextlib.closing(sqlite3.connect(glob.glob(f"{cluster.data}/*/meta.sqlite")[0])) as store:
        return {key.split(b"/")[0] for key, in store.execute("SELECT key FROM pair WHERE length(value) > 0")}


def test_the_history_has_each_successful_statement_once_and_no_password(cluster):
    cursor = connect(cluster)
    before = len(rows(cursor, HISTORY))
    logged = ("CREATE TABLE d.t (id INT PRIMARY KEY, n INT COMMENT 'é')", "ALTER TABLE d.t ADD INDEX (n)",
              "CREATE PROCEDURE d.p() CREATE VIEW d.v AS SELECT 1")
    for statement in (*logged, "CALL d.p()", "INSERT INTO d.t VALUES (1, 1), (2, 1)", "LOCK TABLES d.t WRITE",
                      "UNLOCK TABLES", "CREATE USER ann IDENTIFIED BY 'hunter2'", "DROP VIEW d.v"):
        cursor.execute(statement)
    assert error_of(cursor, "ALTER TABLE d.t ADD UNIQUE (n)") == 1062
    assert [text for text, in rows(cursor, HISTORY)[before:]] == [
        *logged, "CREATE VIEW d.v AS SELECT 1", "CREATE USER ann IDENTIFIED BY <secret>", "DROP VIEW d.v"]
    cursor.execute("USE d")
    cursor.execute("DROP PROCEDURE p")
    assert rows(cursor, "SELECT database_name FROM mysql.tessera_dictionary_history ORDER BY id")[-2:] == (("",), ("d",))
    stamps = rows(cursor, "SELECT version, commit_timestamp FROM mysql.tessera_dictionary_history ORDER BY id")
    assert all(a[0] < b[0] and a[1] < b[1] for a, b in zip(stamps, stamps[1:])), stamps


def test_a_snapshot_includes_the_schema_and_readers_delay_no_change(cluster):
    reader, locker = connect(cluster), connect(cluster)
    tables = "SELECT COUNT(*) FROM mysql.tessera_dictionary WHERE name LIKE 'table/%' AND piece = 0"
    reader.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT")
    locker.execute("BEGIN")
    (count,), = rows(locker, f"{tables} FOR SHARE")
    history = rows(locker, f"{HISTORY} FOR SHARE")
    run(cluster, "CREATE TABLE d.later (id INT PRIMARY KEY)")
    assert rows(reader, tables) == ((count,),) and rows(reader, HISTORY) == history
    reader.execute("COMMIT")
    assert rows(reader, tables) == ((count + 1,),)


@pytest.mark.parametrize("table", ["mysql.tessera_dictionary", "mysql.tessera_dictionary_history"])
def test_the_tables_need_a_privilege_and_cannot_be_changed(cluster, table):
    root = connect(cluster)
    root.execute("CREATE USER IF NOT EXISTS bob")
    assert error_of(connect(cluster, "bob"), f"SELECT * FROM {table}") == 1142
    for statement in ("DELETE FROM {}", "DROP TABLE {}", "TRUNCATE TABLE {}", "ALTER TABLE {} ADD COLUMN x INT",
                      "RENAME TABLE {} TO d.x", "CREATE TRIGGER mysql.x BEFORE INSERT ON {} FOR EACH ROW DO 1"):
        assert error_of(root, statement.format(table)) in (3554, 1465), statement
    assert (table.split(".")[1],) not in rows(root, "SHOW TABLES FROM mysql")


def test_an_older_copy_of_the_controllers_files_loses_no_table():
    with Cluster("--storage", "1", "--replicas", "1") as cluster:
        copy = f"{cluster.directory}/copy"
        run(cluster, "CREATE DATABASE d")
        shutil.copytree(f"{cluster.data}/meta1", copy, ignore=lambda _, names: [n for n in names if "sqlite" not in n])
        run(cluster, "CREATE TABLE d.t (id INT PRIMARY KEY) SELECT 7 AS id")
        cluster.tool("stop", "meta1")
        shutil.copytree(copy, f"{cluster.data}/meta1", dirs_exist_ok=True)
        cluster.restart()
        assert run(cluster, "SELECT id FROM d.t") == ((7,),)


def test_an_old_directory_opens_with_everything_in_it():
    cluster = old_cluster()
    assert b"table" in stored_keys(cluster) and b"job" in stored_keys(cluster)
    with cluster:
        for _ in range(2):
            root = connect(cluster)
            assert rows(connect(cluster, "ann", "secret"), "SELECT name FROM d.names ORDER BY 1") == (("ann",), ("bob",))
            assert rows(root, "SELECT d.long_text(), @@global.max_connections") == ((20000, 77),)
            assert rows(root, "SELECT event_name FROM information_schema.events ORDER BY 1") == (("often",), ("once",))
            assert error_of(root, "INSERT INTO d.parent (name) VALUES ('ann')") == 1062
            assert error_of(root, "INSERT INTO d.child VALUES (3, 9)") == 1452
            root.execute("REPLACE INTO d.parts VALUES (4, 4)")
            assert rows(root, "SELECT n FROM d.parts ORDER BY id") == ((1,), (2,), (3,), (8,))
            assert rows(root, "CALL d.count_parts()") == ((4,),)
            # The ALTER TABLE that was running when the server was killed is finished.
            assert wait_until(lambda: run(cluster, "SHOW INDEX FROM d.changing WHERE key_name = 'by_n'") != ())
            assert run(cluster, "SELECT id FROM d.changing FORCE INDEX (by_n) WHERE n < 25 ORDER BY n") == ((3,), (2,))
            run(cluster, "CREATE TABLE IF NOT EXISTS d.new (id INT PRIMARY KEY)")
            cluster.restart()
        cluster.tool("down")
        assert stored_keys(cluster) == {b"cluster"}


def test_the_configuration_store_has_no_dictionary():
    with Cluster(*EMBEDDED) as cluster:
        run(cluster, "CREATE DATABASE d")
        cluster.tool("down")
        assert stored_keys(cluster) == {b"cluster"}
