"""Tests `tessera down --cluster` (E16). hosts/test_declared.py also starts the cluster without one host."""
import fcntl
import os
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import ledger
from cluster.test_etcd_members import commits, has_whole_etcd
from cluster.test_join import Machine
from directories import Directories
from etcd import needs_etcd
from live import TOOL, wait_until

pytestmark = pytest.mark.real_timeouts


def commit_again(clients):
    start = time.monotonic()
    return wait_until(lambda: all(client.last_ok > start for client in clients), 120)


def is_down(machine):
    return all("is not running" in machine.tool("pid", node, check=False) for node in machine.nodes())


def load(port):
    client = ledger.Client(port, 1, ledger.LOST | {1053, 1105, 3032}, pause=0.02)
    client.start()
    return client


def test_one_sealed_replica_starts_its_shards_in_replicated_mode(check):
    with Directories("--durability", "replicated") as cluster:
        ledger.create(cluster.port)
        clients = [load(cluster.port)]
        cluster.tool("stop", "store2")
        assert "is not in sync" in cluster.fails("down", "--cluster", "--timeout", "1")
        assert commit_again(clients)
        cluster.tool("start", "store2")
        assert "the cluster is down" in cluster.tool("down", "--cluster")
        assert is_down(cluster)
        with cluster.starting("meta1"), cluster.starting("store2"), cluster.starting("sql1"):
            assert commit_again(clients)
        ledger.verify(cluster.port, clients, check)
        assert "the cluster is down" in cluster.tool("down", "--cluster", "--force")


def shards_of(machine):
    return max((node["detail"] for node in machine.status()), key=lambda detail: detail.get("revision", 0))["shards"]


@pytest.mark.slow
@needs_etcd
def test_hosts_that_stop_in_turn_start_without_the_last():
    with Machine("first") as first, Machine("second") as second, Machine("last") as last:
        first.options += ("--timeout-scale", "3")
        invitation = first.found().invite()
        first.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT PRIMARY KEY)")
        second.join(invitation)
        last.join(invitation)
        first.tool("replicas", "3")
        has_whole_etcd(first)
        first.tool("health", "stoppable", "--wait=60")
        assert "keeps its replicas" not in first.tool("down")
        assert commits(second, "REPLACE INTO d.t VALUES (1), (2), (3), (4)")
        assert wait_until(lambda: all(len(shard["in_sync"]) == 2 for shard in shards_of(second)), 60)
        second.tool("down")
        last.tool("down")
        with ThreadPoolExecutor() as pool:
            list(pool.map(Machine.up, (first, second)))
        assert first.mysql("SELECT SUM(a) FROM d.t", "-N") == "10\n"


@pytest.mark.slow
@needs_etcd
def test_the_second_voter_drains_for_a_restart_or_for_several_hosts():
    with Machine("first") as first, Machine("second") as second, Machine("witness") as witness, Machine("fourth") as fourth:
        first.options += ("--timeout-scale", "3")
        invitation = first.found().invite()
        first.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT PRIMARY KEY)")
        second.join(invitation)
        witness.join(invitation, "--witness")
        has_whole_etcd(first)
        witness.tool("down")
        assert "keeps its replicas" not in second.tool("restart")
        witness.up()
        fourth.join(invitation)
        first.tool("replicas", "3")
        second.tool("health", "stoppable", "--wait=60")
        witness.tool("down")
        assert "keeps its replicas" not in second.tool("down")
        assert commits(first, "REPLACE INTO d.t VALUES (1), (2), (3), (4)")


@pytest.mark.slow
def test_the_cluster_serves_again_after_an_interrupted_stop(check):
    with Directories() as cluster:
        ledger.create(cluster.port)
        clients = [load(cluster.port)]
        assert wait_until(cluster.are_all_in_sync)
        # A full pipe blocks the command at its first line, which follows the seal.
        ends = os.pipe()
        os.write(ends[1], bytes(fcntl.fcntl(ends[1], fcntl.F_GETPIPE_SZ)))
        with subprocess.Popen([TOOL, "down", "--cluster", "--data", cluster.data], stdout=ends[1]) as stop:
            check("a sealed daemon restarts", wait_until(lambda: "has not finished" in cluster.log("store1"), 120))
            stop.kill()
        for end in ends:
            os.close(end)
        assert commit_again(clients)
        ledger.verify(cluster.port, clients, check)


@pytest.mark.slow
def test_the_timeout_scale_lets_the_stop_wait_for_a_stalled_host():
    with Machine("first") as first, Machine("witness") as witness:
        first.options += ("--timeout-scale", "20")
        witness.join(first.found().invite(), "--witness")
        assert {node["detail"]["timeout_scale"] for node in witness.report()["nodes"]} == {20}
        witness.tool("pause", "meta2")
        threading.Timer(5, witness.tool, ("resume", "meta2")).start()
        assert "stopping the host witness" in first.tool("down", "--cluster")
