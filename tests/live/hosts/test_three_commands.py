"""Grows a cluster from one host to three with `tessera up`, `invite` and `join`, under load."""
import re

import pytest

import ledger
from hosts import SQL_PORT, HostLoad, Hosts, needs_hosts
from live import wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]


def hosts_with_rows(host):
    return {node["host"] for node in host.status()["nodes"] if node["shards"]}


def prefer_zone_of(host):
    """Moves all primaries to the host, whose zone has its name. Returns the status when they are there."""
    def has_moved():
        return all(shard["role"] != "primary" for node in host.status()["nodes"] if node["host"] != host.address
                   for shard in node["detail"].get("store", {}).get("shards", []))

    host.tool("zone", "prefer", host.name)
    assert wait_until(has_moved, 60) and host.hosts.settle()
    return host.status()


def round_trips_from(host):
    """Returns the round trips of a read by key in EXPLAIN ANALYZE, and those of an UPDATE in the slow log."""
    with host.connect(database="ledger") as connection, connection.cursor() as cursor:
        cursor.execute("UPDATE visits SET n = n + 1 WHERE id = 1")  # The first use of a table may make further requests.
        cursor.execute("EXPLAIN ANALYZE SELECT n FROM visits WHERE id = 1")
        read = re.search(r"\nRound trips to other hosts: (\d+)\n", cursor.fetchone()[0])
        cursor.execute("SET GLOBAL slow_query_log = ON, SESSION long_query_time = 0")
        cursor.execute("UPDATE visits SET n = n + 2 WHERE id = 1")
        cursor.execute("FLUSH SLOW LOGS")
        cursor.execute("SELECT @@slow_query_log_file")
        written = re.findall(r" Host_round_trips: (\d+).*\n.*\n.*\nUPDATE visits", host.run("cat", cursor.fetchone()[0]))
        return int(read[1]) if read else 0, int(written[-1])


def check_advice_and_round_trips(hosts):
    """The first host has made all writes so far. One of the next two has the other replicas, and one has none."""
    first = hosts[1]
    other, without_rows = sorted((hosts[2], hosts[3]), key=lambda host: host.address not in hosts_with_rows(first))
    for host in (first, other, without_rows):
        first.tool("zone", "label", host.address, host.name)
    first.query("CREATE TABLE ledger.visits (id INT PRIMARY KEY, n INT)")
    with first.connect(database="ledger") as connection, connection.cursor() as cursor:
        for key in range(1000):
            cursor.execute("INSERT INTO visits VALUES (%s, 0)", (key,))
    assert "`tessera zone prefer host1`" in prefer_zone_of(other)["zone_advice"]
    assert re.search(r"\nadvice: \d+% of the recent writes come from the zone host1", without_rows.tool("status"))
    assert prefer_zone_of(first)["zone_advice"] == ""
    assert (round_trips_from(first), round_trips_from(without_rows)) == ((0, 1), (1, 2))


def test_three_commands_make_a_cluster_that_survives_the_loss_of_its_first_host(check):
    with Hosts(4) as hosts:
        hosts[1].found("--shards", "2")
        invitation, expired = hosts[1].invite(), hosts[1].invite("--lifetime", "1")
        assert invitation[:2] == [hosts[1].address, "--token"]
        with HostLoad(hosts, [1], check) as load:
            hosts[1].query("CREATE TABLE ledger.ballast AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) "
                           "SELECT a.i * 200 + b.i AS id, REPEAT('x', 200) AS filler FROM n a, n b")
            with hosts[1].network():
                for number in range(11, 14):
                    load.clients.append(ledger.Client(SQL_PORT, number, pause=0.005))
                    load.clients[-1].start()
            hosts[2].join(invitation)
            assert "indispensable" in hosts[2].tool("status", check=False)
            hosts[3].join(invitation)
            assert hosts.settle(), hosts[1].tool("status", check=False)
            check("every client commits after the joins", load.have_all_committed())
        assert not any(client.refused for client in load.clients)
        assert len(hosts_with_rows(hosts[3])) == 2
        assert "indispensable" not in hosts[3].tool("status")
        check_advice_and_round_trips(hosts)
        assert hosts[3].query("SELECT COUNT(*) FROM tessera.nodes WHERE state = 'unreachable'") == ((0,),)

        assert "the token has expired" in hosts[4].join(expired, check=False)
        stranger = [*invitation[:2], "0" * 32 + invitation[2][32:]]
        assert "does not know this token" in hosts[4].join(stranger, check=False)
        assert len(hosts[1].status()["hosts"]) == 3

        [(count,)] = hosts[1].query("SELECT COUNT(*) FROM ledger.pair")
        hosts[1].power_off()
        hosts[3].query("CREATE DATABASE after_the_loss")
        assert hosts[2].query("SELECT COUNT(*) FROM ledger.pair") == ((count,),)
        assert [host["state"] for host in hosts[2].status()["hosts"]] == ["unreachable", "up", "up"]
        hosts[1].power_on()
        hosts[1].tool("up", "--background")
        assert hosts.settle(), hosts[1].tool("status", check=False)


def test_a_witness_votes_and_a_replaced_host_stays_out():
    with Hosts(4) as hosts:
        hosts[1].found()
        assert "indispensable" in hosts[2].join(hosts[1].invite())
        assert hosts.settle(), hosts[1].tool("status", check=False)
        hosts[2].power_off()
        hosts[1].query("CREATE DATABASE without_the_second")
        hosts[2].power_on()
        hosts[2].tool("up", "--background")

        invitation = hosts[2].invite()  # It names a standby, which must refer the new host to the leader.
        assert invitation[0] == hosts[2].address
        assert "indispensable" not in hosts[3].join(invitation, "--witness")
        assert hosts.settle(), hosts[1].tool("status", check=False)

        hosts[1].power_off()
        hosts[2].query("CREATE DATABASE d")
        assert f"the host {hosts[1].address} is unreachable" in hosts[3].status()["reason"]
        hosts[3].tool("replicas", "1")
        hosts[3].tool("leave", hosts[1].address)
        assert "meta1" in hosts[4].join(hosts[3].invite())

        hosts[1].power_on()
        log = hosts[1].log_mark("data/meta1")
        assert "has left the cluster" in hosts[1].tool("up", "--background", "--timeout=5", check=False)
        assert "this controller leads" not in log.text()
        assert hosts.settle(4), hosts[4].tool("status", check=False)
