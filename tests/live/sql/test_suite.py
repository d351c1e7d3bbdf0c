"""Runs each file of the SQL suite (tests/sql), with the text protocol and with prepared statements."""
import os
import re

import pytest

from live import EMBEDDED, Cluster
from sqltests import FILES, LAYOUT, SHARDED_SETTINGS, SUITE, Runner


@pytest.fixture(scope="module")
def runner(tmp_path_factory):
    with Cluster(*LAYOUT) as cluster:
        if LAYOUT != EMBEDDED:
            cluster.mysql(SHARDED_SETTINGS)
        yield Runner(tmp_path_factory.mktemp("sqltest"), cluster.port, cluster)


def count_records(path):
    """A record starts with its header line, and ends with the next empty line."""
    with open(path, errors="replace", newline="\n") as file:
        return len(re.findall(r"^(?:statement |query).*(?:\n.+)*", file.read(), re.MULTILINE))


@pytest.mark.parametrize("path", FILES, ids=lambda path: os.path.relpath(path, SUITE))
def test_file(runner, path, record_property):
    passed, failed, failures = runner.run(path)
    record_property("tests", count_records(path))
    record_property("checks", passed + failed)
    if failed:
        pytest.fail(failures, pytrace=False)
