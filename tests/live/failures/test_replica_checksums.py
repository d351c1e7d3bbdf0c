"""Tests the background comparison of replicas (R11). The test damages a row in the memory of a backup,
as a bad memory chip would, and then follows docs/operating/disks.md to repair it."""
import os
import re
import shutil

import pytest

from live import Cluster, wait_until
from small_disk import are_in_sync, log_of, stores_of

MARK = b"a row that is going to be damaged"


def damage(pid):
    """Changes every copy of MARK in the rows of a storage daemon. Returns their number."""
    count = 0
    with open(f"/proc/{pid}/maps") as maps, open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
        for line in maps:
            start, end = (int(number, 16) for number in line.split()[0].split("-"))
            # Only the region for the rows has about the size of --memory.
            if line.split()[1] != "rw-p" or not 32 << 20 <= end - start <= 256 << 20:
                continue
            for match in re.finditer(MARK, os.pread(memory.fileno(), end - start, start)):
                count += os.pwrite(memory.fileno(), b"A", start + match.start())
    return count


def shard_of(cluster, name):
    return stores_of(cluster)[name]["detail"]["store"]["shards"][0]


def restart(cluster, name):
    """A change of the in-sync set makes the primary compare soon."""
    cluster.tool("stop", name)
    cluster.tool("start", name)
    assert wait_until(lambda: are_in_sync(cluster))


def test_a_damaged_row_is_found_and_repaired():
    with Cluster("--storage", "3", "--replicas", "3", "--shards", "1", "--memory", "128M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, v VARCHAR(100)); INSERT INTO d.t VALUES " +
                      ",".join(f"({i}, '{MARK.decode() if i == 1500 else i}')" for i in range(2000)))
        assert wait_until(lambda: are_in_sync(cluster))
        primary, damaged, third = sorted(stores_of(cluster), key=lambda name: shard_of(cluster, name)["role"] != "primary")
        cluster.wait_until_quiescent()
        assert "differs" not in cluster.tool("status", check=False)
        try:
            assert damage(cluster.pid(damaged)) > 0
        except PermissionError:
            pytest.skip("writing to the memory of a daemon needs root")
        restart(cluster, third)
        assert wait_until(lambda: f"{primary} differs from its secondary {damaged} in table d.t" in cluster.tool("status", check=False))
        assert f"table d.t differs between this primary and {damaged}" in log_of(cluster, primary)
        assert "differs" in log_of(cluster, damaged) and "differs" not in log_of(cluster, third)

        cluster.tool("stop", damaged)
        shutil.move(os.path.join(cluster.data, damaged), os.path.join(cluster.directory, "damaged"))
        cluster.tool("start", damaged)
        assert wait_until(lambda: are_in_sync(cluster))
        passes = shard_of(cluster, primary)["comparisons"]
        assert wait_until(lambda: shard_of(cluster, primary)["comparisons"] > passes)
        assert shard_of(cluster, primary)["differences"] == [] and shard_of(cluster, primary)["ranges_not_compared"] == 0
