"""Runs sysbench's OLTP scripts from prepare to cleanup, with server-side and client-side prepared
statements.

The only error that a run may see is ER_LOCK_DEADLOCK (1213). --seconds sets the length of each run,
and the environment variables THREADS and ROWS set its size.
"""
import os

import pytest

from live import EMBEDDED, REPLICATED, Cluster, output_of

SCRIPTS = ["oltp_point_select", "oltp_read_only", "oltp_read_write", "oltp_write_only", "oltp_insert", "oltp_delete",
           "oltp_update_index", "oltp_update_non_index", "bulk_insert", "select_random_points", "select_random_ranges"]
LAYOUTS = {"replicated": (*REPLICATED, "--shards", "1"), "embedded": EMBEDDED}
SECONDS = 1
THREADS = int(os.environ.get("THREADS", "16"))
ROWS = int(os.environ.get("ROWS", "2000"))


@pytest.fixture(scope="module", params=LAYOUTS)
def cluster(request):
    with Cluster(*LAYOUTS[request.param]) as cluster:
        cluster.mysql("create database sbtest")
        yield cluster


def sysbench(cluster, script, mode, action, seconds=1):
    return output_of(["sysbench", script, "--mysql-host=127.0.0.1", f"--mysql-port={cluster.port}", "--mysql-user=root",
                      "--mysql-db=sbtest", f"--tables={1 if script.startswith('select') else 4}",
                      f"--table-size={ROWS}", f"--threads={THREADS}", f"--time={seconds:.0f}",
                      f"--db-ps-mode={mode}", "--mysql-ignore-errors=1213", action])


@pytest.mark.parametrize("script", SCRIPTS)
@pytest.mark.parametrize("mode", ["auto", pytest.param("disable", marks=pytest.mark.slow)])
def test_script(cluster, script, mode, seconds):
    sysbench(cluster, script, mode, "prepare")
    text = sysbench(cluster, script, mode, "run", seconds)
    assert "FATAL" not in text, text
    sysbench(cluster, script, mode, "cleanup")
