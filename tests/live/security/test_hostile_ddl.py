"""Tests that the schema changes and table locks of one account, `tenant`, neither slow nor block the
statements of another one, `victim`. Work is measured as processor time of the daemons."""
import concurrent.futures

import pymysql
import pytest

from live import Cluster, cpu_seconds, wait_until

WAITING = "Waiting for table metadata lock"
ER_LOCK_WAIT_TIMEOUT, ER_USER_LIMIT_REACHED, ER_QUERY_INTERRUPTED = 1205, 1226, 1317
pool = concurrent.futures.ThreadPoolExecutor(40)


class Session:
    def __init__(self, port, user):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, autocommit=True, read_timeout=120,
                                          database=None if user == "root" else user)
        self.id = self.connection.thread_id()

    def do(self, *statements):
        """Returns the rows of the last statement."""
        with self.connection.cursor() as cursor:
            for sql in statements:
                cursor.execute(sql)
            return cursor.fetchall()

    def error(self, *statements):
        """Returns the number of the first error, or None."""
        try:
            self.do(*statements)
        except pymysql.err.Error as error:
            return error.args[0]
        return None

    def start(self, *statements):
        return pool.submit(self.error, *statements)

    def await_count(self, count, condition):
        sql = f"SELECT COUNT(*) FROM information_schema.processlist WHERE {condition}"
        assert wait_until(lambda: self.do(sql)[0][0] == count, 100), self.do("SHOW PROCESSLIST")


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        for name in ("tenant", "victim"):
            cluster.mysql(f"CREATE USER {name}; GRANT ALL ON {name}.* TO {name}")
        yield cluster


@pytest.fixture
def connect(cluster, ports):
    """Returns a function that opens sessions, on each SQL daemon in turn. The databases are empty."""
    sessions = []

    def connect(user):
        sessions.append(Session(ports[len(sessions) % 2], user))
        return sessions[-1]

    root = Session(ports[0], "root")
    root.do("CREATE DATABASE tenant", "CREATE DATABASE victim")
    yield connect
    for session in sessions:
        root.error(f"KILL {session.id}")
    root.do("DROP DATABASE tenant", "DROP DATABASE victim")


def cost(cluster, prefix, session, statements):
    """Returns the processor time that the daemons with this name prefix spend on the statements."""
    pids = [cluster.pid(node) for node in cluster.nodes() if node.startswith(prefix)]
    before = sum(map(cpu_seconds, pids))
    session.do(*statements)
    return sum(map(cpu_seconds, pids)) - before


def is_similar(seconds, baseline):
    return seconds < 3 * baseline + 0.1


def checks(count):
    return ", ".join(f"CHECK (a > {i})" for i in range(count))


def occupy_parent(connect):
    """Creates the tenant's table p, and keeps every job that creates a child of it from ending."""
    session = connect("tenant")
    session.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1)")
    session.start("DELETE FROM p WHERE GET_LOCK('arrived', 0) AND SLEEP(1000)")
    watcher = connect("tenant")
    assert wait_until(lambda: watcher.do("SELECT IS_USED_LOCK('arrived')")[0][0])


MIGRATIONS = ["CREATE TABLE m (a INT)", "ALTER TABLE m ADD b INT", "RENAME TABLE m TO n", "DROP TABLE n"] * 5


def test_the_names_in_table_locks_do_not_slow_other_statements(cluster, connect):
    victim = connect("victim")
    victim.do("CREATE TABLE t (id INT PRIMARY KEY)")
    connect("tenant").do("CREATE TABLE t (id INT PRIMARY KEY)")
    queries = ["SELECT * FROM t WHERE id = 1"] * 500
    baseline = cost(cluster, "sql", victim, queries)
    for _ in range(4):
        connect("tenant").do("LOCK TABLES " + ", ".join(f"t a{i} READ" for i in range(30000)))
    assert is_similar(cost(cluster, "sql", victim, queries), baseline)


def test_a_large_table_lock_is_charged_to_its_account(connect):
    root, tenant = connect("root"), connect("tenant")
    names = [f"{i}{'€' * 63}" for i in range(8)]
    tenant.do(*(f"CREATE TABLE `{name}` (a INT)" for name in names))
    lock_all = "LOCK TABLES " + ", ".join(f"`{name}` READ" for name in names)
    tenant.do(lock_all, "UNLOCK TABLES")
    root.do("SET GLOBAL tessera_account_max_dictionary_bytes = 4096")
    try:
        assert tenant.error(lock_all) == ER_USER_LIMIT_REACHED
        tenant.do(f"LOCK TABLES `{names[0]}` READ", "UNLOCK TABLES", "DROP TABLE " + ", ".join(f"`{name}`" for name in names))
    finally:
        root.do("SET GLOBAL tessera_account_max_dictionary_bytes = DEFAULT")


def test_large_waiting_requests_do_not_slow_the_controller(cluster, connect):
    victim, tenant = connect("victim"), connect("tenant")
    baseline = cost(cluster, "meta", victim, MIGRATIONS)
    tenant.do(f"CREATE TABLE big (a INT, {checks(4000)})")
    occupy_parent(connect)
    connect("tenant").start("CREATE TABLE c (id INT, FOREIGN KEY (id) REFERENCES p (id))")
    assert wait_until(lambda: tenant.do("SHOW TABLES LIKE 'c'"))
    for _ in range(5):
        connect("tenant").start("RENAME TABLE big TO c")
    # A statement releases its table lock when it begins to wait in the controller's queue.
    tenant.await_count(6, f"state = '{WAITING}'")
    assert wait_until(lambda: not tenant.do("SELECT 1 FROM performance_schema.metadata_locks WHERE object_name = 'big'"))
    assert is_similar(cost(cluster, "meta", victim, MIGRATIONS), baseline)


def test_large_child_tables_do_not_slow_other_renames(cluster, connect):
    victim, tenant = connect("victim"), connect("tenant")
    victim.do("CREATE TABLE t (a INT)")
    renames = ["RENAME TABLE t TO u", "RENAME TABLE u TO t"] * 20
    baseline = cost(cluster, "meta", victim, renames)
    members = ", ".join(f"'{i}'" for i in range(1000))
    columns = ", ".join(f"e{i} ENUM({members})" for i in range(100))
    tenant.do("CREATE TABLE p (id INT PRIMARY KEY)",
              *(f"CREATE TABLE c{i} (id INT, {columns}, FOREIGN KEY (id) REFERENCES p (id))" for i in range(3)))
    assert is_similar(cost(cluster, "meta", victim, renames), baseline)


@pytest.mark.parametrize("sql", [
    "RENAME TABLE " + ", ".join(f"t TO u{i}" for i in range(40000)),
    "ALTER TABLE t " + ", ".join(["ALTER CHECK t_chk_2000 ENFORCED"] * 15000),
], ids=["rename", "alter"])
def test_a_statement_with_many_parts_lets_others_run(cluster, connect, sql):
    tenant, holder, victim = connect("tenant"), connect("victim"), connect("victim")
    tenant.do(f"CREATE TABLE t (a INT, {checks(2000)})")
    holder.do("CREATE TABLE t (a INT)", "LOCK TABLES t READ")
    unit = cost(cluster, "sql", tenant, ["DO " + ", ".join(["1 + 1"] * 40000)])
    running = tenant.start(sql)
    pid = cluster.pid("sql1")
    used = cpu_seconds(pid)
    while not running.done():
        victim.do("DO 1")
        before, used = used, cpu_seconds(pid)
        assert is_similar(used - before, unit)


def test_an_account_keeps_to_its_share_of_jobs_after_a_restart_of_the_controller(cluster, connect):
    root, victim = connect("root"), connect("victim")
    occupy_parent(connect)
    creators = [connect("tenant") for _ in range(33)]
    for i, session in enumerate(creators[:32]):
        session.start(f"CREATE TABLE c{i} (id INT, FOREIGN KEY (id) REFERENCES p (id))")
    assert wait_until(lambda: len(creators[32].do("SHOW TABLES LIKE 'c%'")) == 32)
    # The jobs outlast their sessions, so no repeated request tells the next controller their owner.
    root.do(*(f"KILL {session.id}" for session in creators[:32]))
    root.await_count(0, "info LIKE 'CREATE TABLE c%'")
    cluster.tool("kill", "meta1")
    cluster.tool("start", "meta1")
    victim.do("CREATE TABLE t (a INT)")
    assert creators[32].error("SET lock_wait_timeout = 1", "CREATE TABLE t (a INT)") == ER_LOCK_WAIT_TIMEOUT


def test_waiting_jobs_with_large_definitions_leave_room_for_other_accounts(connect):
    victim, tenant = connect("victim"), connect("tenant")
    occupy_parent(connect)
    columns = f"s TEXT, CHECK (s <> '{'x' * 3_100_000}')"
    for i in range(11):
        connect("tenant").start(f"CREATE TABLE c{i} (id INT, {columns}, FOREIGN KEY (id) REFERENCES p (id))")
    assert wait_until(lambda: len(tenant.do("SHOW TABLES LIKE 'c%'")) == 11, 100)
    victim.do("SET lock_wait_timeout = 30", f"CREATE TABLE t ({columns})")


def test_a_table_that_cannot_be_deleted_yet_does_not_keep_others_in_memory(connect):
    root, victim = connect("root"), connect("victim")
    reader, changer, writer = (connect("tenant") for _ in range(3))
    drops = "SELECT COUNT(*) FROM mysql.tessera_dictionary WHERE name LIKE 'drop/%'"
    reader.do("CREATE TABLE p (id INT PRIMARY KEY)", "INSERT INTO p VALUES (1)", "CREATE TABLE t (id INT PRIMARY KEY, a INT)",
              "BEGIN", "SELECT * FROM p")
    # The rebuild waits for the reader of the parent, while writers already maintain the new table.
    changed = changer.start("ALTER TABLE t MODIFY a BIGINT, ADD FOREIGN KEY (id) REFERENCES p (id)")
    assert wait_until(lambda: root.do("SELECT 1 FROM performance_schema.metadata_locks "
                                      "WHERE object_name = 'p' AND lock_status = 'PENDING'"))
    writer.do("BEGIN", "INSERT INTO t VALUES (1, 1)")
    root.do(f"KILL QUERY {changer.id}")
    assert changed.result() == ER_QUERY_INTERRUPTED
    victim.do("CREATE TABLE t (a INT)", "DROP TABLE t")
    root.do("PURGE HISTORY")
    assert wait_until(lambda: root.do(drops) == ((1,),))
    writer.do("COMMIT")
    assert wait_until(lambda: root.do(drops) == ((0,),))
