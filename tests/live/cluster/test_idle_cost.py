"""Tests the start time, processor time and memory of an idle cluster with a controller, two storage
daemons and one SQL daemon."""
import time

import pytest

from live import REPLICATED, Cluster, cpu_seconds, resident_kb, wait_until_idle
from timing import since

pytestmark = pytest.mark.real_timeouts

SECONDS = 10
START_SECONDS = 1.5
CPU_SHARE = 0.005
STORE_KB = 64 << 10
SQL_KB = 32 << 10
NODES = ("meta1", "store1", "store2", "sql1")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED) as cluster:
        wait_until_idle([cluster.pid(node) for node in NODES])
        yield cluster


@pytest.mark.alone
def test_a_new_cluster_answers_quickly(timing):
    start = time.monotonic()
    with Cluster(*REPLICATED) as cluster:
        assert cluster.mysql("SELECT 1", "-N") == "1\n"
        timing.expect("a new cluster answers", START_SECONDS, [since(start)])


def test_idle_daemons_use_almost_no_processor_time(cluster, seconds):
    pids = {node: cluster.pid(node) for node in (*NODES, "console")}
    before = {node: cpu_seconds(pid) for node, pid in pids.items()}
    time.sleep(seconds)
    for node, pid in pids.items():
        share = (cpu_seconds(pid) - before[node]) / seconds
        assert share < CPU_SHARE, f"{node} uses {share:.2%} of a core"


@pytest.mark.parametrize("node, limit_kb", [("store1", STORE_KB), ("store2", STORE_KB), ("sql1", SQL_KB)])
def test_an_idle_daemon_is_small(cluster, node, limit_kb):
    assert resident_kb(cluster.pid(node)) < limit_kb
