"""Tests that a query which exceeds its budget gets another plan, and that its client notices nothing (sql/query/replan.c)."""
import pymysql
import pytest

from live import Cluster

ROW_COUNT = 60000
# The planner expects the matches all over the primary key. They are at its far end.
LATE = "SELECT id FROM {table} WHERE day < {day} ORDER BY id DESC LIMIT 20"
NUMBERS = f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROW_COUNT})"


def connect(port, user="root"):
    return pymysql.connect(host="127.0.0.1", port=port, user=user, database="d", autocommit=True).cursor()


def rows(cursor, statement):
    cursor.execute(statement)
    return [row[0] for row in cursor.fetchall()]


def replans(cursor):
    cursor.execute("SHOW SESSION STATUS LIKE 'Tessera_replans'")
    return int(cursor.fetchone()[1])


def examined(cursor):
    return rows(cursor, "SELECT ROWS_EXAMINED FROM performance_schema.events_statements_history "
                        "WHERE THREAD_ID = PS_CURRENT_THREAD_ID() ORDER BY EVENT_ID DESC LIMIT 1")[0]


def late_rows(day):
    """The three newest rows have an old day, so the first plan has found them when it is given up."""
    return [ROW_COUNT, ROW_COUNT - 1, ROW_COUNT - 2, *range(day - 1, day - 18, -1)]


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "2", "--sql", "2", "--replicas", "1") as cluster:
        cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True).cursor()
        for statement in ("CREATE DATABASE d", "USE d", f"SET cte_max_recursion_depth = {ROW_COUNT}",
                          "CREATE TABLE sale (id INT PRIMARY KEY, day INT NOT NULL, buyer INT NOT NULL, KEY (day), KEY (buyer))",
                          f"INSERT INTO sale {NUMBERS} SELECT i, IF(i > {ROW_COUNT - 3}, 0, i), i % 5000 + 1 FROM n",
                          "CREATE TABLE buyer (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL)",
                          "INSERT INTO buyer SELECT id, CONCAT('buyer ', id, '.') FROM sale WHERE id <= 5000",
                          "ANALYZE TABLE sale, buyer"):
            cursor.execute(statement)
        yield cluster


def test_a_statement_that_repeats_is_planned_again_only_once(cluster):
    cursor, statement = connect(cluster.port), LATE.format(table="sale", day=6000)
    assert rows(cursor, statement) == late_rows(6000)
    assert examined(cursor) < ROW_COUNT / 2
    assert rows(cursor, statement) == late_rows(6000)
    assert examined(cursor) < 6100
    assert replans(cursor) == 1
    assert "Planned again" in rows(cursor, f"EXPLAIN FORMAT=TREE {statement}")[0]


def test_the_switch_lets_the_first_plan_run_to_its_end(cluster):
    cursor = connect(cluster.port)
    cursor.execute("SET tessera_switch = 'replanning=off'")
    assert rows(cursor, LATE.format(table="sale", day=6001)) == late_rows(6001)
    assert examined(cursor) > ROW_COUNT * 0.8


def test_explain_analyze_says_so(cluster):
    plan = rows(connect(cluster.port), "EXPLAIN ANALYZE " + LATE.format(table="sale", day=6002))[0]
    assert "using day" in plan and "Planned again: the first plan was given up after" in plan


def test_an_unusual_value_does_not_slow_the_others_down(cluster):
    cursor = connect(cluster.port)
    statement = "SELECT s.id FROM sale s JOIN buyer b ON b.id = s.buyer WHERE b.name LIKE '{}' ORDER BY s.id DESC LIMIT 10"
    assert rows(cursor, statement.format("%buyer%")) == list(range(ROW_COUNT, ROW_COUNT - 10, -1))
    assert rows(cursor, statement.format("% 78.")) == list(range(55077, 5077, -5000))
    assert examined(cursor) < ROW_COUNT / 2
    assert len(rows(cursor, statement.format("%uye%"))) == 10
    assert examined(cursor) < 1000
    assert replans(cursor) == 1


def test_an_expensive_plan_does_not_serve_other_patterns(cluster):
    cursor = connect(cluster.port)
    statement = "SELECT COUNT(*) FROM sale s JOIN buyer b ON b.id = s.buyer WHERE b.name LIKE '{}'"
    assert rows(cursor, statement.format("%buyer%")) == [ROW_COUNT]
    assert rows(cursor, statement.format("% 78.")) == [12]
    assert examined(cursor) < 6000


def test_both_runs_read_the_snapshot_and_the_own_writes_of_the_transaction(cluster):
    reader, writer = connect(cluster.port), connect(cluster.port)
    reader.execute("BEGIN")
    rows(reader, "SELECT id FROM sale WHERE id = 1")
    reader.execute("DELETE FROM sale WHERE id = 6002")
    writer.execute("UPDATE sale SET buyer = 1 WHERE id = 6001")
    buyers = rows(reader, "SELECT buyer FROM sale WHERE day < 6003 ORDER BY id DESC LIMIT 20")
    assert buyers[3:6] == [1002, 1001, 1000]
    assert replans(reader) == 1
    reader.execute("ROLLBACK")


def test_the_warnings_are_those_of_one_run(cluster):
    cursor = connect(cluster.port)
    warning_counts = []
    for _ in range(2):
        assert rows(cursor, "SELECT /*+ SET_VAR(nonsense=1) */ id + CAST(CONCAT(id % 1, 'x') AS SIGNED) FROM sale WHERE day < 6004 ORDER BY id DESC LIMIT 20") == late_rows(6004)
        warning_counts += rows(cursor, "SHOW COUNT(*) WARNINGS")
    assert warning_counts[0] == warning_counts[1] >= 20
    assert replans(cursor) == 1


@pytest.mark.parametrize("statements", (
    ("PREPARE late FROM 'SELECT id FROM sale WHERE day < ? ORDER BY id DESC LIMIT 20'", "SET @day = 6005", "EXECUTE late USING @day"),
    ("CREATE PROCEDURE late(last INT) SELECT id FROM sale WHERE day < last ORDER BY id DESC LIMIT 20", "CALL late(6005)"),
    ("CREATE VIEW old_sale AS SELECT id, day FROM sale WHERE buyer > 0", LATE.format(table="old_sale", day=6005)),
))
def test_other_ways_to_run_a_query(cluster, statements):
    cursor = connect(cluster.port)
    for statement in statements[:-1]:
        cursor.execute(statement)
    assert rows(cursor, statements[-1]) == late_rows(6005)
    assert replans(cursor) == 1


@pytest.mark.parametrize("statement", ("SELECT id FROM sale WHERE day < 6006 ORDER BY id DESC LIMIT 20 FOR SHARE",
                                       "SELECT @seen := id FROM sale WHERE day < 6006 ORDER BY id DESC LIMIT 20",
                                       "SELECT id + SLEEP(0) FROM sale WHERE day < 6006 ORDER BY id DESC LIMIT 20"))
def test_a_query_with_locks_or_side_effects_runs_once(cluster, statement):
    cursor = connect(cluster.port)
    assert rows(cursor, statement) == late_rows(6006)
    assert replans(cursor) == 0


@pytest.mark.parametrize("is_loaded_elsewhere", (False, True))
def test_the_first_query_after_a_load_does_not_run_the_plan_of_the_empty_table(cluster, is_loaded_elsewhere):
    cursor, table = connect(cluster.sql_ports()[0]), f"staged_{is_loaded_elsewhere}"
    cursor.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, run INT, code INT, KEY (run), KEY (code))")
    statement = (f"SELECT COUNT(*) FROM {table} s WHERE run = 1 AND "
                 f"EXISTS (SELECT 1 FROM {table} t WHERE t.run = s.run AND t.code = s.code AND t.id < s.id)")
    assert rows(cursor, statement) == [0]
    connect(cluster.sql_ports()[is_loaded_elsewhere]).execute(f"INSERT INTO {table} SELECT id, 1, id % 5900 FROM sale WHERE id <= 6000")
    assert rows(cursor, statement) == [100]
    assert examined(cursor) < 100000
    assert is_loaded_elsewhere or replans(cursor) == 0


def test_a_view_is_a_barrier_only_for_an_account_that_cannot_read_its_tables(cluster):
    """All accounts send the same text, so they meet each other's cached plans (BARRIER-4)."""
    root = connect(cluster.port)
    for statement in ("CREATE VIEW shown AS SELECT s.id, b.name FROM sale s JOIN buyer b ON b.id = s.buyer WHERE s.day > b.id",
                      "CREATE USER outsider, insider", "GRANT SELECT ON shown TO outsider", "GRANT SELECT ON sale TO outsider",
                      "GRANT SELECT ON d.* TO insider"):
        root.execute(statement)
    trap = "SELECT COUNT(*) FROM shown WHERE id = 7 AND name + 0 = 0"  # The view hides that row.
    outsider, insider = connect(cluster.port, "outsider"), connect(cluster.port, "insider")

    def leaks(cursor, statement=trap):
        assert rows(cursor, statement) == [0]
        return rows(cursor, "SHOW COUNT(*) WARNINGS") != [0]

    assert [leaks(cursor) for cursor in (insider, outsider, insider, outsider)] == [True, False, True, False]
    assert rows(root, "SELECT COUNT(*) FROM JSON_TABLE('[9000, 9001]', '$[*]' COLUMNS (id INT PATH '$')) j "
                      "JOIN shown ON shown.id = j.id + 0") == [2]
    assert examined(root) < 10
    root.execute("CREATE PROCEDURE count_shown() " + trap)
    root.execute("CREATE VIEW listed AS SELECT * FROM (SELECT 1 id, 'hidden' name UNION ALL SELECT 2, '5') t WHERE id + 0 = 2")
    root.execute("GRANT EXECUTE ON PROCEDURE count_shown TO outsider")
    root.execute("GRANT SELECT ON listed TO outsider")
    assert not leaks(outsider, "CALL count_shown()")
    assert not leaks(outsider, "SELECT COUNT(*) FROM listed WHERE name + 0 = 6")
    root.execute("REVOKE SELECT ON d.* FROM insider")
    root.execute("GRANT SELECT ON shown TO insider")
    assert not leaks(insider)
