"""The scene in which the monitoring tables are tested: two SQL daemons and four shards.

With MONITORING_MYSQL_PORT=N, the same tests run on a MySQL 8.4 at that port of 127.0.0.1, whose root has no password.
That shows that the expected answers are MySQL's.
"""
import contextlib
import os

import pymysql
import pytest

from live import Cluster
from queries import run

MYSQL_PORT = int(os.environ.get("MONITORING_MYSQL_PORT", 0))


class Scene:
    """One test's view of the server. The test has a new database, and its connections are closed when it ends."""

    def __init__(self, cluster, ports):
        self.cluster, self.ports, self.is_mysql = cluster, ports, cluster is None
        self.database = "scene"
        self.connections = []

    def connect(self, daemon=0, user="root", database="scene", **options):
        """Connects to SQL daemon 0 or 1, with autocommit unless the options say otherwise."""
        connection = pymysql.connect(host="127.0.0.1", port=self.ports[daemon], user=user, database=database,
                                     **{"autocommit": True, **options})
        self.connections.append(connection)
        return connection

    def close(self):
        for connection in self.connections:
            with contextlib.suppress(pymysql.err.Error):
                connection.close()


@pytest.fixture(scope="module")
def cluster():
    if MYSQL_PORT:
        yield None
        return
    with Cluster("--storage", "2", "--shards", "4", "--sql", "2") as running:
        yield running


@pytest.fixture(scope="module")
def ports(cluster):
    return [MYSQL_PORT] * 2 if MYSQL_PORT else cluster.sql_ports()


@pytest.fixture
def scene(cluster, ports):
    current = Scene(cluster, ports)
    root = current.connect(database=None)
    run(root, f"DROP DATABASE IF EXISTS {current.database}")
    run(root, f"CREATE DATABASE {current.database}")
    yield current
    current.close()


@pytest.fixture
def tessera_only():
    """Skips a test of something that MySQL does not have."""
    if MYSQL_PORT:
        pytest.skip("MySQL lacks this")
