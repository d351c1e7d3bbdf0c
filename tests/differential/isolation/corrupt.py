"""Makes wrong traces from a right one, to test that compare.judge() rejects them."""
import dataclasses
import re

from case import Event

INVENTED = "424242"
ERRORS = [f"error {number}" for number in (1062, 1146, 1205, 1213, 1412, 1451, 1452, 3572)]


def rows_in(text):
    return [row.split(",") for row in re.findall(r"\(([\d,*NUL]+)\)", text.replace(" ", ""))]


def wrong_rows(text, known_rows, is_ordered):
    """Yields the result with one wrong row. `known_rows` are all row versions that occur anywhere in the case. They include stale
    versions and those that were never committed."""
    rows = rows_in(text)
    results = [[*rows, other] for other in known_rows if other not in rows and len(other) == len((rows or known_rows)[0])][:1]
    for at, row in enumerate(rows):
        versions = [other for other in known_rows if other != row and (other[0], len(other)) == (row[0], len(row))]
        if at in (0, len(rows) - 1):
            results += [rows[:at] + others + rows[at + 1:] for others in ([], [row, row], [[*row[:-1], INVENTED]])]
        results += [[*rows[:at], version, *rows[at + 1:]] for version in versions[:2]]
    for result in results:
        texts = [f"({','.join(row)})" for row in result]
        yield "".join(texts if is_ordered else sorted(texts)) or "no rows"


def wrong_outcomes(step, outcome, known_rows):
    if outcome.startswith("ok"):
        count = int(outcome[3:])
        yield from (f"ok {other}" for other in (count - 1, count + 1) if other >= 0)
    elif step.statement.startswith("SELECT"):
        yield from wrong_rows(outcome, known_rows, " ORDER BY " in step.statement)
    else:
        yield from ("ok 0", "ok 1")
    yield from (error for error in (ERRORS[:1] if step.is_control else ERRORS) if error != outcome)


def corruptions(case, trace):
    """Yields copies of the trace that have one wrong outcome or one wrong table at the end."""
    texts = [*case.rows, *trace.final_rows.values(), *trace.outcomes.values(), *(step.sql.partition("VALUES")[2] for step in case.steps)]
    known_rows = [list(row) for row in dict.fromkeys(tuple(row) for text in texts for row in rows_in(text))]
    for at, event in enumerate(trace.events):
        for number, outcome in event.outcomes.items():
            replaced = {other: text for other, text in trace.replaced_outcomes.items() if other != number}
            for wrong in wrong_outcomes(case.steps[number], outcome, known_rows):
                events = [*trace.events[:at], Event(event.step, event.outcomes | {number: wrong}), *trace.events[at + 1:]]
                yield dataclasses.replace(trace, events=events, replaced_outcomes=replaced)
    for table, text in trace.final_rows.items():
        for wrong in wrong_rows(text, known_rows, False):
            yield dataclasses.replace(trace, final_rows=trace.final_rows | {table: wrong})
