#!/usr/bin/env python3
"""Counts the results of ./runtests by kind, and fails if a test has failed or has been lost.

    tests/report.py [--expect core|all] [--update-count] LOG...

Each LOG is a testlog.json of `meson test`. One entry of it can stand for many tests: a Criterion
program, a pytest file and a script that prints "N passed, M failed" count as the tests that they
report. A test that ran in several builds counts once, and it fails if it failed in any of them.
The number of checks counts every execution instead.

tests/count holds the least number of tests of each kind, for the core run and for the full run.
"""
import argparse
import collections
import json
import pathlib
import re
import sys

COUNT_FILE = pathlib.Path(__file__).with_name("count")
KINDS = ("lint", "unit", "sql-suite", "simulator", "live", "fuzz", "long")
# The suites that a column of tests/count leaves out, because only a longer run has them.
SUITES_BEYOND = {"core": {"extended", "sanitized", "fuzz", "full"}, "all": {"full"}}
CRITERION = re.compile(r"Tested: (\d+) \| Passing: (\d+) \| Failing: (\d+) \| Crashing: (\d+)")
PYTEST = re.compile(r"^Totals: (\d+) passed, (\d+) failed, (\d+) skipped, (\d+) checks", re.MULTILINE)
SCRIPT = re.compile(r"^(\d+) passed, (\d+) failed", re.MULTILINE)

Counts = collections.namedtuple("Counts", "passed failed skipped checks")


def counts_of(entry):
    output, succeeded = entry.get("stdout", "") + entry.get("stderr", ""), entry["result"] == "OK"
    if found := PYTEST.search(output):
        counts = Counts(*map(int, found.groups()))
    elif found := CRITERION.search(output):
        tested, passed, failed, crashed = map(int, found.groups())
        # Under ThreadSanitizer, Criterion runs no test and still reports success.
        counts = Counts(passed, max(failed, crashed) if tested else 1, 0, tested)
    elif lines := SCRIPT.findall(output):
        passed, failed = (sum(int(line[column]) for line in lines) for column in (0, 1))
        counts = Counts(passed, failed, 0, passed + failed)
    else:
        counts = Counts(int(succeeded), 0, 0, 1)
    return counts if succeeded or counts.failed else counts._replace(failed=1)


def suites_of(name):
    """meson names a test "tessera:unit+base / arena", with its suites before the slash."""
    return name.split(" / ")[0].split(":")[-1].split("+")


def read_results(paths):
    """Returns the counts of each test by its name. Of several runs it keeps the worst, and adds up the checks."""
    results = {}
    for path in paths:
        for entry in map(json.loads, pathlib.Path(path).read_text().splitlines()):
            runs = [counts_of(entry), *filter(None, [results.get(entry["name"])])]
            worst = max(runs, key=lambda counts: (counts.failed, counts.passed))
            results[entry["name"]] = worst._replace(checks=sum(counts.checks for counts in runs))
    return results


def total(results, kind=None, without=frozenset()):
    chosen = [counts for name, counts in results.items()
              if kind in (None, suites_of(name)[0]) and without.isdisjoint(suites_of(name))]
    return Counts(*map(sum, zip(Counts(0, 0, 0, 0), *chosen)))


def check_count(results, tier, update):
    """Returns the number of kinds that have fewer tests than tests/count demands. `update` raises its numbers."""
    lines, short = COUNT_FILE.read_text().splitlines(), 0
    for number, line in enumerate(lines):
        if line.startswith("#"):
            continue
        kind, core, everything = line.split()
        least = {"core": int(core), "all": int(everything)}
        found = {each: sum(total(results, kind, SUITES_BEYOND[each])[:3]) for each in least}
        if found[tier] < least[tier]:
            print(f"FAILED: {found[tier]} tests of the kind {kind} ran, but tests/count demands {least[tier]}")
            short += 1
        lines[number] = f"{kind:<10}" + "".join(f"{max(least[each], found[each]):>7}" for each in least)
    if update:
        COUNT_FILE.write_text("\n".join(lines) + "\n")
    return short


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--expect", choices=("core", "all"), help="the column of tests/count that applies")
    parser.add_argument("--update-count", action="store_true")
    parser.add_argument("logs", nargs="+")
    options = parser.parse_args()
    results = read_results(options.logs)
    for kind in KINDS:
        if any(counts := total(results, kind)):
            print(f"   {kind:<10} {counts.passed:6} passed {counts.failed:4} failed {counts.skipped:4} skipped {counts.checks:7} checks")
    for name, counts in results.items():
        if counts.failed:
            print(f"FAILED: {name}")
    passed, failed, _, checks = total(results)
    if options.expect:
        failed += check_count(results, options.expect, options.update_count and not failed)
    print(f"{checks} checks were executed, counting each build, protocol and step of a scenario")
    print(f"{passed} passed, {failed} failed")
    return passed > 0 and failed == 0


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
