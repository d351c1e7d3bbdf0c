"""Finds the tests whose names contain a pattern, for `./runtests PATTERN`.

An entry has the name that ./runtests prints, such as simulator/fault/skip-sync, and the paths in its command. meson knows
only whole programs and files, so this module also looks inside them. It finds these further names:

    unit test      tests/unit/base/test_arena.c::arena/NAME, where Test(arena, NAME) is in that file
    SQL file       tests/sql/queries/window.test
    live test      tests/live/transactions/test_kill.py::test_NAME[PARAMETERS]
"""
import dataclasses
import os
import re
import subprocess
import sys

from scheduler import Queue

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
SHOWN_JOBS_MAX = 5


def unit_command(test, target, matches):
    """Returns the command for the matching tests of one program, or None."""
    sources = [source for part in target["target_sources"] for source in part.get("sources", [])]
    path, names = os.path.relpath(sources[0], ROOT), []
    if matches(path):
        return test["cmd"]
    for source in sources:
        with open(source, encoding="utf8") as file:
            names += ["/".join(found) for found in re.findall(r"^Test\(\s*(\w+),\s*(\w+)", file.read(), re.MULTILINE)]
    chosen = [name for name in names if matches(f"{path}::{name}")]
    return [*test["cmd"], "--filter", f"@({'|'.join(chosen)})"] if chosen else None


def pytest_tests(tests, pattern, whole_files):
    """Yields one test for each further pytest file that has a match. It is a copy of the file's first test, with another command."""
    options = [f"--matching={pattern}"]
    pytest = [sys.executable, "-m", "pytest"]
    listing = subprocess.run([*pytest, "--collect-only", "-q", "tests/live", *options], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    if listing.returncode not in (0, 5):  # pytest exits with 5 when nothing matches.
        sys.exit(listing.stdout)
    for name in sorted(set(re.findall(r"^(\S+\.py)::", listing.stdout, re.MULTILINE))):
        path = os.path.join(ROOT, "tests", "live", name)
        test = next((test for test in tests if path in map(os.path.normpath, test["cmd"])), None)
        if test is None:
            sys.exit(f"Add {name} to tests/live/meson.build.")
        if path not in whole_files:
            yield {**test, "name": f"{name}::{pattern}", "cmd": [*pytest, "-v", path, *options]}


def names_job(pattern, job):
    paths = [os.path.relpath(word, ROOT) for word in job.command if word.startswith(ROOT) and word.endswith((".py", ".sh"))]
    return any(pattern in name for name in (job.name, *paths))


def matching(jobs, texts):
    """Returns the jobs that one of the texts names, or all if there is no text. Ends the program if a text names no job."""
    for text in texts:
        if not any(names_job(text, job) for job in jobs):
            sys.exit(f"No entry of this command has a name that contains {text}. Use the names that a run prints, such as live/sql/spatial.")
    return [job for job in jobs if not texts or any(names_job(text, job) for text in texts)]


def find_tests(build, pattern):
    tests, whole_files = build.select(without=("long", "sanitized")), set()
    for test in tests:
        if names_job(pattern, build.job(test)):
            whole_files.update(map(os.path.normpath, test["cmd"]))
            yield test
        elif test["suite"][0] == "unit" and test["depends"]:
            if command := unit_command(test, build.targets[test["depends"][0]], lambda name: pattern in name):
                yield {**test, "name": test["name"] + ("" if command == test["cmd"] else f"::{pattern}"), "cmd": command}
    yield from pytest_tests(tests, pattern, whole_files)


def find_jobs(build, patterns):
    """Returns a job that builds only the programs of the matching tests, and then these tests. A few tests show their output."""
    tests = {}
    for pattern in patterns:
        if not (found := {build.job(test).name: test for test in find_tests(build, pattern)}):
            sys.exit(f"No test has a name that contains {pattern}. Add --all for a sanitizer's tests, or --release or --search MINUTES for long ones.")
        tests.update(found)
    watched = {"queue": Queue.ALONE, "has_low_priority": False, "shows_output": True} if len(tests) <= SHOWN_JOBS_MAX else {}
    return [build.compile_job("build.ninja", *build.files_of(tests.values())),
            *(dataclasses.replace(build.job(test), needs=(build.name,), **watched) for test in tests.values())]
