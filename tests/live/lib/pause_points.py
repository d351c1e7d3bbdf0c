"""Holds work at the named pause points of the test build (base/pause_point.h)."""
import contextlib
import os
import pathlib

from live import expect, wait_until
from releases import NEW, install


def with_test_build(cluster):
    """Lets a cluster that has not started yet run the programs that have pause points. It gets their artificial
    format level, so all commands must come from cluster.build."""
    cluster.build = cluster.directory
    install(NEW, os.path.join(cluster.directory, "bin"))
    return cluster


@contextlib.contextmanager
def holding(cluster, name):
    """Holds all work that reaches the point until the block ends. Yields a function that waits until some has arrived."""
    path = pathlib.Path(cluster.environment["TESSERA_TEST_PAUSE_POINTS"], name)
    path.touch(exist_ok=False)
    try:
        yield lambda: expect(wait_until(lambda: path.stat().st_size > 0, 120), f"nothing has reached the pause point {name}")
    finally:
        path.unlink()
