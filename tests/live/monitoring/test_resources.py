"""Tests the summaries of waits, files, memory and table locks, and the tables about replication."""
import concurrent.futures

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import error_of, run

pytestmark = pytest.mark.usefixtures("tessera_only")
PICOSECONDS = 10 ** 12


def summary(connection, table, columns, condition):
    (row,) = run(connection, f"SELECT {columns} FROM performance_schema.{table} WHERE {condition}")
    return row


def test_the_waits_of_all_daemons_are_summed(scene):
    first, second = scene.connect(0), scene.connect(1)
    for connection, seconds in ((first, 0.05), (second, 0.1), (second, 0.15)):
        run(connection, f"DO SLEEP({seconds})")
    count, total, least, average, most = summary(
        first, "events_waits_summary_global_by_event_name", "COUNT_STAR, SUM_TIMER_WAIT, MIN_TIMER_WAIT, AVG_TIMER_WAIT, MAX_TIMER_WAIT",
        "EVENT_NAME = 'wait/tessera/sleep'")
    assert count == 3 and total >= 0.29 * PICOSECONDS and most >= 0.14 * PICOSECONDS
    assert 0.04 * PICOSECONDS <= least <= average <= most and average == pytest.approx(total / 3, rel=1e-3)


def check_a_megabyte_is_counted(connection, copies):
    def figures():
        return (*summary(connection, "file_summary_by_event_name", "SUM_NUMBER_OF_BYTES_WRITE", "EVENT_NAME LIKE '%/redo'"),
                *summary(connection, "memory_summary_global_by_event_name", "CURRENT_NUMBER_OF_BYTES_USED, SUM_NUMBER_OF_BYTES_FREE",
                         "EVENT_NAME = 'memory/tessera/rows'"),
                int(run(connection, "SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_bytes_data'")[0][1]))

    run(connection, "CREATE TABLE t (id INT PRIMARY KEY, filler VARBINARY(1000))")
    before = figures()
    run(connection, "INSERT INTO t VALUES " + ", ".join(f"({key}, RANDOM_BYTES(1000))" for key in range(1000)))
    assert wait_until(lambda: figures()[1] - before[1] >= copies * 10 ** 6)
    written, used, _, pool = (later - earlier for later, earlier in zip(figures(), before))
    assert written >= copies * 10 ** 6 and used < copies * 1.8 * 10 ** 6 and copies * 10 ** 6 <= pool < copies * 1.8 * 10 ** 6
    run(connection, "DROP TABLE t")
    run(connection, "PURGE HISTORY")
    assert wait_until(lambda: figures()[2] - before[2] >= copies * 10 ** 6)
    files = run(connection, "SELECT DISTINCT LEFT(FILE_NAME, 12) FROM performance_schema.file_summary_by_instance "
                            "WHERE EVENT_NAME LIKE '%/redo' AND COUNT_WRITE > 0 ORDER BY 1")
    assert files == tuple((f"store{number + 1}/redo/",) for number in range(copies))


def test_files_and_memory_count_each_replica(scene):
    check_a_megabyte_is_counted(scene.connect(1), 2)


def test_the_size_of_the_buffer_pool_is_the_memory_for_rows(scene):
    root = scene.connect(0)
    limit = sum(node["detail"]["store"]["row_cache"]["limit_bytes"] for node in scene.cluster.status() if node["role"] == "storage")
    size = limit // 16384 * 16384
    assert wait_until(lambda: run(root, "SELECT @@innodb_buffer_pool_size") == ((size,),))
    assert dict(run(root, "SHOW GLOBAL VARIABLES"))["innodb_buffer_pool_size"] == str(size)


def test_an_embedded_server_counts_only_once():
    with Cluster("--embedded") as cluster:
        cluster.mysql("CREATE DATABASE d")
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True) as connection:
            check_a_megabyte_is_counted(connection, 1)
            areas = run(connection, "SELECT EVENT_NAME FROM performance_schema.memory_summary_global_by_event_name WHERE COUNT_ALLOC > 0")
            assert areas == (("memory/tessera/rows",), ("memory/tessera/sql_daemons",))


def test_waits_for_a_table_lock_are_counted_by_table(scene):
    holder, reader, writer = scene.connect(0), scene.connect(0), scene.connect(1)
    run(holder, "CREATE TABLE t (a INT)")
    run(holder, "CREATE TABLE free (a INT)")
    run(holder, "LOCK TABLES t WRITE")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = [pool.submit(run, reader, "SELECT * FROM t, free"), pool.submit(run, writer, "INSERT INTO t VALUES (1)")]
        assert wait_until(lambda: sum("metadata lock" in (row[6] or "") for row in run(holder, "SHOW PROCESSLIST")) == 2)
        run(holder, "UNLOCK TABLES")
        [statement.result() for statement in waiting]
    rows = run(holder, "SELECT OBJECT_NAME, COUNT_STAR, COUNT_READ, COUNT_READ_EXTERNAL, COUNT_WRITE_EXTERNAL, MAX_TIMER_WRITE_EXTERNAL > 0 "
                       "FROM performance_schema.table_lock_waits_summary_by_table WHERE OBJECT_SCHEMA = 'scene' ORDER BY 1")
    assert rows == (("free", 0, 0, 0, 0, 0), ("t", 2, 1, 1, 1, 1))
    assert summary(holder, "table_io_waits_summary_by_table", "COUNT_WRITE", "OBJECT_SCHEMA = 'scene' AND OBJECT_NAME = 't'") == (1,)


def test_a_channel_has_a_worker_and_a_status_under_the_old_names(scene):
    root = scene.connect(0)
    workers = "SELECT CHANNEL_NAME, SERVICE_STATE, LAST_ERROR_NUMBER FROM performance_schema.replication_applier_status_by_worker"
    assert run(root, workers) == ()
    run(root, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {free_port()}, SOURCE_USER = 'r' FOR CHANNEL 'c'")
    assert run(root, workers) == (("c", "OFF", 0),)
    run(root, "START REPLICA")
    assert run(scene.connect(1), workers) == (("c", "ON", 0),)
    with root.cursor(pymysql.cursors.DictCursor) as cursor:
        cursor.execute("SHOW SLAVE STATUS")
        status = cursor.fetchone()
    assert (status["Master_Host"], status["Slave_IO_Running"], status["Seconds_Behind_Master"]) == ("127.0.0.1", "Connecting", None)
    assert not [name for name in status if "Source" in name or "Replica_" in name] and "Replicate_Do_DB" in status
    run(root, "STOP REPLICA")
    run(root, "RESET REPLICA ALL")


def test_an_account_without_privileges_reads_none_of_these_tables(scene):
    run(scene.connect(), "CREATE USER nobody_special")
    stranger = scene.connect(user="nobody_special", database=None)
    for table in ("events_waits_summary_global_by_event_name", "file_summary_by_event_name", "file_summary_by_instance",
                  "memory_summary_global_by_event_name"):
        assert error_of(stranger, f"SELECT * FROM performance_schema.{table}") == 1142
    assert error_of(stranger, "SELECT * FROM performance_schema.replication_applier_status_by_worker") == 1227
    assert error_of(stranger, "SELECT * FROM information_schema.INNODB_CMP") == 1227
