#!/usr/bin/env python3
"""Compares each wire type in each place of a placeholder on MySQL 8.4 and on Tessera. See README.md in this folder."""
import argparse
import sys

from play import Server, faults, matrix, save_recording

import findings
from live import import_from

(launch,) = import_from("differential/isolation", "launch")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tessera", default="sharded", help="a deployment to start, or the ports of a running cluster (sharded)")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 (a private one is started)")
    parser.add_argument("--record", action="store_true", help="only write MySQL's answers to mysql.tsv")
    parser.add_argument("--quick", action="store_true", help="play each cell with one set of flags instead of all")
    options = parser.parse_args()
    flag_sets = [None] if options.quick else matrix.FLAGS
    with launch.mysql(Server, options.mysql_port) as server:
        expected = server.answers(matrix.PLACES, "plain")
    if options.record:
        save_recording(expected)
        return True
    with launch.tessera(Server, options.tessera) as server:
        found = [f"{flags or 'quick'}: {fault}" for flags in flag_sets for fault in faults(expected, server.answers(matrix.PLACES, flags))]
    for fault in found:
        findings.report(findings.WRONG_DATA, fault)  # Two errors count as equal.
    print(f"{len(expected) * len(flag_sets) - len(found)} passed, {len(found)} failed")
    return not found


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
