"""The comparison, which decides whether Tessera's outcomes of a case are acceptable, given MySQL's."""
import dataclasses
import functools

import experiments
from case import ENDLESS_EVENT, LOST, Case, agree, states_may_differ
from rules import DENIALS, Difference, number_of, rule_for


class MySQLLost(Exception):
    """A case has crashed the reference server, so there is nothing to compare Tessera with."""


@dataclasses.dataclass
class Verdict:
    case: Case  # It includes the retries that excused a difference, so its text can be replayed without MySQL.
    mysql: list
    faults: list = dataclasses.field(default_factory=list)  # The differences that nothing excuses.
    rules: list = dataclasses.field(default_factory=list)  # The name of the rule or experiment for each excused difference.
    compared_count: int = 0  # The number of steps that were compared.

    @property
    def is_server_lost(self):
        return any(fault.tessera == LOST for fault in self.faults)


def report(difference):
    """Returns the case up to the difference, as text that can be replayed. The description of the difference is a comment in it."""
    case = difference.case.first_steps(difference.at + 1)
    return (f"{case.text(difference.history)}# DIFFERENCE in the last step: {difference.kind}\n"
            f"#   MySQL:   {difference.mysql}\n#   Tessera: {difference.tessera}\n")


def recorded_retries(difference):
    return [retry] if (retry := difference.case.retries.get(difference.at)) else []


def confirms(retry, difference):
    """Returns whether MySQL answered under the experiment as Tessera did, except for a difference that a rule excuses."""
    if retry.experiment == "own-definer-roles" and {number_of(retry.outcome), number_of(difference.tessera)} <= set(DENIALS):
        return True  # Without its active roles, the session may be refused before it reaches the program, so the names may differ.
    return agree(retry.outcome, difference.tessera) or rule_for(difference.with_mysql(retry.outcome))


def excuse(difference, verdict, retries):
    """Returns the name of the rule or experiment that excuses the difference, or None."""
    if difference.tessera == LOST:
        return None
    if rule := rule_for(difference):
        return rule
    for retry in retries(difference):
        if confirms(retry, difference):
            verdict.case = dataclasses.replace(verdict.case, retries={**verdict.case.retries, difference.at: retry})
            return retry.experiment
    return None


def judge(case, mysql, tessera, retries=recorded_retries):
    """Compares two lists of outcomes step by step. Tessera's list must end at the first step that may have left the two servers in
    different states, because nothing could check a later outcome.

    retries(difference) yields MySQL's outcomes under the experiments. By default they are those that the case has recorded."""
    verdict = Verdict(case, mysql)
    for at, (expected, actual) in enumerate(zip(mysql, tessera)):
        verdict.compared_count += 1
        if agree(expected, actual):
            continue
        difference = Difference(verdict.case, at, mysql, actual)
        if name := excuse(difference, verdict, retries):
            verdict.rules.append(name)
        else:
            verdict.faults.append(difference)
        if states_may_differ(difference.step, expected, actual):
            if name and len(tessera) > at + 1:
                verdict.faults.append(difference)
            return verdict
    if len(tessera) < len(mysql) and not verdict.is_server_lost:
        verdict.faults.append(Difference(case, len(tessera), mysql, LOST))
    return verdict


def compare(mysql_server, tessera_server, case):
    """Plays the case on both servers and returns the Verdict. Losing the connection to Tessera is a fault at any step."""
    mysql = mysql_server.play(case)
    if ENDLESS_EVENT in mysql:  # MySQL's scheduler occasionally misses an event, which leaves nothing to compare with.
        mysql = mysql_server.play(case)
    if LOST in mysql:
        raise MySQLLost(f"MySQL was lost in this case:\n{case.text()}")
    return judge(case, mysql, tessera_server.play(case, mysql), functools.partial(experiments.retries, mysql_server))


def compare_all(mysql_server, tessera_server, case):
    """Yields the verdict on the case. If an excused step has ended the comparison, the case is played again without that step,
    until all its other steps are compared."""
    while True:
        yield (verdict := compare(mysql_server, tessera_server, case))
        if verdict.faults or verdict.compared_count == len(case.steps):
            return
        case = dataclasses.replace(case.without_steps({verdict.compared_count - 1}), name=case.name + "'")
