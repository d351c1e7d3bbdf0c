"""Tests that a GET_LOCK lock has only one holder while daemons are killed and paused (X14)."""
import contextlib

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from queries import error_of, run

pytestmark = pytest.mark.real_timeouts

LOCK_WAIT_TIMEOUT = 1205


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
        yield cluster


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=60)


def value(connection, expression):
    return run(connection, f"SELECT {expression}")[0][0]


def system_shard(cluster):
    """Returns the name of the system shard's primary, and the number of its in-sync replicas."""
    nodes = {node["name"]: node for node in cluster.status()}
    meta = nodes["meta1"]["detail"]["meta"]
    names = {node["node"]: node["name"] for node in meta["nodes"]}
    return names.get(meta["shards"][0]["primary"]), len(meta["shards"][0]["in_sync"])


@contextlib.contextmanager
def killed(cluster, node):
    cluster.crash(node)
    yield


@pytest.mark.parametrize("fault", [killed, Cluster.paused])
def test_a_holder_outlasts_the_system_primary(cluster, fault):
    wait_until(lambda: system_shard(cluster)[1] == 2)
    holder, table_holder, other = (connect(port) for port in (cluster.sql_ports()[0], *cluster.sql_ports()))
    assert value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free"
    run(table_holder, "LOCK TABLES t WRITE")
    run(other, "SET lock_wait_timeout = 1")
    with fault(cluster, system_shard(cluster)[0]):
        assert value(other, "GET_LOCK('job', 0)") == 0, "the lock has two holders"
        assert value(other, "IS_USED_LOCK('job')") == value(holder, "CONNECTION_ID()"), "the holder has changed"
        assert error_of(other, "SELECT * FROM t") == LOCK_WAIT_TIMEOUT, "the table lock is gone"
        assert value(holder, "RELEASE_LOCK('job')") == 1, "the holder has lost its lock"
        assert value(other, "GET_LOCK('job', 0)") == 1, "the lock was not released"
    run(table_holder, "UNLOCK TABLES")
    run(other, "DO RELEASE_ALL_LOCKS()")


def test_a_global_read_lock_outlasts_the_system_primary(cluster):
    wait_until(lambda: system_shard(cluster)[1] == 2)
    holder, other = (connect(port) for port in cluster.sql_ports())
    run(holder, "FLUSH TABLES WITH READ LOCK")
    run(other, "SET lock_wait_timeout = 1")
    with killed(cluster, system_shard(cluster)[0]):
        assert run(other, "SELECT * FROM t") == (), "readers are kept out"
        assert error_of(other, "INSERT INTO t VALUES (3)") == LOCK_WAIT_TIMEOUT, "the read lock is gone"
    run(holder, "UNLOCK TABLES")


def test_a_holder_that_was_declared_dead_writes_nothing(cluster):
    holder, other = (connect(port) for port in cluster.sql_ports())
    assert value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free"
    with cluster.paused("sql1"):
        assert value(other, "GET_LOCK('job', 50)") == 1, "a dead daemon keeps its lock"
        holder._execute_command(pymysql.constants.COMMAND.COM_QUERY, "INSERT INTO t VALUES (1)")
    with contextlib.suppress(pymysql.err.MySQLError):
        holder._read_query_result()
    assert error_of(holder, "INSERT INTO t VALUES (2)") is not None, "the old holder goes on"
    assert run(other, "SELECT * FROM t") == (), "the old holder has written"


def test_a_restart_frees_the_locks():
    with Cluster(*EMBEDDED) as cluster:
        cluster.mysql("CREATE DATABASE d")
        holder = connect(cluster.port)
        assert value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free"
        cluster.restart()
        assert value(connect(cluster.port), "GET_LOCK('job', 50)") == 1, "the lock has outlived its server"
