"""Tests that the supervisor restarts a daemon that ends, unless an operator has stopped it.

The tests also cover a daemon that cannot start, a killed supervisor, and `tessera up` in the
foreground.
"""
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time

import pymysql
import pytest

from live import TOOL, Cluster, kill_and_wait, wait_until

NODES = ["meta1", "store1", "store2", "sql1"]


@pytest.fixture
def cluster():
    with Cluster("--memory", "512M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
        yield cluster


def within(seconds, condition, text):
    assert wait_until(condition, seconds), f"not within {seconds} s: {text() if callable(text) else text}"


def state(cluster, node):
    return next(n for n in cluster.status() if n["name"] == node)


def serves(cluster, node, not_pid=0):
    found = state(cluster, node)
    return found["state"] == "serving" and found["pid"] != not_pid


def all_serve(cluster):
    return all(node["state"] == "serving" for node in cluster.status())


def run(cluster, *arguments):
    command = [TOOL, *arguments, "--data", cluster.data]
    return subprocess.run(command, capture_output=True, text=True, timeout=100, check=False, stdin=subprocess.DEVNULL)


class Writer(threading.Thread):
    """Inserts one row after another, and records which rows were acknowledged."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.acknowledged, self.stops = port, [], False

    def run(self):
        connection, number = None, 0
        while not self.stops:
            number += 1
            try:
                if connection is None:
                    connection = pymysql.connect(host="127.0.0.1", port=self.port, user="root", autocommit=True,
                                                 connect_timeout=5, read_timeout=30)
                connection.cursor().execute(f"INSERT INTO d.t VALUES ({number})")
                self.acknowledged.append(number)
            except (pymysql.err.MySQLError, OSError):
                connection = None
                time.sleep(0.02)


def test_each_killed_daemon_returns_without_losing_rows(cluster):
    writer = Writer(cluster.port)
    writer.start()
    for node in NODES:
        pid, before = cluster.pid(node), len(writer.acknowledged)
        log = cluster.log_mark(node)
        kill_and_wait([pid])
        within(20, lambda: serves(cluster, node, pid), lambda: f"{node} is back: {cluster.tool('status')}")
        within(20, lambda: all_serve(cluster), lambda: f"all serve: {cluster.tool('status')}")
        within(40, lambda: len(writer.acknowledged) > before + 25, f"writes after the end of {node}")
        assert "was killed by signal 9 (Killed)" in log.text(), f"the log of {node} says why it ended"
    writer.stops = True
    writer.join(40)
    found = {int(line) for line in cluster.mysql("SELECT id FROM d.t").split()[1:]}
    missing = set(writer.acknowledged) - found
    assert not missing, f"{len(missing)} of {len(writer.acknowledged)} rows are missing"


def test_a_stopped_daemon_stays_down(cluster):
    for command in ("stop", "kill"):
        cluster.tool(command, "store2")
        time.sleep(0.5)
        assert state(cluster, "store2")["state"] == "down", f"{command} is undone: {cluster.tool('status')}"
        cluster.tool("start", "store2")
        assert serves(cluster, "store2"), "start brings it back"
    cluster.tool("stop", "store2")
    cluster.tool("stop", "sql1")
    started = cluster.tool("start")
    assert "store2 is ready" in started and "sql1 is ready" in started, f"start without a name: {started}"
    within(20, lambda: all_serve(cluster), "all serve")


def test_restarts_back_off_when_a_daemon_keeps_failing(cluster):
    """A directory occupies the path of the daemon's socket, so the daemon exits at every start."""
    place, pid = os.path.join(cluster.data, "store2", "peer.sock"), cluster.pid("store2")
    os.unlink(place)
    os.mkdir(place, 0o700)
    kill_and_wait([pid])
    within(20, lambda: re.search(r"([4-9]|\d\d) times in a row", cluster.tool("status")), lambda: cluster.tool("status"))
    status = cluster.tool("status")
    pause = re.search(r"store2 exited with status 2, \d+ times in a row\. It restarts after ([\d.]+) s", status)
    assert pause and float(pause[1]) >= 0.8, f"the pause grows: {status}"
    failed = run(cluster, "start", "store2")
    assert failed.returncode == 1 and "store2 exited before it was ready" in failed.stderr, f"start tells: {failed.stderr}"
    assert state(cluster, "store2")["state"] == "down", "a daemon that `tessera start` could not start is restarted"
    os.rmdir(place)
    cluster.tool("start", "store2")
    within(20, lambda: all_serve(cluster), "all serve")


def test_a_daemon_outlives_its_supervisor_and_gets_a_new_one(cluster):
    pid = cluster.pid("store2")
    with open(os.path.join(cluster.data, "store2", "supervisor"), encoding="utf8") as file:
        supervisor = int(file.readline())
    second = run(cluster, "supervise", "store2")
    assert second.returncode == 1 and "already has a supervisor" in second.stderr, f"a second supervisor: {second.stderr}"
    kill_and_wait([supervisor])
    within(20, lambda: "has no supervisor" in cluster.tool("status"), lambda: cluster.tool("status"))
    assert cluster.pid("store2") == pid, "the daemon goes on without its supervisor"
    cluster.tool("start")
    assert cluster.pid("store2") == pid, "a new supervisor takes it as it is"
    kill_and_wait([pid])
    within(20, lambda: serves(cluster, "store2", pid), lambda: cluster.tool("status"))
    within(20, lambda: all_serve(cluster), "all serve")


def test_concurrent_starts_start_one_daemon(cluster):
    cluster.tool("stop", "store2")
    starts = [subprocess.Popen([TOOL, "start", "store2", "--data", cluster.data], stdout=subprocess.PIPE, text=True) for _ in range(4)]
    said = {start.communicate(timeout=60)[0] for start in starts}
    ready, late = (f"store2 is {state} (pid {cluster.pid('store2')})\n" for state in ("ready", "already running"))
    assert said - {late} == {ready} and all(start.returncode == 0 for start in starts), f"all start the same daemon: {said}"


def test_a_failed_sync_needs_a_manual_start(cluster):
    """A script stands in for the storage daemon, and exits with the status that means a failed
    fdatasync."""
    cluster.tool("stop", "store2")
    with tempfile.TemporaryDirectory() as programs:
        shutil.copy(TOOL, programs)
        with open(os.path.join(programs, "tessera-stored"), "w", encoding="utf8") as stored:
            stored.write("#!/bin/sh\nexit 4\n")
        os.chmod(stored.name, 0o755)
        supervisor = subprocess.run([os.path.join(programs, "tessera"), "supervise", "store2", "--data", cluster.data], timeout=20,
                                    capture_output=True, text=True, check=False)
    assert supervisor.returncode == 1, f"its supervisor gives up: {supervisor}"
    assert "store2 exited after a failed fsync" in cluster.tool("status"), cluster.tool("status")
    cluster.tool("start", "store2")
    within(20, lambda: all_serve(cluster), "all serve")


def test_a_stale_replica_says_which_node_it_waits_for(cluster):
    """store1 misses a write while it is stopped, so it must not serve until store2 is back."""
    cluster.tool("stop", "store1")
    cluster.mysql("INSERT INTO d.t VALUES (-1)")
    cluster.tool("stop", "store2")
    with subprocess.Popen([TOOL, "start", "store1", "--data", cluster.data], stdout=subprocess.PIPE, text=True) as start:
        said = ""
        while "store1 is waiting for store2, which has the newest rows" not in said:
            line = start.stdout.readline()
            assert line, f"it ended and said: {said}"
            said += line
        cluster.tool("start", "store2")
        assert start.wait(30) == 0, "store1 serves once store2 is there"
    assert "-1" in cluster.mysql("SELECT MIN(id) FROM d.t"), "with what was written last"


def test_up_in_the_foreground_runs_until_ctrl_c(cluster):
    cluster.tool("down")
    with subprocess.Popen([TOOL, "up", "--data", cluster.data], stdout=subprocess.PIPE, text=True) as up:
        said = ""
        while "serves MySQL clients" not in said:
            line = up.stdout.readline()
            assert line, f"it ended and said: {said}"
            said += line
        pid = cluster.pid("store1")
        kill_and_wait([pid])
        while "store1 was killed by signal 9" not in said:
            said += up.stdout.readline()
        within(20, lambda: serves(cluster, "store1", pid), lambda: cluster.tool("status"))
        up.send_signal(signal.SIGINT)
        up.stdout.read()
        assert up.wait(30) == 0, "Ctrl-C ends it"
    assert all(node["state"] == "down" for node in cluster.status()), f"Ctrl-C ends everything: {cluster.tool('status')}"
