#!/usr/bin/python3
"""Differential tests. Each generator obtains the answer to a random query in two ways, and compares
them.

    indexes  a condition with and without indexes, in SELECT, UPDATE, DELETE, joins and views
    sqlite   queries and changes, compared with SQLite
    rules    queries with and without the planner's rules
    nested   deeply nested queries and changes, with and without the planner's rules
    large    queries over thousands of rows, without each rule that shaped their plan
    applications  lists and counts on skewed data, compared with a plain plan and with the work of forced plans
    joins    joins in the shards, compared with the same joins in the SQL daemon
    probes   joins of thousands of rows with keys of all types, with and without the shards' help
    windows  window functions, compared with SQLite
    arrays   searches and changes of JSON arrays, with and without a multi-valued index
    documents  JSON functions on stored documents and on their texts
    features concurrent changes and ALTERs of a table with variants, compared with a plain table
    views    statements on a view, with and without an expression that betrays the rows it hides
    nearest  searches for the nearest vectors, with and without pushdown, compared with a model
    tlp      a query, compared with its parts for which a predicate is true, false and NULL
    norec    a predicate in the WHERE of SELECT, UPDATE and DELETE, compared with it as a select item

The tables draw keys (generators/schemas.py) and variants, and the connections draw settings
(lib/variants.py). The cluster has eight shards and two SQL daemons, unless you give --embedded. Its
rows are cold if the seed divided by 4 leaves 2 or 3. A crash or a sanitizer's report fails the run.

Every third case has so little memory that rows spill to files. A difference is shrunk before it is
printed. A case depends only on the seed and its number, so --seed S --generator NAME --case N
repeats it. The differences that generators/differential.known lists are ignored, but they must
still occur.
"""
import argparse
import glob
import os
import random
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
import findings  # noqa: E402
import variants  # noqa: E402
from generators import against_sqlite, applications, arrays, documents, features, indexes, large_tables, nearest, nested, oracles, planner_rules, shard_joins, view_filters, windows  # noqa: E402
from generators.indexes import Difference  # noqa: E402
from generators.known import KnownAnswers  # noqa: E402
from generators.timed import cases_for  # noqa: E402
from live import CRASH, EMBEDDED, Cluster, tmp_table_size, variant_of  # noqa: E402

GENERATORS = {make.name: make for make in (indexes.Indexes, against_sqlite.Agreed, planner_rules.Rules, large_tables.Large,
                                           shard_joins.ShardJoins, shard_joins.Probes, shard_joins.NamedKeys, nearest.Nearest,
                                           windows.Windows, arrays.Arrays, documents.Documents, features.Features, view_filters.ViewFilters,
                                           nested.Nested, applications.Applications, oracles.Partitioning, oracles.NoRec)}
SHARDED = ("--shards", "8", "--sql", "2", "--durability", "replicated")
KNOWN = KnownAnswers("differential.known")
SHOWN_MAX = 20  # A generator stops after this many differences.
CRASH_CHARACTERS_MAX = 3000
GONE = {0, 2006, 2013}


class Client:
    """A cursor that survives a crash of the daemon. The statement that causes it gets
    CR_SERVER_LOST (2013), and the next one runs on the restarted daemon."""

    def __init__(self, cluster, *settings):
        self.cluster, self.settings, self.cursor, self.case_name = cluster, settings, None, None
        self.connect()
        self.execute("DROP DATABASE IF EXISTS d")
        self.execute("CREATE DATABASE d COLLATE utf8mb4_bin")
        self.execute("USE d")

    @staticmethod
    def open_connection(port, **options):
        return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, read_timeout=120, **options)

    def connect(self):
        self.cursor = self.open_connection(self.cluster.port).cursor()
        for statement in self.settings:
            self.cursor.execute(statement)

    def restart(self):
        self.cluster.restart()
        self.connect()
        self.cursor.execute("USE d")

    def begin_case(self, seed, number):
        """Draws the settings of a case, and returns their statements."""
        self.case_name = f"{seed} {number}"
        drawn = [tmp_table_size(number), *variants.draw_settings(random.Random(f"{self.case_name} settings"))]
        for statement in (variants.reset_settings(), *self.settings, *drawn):
            self.execute(statement)
        return drawn

    def vary(self, table, column, only_neutral=True):
        """Adds variants to a table whose key is `id`, and returns their statements. They depend only
        on the case and the table's name, so the shrinking of a case gets the same ones."""
        rng = random.Random(f"{self.case_name} {table}")
        return variants.apply(self, variants.draw_variants(rng, table, "id", column, only_neutral))

    def execute(self, statement):
        try:
            self.cursor.execute(statement)
        except pymysql.err.MySQLError as error:
            if error.args and error.args[0] not in GONE:
                raise
            self.restart()
            raise pymysql.err.OperationalError(2013, "the daemon ended, or was silent for 120 s") from None

    def fetchall(self):
        return self.cursor.fetchall()


class Logs:
    """Follows the daemons' logs, because a failover hides the crash of a storage daemon from clients."""

    def __init__(self, cluster):
        self.offsets = {path: os.path.getsize(path) for path in glob.glob(f"{cluster.data}/*/tessera.log")}

    def new_crashes(self):
        crashes = []
        for path, offset in self.offsets.items():
            with open(path, "rb") as log:
                log.seek(offset)
                text, self.offsets[path] = log.read().decode(errors="replace"), log.tell()
            if match := CRASH.search(text):
                crashes.append(text[text.rfind("\n", 0, match.start()) + 1 :][:CRASH_CHARACTERS_MAX])
        return crashes


def is_error(answer):
    """Most generators represent an error by its number."""
    return isinstance(answer, int)


def run_generator(name, options, cluster, numbers):
    """Runs the cases with these numbers. Prints those with a crash or a difference that is not known,
    and returns their count."""
    generator, logs, case_count, found = GENERATORS[name](options, KNOWN), Logs(cluster), 0, 0
    cursor = Client(cluster, *generator.settings)
    for number in numbers:
        settings = "; ".join(cursor.begin_case(options.seed, number))
        reports, kind = [], findings.HANG
        try:
            generator.case(cursor, number)
        except Difference as difference:
            reports.append(f"{settings};\n{difference}\n  gives {difference.got}\n  not   {difference.expected}")
            kind = findings.ERROR_NUMBER if is_error(difference.got) and is_error(difference.expected) else findings.WRONG_DATA
        except pymysql.err.OperationalError as error:
            if error.args[0] not in GONE:
                raise
            reports.append(error.args[1])
        reports += (crashes := logs.new_crashes())
        case_count += 1
        if reports:
            found += 1
            findings.report(findings.CRASH if crashes else kind,
                            f"tests/live/differential.py --seed {options.seed} --generator {generator.name} --case {number}")
            print(*reports, sep="\n", end="\n\n", flush=True)
        if found == SHOWN_MAX:
            break
    print(
        f"{'FAIL' if found else 'ok  '} {generator.name}: {generator.asked} queries in {case_count} cases, {found} with two answers",
        flush=True,
    )
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seconds", type=float, nargs="?", default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--generator", choices=GENERATORS, action="append", help="may be repeated (default: all)")
    parser.add_argument("--case", type=int)
    parser.add_argument("--embedded", action="store_true", help="use one process with one shard")
    options = parser.parse_args()
    names = options.generator or GENERATORS
    with Cluster(*(EMBEDDED if options.embedded else SHARDED), **variant_of(options.seed)) as cluster:
        failed = [run_generator(name, options, cluster, cases_for(options.seconds / len(names)) if options.case is None else [options.case]) > 0
                  for name in names]
        gone = KNOWN.gone(Client(cluster)) if options.generator is None else []
    for kind in gone:
        print(f"FAIL this difference is fixed, so remove it from differential.known: {kind}")
    failed.append(bool(gone))
    print(f"{failed.count(False)} passed, {failed.count(True)} failed")
    sys.exit(any(failed))


if __name__ == "__main__":
    main()
