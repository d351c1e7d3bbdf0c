#!/usr/bin/python3
"""compared_servers.py [SECONDS]: bench/compare measures each kind of server, and notices those that lose or delay writes.

It needs root. micromamba installs MySQL and DuckDB, unless MYSQL_DIRECTORY and DUCKDB_DIRECTORY name installations.
SECONDS is ignored. The last line is "N passed, M failed".
"""
import contextlib
import os
import subprocess
import sys
import tempfile

import pytest

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
sys.path[:0] = [os.path.join(ROOT, "tests", "live", "lib"), os.path.join(ROOT, "bench")]
import clusters  # noqa: E402
import failover  # noqa: E402
from hosts import has_namespaces  # noqa: E402
from live import BUILD, Cases, conda_installation, expect  # noqa: E402
from servers import Failure  # noqa: E402


def measure_and_resume(mysql, duckdb):
    with tempfile.TemporaryDirectory() as directory:
        command = [f"{ROOT}/bench/compare", "--build", BUILD, "--mysql", mysql, "--duckdb", f"{duckdb}/bin/duckdb", "--seconds", "0.5",
                   "--rounds", "1", "--failovers", "1", "--scale", "0.05", "--parts", "tpch,network,killed", "--results", f"{directory}/r"]
        first, second, other = (subprocess.run(command + more, capture_output=True, text=True) for more in ([], [], ["--rounds", "2"]))
    expect(first.returncode == 0, first.stderr)
    for text in ("Tessera / DuckDB", "query 18, against MySQL", "write_only, 64 clients, against Galera",
                 "read_write, 64 clients, against Semi-synchronous", "killed process, against Group Replication"):
        expect(text in first.stdout, f"{text} is missing from:\n{first.stdout}")
    expect(second.stdout == first.stdout, "the second run has measured again")
    expect(other.returncode != 0 and "Rounds" in other.stderr, "the results of different runs were mixed")


def catch_up(pair):
    pair.query(1, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 2")
    pair.query(0, "INSERT INTO d.t VALUES (1)")
    with pytest.raises(Failure, match="different rows"):
        pair.compare_replicas("d")
    pair.query(1, "START REPLICA SQL_THREAD")
    pair.catch_up()
    pair.compare_replicas("d")


def lose_commits(pair, hosts):
    """The source that is cut off acknowledges commits on its own, as it would after MySQL's default timeout."""
    promote = pair.fail_over

    def fail_over():
        pair.query(0, "SET GLOBAL rpl_semi_sync_source_enabled = OFF")
        promote()

    pair.fail_over = fail_over
    with pytest.raises(Failure, match="has lost$"):
        failover.measure(pair, hosts, "silent")
    expect(not pair.is_whole(), "an asynchronous pair counts as whole")


def main():
    cases = Cases()
    mysql = conda_installation("MYSQL_DIRECTORY", "mysqld", "mysql-server=8.4.2")
    duckdb = conda_installation("DUCKDB_DIRECTORY", "duckdb", "duckdb-cli=1.5.1")
    if not (mysql and duckdb and has_namespaces() and os.path.exists("/dev/net/tun")):
        print("skipped: the test needs micromamba, root, network namespaces and TUN devices")
        cases.end()
    with clusters.three_hosts() as hosts, contextlib.ExitStack() as stack:
        pair = clusters.SemiSynchronous("pair", hosts.directory, [hosts[1], hosts[2]], mysql)
        stack.callback(pair.stop)
        pair.start()
        pair.query(0, "CREATE DATABASE d", "CREATE TABLE d.t (id INT PRIMARY KEY)")
        pair.catch_up()
        cases.run("a replica that lags is noticed and awaited", catch_up, pair)
        cases.run("a failover that loses commits gets no figure", lose_commits, pair, hosts)
    cases.run("the comparison runs, and resumes only its own results", measure_and_resume, mysql, duckdb)
    cases.end()


if __name__ == "__main__":
    main()
