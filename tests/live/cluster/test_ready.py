"""Tests GET /ready, the health check of a SQL daemon for load balancers."""
import contextlib
import os
import socket

import pytest

from live import Cluster, free_port, wait_until

# With --max-connections 1, this many connections may wait for their login (server/front/admission.c).
CONNECTIONS_MAX = 260


def send(port, request):
    """Returns the whole reply, which is empty if the daemon has only closed the connection."""
    reply = b""
    with socket.create_connection(("127.0.0.1", port), 60) as client, contextlib.suppress(ConnectionError):
        client.sendall(request)
        while part := client.recv(4096):
            reply += part
    return reply.decode()


def ready(cluster):
    """Returns the code and the body of the reply, such as "200 ready"."""
    with contextlib.suppress(ConnectionRefusedError):
        head, body = send(cluster.http, b"GET /ready?from=test HTTP/1.1\r\nHost: test\r\n\r\n").split("\r\n\r\n")
        return f"{head.split()[1]} {body.strip()}"
    return "refused"


def becomes(cluster, start):
    assert wait_until(lambda: ready(cluster).startswith(start), 60), ready(cluster)


def descriptor_count(pid):
    return len(os.listdir(f"/proc/{pid}/fd"))


@pytest.fixture
def cluster():
    port = free_port()
    with Cluster("--storage", "4", "--shards", "1", "--memory", "1G", "--http-port", str(port), "--max-connections", "1") as running:
        running.http = port
        becomes(running, "200 ready")
        yield running
        assert "[warn]" not in running.tool("logs", "sql1", "--lines", "1000")


def shard_nodes(cluster, shard):
    """Returns the names of the shard's primary and backup."""
    roles = {replica["role"]: node["name"] for node in cluster.status()
             for replica in node["detail"].get("store", {}).get("shards", []) if replica["id"] == shard}
    return roles["primary"], roles["backup"]


def test_a_failure_that_clients_survive_leaves_the_daemon_ready(cluster):
    cluster.tool("kill", shard_nodes(cluster, 2)[0])
    becomes(cluster, "200")
    cluster.tool("kill", "meta1")
    becomes(cluster, "200")


@pytest.mark.real_timeouts
def test_a_lost_shard_makes_the_daemon_unready_until_it_returns(cluster):
    for node in shard_nodes(cluster, 2):
        cluster.tool("kill", node)
    becomes(cluster, "503 not ready: shard 2 does not serve")
    assert wait_until(lambda: ", the primary of shard 2, is down" in ready(cluster)), ready(cluster)
    cluster.tool("start")
    becomes(cluster, "200")


@pytest.mark.parametrize("command, place", [("pause", 0), ("kill", 1)], ids=["hung primary", "dead backup"])
@pytest.mark.real_timeouts
def test_a_failure_that_no_controller_records_is_noticed(cluster, command, place):
    """The configuration still describes a healthy shard."""
    node = shard_nodes(cluster, 2)[place]
    cluster.tool("kill", "meta1")
    cluster.tool(command, node)
    becomes(cluster, "503 not ready: shard 2")


def test_a_starting_daemon_is_not_ready(cluster):
    cluster.tool("down")
    cluster.tool("start", "sql1", "--timeout", "1", check=False)
    becomes(cluster, "503 not ready: starting")
    assert " 503 " in send(cluster.http, b"POST /0.1.0/batch HTTP/1.0\r\n\r\n")
    assert send(cluster.http, b"GET /0.1.0/health HTTP/1.0\r\n\r\n").endswith("\r\n\r\n0")


def test_other_requests_are_refused(cluster):
    assert " 404 " in send(cluster.http, b"GET / HTTP/1.0\r\n\r\n")
    assert send(cluster.http, b"HEAD /ready HTTP/1.0\r\n\r\n").endswith("\r\n\r\n")
    for request in (b"POST /ready HTTP/1.0\r\n\r\n", b"\0\xff\n\n", b"GET /ready HTTP/1.0\r\nA: " + b"a" * 9000 + b"\r\n\r\n",
                    b"GET /" + b"a" * 100000, b"GET /ready HTTP/1.1\r\nContent-Length: 1\r\n\r\na"):
        assert " 200 " not in send(cluster.http, request)
    becomes(cluster, "200")


@pytest.mark.parametrize("request_bytes", [b"GET /rea", b"GET /ready HTTP/1.0\r\n\r\n"], ids=["unfinished", "waiting"])
@pytest.mark.real_timeouts
def test_a_flood_takes_bounded_descriptors_and_locks_no_check_out(cluster, request_bytes):
    paused = ["meta1", shard_nodes(cluster, 2)[0]]  # Complete requests then wait for the probe's timeout.
    for node in paused:
        cluster.tool("pause", node)
    pid = cluster.pid("sql1")
    before = descriptor_count(pid)
    with contextlib.ExitStack() as stack:
        for _ in range(600):
            with contextlib.suppress(ConnectionError):
                stack.enter_context(socket.create_connection(("127.0.0.1", cluster.http))).sendall(request_bytes)
        assert " 404 " in send(cluster.http, b"GET / HTTP/1.0\r\n\r\n")
        assert wait_until(lambda: descriptor_count(pid) <= before + CONNECTIONS_MAX + 4, 5)
        becomes(cluster, "503")
    for node in reversed(paused):
        cluster.tool("resume", node)
    becomes(cluster, "200")
    assert cluster.pid("sql1") == pid
