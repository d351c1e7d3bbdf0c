"""Tests the timeouts of test clusters, and the calls of lib/live.py that end or pause daemons and read their logs."""
import pytest

from live import LONG_TIMEOUT_SCALE, Cluster, state_of, wait_until


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--no-console") as running:
        yield running


def scales(cluster):
    return {node["detail"]["timeout_scale"] for node in cluster.status()}


def has_exited(pid):
    try:
        return state_of(pid) in "ZX"
    except (FileNotFoundError, ProcessLookupError):
        return True


@pytest.mark.real_timeouts
def test_the_marker_of_a_test_applies_only_to_its_own_clusters(cluster):
    with Cluster("--no-console") as own:
        assert scales(own) == {1}
    assert scales(cluster) == {LONG_TIMEOUT_SCALE}


def test_a_paused_daemon_is_stopped_at_once_and_resumed_after_an_error(cluster):
    pids = [cluster.pid("meta1"), cluster.pid("sql1")]
    with pytest.raises(KeyError), cluster.paused("meta1", "sql1"):
        assert all(state_of(pid) in "TD" for pid in pids)
        raise KeyError
    assert all(state_of(pid) != "T" for pid in pids)


def test_a_restart_replaces_every_daemon_and_keeps_the_long_timeouts(cluster):
    pids = [cluster.pid(node) for node in cluster.nodes()]
    cluster.restart()
    assert all(map(has_exited, pids)) and cluster.mysql("SELECT 1", "-N") == "1\n"
    assert scales(cluster) == {LONG_TIMEOUT_SCALE}


def test_a_crashed_daemon_has_exited_and_a_mark_shows_only_its_next_start(cluster):
    pid, log, others = cluster.pid("store2"), cluster.log_mark("store2"), cluster.log_mark("*1")
    cluster.crash("store2")
    assert has_exited(pid)
    assert wait_until(lambda: "ready to serve" in log.text() and "store2 is declared dead" in others.text())
    assert log.text().count("is starting") == 1 and "is starting" not in others.text()
