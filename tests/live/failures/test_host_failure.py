"""Tests the loss of a whole host while clients write.

The machine simulates two hosts, and the replicas of each shard must lie on both. SIGKILL of all
processes of the second host must lead to one decision of the controller, after which every primary
is on the first host. No acknowledged commit may be lost (lib/ledger.py).
"""
import os
import re
import time

import pytest

import ledger
from live import Cluster, kill_and_wait, wait_until

pytestmark = pytest.mark.real_timeouts

CLIENTS = 4
STALL_SECONDS = 1.0
STORES = 4


class Hosts(Cluster):
    def end_host(self, host):
        """Kills all processes of the host at once, and returns the names of its nodes."""
        nodes = [node for node in self.status() if node["host"] == host]
        pids = []
        for name in ("supervisor", "pid"):  # Supervisors go first, or they would restart their daemons.
            for node in nodes:
                with open(os.path.join(self.data, node["name"], name)) as file:
                    pids.append(int(file.read().split()[0]))
        # On a busy machine, much time can pass between two kills. The controller is paused meanwhile, so that
        # it sees them as simultaneous.
        with self.paused("meta1"):
            kill_and_wait(pids)
        return [node["name"] for node in nodes]


def are_apart(cluster):
    """Returns whether all replicas are in sync and each shard has one on each host."""
    stores = {node["name"]: node for node in cluster.status() if node["role"] == "storage"}
    pairs = [{stores[name]["host"] for name in node["in_sync"]} for node in stores.values()]
    return all(len(node["in_sync"]) == 2 for node in stores.values()) and all(len(hosts) == 2 for hosts in pairs)


def lose_host(cluster, clients, check, timing):
    log = cluster.log_mark("meta1")
    names = cluster.end_host("host2")
    timing.expect("writes go on after a host has ended", STALL_SECONDS, ledger.waits(clients, time.monotonic()))
    wait_until(lambda: "is down" in log.text())
    time.sleep(1)
    news = log.text()
    gone = re.findall(r"host host2 is down: its last (\d+) storage daemons", news)
    check("its storage daemons are dead by one decision", gone == [str(STORES // 2)], news)
    moved = re.findall(r"shard (\d+), term", news)
    check("no shard has moved twice", len(moved) == len(set(moved)) and moved, news)
    for name in names:
        cluster.tool("start", name)
    check("all replicas are in sync again, on both hosts", wait_until(lambda: are_apart(cluster), 120), cluster.tool("status"))


@pytest.mark.alone
def test_a_lost_host_causes_one_failover(check, timing):
    with Hosts("--storage", str(STORES), "--hosts", "2", "--sql", "2") as cluster:
        port = cluster.sql_ports()[0]
        ledger.create(port)
        check("the replicas of a shard are on two hosts", wait_until(lambda: are_apart(cluster)), cluster.tool("status"))
        clients = ledger.start_clients(port, CLIENTS)
        try:
            for _ in range(2):
                ledger.await_commits(clients)
                lose_host(cluster, clients, check, timing)
        finally:
            ledger.verify(port, clients, check)
