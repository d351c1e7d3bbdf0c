#!/usr/bin/env python3
"""Plays concurrent transactions on MySQL 8.4 and on Tessera, and reports the differences. See README.md in this folder."""
import argparse
import collections
import sys
import time

import launch
from case import parse
from client import SqlError
from compare import compare, compare_all
from generate import DDL_SHARE, generate
from launch import findings
from servers import MySQL, Tessera
from shrink import shrink


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=60, help="length of the run, shared among the deployments (60)")
    parser.add_argument("--seed", type=int, default=int(time.time()) * 1000, help="first seed (from the clock)")
    parser.add_argument("--count", type=int, help="play this many seeds on each deployment, however long that takes")
    parser.add_argument("--replay", metavar="FILE", help="play the cases in this file instead of generated ones")
    parser.add_argument("--ddl", action="store_true", help="put DDL between the statements of every case")
    parser.add_argument("--only", metavar="TEXT", help="skip the cases whose text does not contain this")
    parser.add_argument("--tessera", action="append", metavar="DEPLOYMENT",
                        help=f"{', '.join(launch.DEPLOYMENTS)} (all three), or PORT,PORT of running SQL daemons; may be repeated")
    parser.add_argument("--small-tables", action="store_true", help="no large tables; implied by small-batches")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 (a private one is started)")
    parser.add_argument("--differences", type=int, default=3, help="leave a deployment after this many (3)")
    parser.add_argument("--no-shrink", action="store_true", help="print differences as they were found")
    parser.add_argument("--verbose", action="store_true", help="also print the cases that pass")
    return parser.parse_args()


def cases_for(options, deployment, first_seed, seconds):
    if options.replay:
        with open(options.replay) as file:
            yield from (case for case, _ in parse(file.read()))
        return
    for seed in launch.seeds(first_seed, options.count, seconds):
        yield generate(seed, has_large_tables=deployment != "small-batches" and not options.small_tables,
                       ddl_share=1 if options.ddl else DDL_SHARE)


def kind_of(verdict):
    """Returns the kind of finding (lib/findings.py) for a fault. The model has allowed the trace if only waits or errors differ."""
    if verdict.fault == "a statement never ends":
        return findings.HANG
    if verdict.fault.startswith(("blocks only", "deadlock only")):
        return findings.LOCKS
    pairs = [(outcome, verdict.tessera.outcomes.get(number, "")) for number, outcome in verdict.mysql.outcomes.items()]
    differs_in_errors = all(theirs == ours or theirs.startswith("error") and ours.startswith("error") for theirs, ours in pairs)
    is_harmless = verdict.fault == "other outcome" and differs_in_errors and verdict.mysql.final_rows == verdict.tessera.final_rows
    return findings.ERROR_NUMBER if is_harmless else findings.WRONG_DATA


def run_deployment(options, mysql, tessera, cases, deployment, found):
    """Plays the cases and prints the differences. Returns a count of the cases for each result: equal, known, failed, or
    the name of a rule."""
    def verdict_of(case):
        try:
            return compare(mysql, tessera, case)
        except SqlError:  # The shrinker has removed a parent row that a child row needs.
            return None

    tally = collections.Counter()
    for case in cases:
        if options.only and options.only not in case.text():
            continue
        found.play(name := f"isolation{'-ddl' * options.ddl}/{deployment}/{case.name}")
        for verdict in compare_all(mysql, tessera, case):
            if verdict.fault and not found.is_new(name, kind_of(verdict), f"{verdict.fault} {verdict.detail}"):
                tally["known"] += 1
                continue
            tally["failed" if verdict.fault else verdict.rule or "equal"] += 1
            if verdict.was_retried:
                print(f"# case {verdict.case.name} passed only with longer time-outs", flush=True)
            if verdict.fault or options.verbose:
                print((verdict if options.no_shrink or not verdict.fault else shrink(verdict, verdict_of)).report(), flush=True)
        if tally["failed"] >= options.differences:
            break
    return tally


def main():
    options = arguments()
    deployments, total, seed = options.tessera or list(launch.DEPLOYMENTS), collections.Counter(), options.seed
    found = findings.Findings()
    with launch.mysql(MySQL, options.mysql_port) as mysql:
        for deployment in deployments:
            with launch.tessera(Tessera, deployment) as tessera:
                tessera.has_small_batches = deployment == "small-batches"
                if not tessera.reports_row_waits:
                    print("# This Tessera does not show lock waits, so time-outs decide which statements are blocked.")
                cases = cases_for(options, deployment, seed, options.seconds / len(deployments))
                tally = run_deployment(options, mysql, tessera, cases, deployment, found)
            print(f"# {deployment}, from seed {seed}: " + ", ".join(f"{count} {name}" for name, count in tally.most_common()), flush=True)
            total += tally
            seed += 0 if options.count else tally.total()
    sys.exit(found.finish(total.total() - total["failed"], total["failed"]))


if __name__ == "__main__":
    main()
