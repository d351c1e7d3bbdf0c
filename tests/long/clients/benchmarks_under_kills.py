#!/usr/bin/env python3
"""benchmarks_under_kills.py SECONDS: the checks of `tessera bench` pass although daemons are killed under the load.

Each benchmark gets a new cluster and an equal share of SECONDS, but runs until both storage daemons and a SQL daemon have
been killed in turn and have come back. The clients must commit while each daemon is down, and again after it is back. The
last line is "N passed, M failed".
"""
import json
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import TOOL, Cases, Cluster, expect, wait_until  # noqa: E402

# Each benchmark has its options, and a query whose answer changes when its clients commit.
BENCHMARKS = {
    "hopsfs": (["--scale", "0.1", "--mix", "write_heavy"], "SELECT MAX(modification_time) FROM hdfs_inodes"),
    "tpcc": (["--scale", "0.1"], "SELECT SUM(d_next_o_id) FROM district"),
    "keys": (["--scale", "0.1", "--mix", "mixed", "--api", "library"], "SELECT MAX(version) FROM pairs"),
}
VICTIMS = ["store1", "store2", "sql1"]  # Only the death of a SQL daemon leaves a client's commit in doubt.


def wait_for_commits(cluster, name, bench):
    """Waits until the query has given several answers, so that the next failure meets transactions in flight."""
    answers = set()

    def has_advanced():
        expect(bench.poll() is None, "the benchmark has ended")
        answer = cluster.mysql(BENCHMARKS[name][1], "-N", f"bench_{name}", check=False)
        if not answer.startswith("ERROR"):
            answers.add(answer)
        return len(answers) >= 5

    expect(wait_until(has_advanced, 120), "the clients commit nothing")


def kill_and_restart(cluster, name, bench, node):
    wait_for_commits(cluster, name, bench)
    cluster.tool("kill", node)
    wait_for_commits(cluster, name, bench)
    cluster.tool("start", node)
    expect(wait_until(lambda: all(node["state"] == "serving" for node in cluster.status()), 120), f"{node} does not serve again")


def survives(name, seconds):
    options = BENCHMARKS[name][0]
    with Cluster("--shards", "4", "--sql", "2", "--memory", "4G") as cluster:
        cluster.tool("bench", name, *options, "--load-only")
        command = [TOOL, "bench", name, *options, "--run-only", "--seconds", "1000000", "--json", "--data", cluster.data]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as bench:
            end, kill_count = time.monotonic() + seconds, 0
            try:
                while kill_count < len(VICTIMS) or time.monotonic() < end:
                    kill_and_restart(cluster, name, bench, VICTIMS[kill_count % len(VICTIMS)])
                    kill_count += 1
                wait_for_commits(cluster, name, bench)
            finally:
                bench.send_signal(signal.SIGINT)  # The benchmark then finishes its operations, and checks the data.
                output = bench.communicate()[0]
                expect(bench.returncode == 0, f"the benchmark ended with {bench.returncode}: {output[output.find('checks'):]}")
    report = json.loads(output)
    run = report["run"]
    print(f"     {name}: {kill_count} kills, {run['operations']} operations, {run['retries']} retries, "
          f"{run['unknown_outcomes']} unknown outcomes, {len(report['checks'])} checks passed")


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    cases = Cases()
    for name in BENCHMARKS:
        cases.run(f"{name} passes its checks after daemons were killed", survives, name, seconds / len(BENCHMARKS))
    cases.end()


if __name__ == "__main__":
    main()
