"""Runs each generator of the differential tests (tests/live/differential.py) briefly, with a fixed seed."""
import argparse

import pytest

import differential

SECONDS = 30  # The generators share this time.


@pytest.mark.parametrize("name", differential.GENERATORS)
def test_both_methods_give_the_same_answer(cluster, name, seconds, seed):
    options = argparse.Namespace(seed=seed, case=None)
    assert differential.run_generator(name, options, cluster, seconds / len(differential.GENERATORS)) == 0


def test_known_differences_still_occur(cluster):
    assert not differential.KNOWN.gone(differential.Client(cluster))
