"""Finds the tests whose names contain a pattern, for `./runtests PATTERN`.

Every name that ./runtests prints is a pattern, such as lint/tidy or simulator/fault/skip-sync. meson knows only whole
programs and files, so this module also looks inside them. It finds these further names:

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


def pytest_tests(tests, patterns):
    """Yields one test for each pytest file that has a match. It is a copy of the file's first test, with another command."""
    options = [word for pattern in patterns for word in ("--matching", pattern)]
    pytest = [sys.executable, "-m", "pytest"]
    listing = subprocess.run([*pytest, "--collect-only", "-q", "tests/live", *options], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    if listing.returncode not in (0, 5):  # pytest exits with 5 when nothing matches.
        sys.exit(listing.stdout)
    for name in sorted(set(re.findall(r"^(\S+\.py)::", listing.stdout, re.MULTILINE))):
        path = os.path.join(ROOT, "tests", "live", name)
        test = next((test for test in tests if path in map(os.path.normpath, test["cmd"])), None)
        if test is None:
            sys.exit(f"Add {name} to tests/live/meson.build.")
        yield {**test, "name": name, "cmd": [*pytest, "-v", path, *options]}


def find_tests(build, patterns):
    def matches(name):
        return any(pattern in name for pattern in patterns)

    tests = build.select(without=("long", "sanitized"))
    for test in tests:
        name = build.job(test).name
        # A part of a pytest job's name would also select the file's tests below, and run them twice.
        if name in patterns if "pytest" in test["cmd"] else matches(name):
            yield test
        elif test["suite"][0] == "unit" and test["depends"] and (command := unit_command(test, build.targets[test["depends"][0]], matches)):
            yield {**test, "cmd": command}
    if others := set(patterns) - {build.job(test).name for test in tests}:
        yield from pytest_tests(tests, others)


def find_jobs(build, patterns):
    """Returns a job that builds only the programs of the matching tests, and then these tests, which show their output."""
    tests = list(find_tests(build, patterns))
    if not tests:
        sys.exit(f"No test has a name that contains {' or '.join(patterns)}. A long test needs --full.")
    return [build.compile_job("build.ninja", *build.files_of(tests)),
            *(dataclasses.replace(build.job(test), queue=Queue.ALONE, needs=(build.name,), has_low_priority=False, shows_output=True)
              for test in tests)]
