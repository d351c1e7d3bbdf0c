"""Tests of foreign keys whose tables are being migrated: across restarts and dumps, and beside concurrent writers."""
import concurrent.futures

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster

ER_ROW_IS_REFERENCED_2, ER_NO_REFERENCED_ROW_2, ER_LOCK_WAIT_TIMEOUT = 1451, 1452, 1205


class Session:
    def __init__(self, port, database):
        self.cursor = pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True).cursor()
        self.do(f"CREATE DATABASE IF NOT EXISTS {database}", f"USE {database}")

    def do(self, *statements):
        for statement in statements:
            self.cursor.execute(statement)
        return self.cursor.fetchall()

    def error(self, statement):
        try:
            self.do(statement)
        except pymysql.Error as error:
            return error.args[0]
        return None

    def indexes(self, table):
        return {row[2] for row in self.do(f"SHOW INDEX FROM {table}")}


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--sql", "2") as cluster:
        yield cluster


def test_implicit_indexes_and_column_ids_survive_a_restart():
    with Cluster(*EMBEDDED) as cluster:
        Session(cluster.port, "kept").do(
            "CREATE TABLE parent (a INT, id INT PRIMARY KEY)", "ALTER TABLE parent MODIFY id INT FIRST, MODIFY a BIGINT",
            "CREATE TABLE child (p INT, b INT, CONSTRAINT up FOREIGN KEY (p) REFERENCES parent (id))")
        cluster.restart()
        session = Session(cluster.port, "kept")
        session.do("ALTER TABLE parent CHANGE id a INT AFTER id, CHANGE a id INT")
        dumped = session.do("SHOW CREATE TABLE child")[0][1]
        assert "REFERENCES `parent` (`a`)" in dumped
        session.do("CREATE INDEX wide ON child (p, b)")
        assert session.indexes("child") == {"wide"}
        # A dump declares the index, so it is no longer implicit.
        session.do("DROP TABLE child", dumped, "CREATE INDEX wide ON child (p, b)")
        assert session.indexes("child") == {"up", "wide"}


def test_a_foreign_key_holds_while_its_indexes_and_columns_are_replaced(cluster):
    writer, migrator = (Session(port, "replaced") for port in cluster.sql_ports())
    migrator.do("CREATE TABLE parent (id INT PRIMARY KEY, k VARCHAR(9), n INT, UNIQUE u0 (k))",
                "CREATE TABLE child (id INT PRIMARY KEY, k VARCHAR(9), FOREIGN KEY (k) REFERENCES parent (k))",
                "INSERT INTO parent VALUES (1, 'é', 0)",
                "INSERT INTO child VALUES " + ", ".join(f"({i}, 'é')" for i in range(2000)), "SET foreign_key_checks = 0")
    changes = ["ALTER TABLE child ADD KEY k0 (k, id)", "ALTER TABLE child DROP KEY k0, ADD KEY k0 (k)",
               "ALTER TABLE parent DROP KEY u0, ADD UNIQUE u1 (k)", "ALTER TABLE parent RENAME COLUMN k TO code, MODIFY n BIGINT",
               "ALTER TABLE parent CONVERT TO CHARSET latin1", "ALTER TABLE child CONVERT TO CHARSET latin1"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for change in changes:
            outcome = pool.submit(migrator.do, change)
            while True:
                assert writer.error("DELETE FROM parent") == ER_ROW_IS_REFERENCED_2, change
                assert writer.error("INSERT INTO child VALUES (-1, 'x')") == ER_NO_REFERENCED_ROW_2, change
                writer.do("INSERT INTO child VALUES (-1, 'é')", "DELETE FROM child WHERE id = -1")
                if outcome.done():
                    break
            outcome.result()


def test_a_child_holds_one_of_many_parents(cluster):
    inserter, deleter = (Session(port, "many") for port in cluster.sql_ports())
    inserter.do("SET restrict_fk_on_non_standard_key = OFF", "CREATE TABLE parent (id INT PRIMARY KEY, k INT, KEY (k))",
                "CREATE TABLE child (k INT, FOREIGN KEY (k) REFERENCES parent (k))",
                "INSERT INTO parent VALUES " + ", ".join(f"({i}, 1)" for i in range(1000)),
                "BEGIN", "INSERT INTO child VALUES (1)")
    assert 900 < len(deleter.do("SELECT id FROM parent FOR UPDATE SKIP LOCKED")) < 1000
    deleter.do("SET innodb_lock_wait_timeout = 1")
    assert deleter.error("DELETE FROM parent") == ER_LOCK_WAIT_TIMEOUT
    inserter.do("COMMIT")
    assert deleter.error("DELETE FROM parent WHERE id = 999") == ER_ROW_IS_REFERENCED_2
