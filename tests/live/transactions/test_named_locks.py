#!/usr/bin/python3
"""named_locks.py: GET_LOCK has one holder while real daemons are killed and paused (rule X14)."""
import contextlib
import os
import signal
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, wait_until  # noqa: E402
from queries import error_of, run  # noqa: E402

LOCK_WAIT_TIMEOUT = 1205


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=60)


def value(connection, expression):
    return run(connection, f"SELECT {expression}")[0][0]


def system_shard(c):
    """Returns the name of the system shard's primary, and the number of its in-sync replicas."""
    nodes = {node["name"]: node for node in c.status()}
    meta = nodes["meta1"]["detail"]["meta"]
    names = {node["node"]: node["name"] for node in meta["nodes"]}
    return names.get(meta["shards"][0]["primary"]), len(meta["shards"][0]["in_sync"])


@contextlib.contextmanager
def paused(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def killed(pid):
    os.kill(pid, signal.SIGKILL)
    yield


def holder_outlasts_the_system_primary(c, fault):
    wait_until(lambda: system_shard(c)[1] == 2)
    holder, table_holder, other = (connect(port) for port in (c.sql_ports()[0], *c.sql_ports()))
    expect(value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free")
    run(table_holder, "LOCK TABLES t WRITE")
    run(other, "SET lock_wait_timeout = 1")
    with fault(c.pid(system_shard(c)[0])):
        expect(value(other, "GET_LOCK('job', 0)") == 0, "the lock has two holders")
        expect(value(other, "IS_USED_LOCK('job')") == value(holder, "CONNECTION_ID()"), "the holder has changed")
        expect(error_of(other, "SELECT * FROM t") == LOCK_WAIT_TIMEOUT, "the table lock is gone")
        expect(value(holder, "RELEASE_LOCK('job')") == 1, "the holder has lost its lock")
        expect(value(other, "GET_LOCK('job', 0)") == 1, "the lock was not released")
    run(table_holder, "UNLOCK TABLES")
    run(other, "DO RELEASE_ALL_LOCKS()")


def paused_holder_is_disconnected(c):
    holder, other = (connect(port) for port in c.sql_ports())
    expect(value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free")
    with paused(c.pid("sql1")):
        expect(value(other, "GET_LOCK('job', 50)") == 1, "a dead daemon keeps its lock")
        holder._execute_command(pymysql.constants.COMMAND.COM_QUERY, "INSERT INTO t VALUES (1)")
    with contextlib.suppress(pymysql.err.MySQLError):
        holder._read_query_result()
    expect(error_of(holder, "INSERT INTO t VALUES (2)") is not None, "the old holder goes on")
    expect(run(other, "SELECT * FROM t") == (), "the old holder has written")


def read_lock_outlasts_the_system_primary(c):
    wait_until(lambda: system_shard(c)[1] == 2)
    holder, other = (connect(port) for port in c.sql_ports())
    run(holder, "FLUSH TABLES WITH READ LOCK")
    run(other, "SET lock_wait_timeout = 1")
    with killed(c.pid(system_shard(c)[0])):
        expect(run(other, "SELECT * FROM t") == (), "readers are kept out")
        expect(error_of(other, "INSERT INTO t VALUES (3)") == LOCK_WAIT_TIMEOUT, "the read lock is gone")
    run(holder, "UNLOCK TABLES")


def restart_frees_locks(c):
    c.mysql("CREATE DATABASE d")
    holder = connect(c.port)
    expect(value(holder, "GET_LOCK('job', 0)") == 1, "the lock is not free")
    c.restart()
    expect(value(connect(c.port), "GET_LOCK('job', 50)") == 1, "the lock has outlived its server")


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--sql", "2") as c:
        c.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
        cases.run("a holder outlasts kill -9 of the system primary", holder_outlasts_the_system_primary, c, killed)
        cases.run("a holder outlasts a pause of the system primary", holder_outlasts_the_system_primary, c, paused)
        cases.run("a global read lock outlasts kill -9 of the system primary", read_lock_outlasts_the_system_primary, c)
        cases.run("a holder that was declared dead writes nothing", paused_holder_is_disconnected, c)
    with Cluster("--embedded") as c:
        cases.run("a restart frees the locks in the log", restart_frees_locks, c)
    cases.end()


if __name__ == "__main__":
    main()
