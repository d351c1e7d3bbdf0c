#!/usr/bin/env python3
"""Records in fault_seeds.txt a seed that finds each planted fault.

    tests/unit/sim/record_fault_seeds.py [FAULT...]

Without arguments it checks all faults. A recorded seed stays as long as it finds its fault. The
simulator is $BUILD/bin/tessera-sim, by default in build/, and must be up to date.
"""
import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
SEEDS = ROOT / "tests/unit/sim/fault_seeds.txt"
SIMULATOR = pathlib.Path(os.environ.get("BUILD", ROOT / "build"), "bin/tessera-sim")
HEADER = "# Each line has a planted fault and a seed that finds it. record_fault_seeds.py writes this file.\n"


def search(fault):
    """Returns the seed that finds the fault, or None."""
    result = subprocess.run([SIMULATOR, "--fault", fault, "--recorded", SEEDS, "--seeds", "2000"],
                            capture_output=True, text=True, errors="replace", check=False)
    if result.returncode == 0:
        return re.search(r"^seed (\d+):", result.stdout, re.MULTILINE)[1]
    print(result.stderr + result.stdout, end="", file=sys.stderr)
    return None


def save(seeds):
    """Replaces the file atomically, because other searches are reading it."""
    draft = SEEDS.with_suffix(".new")
    draft.write_text(HEADER + "".join(f"{fault} {seed}\n" for fault, seed in sorted(seeds.items())))
    draft.replace(SEEDS)


def main(named):
    known = re.findall(r'^FAULT\(\w+, "([^"]+)"', (ROOT / "sim/core/planted_faults.def").read_text(), re.MULTILINE)
    if unknown := [fault for fault in named if fault not in known]:
        sys.exit(f"sim/core/planted_faults.def has no fault {unknown[0]}.\n\n{__doc__}")
    seeds = {fault: seed for fault, seed in re.findall(r"^(\S+) (\d+)$", SEEDS.read_text(), re.MULTILINE) if fault in known}
    save(seeds)
    faults, are_all_found = named or known, True
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for fault, seed in zip(faults, pool.map(search, faults)):
            if seed is None:
                are_all_found = False
            elif seed != seeds.get(fault):
                print(fault, seed, flush=True)
                seeds[fault] = seed
                save(seeds)
    return are_all_found


if __name__ == "__main__":
    sys.exit(0 if main(sys.argv[1:]) else 1)
