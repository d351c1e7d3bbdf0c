"""Tests that each kind of ALTER TABLE lets eight writers continue, without an error and without losing a write.

tests/long/schema/online_alter.py runs the same statements on a million rows.
"""
import pytest

from alter_load import STATEMENTS, Load
from live import Cluster


@pytest.fixture(scope="module")
def load():
    with Cluster("--storage", "4", "--shards", "4", "--sql", "2") as cluster:
        yield Load(cluster, 10000)


@pytest.mark.parametrize("change", STATEMENTS)
def test_the_rows_equal_the_ledgers_after(load, change):
    assert load.alter(change).faults == []
