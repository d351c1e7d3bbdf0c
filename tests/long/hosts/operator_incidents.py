#!/usr/bin/env python3
"""operator_incidents.py [SECONDS] [SITUATION...]: an administrator's bad day on a cluster of three hosts. It needs root.

The cluster is made with `tessera up`, `invite` and `join` in network namespaces, and each host has a small disk of its
own. A ledger client writes on every host while one situation follows another. The test repairs only what
docs/operating/ tells an administrator to repair. After each situation, the cluster must be healthy and must have
every acknowledged commit. A situation that fails leaves its logs in a directory, and the next one gets a new cluster.

Each situation prints the longest wait of a client on a healthy host. Without names, all situations run. SECONDS is ignored.
The last line is "N passed, M failed".
"""
import contextlib
import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import ledger  # noqa: E402
import releases  # noqa: E402
from hosts import DISK, SQL_PORT, Hosts, has_namespaces  # noqa: E402
from live import TOOL, Cases, expect, output_of, use_real_timeouts, wait_until  # noqa: E402
from open_work import OpenWork  # noqa: E402
from small_disk import SmallDisk  # noqa: E402
from timing import Timing, longest, since  # noqa: E402

DISK_MIB = 900
RETURN_SECONDS = 0.25  # This is below every timeout that a returning host could make the others wait for.
SHUTDOWN = ledger.LOST | {1053}
ANY_ERROR = range(1 << 16)
SITUATIONS = {}


class Client(ledger.Client):
    """A ledger client that records the span of each wait. A wait lasts through
    retries, and ends with a commit or with an error that the situation tolerates.

    Each explicit transaction also locks a row that all clients share, and reads. A host that fails thus often leaves
    a lock behind for which the clients of the other hosts wait."""

    def __init__(self, host, number):
        super().__init__(SQL_PORT, number, pause=0.02)
        self.host = host
        self.reset()

    def reset(self):
        self.lost, self.is_judged, self.waits, self.waits_since = (), True, [], time.monotonic()

    def write(self, first, way):
        if way == 0:
            return super().write(first, way)
        with self.connection.cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.execute("UPDATE turn SET taken = taken + 1")
            cursor.execute("INSERT INTO pair VALUES (%s, %s)", (first, first))
            cursor.execute("SELECT COUNT(*) FROM pair WHERE id BETWEEN %s AND %s", (first, first + 1))
            cursor.execute("INSERT INTO pair VALUES (%s, %s)", (first + 1, first))
            cursor.execute("COMMIT")

    def once(self, way):
        count, was_connected = len(self.acknowledged), self.connection is not None
        super().once(way)
        if self.is_judged and not was_connected:  # The client may have waited for its own SQL daemon to start.
            self.waits_since = time.monotonic()
        elif not self.stops and (len(self.acknowledged) > count or (self.connection is None and self.is_judged)):
            self.waits.append(since(self.waits_since))
            self.waits_since = time.monotonic()


class Day:
    """The cluster, its load, and the administrator's means. Host 4 is a machine in reserve."""

    def __init__(self, stack):
        self.disks = [stack.enter_context(SmallDisk("ext4", DISK_MIB)) for _ in range(4)]
        self.hosts = stack.enter_context(Hosts(4))
        self.attic = self.hosts.directory
        self.timing = None  # Each situation has its own.
        self.is_spent = False  # The next situation needs a new cluster.
        self.members, self.clients, self.waits = list(self.hosts)[:3], [], []
        for host, disk in zip(self.hosts, self.disks):
            host.power_off()
            host.directory = disk.path
            host.power_on()
        stack.callback(self.stop_clients)

    def disk_of(self, host):
        return self.disks[host.number - 1]

    def begin(self):
        first, *others = self.members
        first.found("--shards", "2")
        with first.network():
            ledger.create(SQL_PORT)
        first.query("CREATE TABLE ledger.turn (id INT PRIMARY KEY, taken BIGINT NOT NULL)")
        first.query("INSERT INTO ledger.turn VALUES (1, 0)")
        others[0].join(first.invite())
        first.tool("down")
        self.copy_of_two_hosts = self.copy(first, ".")
        first.tool("up", "--background")
        others[1].join(first.invite())
        self.settle()
        for host in self.members:
            self.start_client(host)

    # ---- the load ----

    def start_client(self, host, errors=()):
        with host.network():
            self.clients.append(Client(host, len(self.clients) + 1))
            self.clients[-1].lost = errors
            self.clients[-1].start()

    def running_clients(self, *hosts):
        return [client for client in self.clients if not client.stops and (not hosts or client.host in hosts)]

    def stop_clients(self, *hosts):
        for client in self.running_clients(*hosts):
            client.lost, client.stops = ANY_ERROR, True

    def excuse(self, *hosts):
        """Lets the clients of these hosts, or of all, wait and fail until the situation ends."""
        for client in self.running_clients(*hosts):
            client.lost, client.is_judged = ANY_ERROR, False

    def tolerate(self, errors, *hosts):
        """Lets the clients of these hosts, or of all, get these errors. Their waits still count."""
        for client in self.running_clients(*hosts):
            client.lost = errors

    def restart_measurement(self):
        self.waits += [wait for client in self.clients if client.is_judged for wait in client.waits]
        for client in self.clients:
            client.waits = []
        for client in self.running_clients():
            client.reset()

    def expect_commits(self, when, observe=0, clients=None):
        time.sleep(observe)
        start, clients = time.monotonic(), clients or [client for client in self.running_clients() if client.is_judged]
        wait_until(lambda: all(client.last_ok > start for client in clients), 40)
        stuck = [(client.host.name, client.unexpected[-1:]) for client in clients if client.last_ok <= start]
        expect(not stuck, f"no commit {when}: {stuck}")

    def verify(self):
        acknowledged = set().union(*(client.acknowledged.copy() for client in self.clients))
        refused = set().union(*(client.refused.copy() for client in self.clients))
        rows = dict(self.members[0].query("SELECT first, COUNT(*) FROM ledger.pair GROUP BY first"))
        expect(acknowledged <= rows.keys(), f"{len(acknowledged - rows.keys())} acknowledged transactions are lost")
        expect(set(rows.values()) == {2}, "a transaction is not whole")
        expect(not refused & rows.keys(), "a transaction that failed with 1213 has committed")
        unexpected = {(client.host.name, text) for client in self.clients for text in client.unexpected}
        expect(not unexpected, f"unexpected errors: {sorted(unexpected)[:5]}")

    @contextlib.contextmanager
    def no_aborts(self):
        before = sum(len(client.refused) for client in self.clients)
        yield
        count = sum(len(client.refused) for client in self.clients) - before
        expect(count == 0, f"{count} transactions were aborted")

    @contextlib.contextmanager
    def open_transaction(self, host):
        """Keeps all kinds of OpenWork open, and a transaction that has written to all shards. It commits at the end."""
        work = OpenWork(host.connect)
        first = (1000 + len(self.clients)) * 10**9 + time.monotonic_ns() // 10**6 % 10**7 * 100
        with self.no_aborts(), host.connect(database="ledger") as connection, connection.cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.executemany("INSERT INTO pair VALUES (%s, %s)", [(first + i, first + i // 2 * 2) for i in range(20)])
            yield
            cursor.execute("COMMIT")
        self.clients[0].acknowledged.update(range(first, first + 20, 2))
        work.finish()

    def run_past_open_work(self, host, holder, *arguments):
        """Runs a command on `host` that stops the SQL daemon of `holder`. It must wait for the work that is open there, and
        name it. Returns that work, of which the prepared XA branch is left."""
        work, lines = OpenWork(holder.connect), []
        work.connect = host.connect  # The holder's SQL daemon may stop accepting clients.
        with self.no_aborts(), self.spawn(host, *arguments) as command:
            for line in command.stdout:
                lines.append(line)
                work.finish_named(line)
        expect(command.returncode == 0, "".join(lines))
        expect(not work.reader.open and not work.writer.open, "the command has not waited:\n" + "".join(lines))
        return work

    # ---- the cluster ----

    def status(self):
        return next(host for host in self.members if host.namespaces).status()

    def settle(self):
        def is_settled():
            status = self.status()
            replicas = [(shard, node["host"]) for node in status["nodes"] for shard in node["shards"]]
            return (status["health"] == "healthy" and len(set(replicas)) == len(replicas) and
                    "3 of 3 members are healthy" in self.members[0].tool("status", check=False)) or time.sleep(0.4)

        expect(wait_until(is_settled, 60), "the cluster does not become healthy:\n" + self.members[0].tool("status", check=False))

    def host_at(self, address):
        return next(host for host in self.hosts if host.address == address)

    def leader(self):
        return self.host_at(re.search(r"^(\S+) .* meta\d\*", self.members[0].tool("status", check=False), re.M)[1])

    def etcd_leader(self):
        return self.host_at(re.search(r"the leader is https://([\d.]+)", self.members[0].tool("status", check=False))[1])

    def primary(self):
        """Returns the host and the name of the storage daemon that is the primary of the system shard."""
        for _ in range(100):  # There is none during a hand-over.
            for node in self.status()["nodes"]:
                shards = (node["detail"] or {}).get("store", {}).get("shards", ())
                if any(shard["id"] == 1 and shard["role"] == "primary" for shard in shards):
                    return self.host_at(node["host"]), node["name"]
            time.sleep(0.1)
        raise AssertionError("the system shard has no primary")

    def others(self, host):
        return [other for other in self.members if other is not host]

    def node(self, host, kind):
        return os.path.basename(glob.glob(f"{host.directory}/data/{kind}[0-9]*")[0])

    def lead_from(self, host):
        """Gives a host the leading controller, and waits until the primaries are spread. The controller is a new
        leader in any case, so it remembers no earlier partition."""
        self.excuse()
        for other in [*self.others(host), host]:
            other.tool("stop", self.node(other, "meta"))
        host.tool("start", self.node(host, "meta"))
        expect(wait_until(lambda: re.search(rf"^{host.address} .* meta\d\*", host.tool("status", check=False), re.M), 60),
               f"{host.name} does not lead")
        for other in self.others(host):
            other.tool("start", self.node(other, "meta"))
        self.settle()
        expect(wait_until(lambda: len(self.primaries()) > 1 or time.sleep(0.4), 60), "the primaries are not spread")
        self.expect_commits("before the fault", 2.5, self.running_clients())  # A standby waits for two seconds (N3a).
        self.restart_measurement()

    def primaries(self):
        """Returns the hosts that have a primary."""
        return {self.host_at(node["host"]) for node in self.status()["nodes"]
                if any(shard["role"] == "primary" for shard in (node["detail"] or {}).get("store", {}).get("shards", ()))}

    @contextlib.contextmanager
    def lock_of(self, host):
        """Lets a session of this host hold the row that all clients need. The caller then cuts the host off."""
        connection = host.connect(database="ledger")
        connection.query("BEGIN")
        connection.query("UPDATE turn SET taken = taken + 1")
        with contextlib.closing(connection):
            yield

    def power_off(self, host):
        self.stop_clients(host)
        host.power_off()

    def power_on(self, *hosts):
        for host in hosts:
            host.power_on()
        self.up(*hosts)

    def up(self, *hosts, errors=()):
        commands = [self.spawn(host, "up", "--background") for host in hosts]
        for host, command in zip(hosts, commands):
            output = command.communicate()[0]
            expect(command.returncode == 0, f"tessera up on {host.name}:\n{output}")
            self.start_client(host, errors)

    def spawn(self, host, *arguments):
        return subprocess.Popen(host.namespaces.command(TOOL, *arguments, "--data", f"{DISK}/data"), stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)

    def interrupt(self, host, after, *arguments):
        """Runs a command, and hangs up its terminal as soon as the function `after` returns true."""
        with self.spawn(host, *arguments) as command:
            wait_until(lambda: command.poll() is not None or after(), 60)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(command.pid, signal.SIGHUP)

    def copy(self, host, name):
        """Copies a part of a host's data directory to a new place, and returns that place."""
        place = os.path.join(tempfile.mkdtemp(dir=self.attic), "copy")
        output_of(["cp", "--archive", "--sparse=always", os.path.join(host.directory, "data", name), place])
        return place

    def put(self, host, name, copy=None):
        """Replaces a part of a host's data directory with a copy, or only deletes it."""
        path = os.path.normpath(os.path.join(host.directory, "data", name))
        shutil.rmtree(path)
        if copy:
            output_of(["cp", "--archive", copy, path])

    def foreign_copies(self, *names):
        """Creates another cluster on host 4, and returns copies of these parts of its directory."""
        stranger = self.hosts[4]
        stranger.found("--shards", "2")
        stranger.query("CREATE DATABASE foreign_data")
        stranger.tool("down")
        copies = [self.copy(stranger, name) for name in names]
        self.put(stranger, ".")
        return copies

    def replace(self, host):
        """Lets a host with an empty directory take the place of one that has left."""
        self.members = [*self.others(host), host]
        host.join(self.members[0].invite())
        self.start_client(host)

    def save_logs(self):
        place = tempfile.mkdtemp(prefix="tessera-three-hosts-")
        for host in self.hosts:
            for path in glob.glob(f"{host.directory}/data/*/tessera.log"):
                shutil.copy(path, f"{place}/{host.name}-{path.split('/')[-2]}.log")
        return place


def situation(limit):
    """Registers a situation in which the clients of healthy hosts may wait for `limit` seconds."""
    def register(function):
        SITUATIONS[function.__name__] = (function, limit)
        return function

    return register


# ---- power ----

def lose_power(day, host, seconds=2):
    with day.lock_of(host):
        day.power_off(host)
    day.expect_commits(f"while {host.name} is off", seconds)
    day.others(host)[0].query("CREATE DATABASE IF NOT EXISTS d")
    day.others(host)[1].query("DROP DATABASE d")
    day.restart_measurement()
    clients = day.running_clients()
    day.power_on(host)
    day.settle()
    day.timing.expect(f"the longest wait while {host.name} returns", RETURN_SECONDS, [wait for client in clients for wait in client.waits])


@situation(1)
def power_loss_of_each_host(day):
    for host in day.members:
        lose_power(day, host)


@situation(1)
def power_loss_of_a_host_without_rows(day):
    """No replica misses this host, but its SQL daemon holds a lock."""
    day.lead_from(hosts_with_rows(day)[0])
    lose_power(day, next(host for host in day.members if host not in hosts_with_rows(day)))


@situation(1)
def power_loss_of_both_leaders(day):
    for _ in range(20):
        host = day.etcd_leader()
        if host is day.leader():
            return lose_power(day, host)
        host.tool("restart", day.node(host, "etcd"))
        day.settle()
    raise AssertionError("etcd's leader does not come to the host of the leading controller")


@situation(1)
def power_cycle_with_a_dropped_account(day):
    host = day.leader()
    one, other = day.others(host)
    one.query("CREATE USER leaver")
    day.power_off(host)
    host.power_on()
    one.query("DROP USER leaver")
    day.up(host)
    for asked in (other, host):
        with contextlib.suppress(pymysql.err.OperationalError):
            asked.connect("leaver")
            raise AssertionError(f"the dropped account logs in on {asked.name}")


@situation(1)
def late_return(day):
    lose_power(day, day.primary()[0], 115)


@situation(1)
def power_loss_of_all_hosts(day):
    day.excuse()
    for host in day.members:
        day.power_off(host)
    day.power_on(*day.members)


@situation(1)
def power_loss_of_all_hosts_and_one_stays_off(day):
    last = day.primary()[0]
    day.excuse()
    for host in day.members:
        day.power_off(host)
    day.power_on(*day.others(last))
    day.expect_commits("on two hosts")
    day.power_on(last)


@situation(1)
def power_loss_of_two_hosts(day):
    lost = day.others(day.leader())
    day.excuse()
    for host in lost:
        day.power_off(host)
    time.sleep(5)
    day.power_on(*lost)


@situation(1)
def paused_leader(day):
    host = day.leader()
    day.excuse(host)
    with day.lock_of(host):
        host.run("bash", "-c", "kill -STOP -1")
    day.expect_commits(f"while {host.name} is paused", 5)
    host.run("bash", "-c", "kill -CONT -1")


# ---- the network ----

def partition(day, excused, *faults):
    day.excuse(*excused)
    with day.lock_of(excused[0]):
        for fault, *hosts in faults:
            fault(*(host.number for host in hosts))
    day.expect_commits("during the partition", 6)
    day.hosts.heal()
    day.expect_commits("after the partition", 2, day.running_clients())
    day.settle()


def hosts_with_rows(day):
    return [day.host_at(node["host"]) for node in day.status()["nodes"] if node["shards"]]


@situation(2)
def isolated_leader(day):
    host = day.leader()
    partition(day, [host], (day.hosts.cut, host, *day.others(host)))


@situation(2)
def deaf_leader(day):
    host = day.leader()
    partition(day, [host], *((day.hosts.drop, other, host) for other in day.others(host)))


def part_two_hosts(day, fault, pair):
    """All hosts must go on, unless the pair has the only copies of the rows. One of the pair must then say that it
    cannot serve (docs/operating/network.md)."""
    [third] = set(day.members) - set(pair)
    must_all_serve = third in hosts_with_rows(day)
    print(f"     {pair[0].name} and {pair[1].name} are apart, {day.leader().name} leads, and the rows are on",
          *(host.name for host in hosts_with_rows(day)), end=": ", flush=True)
    if must_all_serve:
        day.tolerate(ledger.LOST, *pair)  # A commit that was on its way may have an unknown outcome.
    else:
        day.excuse(*pair)
    fault(*(host.number for host in pair))
    day.expect_commits("while two hosts are apart", 5)
    if not must_all_serve:
        loser = min(day.running_clients(*pair), key=lambda client: client.last_ok)
        [winner] = set(day.running_clients(*pair)) - {loser}
        winner.is_judged = True
        day.expect_commits("on two hosts")
        try:
            loser.host.query("SELECT COUNT(*) FROM ledger.pair")
            raise AssertionError(f"{loser.host.name} reads although it does not write")
        except pymysql.err.OperationalError as error:
            expect(re.search("is cut off|cannot be reached from", str(error)), str(error))
    day.hosts.heal()
    day.expect_commits("after the partition", 1, day.running_clients())
    day.settle()
    print(*(f"{client.host.name} waits {longest(client.waits):.2f} s" for client in day.running_clients()), sep=", ")
    day.restart_measurement()


def partition_each_pair(day, fault):
    """Tries each position of the leader and of the rows, apart from mirror images."""
    one, other = hosts_with_rows(day)
    [spare] = set(day.members) - {one, other}
    for leader, pair in ((one, (one, spare)), (spare, (one, spare)), (other, (spare, one)), (one, (other, one)),
                         (spare, (one, other))):
        day.lead_from(leader)
        part_two_hosts(day, fault, pair)


@situation(2)
def partial_partitions(day):
    partition_each_pair(day, day.hosts.cut)


@situation(2)
def partial_partitions_with_three_replicas(day):
    day.members[0].tool("replicas", "3")
    for fault in (day.hosts.cut, day.hosts.drop):
        for pair in (day.members[:2], day.members[1::-1]):
            day.lead_from(pair[0] if fault == day.hosts.cut else pair[1])
            part_two_hosts(day, fault, pair)
    day.members[0].tool("replicas", "2")


@situation(2)
def third_replica_during_a_partition(day):
    """The administrator lets the host that reaches both others copy the rows, after which all serve again."""
    for third_leads in (False, True):
        pair = hosts_with_rows(day)
        [third] = set(day.members) - set(pair)
        day.lead_from(third if third_leads else pair[0])
        day.excuse(*pair)
        day.hosts.cut(*(host.number for host in pair))
        day.expect_commits("while two hosts are apart", 3)
        third.tool("replicas", "3", "--background")
        day.expect_commits("with a third replica", clients=day.running_clients())
        day.hosts.heal()
        day.settle()
        day.restart_measurement()
        third.tool("replicas", "2")
        day.settle()


@situation(2)
def one_way_partitions(day):
    partition_each_pair(day, day.hosts.drop)


@situation(2)
def large_packets_dropped(day):
    partition_each_pair(day, day.hosts.drop_large)


# ---- disks ----

def stall_disk(day, host):
    day.excuse(host)
    with day.disk_of(host).stalled():
        day.expect_commits(f"while the disk of {host.name} hangs", 5)
    day.settle()


@situation(2)
def stalled_disk_of_a_primary(day):
    stall_disk(day, day.primary()[0])


@situation(2)
def stalled_disk_of_the_leader(day):
    stall_disk(day, day.leader())


@situation(2)
def stalled_disk_of_the_etcd_leader(day):
    stall_disk(day, day.etcd_leader())


def fill_disks(day, *hosts):
    """Fills the disks, and writes until the cluster refuses."""
    first = day.members[0]
    first.query("CREATE TABLE ledger.ballast (id INT PRIMARY KEY AUTO_INCREMENT, filler LONGTEXT) /*T![shard_run_length] SHARD_RUN_LENGTH = 1 */")
    day.tolerate({1114})
    for host in hosts:
        day.disk_of(host).fill()
    try:
        for _ in range(2000):
            first.query("INSERT INTO ledger.ballast (filler) VALUES (REPEAT(UUID(), 3000))")
        raise AssertionError("the full disks take every row")
    except pymysql.err.MySQLError as error:
        expect(error.args[0] == 1114, str(error))
    for host in hosts:
        day.disk_of(host).fill()


def restart_on_full_disks(day, *hosts):
    for host in hosts:
        day.power_off(host)
    for host in hosts:
        host.power_on()
    day.up(*hosts, errors={1114})
    hosts[0].query("SELECT COUNT(*) FROM ledger.ballast")
    hosts[0].query("DROP TABLE ledger.ballast")
    for host in day.members:
        day.disk_of(host).empty()


@situation(2)
def full_disks(day):
    fill_disks(day, *day.members)
    restart_on_full_disks(day, day.primary()[0])


@situation(2)
def full_disks_and_power_loss_of_all_hosts(day):
    fill_disks(day, *day.members)
    restart_on_full_disks(day, *day.members)


@situation(2)
def full_disks_for_a_long_time(day):
    """Another program takes all space that becomes free, while the placement keeps changing."""
    fill_disks(day, *day.members)
    lost = day.primary()[0]
    day.power_off(lost)
    for _ in range(60):
        time.sleep(0.5)
        for host in day.others(lost):
            day.disk_of(host).fill()
    day.others(lost)[0].query("DROP TABLE ledger.ballast")
    for host in day.members:
        day.disk_of(host).empty()
    day.power_on(lost)


# ---- directories ----

@situation(1)
def old_store(day):
    host, store = day.primary()
    host.tool("stop", store)
    copy = day.copy(host, store)
    host.tool("start", store)
    day.settle()
    host.tool("stop", store)
    day.put(host, store, copy)
    host.tool("start", store)


@situation(1)
def old_store_starts_first(day):
    host, store = day.primary()
    [partner] = [other for other in hosts_with_rows(day) if other is not host]
    host.tool("stop", store)
    copy = day.copy(host, store)
    host.tool("start", store)
    day.settle()
    day.excuse()
    for each in day.members:
        day.power_off(each)
    day.put(host, store, copy)
    for each in day.members:
        each.power_on()
    commands = [day.spawn(each, "up", "--background") for each in day.others(partner)]
    time.sleep(8)
    day.up(partner)
    for command in commands:
        command.communicate()
    day.up(*day.others(partner))


@situation(1)
def lost_store(day):
    host, store = day.primary()
    host.tool("stop", store)
    day.put(host, store)
    host.tool("start", store)


@situation(1)
def foreign_store(day):
    [copy] = day.foreign_copies("store1")
    host, store = day.primary()
    host.tool("stop", store)
    day.put(host, store, copy)
    output = host.tool("start", store, check=False)
    expect("belongs to another cluster" in output or "holds the files of daemon" in output, output)
    day.put(host, store)
    host.tool("start", store)


def exchange_controller(day, host, copy_of):
    names = [day.node(host, "meta"), day.node(host, "etcd")]
    host.tool("stop", names[0])
    host.tool("stop", names[1])
    copies = [copy_of(name) for name in names]
    for name in names:
        host.tool("start", name)
    day.settle()
    lose_power(day, day.others(host)[0])
    day.power_off(host)
    for name, copy in zip(names, copies):
        day.put(host, name, copy)
    day.power_on(host)
    day.settle()
    lose_power(day, day.others(host)[0])


@situation(1)
def lost_controller(day):
    exchange_controller(day, day.hosts[1], lambda name: None)


@situation(1)
def old_controller(day):
    exchange_controller(day, day.hosts[1], lambda name: day.copy(day.hosts[1], name))


@situation(1)
def foreign_controller(day):
    [copy] = day.foreign_copies("meta1")
    host = day.hosts[1]
    name = day.node(host, "meta")
    host.tool("stop", name)
    day.put(host, name, copy)
    host.tool("start", name, check=False)
    day.expect_commits("beside a foreign controller", 3)
    host.tool("stop", name, check=False)
    day.put(host, name)
    host.tool("start", name)


@situation(1)
def lost_etcd_on_two_hosts(day):
    first, *others = day.members
    for host in others:
        host.tool("stop", day.node(host, "etcd"))
        day.put(host, day.node(host, "etcd") + "/data")
    day.expect_commits("without etcd", 2)
    first.tool("recover", "--etcd", "--accept-loss")
    for host in others:
        host.tool("start", day.node(host, "etcd"))
    day.settle()
    lose_power(day, first)


@situation(1)
def lost_etcd_on_all_hosts(day):
    first, *others = day.members
    day.stop_clients()
    for host in day.members:
        host.tool("down")
        day.put(host, day.node(host, "etcd"))
    first.tool("recover", "--etcd", "--accept-loss")
    for host in others:
        host.tool("start", "--timeout=2", check=False)
    expect("No acknowledged commit is lost" in first.tool("recover"), "the recovery may lose commits")
    day.up(first)
    first.tool("scale", "--pause")  # The pause was lost with the placement.
    day.up(*others)
    day.settle()
    lose_power(day, first)


@situation(1)
def lost_last_replica(day):
    """The load rests, so that the replica that is left has every commit although it is not in sync."""
    host, store = day.primary()
    [(partner, backup)] = [(day.host_at(node["host"]), node["name"]) for node in day.status()["nodes"]
                           if node["shards"] and node["name"] != store]
    day.stop_clients()
    for client in day.clients:
        client.join()
    partner.tool("stop", backup)
    host.tool("kill", store)
    day.put(host, store)
    partner.tool("start", "--timeout=2", check=False)
    host.tool("down")
    is_suspended = "SUSPENDED" in host.tool("recover", "--accept-loss")
    if is_suspended:
        for command in [day.spawn(each, "up", "--background") for each in day.members]:
            command.communicate()
        password = re.search(r"root@localhost is (\S+)", host.tool("reset-root"))[1]
        with host.connect(password=password) as connection:
            connection.query("ALTER USER CURRENT_USER() IDENTIFIED BY ''")
    day.up(host)
    day.up(*day.others(host))


@situation(1)
def old_host(day):
    host = day.primary()[0]
    day.power_off(host)
    copy = day.copy(host, ".")
    day.power_on(host)
    day.settle()
    day.power_off(host)
    day.put(host, ".", copy)
    day.power_on(host)
    day.settle()
    lose_power(day, day.others(host)[0])


@situation(1)
def first_host_from_before_the_third(day):
    host = day.hosts[1]
    day.power_off(host)
    day.put(host, ".", day.copy_of_two_hosts)
    day.power_on(host)
    day.settle()
    lose_power(day, day.others(host)[0])


@situation(1)
def first_host_from_before_the_third_starts_alone(day):
    """The old copy waits. After a wrong confirmation, it runs as a cluster of its own until the network is repaired."""
    host = day.hosts[1]
    day.power_off(host)
    day.put(host, ".", day.copy_of_two_hosts)
    day.hosts.cut(1, 2, 3)
    host.power_on()
    expect("may be an old copy" in host.tool("up", "--background", "--timeout=10", check=False), "the old copy does not wait")
    for _ in range(3):
        host.tool("down")
        host.tool("up", "--background", "--alone", "--timeout=3", check=False)
    pids = [other.tool("pid", day.node(other, kind)) for other in day.others(host) for kind in ("meta", "store", "sql")]
    day.hosts.heal()
    day.expect_commits("beside the old copy", 5)
    expect(pids == [other.tool("pid", day.node(other, kind)) for other in day.others(host) for kind in ("meta", "store", "sql")],
           "a daemon of a healthy host has exited")
    host.tool("down")
    for name in ("store1", "store2"):
        day.put(host, name)
    day.up(host)
    day.settle()
    lose_power(day, day.others(host)[0])


@situation(1)
def foreign_host(day):
    [foreign] = day.foreign_copies(".")
    host = day.primary()[0]
    day.power_off(host)
    own = day.copy(host, ".")
    day.put(host, ".", foreign)
    host.power_on()
    host.tool("up", "--background", "--address", host.address, check=False)
    day.expect_commits("beside a foreign host", 3)
    host.power_off()
    day.put(host, ".", own)
    day.power_on(host)


@situation(1)
def lost_host(day):
    host = day.primary()[0]
    day.power_off(host)
    day.put(host, ".")
    host.power_on()
    day.others(host)[0].tool("leave", host.address)
    day.replace(host)
    day.settle()
    lose_power(day, day.members[0])


@situation(1)
def fourth_host_becomes_a_voter(day):
    lost, fourth = day.leader(), day.hosts[4]
    fourth.join(lost.invite())
    day.members = [*day.others(lost), fourth]
    day.start_client(fourth)
    day.power_off(lost)
    day.members[0].tool("leave", lost.address)
    day.settle()
    lose_power(day, day.members[0])
    day.is_spent = True


# ---- planned changes ----

@situation(0.1)
def sigterm(day):
    host, store = day.primary()
    with day.open_transaction(day.others(host)[0]):
        for name in (store, day.node(host, "meta"), day.node(host, "etcd")):
            host.run("kill", "-TERM", host.tool("pid", name).strip())
            day.expect_commits(f"after SIGTERM to {name}", 1)
            host.tool("start", name, check=False)
            day.settle()


@situation(0.1)
def down_and_up_of_each_host(day):
    for host in day.members:
        with day.open_transaction(day.others(host)[0]):
            day.tolerate(SHUTDOWN, host)
            host.tool("down")
            day.stop_clients(host)
            day.expect_commits(f"while {host.name} is down", 1)
            day.up(host)
            day.settle()


@situation(0.1)
def rolling_restart(day):
    day.tolerate(SHUTDOWN)
    day.run_past_open_work(day.members[1], day.members[2], "restart", "--rolling").finish()


@situation(0.1)
def upgrade_and_back(day):
    def change_to(release):
        for host in day.members:
            releases.install(release, programs[host])
        day.members[1].tool("upgrade")
        expect(not releases.outdated_commands(releases.OLD), "a daemon or supervisor runs a replaced program")

    # The cluster begins again with the older release, which each host sees in place of the build's programs.
    day.stop_clients()
    programs = {host: tempfile.mkdtemp(dir=day.attic) for host in day.members}
    for host in day.members:
        host.power_off()
        day.put(host, ".")
        host.power_on()
        releases.install(releases.OLD, programs[host])
        host.run("mount", "--bind", programs[host], releases.OLD)
    day.clients = []
    day.begin()
    day.restart_measurement()
    day.waits = []
    day.tolerate(SHUTDOWN)
    with day.no_aborts():
        for release in (releases.NEW, releases.OLD, releases.NEW):
            change_to(release)
            expect(day.status()["format_level"] == releases.FORMAT_LEVEL, "the level has risen by itself")
    with day.open_transaction(day.members[0]):
        day.members[2].tool("upgrade", "--finish")
    expect(day.status()["format_level"] == releases.NEW_LEVEL, "the level has not risen")
    day.is_spent = True  # The build's programs do not read the new level.


@situation(0.1)
def replicas_3_and_2(day):
    with day.open_transaction(day.members[0]):
        day.members[1].tool("replicas", "3")
        day.members[2].tool("replicas", "2")


@situation(0.1)
def leave_of_the_leader(day):
    host = day.leader()
    with day.open_transaction(day.others(host)[0]):
        day.tolerate(SHUTDOWN, host)
        work = day.run_past_open_work(day.others(host)[1], host, "leave", host.address)
    work.finish()
    day.stop_clients(host)
    host.tool("down")
    day.put(host, ".")
    day.replace(host)


# ---- commands that are interrupted ----

@situation(0.1)
def interrupted_replicas(day):
    host = day.members[0]
    with day.open_transaction(host):
        for count in "3232":
            day.interrupt(host, lambda: count in host.tool("replicas"), "replicas", count)
        host.tool("replicas", "2")


@situation(0.1)
def interrupted_rolling_restart(day):
    host, store = day.primary()
    log = host.log_mark(f"data/{store}")
    day.tolerate(SHUTDOWN)
    with day.no_aborts():
        day.interrupt(host, lambda: "handed over" in log.text(), "restart", "--rolling")
        day.settle()
        host.tool("restart", "--rolling")


@situation(1)
def power_loss_during_replicas(day):
    host = day.leader()
    other = day.others(host)[0]
    day.interrupt(other, lambda: "3" in other.tool("replicas"), "replicas", "3")
    lose_power(day, host)
    other.tool("replicas", "3")
    other.tool("replicas", "2")


@situation(1)
def power_loss_during_leave_and_join(day):
    host = day.primary()[0]
    other = day.others(host)[0]
    day.excuse(host)
    day.interrupt(other, lambda: "leaving" in other.tool("status", check=False), "leave", host.address)
    day.power_off(host)
    other.tool("leave", host.address)
    day.put(host, ".")
    host.power_on()
    day.interrupt(host, lambda: glob.glob(f"{host.directory}/data/meta*"), "join", *other.invite(), "--address", host.address,
                  "--storage", "1", "--sql", "1", "--memory", "192M")
    host.power_off()
    host.power_on()
    day.replace(host)


def play(day, name, timing):
    function, limit = SITUATIONS[name]
    day.restart_measurement()
    day.waits = []
    day.timing = timing
    function(day)
    day.settle()
    day.expect_commits("at the end", clients=day.running_clients())
    day.verify()
    day.restart_measurement()
    timing.expect(f"{name}: the longest wait", limit, day.waits)


def main():
    use_real_timeouts()
    names = [argument for argument in sys.argv[1:] if not argument.isdigit()] or list(SITUATIONS)
    if not set(names) <= SITUATIONS.keys():
        sys.exit("The situations are: " + " ".join(SITUATIONS))
    cases = Cases()
    if not has_namespaces() or not shutil.which("etcd"):
        print("skipped: test hosts need root, network namespaces and etcd")
        cases.end()
    with contextlib.ExitStack() as stack:
        day = None

        def run(name):
            nonlocal day
            with Timing() as timing:
                try:
                    if day is None:
                        day = Day(stack)
                        day.begin()
                    play(day, name, timing)
                except Exception:
                    if day:
                        print(f"     {name}: the logs are in {day.save_logs()}")
                    day = None
                    stack.close()
                    raise
                if day.is_spent:
                    day = None
                    stack.close()

        for name in names:
            cases.run(name, run, name)
    cases.end()


if __name__ == "__main__":
    main()
