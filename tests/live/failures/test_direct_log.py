"""Tests the redo log's direct writes (LOOP-END-2) on a small ext4 file system that loses power or is frozen."""
import contextlib
import glob
import os
import secrets
import subprocess
import threading

import pymysql
import pytest

from live import EMBEDDED, ROOT, Cluster, wait_until
from small_disk import SmallDisk

PATIENCE_S = 120


@contextlib.contextmanager
def cluster_on_disk(*options):
    with SmallDisk("ext4", 512) as disk:
        cluster = Cluster(*options, "--durability", "sync")
        cluster.data = os.path.join(disk.path, "data")
        with cluster:
            yield cluster, disk


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, read_timeout=PATIENCE_S).cursor()


class Writer(threading.Thread):
    """Inserts rows of many sizes without a pause, until its connection breaks or it is told to stop."""

    def __init__(self, cluster, first):
        super().__init__()
        self.cursor, self.first, self.count, self.stops = connect(cluster), first, 0, False
        self.start()

    def run(self):
        try:
            while not self.stops:
                self.cursor.execute("INSERT INTO d.t VALUES (%s, REPEAT('secret', %s))", (self.first + self.count, self.count * 37 % 900))
                self.count += 1
        except pymysql.OperationalError:
            pass

    def await_rows(self, count):
        wanted = self.count + count
        assert wait_until(lambda: self.count >= wanted, PATIENCE_S)


def has_direct_descriptor(pid):
    for path in glob.glob(f"/proc/{pid}/fdinfo/*"):
        try:
            with open(path, encoding="ascii") as info:
                flags = next(int(line.split()[1], 8) for line in info if line.startswith("flags"))
        except FileNotFoundError:
            continue
        if flags & os.O_DIRECT and flags & os.O_DSYNC:
            return True
    return False


@pytest.mark.parametrize("variant", ["plain", "encrypted", "refused"])
def test_a_power_failure_loses_no_commit(variant, tmp_path, monkeypatch):
    options = []
    if variant == "encrypted":
        (tmp_path / "key").write_text(secrets.token_hex(32) + "\n")
        (tmp_path / "key").chmod(0o600)
        options = ["--master-key", str(tmp_path / "key")]
    if variant == "refused":
        library = str(tmp_path / "slow_sync.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/slow_sync.c"], check=True)
        monkeypatch.setenv("LD_PRELOAD", library)
        monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    with cluster_on_disk(*options) as (cluster, disk):
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, v TEXT)")
        writers = [Writer(cluster, 1000000 * number) for number in range(3)]
        writers[0].await_rows(400)
        assert wait_until(lambda: has_direct_descriptor(cluster.pid("store1")) == (variant != "refused"))
        cluster.kill()
        disk.lose_power()
        for writer in writers:
            writer.join()
        assert (subprocess.run(["grep", "-rqa", "secretsecret", disk.path], check=False).returncode == 0) == (variant != "encrypted")
        cluster.tool("up", "--background", timeout=PATIENCE_S)
        cursor = connect(cluster)
        for writer in writers:
            cursor.execute("SELECT COUNT(*) FROM d.t WHERE id - %s BETWEEN 0 AND %s AND v = REPEAT('secret', (id - %s) * 37 %% 900)",
                           (writer.first, writer.count - 1, writer.first))
            assert cursor.fetchone() == (writer.count,)


def test_reads_go_on_while_the_file_system_is_frozen():
    with cluster_on_disk(*EMBEDDED) as (cluster, disk):
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, v TEXT); INSERT INTO d.t VALUES (-1, 'old')")
        reader, writer = connect(cluster), Writer(cluster, 0)
        try:
            for _ in range(3):
                writer.await_rows(100)
                with disk.stalled():
                    for _ in range(200):
                        reader.execute("SELECT v FROM d.t WHERE id = -1")
                        assert reader.fetchone() == ("old",)
            writer.await_rows(100)
        finally:
            writer.stops = True
            writer.join()
