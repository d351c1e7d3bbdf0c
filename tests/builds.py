"""Turns the tests that meson has registered in a build directory into jobs for the scheduler.

The suites of a test decide which command of ./runtests runs it, as tests/meson.build explains.
"""
import dataclasses
import functools
import json
import os
import pathlib
import random

from scheduler import Job, Queue

ROOT = pathlib.Path(__file__).resolve().parents[1]
PROCESSOR_COUNT = len(os.sched_getaffinity(0))
TIMEOUT_FACTOR = 3  # A timeout only ends a test that hangs, so it leaves room for a slow or busy machine.
LIVE_JOBS_PER_PROCESSOR = 1.5  # More would starve the daemons, and gain little while other jobs use the idle time.
LIVE_JOBS_MAX = 12  # More tests would exhaust the ports that tests/live/lib/live.py hands out.
LIVE_JOB_BYTES = 2 << 30  # This is enough for the daemons and the data directories of one live test.
MEMORY_DIRECTORY = "/dev/shm"
UNJUDGED_TIMES = {"TESSERA_TEST_TIMES": "print"}  # tests/live/lib/timing.py reads this variable.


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


def slots():
    return {Queue.LIVE: live_job_count(), Queue.COMPUTE: PROCESSOR_COUNT}


def variant(job, suffix, *arguments, **variables):
    """Returns another run of a job, with further arguments and environment variables."""
    return dataclasses.replace(job, name=job.name + suffix, command=[*job.command, *arguments], environment={**job.environment, **variables})


class Build:
    """A configured build directory, with the tests that meson has registered in it."""

    def __init__(self, name):
        self.name, self.path = name, ROOT / name
        self.targets = {target["id"]: target for target in self.introspect("targets")}
        self.tests = sorted(self.introspect("tests"), key=lambda test: -test["priority"])
        for test in self.tests:
            test["suite"] = [suite.split(":")[-1] for suite in test["suite"]]

    def introspect(self, subject):
        return json.loads((self.path / "meson-info" / f"intro-{subject}.json").read_text())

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
        is_live = kind in ("live", "sql-suite")
        name = "/".join([*suites[:2 if kind == "unit" else 1], test["name"]])
        return Job(name if self.name == "build" else f"{name} ({self.name.removeprefix('build-')})", kind, test["cmd"],
                   test["workdir"] or str(self.path),
                   queue=Queue.ALONE if not test["is_parallel"] else Queue.LIVE if is_live else Queue.COMPUTE,
                   # As in `meson test`, malloc fills new and freed memory, which exposes reads of either.
                   environment={"MALLOC_PERTURB_": str(random.randint(1, 255)), **test["env"],
                                **(data_in_memory() if is_live and "disk" not in suites else {})},
                   timeout_seconds=test["timeout"] * TIMEOUT_FACTOR,
                   needs=(self.name, *(["build-asan"] if "needs-asan" in suites else [])),
                   has_low_priority=kind in ("lint", "simulator", "model"))  # Some unit tests have real timers.

    def jobs(self, *suites, without=()):
        return [self.job(test) for test in self.select(*suites, without=without)]
