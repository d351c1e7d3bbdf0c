#!/usr/bin/env python3
"""The recorded sample: cases with MySQL's traces in sample.txt, so that the default test run needs no MySQL.

Run this file to record the sample anew, which is needed only to add what a changed generator makes.
"""
import argparse
import contextlib
import itertools
import os

import launch
from case import parse
from compare import compare_all, judge
from generate import SEEDS_PER_SCHEMA, generate
from player import play
from servers import MySQL, Tessera

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sample.txt")
HEADER = "# Cases and the traces that MySQL 8.4.2 gave for them. sample.py wrote this file; case.py describes the format.\n"


def load():
    with open(PATH) as file:
        return list(parse(file.read()))


def check(tessera, case, recorded):
    return judge(tessera, case, recorded, play(tessera, case, recorded))


def check_on_new_tables(tessera, verdict):
    """New tables have no statistics yet, so Tessera may plan the statements in another way."""
    tessera.schema = None
    return check(tessera, verdict.case, verdict.mysql)


def is_worth_keeping(verdict):
    """The sample keeps cases in which transactions meet. It leaves out those whose trace depends on timing."""
    case, trace = verdict.case, verdict.mysql
    blocked_counts = [len(trace.blocked_after(i)) for i in range(len(trace.events))]
    meets = max(blocked_counts) > 0 or any("ROLLBACK TO" in step.sql or "SKIP LOCKED" in step.sql for step in case.steps)
    return meets and verdict.rule != "wake-order"


def record(mysql, servers, byte_count):
    """A case on which Tessera fails is printed and left out: the live test reports it until it is fixed."""
    text = HEADER
    seeds = (seed for seed in itertools.count() if seed % SEEDS_PER_SCHEMA < SEEDS_PER_SCHEMA // 2)
    while len(text) < byte_count:
        for verdict in compare_all(mysql, servers[0], generate(next(seeds), has_large_tables=False)):
            if not is_worth_keeping(verdict) or any(play(mysql, verdict.case) != verdict.mysql for _ in range(2)):
                continue
            verdicts = [check_on_new_tables(server, verdict) for server in servers for _ in range(2)]
            if any(other.fault for other in verdicts):
                print(f"left out {verdict.case.name}: {max(other.fault for other in verdicts)}", flush=True)
            else:
                text += f"\n{verdict.case.text()}\n{verdict.mysql.text()}\n"
    return text


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kilobytes", type=int, default=300, help="size of the sample (300)")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 (a private one is started)")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        mysql = stack.enter_context(launch.mysql(MySQL, options.mysql_port))
        text = record(mysql, [stack.enter_context(launch.tessera(Tessera, name)) for name in launch.DEPLOYMENTS], options.kilobytes * 1000)
    with open(PATH, "w") as file:
        file.write(text)


if __name__ == "__main__":
    main()
