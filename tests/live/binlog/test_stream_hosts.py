"""Follows the binlog of a cluster of several hosts, while hosts lose power and leave."""
import ledger
from binlog_follower import Follower, files_of
from hosts import SQL_PORT, HostLoad, Hosts, needs_hosts
from live import wait_until

pytestmark = needs_hosts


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


def test_a_lone_commit_reaches_a_consumer_within_100_ms():
    with Hosts(3) as hosts:
        start_three_hosts(hosts)
        with hosts[3].network():
            ledger.create(SQL_PORT)
        spans = follower_on(hosts[3]).latencies(hosts[2].connect().cursor(), count=30, idle_seconds=0.17)
        elapsed = sorted(1000 * span.elapsed for span in spans)
        print(f"from the start of a commit to the consumer: median {elapsed[15]:.1f} ms, longest {elapsed[-1]:.1f} ms")
        assert max(spans).seconds < 0.1


def test_the_stream_pauses_for_less_than_a_second_when_a_host_dies(check):
    with Hosts(4) as hosts:
        start_three_hosts(hosts)
        uuid = hosts[3].status()["binlog"]["uuid"]
        with HostLoad(hosts, [3], check):
            follower = follower_on(hosts[3])
            for number in (2, 1):
                assert follower.has_advanced(), follower.error
                follower.take_longest_pause()
                hosts[number].power_off()
                assert wait_until(lambda: len(serving_hosts(hosts[3])) == 1)
                assert follower.has_advanced(), follower.error
                pause = follower.take_longest_pause()
                print(f"the longest pause of the stream after host {number} has died: {pause.elapsed:.2f} s")
                check(f"the stream pauses for less than 1 s when host {number} dies", pause.seconds < 1, pause)
                hosts[number].power_on()
                hosts[number].tool("up", "--background")
                assert hosts.settle(3), hosts[3].tool("status", check=False)

            hosts[4].join(hosts[3].invite())
            hosts[3].tool("leave", hosts[1].address)
            assert wait_until(lambda: serving_hosts(hosts[3]) == [hosts[2].address, hosts[3].address], 60)
            assert hosts.settle(3), hosts[3].tool("status", check=False)
            assert follower.has_advanced(), follower.error
        follower.expect_table(hosts[3].connect().cursor())
        assert wait_until(lambda: files_of(f"{hosts[2].directory}/data/stream2") == files_of(f"{hosts[3].directory}/data/stream3") != {})
        assert hosts[3].status()["binlog"]["uuid"] == uuid
