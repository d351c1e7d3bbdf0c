"""`./runtests --release`: builds the files of a release, and tests the programs that are in them.

Every entry has fixed seeds and judges no time, so that the verdict repeats. The linters, the unit tests and the simulator are
left out, because CI runs them on every commit.

    build-release/programs/       the released programs, which etc/build/release compiles once for each state of the product
    build-release/COMMIT/         the packages, the tarball and the image
    build-release/build/          links to these programs and to the rest of build/, so that a test can use it as its BUILD
    build-release/fixtures/       the data directories and backups that these programs have written
    build-release/results.jsonl   each result, under the digest of the files on which it depends (trees.py)
"""
import collections
import dataclasses
import hashlib
import os
import pathlib
import shutil
import sys

import builds
import gate
import patterns
import report
import trees
import triage
from builds import ROOT
from journal import Journal
from scheduler import Job, Queue

DIRECTORY = ROOT / "build-release"
PROGRAMS, MIRROR = DIRECTORY / "programs", DIRECTORY / "build"
FAULT = "FAULT"  # The verdict of a failure that may be a rare fault of the product. Continuing the run must not replace it.
# These variables would change what the tests do, without a trace in their results.
REMOVED_VARIABLES = ("TESSERA_", "MYSQL_PORT", "RECORD", "SERVERS")
COLD_ROWS = {"TESSERA_TEST_EVICTION": "always"}
# `parts` are the parts of the tree (trees.py) on which the result depends, apart from the test's own files.
Entry = collections.namedtuple("Entry", "job parts")


def files_directory():
    return DIRECTORY / trees.git("rev-parse", "--short=12", "HEAD").strip()


def parts_of(suites):
    if "storage-core" in suites:
        return (trees.STORAGE_CORE,)
    return (trees.PRODUCT, trees.SHIPPED, trees.TEST_LIBRARY, *([trees.PACKAGING] if "installs" in suites else []))


def entries_of(main, test):
    job, suites = main.job(test), test["suite"]
    job = builds.variant(job, "", BUILD=str(MIRROR), RELEASE=str(files_directory()), **builds.UNJUDGED_TIMES)
    job = dataclasses.replace(job, needs=())
    if job.kind == "long":
        job = dataclasses.replace(job, queue=Queue.LIVE, slot_count=2 if "heavy" in suites else 1)
    variants = [job]
    if "cold" in suites:
        variants.append(builds.variant(job, " (cold rows)", **COLD_ROWS))
    if "spills" in suites:
        variants.append(builds.variant(job, " (spills)", TESSERA_TEST_SPILLS="1", **COLD_ROWS))
    return [Entry(each, parts_of(suites)) for each in variants]


def entries(main):
    """The long tests come first, because the run would otherwise end by waiting for them."""
    tests = [*main.select("release"), *main.select("sql-suite", "live", without=("search", "sanitized", "needs-asan", "unreleased"))]
    return [entry for test in tests for entry in entries_of(main, test)]


def digests(chosen):
    """Returns the digest of each entry by its name. It also covers the command and the variant, but no path of this machine.
    With the product, it covers the programs too, because compiling the same sources again gives other code."""
    shared = {parts: trees.digest([*trees.files(*parts), *(PROGRAMS.glob("*/*") if trees.PRODUCT in parts else [])])
              for parts in {entry.parts for entry in chosen}}

    def digest(job, parts):
        scripts = [pathlib.Path(os.path.normpath(word)) for word in job.command if word.startswith(str(ROOT)) and word.endswith((".py", ".sh"))]
        variables = sorted(item for item in job.environment.items() if item[0].startswith("TESSERA_"))
        text = repr((shared[parts], trees.digest(trees.own_files(scripts)), job.command[1:], variables)).replace(str(ROOT), "")
        return hashlib.sha256(text.encode()).hexdigest()[:16]

    return {entry.job.name: digest(*entry) for entry in chosen}


def states(chosen, journal):
    """Returns the state of each entry by its name: its verdict on this tree, "void" or "not run"."""
    current = digests(chosen)
    return {job.name: journal.latest(job, current[job.name]).get("verdict") or ("void" if journal.latest(job) else "not run") for job, _ in chosen}


def print_states(chosen, journal):
    """Prints a line for each long test, and one for all other entries of a kind and a variant. Returns whether all have passed."""
    state_of, parts = states(chosen, journal), collections.defaultdict(collections.Counter)
    for job, _ in chosen:
        parts[job.name if job.kind == "long" else job.kind + "".join(job.name.partition(" (")[1:])][state_of[job.name]] += 1
    print("The results of --release for this tree. A result is void if a file on which it depends has changed.")
    for part, counts in sorted(parts.items()):
        print(f"   {part:<42}", ", ".join(f"{count} {state}" for state, count in counts.items()))
    for name, state in state_of.items():
        if state in ("flaky", "FAILED", "skipped"):
            print(f"   {state.upper()}: {name}")
        elif state == FAULT:
            print(f"   FAILED: {name}. Its log is in {DIRECTORY}/failures/. If that shows no fault, name the entry to run it again.")
    passed_count = sum(state in report.PASSING_VERDICTS for state in state_of.values())
    print(f"{passed_count} of {len(chosen)} entries have passed.")
    return passed_count == len(chosen)


def link_mirror(main):
    installed = {pathlib.Path(path) for path in main.introspect("installed") if path.startswith(str(main.path))}
    built = {pathlib.Path(path) for target in main.targets.values() for path in target["filename"]}
    shutil.rmtree(MIRROR, ignore_errors=True)
    (MIRROR / "bin").mkdir(parents=True)
    for path in main.path.iterdir():
        if path.name != "bin":
            (MIRROR / path.name).symlink_to(PROGRAMS / "client" if path.name == "client" else path)
    for path in built:
        if path.parent == main.path / "bin":
            (MIRROR / "bin" / path.name).symlink_to(PROGRAMS / "bin" / path.name if path in installed else path)


def build(main):
    """Returns the results. The files of a commit are assembled again if the kept programs were compiled for another one since."""
    files = files_directory()
    if files.exists() and not (PROGRAMS.exists() and PROGRAMS.stat().st_mtime <= files.stat().st_mtime):
        shutil.rmtree(files)
    jobs = [main.compile_job(*main.files_of(main.select("live", "long")), "tests/unit/server/test_driver_config_store"),
            Job("release files", "build", ["true"] if files.exists() else [str(ROOT / "etc/build/release")], str(ROOT), needs=("build",))]
    results = gate.run(jobs, builds.slots(), main.path / "test-logs", lambda _: None)
    if len(results) < len(jobs) or any(result.counts.failed for result in results):
        report.print_summary(results, len(jobs) - len(results))
        sys.exit(1)
    link_mirror(main)
    return results


def verdict_of(result, earlier_verdicts):
    """Every test of an entry must have run. An entry that has failed on the same files before is flaky."""
    if result.counts.failed:
        gate.keep_log(result, DIRECTORY / "failures")
        return FAULT if triage.suggests_fault(result.job, report.output_of(result)) else "FAILED"
    if result.counts.skipped:
        return "skipped"
    return "flaky" if earlier_verdicts & {FAULT, "FAILED"} else "passed"


def status(main):
    print_states(entries(main), Journal(DIRECTORY / "results.jsonl"))
    return True


def run(main, texts):
    """Runs the entries that have no result for this tree, or that were skipped or have failed without a sign of a fault.
    With patterns, it runs the matching entries in any case."""
    if changed := trees.uncommitted(trees.PRODUCT, trees.SHIPPED, trees.PACKAGING):
        sys.exit(f"A release is built from the last commit, so commit these files first: {' '.join(changed)}")
    for name in [name for name in os.environ if name.startswith(REMOVED_VARIABLES)]:
        del os.environ[name]
    entry_of, files = {entry.job.name: entry for entry in entries(main)}, files_directory()
    every, journal = [*entry_of.values()], Journal(DIRECTORY / "results.jsonl")
    jobs, built = patterns.matching([job for job, _ in every], texts), build(main)
    state_of, before = states(every, journal), digests(every)
    jobs = [job for job in jobs if texts or state_of[job.name] not in (*report.PASSING_VERDICTS, FAULT)]

    def record(result):
        """A result for files that were edited meanwhile belongs to neither state of the tree."""
        name = result.job.name
        if digests([entry_of[name]])[name] == before[name]:
            journal.add(result, verdict_of(result, journal.verdicts(result.job, before[name])), before[name])

    results = gate.run(jobs, builds.slots(), main.path / "test-logs", record)
    is_complete = print_states(every, journal)
    if is_complete:
        print(f"The files in {files} may be released.")
    elif not texts:
        print("INCOMPLETE: a release needs every entry to pass on this tree, without a skipped test.")
    has_passed = report.print_summary([*built, *results], len(jobs) - len(results), may_be_empty=not jobs)
    return has_passed and (is_complete or bool(texts))
