"""Reports what a generated test finds, and judges it against the known differences in tests/differential/mysql.known.

Each finding is a line "FINDING CLASS: TEXT", which `./runtests --search` collects. Every class except `difference` blocks a release.
"""
import pathlib

KNOWN = pathlib.Path(__file__).resolve().parents[2] / "differential" / "mysql.known"
WRONG_DATA, CRASH, HANG, CROSSED_ACCOUNT, REGRESSION, DIFFERENCE = "wrong data", "crash", "hang", "crossed account", "regression", "difference"
# Only these kinds of the class `difference` can be listed as known.
ERROR_NUMBER, LOCKS, TRANSACTION_FLAG = LISTABLE = ("error-number", "locks", "transaction-flag")
# Other rows can be listed only with this kind, which says that Tessera's are right. No test can tell that, so it reports wrong data.
MYSQL_IS_WRONG = "mysql-is-wrong"


def one_line(text):
    return " ".join(text.split())


def report(kind, text):
    """`kind` is a class, or one of LISTABLE."""
    print(f"FINDING {DIFFERENCE if kind in LISTABLE else kind}: {one_line(text)}", flush=True)


def load(path):
    """Returns the entries of a list as triples of a case, a kind and a text."""
    entries, reasons = set(), set()
    for line in path.read_text(encoding="utf-8").splitlines():
        if line.startswith("= "):
            reasons.add(line[2:].partition(":")[0])
        elif line and not line.startswith("#"):
            case, kind, reason, text = line.split(" ", 3)
            if kind not in (*LISTABLE, MYSQL_IS_WRONG) or reason not in reasons:
                raise ValueError(f"{path.name}: an entry needs one of the kinds {', '.join(LISTABLE)} and {MYSQL_IS_WRONG}, and a reason from above: {line}")
            entries.add((case, WRONG_DATA if kind == MYSQL_IS_WRONG else kind, text))
    return entries


class Findings:
    """The differences of one comparison with MySQL. A case has a name without spaces, such as access/sharded/1007."""

    def __init__(self, path=KNOWN):
        self.known, self.played, self.seen = load(path), set(), set()

    def play(self, case):
        """Notes that the case was played, so that its known differences must occur."""
        self.played.add(case)

    def is_new(self, case, kind, text):
        """Returns whether the difference is not listed, and reports it in that case."""
        self.seen.add(entry := (case, kind, one_line(text)))
        if entry not in self.known:
            report(kind, f"{case} {kind} {text}" if kind in LISTABLE else f"{case} {text}")
        return entry not in self.known

    def finish(self, passed, failed):
        """Prints the line "N passed, M failed", and returns the exit status. A listed difference that has not occurred is a failure."""
        gone = sorted(entry for entry in self.known - self.seen if entry[0] in self.played)
        for entry in gone:
            print("FAIL this difference no longer occurs, so remove it from mysql.known:", *entry)
        print(f"known differences: {len(self.known & self.seen)}\n{passed} passed, {failed + len(gone)} failed")
        return 1 if failed or gone else 0
