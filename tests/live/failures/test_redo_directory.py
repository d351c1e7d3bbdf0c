"""Tests that a store moves the redo log of an older version into redo/ without losing a row, and
that it refuses a directory with two logs or none. server/driver/redo_directory.c lists the steps."""
import shutil
import subprocess
from pathlib import Path

import pytest

from live import Cluster

GUARD = "checkpoint-1-00000000000000000000"
ROW_COUNT = 80  # Rows of 1 MB each, so that the log has more than one file of 64 MiB.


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


def old_name(store, segment):
    return store / f"log-{segment.stem}"


def make_old(store):
    """Gives the directory the layout of an older version, and returns the files of its log."""
    logs = [segment.rename(old_name(store, segment)) for segment in sorted((store / "redo").iterdir())]
    assert len(logs) >= 2
    (store / "redo").rmdir()
    (store / GUARD).unlink()
    return logs


def interrupt_move(store, moved_count):
    """Leaves the directory as a crash does after so many files were moved."""
    (store / "redo").rename(store / "redo.new")
    for segment in sorted((store / "redo.new").iterdir())[moved_count:]:
        segment.rename(old_name(store, segment))


def files_of(store):
    """Leaves out a checkpoint that the last shutdown has interrupted, because every start removes it."""
    paths = (path for path in store.rglob("*") if not path.match("checkpoint-0-*.new"))
    return {path: (path.stat().st_ino, path.stat().st_mtime_ns) for path in paths}


def assert_opens(server, store):
    server.up()
    assert server.mysql("SELECT COUNT(*), SUM(LENGTH(b)) FROM d.t", "-N").split() == [str(ROW_COUNT), f"{ROW_COUNT}000000"]
    assert {path.name for path in store.iterdir() if not path.name.startswith("checkpoint-0-")} == {"redo", "reserve", GUARD}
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


def test_an_old_directory_is_moved_and_takes_writes(server, store):
    make_old(store)
    assert_opens(server, store)
    server.mysql("INSERT INTO d.t VALUES (-1, 'new')")
    server.restart()
    assert server.mysql("SELECT b FROM d.t WHERE id = -1", "-N") == "new\n"


def test_a_crash_while_the_guard_file_is_written(server, store):
    make_old(store)
    (store / "redo.new").mkdir(0o700)
    (store / f"{GUARD}.new").write_text("This fi")
    assert_opens(server, store)


@pytest.mark.parametrize("moved_count", [0, 1, 1000], ids=["none", "one", "all"])
def test_a_crash_while_files_are_moved(server, store, moved_count):
    interrupt_move(store, moved_count)
    assert_opens(server, store)


@pytest.mark.parametrize("name", ["redo", "redo.new"])
def test_an_old_copy_over_a_moved_log_is_refused(server, store, name):
    segment = max((store / "redo").rename(store / name).iterdir())
    shutil.copy(segment, old_name(store, segment))
    assert_refused(server, store, "holds two redo logs")
    old_name(store, segment).unlink()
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
