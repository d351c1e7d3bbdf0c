"""Compares each type under each operator and function with MySQL's recorded answers (tests/differential/conversions/README.md)."""
import contextlib

import pytest

from live import import_from

matrix, answers = import_from("differential/conversions", "matrix", "answers")


@pytest.mark.parametrize("statement", matrix.STATEMENTS)
def test_answers_are_those_of_mysql(cluster, statement, record_property):
    with contextlib.closing(answers.Server([cluster.port])) as server:
        given = server.answers([statement])
    record_property("checks", len(given))
    if found := list(answers.faults(answers.load_recording(), given)):
        pytest.fail("\n".join(found), pytrace=False)


def test_each_known_difference_differs_from_mysql():
    recorded = answers.load_recording()
    assert not [cell for cell, answer in answers.load_differences().items() if recorded[cell] == answer]
