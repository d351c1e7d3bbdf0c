#!/usr/bin/python3
"""fuzz.py [SECONDS] [--seed S]: no statement ends a daemon, keeps other sessions waiting or leaves a lock.

    places     each kind of expression in each place of each kind of statement (nets/places.py): as text, by EXECUTE and by the
               protocol; and what the statement made is used. Then expressions that are nested by chance
    functions  all functions, with args of all types
    sizes      the same with large args, and statements with many of each thing; another session's SELECT 1 stays fast
    heavy      statements on tables of long rows, beside the same watch
    kills      statements that are killed at any of their waits; afterwards nothing is locked
    beside     sessions beside DDL, LOCK TABLES and KILL QUERY
    stranger   statements of an account without privileges, beside secrets that must stay hidden and unchanged (nets/intruders.py)
    tenant     the same for an account that has ALL on one database

All but `sizes` and `heavy` run on daemons under ASan and UBSan; `kills` and `beside` on storage daemons with two replicas. What is random comes
from the seed and the number of the case: --generator NAME --case N runs one again. A fault has a kind (nets/watched.py); those in
nets/fuzz.known are passed over, and must still be there. The last line is "N passed, N failed"."""
import argparse
import os
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "nets"), os.path.join(HERE, "lib")]
import live  # noqa: E402
from beside import SCHEMA as SCHEMA_BESIDE, Beside, Kills  # noqa: E402
from functions import Functions, Sizes  # noqa: E402
from heavy import SCHEMA as SCHEMA_HEAVY, Heavy  # noqa: E402
from intruders import TENANT_SCHEMA, Stranger, Tenant  # noqa: E402
from known import Known  # noqa: E402
from lab import Fault, Lab, Step  # noqa: E402
from places import SCHEMA, Places  # noqa: E402
from watched import SANITIZED, Watched  # noqa: E402

KNOWN = os.path.join(HERE, "nets", "fuzz.known")
POOL = ("--storage", "2", "--replicas", "2")
# Which net, on which daemons, and its part of the time.
NETS = (
    (Places, SANITIZED, ("--embedded",), SCHEMA, 0.4),
    (Functions, SANITIZED, ("--embedded",), SCHEMA, 0.15),
    (Sizes, live.BUILD, ("--embedded",), SCHEMA, 0.15),
    (Heavy, live.BUILD, ("--embedded",), SCHEMA_HEAVY, 0.15),
    (Kills, SANITIZED, POOL, SCHEMA_BESIDE, 0.15),
    (Beside, SANITIZED, POOL, SCHEMA_BESIDE, 0.15),
    (Stranger, SANITIZED, ("--embedded",), (), 0.06),
    (Tenant, SANITIZED, ("--embedded",), TENANT_SCHEMA, 0.14),
)


class Run:
    def __init__(self, options):
        self.options, self.known = options, Known(KNOWN)
        self.passed = self.failed = 0
        self.met = {}  # kinds: how often

    def net(self, net, lab, seconds):
        """One net for its time; a kind that is not known makes it fail, and is told once."""
        until, number, failed = time.monotonic() + seconds, self.options.case or 0, 0
        while time.monotonic() < until:
            try:
                net.case(lab, number)
            except Fault as fault:
                failed += self.judge(net, lab, number, fault)
                if fault.is_fatal:
                    lab.restart()
                    net.begin(lab)
                elif fault.steps:
                    lab.prepare()  # the case left what it made
            number += 1
            if self.options.case is not None:
                break
        self.passed += failed == 0
        self.failed += failed > 0
        print(
            f"{'FAIL' if failed else 'ok  '} {net.name}: {number} cases, {failed} kinds that fuzz.known does not have",
            flush=True,
        )

    def judge(self, net, lab, number, fault):
        """1 when the kind is new."""
        self.met[fault.kind] = self.met.get(fault.kind, 0) + 1
        if fault.kind in self.known or self.met[fault.kind] > 1:
            return 0
        print(f"\n{fault.kind}\n  --seed {self.options.seed} --generator {net.name} --case {number}", flush=True)
        if fault.steps:
            for step in lab.shortest(fault) or ["(it did not come again)"]:
                print("  ", str(step)[:1000], flush=True)
        print("  " + fault.detail[:3000].replace("\n", "\n  "), flush=True)
        return 1

    def still_known(self, lab):
        """Each listed kind is shown by its statements."""
        gone = []
        for kind, statements in self.known.cases.items():
            if not statements:
                continue
            try:
                lab.run([Step("text", statement) for statement in statements])
            except Fault as fault:
                if fault.is_fatal:
                    lab.restart()
                if fault.kind == kind:
                    continue
            gone.append(kind)
        for kind in gone:
            print(f"FAIL not there any more, take it out of fuzz.known: {kind}", flush=True)
        self.passed += not gone
        self.failed += bool(gone)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seconds", type=float, nargs="?", default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--net", action="append", choices=[net.name for net, *_ in NETS], help="may be repeated")
    parser.add_argument("--case", type=int)
    parser.add_argument(
        "--slow", type=float, default=50, metavar="MS", help="of its thread's time that a daemon may let SELECT 1 wait"
    )
    options = parser.parse_args()
    run = Run(options)
    nets = [net for net in NETS if options.net is None or net[0].name in options.net]
    for make, build, layout, schema, part in nets:
        with Watched(*layout, build=build) as watched:
            lab, net = getattr(make, "lab_type", Lab)(watched, schema), make(options, run.known)
            net.begin(lab)
            run.net(net, lab, options.seconds * part / sum(each[-1] for each in nets))
    if options.net is None:
        with Watched("--embedded") as watched:
            run.still_known(Lab(watched, SCHEMA))
    print(f"{run.passed} passed, {run.failed} failed")
    sys.exit(run.failed > 0)


if __name__ == "__main__":
    main()
