"""Tests what other sessions see while CREATE TABLE .. SELECT or an ALTER with several changes runs (V9)."""
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from replica import connect, value
from test_metadata_locks import Session

GATE = "GET_LOCK('arrived', 0) AND GET_LOCK('gate', 60)"
WAITING = "SELECT id FROM information_schema.processlist WHERE state = 'Waiting for table metadata lock'"
HAS_NEW_KEY = "SELECT 1 FROM performance_schema.metadata_locks WHERE object_name = 'p' AND lock_type = 'SHARED_UPGRADABLE'"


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


def test_create_select_commits_in_pieces_only_if_it_is_large_and_is_atomic_even_then():
    with Cluster("--embedded", "--memory", "128M", "--binlog") as small, connect(small.port) as connection:
        small.mysql("CREATE DATABASE d; CREATE TABLE d.n WITH RECURSIVE r AS "
                    "(SELECT 0 i UNION ALL SELECT i + 1 FROM r WHERE i < 99) TABLE r")

        def create(word, width):
            """Returns the error, and the number of transactions in the binlog."""
            count = "SELECT SUBSTRING_INDEX(@@gtid_executed, '-', -1) + 0"
            before = value(connection, count)
            error = error_of(connection, f"CREATE TABLE d.x (PRIMARY KEY (id)) {word} SELECT *, REPEAT('x', {width}) v FROM "
                             "(SELECT (a.i * 100 + b.i) % 9000 id, a.i FROM d.n a, d.n b ORDER BY a.i, b.i LIMIT 10000) q")
            return error, value(connection, count) - before

        assert create("", 300) == (1062, 2)
        error, count = create("", 3000)
        assert error == 1062 and count > 2
        assert "DROP TABLE" in run(connection, "SHOW BINLOG EVENTS")[-1][-1]
        for word, width, largest in ("IGNORE", 300, 89), ("IGNORE", 3000, 89), ("REPLACE", 3000, 99):
            assert (create(word, width) == (None, 3)) == (width == 300)
            assert run(connection, "SELECT COUNT(*), MAX(i) FROM d.x")[0] == (9000, largest)
            run(connection, "DROP TABLE d.x")


def test_create_select_and_alter_work_on_a_table_larger_than_memory():
    with Cluster("--embedded", "--memory", "128M") as small:
        small.mysql("CREATE DATABASE d; USE d; CREATE TABLE t (PRIMARY KEY (i)) WITH RECURSIVE r AS "
                    "(SELECT 1 i UNION ALL SELECT i + 1 FROM r WHERE i < 700) SELECT i, REPEAT('x', 200000) v FROM r; "
                    "ALTER TABLE t MODIFY i INT")
        assert "140000000" in small.mysql("SELECT SUM(LENGTH(v)) FROM d.t")


@pytest.mark.parametrize("is_killed", [False, True])
def test_an_alter_shows_nothing_until_the_transactions_that_began_meanwhile_have_ended(sessions, is_killed):
    """A running DELETE on the parent keeps the ALTER in its last prepare step, in which it has its foreign key."""
    alterer, reader, deleter, holder = sessions
    holder.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1), (2)", "DO GET_LOCK('gate', 60)")
    before, victim = holder.rows("SHOW CREATE TABLE t"), alterer.rows("SELECT CONNECTION_ID()")[0][0]
    deleting = deleter.start(f"DELETE FROM p WHERE id = 1 AND NOT ({GATE})", "DO RELEASE_ALL_LOCKS()")
    assert wait_until(lambda: holder.rows("SELECT IS_USED_LOCK('arrived')")[0][0])
    altering = alterer.start("ALTER TABLE t DROP KEY a, ADD z INT FIRST, ADD KEY (z), "
                             "ADD FOREIGN KEY (b) REFERENCES p (id), RENAME TO x")
    assert wait_until(lambda: holder.rows(HAS_NEW_KEY))
    reader.do("UPDATE t SET a = 5 WHERE id = 1", "BEGIN", "SELECT * FROM t")
    holder.do("DO RELEASE_ALL_LOCKS()")
    assert deleting.result() is None
    assert wait_until(lambda: holder.rows("SELECT 1 FROM performance_schema.metadata_locks "
                                          "WHERE object_name = 't' AND lock_status = 'PENDING'"))
    assert reader.rows("SHOW CREATE TABLE t") == before
    assert list(reader.rows("SELECT * FROM t WHERE a = 5")) == [(1, 5, 1)]
    if is_killed:
        holder.do(f"KILL QUERY {victim}")
        assert altering.result() == 1317
    reader.do("COMMIT")
    if is_killed:
        holder.do("ALTER TABLE t ADD KEY k (b)", "ALTER TABLE t DROP KEY k", "INSERT INTO t VALUES (9, 9, 9)")
        assert holder.rows("SHOW CREATE TABLE t") == before
    else:
        assert altering.result() is None
        assert list(holder.rows("SELECT * FROM x FORCE INDEX (z) WHERE z IS NULL AND id = 1")) == [(None, 1, 5, 1)]


@pytest.mark.parametrize("visibility", ["VISIBLE", "INVISIBLE"])
def test_an_upsert_changes_no_row_because_of_a_unique_index_that_is_rolled_back(sessions, visibility):
    """A running DELETE on the parent keeps the ALTER in its last prepare step, in which its index is complete."""
    alterer, writer, deleter, holder = sessions
    holder.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1), (2)", "DO GET_LOCK('gate', 60)")
    victim = alterer.rows("SELECT CONNECTION_ID()")[0][0]
    deleting = deleter.start(f"DELETE FROM p WHERE id = 1 AND NOT ({GATE})", "DO RELEASE_ALL_LOCKS()")
    assert wait_until(lambda: holder.rows("SELECT IS_USED_LOCK('arrived')")[0][0])
    altering = alterer.start(f"ALTER TABLE t ADD UNIQUE u (a) {visibility}, ADD FOREIGN KEY (b) REFERENCES p (id)")
    assert wait_until(lambda: holder.rows(HAS_NEW_KEY))
    errors = [writer.error(sql) for sql in (
        "REPLACE INTO t VALUES (3, 1, NULL)",
        "REPLACE INTO t VALUES (4, 4, NULL), (2, 1, NULL)",
        "INSERT INTO t VALUES (5, 1, NULL) ON DUPLICATE KEY UPDATE b = NULL",
        "INSERT IGNORE INTO t VALUES (6, 1, NULL) ON DUPLICATE KEY UPDATE b = NULL",
        "REPLACE INTO t VALUES (2, 2, NULL)")]
    holder.do(f"KILL QUERY {victim}", "DO RELEASE_ALL_LOCKS()")
    assert (altering.result(), deleting.result()) == (1317, None)
    assert errors == [None] * 5
    assert list(holder.rows("SELECT * FROM t ORDER BY id")) == [(1, 1, 1), (2, 2, None), (3, 1, None), (4, 4, None),
                                                                (5, 1, None), (6, 1, None)]
