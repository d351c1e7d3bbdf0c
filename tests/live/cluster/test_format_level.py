"""Tests that a directory or backup of another format level is refused and left untouched (E7)."""
import re
import shutil
import struct
import subprocess
from pathlib import Path

import pytest

from frames import crc32c
from live import TOOL, Cluster
from releases import FORMAT_LEVEL, LOWEST_LEVEL

EXIT_REFUSED = 7
LEVELS = [(None, "an older version"), (LOWEST_LEVEL - 1, "an older version"), (FORMAT_LEVEL + 1, "a newer version")]
COMMANDS = ["up --background", "start", "restart", "supervise sql1", "recover", "reset-root", "scale --sql 2", "upgrade",
            "upgrade --finish", "replicas 1", "binlog on", "invite", "console", "archiver", "status"]
PROGRAMS = {"meta1": "metad", "store1": "stored", "sql1": "sqld", "stream1": "streamd"}


@pytest.fixture(scope="module", params=["--embedded", "--storage 1 --replicas 1 --binlog"])
def stopped(request):
    with Cluster(*request.param.split(), "--memory", "256M") as cluster:
        cluster.tool("down")
        yield cluster


@pytest.fixture
def data(stopped, tmp_path):
    return shutil.copytree(stopped.data, tmp_path / "data", ignore=shutil.ignore_patterns("*.sock*", "reserve"))


def set_level_of_host(data, level, options=""):
    path = data / "cluster.conf"
    path.write_text(re.sub(r"format-level = .*\n", f"format-level = {level}\n" if level else "", path.read_text()) + options)


def set_level_of_daemons(data, level):
    for path in data.glob("*/format-level"):
        if level:
            path.write_text(f"{level} {path.read_text().split()[1]}\n")
        else:
            path.unlink()


def change_times(data):
    return {path: path.stat().st_ctime_ns for path in (data, *data.rglob("*"))}


def assert_refused(data, words, command, exit_code=1):
    before = change_times(data)
    run = subprocess.run([*command, "--data", data], capture_output=True, text=True, timeout=60, check=False)
    assert run.returncode == exit_code and words in run.stderr and "Nothing was changed" in run.stderr, run
    assert change_times(data) == before, command


@pytest.mark.parametrize("set_level", [set_level_of_host, set_level_of_daemons])
@pytest.mark.parametrize("level, words", LEVELS, ids=["none", "older", "newer"])
def test_commands_refuse_the_directory(data, set_level, level, words):
    set_level(data, level)
    for command in COMMANDS:
        assert_refused(data, words, [TOOL, *command.split()])


@pytest.mark.parametrize("level, words", LEVELS, ids=["none", "older", "newer"])
def test_daemons_refuse_their_directories(data, level, words):
    directories = [path.parent for path in data.glob("*/format-level")]
    assert len(directories) in (1, len(PROGRAMS))
    options = ["--embedded"] if len(directories) == 1 else ["--meta", "127.0.0.1:1", "--secret-file", data / "secret"]
    set_level_of_daemons(data, level)
    for directory in directories:
        assert_refused(directory, words, [f"{TOOL}-{PROGRAMS[directory.name]}", *options], EXIT_REFUSED)


def test_an_unknown_option_of_a_newer_level_is_no_damage(data):
    set_level_of_host(data, FORMAT_LEVEL + 1, "unheard-of = 1\n")
    assert_refused(data, "a newer version", [TOOL, "up", "--background"])


def test_other_collation_weights_are_refused(data):
    (data / "sql1/format-level").write_text(f"{FORMAT_LEVEL} 13\n")
    assert_refused(data, "version 13 of the collation weights", [TOOL, "up", "--background"])


def test_down_stops_an_older_cluster():
    with Cluster("--embedded", "--memory", "256M") as cluster:
        set_level_of_host(Path(cluster.data), None)
        set_level_of_daemons(Path(cluster.data), LOWEST_LEVEL - 1)
        assert "an older version" in cluster.tool("status", check=False)
        assert "stopping sql1" in cluster.tool("down")
        assert "is not running" in cluster.tool("pid", "sql1", check=False)


def test_an_older_backup_is_refused(tmp_path):
    with Cluster("--embedded", "--memory", "256M") as cluster:
        cluster.tool("backup", str(tmp_path))
        manifest, = tmp_path.glob("backups/*/manifest")
        stored = manifest.read_bytes()
        header = stored[:4] + bytes([LOWEST_LEVEL - 1]) + stored[5:44]
        manifest.write_bytes(header + struct.pack("<I", crc32c(header)) + stored[48:])
        assert "another format level" in cluster.tool("restore", str(tmp_path), check=False)
