"""Tests the scheduler, the report and the journal of ./runtests, mostly with small shell commands as jobs."""
import os
import sys

import pytest

from live import ROOT, import_from, output_of

report, scheduler = import_from(".", "report", "scheduler")
Queue = scheduler.Queue


@pytest.fixture
def job(tmp_path):
    return lambda name, script, kind="live", **options: scheduler.Job(name, kind, ["sh", "-c", script], str(tmp_path), **options)


@pytest.fixture
def run(tmp_path):
    return lambda *jobs: [*map(report.result_of, scheduler.run(jobs, {Queue.LIVE: 2, Queue.COMPUTE: 2}, tmp_path / "logs"))]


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


def test_a_stopped_run_fails_and_is_continued_only_on_the_same_commit(job, run, tmp_path):
    jobs = [job("a", "true"), job("b", "false"), job("c", f"kill -TERM {os.getpid()}; sleep 100", queue=Queue.ALONE)]
    path = tmp_path / "journal"
    results = run(*jobs)
    assert len(results) == 2
    assert not report.print_summary([result for result in results if result.job.name == "a"], 1)
    for result in results:
        report.Journal(path, "one").add(result)
    path.write_text(path.read_text() + '{"name": "torn')
    assert report.Journal(path, "one").remaining(jobs) == jobs[1:]
    assert report.Journal(path, "two").remaining(jobs) == jobs


def test_a_complete_run_is_followed_by_a_new_round_of_the_long_tests(job, run, tmp_path):
    jobs = [job("a", "true"), job("b", "true", kind="long"), job("c", "true", kind="long")]
    journal = report.Journal(tmp_path / "journal", "one")
    for result in run(*jobs):
        journal.add(result)
    assert journal.remaining(jobs) == jobs[1:]
    journal.compact()
    journal.add(*run(jobs[1]))
    assert report.Journal(tmp_path / "journal", "one").remaining(jobs) == jobs[2:]


def test_a_later_seed_does_not_hide_one_that_has_failed(job, run, tmp_path):
    journal = report.Journal(tmp_path / "journal", "one")
    for script in ("echo seed 7; false", "echo seed 8"):
        results = run(job("a", script, has_new_seed=True))
        journal.add(*results)
    [log] = journal.failures()
    assert log.read_text().startswith("seed 7")
    assert not report.print_summary(results, 0, [log])
    assert not report.Journal(tmp_path / "journal", "two").failures()


def test_the_live_tests_can_be_listed_before_anything_is_built(tmp_path):
    """`./runtests PATTERN` needs that list to decide what to build."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "--assert=plain", "tests/live"]
    output_of(command, cwd=ROOT, env={**os.environ, "BUILD": str(tmp_path)})
