"""What administrators ask besides digests and locks: connections, open tables, row counts and the smaller views of sys."""
import concurrent.futures

import pytest

from live import wait_until
from queries import error_of, run


@pytest.fixture
def root(scene):
    connection = scene.connect(0)
    for table in ("t", "u"):
        run(connection, f"CREATE TABLE {table} (id INT PRIMARY KEY, a INT)")
    run(connection, "INSERT INTO t VALUES " + ",".join(f"({i}, {i % 5})" for i in range(20)))
    run(connection, "CREATE USER visitor")
    run(connection, "GRANT SELECT ON scene.t TO visitor")
    yield connection
    run(connection, "DROP USER visitor")


def test_connections_are_counted_by_user_and_host(scene, root):
    def counts(table, condition="user = 'visitor'"):
        return run(root, "SELECT IFNULL(SUM(current_connections), 0), IFNULL(SUM(total_connections), 0) "
                         f"FROM performance_schema.{table} WHERE {condition}")[0]

    total = counts("users")[1]
    visitors = [scene.connect(i % 2, user="visitor") for i in range(5)]
    assert counts("accounts") == counts("users") == (5, total + 5)
    assert run(root, "SELECT host FROM performance_schema.accounts WHERE user = 'visitor'") == (("localhost",),)
    assert counts("hosts", "host = 'localhost'")[1] == counts("accounts", "host = 'localhost'")[1] > 5
    assert error_of(visitors[0], "SELECT * FROM performance_schema.accounts") == 1142
    for visitor in visitors[:2]:
        visitor.close()
    assert wait_until(lambda: counts("users") == (3, total + 5), 20)


def test_open_tables_names_the_locked_ones(scene, root):
    in_use = "SHOW OPEN TABLES WHERE In_use > 0"
    first, second = scene.connect(0), scene.connect(1)
    assert run(root, in_use) == ()
    run(first, "LOCK TABLES t READ")
    run(second, "LOCK TABLES t READ, u WRITE")
    assert set(run(root, in_use)) == {("scene", "t", 2, 0), ("scene", "u", 1, 0)}
    assert run(root, "SHOW OPEN TABLES FROM scene LIKE 'u'") == (("scene", "u", 1, 0),)
    assert run(root, "SHOW OPEN TABLES FROM missing") == ()
    if not scene.is_mysql:  # MySQL needs a privilege on the whole database.
        assert run(scene.connect(user="visitor"), in_use) == (("scene", "t", 2, 0),)
    for connection in first, second:
        run(connection, "UNLOCK TABLES")
    assert run(root, in_use) == ()


def test_the_status_counts_rows(scene, root):
    def counts():
        return {name: int(value) for name, value in run(root, r"SHOW GLOBAL STATUS LIKE 'Innodb\_rows\_%'")}

    other, before = scene.connect(1), counts()
    for statement in ("INSERT INTO u VALUES (1, 1), (2, 2), (3, 3)", "UPDATE u SET a = 0 WHERE id IN (1, 2)",
                      "DELETE FROM u WHERE id = 3", "SELECT * FROM t WHERE a = 9"):
        run(other, statement)
    assert {name: count - before[name] for name, count in counts().items()} == {
        "Innodb_rows_inserted": 3, "Innodb_rows_updated": 2, "Innodb_rows_deleted": 1, "Innodb_rows_read": 23}


def test_sys_sorts_statements_by_their_trouble(scene, root):
    def view(name, columns):
        return run(root, f"SELECT {columns} FROM sys.{name} WHERE db = 'scene' AND digest NOT IN (SELECT digest FROM performance_schema.events_statements_summary_by_digest "
                         "WHERE digest_text LIKE '%sys%')")

    other = scene.connect(1)
    for table in ("events_statements_summary_by_digest", "table_io_waits_summary_by_index_usage"):
        run(root, f"TRUNCATE TABLE performance_schema.{table}")
    for connection in root, other:
        run(connection, "SELECT id FROM t ORDER BY a")
        error_of(connection, "INSERT INTO u VALUES (1, 1)")
    run(other, "SELECT a, COUNT(*) FROM t GROUP BY a")
    assert view("statements_with_sorting", "query, exec_count, sorts_using_scans, rows_sorted, avg_rows_sorted") == (
        ("SELECT `id` FROM `t` ORDER BY `a`", 2, 2, 40, 20),)
    assert view("statements_with_errors_or_warnings", "query, exec_count, errors, error_pct") == (
        ("INSERT INTO `u` VALUES (...)", 2, 1, 50),)
    assert view("statements_with_temp_tables", "exec_count, memory_tmp_tables, disk_tmp_tables") == ((1, 1, 0),)
    assert run(root, "SELECT object_name, rows_full_scanned FROM sys.schema_tables_with_full_table_scans "
                     "WHERE object_schema = 'scene'") == (("t", 60),)
    assert run(root, "SELECT object_type, count FROM sys.schema_object_overview WHERE db = 'scene'") == (
        ("BASE TABLE", 2), ("INDEX (BTREE)", 2))
    assert run(root, "SELECT (SELECT MAX(avg_latency) FROM sys.`x$statements_with_runtimes_in_95th_percentile`) = "
                     "(SELECT MAX(avg_latency) FROM sys.`x$statement_analysis`)") == ((1,),)
    assert run(root, "SELECT sys.ps_thread_id(NULL) = PS_CURRENT_THREAD_ID(), "
                     "sys.ps_thread_id(CONNECTION_ID()) = PS_CURRENT_THREAD_ID()") == ((1, 1),)


def test_a_waiting_procedure_shows_its_statement(scene, root):
    inner = "UPDATE t SET a = 7 WHERE id = 3"
    run(root, f"CREATE PROCEDURE p() BEGIN SELECT a INTO @a FROM t WHERE id = 1; {inner}; END")
    run(root, "GRANT EXECUTE ON scene.* TO visitor")
    blocker, caller = scene.connect(0), scene.connect(1, user="visitor")
    info = f"SELECT info FROM information_schema.processlist WHERE id = {caller.thread_id()}"
    run(blocker, "BEGIN")
    run(blocker, "DELETE FROM t WHERE id = 3")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        call = pool.submit(run, caller, "CALL p()")
        try:
            assert wait_until(lambda: run(root, "SELECT waiting_query FROM sys.innodb_lock_waits") == ((inner,),), 20)
            assert run(root, info) == ((inner,),)
            if not scene.is_mysql:  # MySQL reveals the procedure's text.
                assert run(scene.connect(user="visitor"), info) == (("CALL p()",),)
        finally:
            run(blocker, "ROLLBACK")
        call.result()
    assert wait_until(lambda: run(root, info) == ((None,),), 20)


def test_sys_names_its_version(scene):
    assert run(scene.connect(), "SELECT sys_version, mysql_version = VERSION() FROM sys.version") == (("2.1.2", 1),)
