"""Counts, prints and remembers the results of ./runtests.

One job can stand for many tests: a Criterion program, a pytest file and a script that prints "N passed, M failed" count as
the tests that they report. A job that repeats another one under other conditions has them after its name, as in
"unit/base/arena (asan)". Its tests count once, and fail if they failed in any run. The number of checks counts every
execution instead. A skipped test never counts as passed.
"""
import collections
import contextlib
import json
import re
import shlex
import time

KINDS = ("build", "lint", "unit", "sql-suite", "simulator", "live", "fuzz", "long")
CRITERION = re.compile(r"Tested: (\d+) \| Passing: (\d+) \| Failing: (\d+) \| Crashing: (\d+)")
PYTEST = re.compile(r"^Totals: (\d+) passed, (\d+) failed, (\d+) skipped, (\d+) checks", re.MULTILINE)
SCRIPT = re.compile(r"^(\d+) passed, (\d+) failed", re.MULTILINE)
SKIP = re.compile(r"^(?:skipped\b|SKIPPED \[).*", re.MULTILINE)
SEEDS = re.compile(r"simulator/seeds/(.+)-(\d+)-(\d+)")
NINJA_PROGRESS = re.compile(r"\[\d+/\d+\] ")
FAILURE_LINES_MAX, DEAREST_COUNT = 150, 20

Counts = collections.namedtuple("Counts", "passed failed skipped checks")
Result = collections.namedtuple("Result", "job counts skips log cpu_seconds wall_seconds")


def counts_of(output, succeeded):
    skipped = len(SKIP.findall(output))
    if found := PYTEST.search(output):
        counts = Counts(*map(int, found.groups()))
    elif found := CRITERION.search(output):
        tested, passed, failed, crashed = map(int, found.groups())
        # Under ThreadSanitizer, Criterion runs no test and still reports success.
        counts = Counts(passed, max(failed, crashed) if tested else 1, 0, tested)
    elif lines := SCRIPT.findall(output):
        passed, failed = (sum(int(line[column]) for line in lines) for column in (0, 1))
        counts = Counts(passed, failed, skipped, passed + failed)
    else:
        counts = Counts(0, 0, skipped, 0) if skipped else Counts(int(succeeded), 0, 0, 1)
    return counts if succeeded or counts.failed else counts._replace(failed=1)


def result_of(outcome):
    output = outcome.log.read_text(errors="replace")
    is_build = outcome.job.kind == "build"
    counts = Counts(0, int(not outcome.succeeded), 0, 0) if is_build else counts_of(output, outcome.succeeded)
    return Result(outcome.job, counts, SKIP.findall(output), outcome.log, outcome.cpu_seconds, outcome.wall_seconds)


def verdict_of(result):
    """A job whose measurement of time was disturbed has not passed, even if its other tests have."""
    counts, was_disturbed = result.counts, any("was disturbed" in line for line in result.skips)
    return "FAILED" if counts.failed else "skipped" if was_disturbed or (counts.skipped and not counts.passed) else "passed"


def how_to_repeat(job):
    variables = "".join(f"{name}={shlex.quote(value)} " for name, value in job.environment.items())
    return f"To repeat it in {job.directory}:\n    {variables}{shlex.join(job.command)}\n"


def print_result(result, progress):
    job = result.job
    print(f"{progress} {verdict_of(result):<7} {result.wall_seconds:6.1f} s  {job.name}")
    if result.counts.failed and not job.shows_output:
        lines = [line for line in result.log.read_text(errors="replace").splitlines() if not NINJA_PROGRESS.match(line)]
        if len(lines) > FAILURE_LINES_MAX:
            lines[FAILURE_LINES_MAX // 2:-FAILURE_LINES_MAX // 2] = [f"[The whole output is in {result.log}.]"]
        print(*lines, how_to_repeat(job), sep="\n")


def total(results):
    """Of the runs of one job this takes the worst, and adds up the checks."""
    runs = collections.defaultdict(list)
    for result in results:
        runs[result.job.name.split(" (")[0]].append(result.counts)
    worst = [max(each, key=lambda counts: (counts.failed, counts.passed)) for each in runs.values()]
    return Counts(*map(sum, zip(Counts(0, 0, 0, 0), *worst)))._replace(checks=sum(result.counts.checks for result in results))


def print_dearest(results):
    """A job costs the larger of its two times, except that a job with a low priority waits only because others run."""
    def cost(result):
        return max(result.cpu_seconds, 0 if result.job.has_low_priority else result.wall_seconds)

    print(f"The {DEAREST_COUNT} dearest entries:\n    CPU s   wall s")
    for result in sorted(results, key=cost, reverse=True)[:DEAREST_COUNT]:
        print(f" {result.cpu_seconds:8.1f} {result.wall_seconds:8.1f}  {result.job.name}")


def print_summary(results, unfinished_count, earlier_failures=()):
    """Returns whether the run has succeeded."""
    if len(results) > DEAREST_COUNT:
        print_dearest(results)
    for kind in KINDS:
        if chosen := [result for result in results if result.job.kind == kind]:
            tests = "" if kind == "build" else "{:7} passed {:4} failed {:4} skipped {:7} checks".format(*total(chosen))
            print(f"   {kind:<10} {sum(result.cpu_seconds for result in chosen):5.0f} CPU s{tests}")
    if ranges := [found for result in results if (found := SEEDS.fullmatch(result.job.name))]:
        seed_count = sum(int(found[3]) - int(found[2]) + 1 for found in ranges)
        print(f"The simulator ran {seed_count} fixed seeds in {len({found[1] for found in ranges})} worlds.")
    for result in results:
        for line in result.skips:
            print(f"{result.job.name}: {line}")
    for result in results:
        if result.counts.failed:
            print(f"FAILED: {result.job.name}, see {result.log}")
    for log in earlier_failures:
        print(f"FAILED: an earlier seed on this commit. Read {log}, and delete it if it shows no fault.")
    if unfinished_count:
        print(f"INCOMPLETE: {unfinished_count} entries have not run, because a build has failed or the run was stopped.")
    passed, failed, skipped, checks = total(results)
    failed += len(earlier_failures)
    print(f"{checks} checks were executed, counting each build, protocol and step of a scenario")
    print(f"{passed} passed, {failed} failed")
    return passed + skipped > 0 and failed == 0 and unfinished_count == 0


class Journal:
    """The latest result of each job, with the commit that it tested. `./runtests --full` continues from it.

    The file has one JSON object on each line. A line is appended when its job ends, so a killed run loses only its running jobs.
    """

    def __init__(self, path, commit):
        self.path, self.commit, self.records = path, commit, {}
        for line in path.read_text().splitlines() if path.exists() else []:
            with contextlib.suppress(json.JSONDecodeError):  # A power failure may have torn the line.
                record = json.loads(line)
                self.records[record["name"]] = record

    def compact(self):
        new = self.path.with_suffix(".new")
        new.write_text("".join(json.dumps(record) + "\n" for record in self.records.values()))
        new.replace(self.path)

    def add(self, result):
        record = {"name": result.job.name, "verdict": verdict_of(result), "commit": self.commit, "command": result.job.command,
                  "ended": time.time(), "cpu_seconds": round(result.cpu_seconds, 2), "wall_seconds": round(result.wall_seconds, 2)}
        self.records[result.job.name] = record
        with self.path.open("a") as file:
            print(json.dumps(record), file=file)
        if result.counts.failed and result.job.has_new_seed:
            kept = self.failure_directory() / f"{result.log.stem}.{record['ended']:.0f}.log"
            kept.parent.mkdir(parents=True, exist_ok=True)
            kept.write_bytes(result.log.read_bytes() + how_to_repeat(result.job).encode())

    def failure_directory(self):
        return self.path.with_name("test-failures") / self.commit

    def failures(self):
        """Returns the logs of the new seeds that have failed on this commit. Another run of their jobs may well pass."""
        return sorted(self.failure_directory().glob("*.log"))

    def verdict(self, job):
        """Returns the job's verdict on this commit, or None. The command must be equal too, because it has a long test's duration."""
        record = self.records.get(job.name, {})
        return record["verdict"] if (record.get("commit"), record.get("command")) == (self.commit, job.command) else None

    def last_run(self, job):
        return self.records.get(job.name, {}).get("ended", 0)

    def remaining(self, jobs):
        """Returns the jobs that have not passed on this commit. If all have run, the long tests begin again with new seeds."""
        if all(map(self.verdict, jobs)):
            for job in [job for job in jobs if job.kind == "long"] or jobs:
                self.records[job.name]["command"] = None
        return [job for job in jobs if self.verdict(job) != "passed"]

    def print_parts(self, jobs):
        """A part is one long test, or all other jobs of one kind under the same conditions."""
        parts = collections.defaultdict(collections.Counter)
        for job in jobs:
            part = job.name if job.kind == "long" else job.kind + "".join(job.name.partition(" (")[1:])
            record = self.records.get(job.name)
            parts[part][f"{record['verdict']} on {record['commit']}" if record else "not run"] += 1
        print(f"The parts of --full. This tree is {self.commit}.")
        for part, states in sorted(parts.items()):
            print(f"   {part:<42}", ", ".join(state if len(states) == 1 else f"{count} {state}" for state, count in states.items()))
        for log in self.failures():
            print(f"   A new seed has failed on this tree: {log}")
