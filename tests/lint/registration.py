#!/usr/bin/env python3
"""Checks that every test file is registered with meson, because an unregistered test would never run.
It also checks that CI runs enough seeds of the simulator, and some in every world.

    tests/lint/registration.py BUILD_DIR
"""
import json
import pathlib
import re
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
CI_SEED_COUNT_MIN = 538
# The first needs the port of a running MySQL, and tests/search.py starts the second.
STARTED_OTHERWISE = {"foreign_key_migrations.py", "simulator_sweep.sh"}


def worlds():
    table = re.search(r"sim_worlds\[\] = {(.*?)};", (TESTS.parent / "sim/core/feature.c").read_text(), re.DOTALL)[1]
    return re.findall(r'{"([^"]+)",', table)


def check_seeds(tests):
    seeds = {world: set() for world in worlds()}
    for test in tests:
        suites = {suite.split(":")[-1] for suite in test["suite"]}
        if test["name"].startswith("seeds/") and suites.isdisjoint(("search", "sanitized", "long")):
            world, first, count = (test["cmd"][test["cmd"].index(option) + 1] for option in ("--world", "--from", "--seeds"))
            seeds[world].update(range(int(first), int(first) + int(count)))
    yield from (f"tests/unit/sim/meson.build gives CI no seed of the world {world}" for world in seeds if not seeds[world])
    if (count := len(set().union(*seeds.values()))) < CI_SEED_COUNT_MIN:
        yield f"tests/unit/sim/meson.build gives CI {count} distinct seeds, but it must run at least {CI_SEED_COUNT_MIN}"


def long_tests():
    """Returns the scripts of tests/long, without the modules that only serve other scripts."""
    texts = {path: path.read_text() for path in TESTS.glob("long/*/*") if path.suffix in (".py", ".sh")}
    imported = {name for text in texts.values() for name in re.findall(r"^(?:from|import) (\w+)", text, re.MULTILINE)}
    return [path for path, text in texts.items() if (path.stem not in imported or "__main__" in text) and path.name not in STARTED_OTHERWISE]


def main(build):
    info = pathlib.Path(build, "meson-info")
    tests, targets = (json.loads((info / f"intro-{name}.json").read_text()) for name in ("tests", "targets"))
    arguments = {argument for test in tests for argument in test["cmd"]}
    sources = [source for target in targets for part in target["target_sources"] for source in part.get("sources", [])]
    known = {pathlib.Path(path).resolve() for path in (*arguments, *sources) if path.startswith("/")}

    files = [*TESTS.glob("live/*/test_*.py"), *TESTS.glob("**/test_*.c"), *TESTS.glob("unit/**/thread_*.c"), *long_tests()]
    missing = [path.relative_to(TESTS.parent) for path in files if path not in known]
    missing += [f"tests/sql/{path.name}" for path in TESTS.glob("sql/*/") if path.is_dir() and f"[{path.name}/" not in arguments]
    fuzzers = (TESTS / "fuzz/meson.build").read_text()  # Only the clang build reads this file.
    missing += [f"tests/fuzz/{path.name}" for path in TESTS.glob("fuzz/fuzz_*.c") if f"'{path.stem.removeprefix('fuzz_')}':" not in fuzzers]
    complaints = [*(f"{name} is not registered in a meson.build below tests/" for name in missing), *check_seeds(tests)]
    for complaint in complaints:
        print(complaint)
    return not complaints


if __name__ == "__main__":
    sys.exit(0 if main(sys.argv[1]) else 1)
