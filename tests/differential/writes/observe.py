"""Plays scripts on one server, and records what the session and a second one see after each statement."""
import contextlib
import os
import re
import sys
import zlib

from generate import LOCKED, ROWS

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import findings  # noqa: E402
from live import import_from  # noqa: E402

client, launch = import_from("differential/isolation", "client", "launch")

DATABASE = f"writes_{os.getpid()}"
COM_PING, IN_TRANSACTION = b"\x0e", 1
COMMITTED = ("SELECT (SELECT GROUP_CONCAT(n ORDER BY id) FROM t), (SELECT GROUP_CONCAT(id ORDER BY id) FROM u), (SELECT n FROM w), "
             "(SELECT GROUP_CONCAT(n ORDER BY n) FROM log), (SELECT GROUP_CONCAT(n ORDER BY id) FROM sink)")
UNLOCKED = "(SELECT id FROM t FOR UPDATE SKIP LOCKED) UNION ALL (SELECT 'r' FROM r FOR UPDATE SKIP LOCKED)"
XID = f"'{DATABASE}'"
RESET = ["XA END " + XID, "XA ROLLBACK " + XID, "ROLLBACK; UNLOCK TABLES; SET autocommit = 1", "XA ROLLBACK " + XID]
# These parts of an outcome can differ although the answer's rows and the committed rows are right.
HARMLESS_PARTS = {findings.ERROR_NUMBER: r"(?<=^error )\d+", findings.TRANSACTION_FLAG: r"(open|closed)(?=, committed)",
                  findings.LOCKS: r"(?<=, unlocked )\w*$"}


def checksum(value):
    return f"{zlib.crc32(repr(value).encode()) & 0xFFFF:x}"


def read_status():
    packet = yield
    return [packet[3]]


class Server:
    def __init__(self, ports):
        self.actor, self.observer = client.Connection(ports[0]), client.Connection(ports[-1])
        self.observer.query("SET transaction_isolation = 'READ-COMMITTED'")

    def close(self):
        self.reset()
        self.actor.query(f"DROP DATABASE IF EXISTS {DATABASE}")
        self.actor.close()
        self.observer.close()

    def reset(self):
        for sql in RESET:
            with contextlib.suppress(client.SqlError):
                self.actor.query(sql)

    def play(self, schema, scripts):
        """Returns a list of outcomes for each script."""
        self.actor.query("; ".join([f"DROP TEMPORARY TABLE IF EXISTS {DATABASE}.scratch", f"DROP DATABASE IF EXISTS {DATABASE}",
                                    f"CREATE DATABASE {DATABASE}", f"USE {DATABASE}", *schema]))
        self.observer.query(f"USE {DATABASE}")
        return [self.play_script(script) for script in scripts]

    def play_script(self, script):
        self.actor.query("; ".join(["BEGIN", *(f"DELETE FROM {table}; INSERT INTO {table} VALUES {rows}" for table, rows in ROWS.items()), "COMMIT"]))
        outcomes, is_locked = [], False
        for sql in script:
            is_locked = sql == LOCKED or (is_locked and sql != "UNLOCK TABLES")
            outcomes.append(f"{self.answer(sql)}" + ("" if is_locked else f", {self.state()}, {self.observe()}"))
        self.reset()
        return outcomes

    def answer(self, sql):
        try:
            answer = self.actor.query(sql.replace("'xid'", XID))
        except client.SqlError as error:
            return f"error {error.number}"
        return answer if isinstance(answer, list) and not sql.startswith("EXPLAIN") else "ok"

    def state(self):
        self.actor.write(0, COM_PING)
        self.actor.start(read_status())
        return "open" if self.actor.wait()[0] & IN_TRANSACTION else "closed"

    def observe(self):
        """Also changes `r`, so that a later read shows when the actor took its snapshot."""
        unlocked = "".join(sorted(row[0] for row in self.observer.query(UNLOCKED)))
        committed, = self.observer.query("UPDATE r SET n = n + 1; " * ("r" in unlocked) + COMMITTED)
        return f"committed {' '.join(map(str, committed))}, unlocked {unlocked}"


def kind_of(wanted, found):
    """Returns the kind of finding (lib/findings.py) for two different outcomes of a statement."""
    for kind, part in HARMLESS_PARTS.items():
        wanted, found = re.sub(part, "", wanted), re.sub(part, "", found)
        if wanted == found:
            return kind
    return findings.WRONG_DATA


def faults_of(scripts, expected, actual, shown=str):
    """Describes the first difference of each script. `shown` gives an outcome the form that `expected` has."""
    faults = []
    for script, wanted, found in zip(scripts, expected, actual, strict=True):
        if (at := next((i for i, outcome in enumerate(found) if shown(outcome) != wanted[i]), None)) is not None:
            faults.append(f"{'; '.join(script[:at + 1])}\n    MySQL:   {wanted[at]}\n    Tessera: {found[at]}")
    return faults
