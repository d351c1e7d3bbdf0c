"""Transactions, row locks, metadata locks and deadlocks in scenes with known facts."""
import concurrent.futures
import os
import re
import shutil
import subprocess

import pytest

from live import wait_until
from queries import error_of, run

LOCKS = ("SELECT index_name, lock_mode, lock_status, lock_data FROM performance_schema.data_locks "
         "WHERE object_schema = 'scene' AND thread_id = PS_THREAD_ID({})")
WAITS = "SELECT waiting_pid, blocking_pid FROM sys.innodb_lock_waits"


class Session:
    def __init__(self, scene, pool, daemon, **options):
        self.connection, self.pool = scene.connect(daemon, **options), pool
        self.id = self.value("SELECT CONNECTION_ID()")

    def do(self, *statements):
        return [list(run(self.connection, sql)) for sql in statements][-1]

    def value(self, sql):
        return self.do(sql)[0][0]

    def start(self, sql):
        """Runs a statement that will wait. The future has its error number, or None."""
        return self.pool.submit(error_of, self.connection, sql)

    def sees(self, sql, expected):
        assert wait_until(lambda: set(self.do(sql)) == set(expected), 20), self.do(sql)

    def locks_of(self, other):
        rows = self.do(LOCKS.format(other.id))
        assert len(rows) == len(set(rows))
        return set(rows)


@pytest.fixture
def connect(scene):
    """Opens sessions on the table t. At the end it kills them, so that a failed test leaves no waiting statement."""
    sessions = []
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        def open_session(daemon=0, **options):
            sessions.append(Session(scene, pool, daemon, **options))
            return sessions[-1]
        root = Session(scene, pool, 0)
        root.do("CREATE TABLE t (id INT PRIMARY KEY, k INT, v INT, KEY by_k (k))",
                "INSERT INTO t VALUES " + ", ".join(f"({n}, {n}, 0)" for n in range(10, 90, 10)))
        yield open_session
        for session in sessions:
            error_of(root.connection, f"KILL {session.id}")


def row_lock_counters(session):
    return {name[len("Innodb_row_lock_"):]: int(value) for name, value in session.do("SHOW GLOBAL STATUS LIKE 'Innodb_row_lock%'")}


def test_ill_formed_text_does_not_break_the_administrators_client(connect, tessera_only):
    blocker, victim, watcher = connect(0), connect(1), connect(0)
    blocker.do("BEGIN", "UPDATE t SET v = 1 WHERE id = 10", "DO GET_LOCK(0xff41, 0)")
    waiting = victim.pool.submit(victim.connection.query, b"UPDATE t SET v = 2 /* \xfe */ WHERE id = 10")
    shown = "UPDATE t SET v = 2 /* ? */ WHERE id = 10"
    watcher.sees("SELECT waiting_query FROM tessera.lock_waits", [(shown,)])
    for sql in ("SHOW FULL PROCESSLIST", "TABLE information_schema.innodb_trx", "TABLE performance_schema.threads", "SHOW ENGINE INNODB STATUS"):
        assert shown in str(watcher.do(sql)), sql
    assert "'?a'" in str(watcher.do("TABLE performance_schema.metadata_locks")).lower()
    blocker.do("ROLLBACK")
    waiting.result()


def test_a_blocker_and_its_victim(connect):
    blocker, victim, watcher = connect(0), connect(1), connect(1)
    before = row_lock_counters(watcher)
    watcher.sees("SELECT trx_id FROM information_schema.innodb_trx", [])
    blocker.do("BEGIN")
    assert watcher.do("SELECT * FROM information_schema.innodb_trx") == [], "BEGIN alone starts nothing"
    blocker.do("UPDATE t SET v = 1 WHERE id = 10", "UPDATE t SET v = 1 WHERE id = 20")
    victim.do("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    waiting = victim.start("UPDATE t SET v = 2 WHERE id = 20")
    watcher.sees(WAITS, [(victim.id, blocker.id)])
    watcher.sees("SELECT trx_mysql_thread_id, trx_state, trx_query, trx_tables_locked, trx_rows_locked, trx_rows_modified, "
                 "trx_isolation_level, trx_wait_started IS NULL, trx_started >= NOW() - INTERVAL 1 MINUTE FROM information_schema.innodb_trx",
                 [(blocker.id, "RUNNING", None, 1, 2, 2, "REPEATABLE READ", 1, 1),
                  (victim.id, "LOCK WAIT", "UPDATE t SET v = 2 WHERE id = 20", 1, 1, 0, "READ COMMITTED", 0, 1)])
    assert watcher.locks_of(blocker) == {(None, "IX", "GRANTED", None), ("PRIMARY", "X,REC_NOT_GAP", "GRANTED", "10"),
                                         ("PRIMARY", "X,REC_NOT_GAP", "GRANTED", "20")}
    assert watcher.locks_of(victim) == {(None, "IX", "GRANTED", None), ("PRIMARY", "X,REC_NOT_GAP", "WAITING", "20")}
    assert watcher.do("""SELECT r.trx_mysql_thread_id, b.trx_mysql_thread_id, wanted.lock_data, held.lock_data
        FROM performance_schema.data_lock_waits w
        JOIN information_schema.innodb_trx r ON r.trx_requested_lock_id = w.requesting_engine_lock_id
        JOIN information_schema.innodb_trx b ON b.trx_id = w.blocking_engine_transaction_id
        JOIN performance_schema.data_locks wanted ON wanted.engine_lock_id = w.requesting_engine_lock_id
        JOIN performance_schema.data_locks held ON held.engine_lock_id = w.blocking_engine_lock_id""") == [(victim.id, blocker.id, "20", "20")]
    for view in ("innodb_lock_waits", "`x$innodb_lock_waits`"):
        assert watcher.do("SELECT locked_table, locked_index, locked_type, waiting_query, blocking_query, waiting_lock_mode, "
                          f"blocking_trx_rows_modified, sql_kill_blocking_connection FROM sys.{view}") == [
            ("`scene`.`t`", "PRIMARY", "RECORD", "UPDATE t SET v = 2 WHERE id = 20", None, "X,REC_NOT_GAP", 2, f"KILL {blocker.id}")]
    assert watcher.do(f"SELECT user, db, command, last_statement, trx_state, trx_autocommit FROM sys.session WHERE conn_id = {blocker.id}") == [
        ("root@localhost", "scene", "Sleep", "UPDATE t SET v = 1 WHERE id = 20", "ACTIVE", "NO")]
    assert row_lock_counters(watcher)["current_waits"] == 1
    watcher.do(watcher.value("SELECT sql_kill_blocking_connection FROM sys.innodb_lock_waits"))
    assert waiting.result() is None
    watcher.sees("SELECT trx_id FROM information_schema.innodb_trx UNION ALL SELECT 1 FROM performance_schema.data_locks", [])
    after = row_lock_counters(watcher)
    assert (after["current_waits"], after["waits"] - before["waits"]) == (0, 1)
    assert 0 < after["time"] - before["time"] <= after["time_max"] + 1 and after["time_avg"] > 0


def test_only_a_live_connection_has_a_thread_id(connect):
    near, far, watcher = connect(0), connect(1), connect(0)
    assert watcher.do("SELECT PS_THREAD_ID(999999), PS_THREAD_ID(0), PS_THREAD_ID(-1), PS_THREAD_ID(NULL), "
                      "sys.ps_thread_id(999999)") == [(None,) * 5]
    for other in (near, far):
        query = f"SELECT PS_THREAD_ID({other.id})"
        assert watcher.do(query) == other.do("SELECT PS_CURRENT_THREAD_ID()")
        watcher.do(f"KILL {other.id}")
        watcher.sees(query, [(None,)])


def test_a_queue_of_waiters(connect):
    first, second, writer, reader, watcher = connect(0), connect(1), connect(0), connect(1), connect(0)
    for holder in (first, second):
        holder.do("BEGIN", "SELECT * FROM t WHERE id = 10 FOR SHARE")
    writer.start("DELETE FROM t WHERE id = 10")
    watcher.sees(WAITS, [(writer.id, first.id), (writer.id, second.id)])
    reader.start("SELECT * FROM t WHERE id = 10 FOR SHARE")
    watcher.sees(WAITS, [(writer.id, first.id), (writer.id, second.id), (reader.id, writer.id)])
    assert watcher.locks_of(first) == {(None, "IS", "GRANTED", None), ("PRIMARY", "S,REC_NOT_GAP", "GRANTED", "10")}


def test_next_key_locks_and_an_insert_that_waits(connect):
    scanner, inserter, watcher = connect(0), connect(1), connect(0)
    scanner.do("BEGIN", "SELECT * FROM t WHERE id >= 70 FOR UPDATE")
    assert watcher.locks_of(scanner) == {(None, "IX", "GRANTED", None), ("PRIMARY", "X,REC_NOT_GAP", "GRANTED", "70"),
                                         ("PRIMARY", "X", "GRANTED", "80"), ("PRIMARY", "X", "GRANTED", "supremum pseudo-record")}
    inserter.start("INSERT INTO t VALUES (75, 0, 0)")
    watcher.sees("SELECT waiting_pid, blocking_pid, waiting_lock_mode, blocking_lock_mode FROM sys.innodb_lock_waits",
                 [(inserter.id, scanner.id, "X,GAP,INSERT_INTENTION", "X")])


def test_gaps_are_shown_as_intervals_and_keys(connect, tessera_only):
    holder, first, second, watcher = connect(0), connect(1), connect(0), connect(1)
    holder.do("BEGIN", "SELECT * FROM t FORCE INDEX (by_k) WHERE k > 22 AND k < 28 FOR UPDATE", "SELECT * FROM t WHERE id = -5 FOR UPDATE")
    first.start("INSERT INTO t VALUES (1, 25, 0)")
    second.start("INSERT INTO t VALUES (-5, 0, 0)")
    watcher.sees("SELECT waiting_pid, index_name, waiting_lock_mode, waiting_lock_data, blocking_lock_mode, blocking_lock_data FROM tessera.lock_waits",
                 [(first.id, "by_k", "X,GAP,INSERT_INTENTION", "25, 1", "X,GAP", "[23 .. 28)"),
                  (second.id, "PRIMARY", "X,GAP,INSERT_INTENTION", "-5", "X,GAP", "-5")])


def test_keys_of_all_kinds_are_readable(connect, tessera_only):
    holder, watcher = connect(0), connect(1)
    holder.do("CREATE TABLE kinds (s VARCHAR(9) CHARSET latin1, b VARBINARY(9), d DATE, n DECIMAL(30, 2), e ENUM('x', 'y'), "
              "u INT, PRIMARY KEY (s, b, d, n, e), UNIQUE KEY one_u (u))",
              "CREATE TABLE heap (a INT)", "CREATE TABLE names (s VARCHAR(20) PRIMARY KEY)",
              "CREATE TABLE parts (id INT PRIMARY KEY, u INT, UNIQUE KEY both_columns (u, id)) PARTITION BY HASH (id) PARTITIONS 2",
              "RENAME TABLE parts TO renamed", "BEGIN",
              "INSERT INTO kinds VALUES ('Zoë', X'00FF', '2030-01-02', -1.5, 'y', 7)", "INSERT INTO heap VALUES (1)",
              "INSERT INTO renamed VALUES (3, 4)", "SELECT * FROM names WHERE s BETWEEN 'Ann' AND 'Bob 2' FOR SHARE")
    key = "'Zoë', 0x00FF, '2030-01-02', -1.50, 'y'"
    watcher.sees("SELECT object_name, partition_name, index_name, lock_mode, lock_data FROM performance_schema.data_locks",
                 [("kinds", None, None, "IX", None), ("kinds", None, "PRIMARY", "X,REC_NOT_GAP", key),
                  ("kinds", None, "one_u", "X,REC_NOT_GAP", "7, " + key),
                  ("heap", None, None, "IX", None), ("heap", None, "GEN_CLUST_INDEX", "X,REC_NOT_GAP", "1"),
                  ("renamed", "p1", None, "IX", None), ("renamed", "p1", "PRIMARY", "X,REC_NOT_GAP", "3"),
                  ("renamed", "p1", "both_columns", "X,REC_NOT_GAP", "4, 3"),
                  ("names", None, None, "IS", None), ("names", None, "PRIMARY", "S,GAP", "['ann' .. 'bob 2']")])


def test_keys_are_quoted_as_in_innodb(connect):
    holder, watcher = connect(0), connect(1)
    holder.do("CREATE TABLE names (s VARCHAR(20) PRIMARY KEY)", r"""INSERT INTO names VALUES ('O''Hara "\\\0\n.')""",
              "BEGIN", "SELECT * FROM names FOR UPDATE")
    assert ("PRIMARY", "X", "GRANTED", "'O''Hara \"\\\\\\0\n.'") in watcher.locks_of(holder)


def test_a_blocked_insert_has_no_lock_without_a_key(connect):
    holder, inserter, third, watcher = connect(0), connect(1), connect(0), connect(0)
    holder.do("CREATE TABLE names (id INT PRIMARY KEY, u INT UNIQUE)", "BEGIN", "INSERT INTO names VALUES (1, 7)")
    inserter.start("INSERT INTO names VALUES (2, 7)")
    watcher.sees(WAITS, [(inserter.id, holder.id)])
    assert {(index, data) for index, _, _, data in watcher.locks_of(inserter)} == {(None, None), ("u", "7, 1")}
    third.start("SELECT * FROM names WHERE id = 2 FOR UPDATE")
    watcher.sees(WAITS, [(inserter.id, holder.id), (third.id, inserter.id)])
    watcher.sees("SELECT lock_mode, COUNT(*) FROM performance_schema.data_locks WHERE lock_data = '2' GROUP BY 1",
                 [("X,REC_NOT_GAP", 2)])


def test_an_exchanged_partition_has_its_new_name(connect, tessera_only):
    holder, watcher = connect(0), connect(1)
    holder.do("CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2", "CREATE TABLE plain (id INT PRIMARY KEY)",
              "ALTER TABLE parts EXCHANGE PARTITION p1 WITH TABLE plain", "BEGIN", "INSERT INTO parts VALUES (1)", "INSERT INTO plain VALUES (2)")
    watcher.sees("SELECT object_name, partition_name, lock_data FROM performance_schema.data_locks",
                 [("parts", "p1", None), ("parts", "p1", "1"), ("plain", None, None), ("plain", None, "2")])


def test_a_snapshot_without_locks_is_a_transaction(connect):
    reader, watcher = connect(0), connect(1)
    reader.do("START TRANSACTION READ ONLY", "SELECT * FROM t")
    watcher.sees("SELECT trx_mysql_thread_id, trx_state, trx_rows_locked, trx_is_read_only FROM information_schema.innodb_trx",
                 [(reader.id, "RUNNING", 0, 1)])
    assert watcher.locks_of(reader) == set()


def test_a_prepared_branch_blocks_rows_and_tables(connect, scene):
    manager, waiter, changer, watcher = connect(0), connect(1), connect(0), connect(1)
    manager.do("XA START 'pay'", "UPDATE t SET v = 1 WHERE id = 10", "XA END 'pay'", "XA PREPARE 'pay'")
    manager.connection.close()
    try:
        waiting = waiter.start("UPDATE t SET v = 2 WHERE id = 10")
        watcher.sees("SELECT waiting_pid, blocking_pid, blocking_trx_rows_locked FROM sys.innodb_lock_waits", [(waiter.id, 0, 1)])
        if not scene.is_mysql:
            assert watcher.do("SELECT end_with FROM tessera.lock_waits") == [("XA ROLLBACK X'706179',X'',1",)]
            watcher.do(f"KILL QUERY {waiter.id}")
            waiting.result()
            changer.start("TRUNCATE t")
            watcher.sees("SELECT waiting_pid, blocking_pid, blocking_lock_type FROM sys.schema_table_lock_waits", [(changer.id, None, "SHARED_WRITE")])
    finally:
        watcher.do("XA ROLLBACK 'pay'")


@pytest.mark.parametrize("change", ["ADD COLUMN w INT", "ADD INDEX (v)", "MODIFY v BIGINT"])
def test_an_alter_that_waits(connect, change):
    user, changer, watcher = connect(0), connect(1), connect(0)
    user.do("BEGIN", "UPDATE t SET v = 1 WHERE id = 10")
    changing = changer.start(f"ALTER TABLE t {change}")
    watcher.sees("SELECT object_name, waiting_pid, waiting_account, waiting_lock_type = 'SHARED_WRITE', waiting_query, blocking_pid, "
                 "blocking_lock_type, sql_kill_blocking_connection FROM sys.schema_table_lock_waits WHERE waiting_pid <> blocking_pid",
                 [("t", changer.id, "root@localhost", 0, f"ALTER TABLE t {change}", user.id, "SHARED_WRITE", f"KILL {user.id}")])
    user.do("COMMIT")
    assert changing.result() is None


def test_a_writer_waits_for_the_global_read_lock_and_not_for_its_table(connect):
    locker, reader, writer, watcher = connect(0), connect(1), connect(1), connect(0)
    reader.do("BEGIN", "SELECT * FROM t")
    locker.do("FLUSH TABLES WITH READ LOCK")
    writing = writer.start("UPDATE t SET v = 1")
    watcher.sees("SELECT object_type, lock_type FROM performance_schema.metadata_locks WHERE lock_status = 'PENDING'",
                 [("GLOBAL", "INTENTION_EXCLUSIVE")])
    assert watcher.do("SELECT * FROM sys.schema_table_lock_waits") == []
    locker.do("UNLOCK TABLES")
    assert writing.result() is None


def test_user_locks_threads_and_variables(connect):
    holder, waiter, watcher = connect(0), connect(1, program_name="waiter"), connect(0)
    holder.do("DO GET_LOCK('name', 0)", "SET @n = 7, @s = 'text', @nothing = NULL")
    waiter.start("DO GET_LOCK('name', 60)")
    watcher.sees("SELECT processlist_id, name, lock_type, lock_status FROM performance_schema.metadata_locks "
                 "JOIN performance_schema.threads ON thread_id = owner_thread_id WHERE object_type = 'USER LEVEL LOCK' AND object_name = 'name'",
                 [(holder.id, "thread/sql/one_connection", "EXCLUSIVE", "GRANTED"), (waiter.id, "thread/sql/one_connection", "EXCLUSIVE", "PENDING")])
    assert watcher.do(f"SELECT state, current_statement, program_name, pid FROM sys.processlist WHERE conn_id = {waiter.id}") == [
        ("User lock", "DO GET_LOCK('name', 60)", "waiter", str(os.getpid()))]
    assert watcher.do("SELECT processlist_id, connection_type IN ('TCP/IP', 'SSL/TLS'), total_memory > 0 FROM performance_schema.threads "
                      "WHERE thread_id = PS_CURRENT_THREAD_ID()") == [(watcher.id, 1, 1)]
    connect(1).sees(f"SELECT variable_name, variable_value FROM performance_schema.user_variables_by_thread WHERE thread_id = PS_THREAD_ID({holder.id})",
                    [("n", b"7"), ("s", b"text"), ("nothing", None)])


def deadlock(connect, first_id, second_id):
    """Lets two sessions on different SQL daemons deadlock. The second has written less, so it is the victim."""
    winner, victim, watcher = connect(0), connect(1), connect(0)
    winner.do("BEGIN", f"UPDATE t SET v = v + 1 WHERE id = {first_id}", "INSERT INTO t VALUES (1, 1, 1), (2, 2, 2), (3, 3, 3)")
    victim.do("BEGIN", f"UPDATE t SET v = v + 1 WHERE id = {second_id}")
    waiting = winner.start(f"UPDATE t SET v = 1 WHERE id = {second_id}")
    watcher.sees(WAITS, [(winner.id, victim.id)])
    assert error_of(victim.connection, f"DELETE FROM t\nWHERE id = {first_id}") == 1213
    assert waiting.result() is None
    winner.do("ROLLBACK")
    return winner, victim, watcher


def test_deadlocks_have_both_sides_within_a_shard_and_across_shards(connect, tessera_only):
    shard_counts = set()
    for other in range(20, 90, 10):
        winner, victim, watcher = deadlock(connect, 10, other)
        sides = watcher.do("SELECT side, is_victim, connection_id, user, query, table_name, index_name, lock_mode, lock_data, "
                           "shard, trx_id, blocking_trx_id FROM tessera.deadlocks LIMIT 2")
        assert [side[:9] for side in sides] == [
            (1, 1, victim.id, "root", "DELETE FROM t\nWHERE id = 10", "t", "PRIMARY", "X,REC_NOT_GAP", "10"),
            (2, 0, winner.id, "root", f"UPDATE t SET v = 1 WHERE id = {other}", "t", "PRIMARY", "X,REC_NOT_GAP", str(other))]
        assert sides[0][10:] == sides[1][:9:-1]
        shard_counts.add(len({side[9] for side in sides}))
    assert shard_counts == {1, 2}


def percona(program, scene, *options):
    if shutil.which(program) is None:
        pytest.skip(f"{program} is missing; install percona-toolkit")
    done = subprocess.run([program, "--host=127.0.0.1", f"--port={scene.ports[1]}", "--user=root", *options],
                          capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done


def test_pt_deadlock_logger_reads_the_engine_status(connect, scene):
    winner, victim, _ = deadlock(connect, 10, 20)
    done = percona("pt-deadlock-logger", scene, "--iterations=1", "--tab",
                   "--columns=thread,user,hostname,db,tbl,idx,lock_type,lock_mode,wait_hold,victim,query")
    assert done.stderr == ""
    common = "root\tlocalhost\tscene\tt\tPRIMARY\tRECORD\tX\tw"
    assert done.stdout.splitlines()[1:] == [f"{winner.id}\t{common}\t0\tUPDATE t SET v = 1 WHERE id = 20",
                                            f"{victim.id}\t{common}\t1\tDELETE FROM t WHERE id = 10"]


@pytest.mark.slow
def test_pt_mysql_summary_reads_the_transactions(connect, scene, tessera_only):
    holder = connect(0)
    holder.do("BEGIN", "SELECT * FROM t", "UPDATE t SET v = 1 WHERE id <= 30", "DO SLEEP(2)")
    summary = percona("pt-mysql-summary", scene, "--sleep=1").stdout
    summary = summary[summary.index("Oldest Transaction"):][:500]
    assert re.search(r"Oldest Transaction \| ([2-9]|\d\d) Seconds", summary)
    for line in ("Read Views | 1", "Undo Log Entries | 1 transactions, 3 total undo, 3 max undo", "Transaction States | 1xACTIVE"):
        assert line in summary, summary


def test_hot_keys(connect, tessera_only):
    holder, waiter, watcher = connect(0), connect(1), connect(0)
    watcher.do("CREATE PROCEDURE hammer() BEGIN DECLARE i INT DEFAULT 0; WHILE i < 3000 DO "
               "SELECT v INTO @v FROM t WHERE id = 30; SELECT COUNT(*) INTO @v FROM t WHERE id = 1000 + i; SET i = i + 1; END WHILE; END",
               "CALL hammer()")
    for _ in range(3):
        holder.do("BEGIN", "SELECT * FROM t WHERE id = 20 FOR UPDATE")
        waiting = waiter.start("UPDATE t SET v = v + 1 WHERE id = 20")
        watcher.sees(WAITS, [(waiter.id, holder.id)])
        holder.do("COMMIT")
        waiting.result()
    keys = watcher.do("SELECT table_name, index_name, key_value, lock_wait_count, read_count FROM tessera.hot_keys WHERE table_schema = 'scene'")
    assert [key[:4] for key in keys] == [("t", "PRIMARY", "20", 3), ("t", "PRIMARY", "30", 0)]
    assert 1000 < keys[1][4] < 6000


def test_privileges(connect, tessera_only):
    winner, _, root = deadlock(connect, 10, 20)
    root.do("DROP USER IF EXISTS plain, operator", "CREATE USER plain, operator", "GRANT SELECT ON *.* TO plain",
            "GRANT PROCESS ON *.* TO operator", "GRANT SELECT ON tessera.* TO operator")
    winner.do("BEGIN", "UPDATE t SET v = 1 WHERE id = 10", "SET @secret = 1")
    plain, operator = connect(1, user="plain"), connect(1, user="operator", database=None)
    for table in ("information_schema.innodb_trx", "performance_schema.data_locks", "performance_schema.data_lock_waits",
                  "tessera.lock_waits", "tessera.deadlocks", "tessera.hot_keys", "sys.innodb_lock_waits"):
        assert error_of(plain.connection, f"SELECT * FROM {table}") == 1227, table
    assert plain.do("SELECT conn_id FROM sys.processlist") == [(plain.id,)]
    assert plain.do("SELECT DISTINCT processlist_id FROM performance_schema.session_connect_attrs") == [(plain.id,)]
    for session in (plain, operator):
        assert session.do("SELECT * FROM performance_schema.user_variables_by_thread") == []
    assert operator.locks_of(winner) == {(None, "IX", "GRANTED", None), ("PRIMARY", "X,REC_NOT_GAP", "GRANTED", None)}
    assert operator.do("SELECT DISTINCT lock_data FROM tessera.deadlocks") == [(None,)]
    assert operator.do("SELECT DISTINCT key_value FROM tessera.hot_keys") == [(None,)]
    assert "key 20" in root.do("SHOW ENGINE INNODB STATUS")[0][2] and ", key" not in operator.do("SHOW ENGINE INNODB STATUS")[0][2]


def lock_many(session, count):
    session.do("CREATE TABLE big (id INT PRIMARY KEY)", f"SET cte_max_recursion_depth = {count}", "BEGIN",
               f"INSERT INTO big WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) SELECT i FROM n")


def test_locks_are_listed_in_pages(connect, tessera_only):
    holder, watcher = connect(0), connect(1)
    watcher.sees("SELECT trx_id FROM information_schema.innodb_trx", [])
    lock_many(holder, 10000)
    assert watcher.do("SELECT COUNT(*), SUM(lock_data) FROM performance_schema.data_locks WHERE lock_type = 'RECORD'") == [(10000, 50005000)]
    assert watcher.do("SHOW WARNINGS") == []


@pytest.mark.slow
def test_a_million_locks_are_counted_but_not_all_listed(connect, tessera_only):
    holder, waiter, watcher = connect(0), connect(1), connect(1)
    lock_many(holder, 1000000)
    waiter.start("DELETE FROM big WHERE id = 1")
    watcher.sees(WAITS, [(waiter.id, holder.id)])
    assert watcher.value(f"SELECT trx_rows_locked FROM information_schema.innodb_trx WHERE trx_mysql_thread_id = {holder.id}") == 1000000
    count, oldest = watcher.do("SELECT COUNT(*), SUM(lock_data = '1') FROM performance_schema.data_locks")[0]
    assert 100000 <= count < 100010 and oldest == 2, "the locks of a wait are always listed"
    assert "too many locks" in watcher.do("SHOW WARNINGS")[0][2]


@pytest.mark.slow
def test_the_locks_of_a_silent_daemon_are_shown_with_a_warning(connect, scene, tessera_only):
    holder, watcher = connect(1), connect(0)
    watcher.sees("SELECT trx_id FROM information_schema.innodb_trx", [])
    holder.do("BEGIN", "UPDATE t SET v = 1 WHERE id = 10")
    with scene.cluster.paused("sql2"):
        threads = watcher.do("SELECT trx_mysql_thread_id FROM information_schema.innodb_trx")
        warnings = watcher.do("SHOW WARNINGS")
    assert threads == [] or (threads == [(0,)] and "did not answer" in warnings[0][2]), "the controller may have declared the daemon dead"
