"""Runs each generator of the statement fuzzer (tests/live/fuzz.py) with a fixed seed and a fixed number of cases."""
import argparse

import pytest

import fuzz

# Each count takes a few seconds.
CASE_COUNTS = {"places": 400, "grammar": 15, "functions": 800, "sizes": 5, "heavy": 10, "budget": 2, "kills": 20, "beside": 2,
               "stranger": 15, "tenant": 25}


@pytest.mark.parametrize("name", fuzz.GENERATORS)
def test_generator_finds_no_new_fault(name, seed):
    options = argparse.Namespace(seed=seed, case=None, slow=fuzz.SLOW_MS)
    assert not fuzz.run_generator(name, options, range(CASE_COUNTS[name]))


def test_known_faults_still_occur():
    assert not fuzz.fixed_faults()
