"""Runs tpch in DuckDB's shell, which `tessera bench` cannot reach because it has no MySQL protocol.

DuckDB gets a copy of Tessera's rows, and must give the same answers.
"""
import math
import pathlib
import re
import statistics
import subprocess
import time

from compare_cases import QUERIES
from servers import ROOT, Failure, Processes

END = "end of the answer"


def read_queries():
    source = pathlib.Path(ROOT, "bench/workloads/tpch_queries.c").read_text()
    texts = ["".join(re.findall(r'"(.*)"', entry)) for entry in re.split(r"/\* \d+: ", source)[1:]]
    return dict(zip(QUERIES, texts, strict=True))


def values_agree(one, other):
    """The tolerances are those of workloads/tpch.c."""
    try:
        return math.isclose(float(one), float(other), rel_tol=1e-11, abs_tol=1e-4)
    except ValueError:
        return one == other


class DuckDB(Processes):
    def __init__(self, name, directory, program):
        super().__init__(name, directory)
        self.program, self.queries, self.source = program, read_queries(), None

    def start(self):
        self.processes.append(subprocess.Popen(
            [self.program, "-init", "/dev/null", "-batch", "-bail", "-list", "-noheader", "-separator", "\t", "-nullvalue", "NULL",
             pathlib.Path(self.directory, "tpch.duckdb")],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True))

    def query(self, sql):
        shell, lines = self.processes[0], []
        print(f"{sql};\n.print {END}", file=shell.stdin, flush=True)
        for line in shell.stdout:
            if line == END + "\n":
                return "".join(lines)
            lines.append(line)
        raise Failure(f"DuckDB has ended in: {sql}")

    def query_source(self, sql):
        return subprocess.check_output(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{self.source.port}", "-uroot", "--batch",
                                        "--skip-column-names", "--quick", "tpch", "-e", sql], text=True)

    def copy(self, source):
        """Loads the tables of another server, and returns DuckDB's name and version."""
        self.source, rows = source, pathlib.Path(self.directory, "rows.tsv")
        for table in ("region", "nation", "supplier", "customer", "part", "stock", "orders", "line"):
            columns = [" ".join(line.split("\t")[:2]) for line in self.query_source(f"DESCRIBE {table}").splitlines()]
            rows.write_text(self.query_source(f"SELECT * FROM {table}"))
            self.query(f"CREATE TABLE {table} ({', '.join(columns)}); COPY {table} FROM '{rows}' (DELIMITER '\t', HEADER false)")
        self.query("CHECKPOINT")  # It compresses the columns, as in any database that DuckDB has stored.
        return "DuckDB " + self.query("SELECT version()").strip("v\n")

    def run(self, seconds):
        """Runs all queries in turn until the time is over, and reports as `tessera bench` does."""
        times, began = {name: [] for name in QUERIES}, time.monotonic()
        while not times["q1"] or time.monotonic() < began + seconds:
            for name, sql in self.queries.items():
                sent = time.monotonic()
                self.query(sql)
                times[name].append((time.monotonic() - sent) * 1000)
        return {"seconds": time.monotonic() - began, "operations": sum(map(len, times.values())),
                "latency_ms": {name: {"p50": statistics.median(each)} for name, each in times.items()}}

    def check(self):
        for name, sql in self.queries.items():
            own, other = (re.split("[\t\n]", answer) for answer in (self.query(sql), self.query_source(sql)))
            if len(own) != len(other) or not all(map(values_agree, own, other)):
                raise Failure(f"{name} has another answer than on {self.source.name}")
