"""Tests the reported fault tolerance, and the repair of groups whose replicas share a host (E14)."""
import time

import pytest

from declared import Declared
from hosts import HostLoad, Hosts, needs_hosts
from live import wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]


def shows(host, text):
    assert wait_until(lambda: text in host.tool("status", check=False) or time.sleep(0.5), 180), host.tool("status", check=False)


def says(host, probe, text):
    assert wait_until(lambda: text in host.tool("health", probe, check=False), 60), host.tool("health", probe, check=False)


def has_rows(status, address):
    return status["rebalancing"]["is_complete"] and any(node["shards"] for node in status["nodes"] if node["host"] == address)


@pytest.mark.slow
@pytest.mark.parametrize("large, replicas", [(1, 2), (1, 3), (3, 2)])
@pytest.mark.alone
def test_hosts_with_six_one_and_one_daemons_come_to_survive_the_large_one(check, large, replicas, timing):
    with Declared(3, "--replicas", str(replicas)) as hosts:
        small, other = sorted({1, 2, 3} - {large})
        hosts.start(large, options=("--storage", "6", "--memory", "1G"))
        hosts.start(small, other)
        for number in (1, 2, 3):
            hosts.await_output(number, "this host has started")
        with HostLoad(hosts, [small, other], check) as load:
            shows(hosts[small], f"all rows have {replicas} copies")
            shows(hosts[small], "It would survive the loss of any one host.")
            # The small host could serve alone at the end if all rows were still in its node group.
            assert wait_until(lambda: has_rows(hosts[small].status(), hosts[other].address) or time.sleep(0.5), 180)
            nodes = hosts[small].status()["nodes"]
            elsewhere = {shard for node in nodes if node["host"] != hosts[large].address for shard in node["shards"]}
            check("each shard has a copy on a small host", elsewhere == {shard for node in nodes for shard in node["shards"]})
            hosts[large].tool("health", "stoppable", "--wait", "120")
            hosts.crash(large)
            assert "not stoppable" in hosts[small].tool("health", "stoppable", check=False)
            load.expect_progress(timing, "without the large host", 10, observe=1)
            hosts[small].tool("health", "ready", "--wait", "60")
        hosts.crash(other)
        says(hosts[small], "ready", "not ready")
        hosts[small].tool("health", "alive")


@pytest.mark.slow
def test_a_crowded_group_is_reported_while_rebalancing_is_paused():
    with Hosts(3) as hosts:
        hosts[1].found("--storage", "6", "--memory", "1G")
        hosts[2].join(hosts[1].invite())
        hosts[3].join(hosts[1].invite())
        shows(hosts[2], f"degraded: the host {hosts[1].address} has 2 copies of some rows.\n"
                        "Next: add storage daemons elsewhere, or run tessera scale --resume\n"
                        f"It would not survive the loss of the host {hosts[1].address}, which has all working copies of some rows.")
        says(hosts[1], "stoppable", "not stoppable: this host has all working copies")
        hosts[2].tool("health", "stoppable", "--wait", "120")


def test_no_host_is_stoppable_while_a_witness_is_away():
    with Hosts(3) as hosts:
        hosts[1].found()
        hosts[2].join(hosts[1].invite())
        says(hosts[1], "stoppable", "not stoppable: this host has the only controller")
        hosts[3].join(hosts[1].invite(), "--witness")
        for number in (1, 2, 3):
            hosts[number].tool("health", "stoppable", "--wait", "120")
        hosts[3].power_off()
        assert "not stoppable" in hosts[2].tool("health", "stoppable", check=False)
        says(hosts[1], "stoppable", "not stoppable: this host is needed for a majority")
