"""The comparison: decides whether Tessera's outcomes of a case are acceptable, given MySQL's."""
import dataclasses

from case import LOST, Case, is_error
from rules import Difference, rule_for


@dataclasses.dataclass
class Verdict:
    case: Case
    mysql: list
    faults: list = dataclasses.field(default_factory=list)  # the differences that no rule excuses
    rules: list = dataclasses.field(default_factory=list)  # the names of the rules that were met
    compared_count: int = 0  # of steps

    @property
    def is_server_lost(self):
        return any(fault.tessera == LOST for fault in self.faults)


def report(difference):
    """A file with this text can be replayed, because everything except the case is a comment."""
    case = Case(difference.case.name, difference.case.steps[:difference.at + 1])
    return (f"{case.text(difference.history)}# DIFFERENCE in the last step: {difference.kind}\n"
            f"#   MySQL:   {difference.mysql}\n#   Tessera: {difference.tessera}\n")


def agree(mysql, tessera):
    """The message of an error may reveal fewer names than MySQL's does, but no others."""
    return mysql == tessera or is_error(mysql) and is_error(tessera) and set(tessera.split()) <= set(mysql.split())


def judge(case, mysql, tessera):
    """Compares step by step, until a difference may have left the two servers in different states."""
    verdict = Verdict(case, mysql)
    for at, (expected, actual) in enumerate(zip(mysql, tessera)):
        verdict.compared_count += 1
        if agree(expected, actual):
            continue
        difference = Difference(case, at, mysql, actual)
        if actual != LOST and (rule := rule_for(difference)):
            verdict.rules.append(rule)
        else:
            verdict.faults.append(difference)
        if difference.parts_histories:
            break
    return verdict


def compare(mysql_server, tessera_server, case):
    mysql = mysql_server.play(case)
    if LOST in mysql:
        raise RuntimeError(f"MySQL was lost in this case:\n{case.text()}")
    tessera = tessera_server.play(case)
    verdict = judge(case, mysql, tessera)
    if LOST in tessera[verdict.compared_count:]:
        verdict.faults.append(Difference(case, len(tessera) - 1, mysql, LOST))
    return verdict
