"""Tests `tessera rotate-secret`, which replaces the secret and the CA while the cluster serves (N9)."""
import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import time

import pymysql
import pytest

import ledger
from cluster.test_cluster_stop import commit_again
from cluster.test_etcd_members import has_whole_etcd
from cluster.test_join import Machine
from commands import fails, succeeds
from etcd import needs_etcd
from live import TOOL, Cluster, wait_until


def file(machine, name):
    return pathlib.Path(machine.data, name)


def credentials(machine):
    return [file(machine, name).read_text() for name in ("secret", "certificates/ca.pem", "certificates/ca-key.pem")]


def all_hosts_are_up(machine):
    return wait_until(lambda: {host["state"] for host in machine.report()["hosts"]} == {"up"}, 60)


def assert_refuses(machine, secret):
    present = file(machine, "secret").read_text()
    file(machine, "secret").write_text(secret)
    assert "another secret" in machine.tool("status", check=False)
    file(machine, "secret").write_text(present)
    assert "another secret" not in machine.tool("status")


def test_one_machine_refuses_its_old_secret():
    with Cluster("--embedded") as cluster:
        old = file(cluster, "secret").read_text()
        cluster.tool("rotate-secret")
        assert_refuses(cluster, old)


def test_a_rotation_waits_for_a_daemon_that_restarts():
    with Cluster() as cluster:
        old, pid = file(cluster, "secret").read_text(), cluster.pid("store2")
        with subprocess.Popen([TOOL, "rotate-secret", "--data", cluster.data], stdout=subprocess.DEVNULL) as rotation:
            while rotation.poll() is None and file(cluster, "secret").read_text() == old:
                time.sleep(0.001)  # The controller gets the first step some milliseconds before store2.
            os.kill(pid, signal.SIGKILL)
        assert rotation.returncode == 0


def test_an_interrupted_rotation_works_and_is_finished_from_another_host():
    with Machine("first") as first, Machine("second") as second:
        second.join(first.found().invite())
        old = credentials(first)
        file(first, "certificates/ca-next.pem").mkdir()
        output = first.tool("rotate-secret", "--ca", check=False)
        assert "accept the new secret" in output and "has not taken the change" in output, output
        file(first, "certificates/ca-next.pem").rmdir()
        assert all(one != other for one, other in zip(credentials(first), credentials(second))), output
        second.tool("restart", "sql2")
        second.mysql("CREATE DATABASE d")
        second.tool("rotate-secret")
        assert credentials(first) == credentials(second) and not set(old) & set(credentials(first))
        assert all_hosts_are_up(first)

        # A crash has left the CA with the wrong key (CERTIFICATE-4).
        second.tool("down")
        shutil.copy(file(second, "secret"), file(second, "certificates/ca-next.pem"))
        file(second, "certificates/ca-next.pem").write_text("".join(credentials(first)[1:]))
        file(second, "certificates/ca-key.pem").write_text(old[2])
        second.up()
        assert credentials(first) == credentials(second)


@pytest.mark.slow
def test_a_host_that_joins_during_the_last_step_is_not_overlooked():
    with Machine("first") as first, Machine("second") as second, Machine("third") as third:
        second.join(first.found().invite())
        old = file(first, "secret").read_text()
        # The pipe has room for one line, so the command blocks after its second step.
        reader, writer = os.pipe()
        filler = os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ) - len("  the daemons accept the new secret\n")))
        with subprocess.Popen([TOOL, "rotate-secret", "--ca", "--data", first.data], stdout=writer) as rotation:
            os.close(writer)
            assert wait_until(lambda: not file(first, "secret").read_text().startswith(old))
            with open(file(second, "certificates/lock"), "r+") as lock:
                fcntl.lockf(lock, fcntl.LOCK_EX)  # The last step stalls before it reaches the leader.
                os.read(reader, filler)
                assert wait_until(lambda: b"use the new secret" in os.read(reader, filler))
                third.join(first.invite(), "--no-start", check=False)
                assert old in file(third, "secret").read_text()
        os.close(reader)
        assert rotation.returncode != 0
        third.up()
        first.tool("rotate-secret")
        assert old not in file(third, "secret").read_text()


@needs_etcd
@pytest.mark.slow
def test_hosts_rotate_under_load_and_one_that_was_down_returns(check):
    with Machine("first") as first, Machine("second") as second, Machine("third") as third:
        second.join(first.found().invite())
        ledger.create(first.port)
        clients = [ledger.Client(machine.port, number, pause=0.02) for number, machine in enumerate((first, second), 1)]
        for client in clients:
            client.start()
        old = credentials(first)
        pinned = shutil.copy(file(first, "certificates/hosts.pem"), first.directory)
        second.tool("rotate-secret", "--ca")
        assert_refuses(first, old[0])
        third.join(first.invite())
        assert credentials(first) == credentials(second) == credentials(third) and not set(old) & set(credentials(first))
        has_whole_etcd(first)

        third.tool("down")
        assert wait_until(lambda: "third does not answer" in first.tool("rotate-secret", check=False))
        assert "left out the host third" in first.tool("rotate-secret", "--ca", "--force")
        fails(TOOL, "rotate-secret", "--import", "--data", third.data, input="x\n-----BEGIN ", saying="--export")
        succeeds(TOOL, "rotate-secret", "--import", "--data", third.data, input=second.tool("rotate-secret", "--export"))
        third.up()
        has_whole_etcd(third)
        assert all_hosts_are_up(first) and commit_again(clients)
        ledger.verify(third.port, clients, check)

        first.mysql("ALTER INSTANCE RELOAD TLS")
        pymysql.connect(host="127.0.0.1", port=first.port, user="root", ssl_verify_cert=True,
                        ssl_ca=str(file(third, "certificates/ca.pem"))).close()
        pymysql.connect(host="127.0.0.1", port=first.port, user="root", ssl_verify_cert=True, ssl_ca=pinned).close()
