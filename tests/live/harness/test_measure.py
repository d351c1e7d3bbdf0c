"""Tests that tests/measure.py tells a backlog that grows from one that is only large."""
import pytest

from backlog import grows

# Each function gives the backlog after n of 3,000 items have arrived.
LEVEL = {"none": lambda n: 0, "large": lambda n: 10**6, "bursts": lambda n: n % 700, "levels-off": lambda n: min(n, 900),
         "late-stall": lambda n: max(0, n - 2400), "early-stall": lambda n: n if n < 1500 else 0, "drift": lambda n: 500 + n / 1000}
GROWING = {"nothing-done": lambda n: n, "slightly-behind": lambda n: n / 20, "behind-in-bursts": lambda n: n / 10 + n % 300}


@pytest.mark.parametrize("unit", [1e-6, 1, 1e6])
@pytest.mark.parametrize("name", [*LEVEL, *GROWING])
def test_only_the_trend_counts(name, unit):
    backlog = (LEVEL | GROWING)[name]
    assert grows([(n * unit, backlog(n) * unit) for n in range(0, 3000, 100)]) == (name in GROWING)


def test_three_phases_show_whether_a_client_falls_behind():
    assert grows([(4, 0.2), (8, 0.4), (16, 0.8)])
    assert not grows([(4, 1.5), (8, 1.9), (16, 1.8)])
