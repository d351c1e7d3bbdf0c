#!/usr/bin/env python3
"""Records and checks the sample: cases with MySQL's traces, which let the default test run work without MySQL.

Without options, this program records sample.txt and excused.txt again, which is needed only after a change to the
generator. After fixing a difference, pass the saved output of run.py to --add, which appends its cases to
regressions.txt.
"""
import argparse
import contextlib
import itertools
import os

import launch
from case import parse
from compare import compare_all, judge, with_patient_retry
from generate import SEEDS_PER_SCHEMA, generate
from player import play
from servers import MySQL, Tessera

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sample.txt")
REGRESSIONS_PATH = os.path.join(os.path.dirname(PATH), "regressions.txt")
EXCUSED_PATH = os.path.join(os.path.dirname(PATH), "excused.txt")
HEADER = "# Cases and the traces that MySQL 8.4.2 gave for them. sample.py wrote this file; case.py describes the format.\n"


def cases_in(path):
    with open(path) as file:
        return list(parse(file.read()))


def load():
    return cases_in(PATH) + cases_in(REGRESSIONS_PATH)


def check(tessera, case, recorded):
    return with_patient_retry(lambda patience: judge(tessera, tessera, case, recorded, play(tessera, case, recorded, patience)))


def check_on_new_tables(tessera, verdict):
    """Checks the case on newly created tables. They have no statistics yet, so Tessera may choose other query plans."""
    tessera.schema = None
    return check(tessera, verdict.case, verdict.mysql)


def is_worth_keeping(verdict):
    """Returns whether the case belongs in the sample. It must have a lock wait, a rollback to a savepoint or SKIP
    LOCKED, and its trace must not depend on a race."""
    case, trace = verdict.case, verdict.mysql
    blocked_counts = [len(trace.blocked_after(i)) for i in range(len(trace.events))]
    meets = max(blocked_counts) > 0 or any("ROLLBACK TO" in step.sql or "SKIP LOCKED" in step.sql for step in case.steps)
    return meets and verdict.rule != "wake-order"


def generated_cases():
    seeds = (seed for seed in itertools.count() if seed % SEEDS_PER_SCHEMA < SEEDS_PER_SCHEMA // 2)
    return (generate(seed, has_large_tables=False) for seed in seeds)


def record(mysql, servers, cases, keeps):
    """Yields the text of each case with MySQL's trace. A case on which Tessera fails is reported and left out,
    because the sample has to pass. run.py keeps finding such a case until the fault is fixed."""
    for case in cases:
        for verdict in compare_all(mysql, servers[0], case):
            if not keeps(verdict) or any(play(mysql, verdict.case) != verdict.mysql for _ in range(2)):
                continue
            verdicts = [check_on_new_tables(server, verdict) for server in servers for _ in range(2)]
            if any(other.fault for other in verdicts):
                print(f"left out {verdict.case.name}: {max(other.fault for other in verdicts)}", flush=True)
            else:
                yield f"\n{verdict.case.text()}\n{verdict.mysql.text()}\n"


def record_excused(tessera):
    """Records Tessera's traces that need a rule. The test of the comparison corrupts these, because live traces depend on races."""
    verdicts = (check(tessera, case, recorded) for case, recorded in load())
    with open(EXCUSED_PATH, "w") as file:
        file.write("# Tessera's traces of the recorded cases in which a rule excuses a difference. sample.py wrote this file.\n")
        file.writelines(f"\n{verdict.case.text()}\n{verdict.tessera.text()}\n" for verdict in verdicts if verdict.rule)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kilobytes", type=int, default=300, help="size of the generated part of the sample (300)")
    parser.add_argument("--add", metavar="FILE", help="add the cases in this file to regressions.txt, and leave sample.txt alone")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 (a private one is started)")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        mysql = stack.enter_context(launch.mysql(MySQL, options.mysql_port))
        servers = [stack.enter_context(launch.tessera(Tessera, name)) for name in launch.DEPLOYMENTS]
        if options.add:
            with open(REGRESSIONS_PATH, "a") as file:
                file.writelines(record(mysql, servers, (case for case, _ in cases_in(options.add)), lambda verdict: not verdict.rule))
            return
        text, recorded = HEADER, record(mysql, servers, generated_cases(), is_worth_keeping)
        while len(text) < options.kilobytes * 1000:
            text += next(recorded)
        with open(PATH, "w") as file:
            file.write(text)
        record_excused(servers[-1])


if __name__ == "__main__":
    main()
