#!/usr/bin/python3
"""Compares the rows that generated statements return, examine and lock with a live MySQL 8.4. The last line is "N passed, M failed"."""
import argparse
import itertools
import random
import sys
import time

import sample
from observe import MySQL, Server, cases_of, expected_of, faults_of, launch

CASE_COUNT = 150


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="how long to go on after the first seed")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="the first seed")
    parser.add_argument("--tessera", default="sharded", help=f"one of {', '.join(launch.DEPLOYMENTS)}, or the ports of a running cluster")
    parser.add_argument("--mysql-port", type=int, help="the port of a running MySQL")
    parser.add_argument("--record", action="store_true", help="only write sample.txt")
    return parser.parse_args()


def compare(options, mysql, tessera):
    passed, failed, end = 0, 0, time.monotonic() + options.seconds
    for seed in itertools.count(options.seed):
        table, cases = cases_of(seed, CASE_COUNT)
        actual = tessera.play(table, cases)
        if faults := faults_of(table, cases, expected_of(mysql, table, cases, actual), actual):
            print(f"--seed {seed} --seconds 0: {table.definition}", *faults, sep="\n  ", flush=True)
        passed, failed = passed + len(cases) - len(faults), failed + len(faults)
        if time.monotonic() >= end:
            print(f"{passed} passed, {failed} failed")
            return 1 if failed else 0


def main():
    options = arguments()
    with launch.mysql(MySQL, options.mysql_port) as mysql:
        if options.record:
            return sample.record(mysql)
        with launch.tessera(Server, options.tessera) as tessera:
            return compare(options, mysql, tessera)


if __name__ == "__main__":
    sys.exit(main())
