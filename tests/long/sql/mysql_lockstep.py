"""Plays one file of MySQL's test suite on MySQL and on Tessera in step, and compares their answers, for mysql_suite.py.

MySQL's answers steer the file's variables and loops. Commands for the shell and for files are passed over, so MySQL may
refuse a statement against the file's expectation. Such a statement is not judged.

After a write, the rows of its table are compared. When a statement has had different effects, the tables, routines and
variables that it names have diverged. Statements with such a name are not judged until it is dropped, so that one fault
counts once.
"""
import collections
import contextlib
import os
import re
import time

import pymysql
from pymysql.constants import ER

from mysql_exclusions import IGNORED_INCLUDE, NOT_JUDGED, NOT_PLAYED, ONLY_ON_TESSERA, UNFIT_INCLUDE, any_of
from mysql_session import LOST, STALLED, Session
from mysqltest import Interpreter, Unsupported

FILE_SECONDS = 120
FILE_STATEMENTS_MAX = 2500
TABLE_ROWS_MAX = 1000  # A larger table is not compared after a write.

LEADING_COMMENTS = any_of(r"^\s*(#[^\n]*\n\s*|/\*[^!].*?\*/\s*)*")
ENGINE_CLAUSE = r"""\b((?:default_(?:tmp_)?storage_)?engine)\s*=?\s*['"`]?(?:%s)\b['"`]?"""
OTHER_ENGINE = any_of(ENGINE_CLAUSE % "myisam|heap|memory|csv|archive")
NDB_ENGINE = any_of(ENGINE_CLAUSE % "ndb|ndbcluster")
NDB_CLAUSES = any_of(r"partition +by +(linear +)?key *\([^)]*\)(\s*partitions +\d+)?(?!\s*\()", r"\bstorage +(disk|memory)",
                     r"\brow_format[ =]+fixed")
TABLESPACE_CLAUSE = any_of(r"\btablespace[ =]+\w+")
READ = any_of(r"[( ]*(select|with|table|values|do)\b(?!.*(\binto\b|:=))")
WRITTEN_TABLE = any_of(r"(?:insert|replace|update|delete|alter|create(?=.*\bselect\b)(?: temporary)? table) "
                       r"(?:(?:low_priority|delayed|ignore|into|from|table|quick|if not exists) )*([\w.`$]+)")
BEFORE_A_NAME = (r"tables?|view|into|update|from|join|procedure|function|trigger|call|prepare|execute|database|handler"
                 r"|insert|replace|truncate|to|rename|on(?= \w+ ?(?:\(|for\b))")
OBJECT_NAME = any_of(rf"(?:\b(?:{BEFORE_A_NAME}) (?:(?:if|not|exists|ignore|into|table|to|as) )*`?(?:\w+`?\.`?)?|(?=@\w))(@?[\w$]+)")
# These statements ask about the previous one, so no other request may come between the two.
LOOKS_BACK = any_of("warning|diagnostics|row_count|found_rows|error_count")


def bare_name(table):
    return table.lower().split(".")[-1].strip("`")


class Statement:
    """A statement and its outcome. `kind` is "same", one of the kinds of difference in mysql_suite.py, or None if the
    statement was not judged. Only a difference keeps the two `answers`.

    An EXECUTE is judged as the statement that it runs, so its `sql` begins with that one. `prepared` has them by name."""

    def __init__(self, text, prepared=()):
        self.text = LEADING_COMMENTS.sub("", text)
        self.sql = " ".join(self.text.split())
        if (execute := re.match(r"execute (\w+)", self.sql.lower())) and execute[1] in prepared:
            self.sql = f"{prepared[execute[1]]} -- {self.sql}"
        self.words = set(re.findall(r"@?[\w$]+", self.sql.lower()))
        self.verb = self.sql.partition(" ")[0].lower()
        write = WRITTEN_TABLE.match(self.sql)
        self.table = write and write[1]
        self.kind = self.answers = None

    def changed_names(self):
        if self.table and "rename" not in self.words:
            return {bare_name(self.table)}
        names = [] if READ.match(self.sql) else OBJECT_NAME.findall(self.sql.lower())
        return set(names[:1] if self.verb == "prepare" else names)


def outer_query(sql):
    """Returns the statement in lower case, without the contents of strings and parentheses."""
    sql, count = re.sub(r"'[^']*'", "''", sql.lower().replace("`", "")).partition(" -- execute ")[0], 1
    while count:
        sql, count = re.subn(r"\([^()]*\)", "[]", sql)
    return sql


def sort_columns(query, labels):
    """Returns the positions of the keys of ORDER BY in the result, or None if the result lacks one of them."""
    order = re.search(r"\border by (.*?)( (limit|for|into)\b.*)?$", query)
    keys = [re.sub(r"^\w+\.| (asc|desc)$", "", key.strip()) for key in order[1].split(",")] if order else []
    if not all(key.isdigit() or labels.count(key) == 1 for key in keys):
        return None
    return [int(key) - 1 if key.isdigit() else labels.index(key) for key in keys]


def compare_rows(sql, mysql, tessera):
    """Returns "same", "order" or "rows". Rows with equal sort keys may come in any order, and LIMIT may choose any of them."""
    def sort_keys(answer):
        return [[value.lower().rstrip() for index, value in enumerate(row) if index in columns] for row in answer.rows]
    if mysql.rows == tessera.rows:
        return "same"
    query = outer_query(sql)
    columns = sort_columns(query, mysql.labels)
    has_same_keys = columns is not None and sort_keys(mysql) == sort_keys(tessera)
    if sorted(mysql.rows) == sorted(tessera.rows):
        return "same" if has_same_keys else "order"
    return "same" if has_same_keys and re.search(r"\blimit \d", query) else "rows"


class Lockstep(Interpreter):
    """Every pair here, such as `ports`, has MySQL first and Tessera second. `played` collects the Statements."""

    ROUNDS_MAX = 20

    def __init__(self, root, ports, prepares, is_ndb):
        super().__init__(root, FILE_SECONDS)
        self.ports, self.prepares, self.is_ndb = ports, prepares, is_ndb
        self.played, self.folders, self.diverged = [], [], set()
        self.pairs, self.current = collections.defaultdict(self.connect), "default"
        self.pending = {}  # the statement that awaits `reap`, by connection
        self.prepared = collections.defaultdict(dict)  # the texts of PREPARE, by connection and name
        self.last_writes = {}  # by table, until its rows have been compared

    def play_test(self, path):
        """Returns the reason if the file ended early."""
        try:
            self.play(path)
            self.compare_tables()
            return ""
        except (Unsupported, pymysql.MySQLError, RecursionError) as reason:
            return str(reason)
        finally:
            for name in list(self.pairs):
                self.close(name)

    # ---- commands ----

    def play(self, path):
        self.folders.append(os.path.dirname(path))
        super().play(path)
        self.folders.pop()

    def unsupported(self, command):
        """The file continues, because both servers miss the command alike."""

    def argument(self, text):
        return self.expand(text).strip('; "')

    def do_source(self, text):
        name = self.argument(text)
        if UNFIT_INCLUDE.search(name):
            raise Unsupported(f"source {name}")
        if "wait_condition" in name and self.pending:
            time.sleep(0.3)  # The conditions name states of MySQL's threads, so Tessera cannot be polled for them.
        paths = [path for folder in (self.folders[-1], self.root) if os.path.isfile(path := f"{folder}/{name}")]
        if paths and not IGNORED_INCLUDE.search(name):
            self.play(paths[0])

    def connect(self, *login):
        return [Session(port, *login) for port in self.ports]

    def close(self, name):
        self.pending.pop(name, None)
        for session in self.pairs.pop(name, ()):
            session.close()

    def do_connect(self, text):
        name, *login = self.login_of(text)
        self.compare_tables()
        self.next = {}
        with contextlib.suppress(pymysql.MySQLError):
            self.pairs[name], self.current = self.connect(*login), name

    def do_connection(self, text):
        self.compare_tables()
        self.current = self.argument(text)

    def do_disconnect(self, text):
        self.compare_tables()
        self.close(self.argument(text))

    do_dirty_close = do_disconnect

    # ---- statements ----

    def on_both(self, sql):
        """Runs a statement that is not judged, and returns the two answers."""
        for session in self.pairs[self.current]:
            session.send(sql)
        return self.reap(Statement(sql))

    def reap(self, statement):
        mysql, tessera = answers = [session.reap() for session in self.pairs[self.current]]
        if mysql.error in (LOST, STALLED):
            raise Unsupported("no answer from MySQL")
        if tessera.error in (LOST, STALLED):
            statement.kind, statement.answers = "lost" if tessera.error == LOST else "stalled", answers
            self.played.append(statement)
            raise Unsupported("no answer from Tessera")
        return answers

    def rows_of(self, sql):
        if NOT_PLAYED.search(Statement(sql).sql) or self.current in self.pending:
            return [], []
        mysql, _ = self.on_both(sql)
        return mysql.labels, mysql.rows

    def string_of(self, expression):
        mysql, _ = self.on_both(f"SELECT {expression}")
        return mysql.rows[0][0] if mysql.rows else ""

    def texts_of(self, statement):
        """Returns the text for each server. Every engine becomes InnoDB, except that Tessera gets NDB as it is written."""
        for_tessera = OTHER_ENGINE.sub(r"\1=InnoDB", statement.text)
        if ONLY_ON_TESSERA.match(statement.sql):
            return "DO 0", for_tessera
        if self.is_ndb:
            for_tessera = TABLESPACE_CLAUSE.sub("", for_tessera)
        for_mysql, ndb_count = NDB_ENGINE.subn(r"\1=InnoDB", for_tessera)
        return NDB_CLAUSES.sub("", for_mysql) if ndb_count else for_mysql, for_tessera

    def send_as_text(self, for_mysql, for_tessera):
        mysql, tessera = self.pairs[self.current]
        mysql.send(for_mysql)
        tessera.send(for_tessera)

    def send_prepared(self, for_mysql, for_tessera):
        mysql, tessera = self.pairs[self.current]
        # ER_PARSE_ERROR is also the answer to several statements in one text.
        if LOOKS_BACK.search(for_tessera) or mysql.prepare(for_mysql) in (ER.UNSUPPORTED_PS, ER.PARSE_ERROR) or mysql.parameter_count:
            self.send_as_text(for_mysql, for_tessera)
            return
        tessera.prepare(for_tessera)
        mysql.execute()
        tessera.execute()

    def start(self, text, send):
        self.finish()
        statement = Statement(text, self.prepared[self.current])
        if len(self.played) >= FILE_STATEMENTS_MAX:
            raise Unsupported("too many statements")
        if NOT_PLAYED.search(statement.sql):
            return
        continues_loading = statement.verb == "insert" and statement.table in self.last_writes
        if not continues_loading and not LOOKS_BACK.search(statement.sql):
            self.compare_tables()
        if prepare := re.match(r"prepare\s+(\w+)\s+from\b(.*)", statement.text, re.I | re.S):
            self.prepared[self.current][prepare[1].lower()] = Statement(self.string_of(prepare[2])).sql
        self.pending[self.current] = statement
        send(*self.texts_of(statement))

    def finish(self):
        if statement := self.pending.pop(self.current, None):
            self.judge(statement, *self.reap(statement))
            self.played.append(statement)

    def send(self, text):
        """The file expects this statement to wait for a lock. It is never prepared, because that step could wait too."""
        self.start(text, self.send_as_text)
        self.next = {}

    def query(self, text):
        self.start(text, self.send_prepared if self.prepares else self.send_as_text)
        self.do_reap("")

    def do_reap(self, _):
        self.finish()
        self.next = {}

    # ---- judging ----

    def judge(self, statement, mysql, tessera):
        if ONLY_ON_TESSERA.match(statement.sql) or self.drops_diverged(statement):
            return
        if assigned := re.match(r"(?:prepare |set (?=@\w))(@?\w+)", statement.sql.lower()):
            self.diverged.discard(assigned[1])
        may_diverge = bool(mysql.error) != bool(tessera.error)
        if NOT_JUDGED.search(statement.sql):
            may_diverge = may_diverge and statement.verb != "analyze" or statement.table or "@" in statement.sql
        elif statement.words & self.diverged:
            may_diverge = True
        elif mysql.error or tessera.error:
            statement.kind = self.compare_errors(mysql, tessera)
        else:
            statement.kind = self.compare_results(statement, mysql, tessera)
        if statement.kind not in (None, "same"):
            statement.answers = mysql, tessera
        if may_diverge:
            self.diverged |= statement.changed_names()

    def drops_diverged(self, statement):
        if not re.match(r"(drop|deallocate)\b(?! index)", statement.sql, re.I) or not statement.words & self.diverged:
            return False
        # A server that lacks one of the tables has dropped none of them.
        if drop := re.match(r"drop ((?:temporary )?table|view)s? (?:if exists )?(.*)", statement.sql, re.I):
            self.on_both(f"DROP {drop[1]} IF EXISTS {drop[2]}")
        self.diverged -= statement.words
        return True

    def compare_errors(self, mysql, tessera):
        if tessera.error not in (0, mysql.error):
            return "code" if mysql.error else "refuses"
        if self.next.get("error", "0").strip("; ") == "0":
            return None
        return "same" if tessera.error else "accepts"

    def compare_results(self, statement, mysql, tessera):
        if statement.table:
            self.last_writes[statement.table] = statement
            if statement.verb != "alter" and mysql.affected_rows != tessera.affected_rows:
                return "count"
        for answer in (mysql, tessera) if "replace_column" in self.next else ():
            answer.rows = [self.replace_columns(row) for row in answer.rows]
        kind = compare_rows(statement.sql, mysql, tessera)
        return "same" if kind == "order" and "sorted" in self.next else kind

    def compare_tables(self):
        """Compares the tables that have been written, and blames a difference on the last write."""
        last_writes, self.last_writes = self.last_writes, {}
        if self.pending:  # A running statement may have come further on one of the servers.
            return
        for table, statement in last_writes.items():
            mysql, tessera = self.on_both(f"SELECT * FROM {table} LIMIT {TABLE_ROWS_MAX + 1}")
            if mysql.error or tessera.error or min(len(mysql.rows), len(tessera.rows)) > TABLE_ROWS_MAX:
                continue
            if sorted(mysql.rows) != sorted(tessera.rows):
                statement.kind, statement.answers = "data", (mysql, tessera)
                self.diverged.add(bare_name(table))
