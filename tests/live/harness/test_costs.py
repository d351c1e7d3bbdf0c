"""Tests that bench/costs has a case for each feature, and that it runs."""
import pathlib
import re
import sys

from live import ROOT, output_of

sys.path.append(f"{ROOT}/bench")
from cost_cases import CASES  # noqa: E402

DOCS = pathlib.Path(ROOT, "docs")
# This setting changes how names compare, and adds no statement or interface.
PAGES_WITHOUT_WORK = {"developing/name-case.md"}


def test_each_page_about_a_feature_has_a_case():
    pages = {str(path.relative_to(DOCS)) for folder in ("developing", "interfaces") for path in (DOCS / folder).glob("*.md")}
    assert pages - {page for page, cases in CASES.items() if cases} == PAGES_WITHOUT_WORK
    assert [page for page in CASES if not (DOCS / page).exists()] == []


def test_cases_have_distinct_names():
    names = [case.name for cases in CASES.values() for case in cases]
    assert len(set(names)) == len(names)


def test_a_case_of_each_interface_prints_its_line():
    names = ["text/by-key", "binary/by-key", "redis/single", "rest/read", "library/read", "backup/write"]
    output = output_of([f"{ROOT}/bench/costs", "--rounds", "1", "--scale", "0.01", *names])
    assert set(re.findall(r"(?m)^(\S+) +\d+ +[\d.]+ +[\d.]+ ", output)) == set(names)
    assert output.endswith(f"{len(names)} passed, 0 failed\n")
