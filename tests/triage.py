"""Classifies the failure of a test from its output.

The class decides whether a failed live file is repeated, and whether a finding of `./runtests --search` blocks a release.
A test that knows the class prints the line `FINDING CLASS: TEXT`. Crashes and wrong sums are also recognized without that line.
A doubtful line counts as a fault, because a needless look at a log costs less than a fault that passes as flaky.
"""
import collections
import re

Finding = collections.namedtuple("Finding", "class_name text")

BLOCKING_CLASSES = ("wrong data", "crash", "hang", "crossed account", "regression")
UNCLASSIFIED = "unclassified"

STATED = re.compile(rf"\bFINDING ({'|'.join((*BLOCKING_CLASSES, 'difference', UNCLASSIFIED))}): (.*)")
CRASH = re.compile(r"has crashed with SIG|broken invariant|(ERROR|WARNING|SUMMARY): (\w+Sanitizer|libFuzzer: deadly)|: runtime error: "
                   r"|Signals\.SIG(SEGV|BUS|ILL|FPE|ABRT)|Segmentation fault|killed by a signal|ended with -(4|6|7|8|11)\b|: CRASH!")
HANG = re.compile(r"has exceeded its timeout|ERROR: libFuzzer: timeout")
# pytest prints a failed statement after four spaces and its message after "E". A long test begins a failure with "FAIL".
FAILURE_LINE = re.compile(r"(E |    \S|FAIL)")
WRONG_DATA = re.compile(r"(?<![a-z])(sums?|totals?|balances?|checksums?|ledger\.verify|differs?|differences?|phantom|acknowledged"
                        r"|aborted transfer|twice|lost(?! connection))(?![a-z])", re.IGNORECASE)


def of_output(output):
    """Returns the distinct findings that the output states, and the first line of each other class that it shows."""
    lines = output.splitlines()
    stated = [Finding(*found.groups()) for found in map(STATED.search, lines) if found]
    shown = {"crash": filter(CRASH.search, lines), "hang": filter(HANG.search, lines),
             "wrong data": (line for line in lines if FAILURE_LINE.match(line) and WRONG_DATA.search(line) and not stated)}
    missing = (name for name in shown if all(finding.class_name != name for finding in stated))
    return [*dict.fromkeys(stated), *(Finding(name, line.strip()) for name in missing if (line := next(shown[name], None)))]


def of_failure(output):
    """Like of_output, but a failure always has a finding."""
    lines = output.strip().splitlines() or ["The test has printed nothing."]
    return of_output(output) or [Finding(UNCLASSIFIED, next((line for line in lines if line.startswith(("E ", "FAIL"))), lines[-1]))]


def may_repeat(job, output):
    """Returns whether a second run could show that the failure was the test's fault. A rare fault of the product passes
    a second run too, so no sign of one may be in the output. A timeout is no such sign, because a busy machine can cause it."""
    if job.kind != "live" or "pytest" not in job.command or "security/" in job.name:
        return False
    return all(finding.class_name == "hang" for finding in of_output(output))
