"""Tests that one account can exhaust only its own share of each shared resource, on two SQL
daemons.

Each test checks that the account gets a clear error, that another account is still served quickly
and can use the same resource, and that root can log in, see the use and end it
(docs/operating/resource-limits.md). test_account_memory.py tries more ways to take memory.
"""
import contextlib
import os
import select
import socket
import statistics
import time

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from timing import JUDGES_TIMES

CON_COUNT_ERROR, USER_LIMIT_REACHED, XAER_NOTA = 1040, 1226, 1397
RESERVED_CONNECTIONS = 8
LATENCY_S_MAX = 0.1


class Tenants:
    """The cluster with the accounts `greedy` and `modest`, each of which has a database of its own."""

    def __init__(self, cluster):
        self.cluster, self.open = cluster, []
        self.ports = cluster.sql_ports()
        self.root = self.log_in("root")
        for name in ("greedy", "modest"):
            for sql in ("CREATE DATABASE {0}", "CREATE USER {0}", "GRANT ALL ON {0}.* TO {0}",
                        "CREATE TABLE {0}.t (id INT PRIMARY KEY, n INT)", "INSERT INTO {0}.t VALUES (1, 0)"):
                run(self.root, sql.format(name))

    def log_in(self, user, daemon=0):
        return pymysql.connect(host="127.0.0.1", port=self.ports[daemon], user=user, autocommit=True,
                               database=None if user == "root" else user, read_timeout=60)

    def connect(self, user, daemon=0):
        """The connection is closed at the end of the case."""
        self.open.append(self.log_in(user, daemon))
        return self.open[-1]

    def close_all(self):
        while self.open:
            with contextlib.suppress(pymysql.Error):
                self.open.pop().close()
        wait_until(lambda: len(run(self.root, "SHOW PROCESSLIST")) == 1)

    def restart(self):
        self.cluster.restart()
        self.root = self.log_in("root")

    def use(self, resource, user="greedy", viewer=None):
        rows = run(viewer or self.root, "SELECT CURRENT_USE FROM information_schema.ACCOUNT_RESOURCE_USAGE "
                                        f"WHERE USER = '{user}' AND RESOURCE = '{resource}'")
        return rows[0][0] if rows else 0

    def expect_use(self, resource, wanted, viewer=None):
        assert wait_until(lambda: self.use(resource, viewer=viewer) == wanted), \
            f"greedy uses {self.use(resource, viewer=viewer)} {resource}, not {wanted}"

    @contextlib.contextmanager
    def variable(self, name, value):
        run(self.root, f"SET PERSIST {name} = {value}")
        try:
            yield
        finally:
            run(self.root, f"RESET PERSIST {name}")
            run(self.root, f"SET GLOBAL {name} = DEFAULT")
            self.close_all()

    def share(self, resource, value):
        return self.variable(f"tessera_account_max_{resource}", value)

    def kill_greedy(self, resource):
        """A new session of root, at the other daemon, sees the use and ends it."""
        root = self.connect("root", 1)
        assert self.use(resource, viewer=root) > 0, f"root sees no use of {resource}"
        for (number,) in run(root, "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'greedy'"):
            error_of(root, f"KILL {number}")
        self.expect_use(resource, 0, root)


@pytest.fixture(scope="module")
def tenants():
    with Cluster("--sql", "2") as cluster:
        yield Tenants(cluster)


@pytest.fixture
def full_tenants():
    """A cluster of its own, in which `greedy` has used up its shares of XA branches and of the dictionary."""
    with Cluster("--sql", "2") as cluster:
        tenants = Tenants(cluster)
        fill_lasting_shares(tenants)
        yield tenants


def expect_refusal(resource, action, *arguments):
    try:
        action(*arguments)
    except pymysql.Error as error:
        assert error.args[0] == USER_LIMIT_REACHED and resource in error.args[1], f"the refusal is {error}"
        return
    raise AssertionError(f"{resource} was not refused")


def repeat(connection, template, count):
    for number in range(count):
        run(connection, template.format(number))


def expect_service(tenants):
    """Checks that `modest` is served quickly. It takes the best median of several rounds, because
    single statements can be slow."""
    def median_s(connection):
        times = []
        for _ in range(5):
            start = time.monotonic()
            run(connection, "UPDATE t SET n = n + 1 WHERE id = 1")
            times.append(time.monotonic() - start)
        return statistics.median(times)

    for daemon in (0, 1):
        with tenants.log_in("modest", daemon) as modest:
            assert any(median_s(modest) < LATENCY_S_MAX or not JUDGES_TIMES for _ in range(10)), "modest has to wait"


def test_connections(tenants):
    with tenants.share("connections", 6):
        for number in range(6):
            tenants.connect("greedy", number % 2)
        for daemon in (0, 1):
            expect_refusal("connections", tenants.connect, "greedy", daemon)
        tenants.expect_use("connections", 6)
        assert tenants.use("connections", viewer=tenants.connect("modest")) == 0, "modest sees the use of greedy"
        expect_service(tenants)
        tenants.kill_greedy("connections")
        tenants.connect("greedy")


def login_error(tenants, user):
    try:
        tenants.open.append(pymysql.connect(host="127.0.0.1", port=tenants.ports[0], user=user, read_timeout=60))
    except pymysql.Error as error:
        return error.args[0]
    return None


def test_administrators_have_reserved_connections(tenants):
    """The default share follows max_connections."""
    with tenants.variable("max_connections", 40):
        errors = [login_error(tenants, "greedy") for _ in range(31)]
        assert errors == [None] * 30 + [USER_LIMIT_REACHED], f"greedy is told {errors}"
        errors = [login_error(tenants, "modest") for _ in range(10)]
        assert errors == [None] * 9 + [CON_COUNT_ERROR], f"modest is told {errors}"
        errors = [login_error(tenants, "root") for _ in range(RESERVED_CONNECTIONS + 1)]
        assert errors == [None] * RESERVED_CONNECTIONS + [CON_COUNT_ERROR], f"root is told {errors}"


def test_a_role_grants_the_reserved_connections(tenants):
    for sql in ("CREATE ROLE operators", "GRANT CONNECTION_ADMIN ON *.* TO operators", "CREATE USER oncall",
                "GRANT operators TO oncall", "SET DEFAULT ROLE ALL TO oncall"):
        run(tenants.root, sql)
    with tenants.variable("max_connections", 1):
        assert login_error(tenants, "modest") == CON_COUNT_ERROR, "modest has taken a reserved connection"
        assert login_error(tenants, "oncall") is None, "the role does not open the reserve"


def test_unfinished_logins_are_bounded(tenants):
    """The flood comes from another address, whose connections are the only ones that are displaced."""
    def greeted(source):
        sock = socket.create_connection(("127.0.0.1", tenants.ports[0]), 60, (source, 0))
        assert sock.recv(4096)[4:5] == b"\x0a", "a client is refused before it can say who it is"
        return sock

    def is_closed(sock):
        sock.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            return sock.recv(4096) == b""
        return False

    with tenants.variable("max_connections", 10), tenants.variable("connect_timeout", 600), contextlib.ExitStack() as stack:
        slow = [stack.enter_context(greeted(f"127.0.0.{host}")) for host in (3, 4, 5, 6)]
        flood = [stack.enter_context(greeted("127.0.0.2")) for _ in range(700)]
        assert wait_until(lambda: sum(map(is_closed, flood)) >= 100), "unfinished logins have no bound"
        assert not all(map(is_closed, slow)), "the flood has displaced other hosts"  # A few hosts may share the flood's hash bucket.
        expect_service(tenants)
        run(tenants.connect("root"), "SELECT 1")


def test_wrong_passwords_do_not_delay_a_local_login(tenants):
    """A login over the Unix socket must overtake most of the password checks that a remote client
    has queued."""
    def send(sock, sequence, body):
        sock.sendall(len(body).to_bytes(3, "little") + bytes([sequence]) + body)

    def asked_for_password(sock, user):
        sock.recv(4096)
        send(sock, 1, (0x000FA685).to_bytes(4, "little") + (1 << 24).to_bytes(4, "little") + b"\xff" + bytes(23) + user
             + b"\0\x20" + b"x" * 32 + b"caching_sha2_password\0")
        assert sock.recv(4096)[4:] == b"\x01\x04", "the server does not ask for the password"
        return sock

    run(tenants.root, "CREATE USER guarded IDENTIFIED BY 'secret'")
    with tenants.variable("connect_timeout", 600), contextlib.ExitStack() as stack:
        local = stack.enter_context(socket.socket(socket.AF_UNIX))
        local.connect(os.path.join(tenants.cluster.data, "sql1", "mysql.sock"))
        asked_for_password(local, b"guarded")
        flood = [asked_for_password(stack.enter_context(socket.create_connection(("127.0.0.1", tenants.ports[0]), 60)), b"guarded")
                 for _ in range(400)]
        # The daemon finds all passwords at once, however slowly this program sends them.
        with tenants.cluster.paused("sql1"):
            for sock in flood:
                send(sock, 3, b"w" * 200 + b"\0")
            send(local, 3, b"secret\0")
        assert local.recv(4096)[4] == 0, "the right password is refused"
        answered = select.select(flood, [], [], 0)[0]
        assert len(answered) < len(flood) // 2, f"the login has waited for {len(answered)} wrong passwords"
    run(tenants.root, "DROP USER guarded")


def test_prepared_statements(tenants):
    with tenants.share("prepared_statements", 10):
        repeat(tenants.connect("greedy"), "PREPARE s{} FROM 'SELECT 1'", 10)
        expect_refusal("prepared_statements", run, tenants.connect("greedy"), "PREPARE more FROM 'SELECT 1'")
        repeat(tenants.connect("modest"), "PREPARE s{} FROM 'SELECT 1'", 10)
        repeat(tenants.connect("root"), "PREPARE s{} FROM 'SELECT 1'", 11)
        expect_service(tenants)
        tenants.kill_greedy("prepared_statements")


def test_named_locks(tenants):
    with tenants.share("named_locks", 10):
        greedy, modest = tenants.connect("greedy"), tenants.connect("modest")
        run(modest, "DO GET_LOCK('taken', 0)")
        assert run(greedy, "SELECT GET_LOCK('taken', 0), RELEASE_LOCK('taken')") == ((0, 0),), "the lock is free"
        repeat(greedy, "DO GET_LOCK('g{}', 0)", 10)
        expect_refusal("named_locks", run, tenants.connect("greedy"), "SELECT GET_LOCK('more', 0)")
        assert run(greedy, "SELECT GET_LOCK('g0', 0), RELEASE_LOCK('g0')") == ((1, 1),), \
            "a holder cannot take its lock again"
        tenants.expect_use("named_locks", 10)
        run(greedy, "DO RELEASE_LOCK('g0'), GET_LOCK('more', 0), RELEASE_ALL_LOCKS()")
        tenants.expect_use("named_locks", 0)
        repeat(greedy, "DO GET_LOCK('g{}', 0)", 10)
        expect_service(tenants)
        tenants.kill_greedy("named_locks")


def test_memory(tenants):
    with tenants.share("memory_bytes", 16 << 20):
        expect_refusal("memory_bytes", repeat, tenants.connect("greedy"), "SET @v{} = REPEAT('x', 1000000)", 100)
        repeat(tenants.connect("modest"), "SET @v{} = REPEAT('x', 1000000)", 2)
        expect_service(tenants)
        tenants.kill_greedy("memory_bytes")


def test_temporary_tables(tenants):
    create = "CREATE TEMPORARY TABLE t{} SELECT REPEAT('x', 30000) AS a"  # This is too little to spill.
    with tenants.share("temporary_bytes", 4 << 20):
        expect_refusal("temporary_bytes", repeat, tenants.connect("greedy"), create, 150)
        repeat(tenants.connect("modest"), create, 2)
        expect_service(tenants)
        tenants.kill_greedy("temporary_bytes")


def test_spill_files(tenants):
    """A sorted result keeps its file until the client has read it."""
    def sorter(user):
        connection = tenants.connect(user)
        run(connection, "SET tmp_table_size = 1024")
        return connection

    sort = ("WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 500) "
            "SELECT n, REPEAT('x', {}) FROM s ORDER BY CONCAT(REPEAT('x', 1000), n)")
    with tenants.share("spill_bytes", 0):
        unread = pymysql.cursors.SSCursor(sorter("greedy"))
        unread.execute(sort.format(40000))
        unread.fetchone()
        assert tenants.use("spill_bytes") > 0, "the sort has no file"
        run(tenants.root, f"SET GLOBAL tessera_account_max_spill_bytes = {tenants.use('spill_bytes') + 1000}")
        expect_refusal("spill_bytes", run, sorter("greedy"), sort.format(1))
        run(sorter("modest"), sort.format(1))
        expect_service(tenants)
        tenants.kill_greedy("spill_bytes")
        with contextlib.suppress(pymysql.Error):
            unread.fetchall()
        unread.connection._result = unread._result = None  # PyMySQL would try to read the rest.


def test_the_descriptors_of_spill_files(tenants):
    """An idle session keeps the file of each temporary table, however small that is."""
    fill = "INSERT INTO kept{} VALUES (REPEAT('a', 40000)), (REPEAT('b', 40000))"
    with tenants.share("spill_files", 3):
        greedy, modest = tenants.connect("greedy"), tenants.connect("modest")
        for connection in greedy, modest:
            run(connection, "SET tmp_table_size = 1024")
            for number in range(4):
                run(connection, f"CREATE TEMPORARY TABLE kept{number} (x TEXT)")
            for number in range(3):
                run(connection, fill.format(number))
        expect_refusal("spill_files", run, greedy, fill.format(3))
        run(greedy, "DROP TABLE kept0")
        run(greedy, fill.format(3))
        tenants.kill_greedy("spill_files")


def test_a_unique_index_is_built_with_and_without_spill_files(tenants):
    """The entries exceed the memory of their sort. Without files, they are inserted in the order of the rows."""
    greedy = tenants.connect("greedy")
    run(greedy, "CREATE TABLE wide (id INT PRIMARY KEY, k VARBINARY(3000))")
    run(greedy, "INSERT INTO wide WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 900) "
                "SELECT n + m, REPEAT(MD5(n + m), 90) FROM s, (SELECT 0 AS m UNION SELECT 900) AS halves")
    for share in "DEFAULT", 1000:
        with tenants.variable("tessera_account_max_spill_bytes", share):
            greedy = tenants.connect("greedy")
            run(greedy, "ALTER TABLE wide ADD UNIQUE (k)")
            assert run(greedy, "CHECK TABLE wide")[0][3] == "OK" and tenants.use("spill_bytes") == 0
            run(greedy, "ALTER TABLE wide DROP KEY k")
    run(tenants.root, "DROP TABLE greedy.wide")


def test_running_events(tenants):
    """The account has the default share. Each of its events starts a run every second, and no run
    ends."""
    def has_ticked(modest):
        before = run(modest, "SELECT n FROM t WHERE id = 2")
        return wait_until(lambda: run(modest, "SELECT n FROM t WHERE id = 2") != before)

    share = run(tenants.root, "SELECT @@tessera_account_max_running_events")[0][0]
    for sql in ("CREATE USER planner", "CREATE DATABASE planner", "GRANT ALL ON planner.* TO planner"):
        run(tenants.root, sql)
    with tenants.log_in("planner") as planner:
        repeat(planner, "CREATE EVENT e{} ON SCHEDULE EVERY 1 SECOND DO DO SLEEP(10000)", 40)
    assert wait_until(lambda: tenants.use("running_events", "planner") == 2 * share), "the events do not take their share"
    modest = tenants.connect("modest")
    run(modest, "INSERT INTO t VALUES (2, 0)")
    run(modest, "CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO UPDATE t SET n = n + 1 WHERE id = 2")
    assert has_ticked(modest), "the event of another account does not run"
    run(modest, "DROP EVENT tick")
    assert tenants.use("running_events", "planner") == 2 * share, "the events exceed their share"
    expect_service(tenants)
    runs = "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'planner'"
    victim = run(tenants.root, runs)[0]
    run(tenants.root, f"KILL {victim[0]}")
    assert wait_until(lambda: victim not in run(tenants.root, runs)), "a run cannot be killed"
    run(tenants.root, "DROP USER planner")
    assert wait_until(lambda: not run(tenants.root, runs)), "runs outlive their definer"
    run(tenants.root, "DROP DATABASE planner")
    tenants.close_all()


def prepare_branch(connection, name):
    run(connection, f"XA START '{name}'")
    run(connection, f"XA END '{name}'")
    try:
        run(connection, f"XA PREPARE '{name}'")
    except pymysql.Error:
        run(connection, f"XA ROLLBACK '{name}'")
        raise


def create_procedure(connection, name):
    run(connection, f"CREATE PROCEDURE {name}() SELECT '{'x' * 30000}'")


def fill_lasting_shares(tenants):
    """Prepared branches and dictionary objects outlive their session, so they are counted for the
    whole cluster."""
    run(tenants.root, "SET PERSIST tessera_account_max_xa_branches = 10, PERSIST tessera_account_max_dictionary_bytes = 100000")
    greedy = [tenants.connect("greedy", daemon) for daemon in (0, 1)]
    for number in range(10):
        prepare_branch(greedy[number % 2], f"g{number}")
    for number in range(3):
        create_procedure(greedy[number % 2], f"p{number}")
    run(greedy[0], "CREATE TABLE small (id INT PRIMARY KEY)")
    run(greedy[1], "CREATE TRIGGER fill BEFORE INSERT ON small FOR EACH ROW SET NEW.id = 1")
    run(greedy[0], "CREATE VIEW v AS SELECT 1")


def expect_lasting_shares_are_full(tenants):
    text, wide = "x" * 30000, ", ".join(f"c{i} INT COMMENT '{'x' * 1000}'" for i in range(30))
    for daemon in (0, 1):
        greedy = tenants.connect("greedy", daemon)
        expect_refusal("xa_branches", prepare_branch, greedy, "more")
        expect_refusal("dictionary_bytes", create_procedure, greedy, "more")
    for sql in (f"CREATE TABLE more ({wide})", f"ALTER TABLE small ADD ({wide})", f"CREATE VIEW more AS SELECT '{text}' AS a",
                f"CREATE TABLE more ({wide}) SELECT 1 AS a", f"CREATE FUNCTION more() RETURNS TEXT NO SQL RETURN '{text}'",
                f"CREATE TRIGGER more BEFORE UPDATE ON small FOR EACH ROW SET @a = '{text}'",
                f"CREATE EVENT more ON SCHEDULE EVERY 1 DAY DO SET @a = '{text}'", f"ALTER VIEW v AS SELECT '{text}' AS a",
                f"ALTER TABLE small ADD ({wide}), ALGORITHM = COPY"):
        expect_refusal("dictionary_bytes", run, greedy, sql)
    tenants.expect_use("xa_branches", 10)
    assert 90000 < tenants.use("dictionary_bytes") <= 100000, f"greedy has {tenants.use('dictionary_bytes')} bytes"
    expect_service(tenants)


def test_xa_branches_and_dictionary_bytes(full_tenants):
    expect_lasting_shares_are_full(full_tenants)


def test_lasting_shares_survive_a_restart(full_tenants):
    tenants = full_tenants
    before = tenants.use("dictionary_bytes")
    tenants.restart()
    tenants.expect_use("dictionary_bytes", before)
    expect_lasting_shares_are_full(tenants)


def test_branches_belong_to_their_account(full_tenants):
    tenants = full_tenants
    greedy, modest = tenants.connect("greedy", 1), tenants.connect("modest")
    listing = "SELECT USER, XID FROM information_schema.PREPARED_XA_BRANCHES"
    prepare_branch(modest, "m")
    assert run(modest, listing) == (("modest", "X'6D',X'',1"),), f"modest sees {run(modest, listing)}"
    assert error_of(greedy, "XA ROLLBACK 'm'") == XAER_NOTA, "an account has decided the branch of another"
    run(tenants.connect("modest", 1), "XA COMMIT 'm'")
    run(greedy, "XA COMMIT 'g0'")
    prepare_branch(greedy, "again")
    for _, xid in run(tenants.root, listing + " WHERE USER = 'greedy'"):
        run(tenants.root, f"XA ROLLBACK {xid}")
    tenants.expect_use("xa_branches", 0)


def test_dropping_always_works(full_tenants):
    tenants = full_tenants
    greedy, before = tenants.connect("greedy"), tenants.use("dictionary_bytes")
    create_procedure(tenants.connect("modest"), "p")
    run(tenants.root, "SET GLOBAL tessera_account_max_dictionary_bytes = 1")
    expect_refusal("dictionary_bytes", run, greedy, "CREATE TABLE more (id INT)")
    for sql in ("RENAME TABLE small TO a, v TO b, a TO other, b TO w", "TRUNCATE TABLE other"):
        run(greedy, sql)
        assert abs(tenants.use("dictionary_bytes") - before) < 100, f"the charge is lost by {sql}"
    for sql in ("DROP TRIGGER fill", "DROP TABLE other", "DROP VIEW w", "DROP PROCEDURE p0"):
        run(greedy, sql)
        before, last = tenants.use("dictionary_bytes"), before
        assert before < last, f"{sql} frees nothing"
    run(tenants.root, f"SET GLOBAL tessera_account_max_dictionary_bytes = {before + 50000}")
    wide = f"CREATE TABLE wide (id INT COMMENT '{'c' * 1000}') PARTITION BY HASH (id) PARTITIONS "
    expect_refusal("dictionary_bytes", run, greedy, wide + "100")
    run(greedy, wide + "20")
    assert tenants.use("dictionary_bytes") > before + 20000, "the partitions are not charged"
    run(tenants.root, "SET GLOBAL tessera_account_max_dictionary_bytes = DEFAULT, GLOBAL tessera_max_dictionary_bytes = 1")
    expect_refusal("dictionary_bytes of all accounts", run, greedy, "CREATE TABLE more (id INT)")
    run(tenants.root, "CREATE TABLE greedy.by_root (id INT)")
    run(tenants.root, "DROP DATABASE greedy")
    run(tenants.root, "DROP USER greedy")
    tenants.expect_use("dictionary_bytes", 0)
