"""Causes each wait, and looks for its name in the process list of another SQL daemon and in the slow log."""
import concurrent.futures
import contextlib
import os
import re
import time

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from query_logs import slow_entries
from small_disk import SmallDisk, on_disks

HOLD_S = 0.15  # How long a wait is kept up after the process list has shown it.
UNRESPONSIVE = "Waiting for unresponsive primary or failover"


class Watch:
    """A session on one SQL daemon whose statements wait, and a session on the other that watches it."""

    def __init__(self, ports, database):
        self.app, self.other = (pymysql.connect(host="127.0.0.1", port=port, user="root", database=database, autocommit=True,
                                                local_infile=True) for port in ports)
        self.reader = pymysql.connect(host="127.0.0.1", port=ports[0], user="root", autocommit=True)
        self.pool = concurrent.futures.ThreadPoolExecutor()
        run(self.other, "SET GLOBAL slow_query_log = ON, GLOBAL log_slow_admin_statements = ON")
        run(self.app, "SET long_query_time = 0")

    def state_of(self, connection):
        return next(row[6] for row in run(self.other, "SHOW PROCESSLIST") if row[0] == connection.thread_id())

    def expect(self, state, connection=None):
        connection = connection or self.app
        assert wait_until(lambda: self.state_of(connection) == state), self.state_of(connection)
        time.sleep(HOLD_S)

    def start(self, sql, state):
        self.running = self.pool.submit(error_of, self.app, sql)
        self.expect(state)

    def finish(self, wait, error=None):
        """Checks that the statement's entry in the slow log names the wait, and returns that entry."""
        assert self.running.result() == error
        entry = [entry for entry in slow_entries(self.reader) if entry["id"] == self.app.thread_id()][-1]
        waits = {name: seconds for name, seconds in entry.items() if name.endswith("_wait")}
        assert waits.get(wait, 0) >= 0.6 * HOLD_S, entry
        assert sum(waits.values()) <= entry["Query_time"] + 0.001, entry
        return entry

    def close(self):
        for connection in (self.other, self.reader, self.app):
            connection.close()


def create_table(connection):
    run(connection, "CREATE TABLE t (id INT PRIMARY KEY, v INT)")
    run(connection, "INSERT INTO t VALUES " + ",".join(f"({i}, 0)" for i in range(40)))


@pytest.fixture
def watch(scene, tessera_only):
    create_table(scene.connect())
    with contextlib.closing(Watch(scene.ports, scene.database)) as watching:
        yield watching


@pytest.mark.parametrize("sql", ["UPDATE t SET v = 2 WHERE id = 1", "SELECT * FROM t FOR UPDATE", "DELETE FROM t WHERE v < 5"])
def test_row_lock(watch, sql):
    run(watch.other, "BEGIN")
    run(watch.other, "UPDATE t SET v = 1")
    watch.start(sql, "Waiting for row lock")
    run(watch.other, "COMMIT")
    entry = watch.finish("Row_lock_wait")
    assert entry["Lock_time"] == entry["Row_lock_wait"]


def test_a_row_lock_wait_that_is_killed(watch):
    run(watch.other, "BEGIN")
    run(watch.other, "UPDATE t SET v = 1")
    watch.start("UPDATE t SET v = 2", "Waiting for row lock")
    run(watch.other, f"KILL QUERY {watch.app.thread_id()}")
    entry = watch.finish("Row_lock_wait", 1317)
    assert entry["Lock_time"] == entry["Row_lock_wait"]


@pytest.mark.slow
def test_a_row_lock_that_times_out(watch):
    run(watch.other, "BEGIN")
    run(watch.other, "UPDATE t SET v = 1 WHERE id = 1")
    run(watch.app, "SET innodb_lock_wait_timeout = 1")
    watch.running = watch.pool.submit(error_of, watch.app, "UPDATE t SET v = 2 WHERE id = 1")
    assert watch.finish("Row_lock_wait", 1205)["Lock_time"] > 0.9


def test_explain_analyze_names_the_waits(watch):
    run(watch.other, "BEGIN")
    run(watch.other, "UPDATE t SET v = 1 WHERE id = 1")
    plan = watch.pool.submit(run, watch.app, "EXPLAIN ANALYZE SELECT * FROM t WHERE id = 1 FOR UPDATE")
    watch.expect("Waiting for row lock")
    run(watch.other, "COMMIT")
    assert float(re.search(r"^Waits \(ms\): .*row_lock=([\d.]+)", plan.result()[0][0], re.M)[1]) >= 600 * HOLD_S
    assert re.search(r"storage=.* timestamp=", run(watch.app, "EXPLAIN ANALYZE SELECT * FROM t")[0][0])


@pytest.mark.parametrize("holding, sql", [
    (["LOCK TABLES t WRITE"], "SELECT * FROM t"), (["BEGIN", "UPDATE t SET v = 1"], "ALTER TABLE t ADD INDEX (v)"),
    (["BEGIN", "SELECT * FROM t"], "DROP TABLE t")])
def test_metadata_lock(watch, holding, sql):
    for statement in holding:
        run(watch.other, statement)
    watch.start(sql, "Waiting for table metadata lock")
    run(watch.other, "UNLOCK TABLES")
    run(watch.other, "COMMIT")
    assert watch.finish("Metadata_lock_wait")["Lock_time"] >= 0.6 * HOLD_S


def test_user_lock(watch):
    run(watch.other, "DO GET_LOCK('name', 0)")
    watch.start("DO GET_LOCK('name', 100)", "User lock")
    run(watch.other, "DO RELEASE_ALL_LOCKS()")
    watch.finish("User_lock_wait")


@pytest.mark.parametrize("sql, state, wait, error", [
    ("SELECT SLEEP(100)", "User sleep", "Sleep_wait", None),
    ("DO WAIT_FOR_EXECUTED_GTID_SET('11111111-1111-1111-1111-111111111111:1')", "Waiting for binlog", "Binlog_wait", 1317)])
def test_waits_that_the_statement_asks_for(watch, sql, state, wait, error):
    watch.start(sql, state)
    run(watch.other, f"KILL QUERY {watch.app.thread_id()}")
    watch.finish(wait, error)


def test_the_client_does_not_read(watch):
    watch.app._execute_command(pymysql.constants.COMMAND.COM_QUERY, "SELECT REPEAT('x', 500000) FROM t")
    watch.expect("Sending to client")
    watch.running = watch.pool.submit(lambda: watch.app._read_query_result() and None)
    watch.finish("Client_write_wait")


def test_the_client_does_not_send(watch, tmp_path):
    os.mkfifo(pipe := tmp_path / "rows")
    run(watch.other, "SET GLOBAL local_infile = ON")
    watch.start(f"LOAD DATA LOCAL INFILE '{pipe}' INTO TABLE t", "Receiving from client")
    pipe.write_text("100\t1\n")
    watch.finish("Client_read_wait")


# ---- Waits for other daemons. Shard 1 and shard 2 have their primaries on different storage daemons. ----


def primary_of(cluster, shard):
    return next(node["name"] for node in cluster.status() if node["role"] == "storage" and
                any(own["id"] == shard and own["role"] == "primary" for own in node["detail"]["store"]["shards"]))


def other_store(name):
    return {"store1": "store2", "store2": "store1"}[name]


@contextlib.contextmanager
def watched(cluster):
    cluster.mysql("CREATE DATABASE d; CREATE TABLE d.counted (id INT AUTO_INCREMENT PRIMARY KEY)")
    with contextlib.closing(Watch(cluster.sql_ports(), "d")) as watching:
        create_table(watching.other)
        watching.cluster = cluster
        yield watching


@pytest.fixture
def one_shard(tessera_only):
    with Cluster("--shards", "1", "--sql", "2") as cluster, watched(cluster) as watching:
        yield watching


def test_a_backup_does_not_confirm(one_shard):
    watch = one_shard
    with watch.cluster.paused("meta1", other_store(primary_of(watch.cluster, 1))):
        watch.start("UPDATE t SET v = 1 WHERE id = 1", "Waiting for secondary replica confirmation")
    watch.finish("Backup_confirmation_wait")


def test_a_backup_dies_before_it_confirms(one_shard):
    watch = one_shard
    backup = other_store(primary_of(watch.cluster, 1))
    with watch.cluster.paused("meta1", backup):
        watch.start("UPDATE t SET v = 2 WHERE id = 1", "Waiting for secondary replica confirmation")
        watch.cluster.crash(backup)
    watch.finish("Backup_confirmation_wait")


@pytest.mark.real_timeouts
def test_a_primary_fails(one_shard):
    watch = one_shard
    primary = primary_of(watch.cluster, 1)
    with watch.cluster.paused("meta1", primary):
        watch.start("SELECT v FROM t WHERE id = 1", UNRESPONSIVE)
        watch.cluster.crash(primary)
        watch.expect("Waiting for failover")
    assert watch.finish("Failover_wait")["Failover_wait"] >= 1.6 * HOLD_S


@pytest.mark.slow
@pytest.mark.parametrize("nodes, sql, state, wait", [
    (["meta1"], "CREATE VIEW v AS SELECT 1", "Waiting for schema change", "Schema_change_wait"),
    (["meta1", "store1", "store2"], "INSERT INTO counted VALUES ()", "Waiting for auto-increment values", "Auto_increment_wait"),
    (["meta1", "store1", "store2"], "START TRANSACTION WITH CONSISTENT SNAPSHOT", "Waiting for timestamp", "Timestamp_wait")])
def test_a_daemon_does_not_answer(one_shard, nodes, sql, state, wait):
    with one_shard.cluster.paused(*nodes):
        one_shard.start(sql, state)
    one_shard.finish(wait)


@pytest.mark.slow
def test_a_commit_waits_for_its_timestamp(tessera_only):
    with Cluster("--replicas", "1", "--shards", "2", "--sql", "2") as cluster, watched(cluster) as watch:
        counter = primary_of(cluster, 1)
        with cluster.paused("meta1", counter):
            # A read of a row in the other shard still succeeds.
            key = next(key for key in range(40) if
                       error_of(watch.app, f"SELECT /*+ MAX_EXECUTION_TIME(100) */ v FROM t WHERE id = {key}") is None)
            watch.start(f"UPDATE t SET v = 1 WHERE id = {key}", "Waiting for timestamp")
        watch.finish("Timestamp_wait")


@pytest.mark.slow
def test_the_disk_does_not_sync(tessera_only):
    disk = SmallDisk("ext4", 1024)
    with on_disks(Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--sql", "2"), {"store1": disk}) as cluster, \
            watched(cluster) as watch:
        with disk.stalled():
            watch.start("UPDATE t SET v = 1", "Waiting for redo log sync")
            reading = watch.pool.submit(run, watch.reader, "SELECT SUM(v) FROM d.t")
            watch.expect("Waiting for another transaction to commit", watch.reader)
        reading.result()
        assert watch.finish("Log_sync_wait")["Shards"] == 2


@pytest.mark.slow
def test_another_sql_daemon_does_not_answer(watch, scene):
    with scene.cluster.paused("meta1", "sql2"):
        watch.running = watch.pool.submit(error_of, watch.app, "SHOW GLOBAL STATUS")
        watch.running.result()
    watch.finish("Sql_daemons_wait")


@pytest.mark.slow
def test_a_worker_compiles_a_pattern(watch):
    plan = run(watch.app, "EXPLAIN ANALYZE SELECT v REGEXP CONCAT(v, REPEAT('[[:alpha:]]', 300)) FROM t WHERE id = 1")[0][0]
    assert "worker=" in plan, plan


# ---- Waits that last only moments, so that only the slow log can show them. ----


@pytest.mark.slow
def test_buckets_move(tessera_only):
    with Cluster("--shards", "2", "--sql", "2") as cluster, watched(cluster) as watch:
        scaling = watch.pool.submit(cluster.tool, "scale", "--storage", "4")
        while not scaling.done():
            error_of(watch.app, "UPDATE t SET v = v + 1")
        scaling.result()
        assert any("Bucket_move_wait" in entry for entry in slow_entries(watch.reader))


@pytest.mark.slow
def test_a_full_shard_frees_memory(tessera_only):
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "1", "--sql", "2", "--memory", "128M") as cluster, watched(cluster) as watch:
        run(watch.app, "CREATE TABLE b (id INT AUTO_INCREMENT PRIMARY KEY, v VARBINARY(8000)) STORAGE MEMORY")
        run(watch.app, "INSERT INTO b (v) SELECT '' FROM t a, t b, t c")
        insert = "INSERT INTO b (v) SELECT REPEAT('x', 8000) FROM t"
        while error_of(watch.app, insert) is None:
            pass

        def has_waited():
            """While the shard cleans up after a large transaction, a write waits for memory instead of failing."""
            run(watch.reader, "BEGIN")
            error_of(watch.reader, "DELETE FROM d.b WHERE v = ''")
            ending = watch.pool.submit(run, watch.reader, "ROLLBACK")
            while not ending.done():
                error_of(watch.app, insert)
            return any("Memory_wait" in entry for entry in slow_entries(watch.app))

        assert wait_until(has_waited, 60)


@pytest.mark.slow
def test_a_backfill_pauses_for_clients(one_shard):
    watch = one_shard
    run(watch.other, "INSERT INTO t SELECT 40 + a.id * 1600 + b.id * 40 + c.id, 0 FROM t a, t b, t c")
    run(watch.other, "UPDATE t SET v = id")
    altering = watch.pool.submit(run, watch.app, "ALTER TABLE t ADD UNIQUE (v)")
    while not altering.done():
        run(watch.other, "SELECT v FROM t WHERE id = 1")
    assert {"Cpu_queue_wait", "Schema_change_wait"} <= set(next(entry for entry in slow_entries(watch.reader) if "ALTER" in entry["sql"]))
