#!/usr/bin/env python3
"""Builds and runs the tests whose names contain a pattern. `./runtests PATTERN` calls this program.

    tests/run_matching.py BUILD_DIR LOG PATTERN...

meson knows only whole programs and files, so this program also looks inside them. These are the names:

    unit test      tests/unit/base/test_arena.c::arena/NAME, where Test(arena, NAME) is in that file
    SQL file       tests/sql/queries/window.test
    live test      tests/live/transactions/test_kill.py::test_NAME[PARAMETERS]
    other tests    lint/tidy, simulator/seeds/wide-1-100, simulator/fault/skip-sync, copies/scenes

The results go to LOG in the format of meson's testlog.json, which tests/report.py reads.
"""
import collections
import json
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
Job = collections.namedtuple("Job", "name test command")


def introspect(build, name):
    with open(os.path.join(build, "meson-info", f"intro-{name}.json"), encoding="utf8") as file:
        return json.load(file)


def kind_of(test):
    return test["suite"][0].split(":")[-1]


def unit_job(test, target, matches):
    """Returns the job for the matching tests of one program, or None."""
    sources = [source for part in target["target_sources"] for source in part.get("sources", [])]
    path, names = os.path.relpath(sources[0], ROOT), []
    if matches(path):
        return Job(path, test, test["cmd"])
    for source in sources:
        with open(source, encoding="utf8") as file:
            names += ["/".join(found) for found in re.findall(r"^Test\(\s*(\w+),\s*(\w+)", file.read(), re.MULTILINE)]
    chosen = [name for name in names if matches(f"{path}::{name}")]
    return Job(path, test, [*test["cmd"], "--filter", f"@({'|'.join(chosen)})"]) if chosen else None


def pytest_jobs(tests, patterns):
    """Returns one job for the SQL suite and one for the other live tests, if they have a match."""
    options = [word for pattern in patterns for word in ("--matching", pattern)]
    pytest = [sys.executable, "-m", "pytest"]
    listing = subprocess.run([*pytest, "--collect-only", "-q", "tests/live", *options], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    if listing.returncode not in (0, 5):  # pytest exits with 5 when nothing matches.
        sys.exit(listing.stdout)
    files = sorted({f"tests/live/{name}" for name in re.findall(r"^(\S+\.py)::", listing.stdout, re.MULTILINE)})
    for kind in ("sql-suite", "live"):
        chosen = [name for name in files if name.endswith("/test_suite.py") == (kind == "sql-suite")]
        if chosen:
            yield Job(" ".join(chosen), next(test for test in tests if kind_of(test) == kind), [*pytest, "-v", *chosen, *options])


def find_jobs(tests, targets, patterns):
    def matches(name):
        return any(pattern in name for pattern in patterns)

    for test in tests:
        if kind_of(test) == "unit":
            yield from filter(None, [unit_job(test, targets[test["depends"][0]], matches)])
        elif kind_of(test) in ("lint", "simulator") and matches(name := f"{kind_of(test)}/{test['name']}"):
            yield Job(name, test, test["cmd"])
        elif test["name"].startswith("copies/") and matches(test["name"]):
            yield Job(test["name"], test, test["cmd"])
    yield from pytest_jobs(tests, patterns)


def run(job, build):
    """Shows the output while the job runs, and returns its entry for the log."""
    print(f"== {job.name}", flush=True)
    output = ""
    with subprocess.Popen(job.command, cwd=job.test["workdir"] or build, env={**os.environ, **job.test["env"]}, text=True,
                          errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        for line in process.stdout:
            print(line, end="", flush=True)
            output += line
    return {"name": f"{kind_of(job.test)} / {job.name}", "stdout": output, "result": "FAIL" if process.returncode else "OK"}


def main(build, log, *patterns):
    subprocess.run(["ninja", "-C", build, "build.ninja"], stdout=subprocess.DEVNULL, check=True)  # This updates the list of tests.
    targets = {target["id"]: target for target in introspect(build, "targets")}
    jobs = list(find_jobs(introspect(build, "tests"), targets, patterns))
    if not jobs:
        sys.exit(f"No test has a name that contains {' or '.join(patterns)}.")
    needed = {os.path.relpath(targets[name]["filename"][0], build) for job in jobs for name in job.test["depends"]}
    if needed and subprocess.run(["ninja", "-C", build, *sorted(needed)], check=False).returncode != 0:
        sys.exit("The build has failed.")
    with open(log, "w", encoding="utf8") as file:
        for job in jobs:
            print(json.dumps(run(job, build)), file=file)


if __name__ == "__main__":
    main(*sys.argv[1:])
