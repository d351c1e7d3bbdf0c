#!/usr/bin/python3
"""garbage_collection_rate.py SECONDS: tests that garbage collection keeps up with sysbench's oltp_update_index.

sysbench runs 32 threads against two replicas with 256 MB each. It runs alone for half of the time, and beside an
idle open transaction for the other half. No statement may fail. In each case the resident memory of a storage
daemon may grow by at most 10% between the middle and the end. The last line is "N passed, M failed".
"""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from checkpoint_stalls import Cases, Cluster, connect, expect  # noqa: E402
from live import output_of  # noqa: E402

GROWTH_MAX = 1.1


def resident_kib(cluster):
    with open(f"/proc/{cluster.pid('store1')}/status", encoding="latin1") as status:
        return int(re.search(r"VmRSS:\s*(\d+)", status.read())[1])


def stays_flat(statements, seconds):
    with Cluster("--replicas", "2", "--memory", "256M") as cluster:
        sysbench = ["sysbench", "oltp_update_index", "--mysql-host=127.0.0.1", f"--mysql-port={cluster.port}", "--mysql-user=root",
                    "--mysql-db=s", "--table-size=50000", "--threads=32", f"--time={seconds // 2}"]
        cluster.mysql("CREATE DATABASE s")
        output_of([*sysbench, "prepare"])
        idle, sizes, count = connect(cluster.port).cursor(), [], 0
        for statement in statements:
            idle.execute(statement)
        for _ in range(2):
            count += int(re.search(r"transactions:\s*(\d+)", output_of([*sysbench, "run"], timeout=seconds + 60))[1])
            sizes.append(resident_kib(cluster))
        print(f"     {count} updates; a storage daemon has {sizes[0]} KiB, then {sizes[1]}", flush=True)
        expect(sizes[1] <= sizes[0] * GROWTH_MAX, "it grows")


def main():
    seconds = max(int(sys.argv[1]) // 2 if len(sys.argv) > 1 else 0, 60)
    cases = Cases()
    cases.run("updates alone", stays_flat, (), seconds)
    cases.run("beside an idle transaction", stays_flat, ("BEGIN", "SELECT COUNT(*) FROM sbtest1"), seconds)
    cases.end()


if __name__ == "__main__":
    main()
