"""Tests that small clients keep their rate beside large statements. tests/measure.py has more kinds of large work.

The fixture `timing` cannot judge this. It excuses the time that the daemons spend in run queues, and large work
keeps them there even on an idle machine.
"""
import json
import os
import pathlib
import time

import pytest

from commands import succeeds
from live import TOOL, Cluster, free_port
from timing import JUDGES_TIMES

pytestmark = pytest.mark.alone
REDIS_PORT = free_port()
ATTEMPTS, PROCESSORS_MIN = 3, 1.7


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "1", "--sql", "1", "--memory", "2G", "--redis-port", str(REDIS_PORT)) as running:
        running.tool("bench", "mixed", "--load-only", "--scale", "0.3")
        yield running


def available_seconds(pids):
    """Returns the processor time so far that was idle, or that these processes and the finished benchmarks have used."""
    ticks = pathlib.Path("/proc/stat").read_text().split()[4:6]
    for pid in pids:
        ticks += pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + os.times().children_user + os.times().children_system


@pytest.mark.parametrize("large", ["scan", "sort", "lua", "ingest", "update", "delete", "index"])
def test_small_clients_keep_their_rate(cluster, large):
    """A stall of the machine spoils one attempt, but a request that waits for large work does so in all of them."""
    pids = [cluster.pid(node) for node in cluster.nodes()]
    for _ in range(ATTEMPTS):
        start, before = time.monotonic(), available_seconds(pids)
        report = json.loads(succeeds(TOOL, "bench", "mixed", "--data", cluster.data, "--redis", f"redis://127.0.0.1:{REDIS_PORT}",
                                     "--run-only", "--no-check", "--json", "--large", large, "--seconds", 1.2))
        processors = (available_seconds(pids) - before) / (time.monotonic() - start)
        small = report["phases"][0]["small"]
        assert set(small) == {"read", "write", "transaction", "batch", "get"}
        lost = {kind: result for kind, result in small.items() if not result["kept_rate"]}
        print(small)
        if not lost or not JUDGES_TIMES:
            return
        if processors < PROCESSORS_MIN:
            pytest.skip(f"the run was disturbed: the machine has left it only {processors:.1f} processors")
    pytest.fail(f"these clients have lost their rate: {lost}")
