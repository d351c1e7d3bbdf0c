"""Tests stalled disks (R10) by freezing small file systems while clients write. No acknowledged commit
may be lost (lib/ledger.py)."""
import concurrent.futures
import contextlib
import time

import pymysql
import pytest

import ledger
from live import REPLICATED, Cluster, paused, wait_until
from small_disk import SmallDisk, are_in_sync, on_disks, stores_of

pytestmark = pytest.mark.real_timeouts

STALL_SECONDS = 2
CLIENTS = 3


@contextlib.contextmanager
def under_load(check, disks, *options):
    with on_disks(Cluster(*REPLICATED, *options), disks) as cluster:
        assert wait_until(lambda: are_in_sync(cluster))
        ledger.create(cluster.port)
        clients = ledger.start_clients(cluster.port, CLIENTS)
        try:
            ledger.await_commits(clients)
            yield cluster, clients
        finally:
            ledger.verify(cluster.port, clients, check)


def primary_of(nodes):
    return {11: "store1", 12: "store2"}[nodes[0]["detail"]["shards"][0]["primary"]]


@pytest.mark.parametrize("durability", ["sync", "replicated"])
@pytest.mark.alone
def test_a_replica_with_a_stalled_disk_leaves_and_returns(check, durability, timing):
    disks = {"store1": SmallDisk("ext4", 128), "store2": SmallDisk("ext4", 128)}
    with under_load(check, disks, "--shards", "1", "--durability", durability) as (cluster, clients):
        decisions = cluster.log_mark("meta1")  # During a start, the controller may notice the exit of an earlier process.
        for role in ("backup", "primary"):
            victim = next(name for name in disks if (name == primary_of(cluster.status())) == (role == "primary"))
            pid, log = cluster.pid(victim), cluster.log_mark(victim)
            with disks[victim].stalled():
                timing.expect(f"writes go on after the disk of a {role} has stalled", STALL_SECONDS, ledger.waits(clients, time.monotonic()))
                if durability == "sync":
                    # The daemon has logged the stall by now, and its event loop must still answer.
                    check("status explains", wait_until(lambda: "stalled disk" in stores_of(cluster)[victim]["note"], 10))
                    check("its event loop has not stopped", f"{victim} is declared dead" not in decisions.text(), decisions.text())
                time.sleep(1)
                nodes = cluster.status()  # This takes three seconds if the stall blocks the victim's event loop.
                primary = next(node for node in nodes if node["name"] == primary_of(nodes))
                check("the other replica leads", primary["name"] != victim)
                check("it stays out of sync", victim not in primary["in_sync"])
            check("it rejoins", wait_until(lambda: are_in_sync(cluster)) and cluster.pid(victim) == pid)
            if durability == "sync":
                check("its log explains", "has not completed a write" in log.text())


def test_only_statements_that_spill_wait_for_the_disk_of_a_sql_daemon(check):
    def sort(connection):
        with connection.cursor() as cursor:
            cursor.execute("WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400) "
                           "SELECT COUNT(*) FROM (SELECT DISTINCT CONCAT(a.i, REPEAT('x', 500), b.i) FROM n a, n b) d")
            return cursor.fetchall()

    disk = SmallDisk("ext4", 512)
    with under_load(check, {"sql1": disk}, "--sql", "1") as (cluster, clients), concurrent.futures.ThreadPoolExecutor() as pool:
        connections = [ledger.connect(cluster.port, read_timeout=300) for _ in range(2)]
        with disk.stalled():
            patient, killed = (pool.submit(sort, connection) for connection in connections)
            time.sleep(5)
            ledger.await_commits(clients)
            ledger.connect(cluster.port).query(f"KILL QUERY {connections[1].thread_id()}")
            with pytest.raises(pymysql.Error, match="1317"):
                killed.result()
            assert not patient.done()
        assert patient.result() == ((160000,),)


@pytest.mark.parametrize("is_shared", [True, False], ids=["one disk", "two disks"])
def test_nothing_is_given_up_when_all_disks_stall(check, is_shared):
    first = SmallDisk("ext4", 128)
    disks = {"store1": first, "store2": first if is_shared else SmallDisk("ext4", 128)}
    with under_load(check, disks) as (cluster, clients):
        logs = cluster.log_mark("store*")
        pids = [cluster.pid(name) for name in ("meta1", *disks)]  # The pauses make the stalls simultaneous for them.
        with contextlib.ExitStack() as stalls:
            with paused(pids):
                for disk in set(disks.values()):
                    stalls.enter_context(disk.stalled())
            time.sleep(3)
            with paused(pids):
                stalls.close()
        ledger.await_commits(clients)
        check("no disk is blamed", "has stalled" not in logs.text())
