#!/usr/bin/env python3
"""compare_command.py SECONDS [ROWS]: `tessera compare` finds one changed value of each type among ROWS rows (default 1000000).

The rows are imported from MySQL. Then each server follows the other for SECONDS / 10 while a few rows are written all the
time, which must cause no alarm and no long wait. The last line is "N passed, M failed".
"""
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from comparing import DIFFERENT, change_each_type, compare, expect_named, fill, hot_writes  # noqa: E402
from live import TOOL, Cases, Cluster, expect, import_from  # noqa: E402
from queries import run  # noqa: E402
from replica import catch_up, connect, run_all, value  # noqa: E402
from timing import JUDGES_TIMES  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")
TROUBLE_SECONDS = 6


def imports(cluster, mysql, rows):
    fill(mysql, rows)
    run(mysql, "ANALYZE TABLE d.types")
    start = time.monotonic()
    text = cluster.tool("import", f"mysql://root@127.0.0.1:{mysql.port}", check=False, timeout=3600)
    expect("Tessera follows MySQL" in text, text)
    print(f"     {rows} rows were imported and compared in {time.monotonic() - start:.1f} s", flush=True)


def names_unlogged_setting(cluster, mysql):
    run_all(mysql, "CREATE TABLE d.parts (a INT PRIMARY KEY)\nINSERT INTO d.parts VALUES (1)\nSET div_precision_increment = 9\n"
                   "ALTER TABLE d.parts ADD part VARCHAR(40) AS (CONCAT(a / 7)) STORED\nSET div_precision_increment = DEFAULT")
    with connect(cluster.port) as tessera:
        catch_up(mysql, tessera, "import")
        logs = "".join(log.read_text() for log in pathlib.Path(cluster.data).glob("*/tessera.log"))
        expect("the column 'd.parts.part' may differ" in logs, logs)
        compare(cluster, mysql.port, "--table", "d.parts", status=DIFFERENT)
        run(mysql, "DROP TABLE d.parts")
        catch_up(mysql, tessera, "import")


def compares_numbers_by_value(cluster, mysql):
    view = "CREATE OR REPLACE VIEW spelled.v AS SELECT {} + 1. AS a, 007 AS b, '.5' AS c"
    run_all(mysql, "CREATE DATABASE spelled\n" + view.format(".5"))
    with connect(cluster.port) as tessera:
        catch_up(mysql, tessera, "import")
    url = f"mysql://root@127.0.0.1:{mysql.port}/spelled"
    expect("reworded" not in compare(cluster, url), "equal numbers cause a note")
    run_all(mysql, f"SET sql_log_bin = 0\n{view.format('.6')}\nSET sql_log_bin = 1")
    compare(cluster, url, status=DIFFERENT)
    run(mysql, "DROP DATABASE spelled")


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


def long_query(start, source, _follower):
    with connect(source.port) as reader:
        run(source, "DO GET_LOCK('report', 0)")
        query = threading.Thread(target=run, args=(reader, "SELECT GET_LOCK('report', 600) FROM d.hot LIMIT 1"))
        query.start()
        time.sleep(0.3)
        next(line for line in start().stdout if "comparing:" in line)
        time.sleep(TROUBLE_SECONDS)
        run(source, "DO RELEASE_LOCK('report')")
        query.join()


def stalled_follower(start, _source, follower):
    command = start()
    next(line for line in command.stdout if "comparing:" in line)
    run_all(follower, "BEGIN\nSELECT * FROM d.hot FOR SHARE")
    time.sleep(TROUBLE_SECONDS)
    run(follower, "ROLLBACK")


def suspended_command(start, source, _follower):
    while True:  # A pause is so short that the signal can miss it.
        command = start()
        next(line for line in command.stdout if "comparing:" in line)
        while command.poll() is None:
            command.send_signal(signal.SIGSTOP)
            time.sleep(0.03)
            is_pausing = any(state in str(run(source, "SHOW PROCESSLIST")) for state in ("global read lock", "commit lock"))
            time.sleep(TROUBLE_SECONDS * is_pausing)
            command.send_signal(signal.SIGCONT)
            if is_pausing:
                return
            time.sleep(0.001)


def spares_writers(cluster, mysql, ports, trouble):
    """`ports` are those of the source and of its follower. The table d.drift differs, so each comparison needs a pause."""
    def start():
        expect(len(commands) < 30, "no pause was met")
        commands.append(subprocess.Popen([TOOL, "compare", f"mysql://root@127.0.0.1:{mysql.port}", "--table", "d.drift", "--data", cluster.data],
                                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        return commands[-1]

    commands = []
    with connect(ports[0]) as source, connect(ports[1]) as follower, hot_writes(ports[0], pause=0.02) as durations:
        run_all(source, "CREATE TABLE IF NOT EXISTS d.drift (n INT)\nSET sql_log_bin = 0")
        run(source, f"INSERT INTO d.drift VALUES ({ports[0]})")
        trouble(start, source, follower)
        text = commands[-1].communicate()[0]
    print(f"     the longest write took {max(durations):.2f} s", flush=True)
    expect(commands[-1].returncode == DIFFERENT and (max(durations) < TROUBLE_SECONDS / 2 or not JUDGES_TIMES), text)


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
        cases.run("the spelling of a number is no difference", compares_numbers_by_value, cluster, mysql)
        cases.run("a column that an unlogged setting affects is named", names_unlogged_setting, cluster, mysql)
        cases.run("one changed value of each type is named", finds_each_type, cluster, mysql, rows)
        cases.run("writes on MySQL cause no alarm", stays_calm, cluster, mysql, port, seconds / 10)
        for trouble in (long_query, stalled_follower, suspended_command):
            cases.run(f"writes on MySQL go on despite a {trouble.__name__}", spares_writers, cluster, mysql, (port, cluster.port), trouble)
        cases.run("MySQL follows Tessera", reverses, cluster, mysql)
        cases.run("writes on Tessera cause no alarm", stays_calm, cluster, mysql, cluster.port, seconds / 10)
        for trouble in (long_query, stalled_follower, suspended_command):
            cases.run(f"writes on Tessera go on despite a {trouble.__name__}", spares_writers, cluster, mysql, (cluster.port, port), trouble)
    cases.end()


if __name__ == "__main__":
    main()
