#!/usr/bin/env python3
"""hosts.py [ROUNDS]: a host ends with everything that runs on it, while clients write.

This machine plays two hosts. Replicas of a shard are never on one of them; kill -9 of all processes of the second host,
keepers too, is one decision of meta, after which all shards are led on the first; clients of its SQL daemon go on. At
the end every acknowledged transaction is there exactly once and whole, and none that was answered 1213 is. The last
line is "N passed, N failed".
"""
import os
import re
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
import ledger  # noqa: E402
from live import Cases, Cluster, wait_until  # noqa: E402

CLIENTS = 4
STALL_SECONDS = 1.0
STORES = 4
cases = Cases()
fact = cases.fact


class Hosts(Cluster):
    def log(self):
        with open(os.path.join(self.data, "meta1", "log")) as file:
            return file.read()

    def end_host(self, host):
        """Every process of the host at the same moment; the names of its nodes."""
        nodes = [node for node in self.status() if node["host"] == host]
        pids = []
        for name in ("keeper", "pid"):  # a keeper would start its daemon again
            for node in nodes:
                with open(os.path.join(self.data, node["name"], name)) as file:
                    pids.append(int(file.read().split()[0]))
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        return [node["name"] for node in nodes]


def are_apart(cluster):
    """All replicas are in sync, and those of a shard are on both hosts."""
    stores = {node["name"]: node for node in cluster.status() if node["role"] == "storage"}
    pairs = [{stores[name]["host"] for name in node["in_sync"]} for node in stores.values()]
    return all(len(node["in_sync"]) == 2 for node in stores.values()) and all(len(hosts) == 2 for hosts in pairs)


def lose_host(cluster, clients):
    before = len(cluster.log())
    names = cluster.end_host("host2")
    seconds = ledger.stall(clients, time.monotonic())
    fact(f"writes go on within {STALL_SECONDS} s after a host has ended", seconds <= STALL_SECONDS, f"{seconds:.2f} s")
    time.sleep(1)
    news = cluster.log()[before:]
    gone = re.findall(r"host host2 is gone, with (\d+) storage nodes", news)
    fact("its storage nodes are dead by one decision", gone == [str(STORES // 2)], news)
    moved = re.findall(r"shard (\d+), term", news)
    fact("no shard has moved twice", len(moved) == len(set(moved)) and moved, news)
    for name in names:
        cluster.tool("start", name)
    fact("all replicas are in sync again, on both hosts", wait_until(lambda: are_apart(cluster)), cluster.tool("status"))


def main():
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 2
    with Hosts("--storage", str(STORES), "--hosts", "2", "--sql", "2") as cluster:
        port = cluster.sql_ports()[0]
        ledger.create(port)
        fact("replicas of a shard are on two hosts", wait_until(lambda: are_apart(cluster)), cluster.tool("status"))
        clients = ledger.start_clients(port, CLIENTS)
        for _ in range(rounds):
            time.sleep(1)
            lose_host(cluster, clients)
        ledger.check(port, clients, fact)


main()
cases.end()
