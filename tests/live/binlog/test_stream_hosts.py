"""Follows the binlog of a cluster of several hosts, while hosts lose power and leave."""
import time

import pytest

import ledger
from binlog_follower import Follower, files_of
from hosts import SQL_PORT, HostLoad, Hosts, needs_hosts
from live import wait_until
from timing import gaps

pytestmark = [needs_hosts, pytest.mark.real_timeouts]


def serving_hosts(host):
    members = host.status().get("binlog", {}).get("members", [])
    return sorted(member["host"] for member in members if member["live"] and member["has_files"])


def start_three_hosts(hosts):
    """The stream nodes are on the first two hosts, and the consumers use the third."""
    hosts[1].found("--shards", "4", "--binlog")
    hosts[2].join(hosts[1].invite())
    hosts[3].join(hosts[1].invite())
    assert hosts.settle(), hosts[1].tool("status", check=False)
    assert serving_hosts(hosts[3]) == [hosts[1].address, hosts[2].address]


def follower_on(host):
    with host.network():
        return Follower(SQL_PORT)


def lose_power(hosts, number, follower):
    """Returns the pauses of the stream that the power failure of a host causes."""
    assert follower.has_advanced(), follower.error
    start = time.monotonic()
    hosts[number].power_off()
    assert wait_until(lambda: len(serving_hosts(hosts[3])) == 1)
    assert follower.has_advanced(), follower.error
    return gaps(follower.arrival_times, start)


def bring_back(hosts, number):
    hosts[number].power_on()
    hosts[number].tool("up", "--background")
    assert hosts.settle(3), hosts[3].tool("status", check=False)


@pytest.mark.alone
def test_a_commit_arrives_within_100_ms_or_within_a_second_when_a_host_dies(check, timing):
    with Hosts(3) as hosts:
        start_three_hosts(hosts)
        with hosts[3].network():
            ledger.create(SQL_PORT)
        follower = follower_on(hosts[3])
        timing.expect("a lone commit reaches the consumer", 0.1, follower.latencies(hosts[2].connect().cursor(), count=30, idle_seconds=0.17))
        hosts[3].query("DROP DATABASE ledger")
        with HostLoad(hosts, [3], check):
            timing.expect("the pause of the stream when host 2 dies", 1, lose_power(hosts, 2, follower))
            bring_back(hosts, 2)
            timing.expect("the pause of the stream when host 1 dies", 1, lose_power(hosts, 1, follower))


def test_the_stream_stays_whole_while_hosts_die_and_leave(check):
    with Hosts(4) as hosts:
        start_three_hosts(hosts)
        uuid = hosts[3].status()["binlog"]["uuid"]
        with HostLoad(hosts, [3], check):
            follower = follower_on(hosts[3])
            for number in (2, 1):
                lose_power(hosts, number, follower)
                bring_back(hosts, number)

            hosts[4].join(hosts[3].invite())
            hosts[3].tool("leave", hosts[1].address)
            assert wait_until(lambda: serving_hosts(hosts[3]) == [hosts[2].address, hosts[3].address], 60)
            assert hosts.settle(3), hosts[3].tool("status", check=False)
            assert follower.has_advanced(), follower.error
        follower.expect_table(hosts[3].connect().cursor())
        assert wait_until(lambda: files_of(f"{hosts[2].directory}/data/stream2") == files_of(f"{hosts[3].directory}/data/stream3") != {})
        assert hosts[3].status()["binlog"]["uuid"] == uuid
