"""Replays the recorded sample of accounts and privileges, and compares it with MySQL's outcomes.

tests/differential/privileges/README.md describes the method. Further tests check that the comparison rejects
wrong outcomes, and that the shrinker keeps the steps that matter.
"""
import itertools
import os

import pytest

from live import ROOT, import_from

sample, case_format, compare, experiments, player, rules, shared, shrinker = import_from(
    "differential/privileges", "sample", "case", "compare", "experiments", "player", "rules", "shared", "shrink")
OK, parse, judge = case_format.OK, case_format.parse, compare.judge
RECORDED = sample.load(sample.REGRESSIONS) + sample.load(sample.PATH)

DROPPED = """case dropped
admin: CREATE USER ann
admin: GRANT SELECT ON bank.* TO ann
ann: SELECT id FROM bank.t1
= rows 1 ; 2
admin: DROP USER ann
ann: SELECT id FROM bank.t1
= rows 1 ; 2
ann: DELETE FROM bank.v1
= error 1142
"""


def test_wrong_outcomes_are_faults():
    (case, recorded), = parse(DROPPED)
    for at, outcome, is_fault in ((4, "error 1142", False), (2, "error 1142", True), (4, "rows 1 ; 2 ; 3", True), (5, OK, True),
                                  (2, "rows 1", True), (4, "lost", True)):
        verdict = judge(case, recorded, [*recorded[:at], outcome, *recorded[at + 1:]])
        assert bool(verdict.faults) == is_fault, f"step {at} with the outcome {outcome}"
    alive = case.without_steps({3})
    assert judge(alive, [OK] * 4 + ["error 1142"], [OK] * 4 + ["error 1142 t1"]).faults, "an error may reveal a name"


def test_only_harmless_errors_are_excused():
    (case, _), = parse("case refused\nann: DELETE x FROM bank.v1 x JOIN bank.t2 y")
    for mysql, tessera, is_fault in (("1143", "1142", False), ("1050", "1146", True), ("1050", "1064", True),
                                     ("1142", "1370", True), ("1142", "1227", True), ("1146", "1142", False), ("1356", "1288", False),
                                     ("1142", "1146", True), ("1142", "1288", True), ("1142", "1356", True), ("1356", "1146", True),
                                     ("1142", "1143 col_a", True), ("1146", "1054 col_a", True)):
        verdict = judge(case, [f"error {mysql}"], [f"error {tessera}"])
        assert bool(verdict.faults) == is_fault, f"error {tessera} where MySQL gives {mysql}"


@pytest.mark.parametrize("sql, pairs", [("DELETE FROM bank.t1", []), ("SHOW CREATE TRIGGER bank.g1", [(1360, 1227)])])
def test_a_pair_of_errors_is_excused_only_for_its_statements(sql, pairs):
    (case, _), = parse(f"case refused\nann: {sql}")
    assert [(mysql, tessera) for mysql, tessera in itertools.permutations(rules.CAUSES, 2)
            if not judge(case, [f"error {mysql}"], [f"error {tessera}"]).faults] == pairs


def test_no_revocation_explains_a_refusal():
    (case, _), = parse("case read\nann: SELECT id FROM bank.t1")
    assert not experiments.may_lose_grants(rules.Difference(case, 0, ["rows 1"], "error 1142"))
    assert experiments.may_lose_grants(rules.Difference(case, 0, ["rows 1"], "rows 1 ; 2"))


def wrong_outcomes(step, outcome):
    """Yields outcomes that no rule describes: errors without a cause, leaked names, a success instead of an error, and wrong rows."""
    yield from (case_format.LOST, "error 1062", "error 1064", "error 1213", "error 1142 t0", "rows 424242", case_format.NO_ROWS, OK)
    if step.account == case_format.ADMIN and not case_format.is_error(outcome):
        yield from ("error 1142", "error 1227", "error 1146")
    if outcome.startswith("rows "):
        rows = outcome[5:].split(" ; ")
        for wrong in filter(None, (rows[1:], rows[:-1], [*rows, rows[-1]], [*rows, "424242"], [*rows[:-1], rows[-1] + "42"])):
            yield "rows " + " ; ".join(wrong)


def assert_corruptions_are_faults(case, recorded, outcomes):
    assert judge(case, recorded, outcomes[:-1]).faults, "a missing outcome is accepted"
    for at, (step, outcome) in enumerate(zip(case.steps, outcomes)):
        right = [outcome, recorded[at], *case.retries.get(at, ())]
        for wrong in (wrong for wrong in wrong_outcomes(step, outcome) if not any(case_format.agree(one, wrong) for one in right)):
            later = [] if case_format.states_may_differ(step, recorded[at], wrong) else outcomes[at + 1:]
            assert judge(case, recorded, [*outcomes[:at], wrong, *later]).faults, f"{step} may give {wrong} instead of {outcome}"


def test_no_outcome_is_accepted_unchecked():
    (case, recorded), = parse("case parted\nadmin: DROP USER ann\nann: DELETE FROM bank.t1\nadmin: SELECT * FROM bank.t1\n= no rows")
    assert not judge(case, recorded, [OK, "error 1142"]).faults, "the comparison must end where the states differ"
    assert judge(case, recorded, [OK, "error 1142", "rows 424242"]).faults, "an outcome after that step is accepted"


def test_an_experiment_excuses_only_its_own_outcome():
    (case, recorded), = parse("case retried\nann: SELECT id FROM bank.v1\n= error 1356\n~ roles-as-grants rows 1")
    assert judge(case, recorded, ["rows 1"]).rules == ["roles-as-grants"], "the outcome of the experiment"
    assert judge(case, recorded, ["rows 1 ; 2"]).faults, "more rows than in the experiment"


def test_the_shrinker_keeps_the_cause():
    def verdict_of(case):
        is_granted = any(step.sql.startswith("GRANT") for step in case.steps)
        allowed = [OK] * len(case.steps)
        return judge(case, [*allowed[1:], "error 1142"], allowed if is_granted else [*allowed[1:], "error 1142"])

    (case, _), = parse(DROPPED)
    steps = shrinker.shrink(verdict_of(case).faults[0], verdict_of).case.steps
    assert [step.sql.split()[0] for step in steps] == ["CREATE", "GRANT", "DELETE"], steps


def test_rules_are_documented():
    with open(os.path.join(ROOT, "docs", "reference", "mysql-privileges.md")) as file:
        text = file.read()
    assert not (missing := [name for name in (*rules.RULES, *experiments.EXPERIMENTS) if f"| `{name}` |" not in text]), \
        f"docs/reference/mysql-privileges.md lacks {missing}"


@pytest.fixture(scope="module", params=shared.DEPLOYMENTS)
def server(request):
    with shared.launch.tessera(player.Server, request.param) as server:
        yield server


@pytest.mark.parametrize("case, outcomes", RECORDED, ids=[case.name for case, _ in RECORDED])
def test_recorded_case(server, case, outcomes):
    played = server.play(case, outcomes)
    faults = judge(case, outcomes, played).faults
    assert not faults, compare.report(faults[0])
    if len(server.ports) == 1:  # The other deployment has the same outcomes.
        assert_corruptions_are_faults(case, outcomes, played)
