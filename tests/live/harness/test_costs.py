"""Tests that bench/costs has a case for each feature, and that it runs."""
import pathlib
import re

import pytest

from live import ROOT, output_of

DOCS = pathlib.Path(ROOT, "docs")
# This setting changes how names compare, and adds no statement or interface.
PAGES_WITHOUT_WORK = {"developing/name-case.md"}


@pytest.fixture(scope="module")
def cases():
    """Returns each case's name and page."""
    return [line.split() for line in output_of([f"{ROOT}/bench/costs", "--list"]).splitlines()]


def test_each_page_about_a_feature_has_a_case(cases):
    pages = {str(path.relative_to(DOCS)) for folder in ("developing", "interfaces") for path in (DOCS / folder).glob("*.md")}
    assert pages - {page for _, page in cases} == PAGES_WITHOUT_WORK
    assert [page for _, page in cases if not (DOCS / page).exists()] == []


def test_cases_have_distinct_names(cases):
    assert len({name for name, _ in cases}) == len(cases)


def test_a_case_of_each_interface_prints_its_line():
    names = ["text/by-key", "binary/by-key", "redis/single", "rest/read", "library/read", "backup/write"]
    output = output_of([f"{ROOT}/bench/costs", "--rounds", "1", "--scale", "0.01", *names])
    assert set(re.findall(r"(?m)^(\S+) +\d+ +[\d.]+ +[\d.]+ ", output)) == set(names)
    assert output.endswith(f"{len(names)} passed, 0 failed\n")
