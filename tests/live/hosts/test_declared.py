"""`tessera run` on several hosts: one declaration yields one cluster, whatever the hosts' disks hold (N8, N8a)."""
import contextlib
import os
import shutil
import subprocess

import pytest

import ledger
from declared import Declared
from hosts import DISK, SQL_PORT, HostLoad, needs_hosts
from live import wait_until

pytestmark = needs_hosts


def daemons(host):
    return sorted((node["host"], node["name"]) for node in host.status()["nodes"])


@contextlib.contextmanager
def load_on(hosts, number, clients):
    """Runs one more ledger client. A client cannot outlive its host, so a test that ends all hosts in turn needs several."""
    with hosts[number].network():
        clients.append(client := ledger.Client(SQL_PORT, len(clients) + 1, pause=0.01))
        client.start()
    try:
        assert wait_until(lambda: client.acknowledged)
        yield
        assert ledger.stall([client]) < 60
    finally:
        client.stops = True
        client.join()


@pytest.mark.parametrize("wiped, options", [([1], ()), pytest.param([2, 1, 3], ("--storage", "2", "--binlog"), marks=pytest.mark.slow)])
def test_hosts_start_at_once_and_are_rebuilt_in_place(check, wiped, options):
    with Declared(3, *options) as hosts:
        hosts.form()
        before, clients = [daemon for daemon in daemons(hosts[1]) if "stream" not in daemon[1]], []
        with hosts[1].network():
            ledger.create(SQL_PORT)
        for number in wiped:
            with load_on(hosts, number % 3 + 1, clients):
                hosts.wipe(number)
                hosts.start(number)
                hosts.await_health(number)
            assert "creating a cluster" not in hosts.output(number)
        assert [daemon for daemon in daemons(hosts[1]) if "stream" not in daemon[1]] == before
        hosts.crash(2)  # The rebuilt hosts must have the rows and a vote.
        with hosts[1].network():
            ledger.verify(SQL_PORT, clients, check)
        hosts[1].query("CREATE DATABASE afterwards")


def test_no_cluster_is_founded_until_all_peers_have_the_same_declaration():
    with Declared(3) as hosts:
        hosts.start(1, 2)
        with open(os.path.join(hosts[3].directory, "other"), "w") as file:
            file.write("x" * 32)
        for options in (("--secret-file", f"{DISK}/other"), ("--peers", ",".join(reversed(hosts.peers)))):
            assert wait_until(lambda: "10.0.3.1, which does not answer" in hosts.output(1)[-100:])
            hosts.start(3, options=options)
            hosts.await_output(3, "has another secret or other --peers")
            assert wait_until(lambda: "10.0.3.1, which has another secret" in hosts.output(1)[-100:])
            hosts.stop(3)
        assert [os.listdir(hosts.data_of(number)) for number in (1, 2, 3)] == [["foreground"]] * 3


def copy(source, target):
    subprocess.run(["cp", "-a", source, target], check=True)


@pytest.mark.slow
@pytest.mark.parametrize("age", ["single host", "three hosts", "former key"])
def test_the_first_host_alone_takes_no_writes_and_returns_by_itself(check, age):
    with Declared(3) as hosts:
        data, old = hosts.data_of(1), hosts.data_of(1) + ".old"
        if age == "single host":
            hosts.start(1, options=("--peers", hosts[1].address, "--storage", "2"))
            hosts.await_output(1, "this host has started")
        else:
            hosts.form()
        hosts.stop(1)
        copy(data, old)
        hosts.start(*((1, 2, 3) if age == "single host" else (1,)))
        hosts.await_health(1, 2, 3)
        with HostLoad(hosts, [2], check) as load:
            hosts.wipe(1)
            if age == "former key":
                hosts.cut(1, 2, 3)
                hosts.start(1)
                hosts.await_output(1, "does not answer")
                assert os.listdir(data) == ["foreground"]
                hosts.heal()
                hosts.await_health(1)
                hosts.wipe(1)
            shutil.move(old, data)
            hosts.cut(1, 2, 3)
            hosts.start(1)
            hosts.await_output(1, "waiting to admit clients")
            assert not wait_until(lambda: hosts.serves(1), 3)
            hosts.heal()
            hosts.await_health(1)
            assert load.have_all_committed()
        hosts.crash(2)
        with hosts[1].network():
            ledger.verify(SQL_PORT, load.clients, check)


@pytest.mark.slow
def test_the_first_host_moves_to_another_address_and_a_fourth_one_is_added(check):
    with Declared(5, "--listen", "0.0.0.0", "--replicas", "3") as hosts:
        del hosts.peers[3:]
        hosts.form()
        with HostLoad(hosts, [2], check) as load:
            before = daemons(hosts[2])
            hosts.stop(1)
            shutil.move(hosts.data_of(1), hosts.data_of(5))
            hosts.peers[0] = hosts[5].address
            hosts.start(5)
            hosts.await_health(5)
            assert daemons(hosts[2]) == before and "the directory is" not in hosts.output(5)
            assert all(f"0.0.0.0:{port} " in hosts[5].run("ss", "-ltn").replace("*:", "0.0.0.0:") for port in range(7400, 7405))
            hosts.peers.append(hosts[4].address)
            hosts.start(4)
            hosts.await_health(4)
            assert {host["address"] for host in hosts[4].status()["hosts"]} == set(hosts.peers)
            hosts.crash(3)
            hosts[5].query("CREATE DATABASE afterwards")
            assert load.have_all_committed()


@pytest.mark.slow
def test_a_stopped_cluster_starts_without_its_last_host_which_returns_empty(check):
    with Declared(3, "--durability", "replicated") as hosts:
        hosts.form()
        clients = []
        with hosts[1].network():
            ledger.create(SQL_PORT)
        with load_on(hosts, 2, clients):
            hosts[1].tool("rotate-secret", "--ca")
        hosts[1].tool("down", "--cluster")
        assert [run.wait(60) for run in hosts.runs.values()] == [0, 0, 0]
        hosts.wipe(1)
        hosts.start(2, 3)
        assert wait_until(lambda: hosts.serves(2), 120)
        with load_on(hosts, 2, clients):
            hosts.start(1)
            hosts.await_health(1)
        with hosts[1].network():
            ledger.verify(SQL_PORT, clients, check)
