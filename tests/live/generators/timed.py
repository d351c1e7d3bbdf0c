"""Bounds a search by time. The tests of CI run a fixed number of cases instead, so that every machine plays the same ones."""
import itertools
import time


def cases_for(seconds):
    """Yields the numbers of cases from 0, until that time has passed since the first one."""
    until = time.monotonic() + seconds
    yield from itertools.takewhile(lambda _: time.monotonic() < until, itertools.count())
