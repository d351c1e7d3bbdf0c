"""Starves etcd or whole hosts of CPU time, and checks that the cluster neither adds load nor stays down (N7)."""
import contextlib
import glob
import os
import pathlib
import re
import signal
import time

from etcd import needs_etcd
from hosts import HostLoad, Hosts, needs_hosts
from live import Stopwatch

pytestmark = [needs_hosts, needs_etcd]


def form(hosts, *options):
    hosts[1].found("--shards", "2", *options)
    for number in (2, 3):
        hosts[number].join(hosts[1].invite(), *options)
    assert hosts.await_etcd() and hosts.settle(), hosts[1].tool("status", check=False)


def pids_of(host, program):
    """Returns the host's processes whose name begins with `program`, which may be a tuple."""
    namespace, found = os.readlink(f"/proc/{host.namespaces.pid}/ns/pid"), []
    for path in glob.glob("/proc/[0-9]*"):
        with contextlib.suppress(OSError):
            if os.readlink(f"{path}/ns/pid") == namespace and pathlib.Path(path, "comm").read_text().startswith(program):
                found.append(int(os.path.basename(path)))
    assert found
    return found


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


def test_a_slow_etcd_gets_few_copies_of_requests(check):
    with Hosts(3) as hosts:
        form(hosts)
        with HostLoad(hosts, [1, 2, 3], check) as load:
            start, before = time.monotonic(), hedged_requests(hosts)
            starve([pids_of(host, "etcd") for host in hosts], 20)
            watch = Stopwatch()
            hosts[2].query("CREATE DATABASE afterwards")
            check("a controller leads soon afterwards", load.have_all_committed() and watch.seconds() < 5, watch.seconds())
            assert hosts.settle()
            counts = [new - old for old, new in zip(before, hedged_requests(hosts), strict=True)]
            # ETCD-GATEWAY-5 allows ten copies at once, and two more each second.
            check("the controllers keep to their budget", 0 < max(counts) <= 12 + 2 * (time.monotonic() - start), counts)


def test_an_outage_ends_with_the_shortage_of_cpu_time(check):
    with Hosts(3) as hosts:
        form(hosts)
        with HostLoad(hosts, [1, 2, 3], check) as load:
            starve([pids_of(host, ("tessera", "etcd")) for host in hosts], 20)
            watch = Stopwatch()
            check("all clients commit soon afterwards", load.have_all_committed() and watch.seconds() < 5, watch.seconds())
            assert hosts.settle()


def test_scaled_timeouts_outlast_a_stall_but_not_a_dead_host(check):
    def failovers():
        return re.findall(r".*(?:is declared dead|this controller leads|elected leader|closed the connection).*", hosts.log_tails(100000))

    with Hosts(3) as hosts:
        form(hosts, "--timeout-scale", "10")
        with HostLoad(hosts, [2, 3], check) as load:
            before = failovers()
            for host in hosts:
                pids = pids_of(host, ("tessera", "etcd"))
                send(pids, signal.SIGSTOP)
                time.sleep(1.2)
                send(pids, signal.SIGCONT)
                assert load.have_all_committed()
            check("no stall causes a failover", failovers() == before, set(failovers()) - set(before))
            hosts[1].power_off()
            load.expect_progress("after a host has lost power", 15, observe=1)
            check("a dead host causes one", any("declared dead" in line for line in set(failovers()) - set(before)))
