#!/usr/bin/python3
"""The statement fuzzer. It checks that no statement crashes a daemon, stalls other sessions or leaks a lock.

    places     every kind of expression in every position of every kind of statement, as text and prepared
    grammar    statements and stored programs derived from every rule of the parser's grammar, as text and prepared
    functions  all functions, with arguments of all types
    sizes      large arguments and long statements, while another session's SELECT 1 must stay fast
    heavy      statements on long rows, while another session's SELECT 1 must stay fast
    budget     many sessions with large values, while no daemon may exceed 115% of its memory budget
    kills      statements that are killed at random moments, after which nothing may stay locked
    beside     sessions that run concurrently with DDL, LOCK TABLES and KILL QUERY
    stranger   an account without privileges, which must neither see nor change a secret database
    tenant     the same for an account that has all privileges on one other database

`places`, `functions`, `kills` and `beside` draw table variants and session settings (lib/variants.py).
All generators except `sizes`, `heavy` and `budget` need the sanitizer build BUILD-asan, which `./runtests --all`
makes. A case depends only on the seed and its number, so --seed S --generator NAME --case N repeats
it. The faults that generators/fuzz.known lists are ignored, but they must still occur.
"""
import argparse
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
import findings  # noqa: E402
from generators import budget, concurrency, derivations, functions, intruders, long_rows, places  # noqa: E402
from generators.case_runner import CaseRunner, Fault, Step  # noqa: E402
from generators.known import Known  # noqa: E402
from generators.timed import cases_for  # noqa: E402
from generators.watched_cluster import SANITIZED, WatchedCluster  # noqa: E402
from live import BUILD, EMBEDDED, REPLICATED, variant_of  # noqa: E402
from memory_watchdog import SMALL_MEMORY  # noqa: E402

KNOWN = Known("fuzz.known")
SLOW_MS = 50
# Each generator has its class, its build, its deployment, its schema, and its share of the time.
GENERATORS = {row[0].name: row for row in (
    (places.Places, SANITIZED, EMBEDDED, places.SCHEMA, 0.3),
    (derivations.Derivations, SANITIZED, EMBEDDED, derivations.SCHEMA, 0.25),
    (functions.Functions, SANITIZED, EMBEDDED, places.SCHEMA, 0.15),
    (functions.Sizes, BUILD, EMBEDDED, places.SCHEMA, 0.15),
    (long_rows.Heavy, BUILD, EMBEDDED, long_rows.SCHEMA, 0.15),
    (budget.Budget, BUILD, SMALL_MEMORY, budget.SCHEMA, 0.15),
    (concurrency.Kills, SANITIZED, REPLICATED, concurrency.SCHEMA, 0.15),
    (concurrency.Beside, SANITIZED, REPLICATED, concurrency.SCHEMA, 0.15),
    (intruders.Stranger, SANITIZED, EMBEDDED, (), 0.06),
    (intruders.Tenant, SANITIZED, EMBEDDED, intruders.TENANT_SCHEMA, 0.14),
)}
# These generators get other variants and settings after so many cases.
CASES_PER_VARIATION = {"places": 100, "functions": 500, "kills": 10, "beside": 1}
# The class of a finding, by the start of the fault's kind. Any other fault breaks a promise that earlier runs have checked.
CLASSES = {
    findings.CRASH: ("crash", "lost connection"),
    findings.HANG: ("no answer", "slow", "not killed", "lock left", "row locks outlive"),
    findings.CROSSED_ACCOUNT: ("a secret", "the intruder"),
    findings.WRONG_DATA: ("differs when prepared", "a key breaks", "answer that the driver"),
    findings.DIFFERENCE: ("error 1105",),
}


def share_of(name, names):
    return GENERATORS[name][-1] / sum(GENERATORS[each][-1] for each in names)


def report(options, name, runner, number, fault):
    print(flush=True)
    findings.report(next((each for each, starts in CLASSES.items() if fault.kind.startswith(starts)), findings.REGRESSION),
                    f"{fault.kind} (tests/live/fuzz.py --seed {options.seed} --generator {name} --case {number})")
    for statement in runner.variants + runner.settings:
        print("  ", statement, flush=True)
    if fault.steps:
        for step in runner.shortest(fault) or ["(the fault did not recur)"]:
            print("  ", str(step)[:1000], flush=True)
    print("  " + fault.detail[:3000].replace("\n", "\n  "), flush=True)


def run_generator(name, options, numbers):
    """Runs the cases with these numbers. Returns the kinds of fault that are not known, and prints each of them once, with the
    fewest steps that show it."""
    make, build, layout, schema, _ = GENERATORS[name]
    variant = {} if name == "budget" else variant_of(options.seed)  # That generator needs a full cache.
    with WatchedCluster(*layout, build=build, **variant) as watched:
        runner, generator = getattr(make, "runner_type", CaseRunner)(watched, schema), make(options, KNOWN)
        generator.begin(runner)
        case_count, new, period = 0, set(), CASES_PER_VARIATION.get(name)
        for number in numbers:
            if period and (number % period == 0 or case_count == 0):
                # `places` passes statements to PREPARE as strings, whose meaning some settings change.
                runner.vary(f"{options.seed} {name} {number // period}", only_neutral=name == "places")
            try:
                generator.case(runner, number)
            except Fault as fault:
                if fault.kind not in KNOWN and fault.kind not in new:
                    new.add(fault.kind)
                    report(options, name, runner, number, fault)
                if fault.is_fatal:
                    runner.restart()
                    generator.begin(runner)
                elif fault.steps:
                    runner.prepare()  # The interrupted case may have left objects.
            case_count += 1
    print(f"{'FAIL' if new else 'ok  '} {name}: {case_count} cases, {len(new)} new kinds of fault", flush=True)
    return new


def fixed_faults():
    """Returns the kinds in fuzz.known whose statements no longer show them."""
    fixed = []
    with WatchedCluster(*EMBEDDED) as watched:
        runner = CaseRunner(watched, places.SCHEMA)
        for kind, statements in KNOWN.cases.items():
            if not statements:
                continue
            try:
                runner.run([Step("text", statement) for statement in statements])
            except Fault as fault:
                if fault.is_fatal:
                    runner.restart()
                if fault.kind == kind:
                    continue
            print(f"FAIL this fault is fixed, so remove it from fuzz.known: {kind}", flush=True)
            fixed.append(kind)
    return fixed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seconds", type=float, nargs="?", default=60, help="for all generators together")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--generator", action="append", choices=GENERATORS, help="may be repeated (default: all)")
    parser.add_argument("--case", type=int)
    parser.add_argument("--slow", type=float, default=SLOW_MS, metavar="MS",
                        help="the processor time that the daemon may use before it answers SELECT 1")
    options = parser.parse_args()
    names = options.generator or GENERATORS
    failed = [bool(run_generator(name, options, cases_for(options.seconds * share_of(name, names)) if options.case is None else [options.case]))
              for name in names]
    if options.generator is None:
        failed.append(bool(fixed_faults()))
    print(f"{failed.count(False)} passed, {failed.count(True)} failed")
    sys.exit(any(failed))


if __name__ == "__main__":
    main()
