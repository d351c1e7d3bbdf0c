"""Tests `tessera logs` and the rotation of the text log."""
import os
import pathlib
import signal
import subprocess

import pytest

from live import TOOL, Cluster, wait_until

FULL_BYTES = 8 << 20


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--memory", "512M") as running:
        yield running


def fill(path, mark):
    with open(path, "a", encoding="utf8") as log:
        log.write(f"{mark:1023}\n" * (FULL_BYTES // 1024))


def test_the_logs_of_all_nodes_are_merged_by_time(cluster):
    assert wait_until(lambda: cluster.tool("logs", "--lines", "1000").count("ready to serve") >= 4)
    lines = cluster.tool("logs", "--lines", "1000").splitlines()
    assert [line[:24] for line in lines] == sorted(line[:24] for line in lines)
    assert {line.split()[2] for line in lines if "ready to serve" in line} == {"meta1:", "store1:", "store2:", "sql1:"}
    own = pathlib.Path(cluster.data, "sql1/tessera.log").read_text().splitlines()
    assert cluster.tool("logs", "sql1", "--lines", "2").splitlines() == own[-2:]


def test_a_log_cannot_send_commands_to_the_terminal(cluster):
    with open(f"{cluster.data}/store1/tessera.log", "a", encoding="utf8") as log:
        log.write("\x1b[2Jcleared\n")
    assert "?[2Jcleared" in cluster.tool("logs", "store1")


def test_a_full_log_is_rotated_and_three_old_ones_are_kept(cluster):
    log = pathlib.Path(cluster.data, "store2/tessera.log")

    def has_restarted_in_new_log():
        try:
            return log.stat().st_size < FULL_BYTES and "ready to serve" in log.read_text()
        except FileNotFoundError:  # The rotation has renamed it.
            return False

    for turn in range(4):
        fill(log, f"turn {turn}")
        cluster.crash("store2")
        assert wait_until(has_restarted_in_new_log)
        assert "killed by signal 9" in log.read_text()
    assert sorted(path.name for path in log.parent.glob("tessera.log*")) == ["tessera.log", *(f"tessera.log.{i}" for i in (1, 2, 3))]
    assert all(f"turn {4 - i}" in log.with_suffix(f".log.{i}").read_text() for i in (1, 2, 3))
    assert log.stat().st_mode & 0o077 == 0


def test_a_daemon_and_its_supervisor_rotate_once_and_a_follower_misses_nothing(cluster):
    log = pathlib.Path(cluster.data, "sql1/tessera.log")
    fill(log, "filler")
    with subprocess.Popen([TOOL, "logs", "sql1", "--follow", "--lines=1", "--data", cluster.data], stdout=subprocess.PIPE, text=True) as follower:
        try:
            assert "filler" in follower.stdout.readline()
            os.kill(cluster.pid("sql1"), signal.SIGTERM)  # The daemon logs first, and then its supervisor.
            for text in ("sql1: exiting", "sql1-supervisor: sql1 exited", "sql1: ready to serve"):
                assert any(text in line for line in follower.stdout) and text in log.read_text()
        finally:
            follower.kill()
    assert not log.with_suffix(".log.2").exists()


def test_a_deleted_log_is_created_again(cluster):
    log = pathlib.Path(cluster.data, "meta1/tessera.log")
    log.unlink()
    cluster.tool("restart", "store1")
    assert wait_until(lambda: log.exists() and "store1" in log.read_text())
