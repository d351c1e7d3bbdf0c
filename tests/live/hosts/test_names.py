"""Runs clusters whose hosts know each other by DNS names, and checks that no event loop blocks meanwhile (N7)."""
import os
import subprocess
import threading

import pymysql
import pytest

from declared import Declared
from etcd import needs_etcd
from hosts import HostLoad, Hosts, needs_hosts
from live import ROOT, wait_until
from name_server import NameServer

pytestmark = [needs_hosts, needs_etcd, pytest.mark.real_timeouts]


def name_of(number):
    """Returns a name of 253 characters, which is the limit of DNS. The names differ only at their end."""
    return ".".join(["a" * 63] * 3 + ["b" * 60 + str(number)])


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    library = str(tmp_path / "blocking_calls.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/blocking_calls.c"], check=True)
    monkeypatch.setenv("LD_PRELOAD", library)
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    with Declared(4, "--shards", "2") as hosts:
        hosts.peers = [name_of(number) for number in (1, 2, 3)]
        yield hosts
        lines = Hosts.log_tails(hosts, 100000).splitlines()  # Only the log files have the standard error.
        assert any("the event loop is watched" in line for line in lines)
        assert not [line for line in lines if "the event loop has blocked" in line]


@pytest.fixture
def dns(hosts):
    with NameServer(hosts[4]) as server:
        server.records = {name_of(host.number): [host.address] for host in hosts}
        yield server


def await_whole(hosts):
    assert hosts.await_etcd() and hosts.settle(), hosts[1].tool("status", check=False)


@pytest.mark.slow
@pytest.mark.parametrize("dead", [1, 2])
@pytest.mark.alone
def test_a_host_dies_while_the_name_server_is_silent(hosts, dns, check, dead, timing):
    hosts.form()
    with HostLoad(hosts, [3 - dead, 3], check) as load:
        dns.is_silent = True
        hosts.crash(dead)
        load.expect_progress(timing, "without a host and without DNS", 3, observe=12)
        hosts[3].tool("health", "ready")
        assert wait_until(lambda: hosts[3].status()["health"] == "degraded"), hosts[3].tool("status", check=False)
        hosts[dead].power_on()
        dns.attach(hosts[dead])
        hosts.start(dead)
        load.expect_progress(timing, "while the host starts without DNS", 3, observe=3)
        dns.is_silent = False
        hosts.await_health(dead)


def test_a_daemon_restarts_while_the_name_server_is_silent(hosts, dns, check):
    hosts.form()
    hosts[3].query("ALTER INSTANCE RELOAD TLS")
    with HostLoad(hosts, [2], check):
        dns.is_silent = True
        hosts[1].tool("stop", "store1")
        hosts[1].tool("start", "store1")
        await_whole(hosts)


@pytest.mark.slow
@pytest.mark.alone
def test_late_names_are_awaited_and_the_last_good_address_is_kept(hosts, dns, check, timing):
    records = dict(dns.records)
    del dns.records[name_of(1)]
    threading.Timer(8, dns.records.update, [records]).start()
    hosts.form()
    with HostLoad(hosts, [1, 3], check) as load:
        # After a restart, the name still leads to the previous container for a while.
        hosts.stop(2)
        dns.records[name_of(2)] = ["10.0.2.99"]
        threading.Timer(8, dns.records.update, [records]).start()
        hosts.start(2)
        hosts.await_health(2)
        load.expect_progress(timing, "while a host returns with a stale name", 5)
        dns.records = {}
        hosts.cut(2, 1, 3)
        load.expect_progress(timing, "while no name exists", 5, observe=4)
        hosts.heal()

        def serves():
            try:
                return hosts[2].query("CREATE DATABASE IF NOT EXISTS reconnected") == ()
            except pymysql.Error:
                return False

        assert wait_until(serves, 60)


@pytest.mark.slow
@pytest.mark.alone
def test_links_and_etcd_follow_a_name_to_its_new_address(hosts, dns, check, timing):
    hosts.form()
    hosts[1].tool("binlog", "on")
    with HostLoad(hosts, [2, 3], check) as load:
        hosts[2].namespaces.ip("address flush dev eth0", "address add 10.0.2.7/24 dev eth0", "route replace default via 10.0.2.254")
        dns.records[name_of(2)] = ["10.0.2.7"]
        assert wait_until(lambda: "has a new address" in hosts.output(2))
        await_whole(hosts)
        load.expect_progress(timing, "after a host has changed its address", 30)
        hosts.crash(1)  # The quorum now needs the member that has moved.
        load.expect_progress(timing, "after another host has failed", 5, observe=2)


@pytest.mark.slow
@pytest.mark.skipif(not os.path.exists("/proc/net/if_inet6"), reason="the kernel has no IPv6")
@pytest.mark.alone
def test_names_with_only_ipv6_addresses(hosts, dns, check, timing):
    subprocess.run(hosts.router.command("sh", "-c", "echo 1 > /proc/sys/net/ipv6/conf/all/forwarding"), check=True)
    for host in hosts:
        network = f"fd00:{host.number}::"
        hosts.router.ip(f"address add {network}fe/64 dev {host.name} nodad")
        host.namespaces.ip(f"address add {network}1/64 dev eth0 nodad", f"route add ::/0 via {network}fe")
        dns.records[name_of(host.number)] = [f"{network}1"]
    hosts.form()
    hosts[1].connect(host="::1").close()
    with HostLoad(hosts, [2, 3], check) as load:
        hosts.crash(1)
        load.expect_progress(timing, "without the leader's host", 3, observe=2)
