"""An interpreter for the SQL-related part of the mysqltest language, in which MySQL and MariaDB
write their tests.

A file is a list of commands. A command that starts with `--` ends with its line, and any other
command ends with the delimiter. Reader splits a file into commands, and Interpreter runs its
variables, conditions and loops. Interpreter has two subclasses. Player runs the statements on one
server and records what mysqltest would print, as one Step for each statement. The other one, in
tests/long/sql/mysql_lockstep.py, compares two servers.
"""
import os
import re
import time

import pymysql
from pymysql.constants import COMMAND

WORDS = """append_file cat_file change_user character_set chmod connect connection copy_file cat_file dec delimiter die
    diff_files dirty_close disable_abort_on_error disable_async_client disable_connect_log disable_cursor_protocol
    disable_info disable_metadata disable_non_blocking_api disable_parsing disable_prepare_warnings disable_ps2_protocol
    disable_ps_protocol disable_query_log disable_reconnect disable_result_log disable_rpl_parse disable_service_connection
    disable_session_track_info disable_view_protocol disable_warnings disconnect echo enable_abort_on_error
    enable_async_client enable_connect_log enable_cursor_protocol enable_info enable_metadata enable_non_blocking_api
    enable_parsing enable_prepare_warnings enable_ps2_protocol enable_ps_protocol enable_query_log enable_reconnect
    enable_result_log enable_rpl_parse enable_service_connection enable_session_track_info enable_view_protocol
    enable_warnings end error eval evalp exec exec_in_background execw exit file_exists force_cpdir force_rmdir horizontal_results
    if inc let list_files list_files_append_file list_files_write_file lowercase_result mkdir move_file optimizer_trace perl ping
    assert disable_testcase enable_testcase expr output partially_sorted_result
    query query_attributes query_horizontal query_vertical real_sleep reap remove_file remove_files_wildcard replace_column
    replace_numeric_round replace_regex replace_result require reset_connection result_format rmdir save_master_pos send send_eval
    send_kill send_quit send_shutdown shutdown_server skip skip_if_hypergraph sleep sorted_result source start_timer
    sync_slave_with_master sync_with_master system vertical_results wait_for_slave_to_stop while write_file write_line""".split()
NOTHING_HERE = re.compile(r"((start|end)_timer|remove_files?(_wildcard)?|(write|append)_file|mkdir|rmdir|result_format|character_set|ping"
                          r"|lowercase_result|optimizer_trace|delimiter|(real_)?sleep)$")
# These include files only check whether a test applies to the server.
ASKED = re.compile(r"(have_(innodb|utf8|ucs|utf16|utf32|latin|cp|sjis|gb|big5|euc|ujis|case|log_bin|sequence|metadata|partition|csv|profiling)"
                   r"|not_(embedded|windows|valgrind|msan|asan)|no_(valgrind_without_big|view_protocol|protocol)|long_test|default_"
                   r"|count_sessions|wait_until_(count|disconnected))")
STATEMENTS_MAX = 20000  # This bound ends a polling loop whose condition never holds.
VARIABLE_CHARS_MAX = 1 << 20  # This bound ends a loop that doubles a variable.


class Unsupported(Exception):
    """The file needs something other than SQL, or ends itself with skip or exit."""


class Command:
    def __init__(self, word, text, line):
        self.word, self.text, self.line, self.block = word, text, line, None
        self.delimiter = ";"  # the delimiter that follows the command


class Reader:
    """Splits a file into commands. A delimiter inside quotes does not count, and comments occur
    only between commands."""

    def __init__(self, text):
        self.lines, self.at, self.delimiter = text.split("\n"), 0, ";"
        self.depth = 0  # the open parentheses of a condition, which may have several lines

    def block(self, is_inner=False):
        commands = []
        while True:
            command = self.command()
            if command is None:
                return commands
            if command.word == "}":
                if is_inner:
                    return commands
                continue
            if command.word in ("if", "while"):
                command.block = self.block(is_inner=True)
            commands.append(command)

    def command(self):
        while self.at < len(self.lines):
            start, line = self.at, self.lines[self.at].lstrip()
            if not line or line.startswith("#"):
                self.at += 1
            elif line.startswith("--"):
                self.at += 1
                word = re.match(r"--\s*(\w*)", line)
                text = line[2:].strip()
                if word.group(1).lower() in WORDS:
                    return self.finish(Command(word.group(1).lower(), text[len(word.group(1)):].strip(), start), text)
            elif line.startswith("}"):
                self.lines[self.at] = line[1:]
                return Command("}", "", start)
            elif line.startswith("{"):
                self.lines[self.at] = line[1:]
            else:
                return self.statement(start)
        return None

    def finish(self, command, text):
        if command.word == "delimiter":
            self.delimiter = command.text.strip()
            if len(self.delimiter) > 1 and self.delimiter.endswith(";") and text.startswith("delimiter") and self.delimiter != ";;":
                self.delimiter = self.delimiter[:-1]
        elif command.word in ("write_file", "append_file", "perl"):
            end = (command.text.split()[1:] or ["EOF"])[0] if command.word != "perl" else (command.text.split() or ["EOF"])[0]
            while self.at < len(self.lines) and self.lines[self.at].strip() != end:
                self.at += 1
            self.at += 1
        elif command.word == "disable_parsing":
            while self.at < len(self.lines) and not re.match(r"\s*(--)?\s*enable_parsing", self.lines[self.at]):
                self.at += 1
        return command

    def statement(self, start):
        parts, quote, self.depth = [], None, 0
        while self.at < len(self.lines):
            line = self.lines[self.at] if quote else self.lines[self.at].lstrip()
            end, quote = self.end_of(line, quote, parts)
            if end is None:
                parts.append(line)
                self.at += 1
                continue
            parts.append(line[:end[0]])
            self.lines[self.at] = line[end[1]:]
            break
        text = "\n".join(parts).strip()
        delimiter = self.delimiter
        word = re.match(r"\w+", text)
        name = word.group(0).lower() if word else ""
        if name in WORDS and not (name in ("end", "inc", "query", "system", "source") and self.delimiter != ";"):
            return self.finish(Command(name, text[len(name):].strip(), start), text)
        command = Command("", text, start)
        command.delimiter = delimiter
        return command

    def end_of(self, line, quote, parts):
        """Finds the end of the command in the line. Returns where its text ends and where the rest
        begins, and the quote that is still open."""
        head = re.match(r"(if|while)\s*\(", parts[0] if parts else line)
        i = 0
        while i < len(line):
            c = line[i]
            if quote:
                if c == "\\":
                    i += 1
                elif c == quote:
                    quote = None
            elif line.startswith(self.delimiter, i):
                return (i, i + len(self.delimiter)), None
            elif c in "'\"`":
                quote = c
            elif head and c in "()":
                self.depth += 1 if c == "(" else -1
                if self.depth == 0:
                    return (i + 1, i + 1), None
            i += 1
        return None, quote


class Interpreter:
    """Runs the commands that need no server. The command WORD is run by the method do_WORD. A subclass adds such methods,
    and also query(sql), send(sql), and rows_of(sql), which returns the names of the columns and the rows."""

    ROUNDS_MAX = STATEMENTS_MAX + 1  # A loop is left after so many rounds.

    def __init__(self, root, seconds):
        self.root, self.until = root, time.monotonic() + seconds
        self.variables, self.delimiter, self.statements = {}, ";", 0
        self.shows = {"query_log": True, "result_log": True, "warnings": True, "info": False, "metadata": False}
        self.next = {}  # the commands that apply to the next statement only, with their arguments

    def play(self, path):
        with open(path, encoding="latin-1") as file:
            reader = Reader(file.read())
        self.run(reader.block())

    def run(self, commands):
        for command in commands:
            self.delimiter = command.delimiter
            self.command(command)

    def command(self, command):
        word, text = command.word or "query", command.text
        if word in ("if", "while"):
            self.branch(command)
        elif word in ("replace_column", "replace_result", "replace_regex", "error"):
            self.next[word] = self.expand(text) if word != "replace_regex" else text
        elif re.match(r"(en|dis)able_", word):
            self.shows[word.split("_", 1)[1]] = word.startswith("enable")
        elif hasattr(self, f"do_{word}"):
            getattr(self, f"do_{word}")(text)
        elif not NOTHING_HERE.match(word):
            self.unsupported(command)

    def unsupported(self, command):
        """Handles a command that acts on the server's machine, such as exec, perl or a restart."""
        raise Unsupported(f"{command.word} {command.text}"[:80])

    def count_statement(self):
        self.statements += 1
        if self.statements > STATEMENTS_MAX or time.monotonic() > self.until:
            raise Unsupported("too many statements")

    def branch(self, command):
        condition = command.text.rstrip("{ ")[1:-1]
        for _ in range(1 if command.word == "if" else self.ROUNDS_MAX):
            if not self.is_true(condition):
                return
            self.run(command.block)
            self.count_statement()

    def is_true(self, condition):
        condition = condition.strip()
        if condition.startswith("!"):
            return not self.is_true(condition[1:])
        compared = re.match(r"(\$\w+|`.*`)\s*(==|!=|<=|>=|<|>)\s*(.*)$", condition, re.S)
        if compared:
            left, way, right = self.value(compared.group(1)), compared.group(2), self.value(compared.group(3)).strip("'\"")
            if way in ("==", "!="):
                return (left.lower() == right.lower()) == (way == "==")
            left, right = integer_of(left), integer_of(right)
            return {"<": left < right, ">": left > right, "<=": left <= right, ">=": left >= right}[way]
        return not re.fullmatch(r"\s*(-?0\b.*)?", self.value(condition), re.S)

    def do_let(self, text):
        name, _, value = text.partition("=")
        if len(value := self.value(value)) > VARIABLE_CHARS_MAX:
            raise Unsupported(f"the value of {name.strip()} is too long")
        self.variables[self.expand(name.strip().removeprefix("$"))] = value

    def value(self, text):
        text = text.strip()
        got = re.match(r"query_get_value\((.*),\s*([^,]+),\s*(\d+)\s*\)$", text, re.S)
        if got:
            names, rows = self.rows_of(self.expand(got.group(1)).strip("\"'"))
            column, row = got.group(2).strip(" \"'").lower(), int(got.group(3))
            names = [name.lower() for name in names]
            return rows[row - 1][names.index(column)] if column in names and row <= len(rows) else "No such row"
        if text.startswith("`") and text.endswith("`"):
            _, rows = self.rows_of(self.expand(text[1:-1]))
            return "\t".join(value for value in rows[0] if value != "NULL") if rows else ""
        return self.expand(text)

    def expand(self, text):
        def known(match):
            return self.variables.get(match.group(1), "")
        return re.sub(r"(?<!\\)\$(\w+)", known, text).replace("\\$", "$")

    def do_inc(self, text, step=1):
        name = text.strip("$; ")
        self.variables[name] = str(integer_of(self.variables.get(name, "")) + step)

    def do_dec(self, text):
        self.do_inc(text, -1)

    def do_query(self, text):
        if not text:
            return
        self.count_statement()
        if self.next.pop("sends", False):
            self.send(text)
        else:
            self.query(text)

    def do_eval(self, text):
        self.do_query(self.expand(text))

    do_evalp = do_query_horizontal = do_eval

    def do_query_vertical(self, text):
        self.next["vertical"] = True
        self.do_eval(text)

    def do_send(self, text):
        self.next["sends"] = True
        self.do_query(text)

    def do_send_eval(self, text):
        self.do_send(self.expand(text))

    def do_sorted_result(self, _):
        self.next["sorted"] = True

    do_partially_sorted_result = do_sorted_result

    def do_skip(self, text):
        raise Unsupported(f"skip {text}")

    do_exit = do_skip

    def login_of(self, text):
        """Reads the arguments of `connect`. Returns the connection's name, the user, the password and the database."""
        parts = [part.strip().strip("'\"") for part in self.expand(text).strip("(); \t\n").split(",")] + [""] * 5
        return parts[0], parts[2] or "root", parts[3], None if parts[4] == "*NO-ONE*" else parts[4] or "test"

    def replace_columns(self, row):
        """Returns the row as a preceding replace_column wants it."""
        pairs = re.findall(r"(\d+)\s+('[^']*'|\"[^\"]*\"|\S+)", self.next.get("replace_column", ""))
        replacements = {int(number): new.strip("'\"") for number, new in pairs}
        return tuple(replacements.get(number, value) for number, value in enumerate(row, 1))


class Step:
    """The output of one command: its echo and the lines after it. `state` is None, or the number
    and SQLSTATE of an error."""

    def __init__(self, echo, sql="", expected_errors=()):
        self.echo, self.sql, self.output, self.error, self.expected_errors = echo, sql, [], None, expected_errors


class Player(Interpreter):
    """Runs commands for a limited time. connect(user, password, database) must return a new
    connection."""

    def __init__(self, connect, root, error_numbers, seconds):
        super().__init__(root, seconds)
        self.connect, self.error_numbers = connect, error_numbers
        self.variables = {"mysql_errno": "0", "DEFAULT_ENGINE": "InnoDB", "MYSQL_TEST_DIR": root, "MYSQLTEST_VARDIR": "/nowhere",
                          "ENGINE": "InnoDB", "engine_type": "InnoDB"}
        self.steps, self.connections, self.pending = [], {}, {}
        self.current = None
        self.is_vertical = False

    def do_echo(self, text):
        self.steps.append(Step(self.expand(text)))

    def do_source(self, text):
        path = self.expand(text).strip()
        name = os.path.basename(path)
        if ASKED.match(name):
            return
        if name == "wait_condition.inc":
            return self.wait_condition()
        if re.match(r"(have_|not_|big_test|master-slave|galera|restart_mysqld|kill_mysqld|shutdown_mysqld|start_mysqld|no_|long_test)",
                    name):
            raise Unsupported(f"source {path}")
        for base in (self.root, os.path.dirname(self.root)):
            if os.path.exists(os.path.join(base, path)):
                return self.play(os.path.join(base, path))
        raise Unsupported(f"source {path}")

    def wait_condition(self):
        until = time.monotonic() + 5
        while time.monotonic() < until and not self.is_true(f"`{self.variables.get('wait_condition', 'SELECT 1')}`"):
            time.sleep(0.05)

    def do_vertical_results(self, _):
        self.is_vertical = True

    def do_horizontal_results(self, _):
        self.is_vertical = False

    # ---- connections ----

    def do_connect(self, text):
        self.current, *login = self.login_of(text)
        self.connections[self.current] = self.connect(*login)
        self.steps.append(Step(f"connect  {text.strip('() ')};"))

    def do_connection(self, text):
        name = self.expand(text).strip()
        if name not in self.connections:
            raise Unsupported(f"connection {name}")
        self.current = name
        self.steps.append(Step(f"connection {name};"))

    def do_disconnect(self, text):
        gone = self.connections.pop(self.expand(text).strip(), None)
        self.steps.append(Step(f"disconnect {text};"))
        if gone is not None:
            gone.close()

    do_dirty_close = do_disconnect

    def do_change_user(self, text):
        """Emulates COM_CHANGE_USER with a new connection."""
        user, password, database = ([self.expand(part).strip().strip("'\"") for part in text.split(",")] + [""] * 3)[:3]
        self.connection().close()
        self.connections[self.current] = self.connect(user or "root", password, database or None)

    def do_reset_connection(self, _):
        self.do_change_user("")

    def send(self, text):
        step = self.step_of(text)
        self.pending[self.current] = (step, self.next)
        self.next = {}
        self.connection()._execute_command(COMMAND.COM_QUERY, text.encode("latin-1"))

    def do_reap(self, _):
        sent, _ = self.pending.pop(self.current, (None, None))
        if sent is None:
            raise Unsupported("reap without send")
        step = Step(None, sent.sql, self.errors_wanted())
        self.steps.append(step)
        self.answer(step, lambda connection: connection._read_query_result())

    def connection(self):
        return self.connections[self.current]

    # ---- statements ----

    def errors_wanted(self):
        names = re.split(r"[,\s]+", self.next.pop("error", "").strip())
        return [self.error_numbers.get(name, name) for name in names if name]

    def step_of(self, text):
        step = Step(text + self.delimiter if self.shows["query_log"] else None, text, self.errors_wanted())
        self.steps.append(step)
        return step

    def query(self, text):
        self.answer(self.step_of(text), lambda connection: self.start(connection, text))

    @staticmethod
    def start(connection, text):
        connection._execute_command(COMMAND.COM_QUERY, text.encode("latin-1"))
        connection._read_query_result()

    def answer(self, step, begin):
        connection, warnings = self.connection(), 0
        try:
            begin(connection)
            while True:
                result = connection._result
                warnings = result.warning_count
                self.write_result(step, result)
                if not result.has_next:
                    break
                connection._read_query_result()
        except pymysql.err.MySQLError as error:
            if not isinstance(error.args[0], int) or error.args[0] in (2013, 2006, 2014, 0):
                step.error = (0, "gone")
                raise
            step.error = error.args[0]
            step.output = ["ERROR"]
            self.next = {}
            return
        self.next = {}
        if warnings and self.shows["warnings"] and self.shows["result_log"]:
            step.output += ["Warnings:", f"{warnings} of them"]

    def write_result(self, step, result):
        if result.description is None or not self.shows["result_log"]:
            return
        names = [field[0] for field in result.description]
        rows = [self.replace_columns(map(text_of, row)) for row in result.rows]
        if self.is_vertical or self.next.get("vertical"):
            lines = [f"{name}\t{value}" for row in rows for name, value in zip(names, row)]
        else:
            lines = ["\t".join(row) for row in rows]
        if self.next.get("sorted"):
            lines = sorted(lines)
        if not (self.is_vertical or self.next.get("vertical")):
            lines = ["\t".join(names)] + lines
        step.output += self.replaced("\n".join(lines)).split("\n")

    def replaced(self, text):
        words = re.findall(r"'[^']*'|\"[^\"]*\"|\S+", self.next.get("replace_result", ""))
        for old, new in zip(words[::2], words[1::2]):
            text = text.replace(old.strip("'\""), new.strip("'\""))
        for old, new, flags in re.findall(r"/((?:\\.|[^/])*)/((?:\\.|[^/])*)/(i?)", self.next.get("replace_regex", "")):
            try:
                text = re.sub(old, new.replace("\\/", "/"), text, flags=re.I if flags else 0)
            except re.error:
                raise Unsupported(f"replace_regex {old}") from None
        return text

    def rows_of(self, sql):
        connection = self.connection()
        try:
            self.start(connection, sql)
        except pymysql.err.MySQLError:
            return [], []
        result = connection._result
        while connection._result.has_next:
            connection._read_query_result()
        if result.description is None:
            return [], []
        return [field[0] for field in result.description], [[text_of(value) for value in row] for row in result.rows]


def integer_of(text):
    digits = re.match(r"\s*-?\d+", text)
    return int(digits.group(0)) if digits else 0


def text_of(value):
    if value is None:
        return "NULL"
    return value.decode("latin-1") if isinstance(value, bytes) else str(value)
