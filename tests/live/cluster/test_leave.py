"""Tests that replicas spread over joined hosts, and that hosts leave, with their keys, controllers and members of etcd."""
import contextlib
import os

import pytest

import ledger
from cluster.test_join import Machine
from etcd import needs_etcd
from live import kill_and_wait, pause_and_wait, wait_until

pytestmark = [needs_etcd, pytest.mark.real_timeouts]


def hosts_with_rows(machine):
    return sorted(node["host"] for node in machine.report()["nodes"] if node["shards"])


def leader(report):
    """Returns the status of the leading controller, or an empty one."""
    metas = [node["detail"].get("meta", {}) for node in report["nodes"]]
    return next((meta for meta in metas if meta.get("state") in ("leading", "deciding")), {})


def is_calm(machine):
    meta = leader(report := machine.report())
    return meta.get("store_is_shared") and meta["moves"]["is_complete"] and report["health"] == "healthy"


def processes(machine):
    """Returns the ids of the daemons and supervisors of a directory."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as arguments:
            found += [int(pid)] if machine.data.encode() in arguments.read() else []
    return found


def test_the_first_host_leaves_and_a_dead_one_is_replaced(check):
    with contextlib.ExitStack() as stack:
        first, second, third, fourth, fifth = (stack.enter_context(Machine(name)) for name in ("first", "second", "third", "fourth", "fifth"))
        invitation = first.found().invite()
        ledger.create(first.port)
        second.join(invitation, "--sql", "1")
        assert wait_until(lambda: hosts_with_rows(second) == ["first", "second"], 60), second.tool("status")
        assert "only copy of the placement" in second.tool("leave", "first", check=False)
        assert "2 hosts have the address" in second.tool("leave", "127.0.0.1", check=False)
        third.join(invitation, "--sql", "1")
        assert wait_until(lambda: is_calm(third), 120), third.tool("status")
        clients = [ledger.Client(third.port, number, pause=0.01) for number in (1, 2)]
        for client in clients:
            client.start()

        assert "first has left" in first.tool("leave", "first")
        assert wait_until(lambda: not processes(first), 60), first.tool("status")
        assert wait_until(lambda: [host["name"] for host in third.report()["hosts"]] == ["second", "third"], 60)
        assert wait_until(lambda: is_calm(third), 60), third.tool("status")
        assert hosts_with_rows(third) == ["second", "third"]
        assert "has left its cluster" in first.tool("up", "--background", check=False)
        assert "quorum" in third.tool("leave", "second", check=False)
        check("a planned leave aborts nothing", not any(client.refused for client in clients))

        invitation = third.invite()
        fourth.join(invitation, "--sql", "1")
        assert "meta1" in fourth.nodes()
        assert wait_until(lambda: is_calm(third), 120), third.tool("status")
        pause_and_wait(processes(second))
        kill_and_wait(processes(second))
        assert "second has left" in third.tool("leave", "second")
        assert hosts_with_rows(third) == ["fourth", "third"]
        fifth.join(third.invite(), "--sql", "1")
        assert "all rows have 3 copies" in fifth.tool("replicas", "3")
        ledger.verify(third.port, clients, check)
