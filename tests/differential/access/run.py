#!/usr/bin/python3
"""Compares the rows that generated statements return, examine and lock with a live MySQL 8.4. The last line is "N passed, M failed"."""
import argparse
import random
import sys

import sample
from observe import MySQL, Server, cases_of, expected_of, faults_of, findings, kind_of, launch

CASE_COUNT = 150


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="how long to go on after the first seed")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30), help="the first seed")
    parser.add_argument("--count", type=int, help="play this many seeds, however long that takes")
    parser.add_argument("--tessera", default="sharded", help=f"one of {', '.join(launch.DEPLOYMENTS)}, or the ports of a running cluster")
    parser.add_argument("--mysql-port", type=int, help="the port of a running MySQL")
    parser.add_argument("--record", action="store_true", help="only write sample.txt")
    return parser.parse_args()


def compare(options, mysql, tessera):
    passed, failed, found = 0, 0, findings.Findings()
    for seed in launch.seeds(options.seed, options.count, options.seconds):
        found.play(name := f"access/{options.tessera}/{seed}")
        table, cases = cases_of(seed, CASE_COUNT)
        actual = tessera.play(table, cases)
        faults = faults_of(table, cases, expected_of(mysql, table, cases, actual), actual)
        if faults := [fault for fault in faults if found.is_new(name, kind_of(fault), fault)]:
            print(f"  --seed {seed} --count 1: {table.definition}", flush=True)
        passed, failed = passed + len(cases) - len(faults), failed + len(faults)
    return found.finish(passed, failed)


def main():
    options = arguments()
    with launch.mysql(MySQL, options.mysql_port) as mysql:
        if options.record:
            return sample.record(mysql)
        with launch.tessera(Server, options.tessera) as tessera:
            return compare(options, mysql, tessera)


if __name__ == "__main__":
    sys.exit(main())
