"""Tests the deployments that `tessera plan` chooses, that `tessera up` follows the plan, and CPU affinity.

deployments.txt holds the expected output for machines with 1 to 256 processors. Run this file with
RECORD=1 in the environment to rewrite it.
"""
import glob
import os
import pathlib
import re
import subprocess

import pytest

from commands import attempt, fails, succeeds
from live import TOOL, Cluster, wait_until

EXPECTED = pathlib.Path(__file__).with_name("deployments.txt")
SQLD = f"{TOOL}-sqld"


def test_plans_match_the_recorded_ones():
    commands = re.findall(r"^\$ tessera (.*)$", EXPECTED.read_text(), re.MULTILINE)
    printed = "".join(f"$ tessera {command}\n" + attempt("bash", "-c", f'"$0" {command}', TOOL).stdout for command in commands)
    printed = re.sub(r"^\S+Z (?=ERROR)", "", printed, flags=re.MULTILINE)  # An error begins with the time.
    if os.environ.get("RECORD"):
        EXPECTED.write_text(printed)
    assert commands and printed == EXPECTED.read_text()


def test_up_starts_the_daemons_of_the_plan(tmp_path, check):
    plan, data = succeeds(TOOL, "plan"), tmp_path / "data"
    succeeds(TOOL, "up", "--background", "--port", "0", "--data", data)
    succeeds(TOOL, "down", "--data", data)
    for role, prefix in (("storage", "store"), ("sql", "sql")):
        planned = int(re.search(rf"^\s*{role}\s+(\d+)", plan, re.MULTILINE)[1])
        check(f"there are {planned} {role} daemons", len(list(data.glob(f"{prefix}*"))) == planned)


def test_a_given_statement_memory_outlasts_a_restart():
    with Cluster("--embedded", "--statement-memory", "3G") as cluster:
        cluster.tool("restart")
        assert f"--statement-memory={3 << 30}" in pathlib.Path(f"/proc/{cluster.pid('sql1')}/cmdline").read_text()


@pytest.fixture(scope="module")
def pinned_daemon(tmp_path_factory):
    """Yields the pid of a daemon, and the one processor that it was told to use."""
    directory, processor = tmp_path_factory.mktemp("pinned"), min(os.sched_getaffinity(0))
    command = [SQLD, "--embedded", "--data", directory / "data", "--port", "0", "--processors", str(processor)]
    with open(directory / "output", "w") as output, subprocess.Popen(command, stderr=output) as daemon:
        try:
            assert wait_until(lambda: "ready to serve" in (directory / "output").read_text(), 60)
            yield daemon.pid, processor
        finally:
            daemon.terminate()


def test_the_event_loop_is_pinned(pinned_daemon):
    pid, processor = pinned_daemon
    assert os.sched_getaffinity(pid) == {processor}


def test_other_threads_are_not_pinned(pinned_daemon):
    pid, _ = pinned_daemon
    others = {int(os.path.basename(path)) for path in glob.glob(f"/proc/{pid}/task/*")} - {pid}
    assert {frozenset(os.sched_getaffinity(thread)) for thread in others} == {frozenset(os.sched_getaffinity(0))}


def test_processors_must_be_numbers(tmp_path):
    fails(SQLD, "--embedded", "--data", tmp_path / "data", "--port", "0", "--processors", "all", saying="must be a list of numbers")
