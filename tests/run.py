"""Carries out a command of ./runtests, which has installed the packages and configured the build directories."""
import argparse
import os
import sys

import builds
import gate
import patterns
import release
import report
import search
from builds import Build
from journal import Journal


def core_jobs(main):
    return [main.compile_job(), *main.jobs(without=("extended", "search", "sanitized", "long"))]


def ci_jobs(main):
    """The simulator comes last, because its many short jobs keep all processors busy until the end."""
    asan, tsan = Build("build-asan"), Build("build-tsan")
    sanitized = asan.select("unit", "sanitized", without=("extended",))
    jobs = [main.compile_job(), *main.jobs(without=("search", "sanitized", "long")),
            asan.compile_job("product", *asan.files_of(sanitized)),
            tsan.compile_job(*tsan.files_of(tsan.select("threads"))),
            *map(asan.job, sanitized), *tsan.jobs("threads")]
    return sorted(jobs, key=lambda job: job.kind == "simulator")


def with_builds(jobs, texts):
    """Returns the tests that match, and the builds that they need."""
    tests = patterns.matching([job for job in jobs if job.kind != "build"], texts)
    wanted = {"build", *(name for job in tests for name in (job.name, *job.needs))}
    return [job for job in jobs if job.name in wanted]


def run_tests(main, jobs):
    times = main.path / "test-results.jsonl"
    times.unlink(missing_ok=True)
    journal = Journal(times)
    results = gate.run(jobs, builds.slots(), main.path / "test-logs", lambda result: journal.add(result, report.verdict_of(result)))
    return report.print_summary(results, len(jobs) - len(results))


def run(options):
    main, texts = Build("build"), options.patterns
    if options.command == "release":
        return release.run(main, texts)
    if options.command == "status":
        return release.status(main)
    if options.command == "search":
        return search.run(main, options.minutes, texts)
    if options.command == "all":
        return run_tests(main, with_builds(ci_jobs(main), texts))
    return run_tests(main, patterns.find_jobs(main, texts) if texts else core_jobs(main))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=("core", "all", "release", "status", "search"))
    parser.add_argument("minutes", type=int, help="of a search")
    parser.add_argument("patterns", nargs="*", type=lambda text: text.removeprefix("./"))
    # A filter in the first would let whole files count as passed. The second would switch off the promised times.
    for variable in ("PYTEST_ADDOPTS", "TESSERA_TEST_TIMES"):
        os.environ.pop(variable, None)
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(0 if run(parser.parse_args()) else 1)
