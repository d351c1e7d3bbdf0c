"""Tests the reported fault tolerance, and the repair of groups whose replicas share a host (E14)."""
import time

import pytest

from hosts import HostLoad, Hosts, needs_hosts
from live import wait_until

pytestmark = needs_hosts


def shows(host, text):
    assert wait_until(lambda: text in host.tool("status", check=False) or time.sleep(0.5), 180), host.tool("status", check=False)


def says(host, probe, text):
    assert wait_until(lambda: text in host.tool("health", probe, check=False), 60), host.tool("health", probe, check=False)


@pytest.mark.slow
def test_hosts_with_six_one_and_one_daemons_come_to_survive_the_large_one(check):
    with Hosts(3) as hosts:
        hosts[1].found("--storage", "6", "--memory", "1G")
        hosts[2].join(hosts[1].invite())
        hosts[3].join(hosts[1].invite())
        with HostLoad(hosts, [2, 3], check) as load:
            shows(hosts[2], f"degraded: the host {hosts[1].address} has 2 copies of some rows.\n"
                            "Next: add storage daemons elsewhere, or run tessera scale --resume\n"
                            f"It would not survive the loss of the host {hosts[1].address}, which has all working copies of some rows.")
            says(hosts[1], "stoppable", "not stoppable: this host has all working copies")
            hosts[2].tool("health", "stoppable", "--wait", "120")

            hosts[1].tool("scale", "--resume")
            shows(hosts[2], "It would survive the loss of any one host.")
            assert hosts.settle(), hosts[1].tool("status", check=False)
            assert [node["state"] for node in hosts[1].status()["nodes"]].count("spare") == 4
            hosts[1].tool("health", "stoppable", "--wait", "120")
            hosts[1].power_off()
            assert "not stoppable" in hosts[2].tool("health", "stoppable", check=False)
            check("every client commits without the large host", load.have_all_committed())
            hosts[2].tool("health", "ready", "--wait", "60")
        hosts[3].power_off()
        says(hosts[2], "ready", "not ready")
        hosts[2].tool("health", "alive")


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
