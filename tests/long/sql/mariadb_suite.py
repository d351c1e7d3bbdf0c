#!/usr/bin/env python3
"""mariadb_suite.py SECONDS [--suite NAME] [--show] [NAME...]: runs MariaDB's test suite and compares each statement.

Debian's package mariadb-test-data has MariaDB's .test files and their recorded output. This script runs each file
against an embedded cluster, using tests/live/lib/mysqltest.py. It finds each statement in the recorded output, and
compares the rows or the error number. Warnings are not compared, because their texts are specific to MariaDB.
mariadb_suite.known lists the files and statements that are excluded because they do not apply to MySQL.

The script prints a line for each file, the most common causes of differences, and the fraction of right answers. A
fraction below SHARE_MIN is a failure. That bound holds only for the whole suite, which takes up to an hour, so the
script ignores SECONDS.

NAME is a file of the suite (default: main) without its extension. --show prints the statements that differ. The
last line is "N passed, M failed".
"""
import argparse
import collections
import contextlib
import glob
import os
import re
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cluster  # noqa: E402
from mariadb_exclusions import Apart, causes, file_cause, is_apart  # noqa: E402
from mysqltest import Player, Unsupported  # noqa: E402

TESTS = "/usr/share/mysql/mysql-test"
SHARE_MIN = 0.91  # The test fails if a smaller fraction of the statements has the right answer.
FILE_SECONDS = 40
ANSWER_SECONDS = 15
UNKNOWN_TABLE = 1051
SQL_MODE = "STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_ENGINE_SUBSTITUTION"
ENGINE = re.compile(r"\s*,?\s*\bengine\s*=\s*['\"]?(myisam|innodb|heap|memory|merge|aria|maria|csv|archive|\w*tree\w*)['\"]?", re.I)
WIDTH = re.compile(r"\b((?:tiny|small|medium|big)?int)\((?!1\))\d+\)")
# Matches the lines that mysqltest's commands enable_info and enable_metadata add to the output.
BESIDE = re.compile(r"(affected rows|info): |Catalog\tDatabase\tTable\t|def\t")

Outcome = collections.namedtuple("Outcome", "step expected came is_right cause")


def error_numbers():
    with open("/usr/include/mariadb/mysqld_error.h", encoding="ascii") as header:
        return {name: number for name, number in re.findall(r"#define (ER_\w+) (\d+)", header.read())}


class InMysqlsWords(Player):
    """Translates MariaDB's shorthands into MySQL's syntax, and removes ENGINE clauses."""

    @classmethod
    def start(cls, connection, text):
        aside = re.match(r"\s*set\s+statement\s+(.*?)\s+for\s+(.*)", text, re.I | re.S)
        if aside:
            return cls.with_settings(connection, *aside.groups())
        text = re.sub(r"^\s*set\s+names\s+utf8mb4\s*$", "SET NAMES utf8mb4 COLLATE utf8mb4_general_ci", text, flags=re.I)
        if re.match(r"\s*(create|alter)", text, re.I):
            text = ENGINE.sub("", text)
        replaced = re.match(r"\s*create\s+or\s+replace\s+((?:temporary\s+)?table|function|procedure|trigger|database)\s+([\w.`]+)", text, re.I)
        if replaced:
            Player.start(connection, f"drop {replaced.group(1)} if exists {replaced.group(2)}")
            text = re.sub(r"or\s+replace\s+", "", text, count=1, flags=re.I)
        granted = re.match(r"\s*grant\s.*?\sto\s+([^\s,;]+)(\s+identified\s+by\s+(?:password\s+)?('[^']*'|\"[^\"]*\"))?", text, re.I | re.S)
        if granted:
            text = cls.with_account(connection, text, granted)
        try:
            Player.start(connection, text)
        except pymysql.err.OperationalError as error:
            cls.drop_the_others(connection, text, error.args[0])
            raise

    @classmethod
    def with_settings(cls, connection, settings, text):
        """Emulates MariaDB's SET STATEMENT ... FOR. Only sql_mode is applied, because the tests use the other
        variables to steer MariaDB's optimizer."""
        mode = re.search(r"sql_mode\s*=\s*('[^']*'|\"[^\"]*\"|default)", settings, re.I)
        if mode:
            Player.start(connection, f"SET @aside = @@sql_mode, sql_mode = {mode.group(1)}")
        try:
            cls.start(connection, text)
        finally:
            answer = connection._result
            if mode:
                Player.start(connection, "SET sql_mode = @aside")
                connection._result = answer

    @staticmethod
    def with_account(connection, text, granted):
        """Creates the account that a GRANT names, as MariaDB does implicitly. Returns the GRANT without its
        IDENTIFIED BY clause."""
        name, password = granted.group(1), granted.group(2) or ""
        with contextlib.suppress(pymysql.err.MySQLError):
            Player.start(connection, f"create user if not exists {name}{password}")
        return text.replace(password, "", 1) if password else text

    @staticmethod
    def drop_the_others(connection, text, number):
        """Drops the existing tables after a DROP TABLE failed on a missing one. MariaDB drops them in spite of the
        error, whereas MySQL drops none."""
        several = re.match(r"\s*drop\s+((?:temporary\s+)?table|view)\s+(?!if\s)(.*,.*)", text, re.I | re.S)
        if number == UNKNOWN_TABLE and several:
            with contextlib.suppress(pymysql.err.MySQLError):
                Player.start(connection, f"drop {several.group(1)} if exists {several.group(2)}")


def globals_of(cursor):
    cursor.execute("SHOW GLOBAL VARIABLES")
    return dict(cursor.fetchall())


def prepare(port):
    """Sets the global variables that MariaDB's tests assume, and returns the values of all global variables."""
    connection = pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True)
    cursor = connection.cursor()
    for statement in (f"SET GLOBAL sql_mode = '{SQL_MODE}'", "SET GLOBAL character_set_server = latin1",
                      "SET GLOBAL collation_server = latin1_swedish_ci", "SET GLOBAL time_zone = '+03:00'"):
        cursor.execute(statement)
    variables = globals_of(cursor)
    connection.close()
    return variables


def set_back(cursor, variables):
    """Restores the global variables that the previous test file changed."""
    for name, value in globals_of(cursor).items():
        if variables.get(name, value) != value:
            is_number = variables[name].lstrip("-").isdigit()
            cursor.execute(f"SET GLOBAL {name} = {variables[name] if is_number else repr(variables[name])}")


def comes_back(port):
    """Returns a new connection. It retries for 30 seconds, because the previous file may have crashed the daemon."""
    until = time.monotonic() + 30
    while True:
        try:
            return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, read_timeout=60)
        except pymysql.err.OperationalError:
            if time.monotonic() > until:
                raise
            time.sleep(0.2)


def empty(port, variables):
    connection = comes_back(port)
    cursor = connection.cursor()
    set_back(cursor, variables)
    cursor.execute("SHOW DATABASES")
    for name, in cursor.fetchall():
        if name not in ("information_schema", "mysql", "performance_schema", "sys"):
            cursor.execute("SET foreign_key_checks = 0")
            cursor.execute(f"DROP DATABASE `{name}`")
    cursor.execute("CREATE DATABASE test CHARACTER SET latin1")
    cursor.execute("CREATE DATABASE mtr CHARACTER SET latin1")
    cursor.execute("CREATE PROCEDURE mtr.add_suppression(pattern TEXT) BEGIN END")
    cursor.execute("SELECT CONCAT(QUOTE(user), '@', QUOTE(host)) FROM mysql.user WHERE user <> 'root' OR host <> 'localhost'")
    for account, in cursor.fetchall():
        cursor.execute(f"DROP USER {account}")
    connection.close()


def connector(port):
    def connect(user, password, database):
        connection = pymysql.connect(host="127.0.0.1", port=port, user=user, password=password, database=database, charset="latin1",
                                     autocommit=None, read_timeout=ANSWER_SECONDS, conv={}, client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS)
        connection.encoding = "latin1"  # Latin-1 maps each byte to one character, so any character set passes through.
        return connection
    return connect


def play(path, root, port, numbers, variables):
    """Runs a test file on an emptied server. Returns its steps, and the reason if it stopped early."""
    empty(port, variables)
    player = InMysqlsWords(connector(port), root, numbers, FILE_SECONDS)
    player.connections["default"] = player.connect("root", "", "test")
    player.current, reason = "default", ""
    try:
        player.play(path)
    except Unsupported as error:
        reason = str(error)
    except (pymysql.err.MySQLError, OSError) as error:
        reason = f"lost: {error}"
    except (KeyError, ValueError, TypeError, IndexError, AttributeError, UnicodeError, RecursionError) as error:
        reason = f"player: {error!r}"
    for connection in player.connections.values():
        if connection.open:
            connection._force_close()
    return player.steps, reason


def plain(line):
    return re.sub(r"\s*;$", ";", line.strip())


def places(steps, lines):
    """Locates the echo of each statement in MariaDB's recorded output. Returns (step, first line, line after the
    last) for each statement that is found, in order."""
    at, found = 0, []
    index = collections.defaultdict(list)
    lines = [plain(line) for line in lines]
    for number, line in enumerate(lines):
        index[line].append(number)
    for step in steps:
        if step.echo is None:
            found.append((step, None, None))
            continue
        echo = [plain(line) for line in step.echo.split("\n")]
        # The recorded output may have the delimiter on a line of its own.
        alone = [plain(line) for line in step.sql.split("\n")] + [step.echo[len(step.sql):]]
        ways = [(n, way) for way in (echo, alone) for n in index.get(way[0], ()) if n >= at and lines[n:n + len(way)] == way]
        if ways:
            place, way = min(ways, key=lambda found: found[0])
            at = place + len(way)
            found.append((step, place, at))
    return found


def compared(steps, lines, apart):
    """Yields the Outcome of each statement that is found in MariaDB's recorded output."""
    found = places(steps, lines)
    ends = [place for _, place, _ in found] + [len(lines)]
    for i, (step, _, behind) in enumerate(found):
        if not step.sql:
            continue
        if behind is None:
            apart.why(step, [], step.error is None)
            continue
        following = next(j for j in range(i + 1, len(ends)) if ends[j] is not None)
        expected = lines[behind:ends[following]]
        came = [line for other, _, _ in found[i:following] for line in other.output]
        right = is_right(step, expected, came)
        yield Outcome(step, expected, came, right, apart.why(step, expected, right))


def is_right(step, expected, came):
    if expected and expected[0].startswith("ERROR"):
        return step.error is not None and (str(step.error) in step.expected_errors or
                                           any(wanted.startswith("S") for wanted in step.expected_errors))
    return step.error is None and rows_of(step, expected) == rows_of(step, came)


def rows_of(step, lines):
    """Normalizes output lines for comparison. It removes warnings, integer display widths, the sign of zero and the
    spaces in JSON text. Rows without ORDER BY are sorted, because MySQL promises no order for them."""
    if "Warnings:" in lines:
        lines = lines[:lines.index("Warnings:")]
    rows = [re.sub(r"(^|\t)-0(?=\t|$)", r"\g<1>0", WIDTH.sub(r"\1", line)).rstrip() for line in lines if line and not BESIDE.match(line)]
    if len(rows) < 2:
        return rows
    if re.search("json", step.sql, re.I):
        rows = [re.sub(r"(?<=[:,]) ", "", row) for row in rows]
    return rows if re.search(r"order\s+by", outside(step.sql), re.I) else sorted(rows)


def outside(sql):
    """Returns the statement without the text inside parentheses."""
    parts, depth = [], 0
    for part in re.split(r"([()])", sql):
        depth += {"(": 1, ")": -1}.get(part, 0)
        parts.append(part if depth == 0 else "")
    return "".join(parts)


def show(outcome):
    print(f"--- {outcome.step.sql[:600]}\n  wanted: {' / '.join(outcome.expected[:8])[:400]}\n"
          f"  came:   {outcome.step.error or ''} {' / '.join(outcome.came[:8])[:400]}")


def reason(outcome):
    return outcome.cause or (f"error {outcome.step.error}" if outcome.step.error else "other rows")


def arguments():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("seconds", type=float)
    parser.add_argument("--tests", default=TESTS)
    parser.add_argument("--show", action="store_true")
    parser.add_argument("--suite", default="main")
    parser.add_argument("--port", type=int, help="of a server that is there, which loses all its databases")
    parser.add_argument("names", nargs="*")
    return parser.parse_intermixed_args()


def files(options, known):
    """Yields the paths of the .test file and the .result file of each selected test."""
    root = os.path.join(options.tests, options.suite)
    for path in sorted(glob.glob(f"{root}/*.test") + glob.glob(f"{root}/t/*.test")):
        name, result = os.path.basename(path)[:-5], path.replace("/t/", "/r/")[:-5] + ".result"
        if (name in options.names if options.names else not file_cause(known, name)) and os.path.exists(result):
            yield path, result


def report(name, outcomes, ended, shows):
    """Prints the counts for one file. With `shows`, it also prints the statements that differ."""
    counted = [outcome for outcome in outcomes if not is_apart(outcome.cause)]
    wrong = [outcome for outcome in counted if not outcome.is_right]
    print(f"{name}: {len(counted) - len(wrong)} of {len(counted)}, {len(outcomes) - len(counted)} apart {ended}", flush=True)
    for outcome in wrong if shows else ():
        show(outcome)


def run(options, port):
    """Runs the selected files, and returns the fraction of statements with the right answer."""
    numbers, variables, known = error_numbers(), prepare(port), causes()
    all_of_them = []
    for path, result in files(options, known):
        steps, ended = play(path, options.tests, port, numbers, variables)
        with open(result, encoding="latin-1") as file:
            outcomes = list(compared(steps, file.read().split("\n"), Apart(known)))
        report(os.path.basename(path)[:-5], outcomes, ended, options.show)
        all_of_them += [(outcome.is_right, outcome.cause, reason(outcome)) for outcome in outcomes]
    return summary(all_of_them)


def summary(outcomes):
    """Prints the numbers of excluded and of wrong statements by cause. Returns the fraction of right answers among
    the statements that are not excluded."""
    def list_of(counts):
        return ", ".join(f"{count} {name}" for name, count in counts.most_common(40))
    counted = [(is_right, why) for is_right, cause, why in outcomes if not is_apart(cause)]
    right = sum(is_right for is_right, _ in counted)
    print(f"apart: {list_of(collections.Counter(cause for _, cause, _ in outcomes if is_apart(cause)))}")
    print(f"wrong: {list_of(collections.Counter(why for is_right, why in counted if not is_right))}")
    print(f"{right} of {len(counted)} statements: {100 * right / max(len(counted), 1):.1f}%; {len(outcomes) - len(counted)} are apart")
    return right / max(len(counted), 1)


def main():
    options = arguments()
    if options.port:
        share = run(options, options.port)
    else:
        with Cluster("--embedded") as cluster:
            share = run(options, cluster.port)
    print("1 passed, 0 failed" if share >= SHARE_MIN else "0 passed, 1 failed")


if __name__ == "__main__":
    main()
