"""Tests what all programs have in common: --version, --help, the log format, and installation."""
import datetime
import json
import os
import pathlib
import re
import subprocess

import pytest

from commands import attempt, fails, sql, succeeds
from live import BUILD, ROOT, TOOL, Cluster, wait_until

VERSION = re.search(r'TESSERA_VERSION "(.*)"', pathlib.Path(ROOT, "base/version.h").read_text())[1]
SOURCE = r" \((built from a working tree|commit [0-9a-f]{12})\)"
INSTALLED = ["tessera", "tessera-bench", "tessera-metad", "tessera-spatial", "tessera-sqld", "tessera-stored",
             "tessera-streamd"]
PROGRAMS = [*(f"{BUILD}/bin/{name}" for name in INSTALLED), f"{BUILD}/bin/tessera-sim",
            f"{BUILD}/bin/bench_canned", f"{BUILD}/bin/bench_replay",
            *(f"{ROOT}/{name}" for name in ("quickstart", "bench/chart", "bench/compare", "bench/costs", "bench/large", "bench/mixed",
                                            "bench/growth", "bench/mixed_chart", "bench/redis", "bench/scaling", "bench/sysbench"))]
LOG_LINE = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (INFO|WARNING|ERROR|FATAL) ([\w-]+): (.+)")


@pytest.fixture(scope="module")
def cluster():
    """A cluster whose local time is far from UTC."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "SBT-11")  # A POSIX time zone that is 11 hours east of UTC.
        with Cluster("--memory", "512M") as running:
            yield running


def parse_log(text):
    """Returns the time, level, name and message of each line."""
    lines = [LOG_LINE.fullmatch(line) for line in text.splitlines()]
    assert all(lines), text
    return [line.groups() for line in lines]


def log_of(cluster, node):
    lines = parse_log(pathlib.Path(cluster.data, node, "tessera.log").read_text())
    assert lines
    return lines


def has_logged(log, level, name, text):
    return any(line[1:3] == (level, name) and text in line[3] for line in parse_log(log.text()))


@pytest.mark.parametrize("program", PROGRAMS, ids=os.path.basename)
def test_version_and_help(program):
    source = SOURCE if os.path.basename(program) in INSTALLED else ""
    assert re.fullmatch(f"{os.path.basename(program)} {VERSION}{source}\n", succeeds(program, "--version"))
    assert succeeds(program, "-h", saying=os.path.basename(program)) == succeeds(program, "--help")


@pytest.mark.parametrize("path, pattern", [
    ("debian/changelog", r"\Atessera \((.*?)\)"), ("etc/helm/tessera/Chart.yaml", r"(?m)^(?:appV|v)ersion: (.*)"),
    ("etc/container/compose.yaml", r"tessera:([\d.]+)"),
    *((page, r"tessera[-:_](\d+\.\d+\.\d+)") for page in ("docs/start.md", "docs/operating/containers.md",
                                                         "docs/operating/deployment.md", "docs/operating/debian-package.md"))])
def test_the_packaging_names_this_version(path, pattern):
    assert set(re.findall(pattern, pathlib.Path(ROOT, path).read_text())) == {VERSION}


def test_clients_see_the_version_after_that_of_mysql(cluster):
    assert cluster.mysql("SELECT VERSION(), @@version", "-N").split() == [f"8.4.3-tessera-{VERSION}"] * 2


def test_a_command_accepts_version_and_short_help():
    assert succeeds(TOOL, "status", "--version") == succeeds(TOOL, "--version")
    assert max(map(len, succeeds(TOOL, "up", "-h", saying="--durability").splitlines())) <= 100


@pytest.mark.parametrize("node, program", [("meta1", "metad"), ("store1", "stored"), ("sql1", "sqld")])
def test_a_daemon_logs_its_version_first_and_the_time_in_utc(cluster, node, program):
    time, level, _, message = next(line for line in log_of(cluster, node) if line[2] == node)
    assert level == "INFO" and message.startswith(f"tessera-{program} {VERSION} is starting")
    logged = datetime.datetime.strptime(time, "%Y-%m-%dT%H:%M:%S.%f%z")
    assert abs(datetime.datetime.now(datetime.timezone.utc) - logged) < datetime.timedelta(hours=1)


def test_a_crash_is_a_warning_of_the_supervisor_and_of_the_controller(cluster):
    own, controllers = cluster.log_mark("store2"), cluster.log_mark("meta1")
    cluster.crash("store2")
    assert wait_until(lambda: has_logged(own, "WARNING", "store2-supervisor", "killed by signal 9"))
    assert wait_until(lambda: has_logged(controllers, "WARNING", "meta1", "store2 is declared dead"))
    assert wait_until(lambda: all(node["state"] == "serving" for node in cluster.status()))


def test_a_daemon_that_is_refused_logs_the_cause_and_the_remedy(cluster, tmp_path):
    run = attempt(f"{TOOL}-stored", "--data", tmp_path / "data", "--name", "extra", "--node", "199",
                  "--meta", f"unix:{cluster.data}/meta1/peer.sock", "--secret-file", f"{cluster.data}/secret")
    _, level, name, message = parse_log(run.stdout)[-1]
    assert (run.returncode, level, name) == (7, "FATAL", "extra")
    assert "refuses to register" in message and "Check that --node" in message


def test_a_missing_option_is_not_blamed_on_a_system_call():
    assert parse_log(attempt(f"{TOOL}-metad").stdout)[0][1:] == ("FATAL", "tessera-metad", "--data DIR is required. See --help.")


def test_a_name_cannot_forge_a_log_line():
    assert len(parse_log(attempt(TOOL, "one\nFATAL two").stdout)) == 1


def test_status_is_valid_json_whatever_the_path_contains(tmp_path_factory):
    data = tmp_path_factory.mktemp("json") / 'a"b\\c\td'
    succeeds(TOOL, "up", "--background", "--embedded", "--port", "0", "--data", data)
    try:
        status = json.loads(attempt(TOOL, "status", "--json", "--data", data).stdout)
        assert status["data"] == str(data) and status["nodes"][0]["detail"]["state"] == "serving"
    finally:
        succeeds(TOOL, "down", "--data", data)


def test_an_installed_tessera_starts_the_installed_daemons(tmp_path_factory):
    root, data = tmp_path_factory.mktemp("root"), tmp_path_factory.mktemp("installed") / "data"
    succeeds("meson", "install", "-C", BUILD, "--no-rebuild", env={**os.environ, "DESTDIR": str(root)})
    tool = next(root.glob("**/bin/tessera"))
    assert sorted(os.listdir(tool.parent)) == INSTALLED
    for name in ("docs/start.md", "etc/tessera.cnf", "examples/payments/demo.py"):
        assert (tool.parent.parent / "share/doc/tessera" / name).is_file()
    succeeds(tool, "up", "--background", "--port", "0", "--memory", "512M", "--storage", "2", "--sql", "1", "--data", data)
    try:
        status = json.loads(attempt(tool, "status", "--json", "--data", data).stdout)
        assert {pathlib.Path(f"/proc/{node['pid']}/exe").resolve().parent for node in status["nodes"]} == {tool.parent}
        assert sql(status["clients"].rsplit(":", 1)[1], "SELECT 1") == "1"
    finally:
        succeeds(tool, "down", "--data", data)


@pytest.mark.parametrize("daemon", ["metad", "stored", "sqld"])
def test_each_option_of_the_example_configuration_is_accepted(daemon, tmp_path):
    example = pathlib.Path(ROOT, "etc/tessera.cnf").read_text()
    (tmp_path / "all.cnf").write_text(re.sub(r"^# (?=[a-z-]+ = )", "", example, flags=re.MULTILINE))
    succeeds(f"{TOOL}-{daemon}", f"--defaults-file={tmp_path}/all.cnf", "--version")
    (tmp_path / "wrong.cnf").write_text(example + "[tessera]\nno-such = 1\n")
    fails(f"{TOOL}-{daemon}", f"--defaults-file={tmp_path}/wrong.cnf", "--version", saying="unknown option no-such")


def test_memory_that_a_storage_daemon_cannot_address_is_reported(tmp_path):
    """The daemon only reserves address space, so the machine does not need that much memory."""
    command = [f"{BUILD}/bin/tessera-sqld", "--embedded", "--data", tmp_path, "--memory", "70G", "--port", "0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as daemon:
        first = next((line for line in daemon.stdout if "stays unused" in line or "ready to serve" in line), "")
        daemon.kill()
    assert "WARNING" in first
