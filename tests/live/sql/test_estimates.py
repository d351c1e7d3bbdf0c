"""Tests the planner's estimates on skewed data in eight shards: index dives for rare values (RANGE-5), and distinct values."""
import pymysql
import pytest

from live import Cluster

ROW_COUNT = 20000
OLDEST = "SELECT id FROM {table} WHERE state = '{state}' ORDER BY opened LIMIT 1"


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True).cursor()


def value(cursor, statement):
    cursor.execute(statement)
    row = cursor.fetchone()
    return row and row[0]


def examined(cursor):
    return value(cursor, "SELECT ROWS_EXAMINED FROM performance_schema.events_statements_history "
                         "WHERE THREAD_ID = PS_CURRENT_THREAD_ID() ORDER BY EVENT_ID DESC LIMIT 1")


def create_tickets(cursor, table, options=""):
    """The last five tickets are open, and the first three are lost. Each of 4,000 owners has tickets in several shards."""
    cursor.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, state VARCHAR(9) NOT NULL, opened INT NOT NULL, owner INT NOT NULL, "
                   f"title VARCHAR(20), KEY (state), KEY (opened), KEY (owner)) {options}")
    cursor.execute(f"INSERT INTO {table} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {ROW_COUNT}) "
                   f"SELECT i, IF(i > {ROW_COUNT - 5}, 'open', IF(i < 4, 'lost', 'closed')), i, i % 4000, 'title' FROM n")
    cursor.execute(f"ANALYZE TABLE {table}")


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4", "--replicas", "1") as cluster:
        cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True).cursor()
        for statement in ("CREATE DATABASE d", "USE d", f"SET GLOBAL cte_max_recursion_depth = {ROW_COUNT}"):
            cursor.execute(statement)
        create_tickets(connect(cluster), "ticket")
        yield cluster


@pytest.mark.parametrize("options", ("", "PARTITION BY HASH (id) PARTITIONS 3"))
def test_one_statement_has_a_plan_for_rare_values_and_one_for_frequent_ones(cluster, options):
    cursor, table = connect(cluster), "parted" if options else "ticket"
    if options:
        create_tickets(cursor, table, options)
    for state, oldest in 2 * (("closed", 4), ("open", ROW_COUNT - 4), ("unheard", None), ("lost", 1)):
        assert value(cursor, OLDEST.format(table=table, state=state)) == oldest
        assert examined(cursor) < 100, state


def test_the_switch_leaves_only_the_histogram(cluster):
    cursor = connect(cluster)
    cursor.execute("SET tessera_switch = 'index_dives=off,replanning=off'")
    assert value(cursor, OLDEST.format(table="ticket", state="open")) == ROW_COUNT - 4
    assert examined(cursor) > ROW_COUNT // 2


def test_an_update_of_rare_rows_locks_no_others(cluster):
    writer, other = connect(cluster), connect(cluster)
    writer.execute("BEGIN")
    assert writer.execute("UPDATE ticket SET title = 'late' WHERE state = 'open' AND opened > 15000") == 5
    assert value(other, "SELECT title FROM ticket WHERE id = 17000 FOR UPDATE NOWAIT") == "title"
    writer.execute("ROLLBACK")


def test_analyze_table_ends_a_count(cluster):
    cursor = connect(cluster)
    create_tickets(cursor, "changed")

    def estimate():
        cursor.execute("EXPLAIN SELECT title FROM changed WHERE state = 'open'")
        return dict(zip((column[0] for column in cursor.description), cursor.fetchone()))["rows"]

    assert estimate() == 5
    cursor.execute("UPDATE changed SET state = 'open' WHERE id BETWEEN 100 AND 139")
    cursor.execute("ANALYZE TABLE changed")
    assert estimate() == 45


def test_a_value_in_several_shards_counts_once(cluster):
    cursor = connect(cluster)
    cursor.execute("SELECT column_name, cardinality FROM information_schema.statistics WHERE table_schema = 'd' AND table_name = 'ticket'")
    found = dict(cursor.fetchall())
    assert found["state"] == 3
    assert found["owner"] == pytest.approx(4000, rel=0.25)
    assert found["opened"] == pytest.approx(ROW_COUNT, rel=0.25)
