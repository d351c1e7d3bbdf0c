"""Rules that recognise Tessera's deliberate differences from MySQL's locking.

A rule examines the first event in which the two traces differ, together with the lock waits that MySQL has reported
up to that event. It returns whether the deliberate difference explains the event. A rule excuses only that one
event, so the rest of the history must still pass the checks in compare.py. docs/reference/mysql-locking.md describes
each rule under its name in RULES.
"""
import dataclasses
import itertools
import re
from typing import Callable

from case import CONSTRAINT_ERRORS, DEADLOCK, INTERRUPT, Case, Step, Trace, Wait
from generate import FILLER_IDS
from servers import has_cycle


NOWAIT = "error 3572"
ROW_ERRORS = {f"error {number}" for number in (1062, 1138, 1264, 1452, 3819)}  # A row does not fit the new definition.
# The errors of DDL that depend on no row: a name is missing or taken, or a constraint or expression needs what it would change.
DEFINITION_ERRORS = {f"error {number}" for number in (1050, 1054, 1060, 1061, 1091, 1176, 1359, 1505, 1701, 1735, 1826, 3821, 3822)}


@dataclasses.dataclass
class Divergence:
    """The first event in which MySQL's trace and Tessera's trace differ. `at` is the number of that event.

    The steps that differ fall into three sets. `early` steps have finished on Tessera and are blocked on MySQL,
    `late` steps the other way round. `wrong` steps have finished on both servers with different outcomes.
    """
    case: Case
    mysql: Trace
    tessera: Trace
    at: int
    play_on_mysql: Callable  # Plays a variation of the case on MySQL, and returns the trace.
    play_on_tessera: Callable
    has_own_waits: bool = True  # If false, `waits` leaves out the waits of the step that was sent in this event.

    def __post_init__(self):
        self.expected, self.actual = self.mysql.events[self.at].outcomes, self.tessera.events[self.at].outcomes
        self.early = self.actual.keys() - self.expected.keys()
        self.late = self.expected.keys() - self.actual.keys()
        self.wrong = {step for step in self.expected.keys() & self.actual.keys() if self.expected[step] != self.actual[step]}

    @property
    def steps(self):
        return self.early | self.late | self.wrong

    @property
    def waits(self):
        """Returns MySQL's lock waits for the statements that were running during the event."""
        running = self.mysql.blocked_after(self.at) | ({self.mysql.events[self.at].step} if self.has_own_waits else set())
        return [wait for event in self.mysql.events[:self.at + 1] for wait in event.waits if wait.step in running]

    @property
    def step(self):
        return self.case.steps[self.mysql.events[self.at].step]

    @property
    def sent_by_others(self):
        return [other for name in "ABCD" if name != self.step.connection for other in self.sent_by(name)]

    @property
    def skips_fewer_rows(self):
        """Returns whether the only difference is that SKIP LOCKED or NOWAIT has met a lock on MySQL but not on
        Tessera."""
        number = self.mysql.events[self.at].step
        return self.steps == self.wrong == {number} and self.actual[number] != NOWAIT and (
            self.expected[number] == NOWAIT or "SKIP LOCKED" in self.step.sql and bool(self.further_ids))

    @property
    def further_ids(self):
        """Returns the ids of the rows that Tessera has returned and MySQL has not."""
        ours, theirs = (set(re.findall(r"\((\d+),", "".join(outcomes.values()))) for outcomes in (self.actual, self.expected))
        return ours - theirs

    def deadlocks_on_mysql(self, numbers):
        """Returns whether MySQL deadlocks if these steps are sent in place of those up to the divergence."""
        variation = ending_after(self, [self.case.steps[number] for number in numbers])
        return DEADLOCK in self.play_on_mysql(variation).outcomes.values()

    def sent_by(self, connection):
        steps = (self.case.steps[event.step] for event in self.mysql.events[:self.at + 1])
        return [step for step in steps if step.connection == connection]

    @property
    def kind(self):
        if DEADLOCK in self.actual.values() and DEADLOCK not in self.expected.values():
            return "deadlock only on Tessera"
        if DEADLOCK in self.expected.values() and DEADLOCK not in self.actual.values():
            return "deadlock only on MySQL"
        return "other outcome" if self.wrong else "blocks only on MySQL" if self.early else "blocks only on Tessera"


# ---- the key range of a statement ----

COLUMNS = {"t": ("id", "u", "k", "v"), "c": ("id", "t_id", "v")}
NULL = -1  # NULL sorts before every key of a case.
RANGE = re.compile(r"WHERE (?:\w\.)?(id|u|k|t_id) (BETWEEN|<=|<|>=|>|=|IN) \(?(\d+)(?: AND (\d+))?")


def values_of(case, wait, column):
    """Returns the values that the record of a lock wait may have in the column. If the column is part of the
    record's key, the wait names the value. Otherwise the result holds every value that the case inserts into that
    row or assigns to the column."""
    key = wait.record.split(", ")
    if column in ("id", wait.index):
        text = key[-1 if column == "id" else 0]
        return [int(text)] if text.isdigit() else [NULL] * (text == "NULL")
    if key[-1].isdigit() and int(key[-1]) in FILLER_IDS:
        return [NULL]
    rows = " ".join(sql for sql in case.rows if sql.startswith(f"INSERT INTO {wait.table} ") and " VALUES " in sql)
    texts = " ".join([rows, *(step.sql for step in case.steps if step.sql.count(f"INTO {wait.table} "))])
    place = COLUMNS[wait.table].index(column)
    values = [row.split(", ")[place] for row in re.findall(rf"\(((?:{key[-1]}|NULL), [\d, ]+)\)", texts)]
    values += re.findall(rf"SET {column} = (\d+)", " ".join(step.sql for step in case.steps))
    return [int(value) for value in values]


def reaches_past_range(case, step, wait):
    """Returns whether the record of a lock wait may be one that the step locks on InnoDB outside its own range.

    InnoDB finds the end of a range by locking the first record outside it. The exception is an ascending scan of the
    primary key that takes gap locks, in a table without partitions.
    """
    spares_primary_key = case.locks_ranges and not (wait.table == "t" and "PARTITION" in case.schema[0])
    if wait.table == "t" and "PARTITION" in case.schema[0] and re.search(r" ORDER BY |^UPDATE|^DELETE", step.statement):
        return True  # To merge the partitions, MySQL also reads and locks one row ahead in each of them.
    for column, operator, first, second in RANGE.findall(step.statement):
        if column not in COLUMNS.get(wait.table, ()):
            continue
        values, is_descending = values_of(case, wait, column), " DESC" in step.statement
        if is_descending and operator not in ("<", "<="):
            if any(value < int(first) + (operator in (">", "IN")) * (1000 if operator == "IN" else 1) for value in values):
                return True
        elif not (column == "id" and spares_primary_key) and operator in ("BETWEEN", "<", "<="):
            if any(value > int(second or first) - (operator == "<") for value in values):
                return True
    return False


# ---- the rules ----

def has_checked_duplicate(divergence, wait):
    """Returns whether the holder of a gap lock can have it from a check for a duplicate key. A plain INSERT gets such a lock on
    the primary index if it has waited for a row whose insert was then rolled back."""
    steps = divergence.case.steps
    has_waited = any(earlier.mode[0] == "S" and earlier.table == wait.table and steps[earlier.step].connection == wait.holder
                     for event in divergence.mysql.events[:divergence.at] for earlier in event.waits)
    return wait.index == "u" or (has_waited and wait.holder_mode[0] == "S") or any(
        re.search(r"^REPLACE|^INSERT IGNORE|ON DUPLICATE", step.statement) for step in divergence.sent_by(wait.holder))


def no_gap_locks(divergence):
    """MySQL makes an insert wait for a lock on the whole gap between two index entries, while Tessera locks only the
    range that was read. If Tessera wrongly admits a key inside that range, the serial replay (serial.py) shows the
    phantom. Under READ COMMITTED, InnoDB locks a gap only when it checks for a duplicate."""
    return any("INSERT_INTENTION" in wait.mode and (divergence.case.locks_ranges or has_checked_duplicate(divergence, wait))
               for wait in divergence.waits)


def checks_next_unique_key(step, wait):
    """Returns whether the wait is for a unique index entry above a key that the step writes. InnoDB's search for a
    duplicate ends on the next larger entry, and locks that entry."""
    inserted = re.findall(r"\((?:\d+|NULL), (\d+), \d+, \d+\)", step.statement) or re.findall(r"SET u = (\d+)", step.statement)
    key = wait.record.split(", ")[0]
    return wait.index == "u" and key.isdigit() and any(int(value) < int(key) for value in inserted)


def no_next_key_locks(divergence):
    """InnoDB also locks the first record after a range, and Tessera does not."""
    case = divergence.case
    if not case.locks_ranges and "PARTITION" in case.schema[0] and divergence.wrong and divergence.steps <= divergence.mysql.blocked_after(divergence.at):
        counts = [re.fullmatch(r"ok (\d+)", outcomes[step]) for step in divergence.wrong for outcomes in (divergence.expected, divergence.actual)]
        if len(counts) == 2 and all(counts) and int(counts[0][1]) < int(counts[1][1]):
            # MySQL's scan had read ahead in the next partition before it waited, so it misses a row inserted meanwhile.
            return True
    if divergence.skips_fewer_rows:
        # MySQL reports no wait for SKIP LOCKED or NOWAIT, so any row that it has not returned may be the locked one.
        if NOWAIT in divergence.expected.values() and (" DESC" in divergence.step.sql or "PARTITION" in case.schema[0]):
            return True  # On MySQL, the NOWAIT statement itself has met a locked row after its range.
        records = [Wait(0, "t", "PRIMARY", "", key, "", "") for key in divergence.further_ids]
        return any(reaches_past_range(case, step, record) for record in records for step in divergence.sent_by_others)
    return any(reaches_past_range(case, step, wait) or checks_next_unique_key(step, wait)
               for wait in divergence.waits if wait.mode != "METADATA"
               for step in [case.steps[wait.step], *divergence.sent_by(wait.holder)])


def may_have_moved_children(divergence, connection):
    """Returns whether the connection may have added a child row to a parent, or removed one."""
    steps, outcomes = divergence.case.steps, divergence.mysql.outcomes
    sent = (event.step for event in divergence.mysql.events[:divergence.at] if steps[event.step].connection == connection)
    return any(re.search(r"^DELETE|^REPLACE|SET (t_)?id|INTO c ", steps[number].statement) and outcomes.get(number) != "ok 0"
               for number in sent)


def has_met_duplicate(divergence, number):
    """Returns whether the step has ended on Tessera with a duplicate key, or has skipped a row because of one."""
    outcome, statement = divergence.actual.get(number, ""), divergence.case.steps[number].statement
    inserted = re.fullmatch(r"ok (\d+)", outcome) if statement.startswith("INSERT IGNORE") else None
    return outcome in ("error 1062", "ok 0") or bool(inserted) and int(inserted[1]) < statement.count("), (") + 1


def no_index_locks(divergence):
    """InnoDB locks an entry of a secondary index separately from its row, while Tessera has one lock for each row.

    InnoDB locks the entry first, and keeps that lock while it waits for the row or after it has skipped the row.
    Other statements then wait for the entry, even statements of the transaction that holds the row.
    """
    if divergence.skips_fewer_rows:
        return "INDEX (k)" in divergence.step.sql and any(re.search(r"INDEX ?\((t `)?k", other.sql) for other in divergence.sent_by_others)
    outcomes, steps = divergence.mysql.outcomes, divergence.case.steps
    if any(wait.index == "t_id" and wait.holder_mode[0] == "S" and wait.step in divergence.early and not re.match(
            r"DELETE FROM c|UPDATE c SET (t_)?id", steps[wait.step].statement) and any(
            outcomes.get(event.step) == "error 1451" and steps[event.step].connection == wait.holder
            for event in divergence.mysql.events[:divergence.at]) for wait in divergence.waits):
        return True  # A failed RESTRICT check has locked the child's entry. MySQL's scan waits for that entry, and Tessera's does not.
    if divergence.steps == divergence.late and any(wait.index not in ("PRIMARY", "") and "GAP,INS" not in wait.mode for wait in divergence.waits):
        # A statement waits for an index entry on MySQL. On Tessera it waits for the row, and later statements queue after it.
        return True
    if any(wait.index == "u" and has_met_duplicate(divergence, wait.step) for wait in divergence.waits) and any(
            re.search(r"INDEX ?\((t `)?u", other.sql) for other in divergence.sent_by_others):
        return True  # A scan has locked the unique entry on MySQL. On Tessera it has locked only the row, so a duplicate fails at once.
    if any(wait.index == "u" and wait.holder_mode[0] == "S" and wait.step in divergence.early and any(
            re.search(r"^INSERT (IGNORE )?INTO t |SET u", step.statement) for step in divergence.sent_by(wait.holder)) for wait in divergence.waits):
        return True  # A failed duplicate has locked the unique entry. MySQL's scan waits for that entry, and Tessera's does not.
    if any(wait.index == "t_id" and divergence.actual.get(wait.step) == "error 1451"
           and not may_have_moved_children(divergence, wait.holder) for wait in divergence.waits):
        return True  # On MySQL a scan has locked the child's entry. RESTRICT does not wait here, because the child keeps its parent.
    waiting = {steps[number].connection for number in divergence.mysql.blocked_after(divergence.at)}
    return any(wait.index not in ("PRIMARY", "") and (
        wait.holder in waiting or any("SKIP LOCKED" in step.sql or "NOWAIT" in step.sql for step in divergence.sent_by(wait.holder)))
        for wait in divergence.waits)


def has_met_undone_key(divergence, connection):
    """Returns whether the connection's blocked scan of the unique index was running while another transaction's change of a
    unique key was blocked, and that change has then failed."""
    trace, steps = divergence.mysql, divergence.case.steps
    scans = {number for number in trace.blocked_after(divergence.at)
             if steps[number].connection == connection and re.search(r"INDEX ?\((t `)?u", steps[number].sql)}
    failed = {number for event in trace.events[:divergence.at] for number, outcome in event.outcomes.items()
              if outcome == "error 1062" and steps[number].statement.startswith("UPDATE t SET u ")}
    return any(scans & trace.blocked_after(at) and failed & trace.blocked_after(at) for at in range(divergence.at + 1))


def undone_key_change(divergence):
    """A statement has removed a unique key and was undone. InnoDB's lock on the removed entry was implicit, so the undo
    ends it. Tessera keeps that lock, so a duplicate of the restored key waits before it fails. A scan that has met
    the statement's new key keeps waiting for the row, so it has not locked the later rows that it has locked on MySQL."""
    if divergence.steps == divergence.early and any(
            wait.step in divergence.early and has_met_undone_key(divergence, wait.holder) for wait in divergence.waits):
        return True
    outcomes, steps = divergence.mysql.outcomes, divergence.case.steps
    sent = [event.step for event in divergence.mysql.events[:divergence.at]]
    waiting = {steps[number].connection for number in divergence.late}
    rolled_back = {steps[number].connection for number in sent if "ROLLBACK TO" in steps[number].sql}
    has_undone_removal = any(
        re.match(r"UPDATE t SET (u|id) |DELETE|REPLACE INTO t ", steps[number].statement) and steps[number].connection not in waiting
        and (outcomes.get(number) in CONSTRAINT_ERRORS or steps[number].connection in rolled_back) for number in sent)
    return has_undone_removal and divergence.steps == divergence.late and all(
        divergence.expected[number] == "error 1062" or "INSERT IGNORE" in steps[number].statement for number in divergence.late)


def upsert_free_key(divergence):
    """An upsert has proposed a new primary key, and has then updated another row because of a unique key. InnoDB keeps
    only a gap lock for the unused key. Tessera keeps it locked exclusively, so a locking read of that very key waits."""
    case, outcomes = divergence.case, divergence.mysql.outcomes
    sent = [event.step for event in divergence.mysql.events[:divergence.at]]

    def reads_unused_key(step):
        upserts = [case.steps[number] for number in sent if re.fullmatch(r"ok [2-9]\d*", outcomes.get(number, ""))
                   and "ON DUPLICATE" in case.steps[number].statement and case.steps[number].connection != step.connection]
        proposed = {key for upsert in upserts for key in re.findall(r"\((\d+), \d+, \d+, \d+\)", upsert.statement)}
        stored = set(re.findall(r"\((\d+), \d+, \d+, \d+\)", " ".join(case.rows)))
        wanted = re.findall(r"\d+", " ".join(re.findall(r"\bid (= \d+|IN \([\d, ]+\))", step.statement)))
        return bool((proposed - stored) & set(wanted))

    return case.locks_ranges and divergence.steps == divergence.late and all(reads_unused_key(case.steps[i]) for i in divergence.late)


def unwritten_row(divergence):
    """On InnoDB, an insert that waits for its foreign key's parent or for a unique key has already put its row into the primary
    index, so a locking scan waits for that row. Tessera writes a child only after it has locked the parent, and the row of an
    upsert only after it has locked all unique keys."""
    steps = divergence.case.steps
    blocked = {steps[number].connection: number for number in divergence.mysql.blocked_after(divergence.at)}

    def is_unwritten(number, table):
        waits = [wait for wait in divergence.waits if wait.step == number]
        if table == "c":
            return "INTO c " in steps[number].sql and any(wait.table == "t" and wait.mode[0] == "S" for wait in waits)
        return bool(re.search(r"^REPLACE|^INSERT IGNORE|ON DUPLICATE", steps[number].statement)) and any(wait.index == "u" for wait in waits)

    def is_new_row(wait):
        return wait.table == "c" or wait.index == "PRIMARY" and f"({wait.record}, " not in divergence.case.rows[0]

    return any(wait.step in divergence.early and is_new_row(wait) and is_unwritten(blocked[wait.holder], wait.table)
               for wait in divergence.waits if wait.holder in blocked)


def rejected_key_rows(divergence):
    """Under READ COMMITTED, InnoDB keeps the lock of a row that the WHERE clause rejects if a SELECT or a join has
    found the row by a whole unique key, or if a search for a unique key has waited for it. Tessera releases that lock."""
    waiters = [divergence.case.steps[wait.step] for event in divergence.mysql.events[:divergence.at] for wait in event.waits]

    def may_keep(step):
        if step in waiters and re.search(r"WHERE (\w\.)?u (= \d+|IN \(\d+\)) AND (\w\.)?v ", step.statement):
            return True
        if " AND t.v " in step.statement and "JOIN t " in step.statement:
            return True
        is_by_key = re.search(r"WHERE (\w\.)?(id|u) (= \d+|IN \(\d+\)) AND (\w\.)?v ", step.statement)
        return bool(is_by_key) and ("JOIN " in step.statement or " FOR " in step.statement or "(SELECT" in step.statement)

    if divergence.case.locks_ranges:
        return False
    if divergence.skips_fewer_rows:
        return any(map(may_keep, divergence.sent_by_others))
    if divergence.steps == divergence.late == {divergence.mysql.events[divergence.at].step}:
        # A statement that waits for such a row on MySQL has gone further on Tessera, and has locked what this step needs.
        causes = [step for wait in divergence.waits for step in divergence.sent_by(wait.holder) if may_keep(step)]
        return bool(causes) and blocks_on_mysql_without(divergence, causes)
    return any(may_keep(step) for wait in divergence.waits if wait.step in divergence.early for step in divergence.sent_by(wait.holder))


def blocks_on_mysql_without(divergence, left_out):
    """Returns whether the step of the divergence blocks on MySQL too, if the steps `left_out` are not sent before it."""
    sent = (divergence.case.steps[event.step] for event in divergence.mysql.events[:divergence.at + 1])
    kept = [step for step in sent if step not in left_out]
    return len(kept) - 1 in divergence.play_on_mysql(ending_after(divergence, kept)).blocked_after(len(kept))


def no_deleted_row_locks(divergence):
    """InnoDB keeps a deleted row until it is purged, and statements that search for the row lock that record. On
    Tessera the row is gone when its deletion commits."""
    case, outcomes = divergence.case, divergence.mysql.outcomes
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    ended = {case.steps[i].connection for i in sent if "COMMIT" in case.steps[i].sql or case.is_autocommit(case.steps[i].connection)}
    has_deletion = any(case.steps[i].connection in ended and re.match(r"DELETE|REPLACE|UPDATE \w SET (id|u|k|t_id)", case.steps[i].statement)
                       and re.fullmatch(r"ok [1-9]\d*", outcomes[i]) for i in sent if i in outcomes)
    waits = [wait for wait in divergence.waits if wait.step in divergence.early | divergence.late]
    if not has_deletion or not waits:
        return False
    # A later statement may insert the row again, so the case is also played without the statements after the divergence.
    return any(is_gone(divergence.tessera, wait) for wait in waits) or any(
        is_gone(divergence.play_on_mysql(ending_after(divergence, [case.steps[i] for i in sent])), wait) for wait in waits)


def is_gone(trace, wait):
    """Returns whether the record of a lock wait is missing from the final rows of the trace."""
    key = wait.record.split(", ")
    rows = [row.split(",") for row in re.findall(r"\(([^()]*)\)", trace.final_rows.get(wait.table, ""))]
    columns = COLUMNS.get(wait.table, ())
    return wait.mode != "METADATA" and not any(
        row[0] == key[-1] and (wait.index not in columns or row[columns.index(wait.index)] == key[0]) for row in rows)


def dirty_batches(divergence):
    """Tessera writes rows in batches, so a blocked statement may have written more or fewer rows than on MySQL. A
    read under READ UNCOMMITTED sees that difference."""
    statements = [divergence.case.steps[step].statement for step in divergence.steps]
    return (divergence.case.level == "READ UNCOMMITTED" and divergence.steps == divergence.wrong
            and all("SELECT" in statement for statement in statements) and bool(divergence.mysql.blocked_after(divergence.at)))


def first_error(divergence):
    """A statement that breaks two constraints may report either of them. In particular, a change of a primary key
    fails with ER_DUP_ENTRY on Tessera before any foreign key action, while InnoDB runs those actions first."""
    failed_moves = {divergence.case.steps[step].connection for step, outcome in divergence.mysql.outcomes.items()
                    if outcome == "error 1062" and divergence.case.steps[step].statement.startswith("UPDATE t SET id")}
    if any(wait.table == "c" and wait.holder in failed_moves and wait.step in divergence.early for wait in divergence.waits):
        return True  # On MySQL, the foreign key actions of the failed statement have locked children.
    if divergence.steps == divergence.late and all(
            divergence.case.steps[step].statement.startswith("UPDATE t SET id") and divergence.expected[step] == "error 1451"
            and divergence.tessera.outcomes.get(step) in CONSTRAINT_ERRORS for step in divergence.late):
        return True  # MySQL has failed on a child row at once. Tessera has waited for the new key first, and has then failed too.
    if divergence.steps == divergence.late and all(
            divergence.case.steps[step].statement.startswith("DELETE") and divergence.expected[step] == "error 1451"
            and divergence.tessera.outcomes.get(step) == "error 1451" for step in divergence.late) and any(
            divergence.mysql.outcomes.get(event.step) == "error 1062" for event in divergence.mysql.events[:divergence.at]):
        return True  # Tessera has first waited for the row's unique key, which a failed duplicate had locked.
    if divergence.late or not all(divergence.actual[step] in CONSTRAINT_ERRORS for step in divergence.steps):
        return False
    has_foreign_key = any("FOREIGN KEY" in sql for sql in divergence.case.schema)
    return has_foreign_key and all(divergence.expected[step] in CONSTRAINT_ERRORS for step in divergence.wrong) and all(
        divergence.case.steps[step].statement.startswith("UPDATE t SET id") for step in divergence.early)


def deadlock_victim(divergence):
    """Both servers have a deadlock, but they roll back different transactions, or Tessera finds the deadlock later."""
    later = [outcome for event in divergence.tessera.events[divergence.at:] for outcome in event.outcomes.values()]
    return DEADLOCK in divergence.expected.values() and DEADLOCK in later


def fewer_deadlocks(divergence):
    """MySQL has a deadlock that Tessera does not have, because InnoDB takes more locks. The rule cannot check which
    lock closed the cycle, because InnoDB breaks the cycle before performance_schema shows the last wait."""
    return divergence.kind == "deadlock only on MySQL"


def target_of(step):
    """Returns the table that a DDL statement changes, or None."""
    match = re.match(r"(?:ALTER|TRUNCATE|RENAME|DROP) TABLE (\w+)|CREATE TRIGGER .*? ON (\w+)", step.sql)
    return match and (match[1] or match[2])


def has_used(divergence, connection, table):
    """Returns whether the connection's open transaction has run a statement that names the table. A rollback to a
    savepoint may end a use, and a prepared XA branch keeps only the tables in which it has locked rows."""
    case, outcomes, is_used, is_written = divergence.case, divergence.tessera.outcomes, False, False
    for number in (event.step for event in divergence.mysql.events[:divergence.at + 1]):
        step, outcome = case.steps[number], outcomes.get(number, "")
        if step.connection != connection:
            continue
        if step.is_ending or outcome == DEADLOCK or case.is_autocommit(connection):
            return False
        is_undone = "ROLLBACK TO" in "".join(later.sql for later in case.steps[number + 1:] if later.connection == connection)
        if step.sql.startswith("XA PREPARE"):
            is_used = is_written
        elif re.search(rf"(FROM|UPDATE|INTO|JOIN) {table} ", step.statement) and not is_undone and not outcome.startswith("error"):
            is_used |= number not in divergence.tessera.blocked_after(divergence.at + 1)
            is_written |= bool(re.match(rf"(UPDATE|INSERT INTO|REPLACE INTO) {table} (SET|\()", step.sql) and re.fullmatch(r"ok [1-9]\d*", outcome))
    return is_used


def metadata_waits(divergence):
    return [wait for wait in divergence.waits if wait.mode == "METADATA"]


def overtaking_waits(divergence):
    """Returns MySQL's waits that a DDL statement has skipped on Tessera, although the holder uses the table that it changes."""
    return [wait for wait in metadata_waits(divergence) if wait.step in divergence.early and
            target_of(divergence.case.steps[wait.step]) == wait.table and has_used(divergence, wait.holder, wait.table)]


def ddl_without_effect(divergence):
    """DDL that fails on the definitions alone, or that changes nothing, does not wait on Tessera. It changes nothing if the same
    statement has succeeded before, alone or with further actions."""
    def has_no_effect(number):
        step = divergence.case.steps[number]
        is_repeated = any(other != number and f"{divergence.case.steps[other].sql},".startswith(f"{step.sql},") and outcome.startswith("ok")
                          for event in divergence.tessera.events[:divergence.at + 1] for other, outcome in event.outcomes.items())
        return divergence.actual[number] in DEFINITION_ERRORS or is_repeated and bool(re.search(r" MODIFY | ALTER |PARTITION BY", step.sql))

    waits = overtaking_waits(divergence)
    return bool(waits) and all(has_no_effect(wait.step) for wait in waits)


def ddl_waits_first(divergence):
    """MySQL's ALGORITHM=COPY waits for readers only after it has copied the rows, so a row that does not fit fails it at once.
    Tessera's ALTER TABLE waits for all users of the table before it reads a row."""
    def waits_first(number):
        step = divergence.case.steps[number]
        is_linked = "FOREIGN KEY" in divergence.case.text() and target_of(step) in ("t", "c")  # A write to one reads the other.
        return step.sql.startswith("ALTER") and divergence.expected[number] in ROW_ERRORS and any(
            has_used(divergence, name, table) for name in "ABCD" for table in ("tc" if is_linked else [target_of(step)]))

    return divergence.steps == divergence.late and all(map(waits_first, divergence.late))


def ddl_first_error(divergence):
    """An ALTER TABLE with two faulty actions may report either fault. As proof, MySQL must give Tessera's error for one action alone."""
    number = divergence.mysql.events[divergence.at].step
    alter = re.fullmatch(r"(ALTER TABLE \w+) (.*), ((?:ADD|DROP|MODIFY) .*)", divergence.step.sql)
    if not alter or divergence.steps != {number} or not {divergence.expected.get(number), divergence.actual.get(number)} <= DEFINITION_ERRORS:
        return False
    earlier = [divergence.case.steps[event.step] for event in divergence.mysql.events[:divergence.at]]
    variations = (ending_after(divergence, [*earlier, Step(divergence.step.connection, f"{alter[1]} {action}")]) for action in alter.groups()[1:])
    return any(divergence.play_on_mysql(case).outcomes.get(len(earlier)) == divergence.actual[number] for case in variations)


def ddl_late_reader(divergence):
    """A transaction has read a table without locks while an ALTER TABLE was copying it. On MySQL that read has waited for the
    ALTER, so the transaction uses the new table. On Tessera it has read the old one, and later DDL does not wait for it."""
    case, events = divergence.case, divergence.mysql.events[:divergence.at + 1]
    queued = {wait.step for event in events for wait in event.waits if wait.mode == "METADATA"}

    def is_late_read(number, table):
        step = case.steps[number]
        is_source = re.match(rf"(INSERT|REPLACE) INTO (?!{table} )\w+ \(.*\) SELECT ", step.statement) and not case.locks_ranges
        return number in queued and (step.is_plain_read and case.level != "SERIALIZABLE" or is_source)

    waits = overtaking_waits(divergence)
    return bool(waits) and any("ALGORITHM = COPY" in case.steps[event.step].sql for event in events) and all(
        is_late_read(event.step, wait.table) for wait in waits for event in events
        if case.steps[event.step].connection == wait.holder and re.search(rf"(FROM|UPDATE|INTO|JOIN) {wait.table} ", case.steps[event.step].sql))


def ddl_related_tables(divergence):
    """MySQL's DDL also waits for the users of the tables at the other end of a foreign key. A statement on MySQL also uses every
    table that its triggers or foreign keys could reach. Tessera's DDL waits only for the users of the table that it changes."""
    return not overtaking_waits(divergence) and bool(divergence.early) and divergence.steps == divergence.early and all(
        divergence.case.steps[number].is_ddl and any(wait.step == number for wait in metadata_waits(divergence)) and
        re.search("FOREIGN KEY|TRIGGER", divergence.case.text()) for number in divergence.early)


def ddl_queue(divergence):
    """On Tessera, a statement need not queue after a DDL statement that is waiting. The rule does not excuse a DDL
    statement that fails to wait for an open transaction that has used its table."""
    return bool(metadata_waits(divergence)) and not overtaking_waits(divergence)


def prepared_branch(divergence):
    """Under READ COMMITTED, InnoDB's UPDATE skips a locked row whose last committed version does not match. Tessera
    waits if a prepared XA branch has written the row, because the branch may already have committed in another
    shard."""
    sent = [step.sql for step in divergence.sent_by_others]
    is_prepared = any(f"XA PREPARE 'xid{name}'" in sent and not any(step.is_ending for step in divergence.sent_by(name)) for name in "ABCD")
    return is_prepared and not divergence.case.locks_ranges and divergence.steps == divergence.late and all(
        divergence.case.steps[step].statement.startswith("UPDATE") for step in divergence.late)


def read_only_branch(divergence):
    """MySQL releases the locks of an XA branch that has written nothing at XA PREPARE. As proof, MySQL must behave like Tessera
    if the branch is not prepared, and so keeps its locks until it ends."""
    case, at = divergence.case, divergence.at
    for name in "ABCD":
        sent = [event.step for event in divergence.mysql.events[:at + 1] if case.steps[event.step].connection == name]
        is_prepared = bool(sent) and case.steps[sent[-1]].sql.startswith("XA PREPARE")
        if not is_prepared or any(re.fullmatch(r"ok [1-9]\d*", divergence.mysql.outcomes[number]) for number in sent):
            continue
        changes = {f"XA PREPARE 'xid{name}'": "DO 0", f"XA END 'xid{name}'": "DO 0", **{
            f"XA {ending} 'xid{name}'": f"XA END 'xid{name}'; XA ROLLBACK 'xid{name}'" for ending in ("COMMIT", "ROLLBACK")}}
        steps = tuple(Step(step.connection, changes.get(step.sql, step.sql)) for step in case.steps)
        if divergence.play_on_mysql(dataclasses.replace(case, steps=steps)).events[:at + 1] == divergence.tessera.events[:at + 1]:
            return True
    return False


def escalated_queue(divergence):
    """Tessera replaces the row locks of a large shared scan with range locks. A writer that waits for such a range
    is not in the row's lock queue, so a later reader does not queue after the writer as it does on InnoDB."""
    waiting = {divergence.case.steps[number].connection for number in divergence.mysql.blocked_after(divergence.at)}
    waits = [wait for wait in divergence.waits if wait.step in divergence.early]
    may_escalate = "RECURSIVE" in divergence.case.rows[-1] or divergence.tessera.has_small_batches
    return may_escalate and divergence.steps == divergence.early and bool(waits) and all(
        wait.mode[0] == "S" and wait.holder in waiting for wait in waits)


def failed_partition_scan(divergence):
    """MySQL starts an ordered scan of a partitioned table in its first partition. If NOWAIT fails there, the statement has locked
    nothing in the others, while Tessera has locked the range up to the locked row. As proof, MySQL must block too without partitions."""
    case, events = divergence.case, divergence.mysql.events
    has_failed = any(outcome == NOWAIT for event in events[:divergence.at] for outcome in event.outcomes.values())
    if not has_failed or " PARTITION BY " not in case.schema[0] or divergence.steps != {events[divergence.at].step} or not divergence.late:
        return False
    plain = dataclasses.replace(case, schema=(case.schema[0].partition(" PARTITION BY ")[0], *case.schema[1:]))
    return blocks_on_mysql_without(dataclasses.replace(divergence, case=plain), ())


def ddl_snapshot(divergence):
    """After DDL has rebuilt a table, MySQL fails every use of the table by a transaction with an older snapshot,
    with ER_TABLE_DEF_CHANGED (1412). Tessera fails only the statements that would read from that snapshot."""
    has_ddl = any(step.is_ddl for step in divergence.sent_by_others)
    if any(divergence.case.steps[step].is_plain_read for step in divergence.steps) and divergence.case.level != "SERIALIZABLE":
        has_ddl = any(re.search("ADD (COLUMN|INDEX|CONSTRAINT)", step.sql) for step in divergence.sent_by_others)
    return has_ddl and all(divergence.expected.get(step) == "error 1412" for step in divergence.steps)


def ddl_moved_column(divergence):
    """InnoDB rebuilds a table to move a column, so a read from an older snapshot gets ER_TABLE_DEF_CHANGED (1412). Tessera
    rewrites no row, and serves the read. As proof, MySQL must return the same rows if the move is left out."""
    case, number = divergence.case, divergence.mysql.events[divergence.at].step
    if divergence.steps != {number} or divergence.expected.get(number) != "error 1412" or not divergence.step.is_plain_read:
        return False
    sent = [case.steps[event.step] for event in divergence.mysql.events[:divergence.at + 1]]
    kept = [step for step in sent if not re.fullmatch(r"ALTER TABLE \w+ MODIFY [^,]* (FIRST|AFTER \w+)", step.sql)]
    return kept != sent and (
        divergence.play_on_mysql(ending_after(divergence, kept)).outcomes.get(len(kept) - 1) == divergence.actual.get(number))


def ddl_functional_index(divergence):
    """Tessera stores the values of an indexed expression in the rows, so adding such an index rebuilds the table, and a read from
    an older snapshot gets ER_TABLE_DEF_CHANGED (1412). As proof, MySQL must fail in the same way if it rebuilds the table too."""
    case, number = divergence.case, divergence.mysql.events[divergence.at].step
    if divergence.steps != {number} or divergence.actual.get(number) != "error 1412" or not divergence.step.is_plain_read:
        return False
    sent = [case.steps[event.step] for event in divergence.mysql.events[:divergence.at + 1]]
    forced = [dataclasses.replace(step, sql=re.sub(r"^ALTER TABLE \w+ ADD INDEX \w+ \(\(.*\)\)$", r"\g<0>, ALGORITHM = COPY", step.sql))
              for step in sent]
    return forced != sent and divergence.play_on_mysql(ending_after(divergence, forced)).outcomes.get(len(sent) - 1) == "error 1412"


def racers(divergence):
    """Returns the steps that may race in the event. These are the blocked steps, and also the event's own step if it
    is a ROLLBACK TO SAVEPOINT followed by another statement."""
    blocked = divergence.mysql.blocked_after(divergence.at)
    return blocked | {divergence.mysql.events[divergence.at].step} if "; " in divergence.step.sql else blocked


def is_one_queue(waits):
    """Returns whether all these waits are for an exclusive lock on the same record."""
    return len({(wait.table, wait.index, wait.record) for wait in waits}) == 1 and all(wait.mode[0] == "X" for wait in waits)


def wake_order(divergence):
    """Statements that one commit wakes race for their next locks, on MySQL too, so Tessera may have another winner.
    Statements that wait for the same exclusive lock do not race, because they get the lock in turn."""
    blocked = racers(divergence)
    waits = [wait for wait in divergence.waits if wait.step in blocked]
    return len(blocked) > 1 and (not is_one_queue(waits) or "; " in divergence.step.sql) and divergence.steps <= blocked


RULES = {
    "deadlock-victim": deadlock_victim,
    "fewer-deadlocks": fewer_deadlocks,
    "no-gap-locks": no_gap_locks,
    "no-next-key-locks": no_next_key_locks,
    "no-index-locks": no_index_locks,
    "no-deleted-row-locks": no_deleted_row_locks,
    "undone-key-change": undone_key_change,
    "upsert-free-key": upsert_free_key,
    "unwritten-row": unwritten_row,
    "rejected-key-rows": rejected_key_rows,
    "failed-partition-scan": failed_partition_scan,
    "ddl-without-effect": ddl_without_effect,
    "ddl-waits-first": ddl_waits_first,
    "ddl-first-error": ddl_first_error,
    "ddl-late-reader": ddl_late_reader,
    "ddl-related-tables": ddl_related_tables,
    "ddl-queue": ddl_queue,
    "prepared-branch": prepared_branch,
    "read-only-branch": read_only_branch,
    "escalated-queue": escalated_queue,
    "ddl-snapshot": ddl_snapshot,
    "ddl-moved-column": ddl_moved_column,
    "ddl-functional-index": ddl_functional_index,
    "wake-order": wake_order,
    "first-error": first_error,
    "dirty-batches": dirty_batches,
}


def races(divergence):
    """Yields (event number, blocked steps) for each event up to the divergence that woke a statement on MySQL while others
    were blocked too. Waiters for one exclusive lock do not race, because they get the lock in turn."""
    trace = divergence.mysql
    for at, event in enumerate(trace.events[:divergence.at + 1]):
        blocked = trace.blocked_after(at)
        has_woken = blocked & (event.outcomes.keys() | {wait.step for wait in event.waits})
        waits = {wait.step: wait for earlier in trace.events[:at] for wait in earlier.waits if wait.step in blocked}.values()
        if has_woken and len(blocked) > 1 and not is_one_queue(waits):
            yield at, blocked


def with_late_arrivals(divergence, at, late):
    """Returns a variation of the case in which the blocked steps `late` lose the race in event `at`.

    Each of them is killed before that event, which leaves its locks in place, and is sent again after the event. MySQL then
    behaves as if the statement's thread had been descheduled just before it requested the contended lock."""
    case = divergence.case
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    steps = []
    for place, number in enumerate(sent):
        step = case.steps[number]
        if number in late and case.is_autocommit(step.connection):
            steps.append(Step(step.connection, "BEGIN"))
        if place != at:
            steps.append(step)
            continue
        steps += [*(Step(case.steps[i].connection, INTERRUPT) for i in late), step]
        for again in (case.steps[i] for i in late):
            steps.append(Step(again.connection, again.statement))
            steps += [Step(again.connection, "COMMIT")] * case.is_autocommit(again.connection)
    return ending_after(divergence, steps)


def with_pause(divergence, at, table, key):
    """Returns a variation of the case in which the statements that event `at` wakes pause when they reach this row.

    The spare connection E locks the row before the event, and releases it when all statements are blocked again. MySQL then
    behaves as if a statement's thread had been descheduled in the middle of its work."""
    steps = [divergence.case.steps[event.step] for event in divergence.mysql.events[:divergence.at + 1]]
    lock = Step("E", f"SELECT v FROM {table} WHERE id = {key} FOR UPDATE")
    steps[at:at + 1] = [Step("E", "BEGIN"), lock, steps[at], Step("E", "ROLLBACK")]
    return ending_after(divergence, steps)


def ending_after(divergence, steps):
    """Returns a case that has these steps in place of those up to the divergence. After them it only ends the transactions,
    so that a later, unrelated deadlock cannot count as proof."""
    endings = (step for step in divergence.case.steps if step.is_control and not any(step is taken for taken in steps))
    return dataclasses.replace(divergence.case, steps=(*steps, *endings))


def race_variations(divergence):
    """Yields variations of the case that differ from it only in the timing of statements that were woken together."""
    rows = [(sql.split()[2], key) for sql in divergence.case.rows if " VALUES " in sql for key in re.findall(r"\((\d+),", sql)]
    for at, blocked in races(divergence):
        for count in range(1, len(blocked)):
            yield from (with_late_arrivals(divergence, at, late) for late in itertools.permutations(sorted(blocked), count))
        yield from (with_pause(divergence, at, table, key) for table, key in rows)


def deadlocks_in_other_wake_order(divergence):
    """Returns whether MySQL has the deadlock too if one of its races has another outcome.

    A cycle through the spare connection E proves nothing. InnoDB picks E as the victim of such a cycle, because E has
    written nothing and holds no row lock while it waits."""
    for case in race_variations(divergence):
        outcomes = divergence.play_on_mysql(case).outcomes
        victims = {case.steps[number].connection for number, outcome in outcomes.items() if outcome == DEADLOCK}
        if victims and "E" not in victims:
            return True
    return False


def rows_locked_by(divergence, before, step, table, probe):
    """Returns the ids of the rows that the spare connection can lock with `probe` after the steps `before`, but not after `step`."""
    read = Step("E", f"SELECT id FROM {table} FORCE INDEX (PRIMARY) {probe} SKIP LOCKED")
    outcomes = divergence.play_on_mysql(ending_after(divergence, [*before, read, step, read])).outcomes
    free, still_free = (set(re.findall(r"\((\d+)\)", outcomes.get(len(before) + i, ""))) for i in (0, 2))
    return sorted(free - still_free)


def deadlocks_without_gaps(divergence, number, table):
    """Returns whether MySQL deadlocks too if this step takes only its locks on the table's rows, and none on the gaps."""
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    steps, at = [divergence.case.steps[i] for i in sent], sent.index(number)
    points = [Step(steps[at].connection, f"SELECT id FROM {table} WHERE id = {key} {mode}")
              for probe, mode in (("FOR SHARE", "FOR UPDATE"), ("FOR UPDATE", "FOR SHARE"))
              for key in rows_locked_by(divergence, steps[:at], steps[at], table, probe)]
    variation = ending_after(divergence, [*steps[:at], *points, *steps[at + 1:]])
    return bool(points) and DEADLOCK in divergence.play_on_mysql(variation).outcomes.values()


def deadlocks_at_later_row(divergence, number):
    """Returns whether the deadlock comes from a later row of this step, which inserts several rows and waits for a gap on MySQL.
    Its first rows alone must wait on MySQL and not on Tessera. MySQL must deadlock too if the step has only the other rows."""
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    steps, at = [divergence.case.steps[i] for i in sent], sent.index(number)
    parts = re.fullmatch(r"(.* VALUES )((?:\([\w, ]+\)(?:, )?)+)(.*)", steps[at].sql)
    rows = re.findall(r"\([^)]*\)", parts[2]) if parts else []

    def with_rows(some, later_steps):
        step = Step(steps[at].connection, parts[1] + ", ".join(some) + parts[3])
        return ending_after(divergence, [*steps[:at], step, *later_steps])

    for count in range(1, len(rows)):
        first = with_rows(rows[:count], [])
        waits = [at in play(first).blocked_after(at + 1) for play in (divergence.play_on_mysql, divergence.play_on_tessera)]
        if waits == [True, False] and DEADLOCK in divergence.play_on_mysql(with_rows(rows[count:], steps[at + 1:])).outcomes.values():
            return True
    return False


def is_same_deadlock_later(divergence):
    """Returns whether two statements were woken together, and the next statement of the one that won on MySQL deadlocks with
    the other. MySQL then has the cycle between the same transactions, and only closes it one statement later."""
    steps, mysql, at = divergence.case.steps, divergence.mysql, divergence.at
    woken = {steps[number].connection for number in mysql.blocked_after(at)}
    return len(woken) == 2 and any(
        {steps[number].connection for number in event.outcomes} == woken and DEADLOCK in event.outcomes.values()
        for event in mysql.events[at + 1:at + 2])


def is_deadlock_of_timing(divergence):
    """Returns the name of the rule that explains a deadlock that only Tessera has reported, or None. There are three
    explanations:

    - MySQL has the same cycle of waits, and has not detected it yet.
    - A statement is waiting on MySQL for a lock that Tessera deliberately lacks. It has gone further on Tessera, so
      the histories already differed before the outcomes showed it.
    - Several statements were woken at once, and MySQL deadlocks too when another one wins the race.
    """
    case, at = divergence.case, divergence.at
    if has_cycle({(case.steps[wait.step].connection, wait.holder) for wait in divergence.waits if wait.mode != "METADATA"
                  and wait.step in divergence.mysql.blocked_after(at + 1) and wait.holder != case.steps[wait.step].connection}):
        return "deadlock-victim"
    earlier = dataclasses.replace(divergence, has_own_waits=False)
    for name in "ddl-queue", "no-next-key-locks", "no-index-locks", "rejected-key-rows":
        if RULES[name](earlier):
            return name
    # Upserts of one key queue at a gap lock on MySQL, and they must queue on Tessera too. So a wait for a gap lock is
    # not enough. MySQL has to show the deadlock when one statement of the gap lock's holder is left out.
    holders = {wait.holder for wait in earlier.waits}
    sent = [event.step for event in divergence.mysql.events[:at + 1]]
    causes = [number for number in sent if case.steps[number].connection in holders and not case.steps[number].is_control]
    if no_gap_locks(earlier) and any(divergence.deadlocks_on_mysql([i for i in sent if i != cause]) for cause in causes):
        return "no-gap-locks"
    tables = sorted({wait.table for wait in earlier.waits if "INSERT_INTENTION" in wait.mode})
    if no_gap_locks(earlier) and any(deadlocks_without_gaps(divergence, cause, table) for cause in causes for table in tables):
        return "no-gap-locks"
    inserts = sorted({wait.step for wait in earlier.waits if "INSERT_INTENTION" in wait.mode})
    if no_gap_locks(earlier) and any(deadlocks_at_later_row(divergence, number) for number in inserts):
        return "no-gap-locks"
    blocked = divergence.mysql.blocked_after(at)
    for late in blocked if len(blocked) > 1 and divergence.steps <= blocked else ():
        if divergence.deadlocks_on_mysql([*(number for number in sent if number != late), late]):
            return "wake-order"
    if is_same_deadlock_later(divergence):
        return "wake-order"
    return "wake-order" if deadlocks_in_other_wake_order(divergence) else None


def has_dirty_source(case, mysql):
    """Returns whether a statement under READ UNCOMMITTED has written values that it read while another statement was
    blocked. The final rows may then differ by the rule dirty-batches."""
    steps = (case.steps[event.step] for at, event in enumerate(mysql.events) if mysql.blocked_after(at))
    return case.level == "READ UNCOMMITTED" and any("SELECT" in step.statement[1:] or step.statement.startswith(
        ("INSERT INTO c", "REPLACE INTO c", "DELETE")) and "TRIGGER" in "".join(case.schema) for step in steps)


def rule_for_final_rows(case, mysql, tessera, play_on_mysql):
    """Returns the name of the rule that excuses other final rows after equal events, or None.

    A ROLLBACK TO SAVEPOINT may wake a statement, which then races with the second statement of the same step. As proof, MySQL
    must end with Tessera's rows if the woken statement goes first."""
    if has_dirty_source(case, mysql):
        return "dirty-batches"
    sent = [event.step for event in mysql.events]
    for at, number in enumerate(sent):
        step = case.steps[number]
        if "; " in step.sql and mysql.blocked_after(at):
            halves = [Step(step.connection, sql) for sql in step.sql.split("; ")]
            steps = (*(case.steps[i] for i in sent[:at]), *halves, *(case.steps[i] for i in sent[at + 1:]))
            if play_on_mysql(dataclasses.replace(case, steps=steps)).final_rows == tessera.final_rows:
                return "wake-order"
    return None


def rule_for(divergence):
    """Returns the name of the rule that excuses the divergence, or None. A deadlock that only Tessera reports has to
    meet the stricter conditions of is_deadlock_of_timing."""
    if divergence.kind == "deadlock only on Tessera":
        return is_deadlock_of_timing(divergence)
    return next((name for name, applies in RULES.items() if applies(divergence)), None)
