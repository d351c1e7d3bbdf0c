#!/usr/bin/env python3
"""gh_ost.py: gh-ost migrates a table on 8 shards while eight writers change it, and loses no write.

It runs the program that GH_OST names, or `gh-ost` on the PATH, in version 1.1.8 or later. Without one, the test is skipped.
The last line is "N passed, M failed".
"""
import os
import shutil
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from ledger_writers import Writers, connect  # noqa: E402
from live import Cases, Cluster, expect, output_of  # noqa: E402
from queries import run  # noqa: E402

PROGRAM = os.environ.get("GH_OST") or shutil.which("gh-ost")


def migrate(cluster, database, *options):
    with Writers(cluster.sql_ports(), database, row_count=20000) as writers:
        output_of([PROGRAM, "--host=127.0.0.1", f"--port={cluster.port}", "--user=root", f"--database={database}", "--table=t",
                   "--alter=ADD note VARCHAR(20) FIRST, MODIFY n BIGINT, ADD KEY (n)", "--allow-on-master", "--execute", "--verbose",
                   "--default-retries=10", f"--serve-socket-file={cluster.directory}/{database}.sock", *options])
    connection = connect(cluster.port, database)
    differing = set(run(connection, "SELECT id, n FROM t WHERE note IS NULL")) ^ set(writers.rows.items())
    expect(not differing, sorted(differing)[:20])
    print(f"# {sum(writers.counts)} writes, {len(writers.rows)} rows")


def main():
    results = Cases()
    if not PROGRAM:
        print("skipped: gh-ost is not installed, and GH_OST is not set")
        results.end()
    with Cluster("--binlog", "--shards", "8", "--sql", "2") as cluster:
        results.run("gh-ost follows files and positions", migrate, cluster, "plain")
        results.run("gh-ost counts the rows and drops the old table", migrate, cluster, "counted", "--exact-rowcount", "--ok-to-drop-table",
                    "--max-load=Threads_running=500")
    results.end()


main()
