#!/usr/bin/python3
"""mysql_suite.py SECONDS [--tests FOLDER] [--mode MODE] [--show] [PATTERN...]: plays MySQL's test suite on MySQL and Tessera.

FOLDER is mysql-test in the source of MySQL 8.4, and defaults to the environment variable MYSQL_TEST_DIR. Without it the
test is skipped. A PATTERN such as 'ndb/*' or main/union selects files. They are played in a random order in each MODE:

    text       with the text protocol
    prepared   as prepared statements, as far as MySQL can prepare them
    cold       with the text protocol, on storage daemons that evict every row as soon as they may

The modes share SECONDS, and 0 means no limit. Each mode ends with a table of the files and statements that agree.
A statement can differ in these ways:

    lost, stalled       Tessera closes the connection, or does not answer. The file fails, as it does if a daemon ends.
    rows, order, data   The result, its order or the written table differs. The file fails unless mysql_suite.known says why.
    count, code         The number of affected rows or of the error differs.
    accepts, refuses    Only MySQL or only Tessera returns an error.

--show also prints the differences that are no failure. The last line is "N passed, M failed", and counts files.
"""
import argparse
import collections
import contextlib
import fnmatch
import math
import os
import pathlib
import random
import re
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, import_from  # noqa: E402
from mysql_exclusions import UNFIT_INCLUDE, Known, statement_id  # noqa: E402
from mysql_lockstep import Lockstep  # noqa: E402
from mysql_session import Session  # noqa: E402

launch, = import_from("differential/isolation", "launch")

SUITES = ("main", "ndb", "json", "innodb", "innodb_fts", "gcol", "parts", "funcs_1", "engines", "collations", "gis")
MODES = ("text", "prepared", "cold")
MYSQL_OPTIONS = ("--skip-log-bin", "--character-set-server=utf8mb4", "--performance-schema=OFF", "--innodb-stats-persistent=1")
TESSERA_OPTIONS = ("--shards", "4", "--memory", "1G", "--no-console")
JUDGED_MIN = 5  # A file with fewer judged statements and no difference does not count, because it tests something else.


class Server:
    """Returns a server to its first state after each file."""

    DATABASES = "SHOW DATABASES"
    ACCOUNTS = "SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) FROM mysql.user"
    SESSIONS = "SELECT id FROM information_schema.processlist"
    # reset() does not restore these. A file can change them in a stored program, or after USE mysql.
    SETTINGS = "SELECT * FROM mysql.user; SHOW GRANTS; SHOW GLOBAL VARIABLES"

    def __init__(self, port):
        self.port, self.session = port, Session(port, database=None)
        self.run("SET foreign_key_checks = 0, lock_wait_timeout = 50, GLOBAL log_bin_trust_function_creators = 1")
        self.first_rows = {sql: self.run(sql) for sql in (self.DATABASES, self.ACCOUNTS, self.SESSIONS, self.SETTINGS)}
        self.run("CREATE DATABASE test")

    def run(self, sql):
        answer = self.session.query(sql)
        if answer.error:
            raise pymysql.OperationalError(f"{sql}: {answer.message}")
        return answer.rows

    def added(self, sql):
        return [row[0] for row in self.run(sql) if row not in self.first_rows[sql]]

    def reset(self):
        for id in self.added(self.SESSIONS):
            self.session.query(f"KILL {id}")  # The session may have ended meanwhile.
        for format_id, size, _, text in self.run("XA RECOVER"):
            xid = text.encode("latin-1")
            self.run(f"XA ROLLBACK x'{xid[:int(size)].hex()}', x'{xid[int(size):].hex()}', {format_id}")
        for name in self.added(self.DATABASES):
            database = f"DATABASE `{name.replace('`', '``')}`"
            if self.session.query(f"DROP {database}").error:
                self.run(f"ALTER {database} READ ONLY = 0; DROP {database}")
        for account in self.added(self.ACCOUNTS):
            self.run(f"DROP USER {account}")
        self.run("CREATE DATABASE test")


def daemon_pids(cluster):
    return [pathlib.Path(cluster.data, node, "pid").read_text() for node in cluster.nodes()]


def describe(answer, other):
    """Returns the error, or the first rows that the other answer lacks."""
    if answer.error:
        return f"error {answer.error}: {answer.message!a}"
    own_rows = list(collections.Counter(answer.rows) - collections.Counter(other.rows))
    return f"{len(answer.rows)} rows, {answer.affected_rows} affected: {(own_rows or answer.rows)[:8]!a}"


def show(name, statement):
    mysql, tessera = statement.answers
    print(f"{name} {statement_id(statement.sql)} {statement.kind}: {statement.sql[:600]!a}\n"
          f"  MySQL:   {describe(mysql, tessera)[:400]}\n  Tessera: {describe(tessera, mysql)[:400]}")


def list_of(counts):
    return ", ".join(f"{count} {name}" for name, count in counts.most_common()) or "none"


class Run:
    """Plays the files in one mode."""

    def __init__(self, options, mode, cases):
        self.options, self.mode, self.cases, self.known = options, mode, cases, Known()
        self.counts = {suite: [] for suite in SUITES}  # For each file, a Counter has its statements by kind.
        self.reasons = collections.Counter()

    def play_all(self, files, seconds):
        """Starts new servers whenever a file has broken one. The time for that does not count."""
        files = collections.deque(files)
        while files and seconds > 0:
            with launch.private_mysql(*MYSQL_OPTIONS) as port, \
                    Cluster(*TESSERA_OPTIONS, forces_spills=self.mode == "cold") as cluster:
                servers, are_usable, until = (Server(port), Server(cluster.port)), True, time.monotonic() + seconds
                while files and are_usable and seconds > 0:
                    are_usable = self.play(*files.popleft(), servers, cluster)
                    seconds = until - time.monotonic()
                launch.print_crashes(cluster)

    def play(self, name, path, servers, cluster):
        """Returns whether the servers can take another file."""
        (mysql, tessera), pids = servers, daemon_pids(cluster)
        player = Lockstep(self.options.tests, (mysql.port, tessera.port), prepares=self.mode == "prepared", is_ndb="ndb" in name)
        ending = player.play_test(path)
        self.report(name, [statement for statement in player.played if statement.kind], ending)
        try:
            tessera.reset()
            # A failover can hide the crash of a storage daemon from the clients.
            fault = "a daemon has ended" if daemon_pids(cluster) != pids else None
        except pymysql.MySQLError as error:
            fault = str(error)
        if fault:
            self.cases.fact(f"{self.mode} {name}:", False, fault)
            return False
        with contextlib.suppress(pymysql.MySQLError):
            mysql.reset()
            return not mysql.added(Server.SETTINGS)
        return False

    def is_failure(self, name, statement):
        if statement.kind not in ("rows", "order", "data"):
            return statement.kind in ("lost", "stalled")
        reason = self.known.reason(name, statement.sql)
        self.reasons[reason or "unexplained"] += 1
        return reason is None

    def report(self, name, judged, ending):
        differences = [statement for statement in judged if statement.kind != "same"]
        if len(judged) < JUDGED_MIN and not differences:
            return
        counts = collections.Counter(statement.kind for statement in judged)
        self.counts[name.split("/")[0]].append(counts)
        print(f"{self.mode} {name}: {list_of(counts)}" + (f" (ended early: {ending})" if ending else ""), flush=True)
        failures = [statement for statement in differences if self.is_failure(name, statement)]
        for statement in differences if self.options.show else failures:
            show(name, statement)
        self.cases.fact(f"{self.mode} {name}:", not failures, list_of(collections.Counter(statement.kind for statement in failures)))

    def print_table(self):
        all_files = sum(self.counts.values(), [])
        print(f"\n| suite ({self.mode}) | files in which every statement agrees | statements that agree |\n| --- | --- | --- |")
        for suite, files in (*self.counts.items(), ("all", all_files)):
            if total := sum(files, collections.Counter()):
                agreeing = sum(set(counts) == {"same"} for counts in files)
                print(f"| {suite} | {agreeing} of {len(files)} | {total['same'] / total.total():.1%} |")
        print(f"\nstatements: {list_of(sum(all_files, collections.Counter()))}\nother rows, order or data: {list_of(self.reasons)}\n")


def is_fit(path):
    includes = re.findall(r"^[- \t#]*source\s+(\S+)", path.read_text(encoding="latin-1"), re.I | re.M)
    return not any(UNFIT_INCLUDE.search(include) for include in includes)


def selected_files(options):
    """Yields the name SUITE/FILE and the path of each file."""
    for suite in SUITES:
        for path in sorted(pathlib.Path(options.tests, "t" if suite == "main" else f"suite/{suite}").rglob("*.test")):
            name = f"{suite}/{path.stem}"
            if any(fnmatch.fnmatch(name, pattern) for pattern in options.patterns or ["*"]) and is_fit(path):
                yield name, path


def arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seconds", type=float)
    parser.add_argument("--tests", default=os.environ.get("MYSQL_TEST_DIR"))
    parser.add_argument("--mode", action="append", choices=MODES)
    parser.add_argument("--show", action="store_true")
    parser.add_argument("patterns", nargs="*")
    return parser.parse_intermixed_args()


def main():
    options, cases = arguments(), Cases()
    if not options.tests:
        print("skipped: set MYSQL_TEST_DIR to the folder mysql-test in the source of MySQL 8.4")
        cases.end()
    files, modes = list(selected_files(options)), options.mode or MODES
    if not files:
        sys.exit(f"{options.tests} has no such test files")
    random.shuffle(files)
    for mode in modes:
        run = Run(options, mode, cases)
        run.play_all(files, options.seconds / len(modes) or math.inf)
        run.print_table()
    cases.end()


if __name__ == "__main__":
    main()
