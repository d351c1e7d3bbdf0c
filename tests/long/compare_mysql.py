#!/usr/bin/env python3
"""compare_mysql.py SECONDS [ROWS]: `tessera compare` finds one changed value of each type among ROWS rows (default 1000000).

The rows are imported from MySQL. Then each server follows the other for SECONDS / 10 while a few rows are written all the
time, which must cause no alarm. The last line is "N passed, M failed".
"""
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "live", "lib"))
from comparing import DIFFERENT, change_each_type, compare, expect_named, fill, hot_writes  # noqa: E402
from live import Cases, Cluster, expect, import_from  # noqa: E402
from queries import run  # noqa: E402
from replica import catch_up, connect, run_all, value  # noqa: E402

(launch,) = import_from("isolation", "launch")


def imports(cluster, mysql, rows):
    fill(mysql, rows)
    run(mysql, "ANALYZE TABLE d.types")
    start = time.monotonic()
    text = cluster.tool("import", f"mysql://root@127.0.0.1:{mysql.port}", check=False, timeout=3600)
    expect("Tessera follows MySQL" in text, text)
    print(f"     {rows} rows were imported and compared in {time.monotonic() - start:.1f} s", flush=True)


def finds_each_type(cluster, mysql, rows):
    changed = change_each_type(mysql, rows)
    start = time.monotonic()
    with hot_writes(mysql.port, pause=0.05):
        text = compare(cluster, mysql.port, "--chunk-rows", "5000", status=DIFFERENT)
    print(f"{text}     {rows} rows were compared in {time.monotonic() - start:.1f} s", flush=True)
    expect_named(text, changed)


def stays_calm(cluster, mysql, written_port, seconds):
    until, rechecks = time.monotonic() + seconds, 0
    with hot_writes(written_port):
        while time.monotonic() < until + (0 if rechecks else 120):
            rechecks += sum("rechecking" in compare(cluster, mysql.port, "--table", table) for table in ("d.hot", "d.log"))
    expect(rechecks > 0, "no comparison has met a write")


def reverses(cluster, mysql):
    with connect(cluster.port) as tessera:
        catch_up(mysql, tessera, "import")
        run_all(tessera, "STOP REPLICA\nRESET REPLICA ALL")
        cluster.tool("binlog", "on")
        missing = value(mysql, f"SELECT GTID_SUBTRACT('{value(tessera, 'SELECT @@gtid_executed')}', @@gtid_executed)")
        run(mysql, f"SET GLOBAL gtid_purged = '+{missing}'")
        run(mysql, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {cluster.port}, SOURCE_USER = 'root', "
                   "SOURCE_AUTO_POSITION = 1")
        run(mysql, "START REPLICA")


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    rows = int(sys.argv[2]) if len(sys.argv) > 2 else 1000000
    cases = Cases()
    with launch.private_mysql("--gtid-mode=ON", "--enforce-gtid-consistency=ON") as port, connect(port) as mysql, \
            Cluster("--sql", "2", "--storage", "1", "--replicas", "1", "--shards", "4", "--memory", "2G") as cluster:
        cases.run("the import is exact", imports, cluster, mysql, rows)
        cases.run("one changed value of each type is named", finds_each_type, cluster, mysql, rows)
        cases.run("writes on MySQL cause no alarm", stays_calm, cluster, mysql, port, seconds / 10)
        cases.run("MySQL follows Tessera", reverses, cluster, mysql)
        cases.run("writes on Tessera cause no alarm", stays_calm, cluster, mysql, cluster.port, seconds / 10)
    cases.end()


if __name__ == "__main__":
    main()
