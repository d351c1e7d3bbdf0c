"""Counts and prints the results of ./runtests.

One job can stand for many tests: a Criterion program, a pytest file and a script that prints "N passed, M failed" count as
the tests that they report. A job that repeats another one under other conditions has them after its name, as in
"unit/base/arena (asan)". Its tests count once, and fail if they failed in any run. The number of checks counts every
execution instead. A skipped test never counts as passed.
"""
import collections
import re
import shlex
import time

KINDS = ("build", "lint", "unit", "sql-suite", "simulator", "model", "live", "fuzz", "long")
CRITERION = re.compile(r"Tested: (\d+) \| Passing: (\d+) \| Failing: (\d+) \| Crashing: (\d+)")
PYTEST = re.compile(r"^Totals: (\d+) passed, (\d+) failed, (\d+) skipped, (\d+) checks", re.MULTILINE)
SCRIPT = re.compile(r"^(\d+) passed, (\d+) failed", re.MULTILINE)
SKIP = re.compile(r"^(?:skipped\b|SKIPPED \[).*", re.MULTILINE)
# tests/live/lib/live.py prints this line. A supervisor restarts the daemon, so the test itself may well have passed.
CRASH_NOTE = re.compile(r"^A daemon has crashed\.", re.MULTILINE)
SEEDS = re.compile(r"simulator/seeds/(.+)-(\d+)-(\d+)")
NINJA_PROGRESS = re.compile(r"\[\d+/\d+\] ")
FAILURE_LINES_MAX, DEAREST_COUNT = 150, 20

Counts = collections.namedtuple("Counts", "passed failed skipped checks")
# If the job was repeated, `earlier_log` is the output of its first run.
Result = collections.namedtuple("Result", "job counts skips log cpu_seconds wall_seconds earlier_log", defaults=[None])
PASSING_VERDICTS = ("passed", "flaky")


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
    return counts if counts.failed or (succeeded and not CRASH_NOTE.search(output)) else counts._replace(failed=1)


def output_of(result):
    return result.log.read_text(errors="replace")


def result_of(outcome):
    output = output_of(outcome)
    is_build = outcome.job.kind == "build"
    counts = Counts(0, int(not outcome.succeeded), 0, 0) if is_build else counts_of(output, outcome.succeeded)
    return Result(outcome.job, counts, SKIP.findall(output), outcome.log, outcome.cpu_seconds, outcome.wall_seconds)


def verdict_of(result):
    """A job whose measurement of time was disturbed has not passed, even if its other tests have."""
    counts, was_disturbed = result.counts, any("was disturbed" in line for line in result.skips)
    if counts.failed:
        return "FAILED"
    return "skipped" if was_disturbed or (counts.skipped and not counts.passed) else "flaky" if result.earlier_log else "passed"


def how_to_repeat(job):
    variables = "".join(f"{name}={shlex.quote(value)} " for name, value in job.environment.items())
    return f"To repeat it in {job.directory}:\n    {variables}{shlex.join(job.command)}\n"


class Progress:
    """Prints a line for each result, with the time since the start and the number of ended jobs."""

    def __init__(self, job_count):
        self.job_count, self.start = job_count, time.monotonic()

    def print_line(self, verdict, result, ended_count):
        minutes, seconds = divmod(int(time.monotonic() - self.start), 60)
        print(f"{minutes:3}:{seconds:02} {ended_count:4}/{self.job_count} {verdict:<7} {result.wall_seconds:6.1f} s  {result.job.name}")

    def print(self, result, ended_count):
        """Adds the output of a failed job."""
        self.print_line(verdict_of(result), result, ended_count)
        if result.counts.failed and not result.job.shows_output:
            lines = [line for line in output_of(result).splitlines() if not NINJA_PROGRESS.match(line)]
            if len(lines) > FAILURE_LINES_MAX:
                lines[FAILURE_LINES_MAX // 2:-FAILURE_LINES_MAX // 2] = [f"[The whole output is in {result.log}.]"]
            print(*lines, how_to_repeat(result.job), sep="\n")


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


def print_summary(results, unfinished_count, may_be_empty=False):
    """Returns whether the run has succeeded."""
    print("== results")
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
        elif result.earlier_log:
            print(f"FLAKY: {result.job.name} has failed once, but not when it was repeated alone, see {result.earlier_log}")
    if unfinished_count:
        print(f"INCOMPLETE: {unfinished_count} entries have not run, because a build has failed or the run was stopped.")
    passed, failed, skipped, checks = total(results)
    print(f"{checks} checks were executed, counting each build, protocol and step of a scenario")
    print(f"{passed} passed, {failed} failed")
    return (passed + skipped > 0 or may_be_empty) and failed == 0 and unfinished_count == 0
