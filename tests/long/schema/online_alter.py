#!/usr/bin/env python3
"""online_alter.py [SECONDS [ROWS]]: runs each kind of ALTER TABLE on a million rows beside eight writers.

No client may get an error, and the rows must equal the writers' ledgers. The times are only printed.
tests/measure.py compares the latencies beside an ALTER with those of the last release.

The cluster has eight shards and two SQL daemons. SECONDS is ignored, because the work is fixed. The last line is
"N passed, M failed".
"""
import os
import statistics
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from alter_load import INSTANT, STATEMENTS, Load  # noqa: E402
from live import Cases, Cluster  # noqa: E402

SMALL_ROWS = 10


def main():
    cases, row_count = Cases(), int(sys.argv[2]) if len(sys.argv) > 2 else 10**6
    with Cluster("--storage", "4", "--shards", "4", "--sql", "2") as cluster:
        small = Load(cluster, SMALL_ROWS)
        small_seconds = statistics.median(small.alter(change).seconds for change in STATEMENTS[:len(INSTANT)])
        large, durations = Load(cluster, row_count), []
        print("  seconds  statements  slowest ms  ALTER TABLE")
        for change in STATEMENTS:
            report = large.alter(change)
            durations.append(report.seconds)
            print(f"{report.seconds:9.3f} {report.statement_count:11} {report.slowest_seconds * 1000:11.0f}  {change}", flush=True)
            cases.fact(f"{change}: no error, and the rows equal the ledgers", not report.faults, report.faults[:3])
    large_seconds = statistics.median(durations[:len(INSTANT)])
    print(f"an instant change takes {small_seconds * 1000:.0f} ms on {SMALL_ROWS} rows and {large_seconds * 1000:.0f} ms on {row_count}")
    cases.end()


main()
