"""Runs the commands and SQL of the user documentation, and compares the output that it shows.

Each page gets a new cluster with the sample database, as ./quickstart leaves it. The page's code
blocks run in order. The ports 3306, 6379 and 8306 in a page stand for that cluster's ports for
MySQL, Redis and HTTP clients. The last two are open only if the page's options name them.

    ```sql       Every statement must succeed.
    ```sh        The script must succeed.
    ```python    The program must succeed.
    ```console   A transcript. "$ " starts a shell command. "mysql> ", "A> " and "B> " start a
                 statement in the session of that name. The lines up to the next prompt are the
                 expected output, in which "..." matches any text. A statement without expected
                 output must only succeed. "(waits)" expects the statement to wait for a lock, and
                 a later "B> (continues)" collects its result.

HTML comments directly above a block change how it is treated:

    <!-- not run: REASON -->    Skip the block. Any block of another kind needs this comment.
    <!-- process ids vary -->   A number of four or more digits in the output matches any number.
    <!-- cluster: OPTIONS -->   Create the page's cluster with these options of `tessera up`.
    <!-- setup: SQL; SQL -->    First run these statements, which create what the example assumes.
    <!-- setup command: SH -->  First run this shell command, which a reader must not copy.
"""
import concurrent.futures
import decimal
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import warnings

import pymysql
import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import live  # noqa: E402
from transcripts import INTERACTIVE_CLIENT, Block, Mismatch, output_matches, parse_blocks, parse_transcript  # noqa: E402

ROOT = pathlib.Path(live.ROOT)
PAGES = [ROOT / "README.md", ROOT / "docs/start.md",
         *(page for folder in ("concepts", "developing", "interfaces", "operating") for page in sorted(ROOT.glob(f"docs/{folder}/*.md")))]
DEFAULT_CLUSTER = "--storage 2 --shards 1 --sql 1"
TIMEOUT_SECONDS = 120
ATTEMPTS = 3


def format_result(cursor):
    """Formats a result as the mysql client does, without the timing."""
    if cursor.description is None:
        return f"Query OK, {cursor.rowcount} row{'' if cursor.rowcount == 1 else 's'} affected"
    rows = cursor.fetchall()
    if not rows:
        return "Empty set"
    names = [column[0] for column in cursor.description]
    widths = [max(len(str("NULL" if v is None else v)) for v in column) for column in zip(names, *rows)]

    def line(values):
        cells = (str(v).rjust(width) if isinstance(v, (int, float, decimal.Decimal))
                 else str("NULL" if v is None else v).ljust(width) for v, width in zip(values, widths))
        return "| " + " | ".join(cells) + " |"

    rule = "+" + "+".join("-" * (width + 2) for width in widths) + "+"
    return "\n".join([rule, line(names), rule, *map(line, rows), rule])


def execute(connection, statement):
    try:
        with connection.cursor() as cursor:
            cursor.execute(statement.removesuffix(";"))
            return format_result(cursor)
    except pymysql.MySQLError as error:
        return f"ERROR {error.args[0]}: {error.args[-1]}"


def with_ports(cluster, text):
    """The cluster owns a block of consecutive ports, and its SQL daemons take the first few."""
    offsets = {"3306": 0, "6379": 12, "8306": 16}
    return re.sub(r"(?<!\d)(3306|6379|8306)\b", lambda port: str(cluster.port + offsets[port[0]]), text)


class Reader:
    """Follows one page as a user would, in the directory that holds the cluster's data."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.sessions = {}
        self.waiting = {}
        self.threads = concurrent.futures.ThreadPoolExecutor()
        home = pathlib.Path(cluster.directory)
        (home / "build").symlink_to(live.BUILD)
        # These wrappers keep the clients from reading the option files of this machine.
        (home / "bin").mkdir()
        for name, program in (("mysql", "mariadb"), ("mysqldump", "mariadb-dump")):
            wrapper = home / "bin" / name
            wrapper.write_text(f'#!/bin/sh\nexec {shutil.which(program)} {" ".join(live.CLIENT_OPTIONS)} "$@"\n')
            wrapper.chmod(0o700)
        self.environment = dict(os.environ, PATH=f"{home}/bin:{live.BUILD}/bin:{os.environ['PATH']}")
        self.shell(f"mysql -h127.0.0.1 -P3306 -uroot --default-character-set=utf8mb4 "
                   f"< {shlex.quote(str(ROOT / 'etc/sample.sql'))}", check=True)

    def close(self):
        self.threads.shutdown(wait=False)
        for name, connection in self.sessions.items():
            if connection.open and name not in self.waiting:
                connection.close()

    def with_port(self, text):
        return with_ports(self.cluster, text)

    def shell(self, script, check):
        run = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", self.with_port(script)],
                             cwd=self.cluster.directory, env=self.environment, text=True,
                             stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=TIMEOUT_SECONDS)
        if check and run.returncode not in (live.VERDICTS if "tessera status" in script else [0]):
            raise Mismatch(f"{script}\nexited with {run.returncode}:\n{run.stdout}")
        return run.stdout

    def session(self, name):
        if name not in self.sessions:
            self.sessions[name] = pymysql.connect(
                host="127.0.0.1", port=self.cluster.port, user="root", database="sample",
                autocommit=True, read_timeout=TIMEOUT_SECONDS)
        return self.sessions[name]

    def start_waiting(self, name, statement):
        """Returns "(waits)" once the process list shows the wait, or else the statement's result."""
        connection = self.session(name)
        result = self.waiting[name] = self.threads.submit(execute, connection, statement)
        query = f"SELECT state FROM information_schema.PROCESSLIST WHERE id = {connection.thread_id()}"

        def is_waiting():
            return "Waiting for" in execute(self.session("observer"), query)

        if live.wait_until(lambda: result.done() or is_waiting(), TIMEOUT_SECONDS) and not result.done():
            return "(waits)"
        return result.result()

    def step(self, prompt, command, expected, pids_vary=False):
        if prompt == "$":
            actual = self.shell(command, check=not expected.startswith("ERROR"))
            if INTERACTIVE_CLIENT.fullmatch(command):
                self.session("mysql>")
        elif command == "(continues)":
            actual = self.waiting.pop(prompt).result()
        elif expected == "(waits)":
            actual = self.start_waiting(prompt, command)
        else:
            actual = execute(self.session(prompt), command)
        if prompt != "$" and not expected and not actual.startswith("ERROR"):
            return
        if not output_matches(self.with_port(expected), actual, pids_vary):
            raise Mismatch(f"{prompt} {command}\nThe page shows:\n{expected}\nThe output is:\n{actual}")

    def run(self, block):
        if command := block.comment("setup command:"):
            self.shell(command, check=True)
        for statement in filter(None, (block.comment("setup:") or "").split(";")):
            self.step("mysql>", statement, "")
        if block.language == "sh":
            self.shell(block.text, check=True)
        elif block.language == "python":
            self.shell(shlex.join([sys.executable, "-c", block.text]), check=True)
        elif block.language == "sql":
            for statement in re.split(r";[ \t]*(?:-- .*)?$", block.text, flags=re.M):
                if statement.strip():
                    self.step("mysql>", statement.strip(), "")
        else:
            for step in parse_transcript(block.text):
                self.step(*step, pids_vary="process ids vary" in block.comments)
            if self.waiting:
                raise Mismatch(f"a statement of {', '.join(self.waiting)} never continues")


def run_blocks(blocks):
    options = next(filter(None, (block.comment("cluster:") for block in blocks)), DEFAULT_CLUSTER)
    cluster = live.Cluster(*options.split(), "--memory", "1G")
    cluster.options = [with_ports(cluster, option) for option in cluster.options]
    cluster.data = os.path.join(cluster.directory, "tessera-data")
    with cluster:
        reader = Reader(cluster)
        try:
            for block in blocks:
                try:
                    reader.run(block)
                except Mismatch as error:
                    raise Mismatch(f"the block at line {block.line}:\n{error}") from None
        finally:
            reader.close()


@pytest.mark.parametrize("path", PAGES, ids=lambda path: str(path.relative_to(ROOT)))
def test_page(path):
    blocks = parse_blocks(path.read_text(encoding="utf-8"))
    if not blocks:
        return
    # An overloaded machine can cause a failover that the page does not show. That rarely happens
    # in every attempt, whereas a wrong page fails each time.
    for _ in range(ATTEMPTS - 1):
        try:
            return run_blocks(blocks)
        except Mismatch as error:
            warnings.warn(f"{path.name} is tried again after {error}")
    run_blocks(blocks)


@pytest.mark.parametrize("page", ["```\nls\n```\n", "```ruby\nputs\n```\n", "Text.\n\n    ls\n",
                                  "<!-- not run: -->\n```text\nls\n```\n", "```console\nls\n```\n",
                                  "```sh\nls\n"])
def test_a_block_that_would_not_run_is_refused(page):
    with pytest.raises(AssertionError):
        parse_blocks(page)


def test_a_wrong_example_is_detected():
    examples = [("sql", "SELECT 1;\nSELECT * FROM missing;\n"), ("sh", "false\ntrue\n"), ("python", "assert False\n"),
                ("console", "$ echo 1\n2\n"), ("console", "$ echo 1; echo 2\n1\n"),
                ("console", "mysql> DELETE FROM orders WHERE id = 1;\nQuery OK, 2 rows affected\n"),
                ("console", "A> SELECT 1;\n(waits)\nA> (continues)\n")]
    with live.Cluster("--embedded") as cluster:
        reader = Reader(cluster)
        for language, text in examples:
            with pytest.raises(Mismatch):
                reader.run(Block(1, [], language, text))
        reader.close()


def test_the_chart_shows_the_figures_of_the_benchmark_page():
    chart = subprocess.check_output([sys.executable, ROOT / "bench/chart"], text=True)
    assert chart == (ROOT / "docs/benchmarks.svg").read_text(), "run bench/chart > docs/benchmarks.svg"
