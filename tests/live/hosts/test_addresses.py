"""Tests wrong addresses and secrets, listening on all interfaces, and strangers on a node's port."""
import concurrent.futures
import contextlib
import itertools
import os
import resource
import socket

import pytest

from hosts import Hosts, needs_hosts
from live import wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]


@pytest.fixture(scope="module")
def hosts():
    with Hosts(3) as hosts:
        hosts[1].add("meta1", "--listen", "0.0.0.0:7000")
        hosts[2].add("store1", "--listen", "0.0.0.0:7100", open_files=128)
        hosts[3].add("sql1")
        assert wait_until(lambda: "ready to serve" in hosts[3].log("sql1"), 60), hosts.log_tails()
        yield hosts


def test_a_daemon_on_all_interfaces_announces_a_real_address(hosts):
    assert "other daemons reach this one at 10.0.2.1:7100" in hosts[2].log("store1")
    hosts[1].add("sql2", "--listen", "0.0.0.0:7201", "--meta", "127.0.0.1:7000")
    assert wait_until(lambda: "Put this host's address in --listen" in hosts[1].log("sql2"))


def test_a_wrong_secret_is_logged_once_at_each_end(hosts):
    hosts[3].add("sql3", "--secret-file", "/srv/other", "--port", "3307")
    assert wait_until(lambda: "daemon 1 at 10.0.1.1:7000 rejects this daemon" in hosts[3].log("sql3"))
    hosts[3].kill("sql3")
    assert hosts[1].log("meta1").count("refused a connection from 10.0.3.1: it has another secret") == 1


@pytest.mark.parametrize("address, line", [("10.0.1.1:7001", "nothing accepts connections there"),
                                           ("10.0.2.1:7100", "the address belongs to another daemon"),
                                           ("10.0.3.1:3306", "or another program")])
def test_a_wrong_address_is_logged(hosts, address, line):
    hosts[3].add("sql4", "--meta", address, "--port", "3308")
    assert wait_until(lambda: line in hosts[3].log("sql4"))
    hosts[3].kill("sql4")


def descriptor_count(pid):
    return len(os.listdir(f"/proc/{pid}/fd"))


def test_strangers_take_few_descriptors(hosts):
    pid = hosts[2].pid("store1")
    before = descriptor_count(pid)
    with contextlib.ExitStack() as stack, hosts[3].network():
        strangers = [stack.enter_context(socket.create_connection((hosts[2].address, 7100), 30)) for _ in range(300)]
        with contextlib.suppress(ConnectionResetError):
            assert strangers[-10].recv(1) == b""
        assert descriptor_count(pid) < before + 10
        hosts[3].query("CREATE DATABASE strangers")


def test_a_storage_daemon_without_descriptors_waits_for_one(hosts):
    pid = hosts[2].pid("store1")
    for sql in ("CREATE DATABASE d", "CREATE TABLE d.t (a INT PRIMARY KEY, b LONGBLOB)", "INSERT INTO d.t VALUES (1, '')"):
        hosts[3].query(sql)
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (1, limits[1]))

    def restore_when_waiting():
        wait_until(lambda: "waiting for a free file descriptor" in hosts[2].log("store1"), 60)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        restored = pool.submit(restore_when_waiting)
        for letter in itertools.cycle("xy"):  # Write until the redo log or a checkpoint needs a new file.
            if restored.done():
                break
            hosts[3].query(f"UPDATE d.t SET b = REPEAT('{letter}', 4000000)")
    assert "waiting for a free file descriptor" in hosts[2].log("store1")
    assert hosts[2].pid("store1") == pid
