"""Runs each generator of the differential tests (tests/live/differential.py) with a fixed seed and a fixed number of cases."""
import argparse

import pytest

import differential
import variants
from generators.oracles import Oracles
from generators.shard_joins import are_two_overflows
from live import Cluster

# Each count takes a few seconds. test_oracles.py runs the other generators.
CASE_COUNTS = {"indexes": 10, "sqlite": 10, "rules": 8, "large": 1, "joins": 12, "probes": 1, "keys": 9, "nearest": 10, "windows": 10,
               "arrays": 10, "documents": 10, "features": 6, "views": 4, "nested": 24, "applications": 2}


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*differential.SHARDED) as sharded:
        yield sharded


def test_every_variant_fits_a_simple_table(cluster):
    """The generators omit a variant that is refused, so they would not notice one that never works."""
    client = differential.Client(cluster)
    for variant in variants.TABLE_VARIANTS:
        client.execute(f"CREATE TABLE {variant.name} (id INT PRIMARY KEY, a INT)")
        for statement in variants.statements_of(variant, variant.name, "id", "a"):
            client.execute(statement)


@pytest.mark.parametrize("name", [name for name, generator in differential.GENERATORS.items() if not issubclass(generator, Oracles)])
def test_both_methods_give_the_same_answer(cluster, name, seed):
    assert differential.run_generator(name, argparse.Namespace(seed=seed), cluster, range(CASE_COUNTS[name])) == 0


def test_known_differences_still_occur(cluster):
    assert not differential.KNOWN.gone(differential.Client(cluster))


def test_only_two_overflows_of_the_query_may_differ():
    query = "SELECT SUM(x0.big + x1.n) FROM t x0 JOIN t x1 ON x1.big * x0.n > 1"
    first, second, foreign = ((1690, f"BIGINT value is out of range in '(`d`.`{x}`.`big` {operator} `d`.`{y}`.`n`)'")
                              for x, operator, y in (("x0", "+", "x1"), ("x1", "*", "x0"), ("x1", "+", "x0")))
    assert are_two_overflows(query, first, second)
    for other in (foreign, (1690, "BIGINT value is out of range"), (1105, second[1]), (((1,),), ())):
        assert not are_two_overflows(query, first, other)
