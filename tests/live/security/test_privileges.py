"""Replays the recorded sample of accounts and privileges, and compares it with MySQL's outcomes.

tests/privileges/README.md describes the method. Further tests check that the comparison rejects
wrong outcomes, and that the shrinker keeps the steps that matter.
"""
import os

import pytest

from live import ROOT, import_from

sample, case_format, compare, experiments, player, rules, shared, shrinker = import_from(
    "privileges", "sample", "case", "compare", "experiments", "player", "rules", "shared", "shrink")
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
    (case, _), = parse("case refused\nann: DELETE FROM bank.v1")
    for mysql, tessera, is_fault in (("1143", "1142", False), ("1050", "1146", False), ("1146", "1142", False), ("1356", "1288", False),
                                     ("1142", "1146", True), ("1142", "1288", True), ("1142", "1356", True), ("1356", "1146", True),
                                     ("1142", "1143 col_a", True), ("1146", "1054 col_a", True)):
        verdict = judge(case, [f"error {mysql}"], [f"error {tessera}"])
        assert bool(verdict.faults) == is_fault, f"error {tessera} where MySQL gives {mysql}"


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
    faults = sample.check(server, case, outcomes).faults
    assert not faults, compare.report(faults[0])
