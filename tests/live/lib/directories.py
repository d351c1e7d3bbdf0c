"""Helpers for tests that copy, exchange and destroy the directories of a cluster's daemons."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pymysql
import pytest

from live import Cluster, wait_until

RUNTIME_FILES = shutil.ignore_patterns("*.sock*", "pid", "supervisor", "tessera.log", "*.lock")


class Directories(Cluster):
    """A small cluster with a table d.t, whose rows have the ids 1 to self.row_count."""

    def __init__(self, *options):
        super().__init__(*options, "--memory", "400M")
        self.row_count = self.copy_count = 0

    def __enter__(self):
        super().__enter__()
        if self.row_count == 0:
            self.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, b MEDIUMBLOB)")
            self.insert()
        return self

    def insert(self, count=100):
        ids = range(self.row_count + 1, self.row_count + count + 1)
        self.mysql("INSERT INTO d.t (id) VALUES " + ", ".join(f"({i})" for i in ids))
        self.row_count += count

    def ids(self):
        return [int(line) for line in self.mysql("SELECT id FROM d.t ORDER BY id", "-N").split()]

    def has_all_rows(self):
        return self.ids() == list(range(1, self.row_count + 1))

    def path(self, name):
        return Path(self.data, name)

    def log(self, node):
        return self.path(f"{node}/tessera.log").read_text()

    def node(self, name):
        return next(node for node in self.status() if node["name"] == name)

    def copy(self, name):
        """Returns a copy of a folder of the cluster, which may be running."""
        self.copy_count += 1
        return shutil.copytree(self.path(name), Path(self.directory, f"copy{self.copy_count}"), ignore=RUNTIME_FILES)

    def put(self, copy, name):
        shutil.rmtree(self.path(name), ignore_errors=True)
        shutil.copytree(copy, self.path(name))

    def are_all_in_sync(self):
        """Returns whether the controller has every replica of every shard in sync."""
        shards = self.node("meta1")["detail"].get("shards", ())
        stores = [node for node in self.status() if node["role"] == "storage"]
        return (shards and all(len(shard["in_sync"]) == len(shard["nodes"]) for shard in shards) and
                all(node["state"] == "serving" for node in stores))

    def down_in_sync(self):
        """Stops the cluster with all replicas in sync. On a busy machine one can drop out just before."""
        for _ in range(5):
            assert wait_until(self.are_all_in_sync)
            log = self.log_mark("meta1")
            if not self.are_all_in_sync():
                continue
            self.tool("down")
            if "WARNING meta1: shard" not in log.text():
                return
            self.up()
        raise AssertionError("the replicas do not stay in sync")

    def log_in(self, user, password=""):
        return pymysql.connect(host="127.0.0.1", port=self.port, user=user, password=password, autocommit=True)

    def regain_root(self):
        """Checks that root is suspended, and then leaves it usable without a password."""
        with pytest.raises(pymysql.OperationalError, match="Account is locked"):
            self.log_in("root")
        password = re.search(r"root@localhost is (\S+)", self.tool("reset-root"))[1]
        with self.log_in("root", password) as connection:
            connection.query("ALTER USER CURRENT_USER() IDENTIFIED BY ''")

    def fails(self, *arguments):
        """Runs a command that must fail, and returns its output."""
        try:
            output = self.tool(*arguments)
        except subprocess.CalledProcessError as error:
            return error.stdout
        raise AssertionError(f"the command has succeeded:\n{output}")

    @contextlib.contextmanager
    def starting(self, node):
        """Starts a node without waiting until it serves."""
        command = [os.path.join(self.build, "bin", "tessera"), "start", node, "--data", self.data]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as start:
            try:
                yield
            finally:
                start.send_signal(signal.SIGKILL)
