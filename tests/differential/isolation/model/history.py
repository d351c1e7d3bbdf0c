"""Checks that a trace is a history which its isolation level allows.

The check replays the trace on the model. Every outcome and the final rows must be the model's. A trace does not show the order
of the statements that end in one event, nor the choices of execution.py, so the check searches all of them depth first, as a
linearizability checker does (Wing and Gong, "Testing and Verifying Concurrent Objects", 1993).

The model has row locks but no range locks. Under REPEATABLE READ and SERIALIZABLE it finds phantoms in another way. Strict
two-phase locking is equivalent to running each transaction at the moment when it ends (Bernstein, Hadzilacos and Goodman,
"Concurrency Control and Recovery in Database Systems", 3.3). So the writes and locking reads are repeated at that moment, and
must have the same results.
"""
import collections
import dataclasses
import functools
import itertools
import math
import re
from typing import NamedTuple

from case import DEADLOCK, FILLER_IDS, GENERATED_ID_FIRST, rows_text, tables_reached
from model.execution import SHARED, Context, Execution, Moment, conflicts, executions, strongest
from model.schema import Change, Schema
from model.syntax import NotModelled, parse

IDS_PER_STATEMENT = 100000


class Transaction(NamedTuple):
    writes: dict = {}
    locks: dict = {}  # The rows that the transaction has certainly locked, with their modes.
    examined: dict = {}  # The rows that it may have locked.
    repeatable: tuple = ()  # The executions whose results its locks must preserve.
    snapshot: Moment = None
    savepoint: "Transaction" = None


class State(NamedTuple):
    """A state of the search. Its parts are shared with other states, so they are replaced and never changed."""
    moments: tuple
    transactions: dict  # By connection.
    running: dict  # Maps each unfinished step to the index of the moment when it was sent.


def without(mapping, key):
    return {other: value for other, value in mapping.items() if other != key}


def applied(rows, writes):
    return {key: row for key, row in (rows | writes).items() if row is not None} if writes else rows


def is_dml(step):
    return not step.is_control and not step.is_ddl and "SAVEPOINT" not in step.statement


def adds_keys(step):
    return bool(re.match(r"INSERT|REPLACE|UPDATE .* SET (?!(\w\.)?v )", step.statement))


def has_first_writer(moments, moment, table):
    """Returns whether a transaction that had written to the table at the first moment has kept such writes until `moment`.
    ALTER TABLE reads no row before these transactions have ended."""
    until = next(at for at, other in enumerate(moments) if other is moment)
    return any(all(any(key[0] == table for key in earlier.transactions[name].writes) for earlier in moments[:until + 1])
               for name in moment.transactions)


def overtakes_writer(state, change):
    """Returns whether the DDL changes the columns of a table in which an open transaction has written."""
    written = {table for transaction in state.transactions.values() for table, _ in transaction.writes}
    return any(name not in change.schema.tables or change.schema.tables[name].columns != table.columns
               for name, table in state.moments[-1].schema.tables.items() if name in written)


def versions_at(moment, tables):
    return {name: table.version for name, table in moment.schema.tables.items() if name in tables}


@functools.lru_cache(maxsize=1)
def first_state(case):
    """Returns the state before the first step, the postings of its rows (see Context), and an empty cache of transitions.
    Traces of one case share all three, so that their common prefix is replayed only once."""
    schema, rows, postings = Schema(), {}, {}
    for sql in case.schema:
        schema = Change(schema, rows, sql).schema
    for sql in case.variants:
        schema.tables[sql.split()[2]].has_invisible_columns |= "INVISIBLE" in sql
    for sql in case.rows:
        if bounds := [int(bound) for bound in re.findall(r"n < (\d+)", sql)]:  # generate.filler() has written the statement.
            sql = "INSERT INTO t (id, v) VALUES " + ", ".join(f"({key}, 0)" for key in FILLER_IDS[:math.prod(bounds[1:], start=bounds[0] + 1)])
        context = Context(case.level, (Moment(schema, rows),), {}, GENERATED_ID_FIRST, postings)
        rows = applied(rows, Execution(context, parse(sql), []).writes)
    return State((Moment(schema, rows),), {step.connection: Transaction() for step in case.steps}, {}), postings, {}


def cached(transition):
    """Caches a method of History that depends only on a state and on hashable arguments."""
    def lookup(self, state, *arguments):
        if (key := (transition, id(state), arguments)) not in self.transitions:
            self.transitions[key] = state, transition(self, state, *arguments)  # Keeping the state keeps its id unique.
        return self.transitions[key][1]
    return lookup


class History:
    """The replay of one trace. `anomaly` is the reason why the isolation level does not allow the trace, or None if it does.

    `mysql` is MySQL's trace of the case. A deadlock needs a possible cycle of waits, unless both traces are equal up to it."""

    def __init__(self, case, trace, mysql=None):
        common = itertools.takewhile(lambda pair: pair[0] == pair[1], zip(trace.events, mysql.events if mysql else ()))
        self.mysql_victims = {number for event, _ in common for number, outcome in event.outcomes.items() if outcome == DEADLOCK}
        self.case, self.trace, self.outcomes = case, trace, trace.outcomes | trace.replaced_outcomes
        self.first_ids = {event.step: GENERATED_ID_FIRST + IDS_PER_STATEMENT * (at + 1) for at, event in enumerate(trace.events)}
        self.postings = self.transitions = None
        self.failure = (0, "")  # The reason why the search was stopped where it had come furthest.
        self.states = {}  # The state after sending the step of each event, on the path that the search has taken last.
        self.anomaly = self.find_anomaly()

    def fail(self, state, reason):
        self.failure = max(self.failure, (len(state.moments), reason))

    def context(self, state, number):
        name = self.case.steps[number].connection
        own, others = state.transactions[name], without(state.transactions, name).values()
        return Context(self.case.level, state.moments[state.running[number]:], own.writes, self.first_ids[number], self.postings, name,
                       own.snapshot, self.case.level == "SERIALIZABLE" and not self.case.is_autocommit(name),
                       {key: row for other in others for key, row in other.writes.items()},
                       strongest(*(other.locks for other in others)), strongest(*(other.examined for other in others)))

    def previews(self, state, numbers):
        """Yields the executions that these unfinished steps would have if they did not wait."""
        for number in numbers:
            if is_dml(step := self.case.steps[number]):
                yield from executions(self.context(state, number), parse(step.statement))

    def context_among_blocked(self, state, number):
        """Returns the step's context, with the locks and writes that the other unfinished steps may have by now."""
        context, blocked = self.context(state, number), list(self.previews(state, without(state.running, number)))
        context.possible_locks = strongest(context.possible_locks, *(execution.examined for execution in blocked))
        for key, mode in state.transactions[context.connection].locks.items():  # A waiter takes nothing from the holder of a lock.
            if context.possible_locks.pop(key, None) and mode == SHARED:
                context.possible_locks[key] = SHARED
        context.foreign_writes = {key: row for execution in blocked for key, row in execution.writes.items() if row} | context.foreign_writes
        return context

    @cached
    def rows_examined(self, state, number):
        step = self.case.steps[number]
        runs = executions(self.context_among_blocked(state, number), parse(step.statement)) if is_dml(step) else ()
        return strongest(*(execution.examined for execution in runs))

    def advanced(self, state, name, transaction, database=None):
        """Returns the state at the next moment. `database` is the new schema with the new committed rows."""
        moment = Moment(*(database or state.moments[-1][:2]), state.transactions | {name: transaction})
        state = State((*state.moments, moment), moment.transactions, state.running)
        if self.case.level != "READ UNCOMMITTED":
            return state
        moment = moment._replace(dirty={key: row for other in state.transactions.values() for key, row in other.writes.items()})
        earlier, pending = state.moments[:-1], {}
        writers = [number for number in state.running if not self.case.steps[number].statement.startswith("SELECT")]
        for execution in self.previews(state._replace(moments=(*earlier, moment)), writers):
            for key, versions in execution.versions.items():
                pending.setdefault(execution.context.connection, {}).setdefault(key, []).extend(versions)
        return state._replace(moments=(*earlier, moment._replace(pending=pending)))

    @cached
    def send(self, state, number):
        step = self.case.steps[number]
        own = state.transactions[step.connection]
        if step.sql.startswith("ROLLBACK TO") and (saved := own.savepoint):
            own = own._replace(writes=saved.writes, locks=saved.locks, repeatable=saved.repeatable)
        return self.advanced(state._replace(running=state.running | {number: len(state.moments)}), step.connection, own)

    # ---- the ends of steps; each method yields (outcome, the transaction afterwards, the new database or None) ----

    def has_phantom(self, state, own):
        for first in own.repeatable:
            now = Moment(first.schema, state.moments[-1].rows)
            again = Execution(dataclasses.replace(first.context, moments=(now,)), first.statement, first.plan)
            if again.errors or (again.result, again.writes) != (first.result, first.writes):
                return True
        return False

    def end_control(self, state, step, own):
        now = state.moments[-1]
        if step.is_ending or step.sql.startswith("XA PREPARE") and not own.writes:
            if not self.has_phantom(state, own):
                yield "ok 0", Transaction(), (now.schema, applied(now.rows, own.writes if "COMMIT" in step.sql else {}))
        elif "CONSISTENT SNAPSHOT" in step.sql and self.case.level == "REPEATABLE READ":
            yield "ok 0", own._replace(snapshot=now), None
        else:
            yield "ok 0", own._replace(savepoint=own) if step.sql.startswith("SAVEPOINT") else own, None

    def end_ddl(self, state, number):
        sql, context = self.case.steps[number].sql, self.context(state, number)
        copy = re.fullmatch(r"CREATE TABLE (\w+) AS (SELECT id, v .*)", sql)
        for moment in {(id(moment.schema), id(moment.rows)): moment for moment in context.moments}.values():
            change = Change(moment.schema, moment.rows, f"CREATE TABLE {copy[1]} (id INT, v INT)" if copy else sql)
            yield from ((f"error {error}", Transaction(), None) for error in change.errors)
            if not copy and has_first_writer(context.moments, moment, sql.split()[2]):
                change.row_counts = set() if change.rewrites_rows else {0}
            if not change.errors and not copy and moment is not context.moments[-1]:  # Writers may have run after the rows were counted.
                counts = change.row_counts
                change = Change(*context.moments[-1][:2], sql)
                change.row_counts = counts
            if not change.errors and not copy and not overtakes_writer(state, change):
                yield from ((f"ok {count}", Transaction(), (change.schema, change.rows)) for count in change.row_counts)
        if copy and not change.errors:
            context.moments = (*context.moments[:-1], context.moments[-1]._replace(schema=change.schema))
            for execution in executions(context, parse(f"INSERT INTO {copy[1]} {copy[2]}")):
                if not execution.must_wait:
                    yield execution.result, Transaction(), (change.schema, applied(change.rows, execution.writes))

    def end_dml(self, state, number, own):
        step = self.case.steps[number]
        statement = parse(step.statement)
        context = (self.context_among_blocked if statement.queries[0].policy else self.context)(state, number)
        takes_snapshot = step.is_plain_read and self.case.level == "REPEATABLE READ" and not own.snapshot
        # A read that has waited for DDL takes its snapshot afterwards.
        moments = (moment for moment in context.moments if versions_at(moment, statement.tables) == versions_at(state.moments[-1], statement.tables))
        for snapshot in moments if takes_snapshot else [own.snapshot]:
            for execution in executions(dataclasses.replace(context, snapshot=snapshot), statement):
                yield from (self.after(execution, outcome, own) for outcome in execution.outcomes)

    def after(self, execution, outcome, own):
        own = own._replace(snapshot=execution.context.snapshot, examined=strongest(own.examined, execution.examined))
        if outcome == execution.result:
            is_repeatable = self.case.locks_ranges and bool(execution.source_mode) and execution.statement.queries[0].policy != "SKIP"
            own = own._replace(writes=execution.writes, locks=strongest(own.locks, execution.locks),
                               repeatable=own.repeatable + (execution,) * is_repeatable)
        if self.case.is_autocommit(execution.context.connection):
            return outcome, Transaction(), (execution.schema, applied(execution.committed, own.writes))
        return outcome, own, None

    def tables_locked(self, state, number):
        """Returns the tables in which the transaction of an unfinished step may have locked a range or a key without a row."""
        name = self.case.steps[number].connection
        steps = self.case.steps[number if self.case.is_autocommit(name) else 0:number + 1]
        return {table for step in steps if step.connection == name and (not step.is_plain_read or self.case.level == "SERIALIZABLE")
                and (self.case.locks_ranges or adds_keys(step)) for table in tables_reached(self.case, step)}

    def awaited_locks(self, state, number, other):
        """Returns the locks for which an unfinished step may wait, and which the transaction of another may hold or wait for.
        A row's lock is named by its key, and the lock of a range or a vacant key by its table."""
        step, other_step = self.case.steps[number], self.case.steps[other]
        if not all(is_dml(one) or " AS SELECT " in one.sql for one in (step, other_step)):
            return set()  # A table lock that closes a cycle backs off, so it needs no victim.
        tables = tables_reached(self.case, step) & self.tables_locked(state, other)
        if step.is_ddl or other_step.is_ddl:
            return tables
        if parse(step.statement).queries[0].policy:
            return set()
        contended = strongest(state.transactions[other_step.connection].examined, self.rows_examined(state, other))
        own = state.transactions[step.connection].locks
        rows = {key for key, mode in self.rows_examined(state, number).items() if conflicts(contended, key, mode) and own.get(key, 0) < mode}
        schema, target = state.moments[-1].schema, parse(step.statement).table
        has_actions = schema.foreign_keys_to(target) or any(when.endswith(f" ON {target}") for when, _ in schema.triggers.values())
        return rows | tables if adds_keys(step) or has_actions else rows

    def may_be_cycle(self, state, numbers):
        """Returns whether each of these steps may wait for the next. Waiters for a single row form a queue, unless one of them
        upgrades a shared lock, which it has from an earlier statement or from a subquery."""
        edges = [self.awaited_locks(state, *pair) for pair in itertools.pairwise((*numbers, numbers[0]))]
        if not all(edges):
            return False
        lock, *others = set.union(*edges)
        steps = (self.case.steps[number] for number in numbers)
        return bool(others) or isinstance(lock, str) or any(
            lock in state.transactions[step.connection].examined or "(SELECT" in step.statement for step in steps)

    @cached
    def may_be_victim(self, state, number):
        paths = (path for length in range(1, len(state.running)) for path in itertools.permutations(without(state.running, number), length))
        return any(self.may_be_cycle(state, (number, *path)) for path in paths)

    @cached
    def ends(self, state, number):
        """Returns the different effects that the step may have, by outcome."""
        step, ends = self.case.steps[number], collections.defaultdict(list)
        own = state.transactions[step.connection]
        for outcome, *effects in (self.end_ddl(state, number) if step.is_ddl else self.end_dml(state, number, own) if is_dml(step) else
                                  self.end_control(state, step, own)):
            ends[outcome] += [effects] * (effects not in ends[outcome])
        return ends

    @cached
    def states_after(self, state, number, outcome, is_victim):
        return [self.advanced(state._replace(running=without(state.running, number)), self.case.steps[number].connection, *effects)
                for effects in ([[Transaction()]] if is_victim else self.ends(state, number).get(outcome, ()))]

    def finish(self, state, number):
        """Returns the states in which the step can have left the model, given its outcome."""
        step, outcome = self.case.steps[number], self.outcomes[number]
        is_victim = outcome == DEADLOCK and (number in self.mysql_victims or self.may_be_victim(state, number))
        if not (states := self.states_after(state, number, outcome, is_victim)):
            allowed = " or ".join(sorted(self.ends(state, number))[:4])
            obstacle = "its transaction has met a phantom" if step.is_control else "it needs a row that another transaction has locked"
            self.fail(state, f"{step.connection}: {step.sql} gave {outcome}, but {'the model allows ' + allowed if allowed else obstacle}")
        return states

    # ---- the search ----

    def has_final_rows(self, state):
        schema, rows = state.moments[-1][:2]
        missing = [table for table in self.case.tables if table not in schema.tables]
        final = {missing[0] if name == "renamed" and missing else name:
                 rows_text([table.values(row) for key, row in rows.items() if key[0] == name], False) for name, table in schema.tables.items()}
        if final != self.trace.final_rows:
            self.fail(state, f"the history ends with the rows {final}")
        return final == self.trace.final_rows

    def search(self, state, at, ending):
        """Returns whether the model can end the steps `ending` in some order, and then follow the trace from event `at` on."""
        if ending:
            return any(self.search(after, at, without(ending, number)) for number in ending for after in self.finish(state, number))
        if at == len(self.trace.events):
            return self.has_final_rows(state)
        event = self.trace.events[at]
        self.states[at] = self.send(state, event.step)
        return self.search(self.states[at], at + 1, event.outcomes)

    def find_anomaly(self):
        if not is_complete(self.case, self.trace):
            return "the trace lacks a step, or goes on after a deadlock"
        try:
            state, self.postings, self.transitions = first_state(self.case)
            return None if self.search(state, 0, {}) else self.failure[1]
        except NotModelled as error:
            return f"the model does not know: {error}"

    # ---- questions of the rules about an event of a trace without an anomaly ----

    def rows_wanted(self, at):
        """Returns the rows that each statement which runs in the event may lock, before or after the event's commits."""
        state = self.states[at]
        later = state._replace(moments=(*state.moments, self.states.get(at + 1, state).moments[-1]))
        return {number: {*self.rows_examined(state, number), *self.rows_examined(later, number)} for number in state.running}

    def needs_write_of(self, at, number, connection):
        """Returns whether the step would lock a row that the connection has written, if that connection committed first."""
        state = self.states[at]
        now, writes = state.moments[-1], state.transactions[connection].writes
        committed = self.advanced(state, connection, Transaction(), (now.schema, applied(now.rows, writes)))
        return any(execution.locks.keys() & writes.keys() for execution in self.previews(committed, [number]))

    def rows_locked(self, at, connection):
        """Returns the rows that the connection's earlier statements have certainly locked."""
        return self.states[at].transactions.get(connection, Transaction()).locks.keys()

    def rows_held(self, at, connection):
        """Returns the rows that the connection's earlier statements may have locked."""
        return self.states[at].transactions[connection].examined.keys()


def is_complete(case, trace):
    """Returns whether each connection has sent and ended its steps one after the other, up to its last step or a deadlock."""
    outcomes = trace.outcomes
    for name in {step.connection for step in case.steps}:
        numbers = [number for number, step in enumerate(case.steps) if step.connection == name]
        last = next((number for number in numbers if outcomes.get(number) == DEADLOCK), numbers[-1])
        mentions = [number for event in trace.events for number in (event.step, *event.outcomes) if number in numbers]
        if mentions != [number for number in numbers if number <= last for _ in ("sent", "ended")]:
            return False
    return True
