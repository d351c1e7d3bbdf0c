"""Tests three controllers that share one etcd, with three hosts on the loopback interface."""
import concurrent.futures
import contextlib
import os
import signal

import pymysql
import pytest

import ledger
from cluster.test_join import Machine
from etcd import Etcd, needs_etcd
from live import pause_and_wait, wait_until

pytestmark = [needs_etcd, pytest.mark.real_timeouts]


@pytest.fixture(scope="module")
def etcd():
    with Etcd() as server:
        yield server


@pytest.fixture(scope="module")
def machines(etcd):
    with Machine("first") as first, Machine("second") as second, Machine("third") as third:
        first.options = (*first.options, *etcd.options())
        first.found()
        for machine in (second, third):
            machine.join(first.invite(), "--sql", "1")
        ledger.create(first.port)
        yield [first, second, third]


def controller_of(machine, number):
    """Returns the controller's own status, or {} if it does not answer."""
    return next((node["detail"] for node in machine.report()["nodes"] if node["name"] == f"meta{number}"), None) or {}


def await_leader(machines):
    """Waits for a healthy cluster whose controllers agree, and returns the number of their leader."""
    leaders = set()

    def agree():
        leaders.clear()
        leaders.update(controller_of(machine, i + 1).get("meta", {}).get("leader", 0) for i, machine in enumerate(machines))
        return len(leaders) == 1 and 0 not in leaders and machines[0].report()["health"] == "healthy"

    assert wait_until(agree, 120), machines[0].tool("status", check=False)
    return leaders.pop()


def run(connection, statement):
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchall()


@contextlib.contextmanager
def without_leader(machines, fault):
    """Kills or pauses the leader, and yields a machine that has another controller."""
    leader = await_leader(machines)
    machine = machines[leader - 1]
    pid = controller_of(machine, leader)["pid"]
    if fault == "killed":
        machine.tool("kill", f"meta{leader}")
    else:
        pause_and_wait([pid])
    try:
        yield machines[leader % 3]
    finally:
        if fault == "killed":
            machine.tool("start", f"meta{leader}")
        else:
            os.kill(pid, signal.SIGCONT)


@pytest.mark.parametrize("fault", ["killed", "paused"])
def test_transactions_and_table_locks_outlast_a_change_of_leader(machines, fault):
    old_leader = await_leader(machines)
    writer, locker, other = (ledger.connect(machine.port) for machine in machines)
    run(writer, f"CREATE TABLE written_{fault} (id INT PRIMARY KEY)")
    run(writer, f"CREATE TABLE locked_{fault} (id INT PRIMARY KEY)")
    run(writer, "BEGIN")
    run(writer, f"INSERT INTO written_{fault} VALUES (1), (2), (3), (4)")
    run(locker, f"LOCK TABLES locked_{fault} WRITE")
    with without_leader(machines, fault):
        run(other, f"CREATE TABLE created_{fault} (id INT PRIMARY KEY)")  # This needs a leader.
        run(other, "SET lock_wait_timeout = 1")
        with pytest.raises(pymysql.MySQLError, match="1205"):
            run(other, f"INSERT INTO locked_{fault} VALUES (1)")
        run(writer, "COMMIT")
        run(locker, "UNLOCK TABLES")
        run(other, f"INSERT INTO locked_{fault} VALUES (1)")
    assert run(other, f"SELECT COUNT(*) FROM written_{fault}") == ((4,),)
    assert await_leader(machines) != old_leader


def test_a_new_leader_fails_shards_over_and_admits_restarted_daemons(machines, check):
    leader = await_leader(machines)
    stores = [node["name"] for node in machines[0].report()["nodes"] if node["name"].startswith("store")
              and node["host"] == ("first", "second", "third")[leader - 1]]
    with without_leader(machines, "killed") as survivor:
        clients = ledger.start_clients(survivor.port, 2, ledger.LOST)
        for name in stores:
            machines[leader - 1].tool("kill", name)
        assert ledger.stall(clients) < 30
        for name in stores:
            machines[leader - 1].tool("start", name)
        assert survivor.invite()
    await_leader(machines)
    ledger.verify(survivor.port, clients, check)


def test_the_cluster_starts_without_the_host_of_its_last_leader(machines):
    leader = await_leader(machines)
    others = [machine for machine in machines if machine is not machines[leader - 1]]
    for machine in others:
        machine.tool("stop", f"meta{machines.index(machine) + 1}")
    for machine in machines:
        machine.tool("down")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        starts = [pool.submit(machine.tool, "up", "--background", check=False) for machine in others]
        assert wait_until(lambda: any(controller_of(machine, machines.index(machine) + 1).get("meta", {}).get("leader") for machine in others), 60)
        machines[leader - 1].tool("up", "--background")
        concurrent.futures.wait(starts)
    assert await_leader(machines) != leader
    assert machines[0].mysql("SHOW TABLES FROM ledger LIKE 'pair'", "-N") == "pair\n"


def test_a_lost_placement_is_recovered_while_the_other_hosts_run(machines, etcd):
    first = machines[0]
    first.mysql("CREATE TABLE ledger.kept (id INT PRIMARY KEY); INSERT INTO ledger.kept VALUES (1), (2), (3), (4)")
    await_leader(machines)
    first.tool("down")
    assert "deleted" in etcd.call("kv/deleterange", {"key": "AA==", "range_end": "AA=="})
    assert "The cluster is recovered" in first.tool("recover")
    first.tool("up", "--background")
    await_leader(machines)
    assert [machine.mysql("SELECT COUNT(*) FROM ledger.kept", "-N") for machine in machines] == ["4\n"] * 3
