"""Starves etcd or whole hosts of CPU time, and checks that the cluster neither adds load nor stays down (N7)."""
import contextlib
import glob
import os
import pathlib
import re
import signal
import time

import pytest

from declared import Declared
from etcd import Etcd, needs_etcd
from hosts import HostLoad, children_of, needs_hosts

pytestmark = [needs_hosts, needs_etcd, pytest.mark.real_timeouts]


def pids_of(host, program):
    """Returns the host's processes whose name begins with `program`, which may be a tuple. It omits `tessera run` itself,
    because its parent nsenter would stop with it, and not continue."""
    namespace, found = os.readlink(f"/proc/{host.namespaces.pid}/ns/pid"), []
    for path in glob.glob("/proc/[0-9]*"):
        with contextlib.suppress(OSError):
            if os.readlink(f"{path}/ns/pid") == namespace and pathlib.Path(path, "comm").read_text().startswith(program):
                found.append(int(os.path.basename(path)))
    assert found
    return list(set(found) - set(children_of(host.hosts.runs[host.number].pid)))


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def starve(groups, seconds):
    """Lets the groups of processes run in turn for 20 ms, as if each had a small quota of CPU time."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for pids in groups:
            send(pids, signal.SIGCONT)
            time.sleep(0.02)
            send(pids, signal.SIGSTOP)
            time.sleep(0.25)
    send(sum(groups, []), signal.SIGCONT)


def hedged_requests(hosts):
    return [int(count) for count in re.findall(r'"hedged_requests": ?(\d+)', hosts[1].tool("status", "--json", check=False))]


@pytest.mark.parametrize("is_external", [False, True], ids=["own", "external"])
@pytest.mark.alone
def test_a_slow_etcd_gets_few_copies_of_requests(check, is_external, timing):
    with Declared(4, "--shards", "2") as hosts, contextlib.ExitStack() as stack:
        del hosts.peers[3:]
        if is_external:
            with hosts[4].network():
                etcd = stack.enter_context(Etcd(3, address=hosts[4].address))
            hosts.options += tuple(etcd.options())
        hosts.form()
        members = [[process.pid] for process in etcd.processes] if is_external else [pids_of(host, "etcd") for host in hosts.all[:3]]
        with HostLoad(hosts, [1, 2, 3], check) as load:
            start, before = time.monotonic(), hedged_requests(hosts)
            starve(members, 20)
            with timing.within("a controller leads after the overload", 5):
                hosts[2].query("CREATE DATABASE afterwards")
                assert load.have_all_committed()
            assert hosts.settle()
            counts = [new - old for old, new in zip(before, hedged_requests(hosts), strict=True)]
            # ETCD-GATEWAY-5 allows ten copies at once, and two more each second.
            check("the controllers keep to their budget", 0 < max(counts) <= 12 + 2 * (time.monotonic() - start), counts)


@pytest.mark.alone
def test_an_outage_ends_with_the_shortage_of_cpu_time(check, timing):
    with Declared(3, "--shards", "2") as hosts:
        hosts.form()
        with HostLoad(hosts, [1, 2, 3], check) as load:
            starve([pids_of(host, ("tessera", "etcd")) for host in hosts], 20)
            with timing.within("all clients commit after the overload", 5):
                assert load.have_all_committed()
            assert hosts.settle()


@pytest.mark.alone
def test_scaled_timeouts_outlast_a_stall_but_not_a_dead_host(check, timing):
    def failovers():
        return re.findall(r".*(?:is declared dead|this controller leads|elected leader|closed the connection).*", hosts.log_tails(100000))

    with Declared(3, "--shards", "2", "--timeout-scale", "10") as hosts:
        hosts.form()
        with HostLoad(hosts, [2, 3], check) as load:
            before = failovers()
            for host in hosts:
                pids = pids_of(host, ("tessera", "etcd"))
                send(pids, signal.SIGSTOP)
                time.sleep(1.2)
                send(pids, signal.SIGCONT)
                assert load.have_all_committed()
            check("no stall causes a failover", failovers() == before, set(failovers()) - set(before))
            hosts.crash(1)
            load.expect_progress(timing, "after a host has lost power", 15, observe=1)
            check("a dead host causes one", any("declared dead" in line for line in set(failovers()) - set(before)))
