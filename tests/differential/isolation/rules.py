"""Rules that recognise Tessera's deliberate differences from MySQL's locking.

The rules examine the first event in which the two traces differ, and every step that differs there needs an excuse of
its own. They excuse only when a statement ends, and which of the results that its isolation level allows it has. The
model (model/history.py) has checked all results before.

- A rule in ROW_WAIT_RULES or METADATA_WAIT_RULES recognises one wait of MySQL that Tessera lacks. It excuses the waiter.
- A rule in STEP_RULES recognises one step that differs.
- A statement with such an excuse holds other locks than on MySQL, so it also excuses the statements that contend with it.

docs/reference/mysql-locking.md describes each rule under its name.
"""
import dataclasses
import functools
import itertools
import re
from typing import Callable

from case import CONSTRAINT_ERRORS, DEADLOCK, FILLER_IDS, INTERRUPT, Case, Step, Trace, Wait, tables_reached
from model.history import History
from servers import has_cycle


NOWAIT, TABLE_CHANGED = "error 3572", "error 1412"
ROW_ERRORS = {f"error {number}" for number in (1062, 1138, 1264, 1452, 3819)}  # A row does not fit the new definition.
# The errors of DDL that depend on no row: a name is missing or taken, or a constraint or expression needs what it would change.
DEFINITION_ERRORS = {f"error {number}" for number in (1050, 1054, 1060, 1061, 1091, 1176, 1359, 1503, 1505, 1701, 1735, 1826, 3821, 3822)}


@dataclasses.dataclass
class Divergence:
    """The first event in which MySQL's trace and Tessera's trace differ. `at` is the number of that event.

    The steps that differ fall into three sets. `early` steps have finished on Tessera and are blocked on MySQL,
    `late` steps the other way round. `wrong` steps have finished on both servers with different outcomes.
    """
    case: Case
    mysql: Trace
    tessera: Trace
    history: History  # The model's replay of Tessera's trace.
    at: int
    play_on_mysql: Callable  # Plays a variation of the case on MySQL, and returns the trace.
    play_on_tessera: Callable

    def __post_init__(self):
        self.expected, self.actual = self.mysql.events[self.at].outcomes, self.tessera.events[self.at].outcomes
        self.sent = self.mysql.events[self.at].step
        self.blocked = self.mysql.blocked_after(self.at)  # The steps that were blocked on both servers before the event.
        self.running = self.blocked | {self.sent}
        self.early = self.actual.keys() - self.expected.keys()
        self.late = self.expected.keys() - self.actual.keys()
        self.wrong = {step for step in self.expected.keys() & self.actual.keys() if self.expected[step] != self.actual[step]}

    @property
    def steps(self):
        return self.early | self.late | self.wrong

    @property
    def waits(self):
        """Returns MySQL's lock waits for the statements that were running during the event."""
        return [wait for event in self.mysql.events[:self.at + 1] for wait in event.waits if wait.step in self.running]

    def waits_of(self, number):
        return [wait for wait in self.waits if wait.step == number]

    def last_waits_of(self, number):
        """Returns the step's waits for the last lock that it has requested on MySQL."""
        waits = self.waits_of(number)
        return [wait for wait in waits if (wait.table, wait.index, wait.record) == (waits[-1].table, waits[-1].index, waits[-1].record)]

    @functools.cached_property
    def rows_wanted(self):
        return self.history.rows_wanted(self.at)

    def depends_on(self, number, other):
        """Returns whether a running step may need a lock that another one, or the transaction of that one, holds or wants."""
        step, other_step = self.case.steps[number], self.case.steps[other]
        if number == other or step.is_control:
            return False
        if any(wait.holder == other_step.connection for wait in self.waits_of(number)):
            return True
        if step.is_ddl or other_step.is_ddl:
            return any(tables_reached(self.case, step) & tables_reached(self.case, sent) for sent in self.sent_by(other_step.connection))
        return bool(self.rows_wanted[number] & (self.rows_wanted[other] | self.history.rows_held(self.at, other_step.connection)))

    @property
    def step(self):
        return self.case.steps[self.sent]

    def sent_by_others(self, number):
        return [other for name in "ABCD" if name != self.case.steps[number].connection for other in self.sent_by(name)]

    def skips_fewer_rows(self, number):
        """Returns whether the step has SKIP LOCKED or NOWAIT, and has met a lock on MySQL but not on Tessera."""
        return number in self.wrong and self.actual[number] != NOWAIT and (
            self.expected[number] == NOWAIT or "SKIP LOCKED" in self.case.steps[number].sql and bool(self.further_ids(number)))

    def further_ids(self, number):
        """Returns the ids of the rows that the step has returned on Tessera and not on MySQL."""
        ours, theirs = (set(re.findall(r"\((\d+),", outcomes[number])) for outcomes in (self.actual, self.expected))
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


def no_gap_locks(divergence, wait):
    """MySQL makes an insert wait for a lock on the whole gap between two index entries, while Tessera locks only the
    range that was read. If Tessera wrongly admits a key inside that range, the model finds the phantom. Under READ
    COMMITTED, InnoDB locks a gap only when it checks for a duplicate."""
    return "INSERT_INTENTION" in wait.mode and (divergence.case.locks_ranges or has_checked_duplicate(divergence, wait))


def checks_next_unique_key(step, wait):
    """Returns whether the wait is for a unique index entry above a key that the step writes. InnoDB's search for a
    duplicate ends on the next larger entry, and locks that entry."""
    inserted = re.findall(r"\((?:\d+|NULL), (\d+), \d+, \d+\)", step.statement) or re.findall(r"SET u = (\d+)", step.statement)
    key = wait.record.split(", ")[0]
    return wait.index == "u" and key.isdigit() and any(int(value) < int(key) for value in inserted)


def no_next_key_locks(divergence, wait):
    """InnoDB also locks the first record after a range, and Tessera does not."""
    return any(reaches_past_range(divergence.case, step, wait) or checks_next_unique_key(step, wait)
               for step in [divergence.case.steps[wait.step], *divergence.sent_by(wait.holder)])


def reads_no_next_key(divergence, number):
    """The record after a range has changed a result on MySQL, without a wait for it."""
    case, sql = divergence.case, divergence.case.steps[number].sql
    if not case.locks_ranges and "PARTITION" in case.schema[0] and number in divergence.wrong & divergence.blocked:
        # MySQL's scan had read ahead in the next partition before it waited, so it misses a row inserted meanwhile.
        counts = [re.fullmatch(r"ok (\d+)", outcomes[number]) for outcomes in (divergence.expected, divergence.actual)]
        return all(counts) and int(counts[0][1]) < int(counts[1][1])
    if not divergence.skips_fewer_rows(number):
        return False
    if divergence.expected[number] == NOWAIT and (" DESC" in sql or "PARTITION" in case.schema[0]):
        return True  # On MySQL, the NOWAIT statement itself has met a locked row after its range.
    # MySQL reports no wait for SKIP LOCKED or NOWAIT, so any row that it has not returned may be the locked one.
    records = [Wait(0, "t", "PRIMARY", "", key, "", "") for key in divergence.further_ids(number)]
    return any(reaches_past_range(case, step, record) for record in records for step in divergence.sent_by_others(number))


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


def scans_index(steps, index):
    return any(re.search(rf"INDEX ?\((t `)?{index}\b", step.sql) for step in steps)


def no_index_locks(divergence, wait):
    """InnoDB locks an entry of a secondary index separately from its row, while Tessera has one lock for each row.

    InnoDB locks the entry first, and keeps that lock while it waits for the row or after it has skipped the row.
    Other statements then wait for the entry, even statements of the transaction that holds the row.
    """
    if wait.index == "PRIMARY" or "INSERT_INTENTION" in wait.mode:
        return False
    steps, held = divergence.case.steps, divergence.sent_by(wait.holder)
    outcomes = [outcome for event in divergence.mysql.events[:divergence.at] for number, outcome in event.outcomes.items()
                if steps[number].connection == wait.holder]
    if wait.index == "t_id" and wait.holder_mode[0] == "S" and "error 1451" in outcomes and not re.match(
            r"DELETE FROM c|UPDATE c SET (t_)?id", steps[wait.step].statement):
        return True  # A failed RESTRICT check has locked the child's entry. MySQL's scan waits for that entry, and Tessera's does not.
    if wait.index == "u" and has_met_duplicate(divergence, wait.step) and scans_index(held, "u"):
        return True  # A scan has locked the unique entry on MySQL. On Tessera it has locked only the row, so a duplicate fails at once.
    if wait.index == "u" and wait.holder_mode[0] == "S" and any(re.search(r"^INSERT (IGNORE )?INTO t |SET u", step.statement) for step in held):
        return True  # A failed duplicate has locked the unique entry. MySQL's scan waits for that entry, and Tessera's does not.
    if wait.index == "t_id" and divergence.actual.get(wait.step) == "error 1451" and not may_have_moved_children(divergence, wait.holder):
        return True  # On MySQL a scan has locked the child's entry. RESTRICT does not wait here, because the child keeps its parent.
    return any(steps[number].connection == wait.holder for number in divergence.blocked) or any(
        "SKIP LOCKED" in step.sql or "NOWAIT" in step.sql for step in held)


def meets_row_instead_of_entry(divergence, number):
    """SKIP LOCKED has met a locked index entry on MySQL. Or another statement waits for an entry there, while on Tessera it
    waits for the row, so that this step queues after it."""
    if divergence.skips_fewer_rows(number):
        return scans_index([divergence.case.steps[number]], "k") and scans_index(divergence.sent_by_others(number), "k")
    return number in divergence.late and any(
        wait.index not in ("PRIMARY", "") and "INSERT_INTENTION" not in wait.mode and divergence.depends_on(number, wait.step)
        for wait in divergence.waits)


def undone_key_change(divergence, wait):
    """The holder is a scan of the unique index that has met the new key of a blocked UPDATE, which has then failed. On InnoDB
    the scan has gone on and locked later rows. On Tessera it still waits for the row of that UPDATE."""
    trace, steps = divergence.mysql, divergence.case.steps
    scans = {number for number in divergence.blocked if steps[number].connection == wait.holder and scans_index([steps[number]], "u")}
    failed = {number for event in trace.events[:divergence.at] for number, outcome in event.outcomes.items()
              if outcome == "error 1062" and steps[number].statement.startswith("UPDATE t SET u ")}
    return any(scans & trace.blocked_after(at) and failed & trace.blocked_after(at) for at in range(divergence.at + 1))


def unwritten_row(divergence, wait):
    """On InnoDB, an insert that waits for its foreign key's parent or for a unique key has already put its row into the primary
    index, so a locking scan waits for that row. Tessera writes a child only after it has locked the parent, and the row of an
    upsert only after it has locked all unique keys."""
    def is_unwritten(step, awaited):
        if wait.table == "c":
            return "INTO c " in step.sql and awaited.table == "t" and awaited.mode[0] == "S"
        is_new_row = wait.index == "PRIMARY" and f"({wait.record}, " not in divergence.case.rows[0]
        return is_new_row and awaited.index == "u" and re.search(r"^REPLACE|^INSERT IGNORE|ON DUPLICATE", step.statement)

    steps = divergence.case.steps
    return any(is_unwritten(steps[other.step], other) for other in divergence.waits if steps[other.step].connection == wait.holder)


def may_keep_rejected_row(divergence, step):
    """Under READ COMMITTED, InnoDB keeps the lock of a row that the WHERE clause rejects if a SELECT or a join has
    found the row by a whole unique key, or if a search for a unique key has waited for it. Tessera releases that lock."""
    if divergence.case.locks_ranges:
        return False
    if " AND t.v " in step.statement and "JOIN t " in step.statement:
        return True
    has_waited = any(divergence.case.steps[wait.step] == step for event in divergence.mysql.events[:divergence.at] for wait in event.waits)
    search = re.search(r"WHERE (?:\w\.)?(id|u) (= \d+|IN \(\d+\)) AND (\w\.)?v ", step.statement)
    return bool(search and (has_waited and search[1] == "u" or re.search(r"JOIN | FOR |\(SELECT", step.statement)))


def rejected_key_rows(divergence, wait):
    return not is_needed(divergence, wait) and any(may_keep_rejected_row(divergence, step) for step in divergence.sent_by(wait.holder))


def skips_no_rejected_row(divergence, number):
    return divergence.skips_fewer_rows(number) and any(may_keep_rejected_row(divergence, step) for step in divergence.sent_by_others(number))


def no_deleted_row_locks(divergence, wait):
    """InnoDB keeps a deleted row until it is purged, and statements that search for the row lock that record. On
    Tessera the row is gone when its deletion commits."""
    case, outcomes = divergence.case, divergence.mysql.outcomes
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    ended = {case.steps[i].connection for i in sent if "COMMIT" in case.steps[i].sql or case.is_autocommit(case.steps[i].connection)}
    has_deletion = any(case.steps[i].connection in ended and re.match(r"DELETE|REPLACE|UPDATE \w SET (id|u|k|t_id)", case.steps[i].statement)
                       and re.fullmatch(r"ok [1-9]\d*", outcomes[i]) for i in sent if i in outcomes)
    # A later statement may insert the row again, so the case is also played without the statements after the divergence.
    return has_deletion and (is_gone(divergence.tessera, wait) or
                             is_gone(divergence.play_on_mysql(ending_after(divergence, [case.steps[i] for i in sent])), wait))


def is_gone(trace, wait):
    """Returns whether the record of a lock wait is missing from the final rows of the trace."""
    key = wait.record.split(", ")
    rows = [row.split(",") for row in re.findall(r"\(([^()]*)\)", trace.final_rows.get(wait.table, ""))]
    columns = COLUMNS.get(wait.table, ())
    return not any(
        row[0] == key[-1] and (wait.index not in columns or row[columns.index(wait.index)] == key[0]) for row in rows)


def dirty_batches(divergence, number):
    """Tessera reads and writes rows in batches, so a blocked statement may have got further or less far than on MySQL. A
    read under READ UNCOMMITTED sees that difference."""
    statement = divergence.case.steps[number].statement
    # A statement that copies a single row has read it before it waits, on both servers.
    written = {key for key in divergence.rows_wanted[number] if f"INTO {key[0]} " in statement}
    has_batches = len(written) != 1 if number in divergence.blocked else bool(divergence.blocked)
    return (divergence.case.level == "READ UNCOMMITTED" and number in divergence.wrong and has_batches
            and "SELECT" in statement and " FOR " not in statement)


def first_error(divergence, number):
    """A change of a primary key fails with ER_DUP_ENTRY on Tessera before any foreign key action, while InnoDB runs those
    actions first. A statement on a large table checks a batch of rows at a time, so it may report any of its violations.
    The model allows another error than the first only in these two cases."""
    moves_key = divergence.case.steps[number].statement.startswith("UPDATE t SET id")
    if divergence.actual.get(number) not in CONSTRAINT_ERRORS:
        return False
    if number in divergence.wrong:
        return divergence.expected[number] in CONSTRAINT_ERRORS
    return moves_key and any(wait.table == "c" for wait in divergence.last_waits_of(number))


def children_of_failed_move(divergence, wait):
    """On MySQL, the foreign key actions of a change of a primary key have locked children before it failed with ER_DUP_ENTRY."""
    failed = (divergence.case.steps[number] for number, outcome in divergence.mysql.outcomes.items() if outcome == "error 1062")
    return wait.table == "c" and any(step in divergence.sent_by(wait.holder) and step.statement.startswith("UPDATE t SET id") for step in failed)


def fewer_deadlocks(divergence, number):
    """MySQL has a deadlock that Tessera does not have, because InnoDB takes more locks. The rule cannot check which
    lock closed the cycle, because InnoDB breaks the cycle before performance_schema shows the last wait. It excuses
    MySQL's victim, and the statement that has closed the cycle."""
    has_closed_cycle = number == divergence.sent and any(wait.holder == divergence.step.connection for wait in divergence.waits)
    return divergence.expected.get(number) == DEADLOCK or DEADLOCK in divergence.expected.values() and has_closed_cycle


def deadlock_victim(divergence, number):
    """Both servers have a deadlock, but they roll back different transactions, or Tessera finds the deadlock later."""
    return fewer_deadlocks(divergence, number) and any(DEADLOCK in event.outcomes.values() for event in divergence.tessera.events[divergence.at:])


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
            was_queued = number in divergence.blocked and any(wait.mode == "METADATA" for wait in divergence.waits_of(number))
            is_used |= not was_queued and number not in divergence.tessera.blocked_after(divergence.at + 1)
            is_written |= bool(re.match(rf"(UPDATE|INSERT INTO|REPLACE INTO) {table} (SET|\()", step.sql) and re.fullmatch(r"ok [1-9]\d*", outcome))
    return is_used


def overtaking_waits(divergence, number):
    """Returns MySQL's waits that a DDL statement has skipped on Tessera, although the holder uses the table that it changes."""
    return [wait for wait in divergence.waits_of(number) if wait.mode == "METADATA" and number in divergence.early and
            target_of(divergence.case.steps[number]) == wait.table and has_used(divergence, wait.holder, wait.table)]


def ddl_without_effect(divergence, number):
    """DDL that fails on the definitions alone, or that changes nothing, does not wait on Tessera. It changes nothing if the same
    statement has succeeded before, alone or with further actions."""
    step = divergence.case.steps[number]
    is_repeated = any(other != number and f"{divergence.case.steps[other].sql},".startswith(f"{step.sql},") and outcome.startswith("ok")
                      for event in divergence.tessera.events[:divergence.at + 1] for other, outcome in event.outcomes.items())
    return step.is_ddl and number in divergence.early and (
        divergence.actual[number] in DEFINITION_ERRORS or is_repeated and bool(re.search(r" MODIFY | ALTER |PARTITION BY", step.sql)))


def ddl_waits_first(divergence, number):
    """MySQL's ALGORITHM=COPY waits for readers only after it has copied the rows, so a row that does not fit fails it at once.
    Tessera's ALTER TABLE waits for all users of the table before it reads a row."""
    step = divergence.case.steps[number]
    is_linked = "FOREIGN KEY" in divergence.case.text() and target_of(step) in ("t", "c")  # A write to one reads the other.
    return number in divergence.late and step.sql.startswith("ALTER") and divergence.expected[number] in ROW_ERRORS and any(
        has_used(divergence, name, table) for name in "ABCD" for table in ("tc" if is_linked else [target_of(step)]))


def ddl_first_error(divergence, number):
    """An ALTER TABLE with two faulty actions may report either fault. The model has checked that it has Tessera's fault."""
    has_two_actions = re.fullmatch(r"ALTER TABLE .*, (ADD|DROP|MODIFY) .*", divergence.case.steps[number].sql)
    return bool(has_two_actions) and {divergence.expected.get(number), divergence.actual.get(number)} <= DEFINITION_ERRORS


def ddl_late_reader(divergence, number):
    """A transaction has read a table without locks while an ALTER TABLE was copying it. On MySQL that read has waited for the
    ALTER, so the transaction uses the new table. On Tessera it has read the old one, and later DDL does not wait for it."""
    case, events = divergence.case, divergence.mysql.events[:divergence.at + 1]
    queued = {wait.step for event in events for wait in event.waits if wait.mode == "METADATA"}

    def is_late_read(read, table):
        step = case.steps[read]
        is_source = re.match(rf"(INSERT|REPLACE) INTO (?!{table} )\w+ \(.*\) SELECT ", step.statement) and not case.locks_ranges
        return read in queued and (step.is_plain_read and case.level != "SERIALIZABLE" or is_source)

    waits = overtaking_waits(divergence, number)
    return bool(waits) and any("ALGORITHM = COPY" in case.steps[event.step].sql for event in events) and all(
        is_late_read(event.step, wait.table) for wait in waits for event in events
        if case.steps[event.step].connection == wait.holder and re.search(rf"(FROM|UPDATE|INTO|JOIN) {wait.table} ", case.steps[event.step].sql))


def ddl_related_tables(divergence, wait):
    """MySQL's DDL also waits for the users of the tables at the other end of a foreign key. A statement on MySQL also uses every
    table that its triggers or foreign keys could reach. Tessera's DDL waits only for the users of the table that it changes."""
    step = divergence.case.steps[wait.step]
    is_user = target_of(step) == wait.table and has_used(divergence, wait.holder, wait.table)
    return step.is_ddl and not is_user and bool(re.search("FOREIGN KEY|TRIGGER", divergence.case.text()))


def ddl_queue(divergence, wait):
    """On Tessera, a statement need not queue after a DDL statement that is waiting."""
    since = next(at for at, event in enumerate(divergence.mysql.events) if wait in event.waits)
    return any(divergence.case.steps[other].is_ddl for other in divergence.mysql.blocked_after(since + 1) - {wait.step})


def is_prepared(divergence, connection):
    return any(step.sql.startswith("XA PREPARE") for step in divergence.sent_by(connection)[-1:])


def ddl_prepared_reader(divergence, wait):
    """On Tessera, DDL waits for a prepared XA branch only if the branch has locked rows of the table."""
    has_locked = any(table == wait.table for table, _ in divergence.history.rows_locked(divergence.at, wait.holder))
    return divergence.case.steps[wait.step].is_ddl and is_prepared(divergence, wait.holder) and not has_locked


def prepared_branch(divergence, number):
    """Under READ COMMITTED, InnoDB's UPDATE skips a locked row whose last committed version does not match. Tessera
    waits if the version of a prepared XA branch may match, because the branch may already have committed in another shard."""
    prepared = [name for name in "ABCD" if is_prepared(divergence, name)]
    return (number in divergence.late and not divergence.case.locks_ranges and divergence.case.steps[number].statement.startswith("UPDATE")
            and any(divergence.history.needs_write_of(divergence.at, number, name) for name in prepared))


def escalated_queue(divergence, wait):
    """Tessera replaces the row locks of a large shared scan with range locks. A writer that waits for such a range
    is not in the row's lock queue, so a later reader does not queue after the writer as it does on InnoDB."""
    may_escalate = "RECURSIVE" in divergence.case.rows[-1] or divergence.tessera.has_small_batches
    return may_escalate and wait.mode[0] == "S" and any(
        divergence.case.steps[other.step].connection == wait.holder and other.record == wait.record for other in divergence.waits)


def outcome_on_mysql(divergence, rewrite):
    """Returns the outcome that the event's own step has at once on MySQL, or None if it blocks, after all SQL was rewritten."""
    sent = [divergence.case.steps[event.step] for event in divergence.mysql.events[:divergence.at + 1]]
    case = ending_after(divergence, sent)
    variation = dataclasses.replace(case, schema=tuple(map(rewrite, case.schema)),
                                    steps=tuple(Step(step.connection, rewrite(step.sql)) for step in case.steps))
    if variation == case:
        return divergence.expected.get(divergence.sent)
    return next((event.outcomes.get(event.step) for event in divergence.play_on_mysql(variation).events if event.step == divergence.at), "unsent")


def failed_partition_scan(divergence, number):
    """MySQL starts an ordered scan of a partitioned table in its first partition. If NOWAIT fails there, the statement has locked
    nothing in the others, while Tessera has locked the range up to the locked row. As proof, MySQL must block too without partitions."""
    has_failed = any(NOWAIT in event.outcomes.values() for event in divergence.mysql.events[:divergence.at])
    return has_failed and number == divergence.sent and number in divergence.late and (
        outcome_on_mysql(divergence, lambda sql: sql.partition(" PARTITION BY ")[0]) is None)


def expiring_conflict(divergence, number):
    """In a table with a time to live, a duplicate counts only while it is alive. So INSERT IGNORE locks its row under SERIALIZABLE,
    and any insert waits for a prepared branch that has written the row. The step must have met such a duplicate, or need a row
    of a transaction that has. As proof, Tessera must behave like MySQL without the time to live."""
    case, at = divergence.case, divergence.at
    lasting = dataclasses.replace(case, variants=tuple(sql for sql in case.variants if "TTL=" not in sql))
    conflicts = [event.step for event in divergence.mysql.events[:at + 1]
                 if case.level == "SERIALIZABLE" and "INSERT IGNORE" in case.steps[event.step].statement]
    if (divergence.expected.get(number) == "error 1062" or "INSERT IGNORE" in case.steps[number].statement) and any(
            is_prepared(divergence, name) and divergence.rows_wanted[number] & divergence.history.rows_locked(at, name) for name in "ABCD"):
        conflicts.append(number)
    return lasting != case and number in divergence.late and any(
        other == number or divergence.rows_wanted[number] & divergence.history.rows_held(at, case.steps[other].connection)
        for other in conflicts) and divergence.play_on_tessera(lasting).events[:at + 1] == divergence.mysql.events[:at + 1]


def ddl_snapshot(divergence, number):
    """After DDL has rebuilt a table, MySQL fails every use of the table by a transaction with an older snapshot,
    with ER_TABLE_DEF_CHANGED (1412). Tessera fails only the statements that would read from that snapshot."""
    reads_snapshot = divergence.case.steps[number].is_plain_read and divergence.case.level != "SERIALIZABLE"
    return divergence.expected.get(number) == TABLE_CHANGED and any(
        re.search("ADD (COLUMN|INDEX|CONSTRAINT)", step.sql) if reads_snapshot else step.is_ddl for step in divergence.sent_by_others(number))


def ddl_moved_column(divergence, number):
    """InnoDB rebuilds a table to move a column, so a read from an older snapshot gets ER_TABLE_DEF_CHANGED (1412). Tessera
    rewrites no row, and serves the read. As proof, MySQL must return the same rows if the move is left out."""
    return number == divergence.sent and number in divergence.wrong and divergence.expected[number] == TABLE_CHANGED and (
        outcome_on_mysql(divergence, lambda sql: re.sub(r"^ALTER TABLE \w+ MODIFY [^,]* (FIRST|AFTER \w+)$", "DO 0", sql))
        == divergence.actual[number])


def ddl_functional_index(divergence, number):
    """Tessera stores the values of an indexed expression in the rows, so adding such an index rebuilds the table, and a read from
    an older snapshot gets ER_TABLE_DEF_CHANGED (1412). As proof, MySQL must fail in the same way if it rebuilds the table too."""
    return number == divergence.sent and divergence.step.is_plain_read and divergence.actual.get(number) == TABLE_CHANGED and (
        outcome_on_mysql(divergence, lambda sql: re.sub(r"^ALTER TABLE \w+ ADD INDEX \w+ \(\(.*\)\)$", r"\g<0>, ALGORITHM = COPY", sql))
        == TABLE_CHANGED)


def is_one_queue(waits):
    """Returns whether all these waits are for an exclusive lock on the same record."""
    return len({(wait.table, wait.index, wait.record) for wait in waits}) == 1 and all(wait.mode[0] == "X" for wait in waits)


def wake_order(divergence, number):
    """Statements that one commit wakes race for their next locks, on MySQL too, so Tessera may have another winner.
    The statement after a ROLLBACK TO SAVEPOINT races with those that the rollback wakes. Statements that wait for the
    same exclusive lock do not race, because they get the lock in turn."""
    has_rollback = "; " in divergence.step.sql
    racers = divergence.running if has_rollback else divergence.blocked
    if not has_rollback and is_one_queue([wait for wait in divergence.waits if wait.step in racers]):
        return False
    has_woken = has_rollback or any(races(divergence)) or divergence.step.is_ending
    return has_woken and number in racers and any(divergence.depends_on(number, other) for other in racers)


ROW_WAIT_RULES = {
    "no-gap-locks": no_gap_locks,
    "no-next-key-locks": no_next_key_locks,
    "no-index-locks": no_index_locks,
    "undone-key-change": undone_key_change,
    "unwritten-row": unwritten_row,
    "rejected-key-rows": rejected_key_rows,
    "escalated-queue": escalated_queue,
    "first-error": children_of_failed_move,
    "no-deleted-row-locks": no_deleted_row_locks,
}
METADATA_WAIT_RULES = {
    "ddl-related-tables": ddl_related_tables,
    "ddl-queue": ddl_queue,
    "ddl-prepared-reader": ddl_prepared_reader,
}
STEP_RULES = {
    "deadlock-victim": deadlock_victim,
    "fewer-deadlocks": fewer_deadlocks,
    "no-next-key-locks": reads_no_next_key,
    "no-index-locks": meets_row_instead_of_entry,
    "rejected-key-rows": skips_no_rejected_row,
    "failed-partition-scan": failed_partition_scan,
    "ddl-without-effect": ddl_without_effect,
    "ddl-waits-first": ddl_waits_first,
    "ddl-first-error": ddl_first_error,
    "ddl-late-reader": ddl_late_reader,
    "prepared-branch": prepared_branch,
    "ddl-snapshot": ddl_snapshot,
    "ddl-moved-column": ddl_moved_column,
    "ddl-functional-index": ddl_functional_index,
    "first-error": first_error,
    "dirty-batches": dirty_batches,
    "expiring-conflict": expiring_conflict,
}
RULES = {*ROW_WAIT_RULES, *METADATA_WAIT_RULES, *STEP_RULES, "wake-order"}


def rules_for_waits(divergence, waits):
    """Yields the names of the rules by which Tessera lacks one of these waits."""
    for wait in waits:
        rules = METADATA_WAIT_RULES if wait.mode == "METADATA" else ROW_WAIT_RULES
        yield from (name for name, applies in rules.items() if applies(divergence, wait))


# ---- deadlocks that only Tessera reports ----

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
    victims = {number for number, outcome in divergence.actual.items() if outcome == DEADLOCK}
    earlier = [wait for wait in divergence.waits
               if wait.step in divergence.blocked and victims <= {wait.step} | dependents_of(divergence, {wait.step})]
    for name in rules_for_waits(divergence, earlier):
        if name in ("ddl-queue", "no-next-key-locks", "no-index-locks", "rejected-key-rows"):
            return name
    # Upserts of one key queue at a gap lock on MySQL, and they must queue on Tessera too. So a wait for a gap lock is
    # not enough. MySQL has to show the deadlock when one statement of the gap lock's holder is left out.
    gap_waits = [wait for wait in earlier if no_gap_locks(divergence, wait)]
    holders = {wait.holder for wait in gap_waits}
    sent = [event.step for event in divergence.mysql.events[:at + 1]]
    causes = [number for number in sent if case.steps[number].connection in holders and not case.steps[number].is_control]
    if any(divergence.deadlocks_on_mysql([i for i in sent if i != cause]) for cause in causes):
        return "no-gap-locks"
    tables = sorted({wait.table for wait in gap_waits})
    if any(deadlocks_without_gaps(divergence, cause, table) for cause in causes for table in tables):
        return "no-gap-locks"
    inserts = sorted({wait.step for wait in gap_waits})
    if any(deadlocks_at_later_row(divergence, number) for number in inserts):
        return "no-gap-locks"
    blocked = divergence.mysql.blocked_after(at)
    for late in blocked if len(blocked) > 1 and divergence.steps <= blocked else ():
        if divergence.deadlocks_on_mysql([*(number for number in sent if number != late), late]):
            return "wake-order"
    if is_same_deadlock_later(divergence):
        return "wake-order"
    return "wake-order" if deadlocks_in_other_wake_order(divergence) else None


# ---- the decision ----

def has_dirty_source(case, mysql):
    """Returns whether a statement under READ UNCOMMITTED has written values that it read while it or another statement was
    blocked. The final rows may then differ by the rule dirty-batches."""
    steps = (case.steps[event.step] for at, event in enumerate(mysql.events) if mysql.blocked_after(at) or mysql.blocked_after(at + 1))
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


def dependents_of(divergence, causes):
    """Returns the running steps that may wait for one of `causes`, directly or through other running steps."""
    found = set()
    while more := {number for number in divergence.running - found if any(divergence.depends_on(number, other) for other in causes | found)}:
        found |= more
    return found


def is_needed(divergence, wait):
    """Returns whether the wait is for a row that the waiter needs and that the holder has locked on Tessera too."""
    key = wait.record.split(", ")[-1]
    rows = divergence.rows_wanted[wait.step] & divergence.history.rows_locked(divergence.at, wait.holder)
    return "INSERT_INTENTION" not in wait.mode and key.isdigit() and (wait.table, int(key)) in rows


def own_rule(divergence, number):
    """Returns the name of the rule that concerns this differing step itself, or None."""
    if divergence.case.steps[number].is_control:
        return None
    if overtaking_waits(divergence, number):
        return next((name for name in ("ddl-without-effect", "ddl-late-reader") if STEP_RULES[name](divergence, number)), None)
    # Without a wait, a statement ends earlier or reads the rows at another time. That does not explain why it ends later.
    waits = divergence.last_waits_of(number) if number in divergence.early else []
    if number in divergence.wrong:
        waits = [wait for wait in divergence.waits_of(number) if not is_needed(divergence, wait)]
    names = (name for name, applies in STEP_RULES.items() if applies(divergence, number))
    return next(itertools.chain(names, rules_for_waits(divergence, waits)), None)


def rule_for(divergence):
    """Returns the name of a rule if every step that differs has an excuse, and otherwise None."""
    rules = {number: name for number in sorted(divergence.steps) if (name := own_rule(divergence, number))}
    if divergence.kind == "deadlock only on Tessera":
        if not (name := is_deadlock_of_timing(divergence)):
            return None
        rules = {number: name for number in divergence.steps if number in rules or divergence.actual.get(number) == DEADLOCK}
    rest = divergence.steps - rules.keys()
    if any(overtaking_waits(divergence, number) for number in rest):
        return None
    for number in sorted(divergence.running - rules.keys()) if rest else ():
        if name := next(rules_for_waits(divergence, divergence.waits_of(number)), None):
            rules[number] = name  # The statement may have got further on Tessera, although its outcome does not show it.
    for number in [number for number in rest if wake_order(divergence, number)]:
        rules.setdefault(number, "wake-order")
        rest.remove(number)
    return next(iter(rules.values()), None) if not rest or rest <= dependents_of(divergence, rules.keys()) else None
