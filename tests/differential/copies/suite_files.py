"""Turns a file of the SQL suite into a scene. tests/live/programs/sqltest.c describes the format of such a file.

The tests drop most of what they make. The scene therefore omits each DROP of something that the file does not name
again, and it is cut into acts at drawn points, where the copies are compared too.
"""
import pathlib
import random
import re

from live import ROOT
from scene import Scene, Step

FILES = sorted(pathlib.Path(ROOT).glob("tests/sql/*/*.test"))
ACTS = 3
# These would act on the other scenes of the batch, end a connection, or keep changes out of the binlog on purpose.
NOT_PLAYED = re.compile(r"^SET\b.*\b(GLOBAL|PERSIST|PERSIST_ONLY|sql_log_bin|gtid_next|completion_type)\b|^(RESET|KILL|SHUTDOWN)\b|\bRELEASE$"
                        r"|^(CHANGE REPLICATION|START REPLICA)", re.IGNORECASE | re.DOTALL)
READS = re.compile(r"[( ]*(SELECT|SHOW|EXPLAIN|DESC|WITH(?!.*\b(UPDATE|DELETE)\b))(?!.*(\bINTO\b|:=))", re.IGNORECASE | re.DOTALL)
DROP = re.compile(r"DROP (?:TABLES?|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT) (?:IF EXISTS )?(.*)", re.IGNORECASE)
# No act ends between such a pair of statements, because the other scenes play in between.
BRACKETS = ((r"BEGIN|START TRANSACTION|XA (START|BEGIN)", r"(XA )?(COMMIT|ROLLBACK(?! TO))"), (r"LOCK |FLUSH .* LOCK", r"UNLOCK "))


def read_steps(text, logins):
    connection, has_functions = "default", re.search(r"CREATE .*FUNCTION", text)
    for header, body in re.findall(r"^(connection .*)|^(?:statement |query).*\n((?:.+\n?)+)", text, re.MULTILINE):
        sql = body.split("\n----\n")[0].strip()
        if header:
            _, connection, *login = header.split()
            logins.setdefault(connection, login)
        elif not NOT_PLAYED.search(sql) and (has_functions or not READS.match(sql)):
            yield Step(sql, connection, may_fail=True)


def without_last_drops(steps):
    kept, later_words = [], set()
    for step in reversed(steps):
        drop = DROP.match(step.sql)
        if not drop or later_words.intersection(re.findall(r"\w+", drop[1])):
            kept.append(step)
            later_words.update(re.findall(r"\w+", step.sql))
    return kept[::-1]


def possible_cuts(steps):
    unclosed = set()
    yield 0
    for at, step in enumerate(steps):
        for opening, closing in BRACKETS:
            if re.match(opening, step.sql):
                unclosed.add((step.connection, opening))
            elif re.match(closing, step.sql):
                unclosed.discard((step.connection, opening))
        if not unclosed:
            yield at + 1


def read(path, seed):
    logins, name = {}, f"{path.parent.name}/{path.stem}"
    steps = without_last_drops(list(read_steps(path.read_text("utf-8", "surrogateescape"), logins)))
    cuts = [0, *sorted(random.Random(f"{seed} {name}").choices(list(possible_cuts(steps)), k=ACTS - 1)), len(steps)]
    return Scene(name, f"t_{path.stem}", str(path), [steps[start:end] for start, end in zip(cuts, cuts[1:])], logins=logins)
