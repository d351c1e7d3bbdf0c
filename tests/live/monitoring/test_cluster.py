"""The schemas sys and tessera themselves, and the tables about hosts, nodes, shards, operations and events."""
import subprocess
import threading

import pymysql
import pytest

from bucket_mover import Controller
from live import CLIENT_OPTIONS, EMBEDDED, TOOL, Cluster, output_of, wait_until
from queries import error_of, run

pytestmark = pytest.mark.usefixtures("tessera_only")


def column(connection, sql):
    return [row[0] for row in run(connection, sql)]


def warnings_of(connection, sql):
    run(connection, sql)
    return [warning[2] for warning in run(connection, "SHOW WARNINGS")]


def operations(connection, columns, kind):
    return run(connection, f"SELECT {columns} FROM tessera.operations WHERE kind = '{kind}'")


def test_every_built_in_table_and_view_is_listed_and_can_be_read(scene):
    root = scene.connect()
    assert {"sys", "tessera", "performance_schema"} - set(column(root, "SHOW DATABASES")) == {"tessera"}
    for schema, known in (("sys", "schema_unused_indexes"), ("tessera", "nodes"), ("performance_schema", "threads")):
        run(root, f"USE {schema}")
        names = column(root, "SHOW TABLES")
        listed = column(root, f"SELECT table_name FROM information_schema.tables WHERE table_schema = '{schema}'")
        assert known in names and listed == ([] if schema == "tessera" else names)
        for name in names:
            with root.cursor() as cursor:
                cursor.execute(f"SELECT * FROM `{name}`")
                assert [field[0] for field in cursor.description] == column(root, f"DESCRIBE `{name}`")
            assert wait_until(lambda: not warnings_of(root, f"SELECT * FROM `{name}`")), name
    assert "SQL SECURITY INVOKER" in run(root, "SHOW CREATE VIEW sys.schema_unused_indexes")[0][1]
    assert run(root, "SELECT security_type FROM information_schema.views WHERE table_name = 'schema_unused_indexes'") == (("INVOKER",),)
    for statement in ("DELETE FROM tessera.nodes", "DROP TABLE tessera.nodes", "TRUNCATE tessera.nodes", "DROP DATABASE sys",
                      "DROP VIEW sys.schema_unused_indexes", "CREATE TABLE sys.t (a INT)", "SELECT * FROM information_schema.innodb_buffer_page"):
        assert error_of(root, statement) is not None, statement


def test_a_database_of_the_same_name_keeps_its_objects_and_its_dump(scene):
    root = scene.connect()

    def dump():
        return output_of(["mariadb-dump", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{scene.ports[0]}", "-uroot", "--all-databases", "--no-data"])

    assert "`tessera`" not in dump() and "`sys`" not in dump()
    for statement in ("CREATE DATABASE tessera", "CREATE TABLE tessera.nodes (a INT)", "INSERT INTO tessera.nodes VALUES (7)",
                      "CREATE DATABASE sys", "CREATE VIEW sys.schema_unused_indexes AS SELECT 8",
                      "CREATE FUNCTION sys.format_bytes(a INT) RETURNS INT DETERMINISTIC RETURN 9"):
        run(root, statement)
    assert column(root, "SHOW DATABASES LIKE 'sys'") == ["sys"]
    assert run(root, "SELECT *, sys.format_bytes(1) FROM tessera.nodes, sys.schema_unused_indexes") == ((7, 8, 9),)
    assert column(root, "SHOW TABLES FROM tessera") == ["nodes"] and column(root, "DESCRIBE tessera.nodes") == ["a"]
    assert run(root, "SELECT COUNT(*) FROM tessera.shards") == ((4,),) and "term" in column(root, "DESCRIBE tessera.shards")
    assert "`nodes`" in dump() and "`shards`" not in dump() and "schema_redundant_indexes" not in dump()
    run(root, "CREATE USER owner")
    run(root, "GRANT ALL ON tessera.* TO owner")
    owner = scene.connect(user="owner", database="tessera")
    for table in ("hosts", "shards", "replicas", "memory", "operations", "events"):
        assert error_of(owner, f"SELECT * FROM {table}") == 1227
    assert error_of(owner, "CALL mysql.tessera_report_progress('backup', '', '', '', 1, 2, 1, 1)") == 1227
    for statement in ("DROP USER owner", "DROP DATABASE tessera", "DROP DATABASE sys"):
        run(root, statement)
    assert len(run(root, "SELECT * FROM tessera.nodes")) == 5


def test_only_an_administrator_can_hide_a_built_in_object(scene, tessera_only):
    root = scene.connect()
    for statement in ("CREATE USER owner", "GRANT ALL ON tessera.* TO owner", "GRANT ALL ON sys.* TO owner"):
        run(root, statement)
    owner = scene.connect(user="owner", database=None)
    for statement in ("CREATE DATABASE sys", "CREATE DATABASE tessera", "USE tessera", "CREATE TABLE t (a INT)", "CREATE VIEW v AS SELECT 1",
                      "CREATE TABLE sys.nodes (a INT)", "CREATE TEMPORARY TABLE nodes (a INT)", "CREATE FUNCTION f() RETURNS INT NO SQL RETURN 1"):
        run(owner, statement)
    for statement in ("CREATE VIEW lock_waits AS SELECT 1", "CREATE TABLE tessera.shards LIKE t", "RENAME TABLE v TO w, w TO lock_waits",
                      "ALTER TABLE t RENAME TO sys.processlist", "CREATE OR REPLACE VIEW sys.`x$statement_analysis` AS SELECT 1",
                      "CREATE FUNCTION sys.Format_Statement(s TEXT) RETURNS TEXT NO SQL SQL SECURITY INVOKER RETURN s"):
        assert error_of(owner, statement) == 1227, statement
    for statement in ("DROP USER owner", "DROP DATABASE tessera", "DROP DATABASE sys"):
        run(root, statement)


def test_the_tables_agree_with_the_cluster(scene):
    root = scene.connect(1)
    run(root, "CREATE TABLE t (id INT PRIMARY KEY)")
    run(root, "INSERT INTO t VALUES " + ",".join(f"({i})" for i in range(500)))
    assert run(root, "SELECT node, role, state, pid FROM tessera.nodes") == tuple(
        (name, role, state, scene.cluster.pid(name)) for name, role, state in (
            ("meta1", "meta", "leading"), ("store1", "storage", "serving"), ("store2", "storage", "serving"),
            ("sql1", "sql", "serving"), ("sql2", "sql", "serving")))
    assert run(root, "SELECT state, nodes, live_nodes, resident_bytes > 5e6 FROM tessera.hosts") == (("up", 5, 5, 1),)
    assert run(root, "SELECT COUNT(*), SUM(buckets), SUM(state = 'serving'), MIN(replicas_in_sync) FROM tessera.shards") == ((4, 3840, 4, 2),)
    assert wait_until(lambda: column(root, "SELECT SUM(row_count) FROM tessera.shards") == [500])  # Dropped tables go in the background.
    assert run(root, "SELECT role, COUNT(*), SUM(is_in_sync) FROM tessera.replicas GROUP BY 1 ORDER BY 1") == (
        ("backup", 4, 4), ("primary", 4, 4))
    assert run(root, "SELECT COUNT(*) FROM tessera.shards s JOIN tessera.replicas r USING (shard) "
                     "WHERE r.node = s.primary_node AND r.role = 'primary'") == ((4,),)
    assert run(root, "SELECT node FROM tessera.memory WHERE area = 'rows' AND used_bytes BETWEEN 10000 AND limit_bytes") == (
        ("store1",), ("store2",))
    assert run(root, "SELECT * FROM tessera.operations") == ()


def test_an_embedded_server_counts_its_process_once():
    with Cluster(*EMBEDDED) as embedded:
        root = pymysql.connect(host="127.0.0.1", port=embedded.port, user="root")
        assert run(root, "SELECT COUNT(*), COUNT(resident_bytes), COUNT(DISTINCT pid) FROM tessera.nodes") == ((3, 1, 1),)
        assert run(root, "SELECT DISTINCT state FROM tessera.shards") == (("serving",),)


def test_a_waiting_alter_is_listed_and_can_be_cancelled(scene):
    root, holder, changer = scene.connect(0), scene.connect(0), scene.connect(1)
    run(root, "CREATE TABLE t (id INT PRIMARY KEY, a INT)")
    run(root, "INSERT INTO t VALUES (1, 1)")
    run(holder, "BEGIN")
    run(holder, "UPDATE t SET a = 2")
    errors = []
    alter = threading.Thread(target=lambda: errors.append(error_of(changer, "ALTER TABLE t ADD UNIQUE KEY (a)")))
    alter.start()
    assert wait_until(lambda: operations(root, "target, stage, node, connection_id", "alter table") == (
        ("scene.t", "Waiting for table metadata lock", "sql2", changer.thread_id()),))
    run(root, operations(root, "cancel_with", "alter table")[0][0])
    run(holder, "COMMIT")
    alter.join()
    assert errors == [1317] and operations(root, "*", "alter table") == ()


def test_reported_progress_gives_the_rate_and_the_time_left(scene):
    root, tool = scene.connect(0), scene.connect(1)
    report = "CALL mysql.tessera_report_progress('restore', 'b1', 'loading', 'files', 30, 120, 20, 4000000)"
    run(tool, report)
    assert operations(root, "target, stage, node, done, total, unit, percent, per_second, seconds_left, elapsed_seconds >= 4", "restore") == (
        ("b1", "loading", "sql2", 30, 120, "files", 25, 5.0, 18, 1),)
    run(root, operations(root, "cancel_with", "restore")[0][0])
    assert error_of(tool, report) == 1317
    tool.close()
    assert wait_until(lambda: operations(root, "*", "restore") == ())


def test_a_bucket_move_is_listed_while_a_transaction_holds_it_back(scene):
    root, holder = scene.connect(0), scene.connect(1)
    run(root, "CREATE TABLE t (id INT PRIMARY KEY, a INT)")
    run(root, "INSERT INTO t VALUES " + ",".join(f"({i}, 0)" for i in range(2000)))
    run(holder, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
    run(holder, "UPDATE t SET a = 1")
    Controller(scene.cluster).move(range(100), 4)
    assert wait_until(lambda: operations(root, "unit, total > 0, cancel_with", "bucket move") == (("bytes", 1, "tessera scale --pause"),))
    run(holder, "COMMIT")
    assert wait_until(lambda: operations(root, "*", "bucket move") == ())
    assert "all buckets have moved" in column(root, "SELECT message FROM tessera.events WHERE kind = 'move'")


@pytest.mark.slow
def test_a_restore_is_listed_and_can_be_cancelled(scene, tmp_path):
    root = scene.connect()
    # This table gets no bulk load, which could end before the command's first report.
    run(root, "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, pad CHAR(200)) STORAGE MEMORY")
    run(root, "INSERT INTO t (pad) VALUES (REPEAT('x', 200))")
    for _ in range(19):
        run(root, "INSERT INTO t (pad) SELECT pad FROM t")
    scene.cluster.tool("backup", str(tmp_path / "store"), "--file-size", "64K")
    command = [TOOL, "restore", str(tmp_path / "store"), "--database", "scene", "--as", "copied", "--jobs", "1", "--data", scene.cluster.data]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as restore:
        assert wait_until(lambda: operations(root, "stage, unit, done < total", "restore") == (("loading", "files", 1),))
        run(root, operations(root, "cancel_with", "restore")[0][0])
        assert "cancelled by KILL QUERY" in restore.stdout.read() and restore.wait() != 0
    run(root, "DROP DATABASE copied")


@pytest.mark.real_timeouts
def test_silent_shards_give_unknown_values_and_warnings():
    with Cluster("--storage", "1", "--replicas", "1") as alone:
        root = pymysql.connect(host="127.0.0.1", port=alone.port, user="root")
        run(root, "CREATE DATABASE d")
        run(root, "CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY)")
        pool = dict(run(root, "SHOW STATUS LIKE 'Innodb_buffer_pool_pages_total'"))
        with alone.paused("store1"):
            assert run(root, "SELECT table_rows, index_length FROM information_schema.tables WHERE table_schema = 'd'") == ((None, None),)
            assert [warning[2] for warning in run(root, "SHOW WARNINGS")] == ["Some sizes are unknown, because a shard has not answered"]
            assert run(root, "SELECT state, row_count FROM tessera.shards") == (("unavailable", None),)
            assert pool.items() <= dict(run(root, "SHOW GLOBAL STATUS")).items()
            assert warnings_of(root, "SHOW GLOBAL STATUS") == [
                "Innodb_row_lock_current_waits is incomplete, because 1 of the shards did not answer",
                "The figures of the buffer pool are old, because a storage daemon has not answered"]
            assert warnings_of(root, "SELECT /*+ MAX_EXECUTION_TIME(9000) */ auto_increment FROM information_schema.tables "
                                     "WHERE table_schema = 'd'") == ["Some AUTO_INCREMENT values are unknown, because a shard has not answered"]
        run(root, "INSERT INTO d.t VALUES ()")
        assert run(root, "SELECT id FROM d.t") == ((1,),)
        alone.tool("kill", "store1")
        assert wait_until(lambda: warnings_of(root, "SELECT * FROM performance_schema.file_summary_by_instance") ==
                          ["The result is incomplete, because no storage daemon is live"])


def test_a_host_at_max_connections_is_not_healthy(scene):
    root = scene.connect(0)
    scene.connect(0), scene.connect(1), scene.connect(1)
    run(root, f"SET GLOBAL max_connections = {len(scene.connections)}")
    try:
        assert wait_until(lambda: "degraded: sql1 and sql2 have reached max_connections" in scene.cluster.tool("status")), scene.cluster.tool("status")
    finally:
        run(root, "SET GLOBAL max_connections = DEFAULT")


def test_the_counters_warn_when_they_lack_a_sql_daemon():
    with Cluster("--storage", "1", "--replicas", "1", "--sql", "2") as cluster:
        root = pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[0], user="root")
        assert wait_until(lambda: run(root, "SELECT COUNT(*) FROM tessera.nodes WHERE role = 'sql'") == ((2,),))
        with cluster.paused("meta1", "sql2"):  # Without the controller, nobody declares the SQL daemon dead.
            assert "1 of 2 SQL daemons did not answer" in warnings_of(root, "SHOW GLOBAL STATUS LIKE 'Questions'")[0]


def test_a_failover_shows_in_nodes_shards_and_events(scene):
    root = scene.connect()
    led = ", ".join(map(str, column(root, "SELECT shard FROM tessera.shards WHERE primary_node = 'store2'")))
    with scene.cluster.paused("store2"):
        assert wait_until(lambda: run(root, "SELECT state, pid FROM tessera.nodes WHERE node = 'store2'") == (("down", None),))
        assert wait_until(lambda: run(root, "SELECT DISTINCT state, primary_node FROM tessera.shards") == (("degraded", "store1"),))
        assert run(root, "SELECT DISTINCT is_in_sync, lag_records FROM tessera.replicas WHERE node = 'store2'") == ((0, None),)
        assert run(root, "SELECT state, live_nodes FROM tessera.hosts") == (("degraded", 4),)
        assert run(root, "SELECT severity, message FROM tessera.events WHERE kind = 'failover' AND time > NOW() - INTERVAL 5 MINUTE") == (
            ("warning", f"shards {led}: store1 becomes the primary after the failure of store2"),)
    assert wait_until(lambda: run(root, "SELECT DISTINCT state FROM tessera.shards") == (("serving",),))
    assert any(message.endswith("store2 is in sync") for message in column(root, "SELECT message FROM tessera.events")[-8:])
