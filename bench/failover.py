"""Measures how long a cluster accepts no write after its primary has failed, and checks that it loses none.

Each member has a client on its own host, which tries to commit all the time. The gap is the longest time in which none
of them succeeds. A client behind a perfect load balancer would see that gap, so no timeout of a client or a proxy is in it.
"""
import functools
import itertools
import os
import signal
import time

from clusters import test_library
from servers import Failure, wait_for

ANY_ERROR = range(1 << 16)
PAUSE_SECONDS = 0.002
# Each commit writes two rows, so this many of them reach all shards of Tessera.
COMMIT_COUNT = 100


def await_commits(clients, when):
    def count():
        return sum(len(client.commit_times) for client in clients)

    wanted = count() + COMMIT_COUNT
    wait_for(f"commits {when}", lambda: count() >= wanted)


def measure(cluster, hosts, fault):
    """The fault is "killed" or "silent". A silent host keeps running, so a commit that it still acknowledges counts too."""
    ledger = test_library("ledger")
    ledger.create(functools.partial(cluster.connect, 0))
    cluster.catch_up()
    primary_pid = cluster.primary_pid()
    clients = [ledger.Client(functools.partial(cluster.connect, index, "ledger"), index + 1, ANY_ERROR, PAUSE_SECONDS)
               for index in sorted(cluster.ports)]
    try:
        for client in clients:
            client.start()
        await_commits(clients, "before the fault")
        if not cluster.is_whole():
            raise Failure("the cluster has lost a replica before the fault")
        failed_at = time.monotonic()
        if fault == "killed":
            os.kill(primary_pid, signal.SIGKILL)
        else:
            hosts.router.ip(f"link set {hosts[1].name} down")
        cluster.fail_over()
        await_commits(clients[1:], "after the fault")
    finally:
        for client in clients:
            client.stops = True
    for client in clients[1:]:  # The first one may wait for ever.
        client.join(40)
    acknowledged = set().union(*(client.acknowledged for client in clients))
    times = sorted(moment for client in clients for moment in client.commit_times)
    for index in sorted(cluster.ports)[1:]:
        await_rows(cluster, index, acknowledged)
    return {"gap_seconds": max(end - start for start, end in itertools.pairwise(times) if end > failed_at),
            "acknowledged": len(acknowledged)}


def await_rows(cluster, index, acknowledged):
    """A member that is not the new primary may apply the last commits a little later."""
    keys = {(first + offset,) for first in acknowledged for offset in (0, 1)}
    wait_for(f"acknowledged commits that member {index + 1} has lost",
             lambda: keys <= set(cluster.query(index, "SELECT id FROM ledger.pair")), seconds=10)
