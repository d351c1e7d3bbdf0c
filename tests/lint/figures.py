#!/usr/bin/env python3
"""figures.py: checks the numbers of tests that the documents state.

Each is written as "at least N THINGS", so that not every new test changes a page. It must be true, and within a tenth of the count.
"""
import pathlib
import re
import sys

from prose import ROOT
from registration import CI_SEED_COUNT_MIN, worlds

PAGE = "docs/concepts/how-it-is-tested.md"


def count(pattern, files):
    return sum(len(re.findall(pattern, path.read_bytes(), re.MULTILINE)) for path in pathlib.Path(ROOT).glob(files))


def check(page, things, actual):
    words = " ".join(pathlib.Path(ROOT, page).read_text(encoding="utf-8").split())
    stated = re.search(rf"[Aa]t least ([\d,]+) {things}", words)
    if not stated or not 0.9 * actual <= int(stated[1].replace(",", "")) <= actual:
        yield f'{page}: write "at least {actual:,} {things}", or round that down'


def main():
    faults = count(rb"^FAULT\(", "sim/core/planted_faults.def")
    findings = [*check("README.md", "deliberate bugs", faults),
                *check(PAGE, "planted faults", faults),
                *check(PAGE, "fixed seeds", CI_SEED_COUNT_MIN),
                *check(PAGE, "scenarios", len(worlds())),
                *check(PAGE, "unit tests", count(rb"^Test\(", "tests/unit/**/*.c")),
                *check(PAGE, "SQL statements", count(rb"^(?:statement|query)\b", "tests/sql/**/*.test")),
                *check(PAGE, "test functions", count(rb"^def test_", "tests/live/*/test_*.py")),
                *check(PAGE, "libFuzzer programs", count(rb"\A", "tests/fuzz/fuzz_*.c"))]
    print(*findings, f"figures: {len(findings)} findings", sep="\n")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())
