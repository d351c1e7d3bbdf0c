"""Replays generated stored programs that write, and compares their transactions with MySQL's (tests/differential/writes/README.md)."""
import pytest

from live import import_from, wait_until

observe, sample = import_from("differential/writes", "observe", "sample")


@pytest.fixture(scope="module")
def server():
    with observe.launch.tessera(observe.Server, "embedded") as server:
        yield server


@pytest.mark.parametrize("seed", sample.SEEDS)
def test_programs_commit_and_lock_what_they_do_on_mysql(server, seed):
    schema, scripts, recorded = sample.load(seed)
    faults = observe.faults_of(scripts, recorded, server.play(schema, scripts), observe.checksum)
    assert not faults, "\n".join([f"tests/differential/writes/run.py --seed {seed} --seconds 0 shows MySQL's outcomes", *faults])


def test_an_event_commits_the_write_of_a_function(server):
    server.play(["CREATE TABLE t (n INT)", "CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN INSERT INTO t VALUES (1); RETURN 1; END",
                 "CREATE EVENT e ON SCHEDULE AT NOW() DO BEGIN SET autocommit = 0; DO f(); COMMIT; END"], [])
    assert wait_until(lambda: server.observer.query("SELECT n FROM t") == [["1"]], 60)


@pytest.mark.parametrize("sql, state", [("SHOW VARIABLES WHERE Variable_name = 'port'", "closed"), ("SHOW STATUS WHERE Value = 'x'", "closed"),
                                        ("SHOW VARIABLES WHERE Value = (SELECT MAX(n) FROM t)", "open")])
def test_show_opens_a_transaction_only_if_its_condition_reads_a_table(server, sql, state):
    server.play(["CREATE TABLE t (n INT)"], [])
    server.actor.query(f"SET autocommit = 0; {sql}")
    found = server.state()
    server.reset()
    assert found == state
