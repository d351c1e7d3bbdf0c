"""Runs tests that have a verdict: those of `./runtests`, `--all` and `--release`.

A failed file of live tests is repeated once, alone, unless its output shows a fault of the product (triage.may_repeat).
If the file then passes, it is flaky. The run passes, prints FLAKY, and keeps the log of the failure.
"""
import dataclasses
import shutil
import time

import report
import scheduler
import triage
from scheduler import Queue

REPEATS_MAX = 10  # More failures than these have a common cause, and repeating them one by one would take too long.


def run(jobs, slots, log_directory, on_result):
    """Returns the last result of each job that has ended. Calls `on_result` with each result, also with one that a repeat replaces."""
    results, progress = {}, report.Progress(len(jobs))

    def run_round(chosen, kept_logs):
        """Returns whether the round was not stopped."""
        outcomes = scheduler.Run(chosen, slots, log_directory)
        for outcome in (outcome for outcome in outcomes if not outcome.was_stopped):
            result = report.result_of(outcome)._replace(earlier_log=kept_logs.get(outcome.job.name))
            if result.earlier_log and report.verdict_of(result) == "skipped":  # A repeat that has not passed excuses nothing.
                result = results[result.job.name]._replace(log=result.earlier_log)
            results[result.job.name] = result
            progress.print(result, len(results))
            on_result(result)
        return not outcomes.was_stopped

    print(f"== running {len(jobs)} entries. Their output goes to {log_directory}/.")
    was_completed = run_round(jobs, {})
    doubtful = [result for result in results.values() if result.counts.failed and triage.may_repeat(result.job, report.output_of(result))]
    if was_completed and 0 < len(doubtful) <= REPEATS_MAX:
        print("== repeating the failed files of live tests, each alone")
        run_round([dataclasses.replace(result.job, queue=Queue.ALONE, needs=()) for result in doubtful],
                  {result.job.name: keep_log(result, log_directory / "repeated") for result in doubtful})
    return list(results.values())


def keep_log(result, directory):
    """Returns a copy of the log that no later run overwrites."""
    directory.mkdir(parents=True, exist_ok=True)
    return shutil.copyfile(result.log, directory / f"{result.log.stem}.{time.strftime('%Y%m%dT%H%M%S')}.log")
