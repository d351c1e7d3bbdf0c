"""Replays generated statements, and compares the rows that they return, examine and lock with MySQL's (tests/access/README.md)."""
import pytest

from live import import_from

observe, sample = import_from("access", "observe", "sample")


@pytest.fixture(scope="module")
def server():
    with observe.launch.tessera(observe.Server, "embedded") as server:
        yield server


@pytest.mark.parametrize("seed", sample.SEEDS)
def test_statements_touch_no_more_rows_than_on_mysql(server, seed):
    table, cases, recorded = sample.load(seed)
    faults = observe.faults_of(table, cases, recorded, server.play(table, cases))
    assert not faults, "\n".join([table.definition, *faults])


def test_an_ignored_index_is_noticed(server):
    table, cases, recorded = next(loaded for loaded in map(sample.load, sample.SEEDS) if loaded[0].row_count == observe.LARGE)
    cases = [case._replace(sql=case.sql.replace("n FROM t WHERE", "n FROM t USE INDEX () WHERE")) for case in cases]
    faults = observe.faults_of(table, cases, recorded, server.play(table, cases))
    assert {fault.split()[0] for fault in faults} == {"locks", "examines"}
