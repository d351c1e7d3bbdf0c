#!/usr/bin/env python3
"""Records and loads sample.txt, which holds cases with MySQL's outcomes so that the default test run needs no MySQL.

Run this file to record the sample again after you have added statements to the generator.
"""
import argparse
import contextlib
import itertools
import os

from case import parse
from compare import compare_all, judge
from generate import generate
from player import MySQL, Server
from shared import DEPLOYMENTS, launch

HERE = os.path.dirname(os.path.abspath(__file__))
PATH, REGRESSIONS = os.path.join(HERE, "sample.txt"), os.path.join(HERE, "regressions.txt")
HEADER = "# Cases and the outcomes that MySQL 8.4.2 gave for them. sample.py wrote this file; case.py describes the format.\n"


def load(path):
    with open(path) as file:
        return list(parse(file.read()))


def check(tessera, case, recorded):
    return judge(case, recorded, tessera.play(case, recorded))


def record(mysql, servers, byte_count):
    """Returns the text of a new sample. A case on which Tessera fails is reported and left out, because run.py still finds it."""
    text, verdicts = HEADER, (verdict for seed in itertools.count() for verdict in compare_all(mysql, servers[0], generate(seed)))
    while len(text) < byte_count:
        verdict = next(verdicts)
        case, recorded = verdict.case.first_steps(verdict.compared_count), verdict.mysql[:verdict.compared_count]
        if faults := [fault for server in servers for fault in check(server, case, recorded).faults]:
            print(f"left out {case.name}: {faults[0].kind}", flush=True)
        else:
            text += "\n" + case.text(recorded)
    return text


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kilobytes", type=int, default=200, help="size of the sample (200)")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 that holds nothing of value (a private one is started)")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        mysql = stack.enter_context(launch.mysql(MySQL, options.mysql_port))
        text = record(mysql, [stack.enter_context(launch.tessera(Server, name)) for name in DEPLOYMENTS], options.kilobytes * 1000)
    with open(PATH, "w") as file:
        file.write(text)


if __name__ == "__main__":
    main()
