"""Tests that lib/timing.py fails a broken promise, and that conftest.py lets no skip hide a failure."""
import contextlib
import os
import re
import subprocess
import sys

import pytest

from live import ROOT, Skipped
from timing import DISK, RUN_QUEUE, Span, Timing, gaps, judge

TEN_SECONDS = [("a failover", 1, Span(100, 110))]


def test_gaps_begin_at_the_start():
    assert gaps([1, 3, 7], 2) == [(2, 3), (3, 7)]


def test_a_kept_promise_passes_despite_delays():
    judge([("a failover", 1, Span(100, 101))], {RUN_QUEUE: [Span(90, 110)]})


@pytest.mark.parametrize("delays", [
    {},
    {DISK: [Span(100, 108.9)]},
    {DISK: [Span(80, 100), Span(110, 130)]},
    {DISK: [Span(101, 107), Span(102, 103)], RUN_QUEUE: [Span(102, 108)]},
    {RUN_QUEUE: [Span(80, 100)]},
], ids=["none", "too-short", "at-other-times", "simultaneous", "earlier-stall"])
def test_an_excess_beyond_the_delays_fails(delays):
    with pytest.raises(AssertionError, match="a failover: 10.00 s instead of 1 s"):
        judge(TEN_SECONDS, delays)


def test_an_explained_excess_is_skipped_with_its_causes():
    with pytest.raises(Skipped, match="disk syncs 5.00 s, run queues 4.50 s"):
        judge(TEN_SECONDS, {DISK: [Span(100, 105)], RUN_QUEUE: [Span(105, 109.5)]})


def test_only_a_recent_stall_explains_a_longer_timeout():
    for stall, outcome in ((Span(99, 99.5), Skipped), (Span(90, 90.5), AssertionError)):
        with pytest.raises(outcome):
            judge([("a failover", 1, Span(100, 102))], {RUN_QUEUE: [stall]})


def test_a_disturbed_promise_does_not_hide_a_broken_one():
    with pytest.raises(AssertionError, match="a failover"):
        judge([("a start", 1, Span(0, 20)), *TEN_SECONDS], {DISK: [Span(0, 20)]})


@pytest.mark.alone
def test_the_run_queue_delay_counts_only_for_own_processes():
    pinned = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
    work = "import time\nwhile time.process_time() < 0.1: pass\nprint(flush=True); time.sleep(60)"
    with contextlib.ExitStack() as stack:
        def start(*command, **options):
            process = stack.enter_context(subprocess.Popen([*pinned, *command], **options))
            stack.callback(process.kill)
            return process

        foreign = [start("sh", "-c", "while kill -0 $PPID; do :; done", env={}) for _ in range(10)]
        with pytest.raises(Skipped), Timing() as timing:
            worker = start(sys.executable, "-c", work, stdout=subprocess.PIPE)
            with timing.within("0.1 s of work", 0.6):
                worker.stdout.readline()
        assert (RUN_QUEUE, str(worker.pid)) in timing.monitor.counters
        assert not any((RUN_QUEUE, str(loop.pid)) in timing.monitor.counters for loop in foreign)


EXAMPLES = """
import pytest
from timing import DISK, Span

def be_late(timing, delay):
    timing.monitor.delays[DISK].append(Span(0, delay))
    timing.expect("a failover", 1, [Span(0, 2)])

@pytest.mark.alone
class TestMarked:
    def test_prompt(self, timing): timing.expect("a failover", 1, [Span(0, 1)])
    def test_late(self, timing): be_late(timing, 0)
    def test_disturbed(self, timing): be_late(timing, 2)
    def test_assertion(self, timing): be_late(timing, 2); assert False
    def test_check(self, timing, check): be_late(timing, 2); check("a claim", False)

def test_unmarked(timing): pass
"""


@pytest.mark.parametrize("options, outcomes", [
    ((), ["PASSED", "FAILED", "SKIPPED", "FAILED", "FAILED", "ERROR"]), (("--parallel",), ["ERROR"] * 6)], ids=["alone", "parallel"])
def test_the_outcomes_that_pytest_reports(tmp_path, options, outcomes):
    (tmp_path / "test_examples.py").write_text(EXAMPLES)
    run = subprocess.run([sys.executable, "-m", "pytest", "-v", "-p", "conftest", *options], cwd=tmp_path, capture_output=True, text=True,
                         env={**os.environ, "PYTHONPATH": f"{ROOT}/tests/live:{ROOT}/tests/live/lib"}, check=False)
    assert re.findall(r"::test_\w+ ([A-Z]+)", run.stdout) == outcomes, run.stdout + run.stderr
