"""Tests the waits for metadata locks across two SQL daemons: on views and stored routines (V4), in deadlocks (X10), and as
the process list and performance_schema show them."""
import re

import pytest

from live import Cluster, wait_until
from test_metadata_locks import WAITING, Session

DEADLOCK, NAMED_LOCK_DEADLOCK, TIMEOUT, INTERRUPTED = 1213, 3058, 1205, 1317
FOREVER = ("SET innodb_lock_wait_timeout = 100000",)  # Only deadlock detection can end a cycle.


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.fixture
def sessions(ports):
    """Five sessions that alternate between the SQL daemons, in a new database."""
    Session(ports[0]).do("DROP DATABASE d", "CREATE DATABASE d", "USE d",
                         "CREATE TABLE t (id INT PRIMARY KEY, v INT)", "CREATE TABLE u LIKE t",
                         "INSERT INTO t VALUES (1, 10), (2, 20)", "INSERT INTO u VALUES (1, 10)",
                         "CREATE VIEW inner_view AS SELECT 1 AS one", "CREATE VIEW outer_view AS SELECT * FROM inner_view",
                         "CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1", "CREATE PROCEDURE p() SET @called = 1",
                         "CREATE FUNCTION read_t() RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM t)")
    made = [Session(ports[i % 2]) for i in range(5)]
    for session in made:
        session.do(*FOREVER)
    yield made
    for session in made:
        session.connection.close()


def start_waiting(watcher, session, state, *statements):
    running = session.start(*statements)
    watcher.await_state(session, state)
    return running


@pytest.mark.parametrize("use, change, kind", [
    ("SELECT * FROM outer_view", "DROP VIEW inner_view", "table"),
    ("SELECT * FROM inner_view", "ALTER VIEW inner_view AS SELECT 2 AS one", "table"),
    ("SELECT * FROM inner_view", "CREATE OR REPLACE VIEW inner_view AS SELECT 2 AS one", "table"),
    ("SELECT * FROM inner_view", "RENAME TABLE inner_view TO moved", "table"),
    ("SELECT F()", "DROP FUNCTION f", "stored function"),
    ("SET @one = f()", "ALTER FUNCTION f COMMENT 'new'", "stored function"),
    ("CALL p()", "DROP PROCEDURE P", "stored procedure"),
    ("SELECT f()", "DROP DATABASE d", "table"),
])
def test_a_change_waits_for_the_users_of_its_object(sessions, use, change, kind):
    user, changer, watcher, later, _ = sessions
    state = f"Waiting for {kind} metadata lock"
    user.do("BEGIN", "SAVEPOINT s", use)
    assert changer.error("SET lock_wait_timeout = 1", change) == TIMEOUT
    changed = start_waiting(watcher, changer, state, "SET lock_wait_timeout = DEFAULT", change)
    user.do(use)
    watcher.do(f"KILL QUERY {changer.id}")
    assert changed.result() == INTERRUPTED
    later.do(use)
    changed = start_waiting(watcher, changer, state, change, "CREATE DATABASE IF NOT EXISTS d")
    user.do("ROLLBACK TO SAVEPOINT s")
    assert changed.result() is None


def test_a_call_outside_a_transaction_keeps_no_lock(sessions):
    user, changer, watcher, holder, _ = sessions
    holder.do("LOCK TABLES u READ")  # With any table lock in the dictionary, CALL checks the locks.
    user.do("CALL p()", "SELECT f()", "SELECT * FROM outer_view")
    changer.do("SET lock_wait_timeout = 20", "DROP PROCEDURE p", "DROP FUNCTION f", "DROP VIEW inner_view")


@pytest.mark.parametrize("change", ["ALTER TABLE t ADD w INT", "DROP TABLE t", "LOCK TABLES t WRITE"])
def test_get_lock_loses_against_ddl(sessions, change):
    user, changer, watcher, *_ = sessions
    user.do("BEGIN", "INSERT INTO t VALUES (3, 30)")
    changed = start_waiting(watcher, changer, WAITING, "DO GET_LOCK('name', 0)", change)
    assert user.error("DO GET_LOCK('name', -1)") == NAMED_LOCK_DEADLOCK
    assert user.rows("SELECT COUNT(*) FROM t") == [(3,)], "the victim's transaction must continue"
    user.do("COMMIT")
    assert changed.result() is None


def test_a_cycle_through_a_row_lock(sessions):
    user, changer, watcher, row_holder, _ = sessions
    row_holder.do("BEGIN", "UPDATE u SET v = 11")
    changer.do("DO GET_LOCK('name', 0)")
    named = start_waiting(watcher, row_holder, "User lock", "DO GET_LOCK('name', -1)")
    updated = start_waiting(watcher, user, "Waiting for row lock", "BEGIN", "SELECT * FROM t", "UPDATE u SET v = v + 1", "COMMIT")
    changed = changer.start("ALTER TABLE t ADD w INT")
    assert named.result() == NAMED_LOCK_DEADLOCK
    row_holder.do("COMMIT")
    assert (updated.result(), changed.result()) == (None, None)
    assert watcher.rows("SELECT v FROM u") == [(12,)]


@pytest.mark.parametrize("blocked", ["SELECT * FROM t", "SELECT read_t()"])
def test_dml_loses_against_get_lock_and_is_rolled_back(sessions, blocked):
    user, locker, watcher, *_ = sessions
    user.do("DO GET_LOCK('name', 0)", "BEGIN", "UPDATE u SET v = 11")
    named = start_waiting(watcher, locker, "User lock", "LOCK TABLES t WRITE", "DO GET_LOCK('name', -1)")
    assert user.error(blocked) == DEADLOCK
    assert user.rows("SELECT v FROM u") == [(10,)]
    user.do("DO RELEASE_LOCK('name')")
    assert named.result() is None


def test_get_lock_loses_against_a_step_of_a_schema_change(sessions):
    """The ALTER no longer holds its table lock. The controller makes it wait for a writer of the new parent table."""
    user, changer, watcher, *_ = sessions
    user.do("INSERT INTO u VALUES (10, 0), (20, 0)", "BEGIN", "UPDATE u SET v = 11")
    changer.do("DO GET_LOCK('name', 0)")
    named = start_waiting(watcher, user, "User lock", "DO GET_LOCK('name', -1)")
    changed = changer.start("ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES u (id)")
    assert named.result() == NAMED_LOCK_DEADLOCK
    user.do("COMMIT")
    assert changed.result() is None


def test_a_wait_in_the_controller_is_shown_and_ends(sessions):
    user, changer, watcher, *_ = sessions
    change = "ALTER TABLE t ADD FOREIGN KEY (v) REFERENCES u (id)"
    user.do("INSERT INTO u VALUES (10, 0), (20, 0)", "BEGIN", "UPDATE u SET v = 11")
    assert changer.error("SET lock_wait_timeout = 1", change) == TIMEOUT
    changed = start_waiting(watcher, changer, WAITING, "SET lock_wait_timeout = DEFAULT", change)
    assert wait_until(lambda: user.state_of(changer) == WAITING), "the other SQL daemon does not show the wait"
    watcher.do(f"KILL QUERY {changer.id}")
    assert changed.result() == INTERRUPTED


def test_a_chain_of_waits_is_no_deadlock(sessions):
    user, changer, watcher, named_waiter, _ = sessions
    user.do("BEGIN", "SELECT * FROM t")
    changer.do("DO GET_LOCK('name', 0)", "SET lock_wait_timeout = 1")
    named = start_waiting(watcher, named_waiter, "User lock", "BEGIN", "SELECT * FROM u", "DO GET_LOCK('name', -1)")
    slept = user.start("DO SLEEP(100)")
    assert changer.error("ALTER TABLE t ADD w INT") == TIMEOUT
    changer.do("DO RELEASE_LOCK('name')", f"KILL QUERY {user.id}")
    assert named.result() is None
    slept.result()


def start_stuck_copy(watcher, changer, row_holder):
    """Starts an ALTER whose blocking copy waits for a row of the parent table."""
    watcher.do("INSERT INTO u VALUES (10, 0), (20, 0)")
    row_holder.do("BEGIN", "SELECT * FROM u WHERE id = 20 FOR UPDATE")
    return start_waiting(watcher, changer, "Waiting for row lock",
                         "ALTER TABLE t MODIFY id BIGINT, ADD FOREIGN KEY (v) REFERENCES u (id), ALGORITHM = COPY")


def test_writers_wait_for_a_blocking_copy(sessions):
    row_holder, changer, watcher, writer, _ = sessions
    changed = start_stuck_copy(watcher, changer, row_holder)
    writer.do("BEGIN", "SELECT * FROM t", "SET lock_wait_timeout = 1")
    assert writer.error("DELETE FROM t") == TIMEOUT
    written = start_waiting(watcher, writer, WAITING, "COMMIT", "SET lock_wait_timeout = DEFAULT", "DELETE FROM t WHERE id = 1")
    assert row_holder.error("DELETE FROM t WHERE id = 2") == DEADLOCK
    assert (changed.result(), written.result()) == (None, None)
    assert watcher.rows("SELECT id FROM t") == [(2,)]


def test_metadata_locks_names_holders_and_waiters(sessions, ports):
    user, changer, watcher, locker, later = sessions
    user.do("BEGIN", "DELETE FROM t WHERE id = f()", "SELECT * FROM inner_view")
    locker.do("LOCK TABLES u READ", "DO GET_LOCK('name', 0)")
    changed = start_waiting(watcher, changer, WAITING, "TRUNCATE t")
    read = start_waiting(watcher, later, WAITING, "SELECT * FROM t")
    locks = ("SELECT processlist_id, object_type, object_schema, object_name, lock_type, lock_status FROM performance_schema.metadata_locks "
             "JOIN performance_schema.threads ON thread_id = owner_thread_id")
    expected = {(user.id, "TABLE", "d", "t", "SHARED_WRITE", "GRANTED"),
                (user.id, "TABLE", "d", "inner_view", "SHARED_READ", "GRANTED"),
                (user.id, "FUNCTION", "d", "f", "SHARED", "GRANTED"),
                (locker.id, "TABLE", "d", "u", "SHARED_READ_ONLY", "GRANTED"),
                (locker.id, "USER LEVEL LOCK", None, "name", "EXCLUSIVE", "GRANTED"),
                (changer.id, "TABLE", "d", "t", "EXCLUSIVE", "PENDING"),
                (later.id, "TABLE", "d", "t", "SHARED_READ", "PENDING")}
    assert wait_until(lambda: set(watcher.rows(locks)) == expected), watcher.rows(locks)
    watcher.do("CREATE USER IF NOT EXISTS plain", "GRANT SELECT ON d.* TO plain")
    plain = Session(ports[1], "plain")
    assert plain.rows("SELECT * FROM performance_schema.metadata_locks") == [], "an account without PROCESS sees other sessions"
    assert plain.rows("SELECT thread_id FROM performance_schema.events_stages_current") == [(plain.id,)]
    user.do("COMMIT")
    assert (changed.result(), read.result()) == (None, None)


def progress_of(watcher, session):
    return watcher.rows("SELECT event_name, work_completed, work_estimated FROM performance_schema.events_stages_current "
                        f"WHERE thread_id = {session.id} AND work_estimated IS NOT NULL")


def test_a_copy_shows_its_estimate(sessions):
    row_holder, changer, watcher, *_ = sessions
    changed = start_stuck_copy(watcher, changer, row_holder)
    assert progress_of(watcher, changer) == [("stage/sql/copy to tmp table", 0, 2)]
    row_holder.do("COMMIT")
    assert changed.result() is None
    assert progress_of(watcher, changer) == []


@pytest.mark.parametrize("change, undo, passes", [
    ("ADD KEY k (v)", "DROP KEY k", 1), ("ADD UNIQUE KEY k (v)", "DROP KEY k", 2),
    ("ADD CONSTRAINT c CHECK (v > 0)", "DROP CHECK c", 1), ("MODIFY v BIGINT", "MODIFY v INT", 1)])
def test_a_long_change_shows_its_progress(sessions, change, undo, passes):
    """The change is repeated until the other SQL daemon has seen it halfway, so the speed of the machine does not matter."""
    _, changer, watcher, *_ = sessions
    row_count = 30000
    watcher.do("DELETE FROM t", f"SET cte_max_recursion_depth = {row_count}",
               f"INSERT INTO t WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < {row_count}) SELECT n, n FROM s")
    states = set()

    def is_seen_halfway():
        changed = changer.start(f"ALTER TABLE t {change}")
        while not changed.done():
            states.add(watcher.state_of(changer))
        assert changed.result() is None
        changer.do(f"ALTER TABLE t {undo}")
        counts = [re.fullmatch(r"(?:altering table|copy to tmp table): (\d+) of (\d+) rows", state) for state in states]
        return any(0 < int(match[1]) < int(match[2]) == passes * row_count for match in counts if match)

    assert any(is_seen_halfway() for _ in range(200)), states
