"""LOCK INSTANCE FOR BACKUP and READ ONLY databases hold on all SQL daemons, and accounts keep MySQL's options."""
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from replica import connect, run_all, value


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--sql", "2") as running:
        with connect(running.port) as session:
            run_all(session, "CREATE DATABASE d\nCREATE TABLE d.t (a INT PRIMARY KEY)")
        yield running


@pytest.fixture
def sessions(cluster):
    first, second = cluster.sql_ports()
    with ThreadPoolExecutor() as pool, connect(first, database="d") as a, connect(second, database="d") as b:
        yield a, b, pool


def start_waiting(sessions, statement, state):
    a, b, pool = sessions
    outcome = pool.submit(run, b, statement)
    assert wait_until(lambda: value(a, f"SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE '%{state}'"))
    return outcome


def test_the_backup_lock_stops_only_the_ddl_of_others(cluster, sessions):
    a, b, _ = sessions
    run_all(a, "FLUSH TABLES WITH READ LOCK\nLOCK INSTANCE FOR BACKUP\nUNLOCK TABLES\nCREATE TABLE own (a INT)")
    run_all(b, "INSERT INTO t VALUES (1)\nCREATE TEMPORARY TABLE x (a INT)\nDROP TABLE x")
    assert error_of(b, "PURGE BINARY LOGS BEFORE NOW()") == 4085
    with connect(cluster.port) as third:
        run(third, "LOCK INSTANCE FOR BACKUP")
        outcome = start_waiting(sessions, "TRUNCATE t", "backup lock")
        run(a, "UNLOCK INSTANCE")
        assert value(a, "SELECT COUNT(*) FROM t") == 1
    outcome.result(30)


def test_the_backup_lock_waits_for_running_ddl_and_finds_a_deadlock(sessions):
    run_all(sessions[0], "BEGIN\nSELECT * FROM t")
    outcome = start_waiting(sessions, "TRUNCATE t", "metadata lock")
    assert error_of(sessions[0], "LOCK INSTANCE FOR BACKUP") == 1213
    outcome.result(30)


def test_a_database_becomes_read_only_after_its_writers(sessions):
    a, b, _ = sessions
    run_all(a, "CREATE DATABASE e\nCREATE TABLE e.p (a INT PRIMARY KEY)\n"
               "CREATE TABLE c (a INT, FOREIGN KEY (a) REFERENCES e.p (a) ON DELETE CASCADE)\nBEGIN\nINSERT INTO t VALUES (2)")
    outcome = start_waiting(sessions, "ALTER DATABASE d READ ONLY = 1", "metadata lock")
    run(a, "COMMIT")
    outcome.result(30)
    for statement in ("INSERT INTO t VALUES (3)", "DELETE FROM e.p", "TRUNCATE t", "DROP TABLE t", "ALTER TABLE t ADD b INT",
                      "CREATE TABLE n (a INT)", "RENAME TABLE e.p TO d.p", "CREATE VIEW v AS SELECT 1", "CREATE PROCEDURE p() DO 1",
                      "CREATE EVENT n ON SCHEDULE EVERY 1 DAY DO DO 1", "CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW DO 1",
                      "ALTER DATABASE d CHARSET latin1", "DROP DATABASE d"):
        assert error_of(a, statement) == 3989, statement
    run_all(a, "CREATE TEMPORARY TABLE x SELECT * FROM t\nDELETE FROM x")
    assert run(a, "SHOW CREATE DATABASE d")[0][1].endswith("/* READ ONLY = 1 */")
    run(b, "ALTER DATABASE d READ ONLY = DEFAULT")
    run(a, "INSERT INTO t VALUES (3)")


def test_random_passwords_dynamic_privileges_and_certificates(cluster, sessions):
    root = sessions[0]
    ((user, _, password, _),) = run(root, "CREATE USER operator IDENTIFIED WITH mysql_native_password BY RANDOM PASSWORD")
    assert len(password) == 20
    with connect(cluster.port, user=user, password=password) as operator:
        assert error_of(operator, "STOP REPLICA") == 1227
        run(root, "GRANT REPLICATION_SLAVE_ADMIN, CLONE_ADMIN ON *.* TO operator")
        run(operator, "STOP REPLICA")
        assert error_of(operator, "GRANT CLONE_ADMIN ON *.* TO operator") == 1227
        assert run(operator, "SHOW GRANTS")[1][0].startswith("GRANT CLONE_ADMIN,REPLICATION_SLAVE_ADMIN ON")
    run(root, "ALTER USER operator REQUIRE X509")
    with pytest.raises(pymysql.OperationalError, match="1045"):
        connect(cluster.port, user=user, password=password, ssl={"check_hostname": False})
