"""The player, which runs the steps of a case on one server and records the trace.

The player sends one step, and then waits until every running statement has finished or is blocked. It reads from the
server's lock state whether a statement is blocked (servers.py). The later steps of a blocked connection are put off
until the connection is free. After a deadlock the player rolls the victim back and drops its remaining steps, as an
application would.

The player uses time-outs in three situations:
- Tessera detects a deadlock between shards, and spreads an XA decision, in the background. So a statement that is
  blocked on Tessera but has finished in MySQL's trace gets GRACE_SECONDS more to finish.
- A table lock on Tessera stops new transactions for a moment, and notices with a delay that its table is free. While DDL
  runs, a statement that MySQL's trace says nothing about therefore counts as blocked only after a short silence.
- A case that makes no progress for STUCK_SECONDS ends, and its running statements get the outcome "stuck".
"""
import contextlib
import select
import time

from case import DEADLOCK, INTERRUPT, Event, Trace, rows_text
from client import SqlError

POLL_SECONDS_FIRST, POLL_SECONDS_MAX = 0.002, 0.03
GRACE_SECONDS = 0.4
EXPECTED_SILENCE_SECONDS, UNEXPECTED_SILENCE_SECONDS = 0.15, 1.5
MIXED_CYCLE_SECONDS = 3  # MySQL ends a cycle of row locks and metadata locks only by a timeout, which the player does not await.
STUCK_SECONDS = 60  # A statement that fires a trigger for each of 16,000 rows is slow on a busy machine.


def outcome_of(step, answer):
    if isinstance(answer, SqlError):
        return f"error {answer.number}"
    return f"ok {answer}" if isinstance(answer, int) else rows_text(answer, " ORDER BY " in step.statement)


def differs_in_row_count(step, outcome, other):
    """Returns whether only one of two servers has counted the rows of an ALTER TABLE, which depends on its method."""
    return step.sql.startswith("ALTER") and "ok 0" in (outcome, other) and all(str(text).startswith("ok ") for text in (outcome, other))


class Player:
    def __init__(self, server, case, expected, patience):
        self.server, self.case, self.expected = server, case, expected
        self.patience = patience  # The time-outs that decide whether a statement is blocked are multiplied by this.
        self.trace = Trace(has_small_batches=server.has_small_batches)
        self.unsent = list(range(len(case.steps)))
        self.running = {}  # Maps the name of each busy connection to the number of its step.

    def play(self):
        self.server.prepare(self.case)
        while self.unsent or self.running:
            number = next(filter(self.can_send, self.unsent), None)
            if number is not None:
                self.send(number)
            elif not self.collect(MIXED_CYCLE_SECONDS if self.has_mixed_cycle() else STUCK_SECONDS):
                return self.give_up()
            if not self.settle():
                return self.give_up()
        self.trace.final_rows = self.server.final_rows(self.case)
        return self.trace

    def has_mixed_cycle(self):
        """Returns whether MySQL has reported a wait for a metadata lock among the running steps, when no step can be sent."""
        return any(wait.mode == "METADATA" and wait.step in self.running.values() for event in self.trace.events for wait in event.waits)

    def can_send(self, number):
        step = self.case.steps[number]
        return step.connection not in self.running or step.sql == INTERRUPT and number == self.unsent[0]

    def send(self, number):
        step = self.case.steps[number]
        self.unsent.remove(number)
        self.trace.events.append(Event(number))
        if step.sql == INTERRUPT:
            self.interrupt(step.connection)
            self.trace.events[-1].outcomes[number] = "ok 0"
            return
        self.running[step.connection] = number
        self.server.connections[step.connection].send(self.server.localised(step.sql))

    def interrupt(self, name):
        """Kills the blocked statement of a connection. The server undoes the statement, but its transaction keeps the locks."""
        if name in self.running:
            self.server.monitors[0].query(f"KILL QUERY {self.server.connections[name].id}")
        while name in self.running and self.collect(STUCK_SECONDS):
            pass

    def collect(self, seconds):
        """Reads the answers that arrive within that time. Returns whether any data has arrived."""
        connections = {self.server.connections[name]: name for name in self.running}
        ready = select.select(list(connections), [], [], seconds)[0]
        for connection in ready:
            if (answer := connection.receive()) is None:
                continue
            number = self.running.pop(connections[connection])
            outcome = self.trace.events[-1].outcomes[number] = self.aligned(number, outcome_of(self.case.steps[number], answer))
            if outcome == DEADLOCK:
                self.abandon(connections[connection])
        return bool(ready)

    def aligned(self, number, outcome):
        """Returns MySQL's outcome of the step if it differs only by the rule ddl-row-count. That difference changes nothing
        for later steps, so the comparison can continue."""
        expected = self.expected.outcomes.get(number) if self.expected is not None else None
        if not differs_in_row_count(self.case.steps[number], outcome, expected):
            return outcome
        self.trace.replaced_outcomes[number] = outcome
        return expected

    def abandon(self, name):
        """Rolls back the transaction of a deadlock victim, and drops its remaining steps."""
        rest = [i for i in self.unsent if self.case.steps[i].connection == name]
        self.unsent = [i for i in self.unsent if i not in rest]
        is_xa = any(self.case.steps[i].sql.startswith("XA ") for i in rest)
        for sql in (f"XA END 'xid{name}'", f"XA ROLLBACK 'xid{name}'") if is_xa else ("ROLLBACK",):
            with contextlib.suppress(SqlError):
                self.server.connections[name].query(self.server.localised(sql))

    def expectation(self):
        """Returns whether all running steps are blocked at this point of MySQL's trace. Returns None if there is no
        such trace, or if it already differs from this one."""
        count = len(self.trace.events)
        if self.expected is None or self.expected.events[:count - 1] != self.trace.events[:-1]:
            return None
        return set(self.running.values()) <= self.expected.blocked_after(count)

    def settle(self):
        """Waits until all running statements are blocked. Returns False if one of them neither ends nor blocks."""
        since, delay = time.monotonic(), POLL_SECONDS_FIRST
        while self.running:
            is_expected = self.expectation()
            if self.collect(POLL_SECONDS_MAX if is_expected is False else delay):
                since, delay = time.monotonic(), POLL_SECONDS_FIRST
                continue
            waits = self.waits(is_expected, (time.monotonic() - since) / self.patience)
            if waits is not None and not self.collect(0):
                known = [wait for event in self.trace.events for wait in event.waits]
                self.trace.events[-1].waits += [wait for wait in waits if wait not in known]
                return True
            if time.monotonic() - since > STUCK_SECONDS:
                return False
            delay = min(2 * delay, POLL_SECONDS_MAX)
        return True

    def waits(self, is_expected, silent_seconds):
        """Returns the lock waits if all running steps count as blocked, and None if the player has to wait longer."""
        has_ddl = any(self.case.steps[number].is_ddl for number in self.running.values())
        if not self.server.reports_row_waits:
            return [] if silent_seconds > (EXPECTED_SILENCE_SECONDS if is_expected else UNEXPECTED_SILENCE_SECONDS) else None
        if is_expected is False and silent_seconds < (UNEXPECTED_SILENCE_SECONDS if has_ddl else GRACE_SECONDS):
            return None
        if is_expected is None and has_ddl and self.server.has_brief_metadata_waits and silent_seconds < EXPECTED_SILENCE_SECONDS:
            return None
        return self.server.waits(self.running, has_ddl)

    def give_up(self):
        self.trace.events[-1].outcomes.update({number: "stuck" for number in self.running.values()})
        self.server.disconnect()
        self.server.connect()
        return self.trace


def play(server, case, expected=None, patience=1):
    """Plays the case on the server, and returns the trace. `expected` is MySQL's trace, if the server is Tessera.

    Tessera may abort a commit if one of its shards is silent for 200 ms (X4 in docs/internals/protocol/). That
    happens on an overloaded machine, so the case is then played once more.
    """
    trace = Player(server, case, expected, patience).play()
    was_aborted = any(outcome == DEADLOCK and case.steps[number].is_control for number, outcome in trace.outcomes.items())
    return Player(server, case, expected, patience).play() if was_aborted else trace
