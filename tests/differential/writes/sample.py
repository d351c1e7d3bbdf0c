"""The format of sample.txt, which has MySQL's outcomes for the first seeds.

Line n belongs to seed n. It has a checksum of the generated statements, and then a word for each script, with the checksums of its outcomes.
"""
import os

from generate import cases_of
from observe import checksum

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sample.txt")
SEEDS, SCRIPT_COUNT = range(10), 20


def record(mysql):
    with open(PATH, "w", encoding="utf-8") as file:
        for seed in SEEDS:
            cases = cases_of(seed, SCRIPT_COUNT)
            print(checksum(cases), *(",".join(map(checksum, outcomes)) for outcomes in mysql.play(*cases)), file=file)


def load(seed):
    """Returns the schema, the scripts and the checksums of MySQL's outcomes."""
    cases = cases_of(seed, SCRIPT_COUNT)
    with open(PATH, encoding="utf-8") as file:
        recorded_checksum, *words = file.readlines()[seed].split()
    assert recorded_checksum == checksum(cases), "the generator has changed, so run tests/differential/writes/run.py --record"
    return *cases, [word.split(",") for word in words]
