"""Tests `tessera restart`, and `tessera up` in the foreground as a service manager runs it.

The test plays systemd's part in the protocols. tests/long/hosts/debian_package.py runs the real one.
"""
import contextlib
import os
import re
import socket
import subprocess

import pytest

from cluster.test_join import Machine
from live import TOOL, Cluster, wait_until


def parent_of(pid):
    with open(f"/proc/{pid}/stat", encoding="utf8") as stat:
        return int(stat.read().rsplit(")", 1)[1].split()[1])


def pids(cluster):
    return {node["name"]: node["pid"] for node in cluster.status()}


@pytest.fixture
def cluster():
    with Cluster("--memory", "512M") as running:
        running.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2)")
        yield running


@contextlib.contextmanager
def service(cluster, *command):
    """Runs the command with a journal as its output. Yields the process and the journal's path once it has notified."""
    path = f"{cluster.directory}/journal"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, open(path, "a", encoding="utf8") as journal:
        manager.bind(f"{cluster.directory}/notify")
        manager.settimeout(60)
        facts = os.fstat(journal.fileno())
        environment = {**os.environ, "NOTIFY_SOCKET": manager.getsockname(), "JOURNAL_STREAM": f"{facts.st_dev}:{facts.st_ino}"}
        with subprocess.Popen(command, env=environment, stdout=journal, stderr=journal) as process:
            try:
                while manager.recv(100) != b"READY=1":
                    pass
                yield process, path
            finally:
                process.terminate()


def has_line(path, pattern):
    with open(path, encoding="utf8") as file:
        return re.search(pattern, file.read(), re.MULTILINE)


def test_restart_replaces_one_daemon_or_all(cluster):
    before = pids(cluster)
    cluster.tool("restart", "store2")
    middle = pids(cluster)
    assert [name for name in before if before[name] != middle[name]] == ["store2"]
    cluster.tool("restart")
    assert not set(pids(cluster).values()) & {0, *middle.values()}
    assert cluster.mysql("SELECT SUM(id) FROM d.t", "-N") == "3\n"


def test_a_service_is_ready_when_it_serves_and_keeps_its_daemons(cluster):
    cluster.tool("down")
    with service(cluster, TOOL, "up", "--data", cluster.data) as (up, journal):
        assert all(node["detail"]["ready"] for node in cluster.status() if node["detail"])
        assert wait_until(lambda: all(has_line(journal, f"^<6>{node}: ready to serve$") for node in cluster.nodes()))
        assert "store1: ready to serve" in cluster.tool("logs", "store1")
        for command in (["restart"], ["stop", "sql1"], ["up", "--background"], ["start", "--safe-mode"]):
            cluster.tool(*command)
        assert "in safe mode: sql1" in cluster.tool("status")
        assert {parent_of(parent_of(pid)) for pid in pids(cluster).values()} == {up.pid}
        assert has_line(journal, "^<4>sql1: starting in safe mode")
        assert cluster.mysql("SELECT SUM(id) FROM d.t", "-N") == "3\n"
        cluster.tool("down")
        assert up.wait(60) == 0


def test_a_failed_start_under_a_service_is_reported_at_once(cluster):
    cluster.tool("down")
    with service(cluster, TOOL, "up", "--data", cluster.data):
        cluster.tool("stop", "store2")
        os.unlink(f"{cluster.data}/store2/peer.sock")
        os.mkdir(f"{cluster.data}/store2/peer.sock", 0o700)
        assert "store2 exited before it was ready" in cluster.tool("start", check=False)


def test_a_single_daemon_notifies_and_logs_to_the_journal(cluster):
    command = (f"{TOOL}-sqld", "--embedded", "--port=0", "--memory=64M", f"--data={cluster.directory}/single")
    with service(cluster, *command) as (_, journal):
        assert wait_until(lambda: has_line(journal, "^<6>sql1: ready to serve$"))


@pytest.mark.real_timeouts
def test_a_witness_and_a_host_that_waits_for_the_others_are_ready():
    with Machine("first") as first, Machine("witness") as witness, Machine("late") as late:
        invitation = first.found().invite()
        witness.join(invitation, "--witness", "--no-start", check=False)
        with service(witness, TOOL, "up", "--data", witness.data):
            assert witness.pid("meta2")
        late.join(invitation, "--no-start", check=False)
        first.tool("down")
        with service(late, TOOL, "up", "--data", late.data, "--timeout=1") as (up, _):
            first.tool("up", "--background", "--alone")  # The witness is down.
            assert wait_until(lambda: late.mysql("SELECT 1", "-N", check=False) == "1\n", 60) and up.poll() is None
