"""Runs each generator of the statement fuzzer (tests/live/fuzz.py) briefly, with a fixed seed."""
import argparse

import pytest

import fuzz

SECONDS = 30  # The generators share this time.


@pytest.mark.parametrize("name", fuzz.GENERATORS)
def test_generator_finds_no_new_fault(name, seconds, seed):
    options = argparse.Namespace(seed=seed, case=None, slow=fuzz.SLOW_MS)
    assert not fuzz.run_generator(name, options, seconds * fuzz.share_of(name, fuzz.GENERATORS))


def test_known_faults_still_occur():
    assert not fuzz.fixed_faults()
