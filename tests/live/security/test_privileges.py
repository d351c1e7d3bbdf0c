#!/usr/bin/env python3
"""privileges.py: plays the recorded sample of accounts and privileges against MySQL's outcomes (tests/privileges/README.md).

It also checks that the comparison rejects wrong outcomes, and that the shrinker keeps the steps that matter."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "privileges"))
import sample  # noqa: E402
from case import OK, parse  # noqa: E402
from compare import judge, report  # noqa: E402
from experiments import EXPERIMENTS  # noqa: E402
from player import Server  # noqa: E402
from rules import RULES  # noqa: E402
from shared import DEPLOYMENTS, launch  # noqa: E402
from shrink import shrink  # noqa: E402

expect = launch.live.expect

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


def wrong_outcomes_are_faults():
    (case, recorded), = parse(DROPPED)
    for at, outcome, is_fault in ((4, "error 1142", False), (2, "error 1142", True), (4, "rows 1 ; 2 ; 3", True), (5, OK, True),
                                  (2, "rows 1", True), (4, "lost", True)):
        verdict = judge(case, recorded, [*recorded[:at], outcome, *recorded[at + 1:]])
        expect(bool(verdict.faults) == is_fault, f"step {at} with the outcome {outcome}")
    alive = case.without_steps({3})
    expect(judge(alive, [OK] * 4 + ["error 1142"], [OK] * 4 + ["error 1142 t1"]).faults, "an error may reveal a name")


def only_harmless_errors_are_excused():
    (case, _), = parse("case refused\nann: DELETE FROM bank.v1")
    for mysql, tessera, is_fault in (("1143", "1142", False), ("1050", "1146", False), ("1146", "1142", False), ("1356", "1288", False),
                                     ("1142", "1146", True), ("1142", "1288", True), ("1142", "1356", True), ("1356", "1146", True),
                                     ("1142", "1143 col_a", True), ("1146", "1054 col_a", True)):
        verdict = judge(case, [f"error {mysql}"], [f"error {tessera}"])
        expect(bool(verdict.faults) == is_fault, f"error {tessera} where MySQL gives {mysql}")


def an_experiment_excuses_only_its_own_outcome():
    (case, recorded), = parse("case retried\nann: SELECT id FROM bank.v1\n= error 1356\n~ roles-as-grants rows 1")
    expect(judge(case, recorded, ["rows 1"]).rules == ["roles-as-grants"], "the outcome of the experiment")
    expect(judge(case, recorded, ["rows 1 ; 2"]).faults, "more rows than in the experiment")


def the_shrinker_keeps_the_cause():
    def verdict_of(case):
        is_granted = any(step.sql.startswith("GRANT") for step in case.steps)
        allowed = [OK] * len(case.steps)
        return judge(case, [*allowed[1:], "error 1142"], allowed if is_granted else [*allowed[1:], "error 1142"])

    (case, _), = parse(DROPPED)
    steps = shrink(verdict_of(case).faults[0], verdict_of).case.steps
    expect([step.sql.split()[0] for step in steps] == ["CREATE", "GRANT", "DELETE"], steps)


def rules_are_documented():
    with open(os.path.join(launch.live.ROOT, "docs", "reference", "mysql-privileges.md")) as file:
        text = file.read()
    expect(not (missing := [name for name in (*RULES, *EXPERIMENTS) if f"| `{name}` |" not in text]), f"docs/reference/mysql-privileges.md lacks {missing}")


def main():
    cases, recorded = launch.live.Cases(), sample.load(sample.REGRESSIONS) + sample.load(sample.PATH)
    cases.run("each rule has a line in the compatibility page", rules_are_documented)
    cases.run("wrong outcomes are faults", wrong_outcomes_are_faults)
    cases.run("only harmless errors are excused", only_harmless_errors_are_excused)
    cases.run("an experiment excuses only its own outcome", an_experiment_excuses_only_its_own_outcome)
    cases.run("the shrinker keeps the cause", the_shrinker_keeps_the_cause)
    for deployment in DEPLOYMENTS:
        with launch.tessera(Server, deployment) as server:
            for case, outcomes in recorded:
                faults = sample.check(server, case, outcomes).faults
                cases.fact(f"{deployment}: case {case.name}", not faults, "\n" + "".join(map(report, faults[:1])))
    cases.end()


if __name__ == "__main__":
    main()
