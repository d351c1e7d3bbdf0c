"""Triggers and loops of INSERTs write in batches (sql/dml/hold.h), and nothing shows it but the requests."""
import concurrent.futures
import time

import pymysql
import pytest

from generators import programs
from live import Cluster
from queries import error_of, run

ROWS = 1000
VALUES = ", ".join(f"({i}, {i})" for i in range(1, ROWS + 1))
# Beside short work a request has about 64 rows, so this allows for 2 * ROWS rows. Single rows would need at least ROWS.
REQUESTS_MAX = 40
TWIN = "SET @twin = 1;"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "1", "--durability", "replicated") as started:
        with connect(started.sql_ports()[0]) as connection:
            run(connection, "SET GLOBAL local_infile = 1")
        yield started


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, local_infile=True)


@pytest.fixture
def client(ports):
    with connect(ports[0]) as connection:
        for statement in ("DROP DATABASE IF EXISTS d", "CREATE DATABASE d", "USE d",
                          "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, k INT)", "CREATE TABLE source LIKE t",
                          "CREATE TABLE log LIKE t", f"INSERT source VALUES {VALUES}"):
            run(connection, statement)
        yield connection


def audit(client):
    for event, row in ("INSERT", "NEW"), ("UPDATE", "NEW"), ("DELETE", "OLD"):
        run(client, f"CREATE TRIGGER on_{event} AFTER {event} ON t FOR EACH ROW INSERT log (k) VALUES ({row}.id)")


def requests_of(client, statement):
    def total():
        return int(run(client, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1])
    before = total()
    run(client, statement)
    return total() - before


@pytest.mark.parametrize("is_filled, statement, logged", [
    (False, "INSERT t VALUES {values}", ROWS),
    (False, "INSERT t (k) VALUES " + ", ".join(["(1)"] * ROWS), ROWS),
    (False, "INSERT t SELECT * FROM source", ROWS),
    (True, "UPDATE t SET k = k + 1", ROWS),
    (True, "DELETE FROM t", ROWS)], ids=lambda value: str(value)[:20])
def test_an_audit_trigger_needs_few_requests(client, is_filled, statement, logged):
    if is_filled:
        run(client, "INSERT t SELECT * FROM source")
    audit(client)
    assert requests_of(client, statement.format(values=VALUES)) <= REQUESTS_MAX
    assert run(client, "SELECT COUNT(*), MAX(id), COUNT(DISTINCT k) FROM log")[0] == (logged, logged, ROWS)


def test_a_loop_of_inserts_needs_few_requests(client):
    run(client, f"CREATE PROCEDURE p() BEGIN DECLARE i INT DEFAULT 0; WHILE i < {ROWS} DO "
                "INSERT t (k) VALUES (i); SET i = i + 1; END WHILE; END")
    run(client, "BEGIN")
    assert requests_of(client, "CALL p()") <= REQUESTS_MAX
    assert run(client, "SELECT COUNT(*), SUM(id = k + 1), LAST_INSERT_ID() FROM t")[0] == (ROWS, ROWS, ROWS)


def test_a_late_side_effect_of_a_trigger_takes_place_once(client):
    count = 3000
    audit(client)
    run(client, "CREATE TRIGGER late BEFORE INSERT ON t FOR EACH ROW IF NEW.id = 2500 THEN SET @n = @n + 1; END IF")
    run(client, "SET @n = 0")
    run(client, "INSERT t (id) VALUES " + ", ".join(f"({i})" for i in range(1, count + 1)))
    assert run(client, "SELECT COUNT(*), SUM(id = k), @n FROM log")[0] == (count, count, 1)


@pytest.mark.parametrize("statement, kept", [("INSERT t VALUES (1, 1), (2, 2), (3, 3), (4, 4), (5, 5)", 0), ("CALL p()", 3)])
def test_a_held_row_that_meets_a_lock_waits_without_the_locks_of_later_rows(client, ports, statement, kept):
    run(client, "CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW INSERT log VALUES (NEW.id, 0)")
    run(client, "CREATE PROCEDURE p() BEGIN DECLARE i INT DEFAULT 1; WHILE i < 6 DO "
                "INSERT log VALUES (i, 0); SET i = i + 1; END WHILE; END")
    with connect(ports[0]) as other, concurrent.futures.ThreadPoolExecutor() as pool:
        run(other, "BEGIN")
        run(other, "INSERT d.log VALUES (4, 1)")
        run(client, "BEGIN")
        waiting = pool.submit(error_of, client, statement)
        while not waiting.done() and not run(other, "SELECT 1 FROM performance_schema.data_lock_waits"):
            time.sleep(0.02)
        run(other, "INSERT d.t VALUES (5, 1)")
        run(other, "COMMIT")
        assert waiting.result() == 1062
    assert run(client, "SELECT COUNT(*) FROM log WHERE id < 4")[0] == (kept,)


def test_a_trigger_reads_the_id_of_its_own_insert(client):
    run(client, "CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW BEGIN INSERT log (k) VALUES (0); "
                "INSERT log (k) VALUES (LAST_INSERT_ID()); INSERT log (k) VALUES (0); END")
    run(client, "INSERT t (k) VALUES (1), (2), (3)")
    assert run(client, "SELECT GROUP_CONCAT(k ORDER BY id) FROM log WHERE id % 3 = 2")[0] == ("1,4,7",)


def test_sql_auto_is_null_finds_the_row_that_a_trigger_has_inserted(client):
    run(client, "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW BEGIN INSERT log (k) VALUES (NEW.k + 10); "
                "SET NEW.k = (SELECT k FROM log WHERE id IS NULL); END")
    run(client, "SET sql_auto_is_null = 1")
    run(client, "INSERT t (k) VALUES (1), (2)")
    assert run(client, "SELECT GROUP_CONCAT(k ORDER BY id) FROM t")[0] == ("11,12",)


def test_the_check_option_of_a_view_reads_the_id_of_a_loop(client):
    run(client, "CREATE VIEW v AS SELECT * FROM t WHERE LAST_INSERT_ID() < 3 WITH CHECK OPTION")
    run(client, "CREATE PROCEDURE p() BEGIN DECLARE i INT DEFAULT 0; WHILE i < 8 DO "
                "INSERT v (k) VALUES (i); SET i = i + 1; END WHILE; END")
    run(client, "BEGIN")
    assert error_of(client, "CALL p()") == 1369
    assert run(client, "SELECT COUNT(*) FROM t")[0] == (3,)


def test_a_restart_leaves_no_gap_in_a_temporary_table(client):
    run(client, "CREATE TEMPORARY TABLE own LIKE t")
    run(client, "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW INSERT own (k) VALUES (NEW.id)")
    assert error_of(client, "INSERT t (id) VALUES (1), (1), (2), (3)") == 1062
    run(client, "INSERT own (k) VALUES (0)")
    assert run(client, "SELECT id FROM own")[0] == (3,)


@pytest.mark.parametrize("step", [
    "INSERT IGNORE INTO log (id) VALUES (NEW.k * 100)",
    "INSERT log (id) VALUES (NEW.k * 100)",
    "UPDATE log SET id = NEW.k * 100"])
def test_a_failed_statement_does_not_raise_a_counter_for_its_later_rows(client, step):
    run(client, "ALTER TABLE t ADD UNIQUE (k)")
    run(client, "INSERT log VALUES (1, 0)")
    run(client, f"CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW {step}")
    assert error_of(client, "INSERT INTO t (k) VALUES (1), (1), (2), (3)") == 1062
    run(client, "INSERT log (k) VALUES (7)")
    assert run(client, "SELECT id FROM log WHERE k = 7")[0] == (101,)


def test_rows_with_explicit_ids_raise_the_counter_of_their_table(client):
    run(client, "CREATE TRIGGER h AFTER INSERT ON t FOR EACH ROW BEGIN INSERT log VALUES (9000 - NEW.id, 3); "
                "INSERT log VALUES (8000 - NEW.id, 4); END")
    values = ", ".join(f"({i}, {i})" for i in range(1, 2 * ROWS // 3 + 1))  # Each of them writes three rows.
    assert requests_of(client, f"INSERT t VALUES {values}") <= REQUESTS_MAX
    run(client, "INSERT log (k) VALUES (7)")
    assert run(client, "SELECT id FROM log WHERE k = 7")[0] == (9000,)


def test_a_bound_expression_follows_the_kinds_of_its_values_and_the_session(client):
    run(client, "CREATE FUNCTION f(x INT) RETURNS TEXT NO SQL RETURN CONCAT_WS(' ', x IS NULL, x / 3, CURRENT_USER() > '')")
    assert run(client, "SELECT f(1), f(NULL), f(2)")[0] == ("0 0.3333 1", "1 1", "0 0.6667 1")
    run(client, "SET div_precision_increment = 1")
    assert run(client, "SELECT f(1)")[0] == ("0 0.3 1",)


@pytest.mark.parametrize("seed", range(100))
def test_batches_give_the_outcome_of_single_rows(ports, tmp_path, seed):
    prepare, statements = programs.case(seed, tmp_path / "rows")
    with connect(ports[0]) as connection, connection.cursor() as cursor:
        assert programs.play(cursor, prepare, statements) == programs.play(cursor, prepare, statements, TWIN), prepare + statements[:1]
