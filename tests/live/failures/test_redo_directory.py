"""Tests that a store refuses a redo/ directory that is missing or that other users can change."""
import shutil
import subprocess
from pathlib import Path

import pytest

from live import Cluster

ROW_COUNT = 2


@pytest.fixture(scope="module")
def filled():
    """A stopped server, and a copy of its directory from which each test starts."""
    with Cluster("--embedded", "--memory", "400M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, b MEDIUMBLOB);" +
                      "".join(f"INSERT INTO d.t VALUES ({i}, REPEAT('x', 1000000));" for i in range(ROW_COUNT)))
        cluster.tool("down")
        saved = Path(cluster.directory, "saved")
        shutil.copytree(cluster.data, saved, ignore=shutil.ignore_patterns("*.sock*"))
        yield cluster, saved


@pytest.fixture
def server(filled):
    cluster, saved = filled
    shutil.rmtree(cluster.data)
    shutil.copytree(saved, cluster.data)
    yield cluster
    cluster.tool("down", check=False)


@pytest.fixture
def store(server):
    return Path(server.data, "sql1", "store")


def files_of(store):
    """Leaves out a checkpoint that the last shutdown has interrupted, because every start removes it."""
    paths = (path for path in store.rglob("*") if not path.match("checkpoint-0-*.new"))
    return {path: (path.stat().st_ino, path.stat().st_mtime_ns) for path in paths}


def assert_opens(server, store):
    server.up()
    assert server.mysql("SELECT COUNT(*), SUM(LENGTH(CONCAT(b))) FROM d.t", "-N").split() == [str(ROW_COUNT), f"{ROW_COUNT}000000"]
    assert {path.name for path in store.iterdir() if not path.name.startswith("checkpoint-0-")} == {
        "redo", "sorted", "reserve", "has-redo"}
    assert (store / "redo").stat().st_mode & 0o777 == 0o700


def assert_refused(server, store, words):
    before = files_of(store)
    with pytest.raises(subprocess.CalledProcessError) as failure:
        server.up()
    assert words in failure.value.stdout
    assert files_of(store) == before


def test_removing_files_named_log_loses_nothing(server, store):
    for path in Path(server.data).rglob("log*"):
        path.unlink()
    assert_opens(server, store)


def test_a_missing_redo_directory_is_refused(server, store):
    aside = (store / "redo").rename(Path(server.data, "aside"))
    assert_refused(server, store, "redo is missing")
    aside.rename(store / "redo")
    assert_opens(server, store)


def test_a_redo_directory_that_others_can_write_is_refused(server, store):
    (store / "redo").chmod(0o777)
    assert_refused(server, store, "other users can write to it")


def test_a_link_in_place_of_the_redo_directory_is_refused(server, store):
    (store / "redo").symlink_to((store / "redo").rename(Path(server.data, "aside")))
    assert_refused(server, store, "it is a symbolic link")
