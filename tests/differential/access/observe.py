"""Runs the cases of a seed on one server, and compares what two servers did."""
import collections
import os
import re
import sys
import zlib

from generate import LARGE, Table

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import findings  # noqa: E402
from live import import_from  # noqa: E402

client, launch = import_from("differential/isolation", "client", "launch")
Connection, SqlError = client.Connection, client.SqlError

DATABASE = f"access_{os.getpid()}"
# Each shard reads ahead for a LIMIT, and the small table of a join may be scanned.
EXAMINED_SLACK = 100
# After so many rows, a locking read with LIMIT reads ahead (docs/reference/mysql-locking.md).
EXACT_LOCKS_MAX = 64

# `result` is an error, a count of changed rows, or a count of returned rows with their checksum. `locked` has the ids of the locked rows of `t`.
Outcome = collections.namedtuple("Outcome", "result examined locked")


def checksum(value):
    return f"{zlib.crc32(repr(value).encode()) & 0xFFFF:x}"


def ranges_text(ids):
    firsts, lasts = sorted(i for i in ids if i - 1 not in ids), sorted(i for i in ids if i + 1 not in ids)
    return ",".join(str(first) if first == last else f"{first}-{last}" for first, last in zip(firsts, lasts))


def ranges_of(text):
    ends = [part.split("-") for part in text.split(",") if part]
    return {i for pair in ends for i in range(int(pair[0]), int(pair[-1]) + 1)}


def cases_of(seed, count):
    table = Table(seed)
    return table, [table.draw_case() for _ in range(count)]


class Server:
    def __init__(self, ports):
        self.actor, self.prober = Connection(ports[0]), Connection(ports[-1])
        self.prober.query("SET group_concat_max_len = 100000, transaction_isolation = 'READ-COMMITTED'")

    def close(self):
        self.actor.query(f"ROLLBACK; DROP DATABASE IF EXISTS {DATABASE}")
        self.actor.close()
        self.prober.close()

    def play(self, table, cases):
        self.actor.query("; ".join([f"DROP DATABASE IF EXISTS {DATABASE}", f"CREATE DATABASE {DATABASE} COLLATE utf8mb4_0900_ai_ci",
                                    f"USE {DATABASE}", *table.schema()]))
        return [self.observe(table, case) for case in cases]

    def observe(self, table, case):
        try:
            answer = self.actor.query("; ".join(["BEGIN", *case.setup, case.sql]))
        except SqlError as error:
            self.actor.query("ROLLBACK")
            return Outcome(f"E{error.number}", 0, set())
        (examined,), = self.actor.query("SELECT rows_examined FROM performance_schema.events_statements_history "
                                        "WHERE thread_id = PS_CURRENT_THREAD_ID() AND nesting_event_level = 0 ORDER BY event_id DESC LIMIT 1")
        (free, _), = self.prober.query(f"SELECT GROUP_CONCAT(id), SUM(n) FROM {DATABASE}.t FOR UPDATE SKIP LOCKED")
        self.actor.query("ROLLBACK")
        result = f"{len(answer)}#{checksum(sorted(answer, key=str))}" if isinstance(answer, list) else str(answer)
        return Outcome(result, int(examined), set(range(1, table.row_count + 1)).difference(map(int, free.split(",") if free else [])))


class MySQL(Server):
    def __init__(self, ports):
        super().__init__(ports)
        # With this optimization, InnoDB reads and locks index entries that neither the counter nor the prober sees.
        self.actor.query("SET optimizer_switch = 'index_condition_pushdown=off'")


def expected_of(mysql, table, cases, actual):
    """Returns MySQL's outcomes. Where MySQL gives Tessera's result only without the index, that outcome counts."""
    expected = mysql.play(table, cases)
    if disputed := [i for i, outcome in enumerate(actual) if outcome.result != expected[i].result]:
        for i, unindexed in zip(disputed, mysql.play(table.without_index(), [cases[i] for i in disputed]), strict=True):
            if unindexed.result == actual[i].result:
                expected[i] = unindexed
    return expected


def fault_of(table, case, mysql, tessera):
    """Returns what is wrong with Tessera's outcome of a case, or None."""
    if tessera.result != mysql.result:
        return f"result {tessera.result} instead of {mysql.result}"
    reads_ahead = "LIMIT" in str(case) and len(mysql.locked) > EXACT_LOCKS_MAX
    if not tessera.locked <= mysql.locked and not reads_ahead:
        return f"locks [{ranges_text(tessera.locked)}] instead of [{ranges_text(mysql.locked)}]"
    if table.row_count == LARGE and tessera.examined > 2 * mysql.examined + EXAMINED_SLACK:
        return f"examines {tessera.examined} rows instead of {mysql.examined}"
    return None


def kind_of(fault):
    """Returns the kind of finding (lib/findings.py) for a text of fault_of()."""
    if fault.startswith("result"):
        return findings.ERROR_NUMBER if re.match(r"result E\d+ instead of E", fault) else findings.WRONG_DATA
    return findings.LOCKS if fault.startswith("locks") else findings.DIFFERENCE


def faults_of(table, cases, expected, actual):
    return [f"{fault}: {'; '.join([*case.setup, case.sql])}"
            for case, mysql, tessera in zip(cases, expected, actual, strict=True) if (fault := fault_of(table, case, mysql, tessera))]
