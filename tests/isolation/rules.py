"""The deliberate differences from MySQL. Each rule has a line with its name in docs/reference/mysql-locking.md.

A rule looks at the first event in which the two traces differ, and at the lock waits that MySQL has shown until then.
It excuses only that event. The rest of the history must still pass the checks in compare.py.
"""
import dataclasses
import itertools
import re
from typing import Callable

from case import CONSTRAINT_ERRORS, DEADLOCK, INTERRUPT, Case, Step, Trace, Wait
from servers import has_cycle


NOWAIT = "error 3572"


@dataclasses.dataclass
class Divergence:
    """The first event in which two traces differ."""
    case: Case
    mysql: Trace
    tessera: Trace
    at: int
    play_on_mysql: Callable  # plays a variation of the case on MySQL, and returns the trace
    has_own_waits: bool = True  # whether `waits` includes those of the statement that the event has sent

    def __post_init__(self):
        self.expected, self.actual = self.mysql.events[self.at].outcomes, self.tessera.events[self.at].outcomes
        self.early = self.actual.keys() - self.expected.keys()  # finished on Tessera, blocked on MySQL
        self.late = self.expected.keys() - self.actual.keys()
        self.wrong = {step for step in self.expected.keys() & self.actual.keys() if self.expected[step] != self.actual[step]}

    @property
    def steps(self):
        return self.early | self.late | self.wrong

    @property
    def waits(self):
        """MySQL's waits of the statements that were running during the event."""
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
        """Whether the only difference is that SKIP LOCKED or NOWAIT has met a lock on MySQL, and none here."""
        number = self.mysql.events[self.at].step
        return self.steps == self.wrong == {number} and self.actual[number] != NOWAIT and (
            self.expected[number] == NOWAIT or "SKIP LOCKED" in self.step.sql and bool(self.further_ids))

    @property
    def further_ids(self):
        """The ids of the rows that only Tessera has returned."""
        ours, theirs = (set(re.findall(r"\((\d+),", "".join(outcomes.values()))) for outcomes in (self.actual, self.expected))
        return ours - theirs

    def deadlocks_on_mysql(self, case):
        return DEADLOCK in self.play_on_mysql(case).outcomes.values()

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


# ---- what a statement's condition covers ----

COLUMNS = {"t": ("id", "u", "k", "v"), "c": ("id", "t_id", "v")}
RANGE = re.compile(r"WHERE (?:\w\.)?(id|u|k|t_id) (BETWEEN|<=|<|>=|>|=|IN) \(?(\d+)(?: AND (\d+))?")


def values_of(case, wait, column):
    """Returns the values that the locked record may have in the column: the one in its key, or else the row's first
    value and every number that a later statement could have put there."""
    key = wait.record.split(", ")
    if column in ("id", wait.index):
        text = key[-1 if column == "id" else 0]
        return [int(text)] if text.isdigit() else []
    rows = " ".join(sql for sql in case.rows if sql.startswith(f"INSERT INTO {wait.table} VALUES"))
    texts = " ".join([rows, *(step.sql for step in case.steps if step.sql.count(f"INTO {wait.table} "))])
    place = COLUMNS[wait.table].index(column)
    values = [row.split(", ")[place] for row in re.findall(rf"\(((?:{key[-1]}|NULL), [\d, ]+)\)", texts)]
    values += re.findall(rf"SET {column} = (\d+)", " ".join(step.sql for step in case.steps))
    return [int(value) for value in values]


def reaches_past_range(case, step, wait):
    """InnoDB finds the end of a range by locking the first record outside it. Only an ascending scan of the primary key
    is spared that, if it takes gap locks and the table has no partitions."""
    spares_primary_key = case.locks_ranges and not (wait.table == "t" and "PARTITION" in case.schema[0])
    if wait.table == "t" and "PARTITION" in case.schema[0] and re.search(r" ORDER BY |^UPDATE|^DELETE", step.statement):
        return True  # to merge the partitions, it also reads one row ahead in each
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

def no_gap_locks(divergence):
    """MySQL makes an insert wait for a lock on the whole gap. If the key lies in a range that was really read, and Tessera
    lets it in, the serial replay shows the phantom. Under READ COMMITTED only a duplicate check locks a gap."""
    return any("INSERT_INTENTION" in wait.mode and (divergence.case.locks_ranges or wait.index == "u" or any(
        re.search(r"^REPLACE|^INSERT IGNORE|ON DUPLICATE", step.statement) for step in divergence.sent_by(wait.holder))) for wait in divergence.waits)


def checks_next_unique_key(step, wait):
    """InnoDB's search for a duplicate in a unique index ends on the next larger entry, and locks it."""
    inserted = re.findall(r"\((?:\d+|NULL), (\d+), \d+, \d+\)", step.statement) or re.findall(r"SET u = (\d+)", step.statement)
    key = wait.record.split(", ")[0]
    return wait.index == "u" and key.isdigit() and any(int(value) < int(key) for value in inserted)


def no_next_key_locks(divergence):
    case = divergence.case
    if not case.locks_ranges and "PARTITION" in case.schema[0] and divergence.wrong and divergence.steps <= divergence.mysql.blocked_after(divergence.at):
        counts = [re.fullmatch(r"ok (\d+)", outcomes[step]) for step in divergence.wrong for outcomes in (divergence.expected, divergence.actual)]
        if len(counts) == 2 and all(counts) and int(counts[0][1]) < int(counts[1][1]):
            return True  # the scan had read ahead in the next partition before it waited, and misses a row that came meanwhile
    if divergence.skips_fewer_rows:  # MySQL shows no wait, so any row that it has not returned may be the locked one
        if NOWAIT in divergence.expected.values() and (" DESC" in divergence.step.sql or "PARTITION" in case.schema[0]):
            return True  # the statement itself has met the lock of a row after its range
        records = [Wait(0, "t", "PRIMARY", "", key, "", "") for key in divergence.further_ids]
        return any(reaches_past_range(case, step, record) for record in records for step in divergence.sent_by_others)
    return any(reaches_past_range(case, step, wait) or checks_next_unique_key(step, wait)
               for wait in divergence.waits if wait.mode != "METADATA"
               for step in [case.steps[wait.step], *divergence.sent_by(wait.holder)])


def no_index_locks(divergence):
    """InnoDB locks an entry of a secondary index before its row, and keeps that lock while it waits for the row or after it
    has skipped the row. Other statements then meet the entry's lock, even those of the row's owner."""
    if divergence.skips_fewer_rows:
        return "INDEX (k)" in divergence.step.sql and any(re.search(r"INDEX ?\((t `)?k", other.sql) for other in divergence.sent_by_others)
    outcomes, steps = divergence.mysql.outcomes, divergence.case.steps
    has_checked_child = any(outcomes.get(event.step) == "error 1451" for event in divergence.mysql.events[:divergence.at])
    if has_checked_child and divergence.steps == divergence.late and all(re.search(r"\bc\b", steps[i].sql) for i in divergence.late):
        return True  # RESTRICT has locked the child's entry there, and the whole child here
    if divergence.steps == divergence.late and any(wait.index not in ("PRIMARY", "") and "GAP,INS" not in wait.mode for wait in divergence.waits):
        return True  # a statement queues for an entry there and for the row here, where later statements queue after it
    if any(wait.index == "u" and divergence.actual.get(wait.step) in ("error 1062", "ok 0") for wait in divergence.waits) and any(
            re.search(r"INDEX ?\((t `)?u", other.sql) for other in divergence.sent_by_others):
        return True  # a scan has locked the entry there, and only the row here, which a duplicate does not need
    if any(wait.index == "u" and wait.holder_mode[0] == "S" and wait.step in divergence.early and any(
            re.search(r"^INSERT (IGNORE )?INTO t |SET u", step.statement) for step in divergence.sent_by(wait.holder)) for wait in divergence.waits):
        return True  # the reverse: a duplicate has locked the entry, which a scan does not need here
    if any(wait.index == "t_id" and divergence.actual.get(wait.step) == "error 1451" and not any(
            re.search(r"^DELETE|^REPLACE|SET (t_)?id|INTO c ", step.statement) for step in divergence.sent_by(wait.holder)) for wait in divergence.waits):
        return True  # On MySQL a scan has locked the child's entry. RESTRICT does not wait here, because the child keeps its parent.
    waiting = {steps[number].connection for number in divergence.mysql.blocked_after(divergence.at)}
    return any(wait.index not in ("PRIMARY", "") and (
        wait.holder in waiting or any("SKIP LOCKED" in step.sql or "NOWAIT" in step.sql for step in divergence.sent_by(wait.holder)))
        for wait in divergence.waits)


def unwritten_child(divergence):
    """An insert that waits for its parent has put its row into InnoDB's primary index already."""
    blocked = {divergence.case.steps[number].connection: divergence.case.steps[number] for number in divergence.mysql.blocked_after(divergence.at)}
    for_parent = {divergence.case.steps[wait.step].connection for wait in divergence.waits if wait.table == "t" and wait.mode[0] == "S"}
    return any(wait.table == "c" and wait.step in divergence.early and wait.holder in for_parent and "INTO c " in blocked[wait.holder].sql
               for wait in divergence.waits if wait.holder in blocked)


def rejected_key_rows(divergence):
    """Under READ COMMITTED, InnoDB keeps the lock of a rejected row if a SELECT or a join has found it by a whole unique key."""
    def may_keep(step):
        if " AND t.v " in step.statement and "JOIN t " in step.statement:
            return True
        is_by_key = re.search(r"WHERE (\w\.)?(id|u) (= \d+|IN \(\d+\)) AND (\w\.)?v ", step.statement)
        return bool(is_by_key) and ("JOIN " in step.statement or " FOR " in step.statement or "(SELECT" in step.statement)

    if divergence.case.locks_ranges:
        return False
    if divergence.skips_fewer_rows:
        return any(map(may_keep, divergence.sent_by_others))
    return any(may_keep(step) for wait in divergence.waits if wait.step in divergence.early for step in divergence.sent_by(wait.holder))


def no_deleted_row_locks(divergence):
    """InnoDB keeps a deleted row until it is purged, and statements that look for the row lock that record."""
    case, outcomes = divergence.case, divergence.mysql.outcomes
    sent = [event.step for event in divergence.mysql.events[:divergence.at + 1]]
    ended = {case.steps[i].connection for i in sent if "COMMIT" in case.steps[i].sql or case.is_autocommit(case.steps[i].connection)}
    has_deletion = any(case.steps[i].connection in ended and re.match(r"DELETE|REPLACE|UPDATE \w SET (id|u|k|t_id)", case.steps[i].statement)
                       and re.fullmatch(r"ok [1-9]\d*", outcomes[i]) for i in sent if i in outcomes)
    return has_deletion and any(is_gone(divergence.tessera, wait) for wait in divergence.waits if wait.step in divergence.early | divergence.late)


def is_gone(trace, wait):
    """Whether the final rows lack the locked record."""
    key = wait.record.split(", ")
    rows = [row.split(",") for row in re.findall(r"\(([^()]*)\)", trace.final_rows.get(wait.table, ""))]
    columns = COLUMNS.get(wait.table, ())
    return wait.mode != "METADATA" and not any(
        row[0] == key[-1] and (wait.index not in columns or row[columns.index(wait.index)] == key[0]) for row in rows)


def dirty_batches(divergence):
    """A blocked statement has read ahead, and has written more or fewer rows than on MySQL. Dirty reads show both."""
    statements = [divergence.case.steps[step].statement for step in divergence.steps]
    return (divergence.case.level == "READ UNCOMMITTED" and divergence.steps == divergence.wrong
            and all("SELECT" in statement for statement in statements) and bool(divergence.mysql.blocked_after(divergence.at)))


def first_error(divergence):
    """A statement breaks two constraints, or fails with ER_DUP_ENTRY here before MySQL has run its foreign key actions."""
    failed_moves = {divergence.case.steps[step].connection for step, outcome in divergence.mysql.outcomes.items()
                    if outcome == "error 1062" and divergence.case.steps[step].statement.startswith("UPDATE t SET id")}
    if any(wait.table == "c" and wait.holder in failed_moves and wait.step in divergence.early for wait in divergence.waits):
        return True  # those actions have locked children there
    if divergence.late or not all(divergence.actual[step] in CONSTRAINT_ERRORS for step in divergence.steps):
        return False
    has_foreign_key = any("FOREIGN KEY" in sql for sql in divergence.case.schema)
    return has_foreign_key and all(divergence.expected[step] in CONSTRAINT_ERRORS for step in divergence.wrong) and all(
        divergence.case.steps[step].statement.startswith("UPDATE t SET id") for step in divergence.early)


def deadlock_victim(divergence):
    later = [outcome for event in divergence.tessera.events[divergence.at:] for outcome in event.outcomes.values()]
    return DEADLOCK in divergence.expected.values() and DEADLOCK in later


def fewer_deadlocks(divergence):
    """InnoDB breaks the cycle before its last wait can be seen, so nothing tells which of its further locks closed it."""
    return divergence.kind == "deadlock only on MySQL"


def ddl_queue(divergence):
    """Statements need not queue after DDL that waits. The DDL itself must wait for the writers of its table."""
    case, outcomes = divergence.case, divergence.tessera.outcomes
    if divergence.steps == divergence.late and all(case.steps[step].is_ddl for step in divergence.late):
        return bool(divergence.mysql.blocked_after(divergence.at))  # DDL waits for running statements on other tables too
    waits = [wait for wait in divergence.waits if wait.mode == "METADATA"]
    for wait in waits:
        if wait.step in divergence.early and case.steps[wait.step].is_ddl and wait.holder_mode == "SHARED_WRITE":
            steps = [(i, step) for i, step in enumerate(case.steps) if step in divergence.sent_by(wait.holder)]
            writes = [i for i, step in steps if re.match(rf"(UPDATE|INSERT INTO|REPLACE INTO) {wait.table} (SET|\()", step.sql)]
            has_ended = any(step.is_ending or outcomes.get(i) == DEADLOCK for i, step in steps)
            if not has_ended and any(re.fullmatch(r"ok [1-9]\d*", outcomes.get(i, "")) for i in writes):
                return False
    return bool(waits)


def prepared_branch(divergence):
    """A shard cannot tell whether a prepared XA branch has been committed in another shard, so it waits for the decision."""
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
    """A writer that waits for an escalated shared scan is in no row's queue, so a later reader does not queue after it."""
    waiting = {divergence.case.steps[number].connection for number in divergence.mysql.blocked_after(divergence.at)}
    waits = [wait for wait in divergence.waits if wait.step in divergence.early]
    return "RECURSIVE" in divergence.case.rows[-1] and divergence.steps == divergence.early and bool(waits) and all(
        wait.mode[0] == "S" and wait.holder in waiting for wait in waits)


def ddl_snapshot(divergence):
    """MySQL refuses every use of a rebuilt table to an older snapshot. Tessera refuses only what would read that snapshot."""
    has_ddl = any(step.is_ddl for step in divergence.sent_by_others)
    if any(divergence.case.steps[step].is_plain_read for step in divergence.steps) and divergence.case.level != "SERIALIZABLE":
        has_ddl = any("ADD COLUMN" in step.sql or "ADD INDEX" in step.sql for step in divergence.sent_by_others)
    return has_ddl and all(divergence.expected.get(step) == "error 1412" for step in divergence.steps)


def racers(divergence):
    """The statements that the event may have woken, and one that follows a rollback in the same packet."""
    blocked = divergence.mysql.blocked_after(divergence.at)
    return blocked | {divergence.mysql.events[divergence.at].step} if "; " in divergence.step.sql else blocked


def is_one_queue(waits):
    """Returns whether all these waits are for an exclusive lock on the same record."""
    return len({(wait.table, wait.index, wait.record) for wait in waits}) == 1 and all(wait.mode[0] == "X" for wait in waits)


def wake_order(divergence):
    """Statements that one commit wakes race with each other, on MySQL too. Waiters for one exclusive lock do not."""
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
    "unwritten-child": unwritten_child,
    "rejected-key-rows": rejected_key_rows,
    "ddl-queue": ddl_queue,
    "prepared-branch": prepared_branch,
    "read-only-branch": read_only_branch,
    "escalated-queue": escalated_queue,
    "ddl-snapshot": ddl_snapshot,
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
    behaves as if the statement's thread had been descheduled just before it requested the contended lock. The variation stops
    at the divergence and only ends the transactions, so that a later, unrelated deadlock proves nothing."""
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
    endings = (step for number, step in enumerate(case.steps) if number not in sent and step.is_control)
    return dataclasses.replace(case, steps=(*steps, *endings))


def deadlocks_in_other_wake_order(divergence):
    """Returns whether MySQL has the deadlock too if other statements win one of its races."""
    return any(divergence.deadlocks_on_mysql(with_late_arrivals(divergence, at, late))
               for at, blocked in races(divergence) for count in range(1, len(blocked))
               for late in itertools.permutations(sorted(blocked), count))


def is_deadlock_of_timing(divergence):
    """Returns the rule by which only timing has spared MySQL this deadlock, or None. Either a statement waits there for a lock
    that Tessera deliberately lacks, so that the histories had parted unseen. Or several statements were woken at once, and MySQL
    deadlocks too when one of them arrives a moment later."""
    case, at = divergence.case, divergence.at
    if has_cycle({(case.steps[wait.step].connection, wait.holder) for wait in divergence.waits if wait.mode != "METADATA"
                  and wait.step in divergence.mysql.blocked_after(at + 1) and wait.holder != case.steps[wait.step].connection}):
        return "deadlock-victim"  # MySQL has the cycle too, and has not noticed it
    earlier = dataclasses.replace(divergence, has_own_waits=False)
    for name in "ddl-queue", "no-next-key-locks", "no-index-locks":
        if RULES[name](earlier):
            return name
    # Upserts of one key queue at a gap lock on MySQL, and must queue here too. So a gap lock needs proof: MySQL has to
    # deadlock without one of its holder's statements.
    holders = {wait.holder for wait in earlier.waits}
    causes = [number for number, step in enumerate(case.steps) if step.connection in holders and not step.is_control]
    if no_gap_locks(earlier) and any(divergence.deadlocks_on_mysql(case.without_steps({number})) for number in causes):
        return "no-gap-locks"
    blocked = divergence.mysql.blocked_after(at)
    sent = [event.step for event in divergence.mysql.events[:at + 1]]
    for late in blocked if len(blocked) > 1 and divergence.steps <= blocked else ():
        order = [*(number for number in sent if number != late), late, *(i for i in range(len(case.steps)) if i not in sent)]
        if divergence.deadlocks_on_mysql(dataclasses.replace(case, steps=tuple(case.steps[number] for number in order))):
            return "wake-order"
    return "wake-order" if deadlocks_in_other_wake_order(divergence) else None


def has_dirty_source(case, mysql):
    """Whether a statement has written what it read under READ UNCOMMITTED while another one was blocked (dirty-batches)."""
    steps = (case.steps[event.step] for at, event in enumerate(mysql.events) if mysql.blocked_after(at))
    return case.level == "READ UNCOMMITTED" and any("SELECT" in step.statement[1:] or step.statement.startswith(
        ("INSERT INTO c", "REPLACE INTO c", "DELETE")) and "TRIGGER" in "".join(case.schema) for step in steps)


def rule_for(divergence):
    """Returns the name of the rule that excuses the divergence, or None. No rule excuses a deadlock that MySQL lacks."""
    if divergence.kind == "deadlock only on Tessera":
        return is_deadlock_of_timing(divergence)
    return next((name for name, applies in RULES.items() if applies(divergence)), None)
