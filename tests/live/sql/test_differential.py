"""Runs each generator of the differential tests (tests/live/differential.py) briefly, with a fixed seed."""
import argparse

import pytest

import differential
import variants
from generators.nested import Nested
from generators.oracles import Oracles
from generators.shard_joins import are_two_overflows
from live import Cluster

SECONDS = 30  # The generators share this time.
# The other generators run a fixed number of cases, here and in test_oracles.py.
TIMED = [name for name, generator in differential.GENERATORS.items() if not issubclass(generator, (Nested, Oracles))]
NESTED_CASES = 24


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


@pytest.mark.parametrize("name", TIMED)
def test_both_methods_give_the_same_answer(cluster, name, seconds, seed):
    options = argparse.Namespace(seed=seed)
    assert differential.run_generator(name, options, cluster, differential.cases_for(seconds / len(TIMED))) == 0


def test_nested_statements_do_not_depend_on_the_rules(cluster, seed):
    assert differential.run_generator(Nested.name, argparse.Namespace(seed=seed), cluster, range(NESTED_CASES)) == 0


def test_known_differences_still_occur(cluster):
    assert not differential.KNOWN.gone(differential.Client(cluster))


def test_only_two_overflows_of_the_query_may_differ():
    query = "SELECT SUM(x0.big + x1.n) FROM t x0 JOIN t x1 ON x1.big * x0.n > 1"
    first, second, foreign = ((1690, f"BIGINT value is out of range in '(`d`.`{x}`.`big` {operator} `d`.`{y}`.`n`)'")
                              for x, operator, y in (("x0", "+", "x1"), ("x1", "*", "x0"), ("x1", "+", "x0")))
    assert are_two_overflows(query, first, second)
    for other in (foreign, (1690, "BIGINT value is out of range"), (1105, second[1]), (((1,),), ())):
        assert not are_two_overflows(query, first, other)
