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
# pytest prints a failed statement after four spaces, and its message after "E". A long test begins a failure with "FAIL".
MESSAGE_LINE, STATEMENT_LINE = re.compile(r"E |FAIL"), re.compile(r"    \S")
WRONG_DATA = re.compile(r"\b(wrong sum|balances|phantom|acknowledged|aborted transfer|(is|are|was|were|has|have) lost)\b")
CHECKS_DATA = re.compile(r"(?<![a-z])(sums?|totals?|balances?|checksums?|count\(\*\)|ledger\.verify|differs?|differences?|twice"
                         r"|lost(?! connection))(?![a-z])", re.IGNORECASE)
# Nearly every assertion of these live tests guards the data or an account.
NEVER_REPEATED = ("security/", "failures/durability", "hosts/power", "transactions/bank")


def of_output(output):
    """Returns the distinct findings that the output states, and the first line of each other class that it shows."""
    lines = output.splitlines()
    stated = [Finding(*found.groups()) for found in map(STATED.search, lines) if found]
    shown = {"crash": filter(CRASH.search, lines), "hang": filter(HANG.search, lines),
             "wrong data": filter(WRONG_DATA.search, filter(MESSAGE_LINE.match, lines))}
    missing = (name for name in shown if all(finding.class_name != name for finding in stated))
    return [*dict.fromkeys(stated), *(Finding(name, line.strip()) for name in missing if (line := next(shown[name], None)))]


def of_failure(output):
    """Like of_output, but a failure always has a finding."""
    lines = output.strip().splitlines() or ["The test has printed nothing."]
    return of_output(output) or [Finding(UNCLASSIFIED, next(filter(MESSAGE_LINE.match, lines), lines[-1]))]


def suggests_fault(job, output):
    """Returns whether a failure may be a rare fault of the product, which a second run would hide.
    A timeout does not suggest one, because a busy machine can cause it."""
    failure = [line for line in output.splitlines() if MESSAGE_LINE.match(line) or STATEMENT_LINE.match(line)]
    return (any(name in job.name for name in NEVER_REPEATED) or " FATAL " in output or any(map(CHECKS_DATA.search, failure))
            or any(finding.class_name != "hang" for finding in of_output(output)))


def may_repeat(job, output):
    return job.kind == "live" and "pytest" in job.command and not suggests_fault(job, output)
