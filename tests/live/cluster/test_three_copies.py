"""Tests the default of three copies, and that a commit then needs two of them (R18)."""
import json
import shutil
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

import ledger
from cluster.test_etcd_members import commits, has_whole_etcd, shows
from cluster.test_join import Machine
from etcd import needs_etcd
from live import Cluster, wait_until

pytestmark = pytest.mark.real_timeouts


def test_the_last_of_three_copies_serves_reads_and_refuses_writes():
    with Cluster("--storage", "3", "--memory", "384M") as cluster, ThreadPoolExecutor() as pool:
        assert cluster.tool("replicas") == "3\n"
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT PRIMARY KEY) SHARD_RUN_LENGTH = 1")
        cluster.tool("stop", "store1")
        cluster.mysql("INSERT INTO d.t VALUES (1), (2), (3), (4)")
        cluster.tool("kill", "store2")
        shows(cluster, "rows have only 1 of 3 copies, so writes are refused")
        assert "`tessera replicas 2" in cluster.tool("status")

        def refusal_of(*statements):
            with ledger.connect(cluster.port, "d", read_timeout=120) as connection, connection.cursor() as cursor:
                with pytest.raises(pymysql.err.OperationalError) as refused:
                    for statement in statements:
                        cursor.execute(statement)
                return refused.value.args

        several_shards = "INSERT INTO t VALUES " + ", ".join(f"({key})" for key in range(20, 40))
        account = pool.submit(cluster.mysql, "CREATE USER late")
        for refusal in [pool.submit(refusal_of, *statements) for statements in (
                ["INSERT INTO t VALUES (5)"], ["BEGIN", "INSERT INTO t VALUES (6)", "COMMIT"], ["BEGIN", several_shards, "COMMIT"])]:
            number, message = refusal.result()
            assert number == 1213 and "has one copy left, and a commit needs two" in message, message
        assert cluster.mysql("SELECT SUM(a) FROM d.t", "-N") == "10\n"
        assert not account.done()

        cluster.tool("start", "store1")
        account.result()
        assert commits(cluster, "INSERT INTO d.t VALUES (100)")
        cluster.tool("kill", "store3")
        shows(cluster, "so writes are refused")
        cluster.tool("replicas", "2", "--background")
        assert commits(cluster, "INSERT INTO d.t VALUES (1000)")
        assert cluster.mysql("SELECT SUM(a) FROM d.t", "-N") == "1110\n"


# Each case has its own cluster, because the repair may regroup the daemons after their return.
@pytest.mark.parametrize("victims", [("store3", "store5"), ("store4", "store6")], ids=["first_group", "second_group"])
def test_repair_moves_no_rows_to_a_shard_that_refuses_writes(victims):
    with Cluster("--storage", "6", "--hosts", "6", "--replicas", "3", "--memory", "768M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (a INT PRIMARY KEY) SHARD_RUN_LENGTH = 1")
        cluster.mysql("INSERT INTO d.t VALUES " + ", ".join(f"({key})" for key in range(100)))
        cluster.tool("repair", "--delay", "3600")  # A repair between the two kills would be right to move rows.
        for name in victims:
            cluster.tool("kill", name)
        shows(cluster, "so writes are refused")
        cluster.tool("repair", "--delay", "2")
        assert not wait_until(lambda: json.loads(cluster.tool("status", "--json"))["rebalancing"]["moves"], 5)
        cluster.tool("start")
        shows(cluster, "all rows have 3 copies")
        assert commits(cluster, "CREATE TABLE d.copied SELECT * FROM d.t")


def test_a_given_number_stays_and_status_names_the_command():
    with Cluster("--storage", "4", "--replicas", "2", "--hosts", "4", "--memory", "512M") as cluster:
        shows(cluster, "`tessera replicas 3` prevents that")
        assert cluster.tool("replicas") == "2\n"


@needs_etcd
def test_a_dead_host_and_a_lost_disk_lose_no_commit(check):
    with Machine("first") as first, Machine("second") as second, Machine("third") as third:
        invitation = first.found(replicas=()).invite()
        second.join(invitation, "--sql", "1")
        assert first.tool("replicas") == "2\n"
        third.join(invitation, "--sql", "1")
        shows(first, "The cluster is healthy: all rows have 3 copies")
        has_whole_etcd(first)
        assert wait_until(lambda: {node["host"] for node in first.report()["nodes"] if node["shards"]} == {"first", "second", "third"}, 90)
        first.tool("health", "stoppable", "--wait=60")
        ledger.create(first.port)

        third.kill()
        shows(first, "rows have only 2 of 3 copies")
        clients = ledger.start_clients(first.port, 2)
        assert wait_until(lambda: all(len(client.acknowledged) > 30 for client in clients), 90)
        for client in clients:
            client.stops = True
            client.join()
        second.kill()
        shutil.rmtree(second.data)
        first.tool("recover", "--etcd", "--accept-loss")
        assert wait_until(lambda: "ERROR" not in first.mysql("SELECT COUNT(*) FROM ledger.pair", check=False), 90)
        ledger.verify(first.port, clients, check)
        third.tool("up", "--background", check=False)
        assert commits(first, "CREATE DATABASE IF NOT EXISTS afterwards")


@pytest.mark.slow
@needs_etcd
def test_the_default_follows_the_hosts_that_leave_and_join():
    with Machine("first") as first, Machine("second") as second, Machine("third") as third, Machine("fourth") as fourth:
        first.options += ("--storage", "1")
        first.found(replicas=())
        second.join(first.invite())
        third.join(first.invite())
        shows(first, "The cluster is healthy: all rows have 3 copies")
        has_whole_etcd(first)
        third.kill()
        shows(first, "rows have only 2 of 3 copies")
        assert wait_until(lambda: "has left" in first.tool("leave", "third", check=False), 60)
        assert first.tool("replicas") == "2\n"
        fourth.join(first.invite())
        shows(first, "The cluster is healthy: all rows have 3 copies")
