"""Runs fixed cases of ternary logic partitioning and NoREC (generators/oracles.py) on eight shards."""
import argparse

import pytest

import differential
from generators import oracles
from live import BUILD, Cluster, variant_of

SEEDS = {"in_memory": 1, "cold": 2}  # The seed determines the eviction.
# The sanitizers make a case several times as expensive.
CASE_COUNTS = {"tlp": 10, "norec": 5} if BUILD.endswith("asan") else {"tlp": 50, "norec": 25}


@pytest.fixture(scope="module", params=SEEDS)
def options(request):
    return argparse.Namespace(seed=SEEDS[request.param])


@pytest.fixture(scope="module")
def cluster(options):
    with Cluster(*differential.SHARDED, **variant_of(options.seed)) as sharded:
        yield sharded


@pytest.mark.parametrize("name", CASE_COUNTS)
def test_equivalent_queries_agree(cluster, options, name):
    assert differential.run_generator(name, options, cluster, range(CASE_COUNTS[name])) == 0


def test_a_generator_whose_statements_fail_does_not_pass(cluster, options, monkeypatch):
    def overflow(_writer, _tables):
        return lambda run: run("SELECT ~0 + 1"), ()

    monkeypatch.setattr(oracles.NoRec, "oracles", (overflow,))
    monkeypatch.setattr(oracles, "JUDGED_CHECKS_MIN", oracles.CHECKS)
    with pytest.raises(AssertionError, match="end in errors"):
        differential.run_generator("norec", options, cluster, [0])
