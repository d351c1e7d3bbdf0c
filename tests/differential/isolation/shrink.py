"""The shrinker, which removes parts of a failing case as long as the case shows the same kind of difference."""
import dataclasses
import re

# Optional parts of the statements in generate.py.
SCHEMA_PARTS = (r", FOREIGN KEY .*(?=\)$)", r" PARTITION BY .*")
ROW_PARTS = (r"\([\d, ]+\), ", r", \([\d, ]+\)$")
STEP_PARTS = (r" AND v [<>] \d+", r"\((NULL|\d+)[\d, ]+\), ", r"(?<=\)), \((NULL|\d+)[\d, ]+\)", r"(?<=IN \()\d+, ",
              r"ROLLBACK TO SAVEPOINT s; ")


def without_each(text, patterns):
    for pattern in patterns:
        for match in re.finditer(pattern, text):
            yield text[:match.start()] + text[match.end():]


def replaced(items, at, *new):
    return items[:at] + new + items[at + 1:]


def fewer_steps(case):
    for name in sorted({step.connection for step in case.steps}):
        yield case.without_steps({i for i, step in enumerate(case.steps) if step.connection == name})
    for i in reversed(range(len(case.steps))):
        if not case.steps[i].is_control:
            yield case.without_steps({i})


def simpler_steps(case):
    for i, step in enumerate(case.steps):
        for sql in without_each(step.sql, STEP_PARTS):
            yield dataclasses.replace(case, steps=replaced(case.steps, i, dataclasses.replace(step, sql=sql)))


def simpler_schema(case):
    for field in "settings", "variants":
        items = getattr(case, field)
        for fewer in [()] * (len(items) > 1) + [replaced(items, i) for i in reversed(range(len(items)))]:
            yield dataclasses.replace(case, **{field: fewer})
    for i, sql in enumerate(case.schema):
        if sql.startswith("CREATE TRIGGER"):
            yield dataclasses.replace(case, schema=replaced(case.schema, i))
        for simpler in without_each(sql, SCHEMA_PARTS):
            yield dataclasses.replace(case, schema=replaced(case.schema, i, simpler))


def fewer_rows(case):
    for i in reversed(range(len(case.rows))):
        yield dataclasses.replace(case, rows=replaced(case.rows, i))
    for i, sql in enumerate(case.rows):
        for simpler in without_each(sql, ROW_PARTS):
            yield dataclasses.replace(case, rows=replaced(case.rows, i, simpler))


def shrink(verdict, verdict_of):
    """Returns the verdict on the smallest failing case that was found. verdict_of(case) returns None for an invalid
    case.

    After a successful reduction, the search continues at the same position in the new list of candidates. It does
    not start again, because the earlier candidates have just been tried and each try plays the case on two servers.
    """
    for candidates in (fewer_steps, simpler_schema, simpler_steps, fewer_steps, fewer_rows):
        place = 0
        while place < len(cases := list(candidates(verdict.case))):
            smaller = verdict_of(cases[place])
            if smaller is not None and smaller.fault == verdict.fault:
                verdict = smaller
            else:
                place += 1
    return verdict
