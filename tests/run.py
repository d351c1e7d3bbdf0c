"""Chooses the builds and tests of a tier, runs them, and prints the report.

./runtests calls this program after it has installed the packages and configured the build directories. The tests are those
that the meson.build files register. Their suites decide the tier, as tests/meson.build explains.
"""
import argparse
import dataclasses
import functools
import hashlib
import json
import os
import pathlib
import random
import subprocess
import sys
import time

import patterns
import report
import scheduler
from scheduler import Job, Queue

ROOT = pathlib.Path(__file__).resolve().parents[1]
START_TIME = time.strftime("%FT%T")
PROCESSOR_COUNT = len(os.sched_getaffinity(0))
TIMEOUT_FACTOR = 3  # A timeout only ends a test that hangs, so it leaves room for a slow or busy machine.
LIVE_JOBS_PER_PROCESSOR = 1.5  # More would starve the daemons, and gain little while other jobs use the idle time.
LIVE_JOBS_MAX = 12  # More tests would exhaust the ports that tests/live/lib/live.py hands out.
LIVE_JOB_BYTES = 2 << 30  # This is enough for the daemons and the data directories of one live test.
MEMORY_DIRECTORY = "/dev/shm"
SOURCE_SUFFIXES = (".c", ".h", ".def", ".y", ".py", ".sh", ".test", ".scenes")


@functools.cache
def live_job_count():
    with open("/proc/meminfo", encoding="ascii") as file:
        memory = next(int(line.split()[1]) << 10 for line in file if line.startswith("MemAvailable:"))
    container_limit = pathlib.Path("/sys/fs/cgroup/memory.max")
    if container_limit.exists() and (limit := container_limit.read_text().strip()).isdigit():
        memory = min(memory, int(limit))
    return max(2, min(int(LIVE_JOBS_PER_PROCESSOR * PROCESSOR_COUNT), LIVE_JOBS_MAX, memory // LIVE_JOB_BYTES))


@functools.cache
def data_in_memory():
    """Returns the variables that put a test's temporary files into memory, if they fit, so that it waits for no other test's syncs."""
    if "TMPDIR" in os.environ or not os.access(MEMORY_DIRECTORY, os.W_OK):
        return {}
    space = os.statvfs(MEMORY_DIRECTORY)
    fits = space.f_bavail * space.f_frsize >= max(4, live_job_count() / 2) * LIVE_JOB_BYTES
    return {"TMPDIR": MEMORY_DIRECTORY} if fits and not space.f_flag & os.ST_NOEXEC else {}


class Build:
    """A configured build directory, with the tests that meson has registered in it."""

    def __init__(self, name):
        self.name, self.path = name, ROOT / name
        self.targets = {target["id"]: target for target in self.introspect("targets")}
        self.tests = sorted(self.introspect("tests"), key=lambda test: -test["priority"])
        for test in self.tests:
            test["suite"] = [suite.split(":")[-1] for suite in test["suite"]]

    def introspect(self, subject):
        """Only --status meets a directory that is not configured."""
        return json.loads((self.path / "meson-info" / f"intro-{subject}.json").read_text()) if self.path.exists() else []

    def select(self, *suites, without=()):
        """Returns the tests that are in one of the suites, or in any if none is given."""
        return [test for test in self.tests if set(test["suite"]).isdisjoint(without) and (not suites or set(test["suite"]) & set(suites))]

    def files_of(self, tests):
        return sorted({os.path.relpath(self.targets[name]["filename"][0], self.path) for test in tests for name in test["depends"]})

    def compile_job(self, *targets):
        """Every other build waits for the main one, which the live tests need first."""
        is_main = self.name == "build"
        return Job(self.name, "build", ["ninja", "-j", str(PROCESSOR_COUNT), *targets], str(self.path),
                   needs=() if is_main else ("build",), has_low_priority=not is_main)

    def job(self, test):
        suites, kind = test["suite"], test["suite"][0]
        is_live, is_timeboxed = kind in ("live", "sql-suite"), kind == "fuzz" or "timeboxed" in suites
        name = "/".join([*suites[:2 if kind == "unit" else 1], test["name"]])
        return Job(name if self.name == "build" else f"{name} ({self.name.removeprefix('build-')})", kind, test["cmd"],
                   test["workdir"] or str(self.path),
                   queue=Queue.ALONE if not test["is_parallel"] else Queue.LIVE if is_live and not is_timeboxed else Queue.COMPUTE,
                   # As in `meson test`, malloc fills new and freed memory, which exposes reads of either.
                   environment={"MALLOC_PERTURB_": str(random.randint(1, 255)), **test["env"],
                                **(data_in_memory() if is_live and "disk" not in suites else {})},
                   timeout_seconds=test["timeout"] * TIMEOUT_FACTOR,
                   needs=(self.name, *(["build-" + other for other in ("asan", "clang") if "needs-" + other in suites])),
                   is_timeboxed=is_timeboxed, has_low_priority=kind in ("lint", "simulator"))  # Some unit tests have real timers.

    def jobs(self, *suites, without=()):
        return [self.job(test) for test in self.select(*suites, without=without)]


def core_jobs(main):
    return [main.compile_job(), *main.jobs(without=("extended", "full", "sanitized", "long"))]


def ci_jobs(main):
    """The simulator comes last, because its many short jobs keep all processors busy until the end."""
    asan, tsan = Build("build-asan"), Build("build-tsan")
    sanitized = asan.select("unit", "sanitized", without=("extended",))
    jobs = [main.compile_job(), *main.jobs(without=("full", "sanitized", "long")),
            asan.compile_job("product", *asan.files_of(sanitized)),
            tsan.compile_job(*tsan.files_of(tsan.select("threads"))),
            *map(asan.job, sanitized), *tsan.jobs("threads")]
    return sorted(jobs, key=lambda job: job.kind == "simulator")


def variant(job, suffix, *arguments, **variables):
    """Returns another run of a pytest job. Its random workloads get a new seed."""
    environment = {**job.environment, **variables, "PYTEST_ADDOPTS": f"--seed={random.randrange(1 << 30)}"}
    return dataclasses.replace(job, name=job.name + suffix, command=[*job.command, *arguments], environment=environment, has_new_seed=True)


def slow_jobs(main):
    """Yields the jobs for the tests with @pytest.mark.slow, which the ordinary run of their file leaves out."""
    files = {path: job for job in main.jobs("live", without=("sanitized",)) for path in job.command if path.endswith(".py")}
    for path, job in files.items():
        text = pathlib.Path(path).read_text(encoding="utf8")
        if "mark.slow" not in text:
            continue
        whole = dataclasses.replace(job, name=job.name.removesuffix("/alone"), command=job.command[:job.command.index(path) + 1])
        yield dataclasses.replace(variant(whole, "/slow", "--slow", "-m", "not alone"), queue=Queue.LIVE, is_timeboxed=False)
        if "mark.alone" in text:
            yield dataclasses.replace(variant(whole, "/slow/alone", "--slow", "-m", "alone"), queue=Queue.ALONE)


def long_jobs(main, minutes, texts):
    """The tests share the minutes. Many also have a fixed amount of work, for which their timeouts leave room."""
    jobs = matching(main.jobs("long"), texts)
    seconds = max(1, minutes * 60 // max(1, len(jobs)))
    return [dataclasses.replace(job, command=[*job.command, str(seconds)], timeout_seconds=job.timeout_seconds + seconds, has_new_seed=True)
            for job in jobs]


def matching(jobs, texts):
    return [job for job in jobs if not texts or job.kind == "build" or any(patterns.names_job(text, job) for text in texts)]


def with_builds(tests, jobs, texts):
    """Returns the tests, and those of the jobs that they need. Ends the program if one of the texts names no job."""
    for text in texts:
        if not any(patterns.names_job(text, job) for job in jobs if job.kind != "build"):
            sys.exit(f"No entry of this tier has a name that contains {text}. Use the names that a run prints, such as unit/base/arena.")
    wanted = {"build", *(name for job in tests if job.kind != "build" for name in (job.name, *job.needs))}
    return [job for job in jobs if job.name in wanted]


def full_jobs(main, minutes, texts, journal):
    """The long test that has waited longest comes first, so that runs which are always stopped early still reach all of them."""
    clang = Build("build-clang")
    jobs = [*ci_jobs(main), clang.compile_job(), *clang.jobs("fuzz", "unit"), *main.jobs("full"), *slow_jobs(main),
            *(variant(job, " (cold rows)", TESSERA_TEST_EVICTION="always") for job in main.jobs("sql-suite", "cold", without=("full",)))]
    return [*matching(jobs, texts), *sorted(long_jobs(main, minutes, texts), key=journal.last_run)]


def commit_name():
    """Returns the commit, followed by a hash of the uncommitted changes if there are any."""
    def git(*arguments):
        return subprocess.run(["git", "--no-optional-locks", *arguments], cwd=ROOT, capture_output=True, check=True).stdout

    try:
        commit = git("rev-parse", "HEAD").decode()[:8]
        paths = [ROOT / os.fsdecode(name) for name in git("ls-files", "-z", "--others", "--exclude-standard").split(b"\0")]
        # Other new files, such as the output of this run, can matter only through a change of a tracked file.
        changes = git("diff", "--binary", "HEAD") + b"".join(path.read_bytes() for path in paths if path.suffix in SOURCE_SUFFIXES)
    except (OSError, subprocess.CalledProcessError):
        return START_TIME  # Without git, no later run can know that it has the same files.
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:6]}" if changes else commit


def execute(jobs, journal):
    """Returns the results. The journal may be None."""
    results, start, commit = [], time.monotonic(), commit_name()
    print(f"== building, and running {len(jobs)} entries. Their output goes to build/test-logs/.")
    if journal:
        journal.compact()
    for outcome in scheduler.run(jobs, {Queue.LIVE: live_job_count(), Queue.COMPUTE: PROCESSOR_COUNT}, ROOT / "build" / "test-logs"):
        results.append(report.result_of(outcome))
        minutes, seconds = divmod(int(time.monotonic() - start), 60)
        report.print_result(results[-1], f"{minutes:3}:{seconds:02} {len(results):4}/{len(jobs)}")
        if journal:
            # After an edit, the programs and the tests may belong to different trees. The check is too dear for each short job.
            if outcome.wall_seconds > 2 and commit_name() != commit:
                journal.commit = f"{commit}+edits"
            journal.add(results[-1])
    print("== results")
    return results


def run_full(main, options, journal):
    jobs = full_jobs(main, options.minutes, options.patterns, journal)
    tests = [job for job in jobs if job.kind != "build"]
    if options.tier == "status":
        journal.print_parts(tests)
        for job in jobs:
            if job.kind == "build" and not os.path.exists(job.directory):
                print(f"   The tests of {job.name}/ have not run.")
        return True
    remaining = journal.remaining(tests)
    jobs = with_builds(remaining, jobs, options.patterns)
    print(f"== {len(tests) - len(remaining)} of {len(tests)} entries have already passed on {journal.commit}")
    earlier_failures = journal.failures()
    results = execute(jobs, journal)
    journal.print_parts(tests)
    return report.print_summary(results, len(jobs) - len(results), earlier_failures)


def run(options):
    main = Build("build")
    journal = report.Journal(main.path / "test-results.jsonl", commit_name())
    if options.tier in ("full", "status"):
        return run_full(main, options, journal)
    if options.tier == "all":
        jobs = matching(ci_jobs(main), options.patterns)
        jobs = with_builds(jobs, jobs, options.patterns)
    elif options.patterns:
        jobs, journal = patterns.find_jobs(main, options.patterns), None
    else:
        jobs = core_jobs(main)
    results = execute(jobs, journal)
    return report.print_summary(results, len(jobs) - len(results))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tier", choices=("core", "all", "full", "status"))
    parser.add_argument("minutes", type=int)
    parser.add_argument("patterns", nargs="*", type=lambda text: text.removeprefix("./"))
    os.environ.pop("PYTEST_ADDOPTS", None)  # A filter in it would let whole files count as passed.
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(0 if run(parser.parse_args()) else 1)
