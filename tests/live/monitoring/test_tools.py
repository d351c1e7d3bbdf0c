"""Runs unmodified monitoring tools against a scene with known facts."""
import concurrent.futures
import contextlib
import os
import re
import subprocess

import pytest

from live import free_port, wait_until
from prometheus import Samples, fetch
from queries import run

EXPORTER = "prometheus-mysqld-exporter"


@pytest.fixture
def busy(scene):
    """A table of 100 rows, which has had 37 lookups by key on two SQL daemons."""
    connections = [scene.connect(0), scene.connect(1)]
    run(connections[0], "TRUNCATE performance_schema.events_statements_summary_by_digest")
    run(connections[0], "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, n INT, KEY by_n (n))")
    run(connections[0], "INSERT INTO t VALUES " + ", ".join(f"({key}, {key})" for key in range(1, 101)))
    for key in range(1, 38):
        run(connections[key % 2], f"SELECT n FROM t WHERE id = {key}")
    return scene


def export(port, user, *options):
    """Returns one scrape of mysqld_exporter, and the lines of its log that are not information."""
    address = f"127.0.0.1:{free_port()}"
    with subprocess.Popen([EXPORTER, f"--web.listen-address={address}", "--log.level=warn", *options], stderr=subprocess.PIPE, text=True,
                          env={**os.environ, "DATA_SOURCE_NAME": f"{user}@(127.0.0.1:{port})/"}) as process:
        def listens():
            with contextlib.suppress(OSError):
                return bool(fetch(f"http://{address}/"))
            return False

        try:
            assert wait_until(listens)
            text = fetch(f"http://{address}/metrics")
        finally:
            process.kill()
        return Samples(text), process.stderr.read().splitlines()


def test_mysqld_exporter_with_all_its_performance_schema_collectors(busy):
    root = busy.connect()
    run(root, "DROP USER IF EXISTS exporter")
    run(root, "CREATE USER exporter WITH MAX_USER_CONNECTIONS 3")
    run(root, "GRANT PROCESS, REPLICATION CLIENT ON *.* TO exporter")
    run(root, "GRANT SELECT ON *.* TO exporter")
    run(root, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {free_port()}, SOURCE_USER = 'r' FOR CHANNEL 'c'")
    usage = subprocess.run([EXPORTER, "--help"], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    collectors = re.findall(r"^ +(--collect\.perf_schema\.\w+)\s", usage, re.M)
    assert len(collectors) >= 12
    samples, log = export(busy.ports[1], "exporter", *collectors, "--collect.info_schema.processlist", "--collect.info_schema.tables",
                          "--collect.auto_increment.columns", "--collect.engine_innodb_status", "--collect.mysql.user")
    run(root, "RESET REPLICA ALL")

    # MySQL 8.4 no longer has the statement of this default collector.
    assert [line for line in log if not (busy.is_mysql and "slave_status" in line)] == []
    assert samples.values("mysql_up") == [1]
    assert samples.values("mysql_global_status_threads_connected") == [len(busy.connections) + 1]
    lookup = {"schema": "scene", "digest_text": "SELECT `n` FROM `t` WHERE `id` = ?"}
    for name in ("total", "rows_sent_total", "rows_examined_total"):
        assert samples.values("mysql_perf_schema_events_statements_" + name, **lookup) == [37]
    assert samples.sum("mysql_perf_schema_events_statements_sum_total") > 37
    table = {"schema": "scene", "name": "t"}
    assert samples.values("mysql_perf_schema_table_io_waits_total", operation="insert", **table) == [100]
    assert samples.values("mysql_perf_schema_index_io_waits_total", operation="fetch", index="PRIMARY", **table) == [37]
    assert samples.values("mysql_perf_schema_index_io_waits_total", operation="fetch", index="by_n", **table) == [0]
    assert samples.values("mysql_perf_schema_external_lock_waits_total", **table)
    assert samples.sum("mysql_perf_schema_events_waits_total") > 0
    assert samples.sum("mysql_perf_schema_file_events_bytes_total", mode="write") > 0
    assert samples.sum("mysql_perf_schema_file_instances_bytes", mode="write") > 0
    assert samples.sum("mysql_perf_schema_memory_events_used_bytes") > 0
    assert samples.sum("mysql_perf_schema_last_applied_transaction_end_apply_timestamp_seconds", channel_name="c") == 0
    if not busy.is_mysql:
        assert samples.values("mysql_exporter_last_scrape_error") == [0]
        assert samples.values("mysql_slave_status_slave_sql_running", channel_name="c", master_host="127.0.0.1") == [0]


def tool_output(*command):
    done = subprocess.run(command, text=True, capture_output=True, stdin=subprocess.DEVNULL, timeout=300)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout
    return done.stdout


def test_pt_mysql_summary_sees_a_blocker_and_its_victim(busy):
    blocker, victim = busy.connect(0), busy.connect(1, ssl={"check_hostname": False})
    run(blocker, "BEGIN")
    run(blocker, "UPDATE t SET n = 0 WHERE id = 1")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(run, victim, "DELETE FROM t WHERE id = 1")
        try:
            assert wait_until(lambda: run(blocker, "SELECT * FROM performance_schema.data_lock_waits"))
            output = tool_output("pt-mysql-summary", "--sleep", "1", "--databases", "scene", "--host", "127.0.0.1",
                                 "--port", str(busy.ports[0]), "--user", "root")
        finally:
            run(blocker, "ROLLBACK")
    facts = {name.strip(): value.strip() for name, value in re.findall(r"^(.*?) \|(.*)$", output, re.M)}
    assert "# The End" in output
    assert facts["Processes"].startswith(f"{len(busy.connections) + 1} connected")
    assert facts["Page Size"] == "16k" and re.fullmatch(r"\d+%", facts["Buffer Pool Fill"])
    assert facts["SSL"] == "Yes"
    assert "2xACTIVE" in facts["Transaction States"]
    assert re.search(r"^  scene +1 ", output, re.M), "the one table of the database is missing"
