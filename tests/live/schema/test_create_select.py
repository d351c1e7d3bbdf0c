"""Tests what other sessions see while CREATE TABLE .. SELECT runs (V9)."""
import pytest

from live import Cluster, wait_until
from test_metadata_locks import Session

GATE = "GET_LOCK('arrived', 0) AND GET_LOCK('gate', 60)"
WAITING = "SELECT id FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        yield cluster


@pytest.fixture
def sessions(cluster, ports):
    """Returns four sessions that alternate between the SQL daemons, in a database with one table."""
    cluster.mysql("DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; "
                  "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, KEY (a)); INSERT INTO t VALUES (1, 1, 1), (2, 2, 2)")
    sessions = [Session(ports[i % 2]) for i in range(4)]
    yield sessions
    for session in sessions:
        session.connection.close()


def start_filling(creator, holder):
    """Starts a CREATE TABLE .. SELECT that runs until `holder` releases the named lock `gate`."""
    holder.do("DO GET_LOCK('gate', 60)")
    running = creator.start(f"CREATE TABLE x SELECT id FROM t WHERE {GATE}", "DO RELEASE_ALL_LOCKS()")
    assert wait_until(lambda: holder.rows("SELECT IS_USED_LOCK('arrived')")[0][0])
    return running


@pytest.mark.parametrize("sql, error", [("SELECT * FROM x", None), ("INSERT INTO x VALUES (3)", None),
                                        ("CREATE TABLE x (id INT)", 1050), ("DROP TABLE x", None)])
def test_a_statement_that_names_the_new_table_waits_until_it_is_filled(sessions, sql, error):
    creator, other, _, holder = sessions
    filling = start_filling(creator, holder)
    assert not holder.rows("SHOW TABLES LIKE 'x'")
    waiting = other.start(sql)
    assert wait_until(lambda: holder.rows(WAITING))
    holder.do("DO RELEASE_ALL_LOCKS()")
    assert (filling.result(), waiting.result()) == (None, error)


def test_a_killed_create_select_leaves_no_table_and_delays_no_other_ddl(sessions):
    creator, other, third, holder = sessions
    victim = creator.rows("SELECT CONNECTION_ID()")[0][0]
    filling = start_filling(creator, holder)
    third.do("CREATE TABLE y SELECT 1 AS a", "ALTER TABLE y ADD UNIQUE (a)", "DROP TABLE y")
    waiting = other.start("SELECT * FROM x")
    assert wait_until(lambda: holder.rows(WAITING))
    holder.do(f"KILL QUERY {victim}")
    assert (filling.result(), waiting.result()) == (1317, 1146)
    third.do("CREATE TABLE x (id INT)")
