"""Tests the `tessera` command against real daemons: starting, stopping, killing and pausing nodes, and its errors."""
import contextlib
import glob
import json
import os
import re
import shutil
import subprocess
import time

import pytest

from commands import attempt, fails, sql, succeeds
from live import TOOL, LogMark, kill_and_wait, pause_and_wait, timeout_options, wait_until
from timing import since

NODES = ("meta1", "store1", "store2", "sql1")
# Runs a command whose writes fail, as on a full disk, once a file has 64 KiB.
WITH_FULL_DISK = ("bash", "-c", "trap '' XFSZ; ulimit -f 64; exec \"$@\"", "bash")


class Directory:
    """The data directory of a cluster that `tessera up --port 0` has started."""

    def __init__(self, path, *options):
        self.path, start = path, time.monotonic()
        self.tool("up", "--port", "0", "--background", *timeout_options(), *options)
        self.start_span = since(start)

    def tool(self, *arguments, saying=""):
        return succeeds(TOOL, *arguments, "--data", self.path, saying=saying)

    def node(self, name):
        return next(node for node in json.loads(attempt(TOOL, "status", "--json", "--data", self.path).stdout)["nodes"] if node["name"] == name)

    def state(self, name):
        return self.node(name)["state"]

    def port(self):
        return self.node("sql1")["address"].rsplit(":", 1)[1]

    def serves_clients(self):
        return sql(self.port(), "SELECT 1") == "1"

    def processes(self):
        """Returns the command lines that name the directory, which are those of its daemons and supervisors."""
        lines = []
        for path in glob.glob("/proc/[0-9]*/cmdline"):
            with contextlib.suppress(OSError), open(path, errors="replace") as file:
                lines.append(file.read().replace("\0", " "))
        return [line for line in lines if str(self.path) in line]


@pytest.fixture
def running(tmp_path_factory):
    directory = Directory(tmp_path_factory.mktemp("cluster") / "data", "--storage", "2", "--shards", "2", "--sql", "1")
    yield directory
    directory.tool("down")


@pytest.mark.alone
@pytest.mark.real_timeouts
def test_a_new_cluster_serves_within_three_seconds(timing, tmp_path_factory):
    new = Directory(tmp_path_factory.mktemp("new") / "data", "--storage", "2", "--shards", "2", "--sql", "1")
    try:
        timing.expect("a new cluster starts", 3, [new.start_span])
        assert [new.state(node) for node in NODES] == ["serving"] * 4
        assert new.serves_clients()
    finally:
        new.tool("down")


def test_a_second_up_changes_nothing(running):
    running.tool("up", "--background", saying="already running")


def test_a_second_up_says_that_it_ignores_another_port(running):
    assert "ignored" not in running.tool("up", "--background", "--port", running.port())
    running.tool("up", "--background", "--port", "1", saying="--port is ignored")


def test_pid_prints_a_running_process(running):
    os.kill(int(running.tool("pid", "store1")), 0)


def test_kill_and_start_of_a_storage_daemon(running):
    running.tool("kill", "store2")
    assert running.state("store2") == "down"
    fails(TOOL, "pid", "store2", "--data", running.path)
    assert running.serves_clients()
    running.tool("start", "store2")
    assert running.state("store2") == "serving"
    assert "already running" in attempt(TOOL, "start", "store2", "--data", running.path).stdout


def test_kill_and_start_of_the_sql_daemon(running):
    port = running.port()
    running.tool("kill", "sql1")
    running.tool("start", "sql1")
    assert running.port() == port and running.serves_clients()


def test_clients_are_served_without_the_controller(running):
    running.tool("kill", "meta1")
    assert running.serves_clients()
    running.tool("start", "meta1")


def test_the_shell_speaks_utf8mb4_in_any_locale(running):
    succeeds("env", "LC_ALL=C", TOOL, "sql", "--no-defaults", "--data", running.path, "-Ne", "SELECT @@character_set_client", saying="utf8mb4")


@pytest.mark.real_timeouts
def test_pause_and_resume(running):
    running.tool("pause", "store1")
    assert running.state("store1") == "paused"
    running.tool("resume", "store1")
    assert wait_until(lambda: running.state("store1") == "serving")


def test_an_unknown_node_is_refused(running):
    fails(TOOL, "kill", "store9", "--data", running.path)


@pytest.mark.parametrize("arguments", [["up", "--bogus"], ["bogus"]], ids=["option", "command"])
def test_an_unknown_word_is_refused(arguments):
    fails(TOOL, *arguments)


def test_two_controllers_are_refused(tmp_path):
    fails(TOOL, "up", "--meta", "2", "--data", tmp_path / "data", saying="--meta must be 1")


def test_other_options_for_an_existing_cluster_are_refused(running):
    fails(TOOL, "up", "--data", running.path, "--storage", "3", "--background")


def test_a_port_in_use_is_named_and_leaves_no_directory(running, tmp_path):
    fails(TOOL, "up", "--data", tmp_path / "data", "--port", running.port(), "--background", saying=running.port())
    assert not os.listdir(tmp_path)


def test_too_much_memory_is_refused_and_leaves_no_directory(tmp_path):
    fails(TOOL, "up", "--data", tmp_path / "data", "--port", "0", "--memory", "9T", saying="--memory is 9216.0 GiB")
    assert not os.listdir(tmp_path)


def test_a_malformed_size_is_explained(tmp_path):
    fails(TOOL, "up", "--data", tmp_path / "data", "--memory", "2GHz", saying='at least 128M, not "2GHz".*suffix K, M, G or T')


def test_a_directory_below_a_file_is_refused(tmp_path):
    (tmp_path / "file").write_text("kept")
    fails(TOOL, "up", "--data", tmp_path / "file" / "data", "--port", "0", saying="cannot create the directory")


def test_an_unwritable_place_is_refused():
    fails(TOOL, "up", "--data", "/proc/tessera", "--port", "0", saying="cannot (create|write)")


def test_a_start_on_a_full_disk_leaves_no_directory(tmp_path):
    fails(*WITH_FULL_DISK, TOOL, "up", "--data", tmp_path / "data", "--port", "0", "--background", saying="exited before it was ready")
    assert not os.listdir(tmp_path)


def test_a_full_disk_is_not_reported_as_missing_permissions(tmp_path):
    fails(*WITH_FULL_DISK, f"{TOOL}-stored", "--data", tmp_path / "data", "--meta", "unix:none",
          "--secret-file", tmp_path / "secret", saying="peer.sock.alive: File too large")


def test_a_failed_start_keeps_an_existing_directory_empty(tmp_path):
    fails(*WITH_FULL_DISK, TOOL, "up", "--data", tmp_path, "--port", "0", saying="exited before it was ready")
    assert not os.listdir(tmp_path)


def test_the_remains_of_another_cluster_are_not_touched(tmp_path):
    (tmp_path / "store1").mkdir()
    (tmp_path / "store1" / "log-0").write_text("kept")
    fails(TOOL, "up", "--data", tmp_path, "--port", "0", saying="store1 exists")
    assert os.listdir(tmp_path) == ["store1"] and (tmp_path / "store1" / "log-0").read_text() == "kept"


def test_down_ends_all_processes_and_up_starts_from_the_data(running):
    assert running.processes()
    running.tool("down")
    assert not running.processes()
    running.tool("down")
    running.tool("up", "--background")
    assert running.serves_clients()


@pytest.mark.parametrize("lost", ["store1", "store2"])
def test_after_down_any_one_replica_may_be_lost(running, lost):
    sql(running.port(), "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3), (4)")
    assert wait_until(lambda: len(running.node(lost)["in_sync"]) == 2)
    running.tool("down")
    shutil.rmtree(running.path / lost)
    running.tool("up", "--background")
    assert sql(running.port(), "SELECT SUM(id) FROM d.t") == "10"


def test_an_interrupted_up_keeps_all_replicas_in_sync(running):
    """The SQL daemon is paused before it is ready, so that `up` still waits when the replicas are in sync."""
    sql(running.port(), "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3), (4)")

    def all_are_in_sync():
        nodes = json.loads(attempt(TOOL, "status", "--json", "--data", running.path).stdout)["nodes"]
        return sum(len(node.get("in_sync", ())) for node in nodes if node["state"] == "serving") == 4

    @contextlib.contextmanager
    def interrupted(*arguments):
        with subprocess.Popen([TOOL, *arguments, "--data", running.path], stdout=subprocess.DEVNULL) as command:
            try:
                yield
            finally:
                command.terminate()

    def interrupt_up():
        """Returns whether the controller's last decision about each shard has both replicas in sync."""
        running.tool("up", "--background")
        assert wait_until(all_are_in_sync)
        running.tool("down")
        with interrupted("start", "sql1"):
            assert wait_until(lambda: attempt(TOOL, "pid", "sql1", "--data", running.path).returncode == 0)
            pause_and_wait([int(running.tool("pid", "sql1"))])
            with interrupted("up", "--background"):
                assert wait_until(all_are_in_sync)
                since_start = LogMark(running.path, "meta1")  # During a start, the controller may notice the exit of an earlier process.
        log = (running.path / "meta1/tessera.log").read_text()
        assert not re.search(r"store\d is declared dead: its process has exited", since_start.text())
        assert not running.processes()
        return all(len(nodes.split()) == 2 for nodes in dict(re.findall(r"shard (\d+), term .*in sync:(.*)", log)).values())

    # On a busy machine a slow backup can leave the in-sync set just before the interruption, so there are several tries.
    assert any(interrupt_up() for _ in range(4))
    shutil.rmtree(running.path / "store1")
    running.tool("up", "--background")
    assert sql(running.port(), "SELECT SUM(id) FROM d.t") == "10"


def test_an_unusable_tls_key_is_named_in_the_log(running):
    running.tool("stop", "sql1")
    (running.path / "tls/server-key.pem").write_text("junk")
    running.tool("start", "sql1")
    assert "are not a readable certificate" in (running.path / "sql1/tessera.log").read_text()


def test_up_starts_after_all_daemons_were_killed(running):
    kill_and_wait([int(running.tool("pid", node)) for node in NODES])
    running.tool("up", "--background")
    assert running.serves_clients()


@pytest.mark.alone
def test_an_embedded_server_is_one_daemon_that_serves_within_a_second(tmp_path_factory, timing):
    embedded = Directory(tmp_path_factory.mktemp("embedded") / "data", "--embedded")
    try:
        timing.expect("an embedded server starts", 1, [embedded.start_span])
        assert sum(f"data={embedded.path}/" in line for line in embedded.processes()) == 1
        assert embedded.serves_clients()
    finally:
        embedded.tool("down")


def test_a_new_daemon_stops_cleanly_while_it_generates_its_keys(tmp_path_factory):
    for _ in range(10):
        command = [f"{TOOL}-sqld", "--embedded", "--data", tmp_path_factory.mktemp("new"), "--port", "0"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as daemon:
            assert any("ready to serve" in line for line in daemon.stderr)
            daemon.terminate()
            said = daemon.stderr.read()
        assert daemon.returncode == 0, said


def test_the_help_groups_the_commands_and_hides_the_internal_ones():
    groups = [re.findall(r"^  (\S+)", part, re.MULTILINE) for part in succeeds(TOOL, "--help").split("\n\n")]
    assert 0 < max(map(len, groups)) <= 8
    for command in sum(groups, []):
        assert command not in ("supervise", "etcd-member", "archiver", "console")
        succeeds(TOOL, command, "--help", saying=f"tessera {command}")


@pytest.mark.parametrize("command", "up plan down status sql logs restart start stop kill pause resume pid supervise reset-root recover demo top console".split())
def test_command_has_a_help_text(command):
    succeeds(TOOL, command, "--help", saying=f"tessera {command}")
