"""Tests metadata locks across two SQL daemons (V4), a SQL daemon that is paused until it is
declared dead (V5), and KILL racing with commits (X7)."""
import concurrent.futures
import random
import time

import pymysql
import pytest

from live import Cluster, wait_until

WAITING = "Waiting for table metadata lock"
CLOSED = {2006, 2013}
RACES = 120
pool = concurrent.futures.ThreadPoolExecutor(12)


class Session:
    def __init__(self, port, user="root"):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, database="d", autocommit=True,
                                          read_timeout=60)
        self.id = self.connection.thread_id()

    def rows(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return list(cursor.fetchall())

    def do(self, *statements):
        for sql in statements:
            self.rows(sql)

    def error(self, *statements):
        """Returns the number of the first error, or None."""
        try:
            self.do(*statements)
        except pymysql.err.Error as error:
            return error.args[0]
        return None

    def start(self, *statements):
        return pool.submit(self.error, *statements)

    def state_of(self, other):
        return self.rows(f"SELECT state FROM information_schema.processlist WHERE id = {other.id}")[0][0]

    def await_state(self, other, state):
        assert wait_until(lambda: self.state_of(other) == state), f"its state is {self.state_of(other)}"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


def fresh(ports):
    """Recreates the table. Returns one session on the first SQL daemon and two on the second."""
    sessions = [Session(ports[0]), Session(ports[1]), Session(ports[1])]
    sessions[0].do("DROP TABLE IF EXISTS t, moved", "CREATE TABLE t (id INT PRIMARY KEY, v INT, KEY k (v))",
                   "INSERT INTO t VALUES (1, 10)")
    return sessions


def test_no_update_is_lost(ports):
    holder, changer, watcher = fresh(ports)
    holder.do("BEGIN", "SELECT v FROM t WHERE id = 1 FOR UPDATE")
    changed = changer.start("ALTER TABLE t MODIFY v BIGINT", "UPDATE t SET v = v + 5")
    watcher.await_state(changer, WAITING)
    holder.do("UPDATE t SET v = 11 WHERE id = 1", "COMMIT")
    assert changed.result() is None, f"the change fails with {changed.result()}"
    assert watcher.rows("SELECT v FROM t") == [(16,)], "an update is lost"


def start_waiting(watcher, port, *statements):
    session = Session(port)
    started = session.start(*statements)
    watcher.await_state(session, WAITING)
    return started


@pytest.mark.parametrize("old, new", [("_t_del", "_t_gho"), ("u_del", "u_gho")])
def test_the_cut_over_of_gh_ost_loses_no_write(ports, old, new):
    holder, _, watcher = fresh(ports)
    holder.do(f"CREATE TABLE {new} LIKE t", f"CREATE TABLE {old} (a INT)", "CREATE TABLE moved (a INT)", f"LOCK TABLES t WRITE, {old} WRITE")
    waiting = [start_waiting(watcher, ports[0], "INSERT INTO t VALUES (2, 0)"),
               start_waiting(watcher, ports[1], "BEGIN", "SELECT * FROM moved", "INSERT INTO t VALUES (3, 0)", "COMMIT"),
               start_waiting(watcher, ports[0], "LOCK TABLES t WRITE", "INSERT INTO t VALUES (4, 0)", "UNLOCK TABLES"),
               start_waiting(watcher, ports[1], f"RENAME TABLE t TO {old}, {new} TO t"),
               start_waiting(watcher, ports[1], "INSERT INTO t VALUES (5, 0)")]
    holder.do(f"DROP TABLE {old}", "UNLOCK TABLES")
    assert [started.result() for started in waiting] == [None] * 5
    assert watcher.rows("SELECT id FROM t ORDER BY id") == [(2,), (3,), (4,), (5,)]
    holder.do(f"DROP TABLE {old}")


@pytest.mark.parametrize("mode", ["READ", "WRITE"])
def test_waiting_ddl_runs_in_order_and_before_waiting_writers(ports, mode):
    for changes, error, rows in [(["TRUNCATE t"], None, [(2, 0)]), (["DROP TABLE t"], 1146, None),
                                 (["CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.v = 7", "TRUNCATE t"], None, [(2, 7)]),
                                 (["TRUNCATE t", "RENAME TABLE t TO moved"], 1146, None)]:
        holder, _, watcher = fresh(ports)
        holder.do(f"LOCK TABLES t {mode}")
        inserted = start_waiting(watcher, ports[0], "INSERT INTO t VALUES (2, 0)")
        changed = [start_waiting(watcher, ports[1 - i], change) for i, change in enumerate(changes)]
        holder.do("SELECT * FROM t", "UNLOCK TABLES")
        assert inserted.result() == error and not any(started.result() for started in changed), changes
        assert error or watcher.rows("SELECT * FROM t") == rows, changes


def test_alter_table_behind_a_read_lock_goes_before_writers_and_stops_no_reader(ports):
    for action, error in (("ADD w INT", 1136), ("ADD w INT, ALGORITHM = COPY", 1136), ("RENAME TO moved", 1146)):
        holder, _, watcher = fresh(ports)
        holder.do("LOCK TABLES t READ")
        waiting = [start_waiting(watcher, ports[0], "INSERT INTO t VALUES (2, 0)"), start_waiting(watcher, ports[1], f"ALTER TABLE t {action}")]
        watcher.do("SELECT * FROM t")
        holder.do("UNLOCK TABLES")
        assert [started.result() for started in waiting] == [error, None], action


def test_a_copy_does_not_wait_for_the_ddl_behind_it(ports):
    holder, _, watcher = fresh(ports)
    holder.do("LOCK TABLES t READ")
    waiting = [start_waiting(watcher, ports[0], change) for change in ("ALTER TABLE t ADD w INT, ALGORITHM = COPY", "RENAME TABLE t TO moved")]
    holder.do("UNLOCK TABLES")
    assert [started.result() for started in waiting] == [None, None] and watcher.rows("SELECT * FROM moved") == [(1, 10, None)]


def test_ddl_that_fails_leaves_no_reservation(ports):
    holder, changer, watcher = fresh(ports)
    for ending, error in ((f"KILL QUERY {changer.id}", 1317), ("UNLOCK TABLES", 1146)):
        holder.do("LOCK TABLES t READ")
        changed = changer.start("RENAME TABLE t TO moved, missing TO t")
        watcher.await_state(changer, WAITING)
        holder.do(ending)
        assert changed.result() == error and watcher.rows("SELECT id FROM t") == [(1,)]


def test_a_reservation_that_closes_a_cycle_backs_off(ports):
    holder, reader, watcher = fresh(ports)
    holder.do("LOCK TABLES t READ")
    reader.do("DO GET_LOCK('turn', 0)")
    changed = start_waiting(watcher, ports[0], "TRUNCATE t")
    read = reader.start("SELECT * FROM t", "DO RELEASE_LOCK('turn')")
    watcher.await_state(reader, WAITING)
    holder.do("DO GET_LOCK('turn', -1)", "DO RELEASE_LOCK('turn')", "UNLOCK TABLES")
    assert read.result() is None and changed.result() is None


def test_transactions_stay_whole(ports):
    for change, count, expected in [("TRUNCATE t", "t", 0), ("RENAME TABLE t TO moved", "moved", 21), ("DROP INDEX k ON t", "t", 21),
                                    ("LOCK TABLES t WRITE", "t", 21)]:
        holder, changer, watcher = fresh(ports)
        holder.do("BEGIN", "INSERT INTO t VALUES (2, 0)")
        changed = changer.start(change, "UNLOCK TABLES")
        watcher.await_state(changer, WAITING)
        holder.do(*(f"INSERT INTO t VALUES ({i}, 0)" for i in range(3, 22)))
        assert not changed.done(), f"{change} does not wait"
        holder.do("COMMIT")
        assert changed.result() is None, f"{change} fails with {changed.result()}"
        assert watcher.rows(f"SELECT COUNT(*) FROM {count}") == [(expected,)], f"{change} keeps part of a transaction"


def test_later_statements_queue_until_a_kill(ports):
    holder, changer, watcher = fresh(ports)
    later = Session(ports[0])
    holder.do("BEGIN", "SELECT * FROM t")
    changed = changer.start("DROP TABLE t")
    watcher.await_state(changer, WAITING)
    inserted = later.start("INSERT INTO t VALUES (2, 0)")
    watcher.await_state(later, WAITING)
    watcher.do("CREATE TABLE moved (id INT)", f"KILL QUERY {changer.id}")
    assert (changed.result(), inserted.result()) == (1317, None), f"{changed.result()}, {inserted.result()}"
    holder.do("COMMIT")


def test_accounts_change_while_a_table_change_waits(ports):
    sleeper, changer, watcher = fresh(ports)
    sleeper.do("CREATE TABLE elder (id INT PRIMARY KEY)", "INSERT INTO elder VALUES (1)")
    slept = sleeper.start("DELETE FROM elder WHERE GET_LOCK('asleep', 0) AND SLEEP(60)")
    assert wait_until(lambda: watcher.rows("SELECT IS_USED_LOCK('asleep')")[0][0]), "it does not run"
    changed = changer.start("CREATE TABLE junior (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES elder (id))")
    try:
        assert wait_until(lambda: watcher.rows("SHOW TABLES LIKE 'junior'")), "no change is under way"
        error = watcher.error("SET lock_wait_timeout = 10", "CREATE USER intruder", "GRANT ALL ON d.* TO intruder",
                              "ALTER USER intruder ACCOUNT LOCK", "REVOKE ALL ON d.* FROM intruder", "DROP USER intruder")
        assert error is None and not changed.done(), f"the accounts cannot be changed: {error}"
    finally:
        watcher.do(f"KILL QUERY {sleeper.id}")
        slept.result()
    assert changed.result() is None, f"the change fails with {changed.result()}"


def test_no_cycle_through_a_waiting_change(ports):
    """TRUNCATE waits for a transaction that needs a row of a second transaction, and the second one
    then uses the table."""
    holder, changer, second = fresh(ports)
    holder.do("CREATE TABLE moved (id INT PRIMARY KEY)", "BEGIN", "UPDATE t SET v = 1 WHERE id = 1")
    second.do("BEGIN", "INSERT INTO moved VALUES (1)")
    changed = changer.start("TRUNCATE t")
    holder.await_state(changer, WAITING)
    finished = holder.start("REPLACE INTO moved VALUES (1)", "COMMIT")
    second.do("INSERT INTO t VALUES (2, 0)", "COMMIT")
    assert (finished.result(), changed.result()) == (None, None), f"{finished.result()}, {changed.result()}"


def test_table_locks_exclude_each_other(ports):
    def increment(port):
        session = Session(port)
        for _ in range(10):
            session.do("LOCK TABLES t WRITE")
            session.do(f"UPDATE t SET v = {session.rows('SELECT v FROM t')[0][0] + 1}", "UNLOCK TABLES")
    watcher = fresh(ports)[0]
    list(pool.map(increment, ports * 3))
    assert watcher.rows("SELECT v FROM t") == [(70,)], "an increment is lost"


def test_errors_mean_not_committed(ports):
    killer, rng = fresh(ports)[0], random.Random(1)
    outcomes = {}
    for race in range(RACES):
        victim, first = Session(ports[race % 2]), 1000 + 10 * race  # No row of fresh() has such a value.
        sql = "INSERT INTO t VALUES " + ", ".join(f"({first + i}, {first})" for i in range(rng.choice((1, 4))))
        if rng.random() < 0.4:
            victim.do("BEGIN", sql)
            sql = "COMMIT"
        outcome = victim.start(sql)
        time.sleep(rng.random() ** 2 * 0.002)
        killer.do(f"KILL {rng.choice(('QUERY', 'CONNECTION', 'CONNECTION'))} {victim.id}")
        outcomes[first] = outcome.result()
    present = {row[0] for row in killer.rows("SELECT v FROM t")}
    wrong = {first: error for first, error in outcomes.items() if error not in CLOSED and (first in present) != (error is None)}
    assert not wrong, f"answers that are not true: {wrong}"


@pytest.fixture
def own_cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.mark.real_timeouts
def test_a_dead_daemon_commits_nothing(own_cluster):
    """Each statement sleeps between its plan and its write, and the daemon is stopped meanwhile."""
    ports = own_cluster.sql_ports()
    changer = Session(ports[1])
    changer.do("CREATE TABLE parent (id INT PRIMARY KEY)", "CREATE TABLE idle (id INT)", "CREATE TABLE locked (id INT)",
               *(f"CREATE TABLE {name} (id INT PRIMARY KEY, v INT)" for name in ("checked", "child", "once", "fired")))
    idle, locker = Session(ports[0]), Session(ports[0])
    idle.do("BEGIN", "SELECT * FROM idle")
    locker.do("LOCK TABLES locked WRITE")
    writers = {name: Session(ports[0]) for name in ("checked", "child", "once", "fired")}
    outcomes = {name: writer.start(f"INSERT INTO {name} VALUES (1, SLEEP(1) - 1)") for name, writer in writers.items()}
    for writer in writers.values():
        wait_until(lambda: changer.state_of(writer) != "", 0.5)
    with own_cluster.paused("sql1"):
        changer.do("DELETE FROM checked", "ALTER TABLE checked ADD CHECK (v > 0)",
                   "DELETE FROM child", "ALTER TABLE child ADD FOREIGN KEY (v) REFERENCES parent (id)",
                   "DELETE FROM once", "ALTER TABLE once ADD UNIQUE (v)", "INSERT INTO once VALUES (2, -1)",
                   "CREATE TRIGGER mend BEFORE INSERT ON fired FOR EACH ROW SET NEW.v = 1", "DELETE FROM fired",
                   "TRUNCATE idle", "INSERT INTO locked VALUES (1)")
    for name, outcome in outcomes.items():
        error = outcome.result()
        broken = changer.rows(f"SELECT * FROM {name} WHERE id = 1 AND v + 0 < 0")
        assert not broken, f"{name} has {broken} after the answer {error}"
    assert wait_until(lambda: Session(ports[0]).error("SELECT * FROM parent") is None), "the daemon does not come back"
    assert idle.error("SELECT * FROM idle") == 1213, "a transaction outlives its incarnation"
    assert locker.error("INSERT INTO locked VALUES (2)") == 1689, "a table lock outlives its incarnation"
