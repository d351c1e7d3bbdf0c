"""Tests the verdict, the exit status and the figures of `tessera status`, on one machine and through the controller."""
import contextlib
import json
import os
import re
import shlex
import shutil
import socket
import subprocess
import tempfile

import pytest

from commands import attempt, fails, sql, succeeds
from console import Console
from hosts import DISK, Hosts, needs_hosts
from live import DEGRADED, HEALTHY, TOOL, UNAVAILABLE, UNKNOWN, Cluster, free_port, pause_and_wait, wait_until


def becomes(options, status, pattern, tool=(TOOL,)):
    """Waits until `tessera status` exits with this status and its output begins with the pattern. Returns the output."""
    runs = []

    def matches():
        runs.append(attempt(*tool, "status", *options))
        return runs[-1].returncode == status and re.match(pattern, runs[-1].stdout)

    assert wait_until(matches, 60), f"expected {status} and {pattern!r}, but got {runs[-1].returncode}:\n{runs[-1].stdout}"
    return runs[-1].stdout


def run_next(output):
    """Runs the command that the output suggests."""
    words = shlex.split(re.search(r"^Next: tessera (.*)", output, re.MULTILINE)[1])
    succeeds(TOOL, *words)


def nodes(cluster):
    return {node["name"]: node for node in cluster.status()}


@pytest.fixture
def cluster():
    running = Cluster("--memory", "512M")
    running.data += " o'brien"  # A suggested command must quote this.
    with running:
        running.at = ("--data", running.data)
        becomes(running.at, HEALTHY, r"The cluster is healthy: all rows have 2 copies\.\nNext: tessera sql --data")
        yield running


@pytest.mark.parametrize("command, node, verdict", [
    ("kill", "store2", "store2 is down, and rows have only 1 of 2 copies"),
    ("pause", "store1", "store1 is paused, and rows have only 1 of 2 copies"),
    ("kill", "meta1", "meta1 is down, but all rows have 2 copies")])
@pytest.mark.real_timeouts
def test_the_suggested_command_repairs_a_degraded_cluster(cluster, command, node, verdict):
    cluster.tool(command, node)
    run_next(becomes(cluster.at, DEGRADED, f"The cluster is degraded: {verdict}"))
    becomes(cluster.at, HEALTHY, "The cluster is healthy")


@pytest.mark.parametrize("killed, verdict", [
    (["store1", "store2"], "store1 and store2 are down, and no shard serves"),
    (["meta1", "store2"], "meta1 and store2 are down, and no shard serves"),
    (["sql1"], "sql1 is down, and no SQL daemon accepts clients"),
    (["sql1", "meta1", "store1", "store2"], "no daemon is running")])
def test_the_suggested_command_repairs_an_unavailable_cluster(cluster, killed, verdict):
    for node in killed:
        cluster.tool("kill", node)
    run_next(becomes(cluster.at, UNAVAILABLE, f"The cluster is unavailable: {verdict}"))
    assert json.loads(becomes((*cluster.at, "--json"), HEALTHY, "{"))["health"] == "healthy"


@pytest.mark.real_timeouts
def test_daemons_that_serve_but_do_not_answer_leave_the_health_unknown(cluster):
    visitor = Console(cluster.console_url())
    cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); SELECT * FROM d.t")
    with contextlib.ExitStack() as stack:
        for node in ("store1", "store2"):  # The other daemons keep their connections.
            silent, path = stack.enter_context(socket.socket(socket.AF_UNIX)), f"{cluster.data}/{node}/peer.sock"
            os.unlink(path)
            silent.bind(path)
            silent.listen()
        becomes(cluster.at, UNKNOWN, "The cluster's health is unknown: store1 and store2 do not answer, and it is not known whether")
        cluster.mysql("INSERT INTO d.t VALUES (1)")
        assert wait_until(lambda: visitor.request("/api/health").body.get("health") == "unknown")
        assert [shard["is_lost"] for shard in visitor.health()["shards"]] == [False, False]


def test_rows_count_neither_index_entries_nor_the_dictionary(cluster):
    values = ", ".join(f"({i}, {i})" for i in range(500))
    cluster.mysql(f"""CREATE DATABASE d; USE d; CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE); INSERT INTO t VALUES {values};
                      CREATE TABLE p (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 3; INSERT INTO p SELECT id FROM t WHERE id < 7""")
    size = r"[\d.]+[KMGT]"
    becomes(cluster.at, HEALTHY, rf"(?s).*\nstore2 +507 +0 +{size} of 1\d\dM +[\d.]+% +{size} +{size}, {size} free +{size} +\w+s +\d+\.\d+\.\d+\n")


def test_a_replica_that_cannot_rejoin_shows_its_lag(cluster):
    """The restarted daemon recovers its rows, but it cannot catch up without the controller."""
    cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
    cluster.tool("kill", "store2")
    becomes(cluster.at, DEGRADED, "The cluster is degraded")
    cluster.mysql("".join(f"INSERT INTO d.t VALUES ({i});" for i in range(40)))
    cluster.tool("kill", "meta1")
    cluster.tool("start", "store2", "--timeout", "1", check=False)
    assert wait_until(lambda: nodes(cluster)["store2"]["state"] == "joining"), cluster.tool("status")
    assert nodes(cluster)["store2"]["lag"] >= 40 and nodes(cluster)["store1"]["lag"] == 0, cluster.tool("status")


def test_full_memory_degrades_the_cluster():
    with Cluster("--embedded", "--memory", "128M") as small:
        small.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, b BLOB) STORAGE MEMORY")
        fill = "INSERT INTO d.t (b) VALUES " + ", ".join(["(REPEAT('x', 7000))"] * 30) + ";"
        assert "1114" in small.mysql(fill * 1000, check=False)
        becomes(("--data", small.data), DEGRADED, "The cluster is degraded: sql1 has no memory left for pinned tables")


@pytest.fixture
def remote(tmp_path_factory):
    """Daemons that were started by hand, and that reach each other over TCP."""
    home, port = tmp_path_factory.mktemp("remote"), free_port()
    (home / "secret").touch(0o600)
    (home / "secret").write_text("the secret")
    at = ("--meta", f"127.0.0.1:{port}", "--secret-file", home / "secret")
    roles = {"meta1": ["metad", "--storage=2", "--replicas=2", *at[2:]], "store1": ["stored", "--node=11", *at],
             "store2": ["stored", "--node=12", *at], "sql1": ["sqld", f"--port={port + 9}", *at]}
    with contextlib.ExitStack() as stack:
        daemons = {}
        for i, (name, (program, *options)) in enumerate(roles.items()):
            daemons[name] = stack.enter_context(subprocess.Popen(
                [f"{TOOL}-{program}", f"--data={home / name}", f"--name={name}", f"--host=host-of-{name}", "--memory=64M",
                 f"--listen=127.0.0.1:{port + i}", *options]))
            stack.callback(daemons[name].kill)
        yield at, daemons, port + 9


@pytest.mark.real_timeouts
def test_the_controllers_address_and_the_secret_are_enough(remote):
    at, daemons, port = remote
    becomes(at, HEALTHY, "The cluster is healthy: all rows have 2 copies")
    sql(port, "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3)")
    becomes(at, HEALTHY, rf"(?s).*\nsql1 +sql +{daemons['sql1'].pid} +serving .* 127.0.0.1:{port} on host-of-sql1\n.*\nstore2 +3 +0 ")
    daemons["store2"].kill()
    becomes(at, DEGRADED, "The cluster is degraded: store2 is down, and rows have only 1 of 2 copies.\nNext: start store2\n")
    pause_and_wait([daemons["store1"].pid])
    becomes(at, UNAVAILABLE, "The cluster is unavailable: .*no shard serves")
    daemons["meta1"].kill()
    becomes(at, 1, ".*does not answer, so the cluster's health is unknown")


@needs_hosts
@pytest.mark.real_timeouts
def test_a_host_without_daemons_sees_another_lose_power():
    with Hosts(3) as hosts:
        hosts.start_cluster(stores=[1, 2], sql=[1])
        at, tool = ("--meta", "10.0.1.1:7000", "--secret-file", f"{DISK}/secret"), hosts[3].namespaces.command(TOOL)
        becomes(at, HEALTHY, "(?s)The cluster is healthy.* 10.0.2.1:7101 on host2\n", tool)
        hosts[2].power_off()
        becomes(at, DEGRADED, "The cluster is degraded: store2 is down", tool)


@needs_hosts
@pytest.mark.real_timeouts
def test_a_sql_daemon_that_is_cut_off_does_not_count_as_serving():
    with Hosts(3) as hosts:
        hosts.start_cluster(stores=[1], sql=[2])
        at, tool = ("--meta", "10.0.1.1:7000", "--secret-file", f"{DISK}/secret"), hosts[3].namespaces.command(TOOL)
        hosts.cut(1, 2)
        becomes(at, UNAVAILABLE, "The cluster is unavailable: sql1 is cut off, and no SQL daemon accepts clients", tool)
        hosts.heal()
        becomes(at, HEALTHY, "The cluster is healthy", tool)


@needs_hosts
def test_a_daemon_behind_a_unix_socket_of_another_host_is_no_alarm():
    with Hosts(2) as hosts:
        hosts[1].add("meta1")
        for name in ("store1", "sql1"):
            hosts[1].add(name, "--listen", f"unix:{DISK}/{name}/peer.sock")
        at, tool = ("--meta", "10.0.1.1:7000", "--secret-file", f"{DISK}/secret"), hosts[2].namespaces.command(TOOL)
        becomes(at, HEALTHY, "The cluster is healthy: all rows have 1 copy", tool)
        hosts[1].kill("store1")
        becomes(at, UNAVAILABLE, "The cluster is unavailable: store1 is down", tool)


@pytest.mark.skipif(os.geteuid() != 0, reason="a second user needs root")
def test_root_may_use_the_secret_of_the_daemons_user(remote):
    at = remote[0]
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        copy = shutil.copy(at[-1], directory)
        os.chown(copy, 65534, 65534)
        becomes((*at[:-1], copy), HEALTHY, "The cluster is healthy")


def test_a_wrong_secret_or_a_missing_option_gives_no_verdict(cluster, tmp_path):
    (tmp_path / "secret").touch(0o600)
    (tmp_path / "secret").write_text("another")
    meta = ("--meta", nodes(cluster)["meta1"]["address"])
    becomes((*meta, "--secret-file", f"{cluster.data}/secret"), HEALTHY, "The cluster is healthy")
    becomes((*meta, "--secret-file", tmp_path / "secret"), 1, ".*has another secret")
    fails(TOOL, "status", *meta, saying="both --meta and --secret-file")
