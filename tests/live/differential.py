#!/usr/bin/python3
"""differ.py [SECONDS] [--seed S]: the same question in two ways has the same answer.

    indexes  a condition with and without indexes, ascending and descending, with LIMIT, as SELECT, UPDATE and DELETE, in joins
             (nets/indexes.py)
    arrays   searches and changes of JSON arrays with and without a multi-valued index (nets/arrays.py)
    sqlite   generated queries and changes, against SQLite (nets/agreed.py)
    windows  generated window functions, against SQLite (nets/windows.py)
    rules    the same queries with rules of the planner switched off (nets/rules.py)
    large    queries over thousands of rows, without each rule that made their plan (nets/large.py)

Every third round has so little memory that rows go to files. A difference is made as small as it can be, and printed. What is random
comes from the seed and the number of the round: --generator NAME --case N runs one again.
Those that nets/differ.known describes are passed over, and must still be there. The last line is "N passed,
N failed"."""
import argparse
import os
import sys
import time

import pymysql

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "nets"), os.path.join(HERE, "lib")]
from agreed import Agreed  # noqa: E402
from arrays import Arrays  # noqa: E402
from indexes import Difference, Indexes  # noqa: E402
from known import KnownAnswers  # noqa: E402
from large import Large  # noqa: E402
from live import Cluster, tmp_table_size  # noqa: E402
from rules import Rules  # noqa: E402
from windows import Windows  # noqa: E402

NETS = (Indexes, Agreed, Rules, Large, Windows, Arrays)
KNOWN = os.path.join(HERE, "nets", "differ.known")
SHOWN_MAX = 20  # differences of a net


GONE = {0, 2006, 2013}


class Client:
    """A cursor that outlives the daemon: a statement that ends it has error 2013 for its answer, and the next one is served."""

    def __init__(self, cluster, *settings):
        self.cluster, self.settings, self.cursor = cluster, settings, None
        self.connect()
        self.execute("DROP DATABASE IF EXISTS d")
        self.execute("CREATE DATABASE d COLLATE utf8mb4_bin")
        self.execute("USE d")

    def connect(self):
        self.cursor = pymysql.connect(
            host="127.0.0.1", port=self.cluster.port, user="root", autocommit=True, read_timeout=30
        ).cursor()
        for statement in self.settings:
            self.cursor.execute(statement)

    def execute(self, statement):
        try:
            self.cursor.execute(statement)
        except pymysql.err.MySQLError as error:
            if error.args and error.args[0] not in GONE:
                raise
            self.cluster.restart()
            self.connect()
            self.cursor.execute("USE d")
            raise pymysql.err.OperationalError(2013, "the daemon ended, or was silent for 30 s") from None

    def fetchall(self):
        return self.cursor.fetchall()


def net(make, options, cluster, known, seconds):
    """Its differences that are not known."""
    each, until, number, found = make(options, known), time.monotonic() + seconds, options.case or 0, 0
    cursor = Client(cluster, *each.settings)
    while time.monotonic() < until and found < SHOWN_MAX:
        try:
            cursor.execute(tmp_table_size(number))
            each.case(cursor, number)
        except Difference as difference:
            found += 1
            print(f"\n--seed {options.seed} --generator {each.name} --case {number}\n  {tmp_table_size(number)}\n{difference}", flush=True)
            print(f"  gives {difference.got}\n  not   {difference.expected}", flush=True)
        if options.case is not None:
            break
        number += 1
    print(
        f"{'FAIL' if found else 'ok  '} {each.name}: {each.asked} questions in {number} rounds, {found} with two answers",
        flush=True,
    )
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seconds", type=float, nargs="?", default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--net", choices=[make.name for make in NETS])
    parser.add_argument("--case", type=int)
    options = parser.parse_args()
    nets = [make for make in NETS if options.net in (None, make.name)]
    known = KnownAnswers(KNOWN)
    with Cluster("--embedded") as cluster:
        failed = [net(make, options, cluster, known, options.seconds / len(nets)) > 0 for make in nets]
        gone = known.gone(Client(cluster)) if options.net is None else []
    for kind in gone:
        print(f"FAIL not there any more, take it out of differ.known: {kind}")
    failed.append(bool(gone))
    print(f"{failed.count(False)} passed, {failed.count(True)} failed")
    sys.exit(any(failed))


if __name__ == "__main__":
    main()
