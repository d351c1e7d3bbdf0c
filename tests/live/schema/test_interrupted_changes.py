"""Tests schema changes that meet an obstacle: an outage of the controller (V11), a write that violates the new
definition (V12), a locked row, a rollback beside a running query, or a deadlock."""
import time

import pytest

from live import Cluster, wait_until
from test_metadata_locks import WAITING, Session, pool

pytestmark = pytest.mark.real_timeouts

DUPLICATE, TIMEOUT, INTERRUPTED, NO_PARENT, NAMED_LOCK_DEADLOCK, CHECK_VIOLATED = 1062, 1205, 1317, 1452, 3058, 3819
ROWS = 20000
OUTAGE_S = 12  # Longer than the 10 s for which an ordinary request waits for the controller.
GATE = "GET_LOCK(CONCAT('arrived', CONNECTION_ID()), 0) AND GET_LOCK('gate', 600) AND RELEASE_LOCK('gate')"
NEW_KEY = "ADD FOREIGN KEY (b) REFERENCES p (id)"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        yield cluster


@pytest.fixture
def connect(cluster, ports):
    """Returns a function that opens sessions, on the two SQL daemons in turn, in a new database."""
    cluster.mysql("DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; CREATE TABLE p (id INT PRIMARY KEY);"
                  "INSERT INTO p VALUES (1), (2)")
    sessions = []

    def connect():
        sessions.append(Session(ports[len(sessions) % 2]))
        return sessions[-1]

    yield connect
    for session in sessions:
        session.connection.close()


def create(session, name, count=3, key="id INT PRIMARY KEY"):
    session.do(f"CREATE TABLE {name} ({key}, a INT, b INT)",
               f"INSERT INTO {name} VALUES " + ", ".join(f"({i}, {i}, 1)" for i in range(1, count + 1)))


def definition(session, table):
    return session.rows(f"SHOW CREATE TABLE {table}")[0][1]


def start_at_gate(watcher, session, sql):
    """Starts a statement that contains GATE, and returns when it waits there. `watcher` holds the gate."""
    running = session.start(sql)
    assert wait_until(lambda: watcher.rows(f"SELECT IS_USED_LOCK('arrived{session.id}')")[0][0])
    return running


# ---- outages of the controller ----

JOBS = {"once": (f"ALTER TABLE once ADD UNIQUE u (a), {NEW_KEY}", "UNIQUE KEY"),
        "checked": (f"ALTER TABLE checked ADD CHECK (a > 0), {NEW_KEY}", "CHECK"),
        "rebuilt": (f"ALTER TABLE rebuilt MODIFY a BIGINT, {NEW_KEY}, LOCK = NONE", "bigint"),
        "copied": (f"ALTER TABLE copied MODIFY a BIGINT, {NEW_KEY}, ALGORITHM = COPY", "bigint"),
        "killed": (f"ALTER TABLE killed MODIFY a BIGINT, {NEW_KEY}, ALGORITHM = COPY", None)}


@pytest.mark.parametrize("begin, end", [("kill", "start"), ("pause", "resume")])
def test_every_job_ends_after_a_long_outage_of_the_controller(cluster, connect, begin, end):
    """A DELETE on the parent keeps the jobs waiting in the controller, because it does not know their foreign keys.
    One CREATE TABLE .. SELECT is instead filling its table when the outage begins."""
    watcher, deleter, filler, creator = connect(), connect(), connect(), connect()
    for table in ["source", *JOBS]:
        create(watcher, table)
    watcher.do("DO GET_LOCK('gate', 0)")
    running = {"delete": start_at_gate(watcher, deleter, f"DELETE FROM p WHERE id = 2 AND NOT ({GATE})"),
               "filled": start_at_gate(watcher, filler, f"CREATE TABLE filled SELECT * FROM source WHERE id > 1 OR {GATE}"),
               "child": creator.start("CREATE TABLE child (FOREIGN KEY (b) REFERENCES p (id)) SELECT * FROM source")}
    watcher.await_state(creator, WAITING)
    changers = {table: connect() for table in JOBS}
    running |= {table: changers[table].start(sql) for table, (sql, _) in JOBS.items()}
    begun = "SELECT COUNT(DISTINCT object_name) FROM performance_schema.metadata_locks " \
            "WHERE lock_type = 'SHARED_UPGRADABLE' AND object_name <> 'p'"
    assert wait_until(lambda: watcher.rows(begun) == [(len(JOBS),)])
    for changer in changers.values():
        watcher.await_state(changer, WAITING)
    cluster.tool(begin, "meta1")
    try:
        watcher.do("DO RELEASE_LOCK('gate')", f"KILL QUERY {changers['killed'].id}")
        time.sleep(OUTAGE_S)
    finally:
        cluster.tool(end, "meta1")
    assert {name: future.result() for name, future in running.items()} == dict.fromkeys(running) | {"killed": INTERRUPTED}
    watcher.do("SET lock_wait_timeout = 20")
    for table, (_, added) in JOBS.items():
        assert added in definition(watcher, table) if added else "bigint" not in definition(watcher, table)
    for table in ["filled", "child", *JOBS]:
        watcher.do(f"INSERT INTO {table} VALUES (4, 4, 1)", f"ALTER TABLE {table} ADD z INT")
        assert watcher.rows(f"SELECT COUNT(*) FROM {table}") == [(4,)]
    watcher.do("FLUSH TABLES WITH READ LOCK", "UNLOCK TABLES")


def test_create_select_survives_restarts_of_the_controller(cluster, connect):
    watcher, is_over = connect(), []
    create(watcher, "source", 200)

    def create_often(session, name):
        while not is_over:
            session.do(f"CREATE TABLE {name} (UNIQUE (a), FOREIGN KEY (b) REFERENCES p (id)) SELECT * FROM source")
            assert session.rows(f"SELECT COUNT(*) FROM {name}") == [(200,)]
            session.do(f"DROP TABLE {name}")

    creators = [pool.submit(create_often, connect(), f"made{i}") for i in range(3)]
    try:
        for i in range(8):
            time.sleep(0.1 + 0.03 * i)
            cluster.tool("kill", "meta1")
            cluster.tool("start", "meta1")
    finally:
        is_over.append(True)
    for creator in creators:
        creator.result()
    watcher.do("SET lock_wait_timeout = 20", "FLUSH TABLES WITH READ LOCK", "UNLOCK TABLES")


# ---- locked rows ----

def stop_at_last_row(watcher, changer, holder, sql, *preparation):
    """Starts the ALTER TABLE on a new table `t`, and makes its backfill wait for the last row. The row can be locked
    only after the ALTER has begun, so a backfill that was faster is tried again."""
    copied = f"SELECT work_completed FROM performance_schema.events_stages_current WHERE thread_id = {changer.id}"
    skipped_rows = ROWS if "UNIQUE" in sql else 0  # The shards fill a new index first.
    for _ in range(10):
        watcher.do("DROP TABLE IF EXISTS t")
        create(watcher, "t", ROWS)
        watcher.do(*preparation)
        changing = pool.submit(changer.do, sql)
        while not changing.done() and not any((done or 0) > skipped_rows for done, in watcher.rows(copied)):
            pass
        holder.do("BEGIN", f"SELECT * FROM t WHERE id = {ROWS} FOR UPDATE")
        assert wait_until(lambda: changing.done() or watcher.state_of(changer) in ("Waiting for row lock", WAITING))
        if not changing.done() and watcher.state_of(changer) != WAITING:
            return changing
        holder.do("ROLLBACK")
        changing.exception()
    pytest.fail("the backfill never waits for the row")


def error_of(changing):
    error = changing.exception()
    return error and error.args[0]


@pytest.mark.parametrize("change", ["ADD UNIQUE u (a)", "MODIFY a BIGINT"])
@pytest.mark.parametrize("error", [TIMEOUT, INTERRUPTED])
def test_the_wait_of_a_backfill_for_a_row_can_end(connect, change, error):
    watcher, changer, holder = connect(), connect(), connect()
    if error == TIMEOUT:
        changer.do("SET lock_wait_timeout = 3")
    changing = stop_at_last_row(watcher, changer, holder, f"ALTER TABLE t {change}")
    if error == INTERRUPTED:
        watcher.do(f"KILL QUERY {changer.id}")
    assert error_of(changing) == error
    assert "UNIQUE" not in definition(watcher, "t") and "bigint" not in definition(watcher, "t")
    watcher.do("INSERT INTO t VALUES (0, 1, 1)", "DELETE FROM t WHERE id = 0")
    holder.do("COMMIT")
    watcher.do(f"ALTER TABLE t {change}")


# ---- writes that violate the new definition ----

def test_a_duplicate_fails_the_alter_and_not_the_write(connect):
    watcher, changer, holder = connect(), connect(), connect()
    changing = stop_at_last_row(watcher, changer, holder, "ALTER TABLE t ADD UNIQUE u (a)")
    watcher.do("INSERT INTO t VALUES (-1, 7, 1)", "UPDATE t SET a = 7 WHERE id = 1", "REPLACE INTO t VALUES (-2, 7, 1)",
               "INSERT IGNORE INTO t VALUES (-3, 7, 1)", "INSERT INTO t VALUES (-4, 7, 1) ON DUPLICATE KEY UPDATE b = 2",
               "INSERT INTO t VALUES (-5, -5, 1), (-6, -5, 1)", "DELETE FROM t WHERE id = -6")
    holder.do("COMMIT")
    assert changing.exception().args == (DUPLICATE, "Duplicate entry '7' for key 't.u'")
    assert watcher.rows("SELECT COUNT(*), SUM(b) FROM t WHERE a = 7") == [(6, 6)]
    assert "UNIQUE" not in definition(watcher, "t")


@pytest.mark.parametrize("repair", ["DELETE FROM t WHERE id = 7", "DELETE FROM t WHERE id = -1", "ROLLBACK"])
def test_a_duplicate_that_is_gone_again_leaves_a_complete_index(connect, repair):
    watcher, changer, holder = connect(), connect(), connect()
    changing = stop_at_last_row(watcher, changer, holder, "ALTER TABLE t ADD UNIQUE u (a)")
    watcher.do("BEGIN", "INSERT INTO t VALUES (-1, 7, 1), (-2, -2, 1)", repair, "COMMIT")
    holder.do("COMMIT")
    assert error_of(changing) is None
    assert watcher.error("INSERT INTO t VALUES (0, 7, 1)") == DUPLICATE
    assert watcher.error("INSERT INTO t VALUES (0, -2, 1)") == (None if repair == "ROLLBACK" else DUPLICATE)


@pytest.mark.parametrize("write, error", [("DELETE FROM t", None), ("UPDATE t SET id = id + 1", DUPLICATE)])
def test_a_write_of_the_second_of_two_equal_rows_does_not_mislead_the_backfill(connect, write, error):
    watcher, changer, holder = connect(), connect(), connect()
    changing = stop_at_last_row(watcher, changer, holder, "ALTER TABLE t ADD UNIQUE u (a)",
                                f"UPDATE t SET a = 7 WHERE id = {ROWS}")
    holder.do(f"{write} WHERE id = {ROWS}", "COMMIT")
    assert error_of(changing) == error
    assert watcher.error("INSERT INTO t VALUES (0, 7, 1)") == (None if error else DUPLICATE)


def start_validation(watcher, changer, holder, changes):
    """Starts an ALTER TABLE whose constraints are unvalidated until `holder`, a writer of the new parent, commits."""
    holder.do("BEGIN", "INSERT INTO p VALUES (3)")
    changing = changer.start(f"ALTER TABLE t {changes}")
    parent = "SELECT 1 FROM performance_schema.metadata_locks WHERE object_name = 'p' AND lock_type = 'SHARED_UPGRADABLE'"
    assert wait_until(lambda: watcher.rows(parent))
    watcher.await_state(changer, WAITING)
    return changing


def start_last_lock(watcher, changer, holder, writer, changes):
    """Like start_validation, but the ALTER has validated the rows, and waits for the open transaction of `writer`."""
    changing = start_validation(watcher, changer, holder, changes)
    writer.do("BEGIN", "SELECT * FROM t")
    holder.do("COMMIT")
    pending = "SELECT 1 FROM performance_schema.metadata_locks WHERE object_name = 't' AND lock_status = 'PENDING'"
    assert wait_until(lambda: watcher.rows(pending))
    return changing


@pytest.mark.parametrize("write, error", [
    ("INSERT INTO t VALUES (4, 1, 1)", DUPLICATE),
    ("INSERT INTO t VALUES (4, -4, 1)", CHECK_VIOLATED),
    ("UPDATE IGNORE t SET a = -1 WHERE id = 1", CHECK_VIOLATED),
    ("UPDATE t SET a = 9 WHERE id = 1", 1365),  # The condition divides by zero.
    ("INSERT INTO t VALUES (4, 4, 9)", NO_PARENT),
    ("INSERT IGNORE INTO t VALUES (4, 4, 9)", NO_PARENT),
    ("DELETE FROM p WHERE id = 1", NO_PARENT),
    ("UPDATE IGNORE p SET id = 9 WHERE id = 1", NO_PARENT),
])
@pytest.mark.parametrize("end", ["COMMIT", "ROLLBACK"])
def test_a_violation_after_the_validation_fails_the_alter_if_it_commits(connect, write, error, end):
    watcher, changer, holder, writer = connect(), connect(), connect(), connect()
    create(watcher, "t")
    changing = start_last_lock(watcher, changer, holder, writer,
                               f"ADD UNIQUE (a), ADD CHECK (a > 0 AND 1 / (a - 9) <> 0), {NEW_KEY} ON DELETE CASCADE")
    assert writer.connection.query(write) == 1
    writer.do(end)
    assert changing.result() == (error if end == "COMMIT" else None)
    assert ("CONSTRAINT" in definition(watcher, "t")) == (end == "ROLLBACK")
    assert watcher.rows("SELECT COUNT(*) FROM t WHERE id < 4") == [(3,)]


# ---- rollbacks ----

@pytest.mark.parametrize("key", ["id INT PRIMARY KEY", "id INT"])
def test_the_rollback_of_an_index_on_a_new_column_ends_no_query(connect, key):
    """Each query stops halfway, and goes on only after the next one has begun. A step of the rollback waits for older
    queries, so every step happens in the middle of one."""
    watcher, changer, holder = connect(), connect(), connect()
    create(watcher, "t", ROWS, key)
    before = definition(watcher, "t")
    change = f"ADD z INT DEFAULT 5, ADD KEY (z), {NEW_KEY}"

    def start_query(number):
        gate = GATE.replace("'gate'", f"'gate{number}'")
        watcher.do(f"DO GET_LOCK('gate{number}', 0)")
        return start_at_gate(watcher, connect(), f"SELECT id FROM t UNION ALL SELECT 0 WHERE {gate} UNION ALL SELECT a FROM t")

    changing = start_validation(watcher, changer, holder, change)
    query = start_query(0)
    watcher.do(f"KILL QUERY {changer.id}")
    assert changing.result() == INTERRUPTED
    holder.do("COMMIT")
    for number in range(5):
        following = start_query(number + 1) if number < 4 else None
        watcher.do(f"DO RELEASE_LOCK('gate{number}')")
        assert query.result() is None
        time.sleep(0.2)  # The next step takes milliseconds. A slower one only makes this test miss it.
        query = following
    assert definition(watcher, "t") == before
    history = "SELECT COUNT(*) FROM mysql.tessera_dictionary_history"
    count = watcher.rows(history)[0][0]
    watcher.do("INSERT INTO t VALUES (0, 0, 1)", f"ALTER TABLE t {change}, ALGORITHM = INPLACE")
    assert watcher.rows("SELECT COUNT(*) FROM t FORCE INDEX (z) WHERE z = 5") == [(ROWS + 1,)]
    assert watcher.rows(history) == [(count + 1,)]


# ---- deadlocks ----

CHILD = "CREATE TABLE child (id INT PRIMARY KEY, b INT, FOREIGN KEY (b) REFERENCES p (id))"


@pytest.mark.parametrize("sql", [CHILD, CHILD + " SELECT 1 AS id, 1 AS b"])
def test_a_new_child_that_waits_for_a_statement_on_its_parent_is_in_the_graph(connect, sql):
    creator, deleter = connect(), connect()
    creator.do("DO GET_LOCK('gate', 0)")
    deleting = start_at_gate(creator, deleter, f"DELETE FROM p WHERE id = 2 AND {GATE}")
    creating = creator.start(sql)
    assert (deleting.result(), creating.result()) == (NAMED_LOCK_DEADLOCK, None)


def test_a_new_child_that_waits_for_a_change_of_its_parent_is_in_the_graph(connect):
    creator, changer, holder, watcher = connect(), connect(), connect(), connect()
    create(watcher, "t")
    changing = start_validation(watcher, changer, holder, NEW_KEY)
    creator.do("DO GET_LOCK('gate', 0)")
    named = holder.start("DO GET_LOCK('gate', 600)")
    creating = creator.start("CREATE TABLE child (b INT, FOREIGN KEY (b) REFERENCES t (id))")
    assert named.result() == NAMED_LOCK_DEADLOCK
    holder.do("COMMIT")
    assert (changing.result(), creating.result()) == (None, None)


def test_a_new_child_does_not_wait_for_earlier_statements_of_a_transaction(connect):
    creator, writer, deleter, watcher = connect(), connect(), connect(), connect()
    watcher.do("DO GET_LOCK('gate', 0)")
    creator.do("DO GET_LOCK('name', 0)")
    writer.do("BEGIN", "DELETE FROM p WHERE id = 1")
    deleting = start_at_gate(watcher, deleter, f"DELETE FROM p WHERE id = 2 AND {GATE}")
    creating = creator.start(CHILD)
    watcher.await_state(creator, WAITING)
    assert writer.rows("SELECT GET_LOCK('name', 1)") == [(0,)]
    watcher.do("DO RELEASE_LOCK('gate')")
    assert (deleting.result(), creating.result()) == (None, None)
