"""The fixtures, options and reports that all live tests share.

The environment variable BUILD names the build directory whose programs are tested (default: build).
docs/internals/testing.md explains how to run a live test and how to add one.
"""
import collections
import os
import signal

import pytest

import live
from live import EMBEDDED, FORCES_SPILLS, Cluster, Skipped
from timing import Timing


def pytest_addoption(parser):
    parser.addoption("--seconds", type=float, help="how long each test with a random workload runs")
    parser.addoption("--seed", type=int, default=1, help="the seed of the random workloads")
    parser.addoption("--matching", action="append", metavar="TEXT", help="run only tests whose names contain the text")
    parser.addoption("--slow", action="store_true", help="run only the tests that are marked as slow")
    parser.addoption("--parallel", action="store_true", help="other tests run meanwhile, so refuse those marked as alone")


def pytest_collection_modifyitems(config, items):
    """Applies --matching. Unlike -k it takes any text, and it knows a SQL file by its path.
    A slow test runs only with --slow, or if a pattern names it."""
    def matches(item, pattern):
        is_sql_file = item.path.name == "test_suite.py"
        return pattern in f"tests/live/{item.nodeid}" or (is_sql_file and pattern in f"tests/sql/{item.callspec.id}")

    if FORCES_SPILLS:
        items[:] = [item for item in items if not item.get_closest_marker("unspilled")]
    if patterns := config.getoption("matching"):
        items[:] = [item for item in items if any(matches(item, pattern) for pattern in patterns)]
    elif not config.getoption("keyword"):
        items[:] = [item for item in items if bool(item.get_closest_marker("slow")) == config.getoption("slow")]


def pytest_configure():
    os.umask(0o022)  # Tessera refuses a data directory that its group can write.
    # Each TLS client would parse all public certificate authorities, which is most of the cost of a `mariadb` process.
    os.environ["SSL_CERT_FILE"] = os.devnull
    # meson ends a test that exceeds its timeout with SIGTERM. Treating that like Ctrl-C lets the
    # fixtures stop their daemons, which are not in the test's process group.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


@pytest.fixture(scope="module", autouse=True)
def timeouts_of_file(request):
    """The clusters that the tests of a file share follow only the file's marker, whichever test starts them."""
    live.timeout_scale = 1 if request.node.get_closest_marker("real_timeouts") else live.LONG_TIMEOUT_SCALE
    return live.timeout_scale


@pytest.fixture(autouse=True)
def timeouts_of_test(request, timeouts_of_file):
    if request.node.get_closest_marker("real_timeouts"):
        live.use_real_timeouts()
    yield
    live.timeout_scale = timeouts_of_file


@pytest.fixture(scope="module")
def cluster():
    """An embedded server that the tests of one file share. A file that needs another deployment
    defines its own fixture with this name."""
    with Cluster(*EMBEDDED) as embedded:
        yield embedded


@pytest.fixture(scope="module")
def ports(cluster):
    """The private port of each SQL daemon, for tests that must reach a particular daemon."""
    return cluster.sql_ports()


@pytest.fixture
def seconds(request):
    """The duration of a random workload: the option --seconds, or else SECONDS of the test's file."""
    return request.config.getoption("seconds") or request.module.SECONDS


@pytest.fixture
def seed(request):
    return request.config.getoption("seed")


@pytest.fixture
def check(request):
    """Returns check(claim, holds, detail), a soft assertion for long scenarios. The test goes on
    after a failed check and fails at its end, so one run shows every broken promise."""
    results = request.node.check_results = []

    def record(claim, holds, detail=""):
        results.append(None if holds else f"E   {claim}: {detail}")  # tests/triage.py reads pytest's prefix.

    return record


@pytest.fixture
def timing(request):
    """A Timing (lib/timing.py), whose promises are judged after the test's last assertion."""
    if not request.node.get_closest_marker("alone"):
        pytest.fail("A test that judges a time needs @pytest.mark.alone.", pytrace=False)
    timing = Timing()
    yield timing
    timing.monitor.stop()


def pytest_runtest_setup(item):
    if item.get_closest_marker("alone") and item.config.getoption("parallel"):
        pytest.fail("This test must run alone. Give its file the flag 'alone' in tests/live/meson.build.", pytrace=False)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item):
    """Runs after the test's function, unless that has raised an exception."""
    if "timing" in item.funcargs:
        try:
            item.funcargs["timing"].finish()
        except Skipped as reason:
            pytest.skip(f"{item.name}: {reason}")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Fails a test that has failed soft checks, and attaches the daemons' logs to each failure,
    because the data directories are deleted afterwards."""
    report = (yield).get_result()
    results = getattr(item, "check_results", []) if call.when == "call" else []
    if results:
        report.user_properties.append(("checks", len(results)))
    if failures := "\n".join(filter(None, results)):
        if not report.failed:
            report.outcome, report.longrepr = "failed", f"Failed checks:\n{failures}"
        else:
            report.sections.append(("Failed checks", failures))
    if report.failed:
        for running in Cluster.running:
            report.sections.append((f"Logs in {running.data}", running.log_tails()))


def pytest_terminal_summary(terminalreporter):
    """Prints the line that tests/report.py reads. A test that runs a file of SQL tests states their
    number in its property "tests"."""
    totals = collections.Counter()
    for outcome in ("passed", "failed", "error", "skipped"):
        for report in terminalreporter.stats.get(outcome, []):
            properties = dict(getattr(report, "user_properties", []))
            totals[outcome] += properties.get("tests", 1) if outcome == "passed" else 1
            totals["checks"] += properties.get("checks", 1) if outcome != "skipped" else 0
    terminalreporter.write_line(f"Totals: {totals['passed']} passed, {totals['failed'] + totals['error']} failed, "
                                f"{totals['skipped']} skipped, {totals['checks']} checks")
