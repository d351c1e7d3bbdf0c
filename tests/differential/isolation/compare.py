"""Decides whether Tessera's trace of a case is acceptable, given MySQL's trace of the same case."""
import dataclasses

from case import Case, Trace
from launch import timing
from model.history import History
from player import play
from rules import Divergence, rule_for, rule_for_final_rows

MYSQL_TRIES = 3
PATIENCE = 5  # The player's time-outs are multiplied by this in a second play on Tessera.
FIRST_PATIENCE = 1 if timing.JUDGES_TIMES else PATIENCE  # The verdicts of a release must not depend on the machine's speed.


@dataclasses.dataclass
class Verdict:
    case: Case
    mysql: Trace
    tessera: Trace
    fault: str = ""  # The kind of difference. It is empty if the trace is acceptable.
    detail: str = ""
    rule: str = ""  # The name of the rule that has excused a difference.
    was_retried: bool = False  # The first play failed, and the play with longer time-outs passed.
    step: int = -1  # The number of the step that the rule has excused.

    def report(self):
        """Returns the case, followed by the verdict and both traces as comments, so that run.py --replay can read
        the text."""
        lines = [f"DIFFERENCE: {self.fault}" if self.fault else f"accepted: {self.rule or 'equal'}", *filter(None, [self.detail]),
                 "MySQL:", *("    " + line for line in self.mysql.story(self.case)),
                 "Tessera:", *("    " + line for line in self.tessera.story(self.case))]
        return self.case.text() + "\n" + "".join(f"# {line}\n" for line in lines)


def judge(reference, tessera_server, case, mysql, tessera):
    """Returns the verdict on two traces. `reference` is the server that plays the variations that rules ask for.
    It is MySQL, except in the recorded sample, where Tessera stands in."""
    verdict = Verdict(case, mysql, tessera)
    if "stuck" in tessera.outcomes.values():
        return dataclasses.replace(verdict, fault="a statement never ends")
    if (tessera.events, tessera.final_rows) == (mysql.events, mysql.final_rows) and not tessera.replaced_outcomes:
        return verdict
    history = History(case, tessera, mysql)
    if history.anomaly:
        return dataclasses.replace(verdict, fault="the isolation level is violated", detail=history.anomaly)
    if not case.has_known_plans:
        return dataclasses.replace(verdict, rule="model-only")
    at = next((i for i, (ours, theirs) in enumerate(zip(tessera.events, mysql.events)) if ours != theirs), None)
    if at is None:
        if tessera.final_rows == mysql.final_rows:
            return verdict
        rule = rule_for_final_rows(case, mysql, tessera, lambda other: play(reference, other))
        return dataclasses.replace(verdict, rule=rule) if rule else dataclasses.replace(verdict, fault="other final rows")
    divergence = Divergence(case, mysql, tessera, history, at, lambda other: play(reference, other),
                            lambda other: play(tessera_server, other))
    rule = rule_for(divergence)
    if rule is None:
        step = case.steps[mysql.events[at].step]
        return dataclasses.replace(verdict, fault=divergence.kind, detail=f"at {step.connection}: {step.sql}")
    statements = [number for number in divergence.steps if not case.steps[number].is_control]
    return dataclasses.replace(verdict, rule=rule, step=max(statements, default=-1))


def may_come_from_time_out(verdict):
    """Returns whether the player may have caused the fault by taking a slow statement for a blocked one. That can happen while
    DDL runs, and while Tessera still looks for a deadlock or spreads an XA decision. Other faults may be real races in
    Tessera, so they count even if they do not recur."""
    has_ddl = any(step.is_ddl for step in verdict.case.steps)
    return verdict.fault == "blocks only on Tessera" or bool(verdict.fault) and has_ddl


def with_patient_retry(verdict_with):
    """Returns verdict_with(patience), which plays a case on Tessera. If a time-out may have caused a fault, the verdict on
    a second play with longer time-outs counts instead."""
    verdict = verdict_with(FIRST_PATIENCE)
    if not may_come_from_time_out(verdict):
        return verdict
    verdict = verdict_with(FIRST_PATIENCE * PATIENCE)
    return dataclasses.replace(verdict, was_retried=not verdict.fault)


def compare(mysql_server, tessera_server, case):
    """Plays the case on both servers, and returns the verdict."""
    return with_patient_retry(lambda patience: compare_once(mysql_server, tessera_server, case, patience))


def compare_once(mysql_server, tessera_server, case, patience):
    """MySQL is not quite deterministic, because its purge thread and the statements that a commit wakes run
    concurrently. So Tessera's trace is a fault only if it fits none of several plays on MySQL."""
    mysql = play(mysql_server, case)
    tessera = play(tessera_server, case, mysql, patience)
    verdict = judge(mysql_server, tessera_server, case, mysql, tessera)
    for _ in range(MYSQL_TRIES - 1):
        if verdict.fault and (again := play(mysql_server, case)) != mysql:
            verdict = judge(mysql_server, tessera_server, case, again, tessera)
    return verdict


def compare_all(mysql_server, tessera_server, case):
    """Yields the verdict on the case and on its reductions. After a rule has excused a statement, the later
    statements cannot be compared step by step. The case is therefore played again without that statement, until no
    statement needs an excuse."""
    while True:
        try:
            verdict = compare(mysql_server, tessera_server, case)
        except OSError as error:
            raise RuntimeError(f"a server was lost in this case:\n{case.text()}") from error
        yield verdict
        if verdict.step < 0:
            return
        case = dataclasses.replace(case.without_steps({verdict.step}), name=case.name + "'")
