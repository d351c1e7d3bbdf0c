"""The serializability check for histories that a deliberate difference has made incomparable step by step.

Under REPEATABLE READ and SERIALIZABLE, statements that write or lock follow strict two-phase locking. Their outcomes
and the final rows must therefore be those of running the transactions one after the other, in the order in which
they ended (Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database Systems", 3.3). This
module replays Tessera's history in that order on a reference server. A lost update, a phantom, or a stale value that
was written shows as a mismatch.
"""
import dataclasses
import itertools

from case import CONSTRAINT_ERRORS, DEADLOCK, Step
from player import differs_in_row_count, play
from rules import DEFINITION_ERRORS

ORDERS_MAX = 12
LEFT_NO_TRACE = ("error 3572", "error 1412", "error 1146", *CONSTRAINT_ERRORS)  # ER_LOCK_NOWAIT, ER_TABLE_DEF_CHANGED, ER_NO_SUCH_TABLE


def transactions_by_event(case, trace):
    """Yields, for each event, the transactions that ended in it, each as a list of steps. Deadlock victims are left out."""
    for event in trace.events:
        ended = []
        for number, outcome in event.outcomes.items():
            step = case.steps[number]
            if outcome != DEADLOCK and case.is_autocommit(step.connection):
                ended.append([number])
            elif step.is_ending:
                ended.append([i for i, other in enumerate(case.steps) if other.connection == step.connection])
        yield ended


def is_ordered_by_locks(case, number):
    """Returns whether the step holds its locks until its transaction ends, so that its outcome must match the serial
    replay."""
    step = case.steps[number]
    following = next((other for other in case.steps[number + 1:] if other.connection == step.connection), step)
    if following.sql.startswith("ROLLBACK TO"):  # The rollback unlocks the rows that the step has inserted.
        return False
    if step.is_plain_read:
        return case.level == "SERIALIZABLE" and not case.is_autocommit(step.connection)
    return "SKIP LOCKED" not in step.statement


def mismatch_in_order(reference, case, trace, numbers):
    outcomes = trace.outcomes | trace.replaced_outcomes
    steps = []
    for number in numbers:
        step = case.steps[number]
        if outcomes[number] in LEFT_NO_TRACE:
            step = Step(step.connection, step.sql.removesuffix(step.statement) + "DO 0")
        steps.append(step)
    serial = play(reference, dataclasses.replace(case, steps=tuple(steps)))
    for place, number in enumerate(numbers):
        expected, step = serial.outcomes[place], case.steps[number]
        is_equal = expected == outcomes[number] or differs_in_row_count(step, outcomes[number], expected)
        is_equal |= ", ADD " in step.sql and {expected, outcomes[number]} <= DEFINITION_ERRORS  # The rule ddl-first-error.
        if steps[place] == step and is_ordered_by_locks(case, number) and not is_equal:
            return f"{step.connection}: {step.sql} gave {outcomes[number]}, but gives {expected} in commit order"
    if serial.final_rows != trace.final_rows:
        return f"commit order ends with the rows {serial.final_rows}"
    return None


def serial_mismatch(reference, case, trace):
    """Returns a description of the first mismatch, or None if the history is serializable in commit order.
    Transactions that ended in the same event may have ended in any order, so several orders are tried."""
    if not case.locks_ranges:
        return None
    first = None
    orders = itertools.product(*(itertools.permutations(ended) for ended in transactions_by_event(case, trace)))
    for order in itertools.islice(orders, ORDERS_MAX):
        mismatch = mismatch_in_order(reference, case, trace, [number for ended in order for steps in ended for number in steps])
        if mismatch is None:
            return None
        first = first or mismatch
    return first
