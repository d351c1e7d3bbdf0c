#!/usr/bin/python3
"""level_cost.py SIMULATOR: fails if a cost grows with the number of hosts (N6).

It compares the counts of `tessera-sim --census`, which are the same in every run. bench/growth has the full measurement.
"""
import json
import subprocess
import sys

WORK_FACTOR_MAX = 1.3  # From 16 hosts to 144.
MESSAGE_FACTOR_MAX = 2  # From 8 hosts to 144.
# The writes run long enough for their low watermarks.
PARTS = {"rest": "point_select:0:1000", "point_select": "point_select:100:40", "batch_read": "batch_read:100:40",
         "update_non_index": "update_non_index:50:200", "read_write": "read_write:20:100", "busy": "update_non_index:6000:8"}


def census(host_count, rows_per_host):
    output = subprocess.check_output([sys.argv[1], "--census", str(host_count), str(rows_per_host), *PARTS.values()])
    return dict(zip(PARTS, map(json.loads, output.splitlines()), strict=True))


def total(counts, figure):
    """Returns the figure for a transaction, or for a daemon if the cluster is idle."""
    return sum(daemon[figure] for daemon in counts["daemons"]) / (counts["transactions"] or len(counts["daemons"]))


def most(counts, figure):
    """The controller is left out, because it must watch all other daemons."""
    return max(daemon[figure] for daemon in counts["daemons"] if daemon["role"] != "controller")


def bounds(tiny, small, large):
    """Yields the name of each figure, its value on 144 hosts, and its limit."""
    for part in PARTS:
        yield f"{part}: errors", large[part]["errors"], 0
        for figure in ("work_us", "bytes"):
            yield f"{part}: {figure}", total(large[part], figure), WORK_FACTOR_MAX * total(small[part], figure)
        yield f"{part}: messages", total(large[part], "messages"), MESSAGE_FACTOR_MAX * total(tiny[part], "messages")
        few, many = (most(parts[part], "messages") / (parts[part]["transactions"] or 1) for parts in (tiny, large))
        yield f"{part}: messages of the busiest daemon", many, MESSAGE_FACTOR_MAX * few
    few, many = (max(most(parts[part], "periodic") * 1e6 / parts[part]["us"] for part in ("update_non_index", "read_write"))
                 for parts in (tiny, large))
    yield "low watermarks and horizons of a daemon in a second", many, MESSAGE_FACTOR_MAX * few
    # The system shard of the large cluster is saturated, which must not hold the clients back (FLOOR-2).
    few, many = (hosts * parts["busy"]["us"] / parts["busy"]["transactions"] for hosts, parts in ((16, small), (144, large)))
    yield "busy: microseconds between two commits of a host", many, WORK_FACTOR_MAX * few


def main():
    figures = list(bounds(census(8, 2048), census(16, 2048), census(144, 512)))
    for name, value, limit in figures:
        print(f"{name:52} {value:10.2f} of at most {limit:10.2f}{'  TOO MUCH' if value > limit else ''}")
    sys.exit(any(value > limit for _, value, limit in figures))


if __name__ == "__main__":
    main()
