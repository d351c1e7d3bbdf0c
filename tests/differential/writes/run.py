#!/usr/bin/python3
"""Compares the transactions of generated stored programs with a live MySQL 8.4. The last line is "N passed, M failed"."""
import argparse
import random
import sys

import sample
from generate import TABLES, cases_of
from observe import Server, faults_of, findings, kind_of, launch

SCRIPT_COUNT = 40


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
        found.play(name := f"writes/{options.tessera}/{seed}")
        schema, scripts = cases_of(seed, SCRIPT_COUNT)
        faults = []
        for script, wanted, actual in zip(scripts, mysql.play(schema, scripts), tessera.play(schema, scripts), strict=True):
            differences = [(kind_of(theirs, ours), f"{sql} (statement {at}): MySQL {theirs}; Tessera {ours}")
                           for at, (sql, theirs, ours) in enumerate(zip(script, wanted, actual)) if theirs != ours]
            if [text for kind, text in differences if found.is_new(name, kind, text)]:
                faults += faults_of([script], [wanted], [actual])
        if faults:
            print(f"  --seed {seed} --count 1:", *schema[len(TABLES):], *faults, sep="\n  ", flush=True)
        passed, failed = passed + len(scripts) - len(faults), failed + len(faults)
    return found.finish(passed, failed)


def main():
    options = arguments()
    with launch.mysql(Server, options.mysql_port) as mysql:
        if options.record:
            return sample.record(mysql)
        with launch.tessera(Server, options.tessera) as tessera:
            return compare(options, mysql, tessera)


if __name__ == "__main__":
    sys.exit(main())
