"""Tests that a stale, foreign, cloned or damaged directory never replaces good data (N4)."""
import os
import shutil
import subprocess

import pytest

from directories import Directories
from live import TOOL, kill_and_wait, wait_until

pytestmark = pytest.mark.real_timeouts


@pytest.fixture
def cluster(request):
    with Directories(*getattr(request, "param", ())) as running:
        yield running


BOTH_MODES = pytest.mark.parametrize("cluster", [(), ("--durability", "replicated")], ids=["sync", "replicated"], indirect=True)


def assert_survives_without(cluster, other):
    """Checks that one replica has every row, by destroying the other."""
    cluster.down_in_sync()
    shutil.rmtree(cluster.path(other))
    cluster.up()
    assert cluster.has_all_rows()


@pytest.mark.parametrize("name", ["store1", "store1/redo"])
@pytest.mark.parametrize("taken", ["while down", "while running"])
def test_an_old_copy_that_starts_first_is_rebuilt(cluster, name, taken):
    if taken == "while down":
        cluster.tool("down")
    copy = cluster.copy(name)
    cluster.up()
    cluster.insert()
    cluster.down_in_sync()
    cluster.put(copy, name)
    cluster.tool("start", "meta1")
    with cluster.starting("store1"):
        assert wait_until(lambda: "is an old copy" in cluster.node("store1")["note"])
        cluster.up()
    assert cluster.has_all_rows()
    assert cluster.path("store1/discarded/redo").is_dir()
    assert_survives_without(cluster, "store2")


def test_an_unrecognized_old_copy_does_not_overwrite_the_other_replica(cluster):
    """With the controller's directory from the same moment, nothing can tell that the copy is old."""
    cluster.down_in_sync()
    cluster.up()
    assert wait_until(cluster.are_all_in_sync)
    cluster.tool("stop", "meta1")
    copies = {name: cluster.copy(name) for name in ("meta1", "store1")}
    cluster.insert()
    assert wait_until(lambda: all(shard["applied"] == shard["appended"] for shard in cluster.node("store2")["detail"]["store"]["shards"]))
    cluster.insert()
    cluster.tool("down")
    for name, copy in copies.items():
        cluster.put(copy, name)
    cluster.tool("start", "meta1")
    cluster.tool("start", "store1")
    assert "holds acknowledged commits" in cluster.fails("start", "store2")
    cluster.tool("down")
    shutil.rmtree(cluster.path("store1"))
    cluster.tool("recover", "--accept-loss")
    cluster.up()
    cluster.regain_root()
    assert cluster.has_all_rows()


def test_the_directory_of_another_cluster_is_refused(cluster):
    with Directories() as other:
        other.insert()
        other.tool("down")
        cluster.tool("stop", "store1")
        own = cluster.copy("store1")
        cluster.put(other.copy("store1"), "store1")
    assert "belongs to another cluster" in cluster.fails("start", "store1")
    assert "store1 (number 11) is refused" in cluster.log("meta1")
    assert "is not restarted" in cluster.node("store1")["note"]
    assert cluster.log("store1").count("tessera-stored") == 1
    cluster.put(own, "store1")
    cluster.tool("start", "store1")
    assert_survives_without(cluster, "store2")


def test_exchanged_directories_are_refused(cluster):
    cluster.tool("down")
    first, second = cluster.copy("store1"), cluster.copy("store2")
    cluster.put(first, "store2")
    cluster.put(second, "store1")
    assert "holds the files of daemon" in cluster.fails("up", "--background")
    cluster.put(cluster.copy("store2"), "store1")
    cluster.put(second, "store2")
    cluster.up()
    assert cluster.has_all_rows()


def test_a_clone_of_a_running_daemon_is_refused(cluster):
    pid = cluster.pid("store1")
    clone = subprocess.run([f"{TOOL}-stored", "--data", cluster.copy("store1"), "--node", "11", "--memory", "64M",
                            "--meta", f"unix:{cluster.data}/meta1/peer.sock", "--secret-file", cluster.path("secret")],
                           stderr=subprocess.PIPE, text=True, timeout=60)
    assert clone.returncode == 7 and "daemon 11 is already running" in clone.stderr
    assert cluster.pid("store1") == pid
    assert wait_until(cluster.are_all_in_sync) and cluster.has_all_rows()


def flip_a_synced_byte(store):
    with open(min((store / "redo").iterdir()), "r+b") as segment:
        segment.seek(1030)
        segment.write(bytes([segment.read(1)[0] ^ 1]))


def remove_the_segments(store):
    for segment in (store / "redo").iterdir():
        segment.unlink()


DAMAGES = {
    "flipped byte": flip_a_synced_byte,
    "truncated segment": lambda store: os.truncate(min((store / "redo").iterdir()), 4096),
    "no segments": remove_the_segments,
    "no redo folder": lambda store: shutil.rmtree(store / "redo"),
    "no directory": shutil.rmtree,
}


@BOTH_MODES
def test_a_damaged_node_rebuilds_itself(cluster):
    """The nodes take turns, so each round starts from the replica that the previous one has rebuilt."""
    for turn, damage in enumerate(DAMAGES.values()):
        cluster.insert()
        cluster.down_in_sync()
        damage(cluster.path(f"store{1 + turn % 2}"))
        cluster.up()
        assert cluster.has_all_rows()


def test_damaged_checkpoints_are_replaced_while_the_cluster_serves(cluster):
    def checkpoints():
        return [path for path in cluster.path("store2").glob("checkpoint-0-*") if path.suffix != ".new"]

    for _ in range(7):
        cluster.mysql("UPDATE d.t SET b = REPEAT(CHAR(65 + RAND() * 20), 1000000) WHERE id <= 10; UPDATE d.t SET b = NULL")
    assert wait_until(lambda: checkpoints() or not cluster.mysql("UPDATE d.t SET b = REPEAT(UUID(), 30000) WHERE id = 1; SELECT 1"))
    cluster.down_in_sync()
    cluster.up()
    cluster.tool("stop", "store2")
    for path in checkpoints():
        os.truncate(path, 100)
    cluster.tool("start", "store2")
    assert "every checkpoint is damaged" in cluster.log("store2")
    assert_survives_without(cluster, "store1")


@BOTH_MODES
def test_up_says_what_is_missing(cluster):
    cluster.down_in_sync()
    aside = cluster.path("store1/redo").rename(cluster.path("aside"))
    shutil.rmtree(cluster.path("store2"))
    said = cluster.fails("up", "--background")
    assert "no intact replica" in said and "store1 is damaged" in said and "store2 is empty" in said
    aside.rename(cluster.path("store1/redo"))
    cluster.up()
    assert cluster.has_all_rows()


def has_exited(pid):
    try:
        with open(f"/proc/{pid}/cmdline", "rb") as file:
            return file.read() == b""
    except OSError:
        return True


def test_no_process_outlives_its_directory():
    with Directories() as cluster:
        def holders(*patterns):
            return [int(path.read_text().split()[0]) for pattern in patterns for path in cluster.path(".").glob(pattern)]

        # A daemon needs no supervisor to notice that its lock file is another one.
        assert wait_until(cluster.are_all_in_sync)
        supervisor, daemon = holders("store1/supervisor", "store1/pid")
        kill_and_wait([supervisor])
        shutil.copy(cluster.path("store1/pid"), cluster.path("store1/copy")).rename(cluster.path("store1/pid"))
        assert wait_until(lambda: has_exited(daemon)) and "was deleted, moved or replaced" in cluster.log("store1")
        cluster.tool("start")

        pids = holders("*/supervisor", "*/pid")
        os.rename(cluster.data, moved := f"{cluster.data}.moved")
        try:
            assert wait_until(lambda: all(map(has_exited, pids))) and not os.path.exists(cluster.data)
        finally:
            os.rename(moved, cluster.data)
        cluster.up()
        assert cluster.has_all_rows()
