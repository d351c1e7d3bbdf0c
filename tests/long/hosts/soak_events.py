"""The events that the soak test (soak.py) draws from its seed, and the errors that each may give to clients.

A restart would hide a leak. The events that restart all daemons therefore come only in the first third of the run. After
that, two hosts are spared, and their daemons must live until the end.
"""
import collections
import contextlib
import itertools
import math
import pathlib
import random
import time
from concurrent.futures import ThreadPoolExecutor

from live import expect, wait_until
from soak_clients import QUOTA_EXCEEDED

ER_SERVER_SHUTDOWN, ER_LOCK_DEADLOCK, ER_TABLE_DEF_CHANGED = 1053, 1213, 1412
CR_CONN_HOST_ERROR, CR_SERVER_GONE_ERROR, CR_SERVER_LOST = 2003, 2006, 2013
# A planned change closes connections between transactions, and aborts none.
DISCONNECTS = {ER_SERVER_SHUTDOWN, CR_CONN_HOST_ERROR, CR_SERVER_GONE_ERROR, CR_SERVER_LOST}
# A failover aborts transactions, and a replica that was restarted lacks the versions of old snapshots.
FAILOVER_ERRORS = DISCONNECTS | {ER_LOCK_DEADLOCK, ER_TABLE_DEF_CHANGED}
# The size of a database is underestimated while its buckets move (docs/operating/quotas.md).
MOVE_ERRORS = {QUOTA_EXCEEDED}
PROGRESS_SECONDS_MAX = 120


class Period:
    def __init__(self, name, errors, is_fault):
        self.name, self.errors, self.is_fault, self.start, self.end = name, errors, is_fault, time.monotonic(), math.inf


class Events:
    def __init__(self, site, say):
        self.site, self.say, self.random = site, say, random.Random(site.options.seed)
        self.periods, self.spared, self.error_counts, self.unexplained = [], [], collections.Counter(), []
        self.durations = {}  # It has the seconds that each kind of event took last time.

    def on_error(self, error):
        """Judges a client's error. The clients' threads call it."""
        self.error_counts[error.number] += 1
        self.site.logs.note(f"{error.client}: {error.text}")
        if not any(error.number in period.errors and period.start <= error.until and error.since <= period.end for period in self.periods):
            self.unexplained.append(f"{error.client}: {error.text}")
            self.say(f"UNEXPLAINED {self.unexplained[-1]}")

    @contextlib.contextmanager
    def period(self, name, errors=(), is_fault=False):
        """Lets clients get these errors until the block has ended. A fault may also delay them, unlike a planned change."""
        self.say(name)
        self.site.logs.note(name)
        period = Period(name, errors, is_fault)
        self.periods.append(period)
        yield
        period.end = time.monotonic()

    def choose_victim(self):
        victim = self.random.choice(sorted(set(self.site.members) - set(self.spared), key=lambda host: host.number))
        self.site.members = sorted(self.site.members, key=lambda host: host is victim)  # Commands go to another host.
        return victim

    def lose_power(self, *hosts):
        with self.period(f"power failure of {', '.join(host.name for host in hosts)}", FAILOVER_ERRORS, is_fault=True):
            self.site.power_off(*hosts)
            time.sleep(self.random.uniform(1, 10))
            for host in hosts:
                self.site.power_on(host)
            with ThreadPoolExecutor(len(hosts)) as pool:
                list(pool.map(lambda host: host.tool("up", "--background"), hosts))
            self.site.await_status("heal", lambda status: status["health"] == "healthy")

    # ---- the events ----

    def rolling_restart(self):
        with self.period("rolling restart", DISCONNECTS):
            self.site.tool("restart", "--rolling")

    def blackout(self):
        self.lose_power(*self.site.members)

    def power_failure(self):
        self.lose_power(self.choose_victim())

    def slow_disk(self):
        """The longer periods make the controller move the replicas away from that disk."""
        host = self.choose_victim()
        with self.period(f"slow disk of {host.name}", MOVE_ERRORS, is_fault=True):
            switch = pathlib.Path(host.directory, "slow")
            switch.touch()
            time.sleep(self.random.uniform(10, min(60, max(15, self.site.options.seconds / 20))))
            switch.unlink()
            self.site.await_rest()

    def leave_and_join(self):
        """A host leaves, and returns as a new one. Half of the time, a host loses power while the rows move back."""
        host = self.choose_victim()
        with self.period(f"leave of {host.name}", DISCONNECTS | MOVE_ERRORS):
            self.site.leave(host)
            self.site.wipe(host)
            self.site.await_rest()
        with self.period(f"join of {host.name}", MOVE_ERRORS):
            self.site.join(host)
            self.site.schedule_backups(host)
            if self.random.random() < 0.5:
                time.sleep(self.random.uniform(2, 10))
                self.power_failure()
            self.site.await_rest()

    # ---- their order ----

    def perform(self, event, load):
        start = time.monotonic()
        event()
        self.site.await_rest()
        end = time.monotonic()
        expect(wait_until(lambda: not load.stuck_kinds(end), PROGRESS_SECONDS_MAX), f"these clients are stuck: {load.stuck_kinds(end)}")
        self.site.expect_replica_runs()
        time.sleep(self.random.uniform(0.5, 1.5) * min(40, self.site.options.seconds / 60))
        self.durations[event] = time.monotonic() - start

    def spare_two_hosts(self):
        """Chooses them so that they have a stream daemon, the active archiver if possible, and a replica of shard 1. That shard
        never retires, and a storage daemon restarts when its node group does."""
        members = sorted(self.site.members, key=lambda host: host.number)
        nodes = members[0].status()["nodes"]
        wanted = ({node["host"] for node in nodes if 1 in node["shards"]}, {node["host"] for node in nodes if node["role"] == "stream"},
                  {host.address for host in members if host.status()["backups"]["archiver"] == "active"})
        self.spared = max(itertools.combinations(members, 2), key=lambda pair: [any(host.address in each for host in pair) for each in wanted])
        self.say(f"{' and '.join(host.name for host in self.spared)} are spared from now on")

    def run(self, load):
        """Returns when the time is over and each kind of event has happened."""
        start, seconds = time.monotonic(), self.site.options.seconds
        of_all, of_one = [self.rolling_restart, self.blackout], [self.power_failure, self.slow_disk, self.leave_and_join]
        for event in self.random.sample(of_all, len(of_all)):
            self.perform(event, load)
        self.perform_until(start + seconds / 3, of_all + of_one, load)
        self.spare_two_hosts()
        end = start + max(seconds, 2.2 * (time.monotonic() - start))
        for event in self.random.sample(of_one, len(of_one)):
            self.perform(event, load)
        self.perform_until(end, of_one, load)
        time.sleep(max(0, end - time.monotonic()))

    def perform_until(self, end, events, load):
        """Leaves out the events that would probably last beyond `end`."""
        def fits(event):
            return time.monotonic() + self.durations.get(event, max(self.durations.values())) < end

        while any(map(fits, events)):
            for event in filter(fits, self.random.sample(events, len(events))):
                self.perform(event, load)
