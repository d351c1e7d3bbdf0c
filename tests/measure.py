#!/usr/bin/python3
"""Prints this tree's latencies beside the last release's, and each feature's cost. `./runtests --measure [PATTERN]...` runs it.

The two take turns on clusters of their own, so that a change of the machine's speed affects both alike. No latency or cost is
a failure. A measurement of this tree fails if a backlog grows, or if its work fails or gives a wrong answer.
The last line is "N passed, M failed".
"""
import argparse
import collections
import concurrent.futures
import contextlib
import importlib.machinery
import os
import shlex
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import types

TESTS = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(TESTS, "live", "lib"), os.path.join(TESTS, "..", "bench")]
from backlog import grows  # noqa: E402
from cost_cases import CASES as COST_CASES  # noqa: E402
from expiring import fill, is_purged, stored_count  # noqa: E402
from live import BUILD, ROOT, Cases, Cluster, expect, output_of, wait_until  # noqa: E402
from queries import run  # noqa: E402
from releases import last_release  # noqa: E402
from replica import connect, run_all, value  # noqa: E402

mixed = types.ModuleType("mixed")
importlib.machinery.SourceFileLoader("mixed", f"{ROOT}/bench/mixed").exec_module(mixed)

REPEATED = ("rest", "scan", "sort", "result", "lua", "ingest", "update", "delete", "value", "index", "rebuild", "checkpoint")
ONCE = ("backup", "replica", "failover")
SMALL = ("read", "write", "transaction", "get")


# ---- small requests ----

class Work(mixed.TesseraWork):
    """One cluster. The benchmark's client is always that of this tree."""

    def __init__(self, options, directory, build):
        settings = argparse.Namespace(**vars(options), build=BUILD, small=SMALL, rate=100, timeout=300, alone=False)
        super().__init__(settings, directory, "hot", 2 << 30, "4")
        self.server.build = build

    @contextlib.contextmanager
    def prepare_failover(self):
        """The longest latency is then the gap that a client sees."""
        name = next(node["name"] for node in self.server.status()["nodes"]
                    if node["role"] == "storage" and any(shard["role"] == "primary" for shard in node["detail"]["store"]["shards"]))
        yield ["sh", "-c", f"{shlex.join(self.command('kill', name))} && sleep {self.options.seconds}"]
        mixed.run(*self.command("start", name))

    def repeat(self, part, seconds):
        """bench/mixed's large work `compaction` writes the most log, and so brings checkpoints about."""
        return self.phase("compaction" if part == "checkpoint" else part, "--seconds", seconds)

    def small_requests_beside(self, part):
        expect(wait_until(self.server.is_whole, 300), "the cluster is not healthy")
        if part in ONCE:
            return self.beside_command(part)["phases"][0]
        for factor in (1, 3, 9, 27):
            before = self.total("checkpoints_published")
            phase = self.repeat(part, factor * self.options.seconds)
            if part != "checkpoint" or self.total("checkpoints_published") > before:
                return phase
        raise RuntimeError("no checkpoint was written")

    def expect_level_lag(self, part, first):
        """The median lag of a client that falls ever further behind is proportional to the length of the phase."""
        phases = [first]
        for _ in range(2):
            phases.append(self.repeat(part, 2 * phases[-1]["seconds"]))
        for kind in first["small"]:
            samples = [(phase["seconds"], phase["small"][kind]["latency_ms"]["p50"] / 1000) for phase in phases]
            expect(not grows(samples), f"the {kind} falls behind: " + ", ".join(f"by {lag:.2f} s in {length:.1f} s" for length, lag in samples))


class Comparison(contextlib.ExitStack):
    """Has the latencies of both clusters for each part and kind of request, one for each round."""

    def __init__(self, options):
        super().__init__()
        self.options, self.release, self.latencies = options, last_release(), collections.defaultdict(list)

    def start(self):
        self.new, self.old = (Work(self.options, self.enter_context(tempfile.TemporaryDirectory(prefix="tessera-measure-", dir="/var/tmp")), build)
                              for build in (BUILD, self.release.build))
        for work in (self.new, self.old):
            self.callback(work.server.stop)
            with self.tolerating_the_release(work):
                work.start()

    @contextlib.contextmanager
    def tolerating_the_release(self, work):
        try:
            yield
        except (RuntimeError, AssertionError, subprocess.CalledProcessError) as error:
            if work is self.new:
                raise
            print(f"     release {self.release.version} cannot do this: {error}", flush=True)

    def measure(self, part):
        phases = collections.defaultdict(list)
        for work in (self.new, self.old, self.old, self.new):
            with self.tolerating_the_release(work):
                phases[work].append(work.small_requests_beside(part))
                for kind, small in phases[work][-1]["small"].items():
                    self.latencies[part, kind, work].append(small["latency_ms"])
        # Work that runs once cannot be prolonged, and a client that keeps its rate has no backlog to watch.
        last = phases[self.new][-1]
        if part in REPEATED and not all(small["kept_rate"] for small in last["small"].values()):
            self.new.expect_level_lag(part, last)

    def figures(self, *key):
        """Returns the means of the rounds' percentiles, and the greatest maximum."""
        rounds = self.latencies.get(key)
        return [combine(each[name] for each in rounds) if rounds else None
                for name, combine in (("p50", statistics.mean), ("p99", statistics.mean), ("max", max))]

    def print_table(self):
        def row(part, kind, *groups):
            print(f"{part:12}{kind:12}" + " |".join("".join(f"{cell:>9}" for cell in group) for group in groups))

        print(f"\n{'':24}{'this tree, ms':>27} |{f'release {self.release.version}, ms':>27} |{'ratio':>27}")
        row("beside", "request", *[("median", "p99", "max")] * 3)
        for part, kind in dict.fromkeys(key[:2] for key in self.latencies):
            new, old = self.figures(part, kind, self.new), self.figures(part, kind, self.old)
            ratios = [one / other if one and other else None for one, other in zip(new, old)]
            row(part, kind, *(["-" if figure is None else f"{figure:.2f}" for figure in group] for group in (new, old, ratios)))
        print(flush=True)


def compare_latencies(cases, options, parts):
    with Comparison(options) as comparison:
        cases.run("the clusters are loaded", comparison.start)
        if not cases.failed:
            for part in parts:
                cases.run(f"latency/{part}", comparison.measure, part)
            cases.run("the data is right", comparison.new.bench, "--check-only")
            comparison.print_table()


# ---- work in the background ----

def watch(sample, seconds, has_ended):
    """Returns about 30 samples."""
    samples, end = [], time.monotonic() + seconds
    while len(samples) < 3 or (time.monotonic() < end and not has_ended()):
        time.sleep(seconds / 30)
        samples.append(sample())
    return samples


def garbage_under_updates(statements, seconds):
    """Returns samples in KiB. Each update leaves an old version of a row of sysbench, whose columns have 188 bytes.
    An open snapshot rightly keeps one version of each row, so the table is small enough that all rows soon have one."""
    def sample():
        shards = [shard for node in cluster.status() if node["role"] == "storage"
                  for shard in node["detail"]["store"]["shards"] if shard["role"] == "primary"]
        return sum(shard["commits"] for shard in shards) * 188 // 1024, sum(shard["garbage_bytes"] for shard in shards) // 1024

    with Cluster("--replicas", "2", "--memory", "256M") as cluster, connect(cluster.port) as idle:
        sysbench = ["sysbench", "oltp_update_index", "--mysql-host=127.0.0.1", f"--mysql-port={cluster.port}", "--mysql-user=root",
                    "--mysql-db=s", "--table-size=1000", "--rand-type=uniform", "--threads=32", f"--time={round(seconds) + 1}"]
        run(idle, "CREATE DATABASE s")
        output_of([*sysbench, "prepare"])
        for statement in statements:
            run(idle, statement)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            load = pool.submit(output_of, [*sysbench, "run"], timeout=seconds + 300)
            samples = watch(sample, seconds, load.done)
            load.result()
    return samples


class ExpiringLoad:
    """Inserts rows that live for a second, without a pause. No reader may see a row that had expired when its statement began."""
    TTL_SECONDS, BATCH_ROWS, WRITERS_PER_DAEMON = 1, 1000, 4
    # Each read returns the earliest time among its rows. They look where expired rows are still stored.
    READS = ("SELECT UNIX_TIMESTAMP(MIN(t)) FROM e",
             "SELECT UNIX_TIMESTAMP(MIN(t)) FROM (SELECT t FROM e ORDER BY id LIMIT 100) oldest",
             "SELECT UNIX_TIMESTAMP(MIN(t)) FROM e WHERE id IN ({ids})",
             "SELECT UNIX_TIMESTAMP(MIN(t)) FROM seed JOIN e ON e.id = {id} - 100 * seed.k")

    def __init__(self, connection, index):
        self.is_over, self.batches, self.read_count = threading.Event(), [], 0
        run_all(connection, "CREATE DATABASE d\nUSE d\nCREATE TABLE seed (k INT PRIMARY KEY)")
        run(connection, f"CREATE TABLE e (id BIGINT AUTO_INCREMENT PRIMARY KEY, k INT, t TIMESTAMP(6) NOT NULL DEFAULT NOW(6) {index}) "
                        f"COMMENT 'NDB_TABLE=TTL={self.TTL_SECONDS}@t'")
        fill(connection, "seed", "id", self.BATCH_ROWS)

    def write(self, port):
        with connect(port, database="d") as connection:
            while not self.is_over.is_set():
                run(connection, "INSERT INTO e (k) SELECT k FROM seed")
                self.batches.append(None)

    def read(self, port):
        with connect(port, database="d") as connection:
            while not self.is_over.wait(0.5):
                id = value(connection, "SELECT COALESCE(MIN(id), 0) FROM e")
                for read in self.READS:
                    since = time.time()
                    earliest = value(connection, read.format(id=id + 1000, ids=", ".join(str(id + i * 997) for i in range(-50, 50))))
                    expect(earliest is None or float(earliest) + self.TTL_SECONDS > since, f"{read} has seen an expired row")
                    self.read_count += earliest is not None


def rows_under_inserts(index, seconds):
    """Returns samples of the inserted and the stored rows (X17)."""
    with Cluster("--shards", "4", "--sql", "2", "--memory", "1G") as cluster, connect(cluster.port) as connection:
        load, ports = ExpiringLoad(connection, index), cluster.sql_ports()
        with concurrent.futures.ThreadPoolExecutor(len(ports) * (load.WRITERS_PER_DAEMON + 1)) as pool:
            tasks = [pool.submit(work, port) for port in ports for work in (load.read, *[load.write] * load.WRITERS_PER_DAEMON)]
            try:
                samples = watch(lambda: (len(load.batches) * load.BATCH_ROWS, stored_count(connection, "e")), seconds,
                                lambda: any(task.done() for task in tasks))
            finally:
                load.is_over.set()
            for task in tasks:
                task.result()
        expect(load.read_count > 0, "no read has found a row")
        time.sleep(load.TTL_SECONDS)
        expect(is_purged(connection, "e") and stored_count(connection, "e") == 0, "expired rows stay")
    return samples


def expect_level(seconds, unit, take_samples, argument):
    """A backlog may rise for a while before it levels off, so a rise must show again in a much longer run."""
    for factor in (1, 6):
        samples = take_samples(argument, factor * seconds)
        print(f"     of {samples[-1][0]} {unit} in {factor * seconds:.0f} s, these waited:", *(waiting for _, waiting in samples[2::3]), flush=True)
        if not grows(samples):
            return
    raise AssertionError("the backlog grows")


BACKLOGS = {"backlog/garbage": ("KiB", garbage_under_updates, ()),
            "backlog/garbage-beside-a-snapshot": ("KiB", garbage_under_updates, ("BEGIN", "SELECT COUNT(*) FROM s.sbtest1")),
            "backlog/expiry": ("rows", rows_under_inserts, ""),
            "backlog/expiry-with-an-index": ("rows", rows_under_inserts, ", KEY (t)")}


def print_costs(names):
    expect(subprocess.run([f"{ROOT}/bench/costs", *names], check=False).returncode == 0, "a case of bench/costs has failed")


def main():
    names = [*(f"latency/{part}" for part in REPEATED + ONCE), *BACKLOGS, *(f"cost/{case.name}" for page in COST_CASES.values() for case in page)]
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"The measurements are {', '.join(names)}.")
    parser.add_argument("patterns", nargs="*", metavar="PATTERN", help="any part of a measurement's name (default: all)")
    parser.add_argument("--seconds", type=float, default=4, help="of a phase; a backlog is watched eight times as long (default: %(default)s)")
    parser.add_argument("--rows", type=int, default=300_000, help="of the large table (default: %(default)s)")
    options, cases = parser.parse_args(), Cases()
    if unknown := [pattern for pattern in options.patterns if not any(pattern in name for name in names)]:
        parser.error(f"no measurement matches {unknown[0]}. They are {', '.join(names)}.")
    names = [name for name in names if any(pattern in name for pattern in options.patterns or [""])]
    del os.environ["TESSERA_TEST_VERIFY_PLANS"]  # The verifier would add to the latencies.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if parts := [name.removeprefix("latency/") for name in names if name.startswith("latency/")]:
        compare_latencies(cases, options, parts)
    for name in filter(BACKLOGS.__contains__, names):
        cases.run(name, expect_level, 8 * options.seconds, *BACKLOGS[name])
    if costs := [name.removeprefix("cost/") for name in names if name.startswith("cost/")]:
        cases.run("the features have their costs", print_costs, costs)
    cases.end()


if __name__ == "__main__":
    main()
