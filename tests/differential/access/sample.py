"""The format of sample.txt, which has MySQL's outcomes for the first seeds.

Line n belongs to seed n. It has a checksum of the generated statements, and then RESULT:EXAMINED:LOCKED for each of them.
"""
import os

from generate import COLUMNS
from observe import Outcome, cases_of, checksum, ranges_of, ranges_text

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sample.txt")
SEEDS, CASE_COUNT = range(len(COLUMNS)), 80


def record(mysql):
    with open(PATH, "w", encoding="utf-8") as file:
        for seed in SEEDS:
            table, cases = cases_of(seed, CASE_COUNT)
            outcomes = (f"{result}:{examined}:{ranges_text(locked)}" for result, examined, locked in mysql.play(table, cases))
            print(checksum((table.schema(), cases)), *outcomes, file=file)


def load(seed):
    """Returns the table, the cases and MySQL's outcomes."""
    table, cases = cases_of(seed, CASE_COUNT)
    with open(PATH, encoding="utf-8") as file:
        recorded_checksum, *words = file.readlines()[seed].split()
    assert recorded_checksum == checksum((table.schema(), cases)), "the generator has changed, so run tests/differential/access/run.py --record"
    fields = (word.split(":") for word in words)
    return table, cases, [Outcome(result, int(examined), ranges_of(locked)) for result, examined, locked in fields]
