"""The tables about statements give exact answers in a scene with known facts (see conftest.py)."""
import concurrent.futures
import pathlib
import struct
import time

import pymysql
import pytest
from pymysql.constants import CLIENT, COMMAND, FIELD_TYPE

from live import Cluster, free_port, wait_until
from queries import error_of, run

BY_DIGEST = "performance_schema.events_statements_summary_by_digest"
CURRENT = "performance_schema.events_statements_current"
HISTORY = "performance_schema.events_statements_history"
ROWS = 200
POINT = "SELECT v FROM t WHERE id = 1"
SCAN = "SELECT id FROM t WHERE v = 1"
SECOND = 10**12


def rows(connection, sql, *arguments):
    if "tessera" not in connection.get_server_info():
        time.sleep(0.02)  # MySQL counts a statement only after it has sent the reply.
    with connection.cursor(pymysql.cursors.DictCursor) as cursor:
        cursor.execute(sql, arguments or None)
        return [{name.lower(): value for name, value in row.items()} for row in cursor.fetchall()]


def pick(row, names):
    return tuple(row[name] for name in names.split())


def of_statement(connection, table, sql, condition="schema_name = 'scene'"):
    return rows(connection, f"SELECT * FROM {table} WHERE {condition} AND digest = STATEMENT_DIGEST(%s)", sql)


def summary(connection, sql):
    (row,) = of_statement(connection, BY_DIGEST, sql)
    return row


def current(observer, connection):
    (row,) = rows(observer, f"SELECT * FROM {CURRENT} WHERE thread_id = PS_THREAD_ID({connection.thread_id()})")
    return row


@pytest.fixture
def pair(scene):
    """A connection to each SQL daemon, a table in which v is id % 10, and empty statistics."""
    first, second = scene.connect(0), scene.connect(1)
    run(first, "CREATE TABLE t (id INT PRIMARY KEY, v INT, u INT UNIQUE, k INT, KEY (k))")
    run(first, "INSERT INTO t VALUES " + ", ".join(f"({i}, {i % 10}, {i}, {i % 50})" for i in range(ROWS)))
    run(first, f"TRUNCATE {BY_DIGEST}")
    return first, second


def test_digest_texts_are_those_of_mysql(scene):
    connection = scene.connect()
    cases = [block.splitlines() for block in (pathlib.Path(__file__).parent / "digests.txt").read_text().split("\n\n")[1:]]
    cases += [("SELECT " + ",".join(f"col{i}" for i in range(300)), "SELECT " + " , ".join(f"`col{i}`" for i in range(94))),
              ("INSERT t VALUES " + ",".join(f"({i},'x')" for i in range(9000)) + ",(1,NOW())",
               "INSERT `t` VALUES (...) /* , ... */ , ( ? , NOW ( ) )")]
    for sql, expected in cases:
        assert rows(connection, "SELECT STATEMENT_DIGEST_TEXT(%s) AS t", sql) == [{"t": expected}], sql[:200]
    assert run(connection, "SELECT STATEMENT_DIGEST(NULL), STATEMENT_DIGEST('select 1') = STATEMENT_DIGEST('SELECT  2'),"
                           " STATEMENT_DIGEST('DO 1') = STATEMENT_DIGEST('SELECT 1'), LENGTH(STATEMENT_DIGEST('DO 1'))") == ((None, 1, 0, 64),)
    for text in ("selec", "", "SELECT 1; SELECT 2", "SELECT ?"):
        assert error_of(connection, f"SELECT STATEMENT_DIGEST_TEXT('{text}')") == 3676
    assert error_of(connection, "SELECT STATEMENT_DIGEST(x) FROM (SELECT 'secret' AS x LIMIT 1) d") == 3677


def test_37_calls_on_two_daemons_are_one_row(pair):
    for i in range(37):
        run(pair[i % 2], f"select v  from t /* call {i} */ where id = {i}")
    for connection in pair:
        row = summary(connection, POINT)
        assert row["digest_text"] == "SELECT `v` FROM `t` WHERE `id` = ?"
        assert pick(row, "count_star sum_rows_sent sum_rows_examined sum_rows_affected sum_errors sum_no_index_used") == (37, 37, 37, 0, 0, 0)
        assert 0 < row["min_timer_wait"] <= row["avg_timer_wait"] <= row["max_timer_wait"] < row["sum_timer_wait"]
        assert row["quantile_95"] <= row["quantile_99"] and row["max_timer_wait"] <= row["quantile_999"] < 1.05 * row["max_timer_wait"]
        assert row["first_seen"] <= row["query_sample_seen"] <= row["last_seen"]
        assert row["query_sample_text"].startswith("select v  from t /* call ")
        assert row["query_sample_timer_wait"] == row["max_timer_wait"]
    buckets = of_statement(pair[0], "performance_schema.events_statements_histogram_by_digest", POINT)
    assert len(buckets) == 450 and sum(bucket["count_bucket"] for bucket in buckets) == 37
    assert pick(buckets[100], "bucket_number bucket_timer_low bucket_timer_high") == (100, 954992586, 1000000000)
    assert pick(buckets[449], "bucket_timer_low count_bucket_and_lower bucket_quantile") == (9120108393559408, 37, 1)
    for view in ("sys.statement_analysis", "sys.`x$statement_analysis`"):
        (row,) = of_statement(pair[1], view, POINT, "db = 'scene'")
        assert pick(row, "query full_scan exec_count rows_sent_avg") == ("SELECT `v` FROM `t` WHERE `id` = ?", "", 37, 1)


@pytest.mark.parametrize("sql, sent, examined, affected, no_index", [
    (SCAN, 20, ROWS, 0, 1),
    ("SELECT COUNT(*), SUM(v) FROM t WHERE v > 4", 1, ROWS, 0, 1),
    ("SELECT v FROM t WHERE id = 1000", 0, 0, 0, 0),
    ("SELECT v FROM t WHERE id BETWEEN 10 AND 29 AND v = 3", 2, 20, 0, 0),
    ("SELECT v FROM t WHERE u = 7", 1, 1, 0, 0),
    ("SELECT v FROM t WHERE k = 7", 4, 4, 0, 0),
    ("SELECT id FROM t WHERE v = 1 FOR UPDATE", 20, ROWS, 0, 1),
    ("UPDATE t SET v = 11 WHERE v = 1", 0, ROWS, 20, 0),
    ("UPDATE t SET v = 11 WHERE id = 5 AND v = 0", 0, 1, 0, 0),
    ("DELETE FROM t WHERE id = 5", 0, 1, 1, 0),
    ("INSERT INTO t (id) VALUES (1000), (1001)", 0, 0, 2, 0),
])
def test_rows_are_counted(pair, sql, sent, examined, affected, no_index):
    run(pair[0], sql)
    assert pick(summary(pair[1], sql), "sum_rows_sent sum_rows_examined sum_rows_affected sum_no_index_used") == (
        sent, examined, affected, no_index)


def test_a_locking_scan_of_many_replies_counts_each_row_once(pair):
    run(pair[0], "CREATE TABLE wide (id INT PRIMARY KEY, s TEXT) SELECT id, REPEAT('x', 4000) AS s FROM t")
    run(pair[0], "SELECT s FROM wide FOR UPDATE")
    assert pick(summary(pair[1], "SELECT s FROM wide FOR UPDATE"), "sum_rows_sent sum_rows_examined") == (ROWS, ROWS)


def test_only_full_scans_are_listed_as_such(pair):
    for sql in (SCAN, SCAN, POINT, "SELECT v FROM t ORDER BY id LIMIT 1"):
        run(pair[0], sql)
    for view in ("sys.statements_with_full_table_scans", "sys.`x$statements_with_full_table_scans`"):
        found = [row for row in rows(pair[1], f"SELECT * FROM {view} WHERE db = 'scene'") if "FROM `t`" in row["query"]]
        assert [pick(row, "query exec_count no_index_used_pct rows_examined_avg") for row in found] == [
            ("SELECT `id` FROM `t` WHERE `v` = ?", 2, 100, ROWS)]


def test_no_index_used_follows_mysql(pair):
    """The table p has only a primary key, and h has no index."""
    indexed = """SELECT COUNT(*) FROM t; SELECT COUNT(*) FROM p; SELECT id FROM p; SELECT SUM(k) FROM t; SELECT id, k FROM t;
        SELECT k, COUNT(*) FROM t GROUP BY k; SELECT DISTINCT k FROM t; SELECT * FROM t ORDER BY id DESC;
        UPDATE t SET v = v + 1; UPDATE h SET v = 1 ORDER BY v LIMIT 2; DELETE FROM p; DELETE FROM h WHERE v = 1;
        INSERT INTO h SELECT k, k FROM t; SELECT COUNT(*) FROM p JOIN t USING (id); SELECT (SELECT COUNT(*) FROM p);
        SELECT * FROM (SELECT * FROM p WHERE id = 1) d; SELECT * FROM (SELECT 1) d; SELECT * FROM (SELECT COUNT(*) FROM p) d;
        SELECT id FROM (SELECT * FROM p) d; SELECT 1 UNION ALL SELECT 2"""
    unindexed = """SELECT COUNT(*) FROM h; SELECT COUNT(v) FROM p; SELECT k, u FROM t; SELECT k FROM t IGNORE INDEX (k);
        SELECT * FROM t LIMIT 1; SELECT * FROM t ORDER BY v LIMIT 3; SELECT * FROM p JOIN t USING (id);
        UPDATE p, h SET p.v = 1 WHERE p.id = h.id; UPDATE p SET v = (SELECT MAX(v) FROM h) WHERE id = 1;
        UPDATE p SET v = 0 WHERE v IN (SELECT v FROM h); DELETE p FROM p JOIN h USING (id); INSERT INTO h SELECT * FROM p;
        SELECT * FROM (SELECT * FROM p WHERE id < 5 LIMIT 3) d; SELECT * FROM (SELECT k, COUNT(*) FROM t GROUP BY k) d;
        SELECT 1 UNION SELECT 2; SELECT * FROM JSON_TABLE('[1]', '$[*]' COLUMNS (a INT PATH '$')) j"""
    first, second = pair
    run(first, "CREATE TABLE p (id INT PRIMARY KEY, v INT) SELECT id, v FROM t")
    run(first, "CREATE TABLE h SELECT id, v FROM t")
    wrong = []
    for expected, statements in enumerate((indexed, unindexed)):
        for sql in statements.split(";"):
            run(first, "BEGIN")
            run(first, sql)
            if current(second, first)["no_index_used"] != expected:
                wrong.append(sql)
            run(first, "ROLLBACK")
    assert wrong == []


def test_sorts_errors_and_warnings_are_counted(pair):
    first, second = pair
    run(first, "SELECT id FROM t ORDER BY v + u")
    assert pick(summary(second, "SELECT id FROM t ORDER BY v + u"), "sum_sort_rows sum_sort_scan sum_select_scan") == (ROWS, 1, 1)
    run(first, "FLUSH STATUS")
    run(first, "SELECT 1 / 0")
    assert pick(summary(second, "SELECT 1 / 0"), "sum_errors sum_warnings sum_sort_rows") == (0, 1, 0)
    for sql, number in (("SELECT missing FROM t", 1054), ("INSERT INTO t (id) VALUES (1)", 1062)):
        assert error_of(first, sql) == number
        assert pick(current(second, first), "mysql_errno errors") == (number, 1)
        run(first, "SHOW WARNINGS")
        assert pick(summary(second, sql), "count_star sum_errors sum_rows_affected") == (1, 1, 0)
    assert summary(second, "SHOW WARNINGS")["sum_errors"] == 0
    assert error_of(first, "SELEC 1") == 1064
    assert pick(current(second, first), "event_name sql_text digest returned_sqlstate") == ("statement/sql/error", "SELEC 1", None, "42000")


def test_a_waiting_statement_is_current_and_gets_its_lock_time(scene, pair):
    blocker, victim = pair
    observer, sql = scene.connect(0), "UPDATE t SET v = 2 WHERE id = 1"
    run(blocker, "BEGIN")
    run(blocker, "DELETE FROM t WHERE id = 1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(run, victim, sql)
        wait_until(lambda: run(observer, f"SELECT 1 FROM {CURRENT} WHERE sql_text = '{sql}' AND timer_wait > {SECOND // 2}"))
        running, idle = current(observer, victim), current(observer, blocker)
        run(blocker, "ROLLBACK")
        waiting.result()
    assert pick(running, "event_name end_event_id current_schema") == ("statement/sql/update", None, "scene")
    assert pick(idle, "sql_text rows_affected") == ("DELETE FROM t WHERE id = 1", 1) and idle["end_event_id"] is not None
    row = summary(observer, sql)
    assert 0 < row["sum_lock_time"] <= row["sum_timer_wait"]
    if not scene.is_mysql:
        (slow,) = of_statement(observer, "tessera.slow_statements", sql)
        assert pick(slow, "sql_text connection_id user lock_time") == (sql, victim.thread_id(), "root", row["sum_lock_time"])
        assert "row_lock " in slow["waits"]


@pytest.mark.parametrize("start, sql, error", [
    ("DO 0", "UPDATE t SET v = 2 WHERE id = 1", 1317),
    ("BEGIN", "UPDATE t SET v = 2 WHERE id = 1", 1317),
    ("DO 0", "DELETE FROM t WHERE v < 5", 1317),
    ("DO 0", "INSERT INTO t (id) VALUES (1)", 1317),
    ("BEGIN", "SELECT * FROM t FOR UPDATE", 1317),
    ("DO 0", "SELECT /*+ MAX_EXECUTION_TIME(1000) */ * FROM t WHERE id = 1 FOR UPDATE", 3024),
])
def test_an_interrupted_lock_wait_is_lock_time(scene, pair, start, sql, error):
    def status():
        return {name: int(value) for name, value in run(observer, "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock%'")}

    (blocker, victim), observer = pair, scene.connect(0)
    run(blocker, "BEGIN")
    run(blocker, "UPDATE t SET v = 11")  # It may itself wait briefly, for the commit that has filled the table.
    before = status()
    run(victim, start)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(error_of, victim, sql)
        if error == 1317:
            assert wait_until(lambda: status()["Innodb_row_lock_current_waits"] > 0)
            time.sleep(0.15)
            run(observer, f"KILL QUERY {victim.thread_id()}")
        assert waiting.result() == error
    row, after = summary(observer, sql), status()
    assert SECOND // 10 < row["sum_lock_time"] <= row["sum_timer_wait"]
    assert after["Innodb_row_lock_waits"] - before["Innodb_row_lock_waits"] == 1
    assert after["Innodb_row_lock_time"] - before["Innodb_row_lock_time"] >= 100


def test_the_history_has_the_last_ten_statements(pair):
    first, second = pair
    for i in range(25):
        run(first, f" SELECT {i}, '{'x' * 60 * i}' ;")
    query = f"SELECT sql_text FROM {HISTORY} WHERE thread_id = PS_THREAD_ID({first.thread_id()}) ORDER BY event_id"
    texts = [f"SELECT {i}, '{'x' * 60 * i}'" for i in range(15, 25)]
    assert [row["sql_text"] for row in rows(second, query)] == [text if len(text) <= 1024 else text[:1021] + "..." for text in texts]
    run(second, f"TRUNCATE {HISTORY}")
    assert run(second, query) == ()


def test_each_statement_of_a_text_counts_but_not_those_of_a_procedure(scene, pair):
    connection = scene.connect(client_flag=CLIENT.MULTI_STATEMENTS)
    run(connection, f"CREATE PROCEDURE p() BEGIN {SCAN}; END")
    with connection.cursor() as cursor:
        cursor.execute(f"{POINT}; {POINT}; CALL p(); UPDATE t SET v = 0 WHERE id = 3; {POINT}")
        while cursor.nextset():
            pass
    assert pick(summary(pair[1], POINT), "count_star sum_rows_examined query_sample_text") == (3, 3, POINT)
    assert summary(pair[1], "UPDATE t SET v = 1 WHERE id = 1")["query_sample_text"] == "UPDATE t SET v = 0 WHERE id = 3"
    assert summary(pair[1], "CALL p()")["count_star"] == 1 and of_statement(pair[1], BY_DIGEST, SCAN) == []
    if not scene.is_mysql:
        assert pick(summary(pair[1], "CALL p()"), "sum_rows_sent sum_rows_examined") == (20, ROWS)


def execute_pipelined(connection, sql, values):
    """Prepares a query with one parameter, and sends all executions before it reads a reply."""
    def skip_lists(count):
        while count > 0:
            packet = connection._read_bytes(int.from_bytes(connection._read_bytes(4)[:3], "little"))
            assert packet[0] != 0xff, packet
            count -= packet[0] == 0xfe and len(packet) == 5

    connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
    head = struct.pack("<B4sBIBBH", COMMAND.COM_STMT_EXECUTE, connection._read_packet()._data[1:5], 0, 1, 0, 1, FIELD_TYPE.VAR_STRING)
    skip_lists(2)
    commands = [head + bytes([len(value)]) + value for value in values]
    connection._sock.sendall(b"".join(struct.pack("<I", len(command)) + command for command in commands))
    skip_lists(2 * len(values))


def test_pipelined_executions_count_with_the_same_text(pair, tessera_only):
    run(pair[0], "SET long_query_time = 0")
    execute_pipelined(pair[0], "SELECT v FROM t WHERE id = ?", [b"%d" % i for i in range(20)])
    run(pair[1], POINT)
    (row,) = of_statement(pair[1], "tessera.statement_statistics", POINT, "period = '5m'")
    assert pick(row, "calls rows_sent rows_examined shards_asked sample_is_complete") == (21, 21, 21, 21, 1)
    assert [row["sql_text"] for row in of_statement(pair[1], "tessera.slow_statements", POINT, f"connection_id = {pair[0].thread_id()}")] == [
        f"SELECT v FROM t WHERE id = '{i}'" for i in range(15, 20)]


def test_each_period_has_the_shards_of_a_statement(pair, tessera_only):
    for connection in pair:
        run(connection, SCAN)
    found = of_statement(pair[0], "tessera.statement_statistics", SCAN)
    assert [pick(row, "period calls shards_asked full_scans rows_examined") for row in found] == [
        (period, 2, 8, 2, 2 * ROWS) for period in ("5m", "1h", "all")]
    assert all(0 < row["p50_time"] <= row["p99_time"] for row in found)


def test_truncate_resets_all_daemons(pair):
    by_name = "performance_schema.events_statements_summary_global_by_event_name"
    run(pair[0], f"TRUNCATE {by_name}")
    for connection in pair:
        run(connection, "DELETE FROM t WHERE id = 1")
    assert run(pair[0], f"SELECT count_star, sum_rows_affected FROM {by_name} WHERE event_name = 'statement/sql/delete'") == ((2, 1),)
    assert 3 <= run(pair[0], "SELECT SUM(count_bucket) FROM performance_schema.events_statements_histogram_global")[0][0] <= 5
    run(pair[0], "TRUNCATE performance_schema.events_statements_histogram_by_digest")
    assert pick(summary(pair[0], "DELETE FROM t WHERE id = 1"), "count_star quantile_99") == (2, 0)
    run(pair[0], f"TRUNCATE {BY_DIGEST}")
    run(pair[1], "DELETE FROM t WHERE id = 2")
    assert summary(pair[0], "DELETE FROM t WHERE id = 1")["count_star"] == 1


def test_passwords_are_not_shown_and_reading_needs_a_privilege(scene, pair):
    root, other = pair
    run(root, "SET long_query_time = 0")
    run(root, "DROP USER IF EXISTS reader")
    run(root, "CREATE USER reader IDENTIFIED BY 'hunter2'")
    run(root, "PREPARE s FROM 'ALTER USER reader IDENTIFIED BY ''hunter2'''")
    run(root, "SET PASSWORD FOR reader = 'hunter2'")
    run(root, "ALTER USER reader IDENTIFIED BY ''")
    tables = [BY_DIGEST, HISTORY, CURRENT]
    if not scene.is_mysql:
        assert error_of(root, "ALTER USER reader IDENTIFIED BY hunter2") == 1064
        tables += ["tessera.slow_statements", "tessera.statement_statistics"]
    reader = scene.connect(user="reader", database=None)
    for table in tables:
        assert "hunter2" not in str(run(other, f"SELECT * FROM {table}"))
        assert error_of(reader, f"SELECT * FROM {table}") == 1142
    run(root, "GRANT SELECT ON performance_schema.* TO reader")
    reader = scene.connect(user="reader", database=None)
    assert run(reader, f"SELECT 1 FROM {BY_DIGEST} WHERE digest_text LIKE 'CREATE%'") == ((1,),)
    assert error_of(reader, f"TRUNCATE {BY_DIGEST}") == 1142
    run(root, "DROP USER reader")


@pytest.mark.parametrize("sql, shown", [
    ("CREATE USER x IDENTIFED BY 'hunter2'", "CREATE USER x IDENTIFED BY <secret>"),
    ('SET PASWORD FOR x = "hunter2"', "SET PASWORD FOR x = <secret>"),
    ("CREATE USER 'x IDENTIFED BY 'hunter2'", "CREATE USER <secret>"),
    ("DO 1; CREATE USER x IDENTIFED BY 'hunter2'", "DO 1"),
    ("PREPARE s FROM 'CREATE USER x IDENTIFED BY ''hunter2'''", "PREPARE s FROM <secret>"),
])
def test_the_strings_of_a_syntax_error_are_not_shown(pair, sql, shown, tessera_only):
    first, second = pair
    run(first, "SET long_query_time = 0")
    assert error_of(first, sql) == 1064
    assert current(second, first)["sql_text"] == shown
    for table in (BY_DIGEST, HISTORY, CURRENT, "tessera.slow_statements", "tessera.statement_statistics", "sys.session"):
        assert "hunter2" not in str(run(second, f"SELECT * FROM {table}")), table


@pytest.mark.parametrize("count", [22000, pytest.param(100000, marks=pytest.mark.slow)])
def test_too_many_digests_go_to_the_overflow_row(scene, pair, count, tessera_only):
    def lost():
        return int(run(pair[0], "SHOW GLOBAL STATUS LIKE 'Performance_schema_digest_lost'")[0][1])

    def send(numbers):
        for start in numbers[::500]:
            with senders[start // 500 % 2].cursor() as cursor:
                cursor.execute("".join(f"DO 1 AS a{i};" for i in range(start, start + 500)))
                while cursor.nextset():
                    pass

    senders = [scene.connect(daemon, client_flag=CLIENT.MULTI_STATEMENTS) for daemon in (0, 1)]
    lost_before = lost()
    run(pair[1], "SELECT SLEEP(0.2)")
    send(range(count))
    assert count - 20000 <= lost() - lost_before < count - 20000 + 20
    ((row_count, calls, overflow_count),) = run(pair[0], f"SELECT COUNT(*), SUM(count_star), SUM(digest IS NULL) FROM {BY_DIGEST}")
    assert (row_count, overflow_count) == (10001, 1) and count <= calls < count + 20
    assert summary(pair[0], "SELECT SLEEP(1)")["count_star"] == 1, "the other daemon's costly digest keeps its row"
    run(pair[0], f"TRUNCATE {BY_DIGEST}")
    run(pair[1], POINT)
    assert summary(pair[0], POINT)["count_star"] == 1


def test_a_silent_daemon_causes_a_warning(scene, pair, tessera_only):
    run(pair[0], POINT)
    scene.cluster.tool("pause", "sql2")
    try:
        assert summary(pair[0], POINT)["count_star"] == 1
        assert "SQL daemons did not answer" in run(pair[0], "SHOW WARNINGS")[0][2]
        run(pair[0], "SELECT * FROM information_schema.ACCOUNT_RESOURCE_USAGE")
        assert "SQL daemons did not answer" in run(pair[0], "SHOW WARNINGS")[0][2]
    finally:
        scene.cluster.tool("resume", "sql2")


def test_redis_commands_count_without_their_keys(tessera_only):
    redis = pytest.importorskip("redis")
    port = free_port()
    with Cluster("--embedded", "--redis-port", str(port)) as cluster:
        client = redis.Redis(port=port)
        client.set("hidden", "1")
        for _ in range(3):
            client.get("hidden")
        connection = pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[0], user="root")
        found = rows(connection, "SELECT * FROM tessera.statement_statistics WHERE period = 'all'")
    assert [pick(row, "calls rows_sent sample_is_complete") for row in found if row["digest_text"] == "KEY BATCH get"] == [(3, 3, 0)]
    assert "hidden" not in str(found)
