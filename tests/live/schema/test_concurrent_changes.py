"""Tests that schema changes wait only for the users of their own tables (V3), and that concurrent
changes of related tables leave a consistent dictionary."""
import pytest

from live import Cluster, wait_until
from test_metadata_locks import Session

ROUNDS = 15
GATE = "GET_LOCK('arrived', 0) AND GET_LOCK('gate', 60)"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        yield cluster


@pytest.fixture
def sessions(cluster, ports):
    """Returns four sessions that alternate between the SQL daemons, in an empty database."""
    cluster.mysql("DROP DATABASE IF EXISTS d; CREATE DATABASE d")
    sessions = [Session(ports[i % 2]) for i in range(4)]
    yield sessions
    for session in sessions:
        session.connection.close()


def start_blocked(session, holder, sql):
    """Starts a statement with GATE, which runs until `holder` releases the named lock `gate`."""
    holder.do("DO GET_LOCK('gate', 60)")
    running = session.start(sql, "DO RELEASE_ALL_LOCKS()")
    assert wait_until(lambda: holder.rows("SELECT IS_USED_LOCK('arrived')")[0][0])
    return running


def race(sessions, *statements):
    """Runs the statements at once, and returns their error numbers, with 0 for success."""
    running = [session.start(sql) for session, sql in zip(sessions, statements)]
    return [statement.result() or 0 for statement in running]


def test_a_running_statement_and_a_waiting_job_delay_no_other_table(sessions):
    deleter, creator, other, holder = sessions
    other.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1)",
             "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)", "INSERT INTO t VALUES (1, 1, 1)")
    deleting = start_blocked(deleter, holder, f"DELETE FROM p WHERE {GATE}")
    creating = creator.start("CREATE TABLE c (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id))")
    assert wait_until(lambda: other.rows("SHOW TABLES LIKE 'c'"))
    other.do("ALTER TABLE t ADD UNIQUE (a)", "ALTER TABLE t ADD CHECK (b > 0)", "ALTER TABLE t MODIFY a BIGINT",
             "CREATE TABLE u (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id))", "TRUNCATE TABLE u",
             "RENAME TABLE u TO v", "CREATE VIEW w AS SELECT 1", "LOCK TABLES t WRITE", "UNLOCK TABLES",
             "DROP TABLE v, t", "CREATE DATABASE e", "DROP DATABASE e")
    assert not creating.done() and not deleting.done()
    holder.do("DO RELEASE_ALL_LOCKS()")
    assert (deleting.result(), creating.result()) == (None, None)


def test_a_reader_of_the_parent_does_not_delay_a_change_of_the_child(sessions):
    reader, other, _, holder = sessions
    other.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1)",
             "CREATE TABLE c (id INT PRIMARY KEY, a INT, FOREIGN KEY (id) REFERENCES p (id))")
    reading = start_blocked(reader, holder, f"SELECT {GATE} FROM p")
    other.do("ALTER TABLE c ADD UNIQUE (a)")
    assert not reading.done()
    holder.do("DO RELEASE_ALL_LOCKS()")
    assert reading.result() is None


@pytest.mark.parametrize("sql", ["LOCK TABLES c READ", "DROP TABLE c", "RENAME TABLE q TO r", "DROP DATABASE d",
                                 "FLUSH TABLES WITH READ LOCK"])
def test_a_statement_that_overlaps_a_job_waits_for_it(sessions, sql):
    deleter, creator, other, holder = sessions
    other.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1)", "CREATE TABLE q (id INT PRIMARY KEY)",
             "SET lock_wait_timeout = 1")
    deleting = start_blocked(deleter, holder, f"DELETE FROM p WHERE {GATE}")
    creating = creator.start("CREATE TABLE c (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES p (id), "
                             "FOREIGN KEY (id) REFERENCES q (id))")
    assert wait_until(lambda: other.rows("SHOW TABLES LIKE 'c'"))
    assert other.error(sql) == 1205
    holder.do("DO RELEASE_ALL_LOCKS()")
    assert (deleting.result(), creating.result()) == (None, None)
    other.do("SET lock_wait_timeout = 60", sql, "UNLOCK TABLES")


def test_a_name_goes_to_one_of_several_statements(sessions):
    for i in range(ROUNDS):
        assert sorted(race(sessions, f"CREATE TABLE t{i} (a INT)", f"CREATE TABLE t{i} (b INT)",
                           f"CREATE VIEW t{i} AS SELECT 1")) == [0, 1050, 1050]
        assert sorted(race(sessions, *(f"CREATE TABLE u{i}_{j} (a INT, CONSTRAINT c{i} CHECK (a > 0))"
                                       for j in range(3)))) == [0, 3822, 3822]


def test_a_parent_is_not_dropped_under_its_new_child(sessions):
    for i in range(ROUNDS):
        sessions[0].do(f"CREATE TABLE p{i} (id INT PRIMARY KEY)")
        errors = race(sessions, f"DROP TABLE p{i}", f"CREATE TABLE c{i} (a INT, FOREIGN KEY (a) REFERENCES p{i} (id))")
        assert errors in ([0, 1824], [3730, 0])


def test_a_child_keeps_the_new_names_of_its_parent(sessions):
    sessions[0].do("CREATE TABLE p0 (k0 INT PRIMARY KEY)",
                   "CREATE TABLE c (id INT PRIMARY KEY, a INT, FOREIGN KEY (id) REFERENCES p0 (k0))")
    for i in range(ROUNDS):
        assert race(sessions, f"ALTER TABLE p{i} RENAME COLUMN k{i} TO k{i + 1}", "ALTER TABLE c ADD UNIQUE (a)") == [0, 0]
        assert race(sessions, f"RENAME TABLE p{i} TO p{i + 1}", "ALTER TABLE c DROP INDEX a") == [0, 0]
        assert sessions[2].rows("SELECT referenced_table_name, referenced_column_name "
                                "FROM information_schema.key_column_usage WHERE table_schema = 'd' "
                                "AND referenced_table_name IS NOT NULL") == [(f"p{i + 1}", f"k{i + 1}")]
