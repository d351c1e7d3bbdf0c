"""Tests what remains after a statement, a session or a SQL daemon is killed.

KILL QUERY and timeouts undo only the statement, so the transaction continues and keeps its locks. A
session that ends releases its locks at once, however it ends.
"""
import os
import threading
import time

import pymysql
import pytest

from live import EMBEDDED, Cluster, wait_until

pytestmark = pytest.mark.real_timeouts

INTERRUPTED, LOCK_TIMEOUT, DEADLOCK, NOWAIT, QUERY_TIMEOUT, USER_LOCK_DEADLOCK = 1317, 1205, 1213, 3572, 3024, 3058
GONE = {2006, 2013, 2055, 0}
IDLE = 4031
GONE_SECONDS = 1.0
AT_ONCE_SECONDS = 5  # This is generous, but far below the lock wait timeout of 50 s.
ROWS = 64
LAYOUTS = {"two-sql-daemons": ("--storage", "2", "--replicas", "1", "--sql", "2"), "embedded": EMBEDDED}


class Client:
    """A connection that can run a statement in a background thread. `result` becomes the rows or
    the error number of that statement."""

    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="kill_test",
                                          autocommit=True, read_timeout=90)
        self.id = self.connection.thread_id()
        self.result = self.thread = None

    def run(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchall()

    def error(self, sql):
        try:
            self.run(sql)
        except pymysql.err.Error as error:
            return error.args[0]
        return None

    def _work(self, sql):
        try:
            self.result = self.run(sql)
        except pymysql.err.Error as error:
            self.result = error.args[0]
        except (OSError, AttributeError, ValueError):
            self.result = 0

    def start(self, sql):
        self.result = None
        self.thread = threading.Thread(target=self._work, args=(sql,), daemon=True)
        self.thread.start()

    def later(self, sql, waits_for_row=True):
        """Starts the statement, and returns when the process list shows that it is blocked or running."""
        self.start(sql)
        state = "state = 'Waiting for row lock'" if waits_for_row else "info IS NOT NULL"
        observer = Client(self.connection.port)
        shown = f"SELECT 1 FROM information_schema.processlist WHERE id = {self.id} AND {state}"
        assert wait_until(lambda: not self.thread.is_alive() or observer.run(shown)), f"{sql}: is not in the process list"
        observer.drop()
        if not waits_for_row:
            time.sleep(0.2)
        assert self.thread.is_alive(), f"{sql}: did not wait: {self.result}"

    def await_result(self, seconds=AT_ONCE_SECONDS):
        self.thread.join(seconds)
        assert not self.thread.is_alive(), f"still waits after {seconds} s"
        return self.result

    def value(self, identity):
        rows = self.run(f"SELECT value FROM t WHERE id = {identity}")
        return rows[0][0] if rows else None

    def drop(self):
        """Closes the socket without COM_QUIT, as a crashing client does."""
        self.connection._force_close()


@pytest.fixture(scope="module", params=LAYOUTS)
def cluster(request):
    with Cluster(*LAYOUTS[request.param]) as cluster:
        cluster.mysql("CREATE DATABASE kill_test")
        yield cluster


def fresh(cluster):
    cluster.mysql("CREATE DATABASE IF NOT EXISTS kill_test; USE kill_test; DROP TABLE IF EXISTS t; "
            "CREATE TABLE t (id INT PRIMARY KEY, value INT, other INT, KEY (other)); "
            f"INSERT INTO t VALUES {', '.join(f'({i}, 0, {i % 8})' for i in range(ROWS))}")


def is_locked(cluster, identity):
    with_lock = Client(cluster.port)
    error = with_lock.error(f"SELECT * FROM t WHERE id = {identity} FOR UPDATE NOWAIT")
    assert error in (None, NOWAIT), f"NOWAIT: {error}"
    with_lock.drop()
    return error == NOWAIT


def expect_free(cluster, identities):
    assert wait_until(lambda: not any(is_locked(cluster, identity) for identity in identities), AT_ONCE_SECONDS), \
        f"one of the rows {identities} is still locked"


WAITS = {
    "UPDATE": "UPDATE t SET value = 7 WHERE id = 1",
    "UPDATE of all rows": "UPDATE t SET value = 7",
    "UPDATE by index": "UPDATE t SET value = 7 WHERE other = 1",
    "UPDATE row by row": "UPDATE t SET value = 7 WHERE id = (SELECT 1)",
    "DELETE": "DELETE FROM t WHERE id IN (0, 1, 2, 3)",
    "INSERT": "INSERT INTO t VALUES (900, 1, 1), (901, 1, 1), (1, 1, 1)",
    "upsert": "INSERT INTO t VALUES (1, 1, 1) ON DUPLICATE KEY UPDATE value = 8",
    "REPLACE": "REPLACE INTO t VALUES (902, 1, 1), (1, 1, 1)",
    "FOR UPDATE": "SELECT * FROM t WHERE id = 1 FOR UPDATE",
    "FOR UPDATE of all rows": "SELECT * FROM t FOR UPDATE",
    "FOR UPDATE by index": "SELECT * FROM t WHERE other = 1 FOR UPDATE",
    "FOR SHARE in a join": "SELECT * FROM t a JOIN t b ON b.id = a.other WHERE a.id < 9 ORDER BY a.id FOR SHARE",
}
WRITES = [name for name in WAITS if "FOR" not in name]


def query_killed(cluster, sql, kill):
    """Interrupts a blocked statement with `kill`, and checks that its transaction keeps its rows
    and locks."""
    fresh(cluster)
    holder, victim, other = Client(cluster.port), Client(cluster.port), Client(cluster.port)
    holder.run("BEGIN")
    holder.run("UPDATE t SET value = 1 WHERE id = 1")
    victim.run("BEGIN")
    victim.run("UPDATE t SET value = 2 WHERE id IN (20, 21)")
    victim.run("INSERT INTO t VALUES (500, 5, 100)")
    expected = kill(victim, other, sql)
    assert victim.result in expected, f"the killed statement was told {victim.result}"
    assert victim.value(20) == 2 and victim.value(500) == 5, "the transaction has lost its own rows"
    assert is_locked(cluster, 20) and is_locked(cluster, 21) and is_locked(cluster, 500), \
        "the transaction has lost its locks"
    assert other.value(20) == 0 and other.value(500) is None, "others see the open transaction"
    victim.run("UPDATE t SET value = 3 WHERE id = 30")
    assert other.value(30) == 0, "a later statement ran as autocommit"
    holder.run("COMMIT")
    victim.run("UPDATE t SET other = 99 WHERE id = 1")
    victim.run("COMMIT")
    rows = dict(other.run("SELECT id, value FROM t"))
    wanted = {i: 0 for i in range(ROWS)} | {1: 1, 20: 2, 21: 2, 30: 3, 500: 5}
    assert rows == wanted, f"wrong: {sorted(set(rows.items()) ^ set(wanted.items()))}"
    expect_free(cluster, [1, 20, 21, 500, 900])


def by_kill_query(victim, other, sql):
    victim.later(sql)
    other.run(f"KILL QUERY {victim.id}")
    victim.await_result()
    return {INTERRUPTED}


def by_execution_time(victim, _other, sql):
    victim.run("SET max_execution_time = 300")
    victim.start(sql)
    victim.await_result()
    victim.run("SET max_execution_time = 0")
    return {QUERY_TIMEOUT}


def by_lock_timeout(victim, _other, sql):
    victim.run("SET innodb_lock_wait_timeout = 1")
    victim.start(sql)
    victim.await_result(1 + AT_ONCE_SECONDS)
    victim.run("SET innodb_lock_wait_timeout = 50")
    return {LOCK_TIMEOUT}


@pytest.mark.parametrize("statement", WAITS)
def test_kill_query_undoes_only_the_statement(cluster, statement):
    query_killed(cluster, WAITS[statement], by_kill_query)


@pytest.mark.parametrize("statement", WAITS)
def test_a_lock_wait_timeout_undoes_only_the_statement(cluster, statement):
    query_killed(cluster, WAITS[statement], by_lock_timeout)


@pytest.mark.parametrize("statement", ["FOR UPDATE", "FOR UPDATE by index"])
def test_max_execution_time_undoes_only_the_statement(cluster, statement):
    query_killed(cluster, WAITS[statement], by_execution_time)


def test_kill_query_ends_a_scan_and_a_sleep(cluster):
    fresh(cluster)
    victim, other = Client(cluster.port), Client(cluster.port)
    victim.run("BEGIN")
    victim.run("UPDATE t SET value = 2 WHERE id = 20")
    victim.later("SELECT COUNT(*) FROM t a, t b, t c, t d, t e, t f WHERE a.id + b.id = c.id * d.id + e.id - f.id",
                 waits_for_row=False)
    other.run(f"KILL QUERY {victim.id}")
    assert victim.await_result() == INTERRUPTED, f"{victim.result}"
    victim.later("SELECT SLEEP(100)", waits_for_row=False)
    other.run(f"KILL QUERY {victim.id}")
    victim.await_result()
    assert victim.value(20) == 2 and is_locked(cluster, 20), "the transaction is gone"
    victim.run("COMMIT")
    assert other.value(20) == 2, "the transaction was not committed"
    idle = Client(cluster.port)
    other.run(f"KILL QUERY {idle.id}")
    assert idle.value(20) == 2, "KILL QUERY of an idle connection struck its next statement"


@pytest.mark.alone
def test_a_kill_and_a_disconnect_take_effect_promptly(cluster, timing):
    """The other tests share the machine, so their bounds are too generous to notice a delay of a second."""
    fresh(cluster)
    holder, victim, other = Client(cluster.port), Client(cluster.port), Client(cluster.port)
    for client, row in ((holder, 1), (victim, 20)):
        client.run("BEGIN")
        client.run(f"UPDATE t SET value = 1 WHERE id = {row}")
        client.run(f"DO GET_LOCK('lock {row}', 0)")
    scan = "SELECT COUNT(*) FROM t a, t b, t c, t d, t e, t f WHERE a.id + b.id = c.id * d.id + e.id - f.id"
    for sql in (*WAITS.values(), scan, "SELECT SLEEP(100)", "SELECT GET_LOCK('lock 1', 100)"):
        victim.later(sql, waits_for_row=sql in WAITS.values())
        with timing.within(f"KILL QUERY ends {sql}", 1):
            other.run(f"KILL QUERY {victim.id}")
            victim.await_result(30)
    victim.later(WAITS["UPDATE"])
    with timing.within("a disconnect releases the locks", 0.3):
        victim.connection._sock.shutdown(2)
        other.run("UPDATE t SET value = 2 WHERE id = 20")
        other.run("DO GET_LOCK('lock 20', 30)")
    with timing.within("KILL releases the locks", 0.3):
        other.run(f"KILL {holder.id}")
        other.run("UPDATE t SET value = 2 WHERE id = 1")
    other.drop()


def test_wait_timeout_ends_an_idle_session(cluster):
    """wait_timeout counts from the end of a statement, and a session can shorten its own."""
    fresh(cluster)
    idle = Client(cluster.port)
    idle.run("SET wait_timeout = 1")
    assert idle.run("SELECT SLEEP(1.5)") == ((0,),), "a busy connection was ended"
    assert idle.value(20) == 0, "the statement's own time was counted"
    listed = f"SELECT 1 FROM information_schema.processlist WHERE id = {idle.id}"
    observer = Client(cluster.port)
    assert wait_until(lambda: not observer.run(listed), 1 + AT_ONCE_SECONDS), "the idle connection is still listed"
    assert idle.error("SELECT 1") in GONE | {IDLE}, "the idle connection lives"


def test_net_write_timeout_ends_a_client_that_does_not_read(cluster):
    fresh(cluster)
    stalled, observer = Client(cluster.port), Client(cluster.port)
    stalled.run("SET net_write_timeout = 1")
    stalled.connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, "SELECT REPEAT('x', 1000000) FROM t")
    assert wait_until(lambda: not observer.run(f"SELECT 1 FROM information_schema.processlist WHERE id = {stalled.id}"), 30)


def test_wait_timeout_ends_a_stalled_upload(cluster, tmp_path):
    cluster.mysql("CREATE DATABASE upload; CREATE TABLE upload.t (a INT); SET GLOBAL local_infile = 1")
    os.mkfifo(tmp_path / "pipe")
    listed = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'LOAD DATA%'"
    load = f"SET wait_timeout = 1; LOAD DATA LOCAL INFILE '{tmp_path}/pipe' INTO TABLE upload.t"
    loader = threading.Thread(target=lambda: cluster.mysql(load, "--local-infile=1", check=False))
    loader.start()
    with open(tmp_path / "pipe", "w") as pipe:  # This returns when the server has asked for the file.
        pipe.write("1\n")
        assert wait_until(lambda: not cluster.mysql(listed))
    loader.join()
    assert not cluster.mysql("SELECT * FROM upload.t")


def test_kill_connection_releases_locks(cluster):
    """One victim is idle in a transaction, and the other is waiting for a lock."""
    fresh(cluster)
    holder, idle, waiting, other = (Client(cluster.port) for _ in range(4))
    holder.run("BEGIN")
    holder.run("UPDATE t SET value = 1 WHERE id = 1")
    for client, row in ((idle, 10), (waiting, 20)):
        client.run("BEGIN")
        client.run(f"UPDATE t SET value = 2 WHERE id IN ({row}, {row + 1})")
    waiting.later("UPDATE t SET value = 2")
    for client in (idle, waiting):
        other.run(f"KILL {client.id}")
    assert waiting.await_result() in GONE | {INTERRUPTED}, f"{waiting.result}"
    expect_free(cluster, [10, 11, 20, 21])
    assert idle.error("SELECT 1") in GONE, "the killed connection lives"
    holder.run("ROLLBACK")
    assert other.run("SELECT SUM(value) FROM t")[0][0] == 0, "something of the killed ones is left"


@pytest.mark.parametrize("statement", WAITS)
def test_a_disconnect_releases_locks(cluster, statement):
    fresh(cluster)
    holder, victim, other = Client(cluster.port), Client(cluster.port), Client(cluster.port)
    holder.run("BEGIN")
    holder.run("UPDATE t SET value = 1 WHERE id = 1")
    victim.run("BEGIN")
    victim.run("UPDATE t SET value = 2 WHERE id IN (20, 21)")
    victim.later(WAITS[statement])
    victim.connection._sock.shutdown(2)
    expect_free(cluster, [20, 21, 30])
    holder.run("COMMIT")
    time.sleep(0.1)
    expect_free(cluster, [1, 2])
    assert other.run("SELECT SUM(value), COUNT(*) FROM t") == ((1, ROWS),), "something of the client is left"


@pytest.mark.parametrize("statement", WRITES)
def test_a_killed_autocommit_statement_has_no_effect(cluster, statement):
    fresh(cluster)
    holder, victim, other = Client(cluster.port), Client(cluster.port), Client(cluster.port)
    holder.run("BEGIN")
    holder.run("UPDATE t SET value = 1 WHERE id = 1")
    victim.later(WAITS[statement])
    other.run(f"KILL QUERY {victim.id}")
    assert victim.await_result() == INTERRUPTED, f"{victim.result}"
    holder.run("ROLLBACK")
    time.sleep(0.1)
    assert other.run("SELECT SUM(value), COUNT(*) FROM t") == ((0, ROWS),), "the killed statement was done"
    expect_free(cluster, range(0, 8))


def test_an_abandoned_get_lock_leaves_no_lock(cluster):
    """A GET_LOCK that would close a cycle fails with ER_USER_LOCK_DEADLOCK (3058)."""
    a, b, other = Client(cluster.port), Client(cluster.port), Client(cluster.port)
    a.run("SELECT GET_LOCK('x', 0)")
    b.run("SELECT GET_LOCK('y', 0)")
    b.later("SELECT GET_LOCK('x', 100)", waits_for_row=False)
    assert a.error("SELECT GET_LOCK('y', 20)") == USER_LOCK_DEADLOCK, "two wait for each other"
    other.run(f"KILL QUERY {b.id}")
    b.await_result()
    b.later("SELECT GET_LOCK('x', 100)", waits_for_row=False)
    b.connection._sock.shutdown(2)
    assert wait_until(lambda: other.run("SELECT IS_FREE_LOCK('y')") == ((1,),), AT_ONCE_SECONDS), "a disconnected client keeps its lock"
    a.run("SELECT RELEASE_LOCK('x')")
    assert other.run("SELECT IS_FREE_LOCK('x'), IS_FREE_LOCK('y')") == ((1, 1),), "a lock has no owner"
    assert a.run("SELECT GET_LOCK('y', 0)") == ((1,),), "the lock of the client that is gone"


@pytest.mark.parametrize("has_controller", [True, False], ids=["controller-up", "controller-down"])
@pytest.mark.parametrize("cluster", ["two-sql-daemons"], indirect=True)
@pytest.mark.alone
def test_a_killed_sql_daemon_loses_its_locks(cluster, has_controller, timing):
    """Row locks are released within a second, with or without the controller. Named locks wait for
    the controller, because a closed connection does not prove that their holders have stopped
    (X14)."""
    ports = cluster.sql_ports()
    fresh(cluster)
    survivor = Client(ports[0])
    for _ in range(2):
        dying = [Client(ports[1]) for _ in range(3)]
        dying[0].run("BEGIN")
        dying[0].run("UPDATE t SET value = 9 WHERE id < 8")
        dying[1].run("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        dying[1].run("SELECT GET_LOCK('of the dying', 0)")
        dying[2].run("BEGIN")
        dying[2].later("UPDATE t SET value = 9 WHERE id IN (3, 12)")
        survivor.later("UPDATE t SET value = value + 1 WHERE id = 3")
        waiter = Client(ports[0])
        waiter.later("SELECT GET_LOCK('of the dying', 100)", waits_for_row=False)
        if not has_controller:
            cluster.tool("kill", "meta1")
        with timing.within("the awaited row comes free", GONE_SECONDS + 0.5):
            cluster.tool("kill", "sql2")
            assert survivor.await_result(30) == (), f"the survivor was told {survivor.result}"
        with timing.within("the other rows come free", GONE_SECONDS):
            expect_free(cluster, list(range(8)) + [12])
        if not has_controller:
            assert survivor.run("SELECT IS_FREE_LOCK('of the dying')") == ((0,),), "the named lock went without metad"
            cluster.tool("start", "meta1")
        with timing.within("the named lock comes free", GONE_SECONDS if has_controller else 15):
            assert waiter.await_result(30) == ((1,),), "the named lock is still held"
        waiter.run("SELECT RELEASE_ALL_LOCKS()")
        cluster.tool("start", "sql2")
    assert survivor.run("SELECT SUM(value), MAX(value) FROM t") == ((2, 2),), "something of the dead is left"
