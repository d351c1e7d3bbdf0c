#!/usr/bin/env python3
"""claims.py: checks that each claim of SECURITY.md names tests, and that each of them exists.

A claim is an item of a list, or a whole section if that has no list. Its last lines begin with "Tests:", and have only
names in backticks. A name is that of a pytest function, of a Criterion test, or the end of a test file's path. If several
files have a test of that name, it is written as FILE::NAME.
"""
import pathlib
import re
import sys

from prose import ROOT

SECTIONS_WITHOUT_CLAIMS = ("Threat model", "What is not promised", "Reporting a vulnerability")
TEST_FILE = re.compile(r"/test_\w+\.(?:py|c)$|\.test$|^tests/(?:lint|long/\w+)/\w+\.(?:py|sh)$")
TEST_FUNCTION = re.compile(r"^(?:def (?=test_)|Test\(\w+,\s*)(\w+)", re.MULTILINE)
TEST_LIST = re.compile(r"^ *Tests:((?:\s+`[^`\s]+`,?)+)\.\s*\Z", re.MULTILINE)


def known_tests():
    """Returns the path of each test file, and PATH::NAME of each test function."""
    tests = []
    for file in pathlib.Path(ROOT, "tests").rglob("*"):
        path = str(file.relative_to(ROOT))
        if TEST_FILE.search(path):
            tests.append(path)
            if file.suffix != ".test":
                tests += {f"{path}::{name}" for name in TEST_FUNCTION.findall(file.read_text(encoding="utf-8"))}
    return tests


def claims_of(page):
    for section in re.split(r"^## ", page, flags=re.MULTILINE)[1:]:
        if section.partition("\n")[0] not in SECTIONS_WITHOUT_CLAIMS:
            yield from re.findall(r"^[-*] .*\n(?:\n? +.*\n)*", section, re.MULTILINE) or [section]


def check(page, tests):
    for claim in claims_of(page):
        title, listed = claim.partition("\n")[0][:60], TEST_LIST.search(claim)
        if listed is None:
            yield f"'{title}' does not end with a line such as: Tests: `test_one`, `two.test`."
        for name in re.findall(r"`(.*?)`", listed[1]) if listed else ():
            found = [test for test in tests if f"/{test}".endswith((f"/{name}", f"::{name}"))]
            if len(found) != 1:
                yield f"'{title}' names {name}, which " + (f"may be any of {found}" if found else "does not exist")


def check_self():
    tests = ["tests/a/test_x.py::test_one", "tests/a/test_x.py::test_two", "tests/b/test_y.py::test_two", "tests/sql/z.test"]
    for ending, count in (("  Tests: `test_one`,\n  `test_y.py::test_two`, `z.test`.\n", 0), ("", 1), ("  Tests: none yet.\n", 1),
                          ("  Tests: `test_gone`, `one`, `test_two`.\n", 3), ("- Another.\n  Tests: `z.test`.\n", 1)):
        if len(list(check(f"# Title\n## Promises\n\n- **A claim.**\n{ending}", tests))) != count:
            yield f"this linter misjudges {ending!r}"


def main():
    page = pathlib.Path(ROOT, "SECURITY.md").read_text(encoding="utf-8")
    findings = [*check_self(), *(f"SECURITY.md: {finding}" for finding in check(page, known_tests()))]
    print(*findings, f"claims: {len(list(claims_of(page)))} claims, {len(findings)} findings", sep="\n")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())
