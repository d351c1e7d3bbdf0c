#!/usr/bin/env python3
"""Runs all features at once on four hosts with more data than memory, under changes and failures. It needs root.

soak_site.py sets the hosts up, soak_clients.py has the applications, soak_events.py the changes and failures, soak_samples.py
the measurements, and soak_latency.py the bounds of latency. At the end the clients' histories are checked, and a MySQL replica and a
point-in-time restore are compared with the cluster. The last line is "N passed, M failed".
"""
import argparse
import glob
import os
import random
import re
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import comparing  # noqa: E402
import replica  # noqa: E402
import soak_latency  # noqa: E402
import soak_samples  # noqa: E402
from hosts import has_namespaces  # noqa: E402
from live import ROOT, TOOL, Cases, Cluster, expect, output_of  # noqa: E402
from soak_clients import Load, create_data, run_benchmark  # noqa: E402
from soak_events import Events  # noqa: E402
from soak_site import ADMIN, COMMAND_SECONDS, PASSWORD, Site, connect  # noqa: E402
from timing import JUDGES_TIMES  # noqa: E402

SECONDS_MIN = 180
STARTED_AT = time.monotonic()


def say(text):
    print(f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic() - STARTED_AT:5.0f} s  {text}\n", end="", flush=True)


def await_replica(site):
    with connect(site.members[0]) as source, site.connect_replica() as connection:
        replica.catch_up(source, connection, seconds=COMMAND_SECONDS / 2)


def load_data(site):
    """The replica gets the data through the binlog, whose files are then purged as they would be in time."""
    create_data(site)
    await_replica(site)
    site.query("FLUSH BINARY LOGS")
    site.query(f"PURGE BINARY LOGS TO '{site.query('SHOW BINARY LOGS')[-1][0]}'")
    for host in site.members:
        site.schedule_backups(host)


def compare_replica(site):
    await_replica(site)
    output = output_of([TOOL, "compare", f"mysql://root@127.0.0.1:{site.replica_port}", *site.login_options()], timeout=COMMAND_SECONDS)
    print("    ", output.splitlines()[-1])


def compare_restore(site):
    """Restores the present moment from the oldest backup that is left, so that it replays the most binlog."""
    for host in site.members:
        site.schedule_backups(host, kept_periods=100)  # The oldest backup could otherwise expire during the restore.
    ((moment,),) = site.query("SELECT UTC_TIMESTAMP(6)")
    time.sleep(0.1)  # The binlog's times are exact to about 10 ms.
    site.query("CREATE DATABASE too_late")
    store = (site.backup_store, "--master-key", site.master_key)
    backups = re.findall(r"^(\S+) +complete", output_of([TOOL, "backup", "list", *store]), re.M)
    with Cluster("--embedded", "--no-console", "--memory", "1G", "--master-key", site.master_key) as restored:
        output = output_of([TOOL, "restore", *store, "--backup", min(backups), "--until", str(moment), "--data", restored.data], timeout=COMMAND_SECONDS)
        print("    ", output.splitlines()[-1])
        expect("too_late" not in restored.mysql("SHOW DATABASES"), "the restore has gone beyond its moment")
        site.query("DROP DATABASE too_late")
        print("    ", comparing.compare(restored, f"mysql://{ADMIN}:{PASSWORD}@{site.members[0].address}:3306", "--accounts").splitlines()[-1])


def check_results(site, load, cases):
    cases.run("the transfers match their history", load.verify_transfers)
    for client in {client.kind: client for client in load.clients}.values():
        cases.run(f"the {client.kind} has worked, and its data is right",
                  lambda client=client: (expect(client.acknowledged, "no round has succeeded"), client.verify()))
    cases.run("TPC-C is consistent", run_benchmark, site, "tpcc", "--check-only")
    cases.run("the replica equals the cluster", compare_replica, site)
    cases.run("a point-in-time restore equals the cluster", compare_restore, site)


def soak(site, cases):
    events = Events(site, say)
    load = Load(site, events.on_error)
    with soak_latency.Judge(load, events) as judge, load, soak_samples.Sampler(site, load, say) as sampler:
        cases.run("the cluster heals after each event", events.run, load)
        if JUDGES_TIMES:
            cases.run("a planted stall breaks the bounds of latency", judge.notice_planted_stall)
    say(f"the load has ended after {sampler.seconds:.0f} s, in which all processes used {sampler.mean_cpu():.2f} cores on average")
    print(f"     the clients have had {sum(len(client.acknowledged) for client in load.clients)} successes, and the errors {dict(events.error_counts)}")
    sampler.print_latencies()
    if not cases.failed:
        check_results(site, load, cases)
    site.collect_logs()
    cases.run("an event explains each error", expect, not events.unexplained, f"{len(events.unexplained)}, such as {events.unexplained[:3]}")
    cases.run("no daemon has crashed", expect, not site.logs.crashes, "\n".join(site.logs.crashes))
    for kind in soak_latency.SMALL_KINDS:
        if JUDGES_TIMES:
            cases.run(f"the {kind} is answered in time", judge.expect_in_time, kind)
        elif spans := judge.rounds_without_fault(kind):
            judge.print_latencies(kind, spans)
    for metric in soak_samples.GROWTH_MAX:
        cases.run(f"{metric} is level", sampler.expect_level, metric)
    cases.run("the samples are plotted", sampler.plot, events.periods)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seconds", nargs="?", type=int, default=SECONDS_MIN,
                        help=f"of load, without the set-up and the checks; at least {SECONDS_MIN}, and until each kind of event has happened")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="of the events and the clients (default: a random one)")
    parser.add_argument("--data", type=int, metavar="MIB", help="the size of the large table (default: 32 for each 150 seconds, up to 768)")
    parser.add_argument("--timeout-scale", type=int, default=5 if JUDGES_TIMES else 10, metavar="N",
                        help="of the cluster, whose hosts share a few cores (default: 5, or 10 with TESSERA_TEST_TIMES=print)")
    parser.add_argument("--output", default=os.path.join(ROOT, "build", "soak"), metavar="DIRECTORY",
                        help="for samples.csv, soak.svg and the hosts' logs (default: build/soak)")
    options, cases = parser.parse_args(), Cases()
    options.seconds = max(options.seconds, SECONDS_MIN)
    options.data = options.data or 32 * min(24, options.seconds // 150)
    if not has_namespaces() or not shutil.which("etcd") or not os.path.exists("/dev/loop-control"):
        print("skipped: test hosts need root, network namespaces, loop devices and etcd")
        cases.end()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # The disks of the hosts are too large to leave behind.
    os.makedirs(options.output, exist_ok=True)
    for path in glob.glob(f"{options.output}/host?.log") + glob.glob(f"{options.output}/test.log"):
        os.remove(path)
    say(f"seed {options.seed}, {options.data} MiB of data, results in {options.output}")
    with Site(options) as site:
        say("the cluster has formed")
        load_data(site)
        say("the data is loaded")
        soak(site, cases)
    say("the checks have ended")
    cases.end()


if __name__ == "__main__":
    main()
