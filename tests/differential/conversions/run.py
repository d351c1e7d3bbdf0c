#!/usr/bin/env python3
"""Compares each type under each operator and function on MySQL 8.4 and on Tessera. See README.md in this folder."""
import argparse
import re
import sys

import matrix
from answers import Server, faults, launch, save_recording
from launch import findings


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tessera", default="sharded", help="a deployment to start, or the port of a running server (sharded)")
    parser.add_argument("--mysql-port", type=int, help="a running MySQL 8.4 (a private one is started)")
    parser.add_argument("--record", action="store_true", help="write MySQL's answers to mysql.tsv")
    options = parser.parse_args()
    with launch.mysql(Server, options.mysql_port) as server:
        expected = server.answers(matrix.STATEMENTS)
    if options.record:
        save_recording(expected)
    with launch.tessera(Server, options.tessera) as server:
        found = list(faults(expected, server.answers(matrix.STATEMENTS)))
    for fault in found:
        findings.report(findings.ERROR_NUMBER if re.search(r"MySQL !\d+, Tessera !", fault) else findings.WRONG_DATA, fault)
    print(f"{len(expected) - len(found)} passed, {len(found)} failed")
    return not found


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
