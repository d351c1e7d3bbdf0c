#!/usr/bin/env python3
"""grow_and_shrink.py [SECONDS] [SCENARIO...]: a cluster on namespace hosts grows and shrinks under load. It needs root.

Without names, all scenarios run. SECONDS is ignored. The last line is "N passed, M failed".
"""
import collections
import contextlib
import os
import re
import shutil
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import bank  # noqa: E402
from hosts import Hosts, has_namespaces  # noqa: E402
from live import Cases, Cluster, expect, use_real_timeouts, wait_until  # noqa: E402
from timing import Timing  # noqa: E402

DELAY_SECONDS_MAX = 0.1
ARCHIVE_ROWS = 12 * bank.ACCOUNT_COUNT
ALL_CLIENTS = (bank.Teller, bank.Teller, bank.Booker, bank.Rival, bank.Auditor, bank.Migrator)


def replicas_of(node):
    return (node["detail"] or {}).get("store", {}).get("shards", ())


def leader_report(status):
    """Returns the leading controller's part of the status, or {} if no controller leads."""
    reports = ((node["detail"] or {}).get("meta", {}) for node in status["nodes"])
    return next((report for report in reports if "rebalancing" in report and report["state"] != "standby"), {})


def is_at_rest(status):
    report = leader_report(status)
    return status["health"] == "healthy" and report and report["rebalancing"]["is_complete"] and not report["moves"]["steps"]


def rows_of_hosts(status):
    totals = collections.Counter()
    for node in status["nodes"]:
        for replica in replicas_of(node):
            totals[node["host"]] += replica["rows"]
    return list(totals.values())


def await_even(observer, host_count):
    """Waits until nothing moves and every host has its share of the rows, within a tenth. Returns their numbers."""
    counts = []

    def is_even():
        status = observer.status()
        counts[:] = rows_of_hosts(status)
        return (is_at_rest(status) and len(counts) == host_count and
                all(abs(count * host_count / sum(counts) - 1) <= 0.1 for count in counts)) or time.sleep(0.5)

    expect(wait_until(is_even, 300), f"the hosts keep {counts} rows:\n" + observer.tool("status", check=False))
    return counts


def found(host):
    host.found("--shards", "1", rebalances=True)
    with host.connect() as connection:
        bank.create(connection, ARCHIVE_ROWS)


def join(host, inviter):
    host.tool("join", *inviter.invite(), "--address", host.address, "--sql", "1", "--memory", "384M")


def grow_and_shrink():
    """One host becomes five, and then three. No client notices."""
    with Timing() as timing, Hosts(5) as hosts:
        first = hosts[1]
        found(first)

        def finish(name, host_count):
            counts = await_even(first, host_count)
            load.expect_progress()
            timing.expect(f"{name}, with {counts} rows; the longest request", DELAY_SECONDS_MAX, load.take_waits())
            expect(not load.errors(), f"clients got errors: {load.errors()[:5]}")

        with bank.Load() as load:
            load.start(first.connect, *ALL_CLIENTS)
            for number in range(2, 6):
                join(hosts[number], first)
                if number in (3, 5):
                    load.start(hosts[number].connect, bank.Teller)
                finish(f"host {number} has joined", number)
            for host_count, number in ((4, 2), (3, 4)):
                first.tool("leave", hosts[number].address)
                finish(f"host {number} has left", host_count)
        load.verify(first.query, ARCHIVE_ROWS)


def address_of_party(observer, party):
    """Returns the address of the host that has this part in a move of buckets, or None if there is none.
    The observer's host does not count, because the clients run there."""
    status = observer.status()
    for move in leader_report(status).get("rebalancing", {}).get("moves", ()):
        if party == "controller":
            return re.search(r"^(\S+) .* meta\d+\*", observer.tool("status", check=False), re.M)[1]
        for node in status["nodes"]:
            is_party = any(shard["id"] == move[party] and shard["role"] == "primary" for shard in replicas_of(node))
            if is_party and node["host"] != observer.address:
                return node["host"]
    return None


def lose_power_in_mid_move(hosts, observer, party):
    found_addresses = []

    def is_found():
        found_addresses.append(address_of_party(observer, party))
        return found_addresses[-1] or time.sleep(0.2)

    expect(wait_until(is_found, 120), f"no move has its {party} on another host:\n" + observer.tool("status", check=False))
    victim = next(host for host in hosts if host.address == found_addresses[-1])
    print(f"     the power fails on {victim.name}, which has the {party}", flush=True)
    victim.power_off()
    time.sleep(3)
    victim.power_on()
    victim.tool("up", "--background")


@contextlib.contextmanager
def cut_overs_held_up(observer):
    """Locks rows in every shard. Moves then copy their rows, but cannot finish before the power fails."""
    with observer.connect() as holder:
        holder.query("BEGIN")
        holder.query("SELECT COUNT(*) FROM pegs.t FOR UPDATE")
        yield


def power_fails_in_mid_move():
    """The source, the target and the leading controller lose power. The clients' host keeps it."""
    with Hosts(5) as hosts:
        first, observer = hosts[1], hosts[3]
        found(first)
        for number in (2, 3):
            join(hosts[number], first)
        await_even(observer, 3)
        observer.query("CREATE DATABASE pegs")
        observer.query("CREATE TABLE pegs.t (id INT PRIMARY KEY)")
        observer.query("INSERT INTO pegs.t VALUES " + ",".join(f"({number})" for number in range(2000)))
        with bank.Load() as load:
            load.start(observer.connect, *ALL_CLIENTS)
            for number, parties in ((4, ("controller", "source")), (5, ("target",))):
                with cut_overs_held_up(observer):
                    join(hosts[number], first)
                    for party in parties:
                        lose_power_in_mid_move(hosts, observer, party)
                        load.expect_progress()
                print(f"     {await_even(observer, number)} rows", flush=True)
        load.verify(observer.query, ARCHIVE_ROWS)
        # A fail-over aborts transactions, and a replica that was restarted lacks the versions of old snapshots.
        unexpected = [error for error in load.errors() if error[1] not in (bank.DEADLOCK, 1412)]
        expect(not unexpected, f"clients got errors: {unexpected[:5]}")


def p99_ms(waits):
    return sorted(wait.seconds for wait in waits)[len(waits) * 99 // 100] * 1000


def share_moved(cluster):
    """Returns the share of all buckets that have left the first shard."""
    buckets = {replica["id"]: replica["buckets"] for node in cluster.status() for replica in replicas_of(node)}
    return 1 - buckets[1] / sum(buckets.values())


def move_a_gigabyte():
    """Prints the rate at which one shard splits into four, and the latency of transfers meanwhile."""
    row_count = 336 * bank.ACCOUNT_COUNT
    with Cluster("--storage", "2", "--shards", "1", "--sql", "1", "--memory", "8G") as cluster:
        def connect(**options):
            return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, **options)

        with connect() as connection:
            bank.create(connection, row_count)
        with bank.Load() as load:
            load.start(connect, bank.Teller, bank.Teller)
            time.sleep(20)  # The checkpoints of the loaded rows end.
            load.take_waits()
            time.sleep(10)
            resting, start = load.take_waits(), time.monotonic()
            cluster.tool("scale", "--storage", "4", timeout=900)
            seconds, moving = time.monotonic() - start, load.take_waits()
        megabytes = row_count * share_moved(cluster) / 1000
        print(f"     {megabytes:.0f} MB in {seconds:.1f} s, or {megabytes / seconds:.0f} MB/s; "
              f"the p99 was {p99_ms(resting):.1f} ms at rest and {p99_ms(moving):.1f} ms during the move", flush=True)
        expect(not load.errors(), f"clients got errors: {load.errors()[:5]}")
        with connect() as connection, connection.cursor() as cursor:
            load.verify(lambda sql: (cursor.execute(sql), cursor.fetchall())[1], row_count)


SCENARIOS = {function.__name__: function for function in (grow_and_shrink, power_fails_in_mid_move, move_a_gigabyte)}


def main():
    use_real_timeouts()
    names = [argument for argument in sys.argv[1:] if not argument.isdigit()] or list(SCENARIOS)
    if not set(names) <= SCENARIOS.keys():
        sys.exit("The scenarios are: " + " ".join(SCENARIOS))
    cases = Cases()
    if not has_namespaces() or not shutil.which("etcd"):
        print("skipped: test hosts need root, network namespaces and etcd")
        cases.end()
    for name in names:
        cases.run(name, SCENARIOS[name])
    cases.end()


if __name__ == "__main__":
    main()
