"""Tests the scheduler, the report and the commands of ./runtests, mostly with small shell commands as jobs."""
import os
import pathlib
import subprocess
import sys

import pytest

from live import ROOT, import_from, output_of
from releases import find_last_release, git_succeeds

builds, gate, journal, release, report, scheduler, search, trees, triage = import_from(
    ".", "builds", "gate", "journal", "release", "report", "scheduler", "search", "trees", "triage")
Queue = scheduler.Queue
SLOTS = {Queue.LIVE: 2, Queue.COMPUTE: 2}


@pytest.fixture
def job(tmp_path):
    return lambda name, script, kind="live", **options: scheduler.Job(name, kind, ["sh", "-c", script], str(tmp_path), **options)


@pytest.fixture
def run(tmp_path):
    return lambda *jobs: gate.run(jobs, SLOTS, tmp_path / "logs", lambda _: None)


@pytest.mark.parametrize("script, verdict", [
    ("true", "passed"),
    ("false", "FAILED"),
    ("kill -KILL $$", "FAILED"),
    ("echo 3 passed, 0 failed; false", "FAILED"),
    ("echo 3 passed, 1 failed", "FAILED"),
    ("echo 'Tested: 0 | Passing: 0 | Failing: 0 | Crashing: 0'", "FAILED"),
    ("echo skipped: it needs root", "skipped"),
    ("echo skipped a: the run was disturbed; echo 3 passed, 0 failed", "skipped"),
    ("echo Totals: 0 passed, 0 failed, 2 skipped, 0 checks", "skipped"),
])
def test_the_status_and_the_output_decide_the_verdict(job, run, script, verdict):
    results = run(job("a", script))
    assert report.verdict_of(results[0]) == verdict
    assert report.print_summary(results, 0) == (verdict != "FAILED")


def test_a_missing_program_and_a_timeout_fail(job, run):
    results = run(scheduler.Job("missing", "unit", ["/nowhere"], "/"), job("late", "trap 'exit 0' TERM; sleep 100 & wait", timeout_seconds=0.2))
    assert report.total(results)[:2] == (0, 2)


def test_a_repeated_test_counts_once_and_fails_if_any_run_fails(job, run):
    assert report.total(run(job("a", "true"), job("a (asan)", "false"), job("b", "true"), job("b (asan)", "true"))) == (1, 1, 0, 4)


def test_the_tests_of_a_failed_build_do_not_run(job, run):
    results = run(job("a", "true", needs=("build",)), job("build", "false", kind="build"), job("b", "true"))
    assert {result.job.name for result in results} == {"build", "b"}
    assert not report.print_summary(results, 0)


def test_a_daemon_is_charged_to_its_job_and_ends_with_it(job, run, tmp_path):
    daemon = "import os, time\nwhile time.process_time() < 0.3: pass\nprint(os.getpid(), flush=True)\ntime.sleep(100)"
    [result] = run(job("a", f"setsid --fork {sys.executable} -c '{daemon}' | head -n 1 >pid"))
    assert result.cpu_seconds >= 0.3
    assert not os.path.exists(f"/proc/{int((tmp_path / 'pid').read_text())}")


def test_no_job_runs_beside_one_that_runs_alone(job, run):
    script = "mkdir busy && sleep 0.1 && rmdir busy"
    assert report.total(run(job("a", script, queue=Queue.ALONE), job("b", script), job("c", script, queue=Queue.ALONE)))[:2] == (3, 0)


def test_a_job_yields_only_to_live_tests_and_gets_more_time_for_that(job, run):
    def run_low(*others):
        return next(result.job for result in run(job("low", "true", has_low_priority=True, timeout_seconds=60), *others) if result.job.name == "low")

    beside, alone = run_low(job("live", "true", queue=Queue.LIVE)), run_low()
    assert (beside.has_low_priority, beside.timeout_seconds, alone.has_low_priority, alone.timeout_seconds) == (True, 600, False, 60)


def test_a_stopped_run_fails_and_has_no_result_for_its_running_job(job, run):
    results = run(job("a", "true"), job("b", f"kill -TERM {os.getpid()}; sleep 100", queue=Queue.ALONE))
    assert [result.job.name for result in results] == ["a"]
    assert not report.print_summary(results, 1)


def test_the_journal_survives_a_torn_line_and_keeps_the_result_of_each_digest(job, run, tmp_path):
    [result], path = run(job("a", "true")), tmp_path / "journal"
    journal.Journal(path).add(result, "passed", "one")
    path.write_text(path.read_text() + '{"name": "torn')
    journal.Journal(path).add(result, "FAILED", "two")
    assert [journal.Journal(path).latest(result.job, digest).get("verdict") for digest in ("one", "two", "three")] == ["passed", "FAILED", None]


@pytest.fixture
def failing_file(tmp_path):
    """Returns a job whose pytest file runs the statement in its first `count` runs."""
    def make(statement, name="live/cluster/a", count=1):
        (tmp_path / "test_a.py").write_text(f"import os, signal\ndef test_a():\n    with open('runs', 'a') as runs:\n        runs.write('x')\n"
                                            f"    if os.path.getsize('runs') <= {count}:\n        {statement}\n")
        return scheduler.Job(name, "live", [sys.executable, "-m", "pytest", "-q", "--tb=short", "test_a.py"], str(tmp_path), Queue.LIVE,
                             {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})

    return make


def test_a_file_that_passes_alone_is_flaky_and_keeps_its_log(failing_file, run, capsys):
    results = run(failing_file("raise OSError('Lost connection to MySQL server')"))
    assert report.print_summary(results, 0)
    assert "\nFLAKY: live/cluster/a" in capsys.readouterr().out
    assert "Lost connection" in pathlib.Path(results[0].earlier_log).read_text()


@pytest.mark.parametrize("statement, options, run_count", [
    ("assert False", {"count": 2}, 2),
    ("assert False", {"name": "live/security/a"}, 1),
    ("assert 99 == 100, 'the balances do not match'", {}, 1),
    ("assert str('SELECT SUM(n) FROM t') == 7", {}, 1),
    ("print('FINDING wrong data: two answers'); assert False", {}, 1),
    ("print('FATAL Tessera has crashed with SIGSEGV'); assert False", {}, 1),
    ("print('==7==ERROR: AddressSanitizer: heap-use-after-free'); assert False", {}, 1),
    ("os.kill(os.getpid(), signal.SIGKILL)", {}, 1),
])
def test_a_fault_of_the_product_is_never_flaky(failing_file, run, tmp_path, statement, options, run_count):
    assert not report.print_summary(run(failing_file(statement, **options)), 0)
    assert len((tmp_path / "runs").read_text()) == run_count


def test_a_skipped_repeat_excuses_no_failure(run, tmp_path):
    script = "mkdir once && exit 1; echo Totals: 0 passed, 0 failed, 1 skipped, 0 checks"
    [result] = run(scheduler.Job("a", "live", ["sh", "-c", script, "pytest"], str(tmp_path)))
    assert report.verdict_of(result) == "FAILED" and result.log.parent.name == "repeated"


def test_a_release_remembers_a_fault_and_accepts_no_skip(job, run, tmp_path, monkeypatch):
    monkeypatch.setattr(release, "DIRECTORY", tmp_path)
    results = run(job("a", "echo FAIL a row is lost; false"), job("b", "false"), job("c", "echo skipped: no etcd; echo 3 passed, 0 failed"), job("d", "true"))
    verdicts = {result.job.name: release.verdict_of(result, {"FAILED"}) for result in results}
    assert verdicts == {"a": release.FAULT, "b": "FAILED", "c": "skipped", "d": "flaky"}
    assert len([*tmp_path.glob("failures/*.log")]) == 2


def test_a_crash_fails_a_test_that_has_not_noticed_it():
    script = ("import os, signal, live\nwith live.Cluster('--embedded') as cluster:\n    pid = cluster.pid('sql1')\n"
              "    os.kill(pid, signal.SIGSEGV)\n    live.wait_until(lambda: not os.path.exists(f'/proc/{pid}'))")
    output = output_of([sys.executable, "-c", script], cwd=f"{ROOT}/tests/live/lib")
    assert [finding.class_name for finding in triage.of_output(output)] == ["crash"]
    assert report.counts_of(output, succeeded=True).failed


@pytest.fixture(scope="module")
def entries():
    if not os.path.exists(f"{ROOT}/.git"):
        pytest.skip("the digests need a clone of the repository")
    return release.entries(builds.Build("build"))


@pytest.fixture(scope="module")
def digests(entries):
    return release.digests(entries)


@pytest.fixture
def voided_by(entries, digests, monkeypatch):
    """Returns the names of the entries whose results a change of the file would void."""
    def voided(name):
        changed, real = pathlib.Path(ROOT, name), trees.file_digest
        assert changed.is_file()
        monkeypatch.setattr(trees, "file_digest", lambda path, *status: b"changed" if path == changed else real(path, *status))
        return {name for name, digest in release.digests(entries).items() if digest != digests[name]}

    return voided


@pytest.mark.parametrize("name", ["CHANGELOG.md", "docs/internals/testing.md", "storage/README.md", "tests/releases/0.9.0/replicated.tar.xz",
                                  "tests/releases/0.9.0/commit", "sim/main.c"])
def test_a_document_or_a_fixture_voids_no_result(voided_by, name):
    assert not voided_by(name)


def test_a_change_of_sql_spares_only_the_soak_and_the_upgrade(voided_by, digests):
    assert set(digests) - voided_by("sql/plan/plan.c") == {"long/release/soak", "long/release/upgrade"}


def test_a_change_of_the_storage_voids_every_result(voided_by, digests):
    assert voided_by("storage/storage.h") == set(digests)


@pytest.mark.parametrize("name, voided, spared", [
    ("tests/live/cluster/test_join.py", "live/cluster/leave", "live/cluster/status"),
    ("tests/long/hosts/soak_events.py", "long/release/soak", "long/release/upgrade"),
    ("tests/releases/mixed.txt", "long/release/upgrade", "long/release/soak"),
    ("tests/differential/mysql.known", "long/release/mysql_access", "live/sql/writes"),
    ("tests/sql/queries/window.test", "sql-suite/suite/queries (cold rows)", "long/release/soak"),
    ("etc/build/tarball/launcher", "long/release/install_tarball", "live/sql/writes"),
])
def test_a_file_of_tests_voids_the_entries_that_read_it(voided_by, name, voided, spared):
    assert voided_by(name) & {voided, spared} == {voided}


def test_the_last_release_is_in_the_history_and_has_kept_its_fixtures():
    """The file that names a release's commit voids no result, so --release would not notice a wrong one."""
    if not git_succeeds("merge-base", "--is-ancestor", pathlib.Path(ROOT, "tests/releases/0.9.0/commit").read_text().strip(), "HEAD"):
        pytest.skip("the test needs the history since the first release")
    folder, _ = find_last_release()
    assert list(folder.glob("*.tar.xz"))


def test_the_product_has_every_source_of_the_installed_programs(entries):
    product, main = trees.files(trees.PRODUCT), builds.Build("build")
    linked = [target for target in main.targets.values() if target["installed"] or target["name"].startswith("tessera_")]
    sources = {pathlib.Path(os.path.normpath(source)) for target in linked for part in target["target_sources"] for source in part.get("sources", [])}
    assert not {source for source in sources - product if not source.is_relative_to(main.path.resolve()) and "/sim/" not in str(source)}


def test_a_search_takes_the_oldest_result_first_and_classifies_its_findings(job, tmp_path):
    def search_once(*jobs):
        found = search.search(jobs, 100, history, tmp_path / "logs")
        return {result.job.name: [finding.class_name for finding in findings] for result, findings, _ in found}

    history = journal.Journal(tmp_path / "journal")
    fixed, drawn, new = job("fixed", "[ ! -e broken ]"), job("drawn", "[ ! -e broken ]", has_new_seed=True), job("new", "true")
    assert not search_once(drawn, fixed)
    assert search.in_turn([fixed, drawn, new], history) == [new, drawn, fixed]
    (tmp_path / "broken").touch()
    others = job("locks", "echo FINDING difference: other locks"), job("late", "sleep 100", timeout_seconds=0.1)
    assert search_once(fixed, drawn, *others) == {"fixed": ["regression"], "drawn": ["unclassified"], "locks": ["difference"], "late": ["hang"]}


def test_the_end_of_a_search_is_no_finding_but_keeps_those_so_far(job, tmp_path):
    jobs = [job("a", f"echo FINDING crash: seed 7; kill -TERM {os.getpid()}; sleep 100"), job("b", "sleep 100", queue=Queue.LIVE)]
    history = journal.Journal(tmp_path / "journal")
    [(_, findings, log)] = search.search(jobs, 100, history, tmp_path / "logs")
    assert findings == [("crash", "seed 7")] and "seed 7" in pathlib.Path(log).read_text()
    assert not history.records
    assert not search.search(jobs[1:], 0.1, history, tmp_path / "logs")
    assert history.latest(jobs[1])["verdict"] == "stopped"


@pytest.mark.parametrize("arguments", ["--search", "--search 0", "--release --search 5"])
def test_wrong_arguments_are_refused(arguments):
    assert subprocess.run([f"{ROOT}/runtests", *arguments.split()], capture_output=True, timeout=60).stderr.startswith(b"runtests: --")


def test_the_live_tests_can_be_listed_before_anything_is_built(tmp_path):
    """`./runtests PATTERN` needs that list to decide what to build."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--assert=plain", "tests/live"]
    output_of(command, cwd=ROOT, env={**os.environ, "BUILD": str(tmp_path)})
