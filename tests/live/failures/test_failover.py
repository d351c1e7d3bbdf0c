"""Tests that no acknowledged commit is lost, and that writes resume within a second, while daemons
fail.

One round kills each storage daemon, pauses one, and then kills all daemons at once. Rounds repeat
for --seconds. The clients record every outcome (lib/ledger.py). sysbench's oltp_read_write runs
alongside them and may see only retriable errors.
"""
import os
import random
import subprocess
import tempfile
import time

import pytest

import ledger
from live import Cluster, wait_until

pytestmark = pytest.mark.real_timeouts

CLIENTS = 8
STALL_SECONDS = 1.0
SECONDS = 20


class Load:
    """Runs sysbench's oltp_read_write, which exits at any error that is not retriable. It cannot
    reconnect to a restarted server, so each round starts it anew."""

    ERRORS = "1213,1205,2013,2006"

    def __init__(self, cluster):
        self.command = ["sysbench", "oltp_read_write", "--mysql-host=127.0.0.1", f"--mysql-port={cluster.port}", "--mysql-user=root",
                        "--mysql-db=ledger", "--tables=2", "--table-size=1000", "--threads=4", "--time=86400",
                        "--report-interval=1", f"--mysql-ignore-errors={self.ERRORS}"]
        subprocess.run([*self.command, "prepare"], check=True, capture_output=True, timeout=120)

    def begin(self):
        self.output = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([*self.command, "run"], stdout=self.output, stderr=subprocess.STDOUT)

    def lines(self):
        return os.pread(self.output.fileno(), 1 << 24, 0).decode().splitlines()

    def busy_seconds(self):
        return sum("tps: " in line and float(line.split("tps: ")[1].split()[0]) > 0 for line in self.lines())

    def end(self, check):
        wait_until(lambda: self.process.poll() is not None or self.busy_seconds() > 0)
        code = self.process.poll()
        self.process.terminate()
        self.process.wait(30)
        lines, busy = self.lines(), self.busy_seconds()
        check("oltp_read_write met only retriable errors", code is None, f"{code}: " + "; ".join(lines[-8:]))
        check("oltp_read_write went on", busy > 0)


def settled(cluster):
    """Waits until every storage node is in sync again."""
    def is_in_sync():
        out = cluster.tool("status")
        return out.count("serving") >= 4 and out.count("store1 store2") == 2
    return wait_until(is_in_sync, 120)


def kill_one(cluster, clients, check, node):
    time.sleep(random.uniform(0.2, 1.0))
    cluster.tool("kill", node)
    ledger.await_commits(clients)
    cluster.tool("start", node)
    check(f"{node} is in sync again", settled(cluster), cluster.tool("status"))


def pause_one(cluster, clients, check, node, seconds):
    cluster.tool("pause", node)
    time.sleep(seconds)
    ledger.await_commits(clients)
    cluster.tool("resume", node)
    check(f"{node} is in sync again", settled(cluster), cluster.tool("status"))


def kill_everything(cluster):
    time.sleep(random.uniform(0.2, 0.6))
    pids = [cluster.tool("pid", node, check=False).strip() for node in cluster.nodes()]
    for pid in filter(str.isdigit, pids):
        os.kill(int(pid), 9)
    time.sleep(0.2)
    cluster.up()


def time_failovers(cluster, clients, timing):
    # Each fault leaves its victim a backup, so the pauses hit a primary and then a backup.
    for fault, node in (("kill", "store1"), ("kill", "store2"), ("pause", "store1"), ("pause", "store1")):
        ledger.await_commits(clients)
        cluster.tool(fault, node)
        timing.expect(f"writes go on after `{fault} {node}`", STALL_SECONDS, ledger.waits(clients, time.monotonic()))
        cluster.tool("start" if fault == "kill" else "resume", node)
        assert settled(cluster), cluster.tool("status")


@pytest.mark.alone
def test_writes_resume_within_a_second(seconds, check, timing):
    with Cluster() as cluster:
        ledger.create(cluster.port)
        load = Load(cluster)
        clients = ledger.start_clients(cluster.port, CLIENTS, ledger.LOST)
        try:
            for _ in range(max(1, int(seconds // SECONDS))):
                load.begin()
                try:
                    time_failovers(cluster, clients, timing)
                finally:
                    load.end(check)
                kill_everything(cluster)
                timing.expect("writes go on after everything was killed", 10, ledger.waits(clients, time.monotonic()))
        finally:
            ledger.verify(cluster.port, clients, check)


def test_acknowledged_commits_survive_kills_and_pauses(seconds, check):
    with Cluster() as cluster:
        ledger.create(cluster.port)
        load = Load(cluster)
        clients = ledger.start_clients(cluster.port, CLIENTS, ledger.LOST, pause=0.002)
        end = time.monotonic() + seconds
        try:
            while time.monotonic() < end:
                load.begin()
                try:
                    kill_one(cluster, clients, check, "store1")
                    kill_one(cluster, clients, check, "store2")
                    pause_one(cluster, clients, check, random.choice(("store1", "store2")), 2 if seconds < 60 else 5)
                finally:
                    load.end(check)
                kill_everything(cluster)
                ledger.await_commits(clients)
        finally:
            ledger.verify(cluster.port, clients, check)
