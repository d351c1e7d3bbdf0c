"""Runs a slice of the SQL suite and of the differential tests on daemons that evict every row as soon as they may.

`./runtests --release` runs the whole suite and many live tests in this way (docs/internals/testing.md).
"""
import argparse
import os

import pytest

import differential
from live import EMBEDDED, Cluster, wait_until
from sqltests import SUITE, Runner

FILES = ("changes/upserts", "queries/select", "queries/full_text", "tables/foreign_keys", "tables/multi_valued_keys")


def miss_count(status):
    """Adds up the rows that have come from sorted files, wherever the status has a row cache."""
    if isinstance(status, dict):
        return status["row_cache"]["misses"] if "row_cache" in status else miss_count(list(status.values()))
    return sum(map(miss_count, status)) if isinstance(status, list) else 0


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*EMBEDDED, eviction="always", forces_spills=True) as evicting:
        yield evicting


@pytest.fixture(scope="module")
def runner(cluster, tmp_path_factory):
    return Runner(tmp_path_factory.mktemp("sqltest"), cluster.port, cluster)


@pytest.mark.parametrize("name", FILES)
def test_cold_rows_give_the_same_answers(cluster, runner, name):
    before = miss_count(cluster.status())
    _, failed, failures = runner.run(os.path.join(SUITE, name + ".test"))
    assert failed == 0, failures
    assert miss_count(cluster.status()) > before, "no row was cold"


def test_indexes_of_cold_rows_agree_with_their_tables(cluster):
    options = argparse.Namespace(seed=1)
    assert differential.run_generator(differential.indexes.Indexes.name, options, cluster, range(3)) == 0


def test_only_a_long_range_of_cold_rows_is_read_by_a_table_scan(cluster):
    rows = ", ".join(f"({row}, {min(row, 10)}, {row % 10}, 'text')" for row in range(3000))
    cluster.mysql("CREATE DATABASE plans; USE plans; CREATE TABLE wanted (state INT); INSERT INTO wanted VALUES (1), (2);"
                  "CREATE TABLE jobs (id INT PRIMARY KEY, state INT, kind INT, body TEXT, KEY by_state (state), KEY by_kind (kind));"
                  f"INSERT INTO jobs VALUES {rows}")

    def plan(rest):
        return cluster.mysql(f"USE plans; ANALYZE TABLE jobs, wanted; EXPLAIN FORMAT=TREE SELECT body FROM jobs {rest}")

    assert wait_until(lambda: "by_kind" not in plan("WHERE kind < 3"))
    assert "by_state" in plan("WHERE state = 5")
    assert "by_state" in plan("JOIN wanted USING (state)")
