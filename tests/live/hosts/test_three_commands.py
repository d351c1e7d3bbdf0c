"""Grows a cluster from one host to three with `tessera up`, `invite` and `join`, under load."""
import pytest

import ledger
from hosts import SQL_PORT, HostLoad, Hosts, needs_hosts

pytestmark = [needs_hosts, pytest.mark.real_timeouts]


def hosts_with_rows(host):
    return {node["host"] for node in host.status()["nodes"] if node["shards"]}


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
