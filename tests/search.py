"""`./runtests --search MINUTES`: looks for new faults with new seeds. It reports findings, and has no verdict.

The simulator gets half of the processors for the whole time. On the other half, the long tests, the libFuzzer programs and the
slow live tests take turns. The entry with the oldest result goes first, so that short searches together reach every entry.
Those results and the fuzzers' corpus are kept in the user's cache, because a nightly search starts from a new clone.
"""
import dataclasses
import os
import pathlib
import random
import re
import time

import builds
import gate
import patterns
import report
import scheduler
import triage
from builds import PROCESSOR_COUNT, ROOT
from triage import Finding
from journal import Journal
from scheduler import Job, Queue

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "tessera")
# An entry that generates cases gets a thirtieth of the search. Shorter turns would mostly start daemons.
TURNS_PER_SEARCH, TURN_SECONDS_MIN = 30, 20
LONGEST_TIMEOUT_SECONDS = 7200  # Only the tests with the flag `longest` in tests/long/meson.build have it.
HANG_SECONDS_MIN = 900  # Many long tests have a fixed amount of work, which may outlast a short search.
SIMULATOR = "simulator/new seeds"
TEXT_CHARACTERS_MAX, FINDINGS_PER_ENTRY_MAX = 300, 20


def with_new_seed(job, suffix, *arguments):
    return dataclasses.replace(builds.variant(job, suffix, *arguments, PYTEST_ADDOPTS=f"--seed={random.randrange(1 << 30)}"), has_new_seed=True)


def slow_jobs(main):
    """Yields a job for each file that has tests with @pytest.mark.slow, which the ordinary run of the file leaves out."""
    files = {path: job for job in main.jobs("live", without=("sanitized",)) for path in job.command if path.endswith(".py")}
    for path, job in files.items():
        if "mark.slow" in pathlib.Path(path).read_text(encoding="utf8"):
            whole = dataclasses.replace(job, name=job.name.removesuffix("/alone"), command=job.command[:job.command.index(path) + 1])
            yield with_new_seed(whole, "/slow", "--slow")


def long_jobs(main, seconds):
    """Many long tests also have a fixed amount of work, for which their timeouts leave room."""
    for test in main.select("long", without=("release",)):
        job = builds.variant(main.job(test), "", str(seconds))
        yield dataclasses.replace(job, timeout_seconds=job.timeout_seconds + seconds, has_new_seed="generated" in test["suite"])


def clang_jobs(clang, seconds):
    for job in clang.jobs("fuzz"):
        job = builds.variant(job, "", str(seconds), str(CACHE / "corpus"))
        yield dataclasses.replace(job, timeout_seconds=job.timeout_seconds + seconds, has_new_seed=True)
    yield Job("unit (clang)", "unit", ["meson", "test", "--print-errorlogs", "--num-processes", "1", "--suite", "unit"], str(clang.path),
              needs=(clang.name,))


def in_turn(jobs, journal):
    """Orders the jobs by the age of their results. Of those without one, the generators of statements come first, because they find
    most, and the longest tests come last, because one of them can fill a search. Chance decides the rest."""
    def place(job):
        return (journal.latest(job).get("ended", 0), job.timeout_seconds >= LONGEST_TIMEOUT_SECONDS, job.kind != "long" or not job.has_new_seed,
                not job.has_new_seed, len(job.needs))

    return sorted(random.sample(jobs, len(jobs)), key=place)


def plan(main, seconds, texts, journal):
    """Returns the builds that precede the search, and its jobs. The simulator has one queue, and the other jobs share the second.
    A build with sanitizers precedes the search if the first turns need it. Otherwise it takes a turn itself, if the search gets that far."""
    asan, clang = builds.Build("build-asan"), builds.Build("build-clang")
    simulator = Job(SIMULATOR, "simulator", [str(ROOT / "tests/long/failures/simulator_sweep.sh"), str(seconds)], str(ROOT),
                    environment={"BUILD": str(main.path)}, has_new_seed=True)

    def others(turn):
        return [*long_jobs(main, turn), *clang_jobs(clang, turn), *slow_jobs(main), *main.jobs("search")]

    names = {job.name for job in patterns.matching([simulator, *others(0)], texts)}
    turn_count = min(TURNS_PER_SEARCH, len(names - {SIMULATOR}) + 1)
    turn_seconds = max(TURN_SECONDS_MIN, seconds // turn_count)
    turns = in_turn([job for job in others(turn_seconds) if job.name in names], journal)
    fuzzers = [test for test in clang.select("fuzz") if clang.job(test).name in names]
    unbuilt, jobs = {asan.name: asan.compile_job("product"), clang.name: clang.compile_job(*clang.files_of(fuzzers))}, []
    built = [main.compile_job(), *(unbuilt.pop(name) for job in turns[:seconds // turn_seconds] for name in job.needs if name in unbuilt)]
    for job in turns:
        jobs += [*(unbuilt.pop(name) for name in job.needs if name in unbuilt), builds.variant(job, "", **builds.UNJUDGED_TIMES)]
    simulator.command.append(str(max(1, PROCESSOR_COUNT // 2) if turns else PROCESSOR_COUNT))
    built_names = {job.name for job in built}
    jobs = [dataclasses.replace(job, queue=Queue.LIVE, has_low_priority=False, needs=tuple(set(job.needs) - built_names)) for job in jobs]
    return built, [simulator, *jobs] if SIMULATOR in names else jobs


def findings_of(outcome, has_passed_before):
    """A test with fixed inputs that has passed before shows a regression. Stopping a test may fail its current case,
    so only its crashes and its stated findings count then."""
    result = report.result_of(outcome)
    output = report.output_of(result)
    if outcome.was_stopped or not result.counts.failed:
        stated = {Finding(*found) for found in triage.STATED.findall(output)}
        return [finding for finding in triage.of_output(output) if finding in stated or (outcome.was_stopped and finding.class_name == "crash")]
    is_regression = has_passed_before and not outcome.job.has_new_seed
    return [finding._replace(class_name="regression") if is_regression and finding.class_name == triage.UNCLASSIFIED else finding
            for finding in triage.of_failure(output)]


def print_findings(found):
    """Takes a list of (result, findings, kept log)."""
    for result, each, log in found:
        print(f"{result.job.name}, see {log}")
        for finding in sorted(each, key=lambda finding: finding.class_name not in triage.BLOCKING_CLASSES)[:FINDINGS_PER_ENTRY_MAX]:
            print(f"   FINDING {finding.class_name}: {finding.text[:TEXT_CHARACTERS_MAX]}")
    names = [finding.class_name for _, each, _ in found for finding in each]
    print(f"{len(names)} findings: {sum(name in triage.BLOCKING_CLASSES for name in names)} block a release, {names.count('difference')} are "
          f"differences from MySQL, and {names.count(triage.UNCLASSIFIED)} need a reader to classify them")


def search(jobs, seconds, journal, log_directory):
    """Returns a list of (result, findings, kept log) for the entries that have findings."""
    found, progress = [], report.Progress(len(jobs))
    for count, outcome in enumerate(scheduler.Run(jobs, {Queue.LIVE: 1, Queue.COMPUTE: 1}, log_directory, seconds), 1):
        result, job = report.result_of(outcome), outcome.job
        each = findings_of(outcome, "passed" in journal.verdicts(job))
        # A stopped entry keeps its place, unless it needs so much time that it would hold up every search.
        is_too_long = outcome.was_stopped and outcome.wall_seconds > seconds / 2
        if is_too_long and outcome.wall_seconds > HANG_SECONDS_MIN and job.kind not in ("build", "simulator"):
            each.append(Finding(triage.UNCLASSIFIED, f"it has not ended in {outcome.wall_seconds:.0f} s, so it hangs or needs a longer search"))
        verdict = "found" if each else "stopped" if outcome.was_stopped else report.verdict_of(result)
        progress.print_line(verdict, result, count)
        if each:
            found.append((result, each, gate.keep_log(result, log_directory / "findings")))
            with open(found[-1][2], "a", encoding="utf8") as log:
                print(report.how_to_repeat(job), file=log)
        if not outcome.was_stopped or is_too_long:
            journal.add(result, verdict)
        if job.name == SIMULATOR:
            print(*re.findall(r"^\d+ seeds in .*", report.output_of(result), re.MULTILINE))
    return found


def run(main, minutes, texts):
    """Returns False only if the programs cannot be built."""
    journal, logs = Journal(CACHE / "search.jsonl"), main.path / "test-logs"
    build_jobs, jobs = plan(main, minutes * 60, texts, journal)
    built = gate.run(build_jobs, builds.slots(), logs, lambda _: None)
    if len(built) < len(build_jobs) or any(result.counts.failed for result in built):
        return False
    print(f"== searching until {time.strftime('%H:%M', time.localtime(time.time() + minutes * 60))}")
    found = search(jobs, minutes * 60, journal, logs)
    print("== findings")
    print_findings(found)
    return True
