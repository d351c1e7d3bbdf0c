"""Cuts the power of the host that leads etcd, while clients of the other hosts commit."""
import re

import pytest

from etcd import needs_etcd
from hosts import HostLoad, Hosts, needs_hosts
from live import wait_until

pytestmark = [needs_hosts, needs_etcd, pytest.mark.real_timeouts]


def etcd_leader(hosts):
    """Returns the number of the host that leads a whole etcd with the placement, or None."""
    found = re.search(r"etcd: 3 of 3 members are healthy, and the leader is https://(.*):\d+\n", hosts[1].tool("status", check=False))
    return found and next(host.number for host in hosts if host.address == found[1])


def leading_controllers(hosts):
    return [node["name"] for node in hosts[1].status()["nodes"] if node["detail"].get("meta", {}).get("state") in ("leading", "deciding")]


@pytest.mark.alone
def test_clients_wait_less_than_a_second_when_both_leaders_lose_power(check, timing):
    with Hosts(3) as hosts:
        hosts[1].found("--shards", "2")
        for number in (2, 3):
            hosts[number].join(hosts[1].invite())
        assert hosts.settle() and wait_until(lambda: etcd_leader(hosts), 60), hosts[1].tool("status", check=False)
        # A member of etcd that is stopped passes its leadership on.
        for _ in range(20):
            assert wait_until(lambda: len(leading_controllers(hosts)) == 1 and etcd_leader(hosts))
            leader = etcd_leader(hosts) or 1
            if leading_controllers(hosts) == [f"meta{leader}"]:
                break
            hosts[leader].tool("restart", f"etcd{leader}")
        assert hosts.settle()
        with HostLoad(hosts, [number for number in (1, 2, 3) if number != leader], check) as load:
            hosts[leader].power_off()
            load.expect_progress(timing, "after the host of both leaders has lost power", 1, observe=3)
