"""Tests the copy of sorted files to a new replica, and the handling of damaged ones (R12, R13)."""
import contextlib
import re
import shutil

from directories import Directories
from live import wait_until


def store_of(cluster, name):
    return cluster.node(name)["detail"]["store"]


def rewrite(cluster):
    cluster.mysql("UPDATE d.t SET b = REPEAT(RANDOM_BYTES(1000), 50)")


def fill(cluster):
    """Writes until the log no longer reaches back to the beginning, so that only the files have all rows."""
    for _ in range(32):
        rewrite(cluster)
    assert wait_until(lambda: store_of(cluster, "store1")["checkpoints_published"] > 2)


def checksum(cluster):
    return cluster.mysql("SELECT COUNT(*), SUM(CRC32(b)) FROM d.t")


def overwrite_files(folder):
    for path in folder.glob("*.sorted"):
        with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:
            file.write(b"damage")


def test_damaged_replicas_are_rebuilt_in_turn():
    with Directories() as cluster:
        fill(cluster)
        expected = checksum(cluster)
        assert wait_until(cluster.are_all_in_sync)
        overwrite_files(cluster.path("store1/sorted"))
        assert wait_until(cluster.path("store1/discarded/sorted").is_dir, 60)
        assert ".sorted of store1" in cluster.log("store1")
        assert wait_until(cluster.are_all_in_sync) and checksum(cluster) == expected
        fill(cluster)  # Otherwise store1 could fall back to a checkpoint from before its copy, which needs no damaged file.
        expected = checksum(cluster)
        for name, damage in (("store2", shutil.rmtree), ("store1", overwrite_files)):
            cluster.down_in_sync()
            damage(cluster.path(f"{name}/sorted"))
            shutil.rmtree(cluster.path(f"{name}/discarded"), ignore_errors=True)
            earlier = len(cluster.log(name))
            cluster.up()
            assert wait_until(cluster.path(f"{name}/discarded").is_dir, 60)  # The warm-up may be the first to read a file.
            assert "is damaged or missing" in cluster.log(name)[earlier:]
            assert checksum(cluster) == expected


def test_the_only_replica_reports_its_damage_and_serves():
    with Directories("--replicas", "1") as cluster:
        for _ in range(4):
            rewrite(cluster)
        assert wait_until(lambda: store_of(cluster, "store1")["flushes"] > 0)
        expected = checksum(cluster)
        overwrite_files(cluster.path("store1/sorted"))
        assert wait_until(lambda: "has the damaged file sorted/" in (cluster.node("store1")["note"] or ""), 60)
        assert checksum(cluster) == expected
        cluster.insert()
        assert cluster.has_all_rows() and not cluster.path("store1/discarded").exists()


def test_damage_at_the_start_keeps_its_files_while_the_peer_is_damaged_too():
    with Directories() as cluster:
        fill(cluster)
        assert wait_until(cluster.are_all_in_sync)
        cluster.tool("stop", "store2")
        shutil.rmtree(cluster.path("store2/sorted"))
        overwrite_files(cluster.path("store1/sorted"))
        with cluster.starting("store2"):
            assert wait_until(lambda: "has checked its files" in (cluster.node("store2")["note"] or ""))
            assert wait_until(lambda: "damaged_file_name" in store_of(cluster, "store1"))
            assert not wait_until(cluster.path("store2/discarded").exists, 2)


def test_the_only_replica_names_the_file_that_its_replay_needs():
    with Directories("--replicas", "1", "--storage", "1", "--shards", "1") as cluster:
        fill(cluster)
        cluster.mysql("UPDATE d.t SET b = 'new'")
        expected = checksum(cluster)
        cluster.tool("kill", "store1")
        cluster.tool("down")
        snapshot = cluster.copy("store1/sorted")
        for path in cluster.path("store1/sorted").glob("*.sorted"):
            if (size := path.stat().st_size) > 5000:
                with open(path, "r+b") as file:
                    file.seek(size // 2)
                    file.write(b"damage")
        assert re.search(r"sorted/\d+\.sorted is damaged.*Put an intact copy", cluster.fails("up", "--background"))
        cluster.tool("down", check=False)
        shutil.copytree(snapshot, cluster.path("store1/sorted"), dirs_exist_ok=True)
        cluster.up()
        assert checksum(cluster) == expected
