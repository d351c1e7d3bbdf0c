"""Tests `tessera replicas`, `tessera leave` and storage daemons that join later, under a ledger load (E1).

All daemons run on this machine, and only their labels put them on different hosts.
"""
import contextlib
import glob
import os
import subprocess

import pytest

import ledger
from commands import fails, succeeds
from live import BUILD, TOOL, Cluster, wait_until


def holders(cluster):
    """Returns the names of the storage daemons of the directory that are in sync for a shard."""
    return {node["name"] for node in cluster.status() if node["shards"]}


def states(cluster):
    return {node["name"]: node["state"] for node in cluster.status()}


def groups(cluster):
    """Returns the group of each storage daemon, as the controller knows it."""
    known = cluster.status()[0]["detail"]["meta"]["nodes"]
    return {node["name"]: node["group"] for node in known if node["name"].startswith("store")}


def run(cluster, *arguments, saying):
    return succeeds(TOOL, *arguments, "--data", cluster.data, saying=saying)


def refused(cluster, *arguments, saying):
    fails(TOOL, *arguments, "--data", cluster.data, saying=saying)


@contextlib.contextmanager
def load(cluster, check):
    ledger.create(cluster.sql_ports()[0])
    clients = [ledger.Client(cluster.sql_ports()[0], number, pause=0.01) for number in (1, 2)]
    for client in clients:
        client.start()
    try:
        assert wait_until(lambda: all(client.acknowledged for client in clients))
        yield
    finally:
        ledger.verify(cluster.sql_ports()[0], clients, check)


@contextlib.contextmanager
def newcomer(cluster, number, host, memory):
    """Runs a further storage daemon by hand."""
    directory = os.path.join(cluster.directory, f"store{number}")
    daemon = subprocess.Popen([f"{BUILD}/bin/tessera-stored", "--data", directory, "--node", str(10 + number),
                               "--name", f"store{number}", "--host", host, "--memory", memory,
                               "--meta", f"unix:{cluster.data}/meta1/peer.sock", "--secret-file", f"{cluster.data}/secret"])
    try:
        assert wait_until(lambda: f"store{number}" in groups(cluster))
        yield daemon
    finally:
        daemon.kill()
        daemon.wait()


@pytest.mark.parametrize("durability", ["sync", "replicated"])
def test_the_number_of_replicas_changes_online(check, durability):
    with Cluster("--storage", "3", "--replicas", "3", "--hosts", "3", "--memory", "768M", "--durability", durability) as cluster:
        cluster.tool("scale", "--pause")
        with load(cluster, check):
            refused(cluster, "replicas", "4", saying="4 storage daemons, but the cluster would have only 3")
            refused(cluster, "replicas", "5", saying="from 1 to 4")
            run(cluster, "replicas", "1", saying="all rows have 1 copy")
            assert len(holders(cluster)) == 1
            assert wait_until(lambda: list(states(cluster).values()).count("spare") == 2)
            assert sum(node.get("rows", 0) > 0 for node in cluster.status()) == 1
            assert not glob.glob(f"{cluster.data}/*/discarded")
            assert cluster.tool("status").startswith("The cluster is healthy: all rows have 1 copy")
            run(cluster, "replicas", "2", "--background", saying="changing to 2 copies")
            cluster.tool("restart", "meta1")
            run(cluster, "replicas", "2", saying="all rows have 2 copies")
        cluster.tool("down")
        cluster.up()
        assert cluster.tool("replicas") == "2\n" and len(holders(cluster)) == 2


@pytest.mark.real_timeouts
def test_a_running_and_a_dead_host_leave(check):
    with Cluster("--storage", "4", "--replicas", "4", "--sql", "2", "--hosts", "4", "--memory", "1G") as cluster:
        cluster.tool("scale", "--pause")
        with load(cluster, check):
            refused(cluster, "leave", "host9", saying="no host host9")
            refused(cluster, "leave", "host1", saying="cannot leave")
            refused(cluster, "leave", "host2", saying="keep fewer copies")
            with newcomer(cluster, 5, "host5", "128M") as daemon:
                run(cluster, "leave", "host2", saying="host2 has left")
                assert groups(cluster) == {"store1": 1, "store3": 1, "store4": 1, "store5": 1}
                assert not {"store2", "sql2"} & set(states(cluster))
                run(cluster, "leave", "host2", saying="host2 has left")
                cluster.tool("kill", "store3")
                run(cluster, "replicas", "2", "--background", saying="changing")
                run(cluster, "leave", "host3", saying="host3 has left")
                run(cluster, "leave", "host5", saying="host5 has left")
                assert daemon.wait(30) == 8
        cluster.tool("down")
        os.remove(f"{cluster.data}/store3/removed")  # The dead host comes back without knowing.
        cluster.up()
        assert wait_until(lambda: set(states(cluster)) == {"meta1", "store1", "store4", "sql1"})
        assert cluster.tool("status").startswith("The cluster is healthy: all rows have 2 copies")
        cluster.tool("down")
        os.remove(f"{cluster.data}/meta1/meta.sqlite")
        run(cluster, "recover", saying="No acknowledged commit is lost")


def test_replicas_spread_to_a_new_host_with_less_memory_than_the_rows():
    with Cluster("--memory", "768M") as cluster:
        cluster.tool("scale", "--pause")
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT) SHARD_RUN_LENGTH = 1")
        insert = "INSERT INTO d.t (v) VALUES " + ", ".join(["(REPEAT('x', 8000))"] * 125) + ";"
        cluster.mysql(insert * 30)
        with newcomer(cluster, 3, "small", "32M") as daemon:
            assert wait_until(lambda: groups(cluster)["store3"] == 1 and len(holders(cluster)) == 1, 120)
            cluster.mysql(insert * 30)
            run(cluster, "replicas", "2", saying="all rows have 2 copies")
            assert daemon.poll() is None


@pytest.mark.real_timeouts
def test_the_last_copy_does_not_leave():
    with Cluster("--storage", "2", "--replicas", "1", "--hosts", "2", "--memory", "512M") as cluster:
        cluster.tool("scale", "--pause")
        with newcomer(cluster, 3, "host3", "128M"):
            cluster.tool("kill", "store2")
            assert wait_until(lambda: 12 not in cluster.status()[0]["detail"]["live"])
            refused(cluster, "leave", "host2", saying="the last copy of shard 2 would be lost")
            cluster.tool("start", "store2")
            run(cluster, "leave", "host2", saying="host2 has left")
            assert groups(cluster) == {"store1": 1, "store3": 2}


@pytest.mark.slow
def test_a_host_leaves_without_a_replacement_although_the_rows_exceed_the_memory():
    with Cluster("--storage", "2", "--replicas", "1", "--hosts", "2", "--memory", "128M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT) SHARD_RUN_LENGTH = 1")
        memory = cluster.status()[1]["detail"]["store"]["memory_bytes"]
        cluster.mysql(("INSERT INTO d.t (v) VALUES " + ", ".join(["(REPEAT('x', 8000))"] * 125) + ";") * (memory // 10**6))
        cluster.tool("scale", "--pause")
        refused(cluster, "leave", "host2", saying="tessera scale --resume")
        cluster.tool("scale", "--resume")
        assert wait_until(lambda: "host2 has left" in cluster.tool("leave", "host2", check=False), 60)
        assert groups(cluster) == {"store1": 1}
        assert cluster.mysql("SELECT COUNT(*) FROM d.t", "-N") == f"{125 * (memory // 10**6)}\n"


@pytest.mark.slow
def test_more_replicas_take_the_daemons_of_another_group_and_fewer_form_one(check):
    with Cluster("--storage", "2", "--replicas", "1", "--hosts", "2", "--memory", "512M") as cluster:
        with load(cluster, check):
            run(cluster, "replicas", "2", saying="all rows have 2 copies")
            assert groups(cluster) == {"store1": 1, "store2": 1}
            run(cluster, "replicas", "1", saying="all rows have 1 copy")
            assert wait_until(lambda: [shard["buckets"] for shard in cluster.status()[0]["detail"]["meta"]["shards"]] == [1920] * 2, 60)
