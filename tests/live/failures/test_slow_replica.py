"""Tests that a replica that is short of CPU time is named, and that commits stop waiting for it (R14)."""
import concurrent.futures
import os
import pathlib
import re
import signal
import threading
import time

import pymysql
import pytest

from console import Console
from live import Cluster, wait_until
from queries import run

pytestmark = pytest.mark.real_timeouts


def starve(pid, is_over):
    """The pauses are too short for the timeouts of the heartbeats."""
    while not is_over.wait(0.02):
        os.kill(pid, signal.SIGSTOP)
        time.sleep(0.16)
        os.kill(pid, signal.SIGCONT)


def write(port, is_over):
    with pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True) as connection:
        while not is_over.wait(0.02):
            run(connection, "UPDATE d.t SET n = n + 1 WHERE id = 1")


def test_a_primary_that_seldom_runs_is_named_and_leaves_the_in_sync_set():
    with Cluster("--storage", "3", "--replicas", "3", "--shards", "1") as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, n INT); INSERT INTO d.t VALUES (1, 0)")
        console, is_over = Console(cluster.console_url()).log_in(), threading.Event()
        assert wait_until(lambda: console.health()["health"] == "healthy")
        slow, log = console.health()["shards"][0]["primary"], pathlib.Path(cluster.data, "meta1", "tessera.log")
        tasks = [pool.submit(starve, cluster.pid(slow), is_over), pool.submit(write, cluster.port, is_over)]
        try:
            assert wait_until(lambda: "is slow, so it leaves the in-sync sets" in log.read_text(), 90), cluster.log_tails()
        finally:
            is_over.set()
        for task in tasks:
            task.result()
        assert set(re.findall(r"(store\d).* is slow", log.read_text())) == {slow}
        verdict = f"{slow} is slow, and rows have only 2 of 3 copies"
        assert wait_until(lambda: console.health()["reason"] == verdict), console.health()
        assert re.match(rf"(?s)The cluster is degraded: {verdict}.*It waits \d+ ms for a processor", cluster.tool("status"))
