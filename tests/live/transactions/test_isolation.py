"""Replays the recorded sample of concurrent transactions and compares it with MySQL's traces.

tests/differential/isolation/README.md describes the method. Further tests check the process list state on which
the player relies, and that the comparison rejects wrong histories.
"""
import copy
import os

import pytest

from live import FORCES_SPILLS, ROOT, import_from, wait_until

launch, sample, case_format, compare, corrupt, player, rules, servers = import_from(
    "differential/isolation", "launch", "sample", "case", "compare", "corrupt", "player", "rules", "servers")
RECORDED = sample.load()
VIOLATED = "the isolation level is violated"

# MySQL makes B wait for A's gap lock, which the rule no-gap-locks excuses.
EXCUSED = """case excused
level REPEATABLE READ
schema CREATE TABLE t (id INT PRIMARY KEY, v INT)
rows INSERT INTO t VALUES (10, 1), (20, 1)
A: BEGIN
A: UPDATE t SET v = v + 1 WHERE id BETWEEN 10 AND 12
B: INSERT INTO t VALUES (15, 1)
A: COMMIT
sent 0|0=ok 0
sent 1|1=ok 1
sent 2
wait 2|t|PRIMARY|X,GAP,INSERT_INTENTION|20|A|X,GAP
sent 3|3=ok 0|2=ok 1
final t (10,2)(15,1)(20,1)
"""


@pytest.fixture(scope="module", params=launch.DEPLOYMENTS)
def deployment(request):
    return request.param


@pytest.fixture(scope="module")
def server(deployment):
    with launch.tessera(servers.Tessera, deployment) as server:
        yield server


def test_the_process_list_shows_lock_waits(server):
    assert server.reports_row_waits, "a blocked DELETE never shows as waiting"
    holder, waiter, sleeper = (server.connections[name] for name in "ABC")
    holder.query("CREATE TABLE w (id INT PRIMARY KEY); BEGIN; SELECT * FROM w WHERE id BETWEEN 1 AND 50 FOR UPDATE")
    waiter.send(f"INSERT INTO w VALUES {', '.join(f'({i})' for i in range(20, 70))}")
    sleeper.send("DO SLEEP(100)")

    def states():
        rows = dict(server.monitors[0].query("SELECT id, state FROM information_schema.processlist"))
        return [rows[str(connection.id)] for connection in (holder, waiter, sleeper)]

    assert wait_until(lambda: states() == ["", "Waiting for row lock", "User sleep"]), states()
    holder.query(f"COMMIT; KILL QUERY {sleeper.id}")
    assert waiter.wait() == 50, "the insert is incomplete"
    assert wait_until(lambda: states() == ["", "", ""]), states()
    server.disconnect()
    server.connect()


def test_a_rule_excuses_no_lost_update_and_no_deadlock(server):
    (case, recorded), = case_format.parse(EXCUSED)
    trace = player.play(server, case, recorded)
    verdict = compare.judge(server, server, case, recorded, trace)
    assert (verdict.rule, verdict.fault) == ("no-gap-locks", ""), verdict.report()
    lost_update, deadlock = copy.deepcopy(trace), copy.deepcopy(trace)
    lost_update.final_rows["t"] = "(10,1)(15,1)(20,1)"
    deadlock.events[2] = case_format.Event(2, {2: case_format.DEADLOCK})
    assert compare.judge(server, server, case, recorded, lost_update).fault == VIOLATED, "a lost update is accepted"
    assert compare.judge(server, server, case, recorded, deadlock).fault == VIOLATED, "a deadlock is accepted"


def history_of(level, script, final_rows):
    """Returns a case and a trace without waits. Each line of the script is a step with its outcome."""
    steps, outcomes = zip(*(line.split(" => ") for line in script))
    (parsed,) = case_format.parse("\n".join([
        "case written", f"level {level}", "schema CREATE TABLE t (id INT PRIMARY KEY, v INT)", "rows INSERT INTO t VALUES (10, 1)",
        *steps, *(f"sent {i}|{i}={outcome}" for i, outcome in enumerate(outcomes)), f"final t {final_rows}"]))
    return parsed


@pytest.mark.parametrize("level, visible", [("REPEATABLE READ", [1]), ("READ COMMITTED", [2]), ("READ UNCOMMITTED", [3]), ("SERIALIZABLE", [])])
def test_the_model_allows_only_the_version_of_the_isolation_level(level, visible):
    def is_allowed(value):
        return not compare.History(*history_of(level, [
            "A: START TRANSACTION WITH CONSISTENT SNAPSHOT => ok 0", "B: UPDATE t SET v = 2 WHERE id = 10 => ok 1", "C: BEGIN => ok 0",
            "C: UPDATE t SET v = 3 WHERE id = 10 => ok 1", f"A: SELECT v FROM t WHERE id = 10 => ({value})", "C: ROLLBACK => ok 0",
            "A: COMMIT => ok 0"], "(10,2)")).anomaly

    assert list(filter(is_allowed, (1, 2, 3, 4))) == visible


def test_the_model_finds_a_phantom():
    script = ["A: BEGIN => ok 0", "A: SELECT id FROM t WHERE id > 0 FOR UPDATE => (10)", "B: INSERT INTO t VALUES (15, 1) => ok 1",
              "A: COMMIT => ok 0"]
    assert "phantom" in compare.History(*history_of("REPEATABLE READ", script, "(10,1)(15,1)")).anomaly
    assert not compare.History(*history_of("READ COMMITTED", script, "(10,1)(15,1)")).anomaly


HOLDS = ["A: BEGIN", "A: UPDATE t SET v = 2 WHERE id = 10"]
LOCKS = "SELECT v FROM t WHERE id = 10 FOR UPDATE"


@pytest.mark.parametrize("steps, events, right, wrong", [
    ([f"B: {LOCKS}", f"C: {LOCKS}"], "2;3;4|4=ok 0|2=(2)|3={}", "(2)", "error 1213"),
    (["B: ALTER TABLE t ADD INDEX v (v)", f"C: {LOCKS}"], "2;3;4|4=ok 0|2=ok 0|3={}", "(2)", "error 1213"),
    ([f"B: {LOCKS}", f"A: {LOCKS} SKIP LOCKED"], "2;3|3={};4|4=ok 0|2=(2)", "(2)", "no rows"),
    (["B: SELECT id FROM t WHERE v = 2 FOR UPDATE"], "2;3|3=ok 0|2={}", "(10)", "no rows"),
], ids=["a queue is no cycle", "DDL needs no victim", "an own row is not skipped", "an uncommitted row is awaited"])
def test_the_model_checks_results_among_waits(steps, events, right, wrong):
    def anomaly_with(outcome):
        sent = (f"sent {event}" for event in f"0|0=ok 0;1|1=ok 1;{events.format(outcome)}".split(";"))
        (parsed,) = case_format.parse("\n".join([
            "case waiting", "level READ COMMITTED", "schema CREATE TABLE t (id INT PRIMARY KEY, v INT)", "rows INSERT INTO t VALUES (10, 1)",
            *HOLDS, *steps, "A: COMMIT", *sent, "final t (10,2)"]))
        return compare.History(*parsed).anomaly

    assert not anomaly_with(right)
    assert anomaly_with(wrong)


def test_a_wait_excuses_no_unrelated_step():
    text = EXCUSED.replace("A: COMMIT", "A: COMMIT\nC: SELECT v FROM t WHERE id = 20 FOR UPDATE")
    (case, recorded), = case_format.parse(text.replace("sent 3", "sent 4|4=(1)\nsent 3"))
    (_, delayed), = case_format.parse(text.replace("sent 3", "sent 4\nsent 3|4=(1)"))
    assert compare.judge(None, None, case, recorded, delayed).fault == "blocks only on Tessera"


@pytest.mark.parametrize("path", [sample.PATH, sample.REGRESSIONS_PATH, sample.EXCUSED_PATH], ids=os.path.basename)
def test_no_corrupted_trace_passes(path, monkeypatch):
    # Without MySQL, a variation that a rule asks for shows no deadlock and the usual final rows.
    recorded = dict(RECORDED)
    for case, trace in sample.cases_in(path):
        monkeypatch.setattr(compare, "play", lambda server, variation: case_format.Trace(final_rows=recorded[case].final_rows))
        assert_corruptions_are_faults(case, recorded[case], trace)


def assert_corruptions_are_faults(case, recorded, trace):
    assert not (anomaly := compare.History(case, trace, recorded).anomaly), f"the model rejects the right trace: {anomaly}"
    for wrong in corrupt.corruptions(case, trace):
        if (wrong.events, wrong.final_rows) != (recorded.events, recorded.final_rows):
            verdict = compare.judge(None, None, case, recorded, wrong)
            assert verdict.fault, verdict.report()


def test_every_rule_is_documented():
    with open(os.path.join(ROOT, "docs", "reference", "mysql-locking.md")) as file:
        text = file.read()
    assert not (missing := [name for name in rules.RULES if f"| `{name}` |" not in text]), \
        f"docs/reference/mysql-locking.md lacks {missing}"


@pytest.mark.parametrize("case, trace", RECORDED, ids=[case.name for case, _ in RECORDED])
def test_recorded_case(server, case, trace):
    if FORCES_SPILLS and any("ROLLBACK TO" in step.sql for step in case.steps):
        # An undone spill keeps more locks than InnoDB does (L11), so only the model checks this play.
        spilled = player.play(server, case, trace)
        assert "stuck" not in spilled.outcomes.values(), spilled.text()
        assert not compare.History(case, spilled, trace).anomaly, spilled.text()
        return
    verdict = sample.check(server, case, trace)
    assert not verdict.fault, verdict.report()


@pytest.mark.unspilled
def test_an_undone_insert_releases_its_key_among_cold_rows():
    with launch.tessera(servers.Tessera, "embedded", eviction="always") as server:
        *holders, other = (server.connections[name] for name in "ABC")
        other.query("CREATE TABLE w (id INT PRIMARY KEY); SET innodb_lock_wait_timeout = 1")
        for key, holder in enumerate(holders):  # With forced spills, one of two consecutive transactions would spill.
            holder.query(f"BEGIN; INSERT INTO w VALUES ({key}0); SAVEPOINT s; INSERT INTO w VALUES ({key}1)")
        other.query("DO SLEEP(0.5)")  # A spill needs time for its flush.
        for key, holder in enumerate(holders):
            holder.query("ROLLBACK TO s")
            assert other.query(f"INSERT INTO w VALUES ({key}1)") == 1
