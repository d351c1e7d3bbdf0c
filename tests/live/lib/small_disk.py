"""Small private file systems that a test can fill, stall or cut off from power. They need root.

The test's process enters a mount namespace of its own, so the mounts are invisible to other
processes and end with the test.
"""
import contextlib
import ctypes
import errno
import fcntl
import os
import shutil
import struct
import subprocess
import tempfile

import pytest

from live import output_of, wait_until

CLONE_NEWNS = 0x20000
EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH = 0x8004587D, 2
# The helper thaws the file system when its input ends, and so also when the test is killed.
FREEZE = 'trap "" INT TERM; fsfreeze --freeze "$0" && echo frozen && read line; fsfreeze --unfreeze "$0"'


def enter_mount_namespace():
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        pytest.skip("a private mount namespace needs root")
    output_of(["mount", "--make-rprivate", "/"])


class SmallDisk:
    """`with SmallDisk(kind, MiB) as disk:` mounts an empty "tmpfs" or "ext4" at disk.path."""

    def __init__(self, kind, mebibytes, in_memory=True):
        self.kind, self.mebibytes, self.in_memory, self.mounts = kind, mebibytes, in_memory, []

    def __enter__(self):
        enter_mount_namespace()
        self.directory = tempfile.mkdtemp(prefix="tessera-disk-")
        self.path = os.path.join(self.directory, "disk")
        os.mkdir(self.path)
        source = ["-t", "tmpfs", "-o", f"size={self.mebibytes}m,mode=755", "none"]
        if self.kind == "ext4":
            if self.in_memory:  # The machine's own disk then cannot make the image slow.
                self.mount(["-t", "tmpfs", "-o", "mode=755", "none"], self.path)
            self.image = os.path.join(self.path, "image")
            output_of(["/usr/sbin/mkfs.ext4", "-q", "-m0", "-b4096", self.image, f"{self.mebibytes}M"])
            source = ["-o", "loop", self.image]
        try:
            self.mount(source, self.path)
        except AssertionError as error:
            self.__exit__()
            pytest.skip(f"cannot mount a small file system: {error}")
        return self

    def __exit__(self, *_):
        for path in reversed(self.mounts):
            subprocess.run(["umount", "--lazy", path], check=False)
        shutil.rmtree(self.directory, ignore_errors=True)

    def mount(self, source, path):
        output_of(["mount", *source, path])
        self.mounts.append(path)

    def take(self, directory):
        """Moves a directory onto this disk, and makes it appear at its old path."""
        moved = os.path.join(self.path, os.path.basename(directory))
        output_of(["cp", "--archive", directory, moved])
        self.mount(["--bind", moved], directory)

    def fill(self):
        """Takes all free space, like another program that writes until it gets ENOSPC."""
        with open(os.path.join(self.path, "filler"), "ab", buffering=0) as filler:
            for size in (1 << 20, 4096):
                try:
                    while True:
                        filler.write(bytes(size))
                except OSError as error:
                    assert error.errno == errno.ENOSPC
                    os.fsync(filler.fileno())

    def empty(self):
        os.remove(os.path.join(self.path, "filler"))

    def lose_power(self):
        """Discards all that this ext4 file system has not written yet, and mounts it again. Kill its users first."""
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            assert os.fstat(descriptor).st_dev != os.stat(self.directory).st_dev, "this is the machine's own file system"
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(descriptor)
        assert wait_until(lambda: subprocess.run(["umount", self.path], capture_output=True).returncode == 0), "the disk is in use"
        output_of(["mount", "-o", "loop", self.image, self.path])

    @contextlib.contextmanager
    def stalled(self):
        """Makes every write to this ext4 file system hang."""
        with subprocess.Popen(["sh", "-c", FREEZE, self.path], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                              env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}, start_new_session=True) as helper:
            assert helper.stdout.readline() == "frozen\n"
            yield


@contextlib.contextmanager
def on_disks(cluster, disks):
    """Runs the cluster with each of its subdirectories in `disks` on the given SmallDisk. The name "."
    stands for the whole data directory."""
    with cluster:
        cluster.tool("down")
        with contextlib.ExitStack() as stack:
            for disk in set(disks.values()):
                stack.enter_context(disk)
            for name, disk in disks.items():
                disk.take(os.path.normpath(os.path.join(cluster.data, name)))
            try:
                cluster.up()
                yield cluster
            except BaseException:
                print(cluster.log_tails())
                raise
            finally:
                cluster.tool("down", check=False)


def stores_of(cluster):
    return {node["name"]: node for node in cluster.status() if node["role"] == "storage"}


def are_in_sync(cluster):
    stores = stores_of(cluster)
    return all(len(node["in_sync"]) == len(stores) and node["detail"] and
               all(len(shard["in_sync"]) == len(stores) for shard in node["detail"]["store"]["shards"])
               for node in stores.values())


def log_of(cluster, node):
    with open(os.path.join(cluster.data, node, "tessera.log")) as log:
        return log.read()
