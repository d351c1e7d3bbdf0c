"""Tests that a cluster under load works around slow disks (R14) and replaces dead hosts (E15) by itself."""
import pathlib
import subprocess
import time

import pytest

import ledger
from declared import Declared
from etcd import needs_etcd
from hosts import DISK, SQL_PORT, HostLoad, needs_hosts
from live import ROOT, wait_until
from small_disk import SmallDisk

pytestmark = [needs_hosts, needs_etcd, pytest.mark.real_timeouts]


@pytest.fixture
def slow_switch(tmp_path, monkeypatch):
    """Returns a function that gives the file whose existence slows the syncs of a host."""
    library = str(tmp_path / "slow_sync.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/slow_sync.c"], check=True)
    monkeypatch.setenv("LD_PRELOAD", library)
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    monkeypatch.setenv("SLOW_SYNC_FILE", f"{DISK}/slow")
    return lambda host: pathlib.Path(host.directory, "slow")


def shards_of(host):
    """Returns the hosts of each shard's in-sync replicas, with that of the primary first."""
    details = [(node["detail"] or {}).get("meta", {}) for node in host.status()["nodes"]]
    leader = max(details, key=lambda meta: meta.get("revision", 0) if meta.get("state") != "standby" else 0)
    numbers = {node["node"]: int(node["host"].split(".")[2]) for node in leader.get("nodes", [])}
    return [[numbers[node] for node in sorted(shard["in_sync"], key=lambda node: node != shard["primary"])]
            for shard in leader.get("shards", [])]


def expect(host, condition):
    assert wait_until(lambda: condition() or time.sleep(1), 150), host.tool("status", check=False) + host.tool("repair", check=False)


def expect_copies(host, count, on=(), not_on=()):
    def are_placed():
        shards = shards_of(host)
        used = set().union(*shards)
        return shards and all(len(set(shard)) == len(shard) == count for shard in shards) and used >= set(on) and used.isdisjoint(not_on)

    expect(host, are_placed)


def await_groups(host, count):
    """Waits until the cluster is healthy, and has that many node groups."""
    def are_formed():
        status = host.status()
        return status["health"] == "healthy" and len({frozenset(node["shards"]) for node in status["nodes"] if node["shards"]}) == count

    expect(host, are_formed)


def commits_outrun_slow_disk(load):
    """A client that waited for the slow disk could commit at most seven times in two seconds."""
    start, count = time.monotonic(), len(load.clients[0].acknowledged)
    time.sleep(2)
    return (len(load.clients[0].acknowledged) - count) / (time.monotonic() - start) > 10


def test_a_slow_third_replica_leaves_the_in_sync_sets_and_returns(check, slow_switch):
    with Declared(3, "--replicas", "3", "--shards", "2") as hosts:
        hosts.form()
        with HostLoad(hosts, [1, 2], check) as load:
            for host in hosts:
                slow_switch(host).touch()
            time.sleep(15)
            check("no disk is blamed while all are slow", "is slow" not in hosts[1].tool("repair"))
            assert not commits_outrun_slow_disk(load)
            slow = hosts[shards_of(hosts[1])[0][0]]
            for host in set(hosts) - {slow}:
                slow_switch(host).unlink()
            expect(hosts[1], lambda: " is slow, " in hosts[1].status()["reason"])
            expect_copies(hosts[1], 2, not_on=[slow.number])
            expect(hosts[1], lambda: commits_outrun_slow_disk(load))
            slow_switch(slow).unlink()
            expect_copies(hosts[1], 3)
            assert hosts.settle(), hosts[1].tool("status", check=False)


@pytest.mark.slow
@pytest.mark.parametrize("count, storage, slow", [(3, 1, 1), (3, 2, 2), (4, 1, 1)], ids=["spare", "shared-disk", "no-spare"])
def test_a_slow_second_replica_stays_in_sync_until_it_is_replaced(check, slow_switch, count, storage, slow):
    with Declared(count, "--storage", str(storage), "--shards", "2") as hosts:
        hosts.form()
        await_groups(hosts[3], count * storage // 2)
        with HostLoad(hosts, [3], check) as load:
            slow_switch(hosts[slow]).touch()
            start = time.monotonic()
            expect(hosts[3], lambda: " slow, " in hosts[3].status()["reason"])
            print(f"reported after {time.monotonic() - start:.0f} s")
            check("no shard has lost a copy", all(len(shard) >= 2 for shard in shards_of(hosts[3])))
            expect_copies(hosts[3], 2, not_on=[slow])
            print(f"replaced after {time.monotonic() - start:.0f} s")
            expect(hosts[3], lambda: commits_outrun_slow_disk(load))
            expect(hosts[3], lambda: " slow, " in hosts[3].status()["reason"])
            slow_switch(hosts[slow]).unlink()
            await_groups(hosts[3], count * storage // 2)


@pytest.mark.slow
@pytest.mark.parametrize("count", [3, 4], ids=["spare", "no-spare"])
@pytest.mark.alone
def test_the_copies_of_a_host_whose_volume_stalls_are_replaced(check, count, timing):
    with SmallDisk("ext4", 2048) as disk, Declared(count, "--shards", "2") as hosts:
        hosts.start(1, options=("--data", f"{disk.path}/data"))
        hosts.start(*range(2, count + 1))
        hosts.await_health(*range(count, 0, -1))
        await_groups(hosts[3], count // 2)
        if count == 4:
            hosts[3].tool("repair", "--delay", "5")
        with HostLoad(hosts, [3], check) as load:
            with disk.stalled():
                start = time.monotonic()
                expect_copies(hosts[3], 2, not_on=[1])
                print(f"replaced after {time.monotonic() - start:.0f} s")
                load.expect_progress(timing, "while a volume is stalled", 15)
            await_groups(hosts[3], count // 2)


def expect_voter(host, name):
    def votes():
        is_there = any(node["name"] == name and node["host"] == host.address for node in host.status()["nodes"])
        return is_there and "etcd: 3 of 3" in host.tool("status", check=False)

    expect(host, votes)


def voters_of(host):
    """Returns the name of the controller for the number of each host that has one."""
    return {int(node["host"].split(".")[2]): node["name"] for node in host.status()["nodes"] if node["name"].startswith("meta")}


@pytest.mark.parametrize("replicas, deaths, disks", [
    (2, "founder voter", "kept"), (2, "voter founder", "lost"),
    pytest.param(3, "voter founder", "kept", marks=pytest.mark.slow), pytest.param(2, "founder successor", "kept", marks=pytest.mark.slow)])
def test_four_hosts_survive_two_deaths_in_turn_and_take_the_dead_back(check, replicas, deaths, disks):
    with Declared(4, "--replicas", str(replicas)) as hosts:
        hosts.form()
        voters = voters_of(hosts[1])
        [spare], (_, other, survivor) = {1, 2, 3, 4} - set(voters), sorted(voters)
        first, second = map({"founder": 1, "voter": other, "successor": spare}.get, deaths.split())
        voters[spare] = voters[first]
        end = hosts.crash if disks == "kept" else hosts.wipe
        assert hosts[survivor].tool("repair").startswith("repairs are on, with a delay of 600 s")
        hosts[survivor].tool("repair", "--delay", "8")
        with HostLoad(hosts, sorted({1, 2, 3, 4} - {first, second}), check) as load:
            end(first)
            expect_copies(hosts[survivor], replicas, not_on=[first])
            expect_voter(hosts[spare], voters[first])
            assert any(f"{hosts[first].address} loses its vote" in hosts.output(number) for number in hosts.runs)
            end(second)
            check("every client commits after the second death", load.have_all_committed())
            expect_copies(hosts[survivor], 2, not_on=[first, second])

            if second != spare:  # The leader then has the number that the returning host takes for its own.
                hosts[survivor].tool("stop", voters[survivor])
            hosts.start(first)
            hosts.await_output(first, "this host has started")
            hosts[survivor].tool("start")
            expect_voter(hosts[first], voters[second])
            hosts.start(second)
            hosts.await_health(second)
            expect_copies(hosts[survivor], replicas, on=[1, 2, 3, 4] if replicas == 2 else [])
            assert load.have_all_committed()
        hosts.crash(survivor)  # The hosts that have returned must have the rows and a vote.
        with hosts[second].network():
            ledger.verify(SQL_PORT, load.clients, check)
