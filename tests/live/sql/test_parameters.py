"""Compares each wire type in each place of a placeholder with MySQL's recorded answers (tests/differential/parameters/README.md)."""
import contextlib

import pytest

from live import import_from

matrix, play = import_from("differential/parameters", "matrix", "play")


@pytest.fixture(scope="module")
def server(cluster):
    with contextlib.closing(play.Server([cluster.port])) as opened:
        yield opened


@pytest.mark.parametrize("kind", ["queries", "changes"])
def test_answers_are_those_of_mysql(server, kind, record_property):
    given = server.answers(place for place, reading in matrix.PLACES.items() if (reading is None) == (kind == "queries"))
    record_property("checks", len(given))
    if found := list(play.faults(play.load_recording(), given)):
        pytest.fail("\n".join(found), pytrace=False)


def test_each_known_difference_differs_from_mysql():
    recorded = play.load_recording()
    assert not [cell for cell, answer in play.load_differences().items() if play.meaning(recorded[cell]) == play.meaning(answer)]


def test_a_pipelined_read_converts_its_values(server):
    client = server.plain
    statement = client.prepare("SELECT GREATEST(whole, ?) FROM t WHERE id = ? LIMIT ?")
    scores = ["10", "5", "100", "9"]
    for score in scores:
        client.send_execute(statement, client.body([matrix.string(play.b.STRING, text) for text in (score, "1", "1")]))
    assert [client.read_result(client.binary_row) for _ in scores] == [[(10,)], [(7,)], [(100,)], [(9,)]]


@pytest.mark.parametrize("call, types", [
    ("LPAD(?, ?, ?)", "string integer string"), ("JSON_SET(?, ?, ?, ?, ?)", "json string json string json"),
    ("MAKETIME(?, ?, ?)", "integer integer decimal"), ("ST_GeomFromText(?, ?)", "string integer"), ("ST_Within(?, ?)", "geometry geometry"),
    ("POINT(?, ?)", "double double"), ("REGEXP_REPLACE(?, ?, ?, ?)", "string string string integer"), ("YEARWEEK(?, ?)", "datetime integer"),
    ("ST_FrechetDistance(?, ?, ?)", "geometry geometry geometry"), ("ST_HausdorffDistance(?, ?, ?)", "geometry geometry geometry")])
def test_a_function_gives_its_arguments_the_types_of_mysql(server, call, types):
    assert server.plain.types(f"SELECT {call}") == types
