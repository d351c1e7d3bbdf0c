"""Tests `tessera health` on one machine. tests/live/hosts/test_tolerance.py has the tests with several hosts."""
import concurrent.futures
import fcntl
import os
import subprocess

import pytest

from hosts import TOOL
from live import Cluster, wait_until


def health(data, *arguments):
    run = subprocess.run([TOOL, "health", *arguments, "--data", data], capture_output=True, text=True, timeout=120)
    assert run.returncode == (1 if run.stdout.startswith("not ") else 0) and run.stdout.count("\n") == 1, run
    return run.stdout.strip()


def test_a_foreground_process_is_alive_before_it_has_a_cluster(tmp_path):
    assert health(tmp_path / "missing", "alive").startswith("not alive")
    with open(tmp_path / "foreground", "w") as file:
        print(os.getpid(), file=file, flush=True)
        assert health(tmp_path, "alive").startswith("not alive")
        fcntl.lockf(file, fcntl.LOCK_EX)
        assert health(tmp_path, "alive") == "alive"
        assert health(tmp_path, "ready").startswith("not ready")
        assert health(tmp_path, "stoppable").startswith("not stoppable")


@pytest.mark.parametrize("options, node, reason", [
    (("--embedded",), "sql1", "sql1 is down"), (("--storage", "1", "--replicas", "1", "--sql", "1"), "store1", "cannot reach all rows")])
@pytest.mark.real_timeouts
def test_a_machine_is_ready_while_it_reaches_its_rows_and_is_never_stoppable(options, node, reason):
    with Cluster(*options) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        assert health(cluster.data, "ready", "--wait", "60") == "ready"
        assert health(cluster.data, "alive") == "alive"
        assert health(cluster.data, "stoppable") == "not stoppable: this is the cluster's only host"
        assert wait_until(lambda: "It runs on one host" in cluster.tool("status"))
        cluster.tool("kill", node)
        assert wait_until(lambda: reason in health(cluster.data, "ready"))
        waiting = pool.submit(health, cluster.data, "ready", "--wait", "100")
        cluster.tool("start")
        assert waiting.result() == "ready"
        cluster.tool("down")
        assert health(cluster.data, "alive") == "not alive: no supervisor is running"
