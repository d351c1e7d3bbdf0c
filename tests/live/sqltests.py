#!/usr/bin/python3
"""Runs files of the SQL suite (tests/sql) against any server, or records a server's answers.

Each file runs twice, with the text protocol and with prepared statements. programs/sqltest.c
describes the file format. Without --port or --mariadb, the files run on a new embedded server, or
on a replicated cluster if SERVERS=pool is set. ./runtests runs the same files through
sql/test_suite.py.
"""
import argparse
import contextlib
import glob
import os
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import EMBEDDED, PROGRAMS, REPLICATED, ROOT, Cluster, cpu_seconds, mariadb, output_of  # noqa: E402

SUITE = os.path.join(ROOT, "tests", "sql")
FILES = sorted(glob.glob(os.path.join(SUITE, "*", "*.test")))
LAYOUT = REPLICATED if os.environ.get("SERVERS") == "pool" else EMBEDDED
# The expected plans are those of one shard, and short runs of ids spread the small tables over all shards.
SHARDED_SETTINGS = "SET GLOBAL tessera_explain_shards = OFF, GLOBAL tessera_shard_run_length = 2"
PROTOCOLS = ("text", "prepared")


class Runner:
    """Compiles programs/sqltest.c into `directory` and runs it. `cluster` is None for a server that is not ours."""

    def __init__(self, directory, port, cluster=None):
        self.program, self.port, self.cluster = os.path.join(directory, "sqltest"), port, cluster
        flags = output_of(["mariadb_config", "--cflags", "--libs"]).split()
        output_of(["cc", "-O1", "-o", self.program, os.path.join(PROGRAMS, "sqltest.c"), *flags])

    def start(self, path, mode, source=None):
        database = "t_" + os.path.splitext(os.path.basename(path))[0]
        return subprocess.Popen([self.program, str(self.port), database, source or path, mode],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")

    def output(self, path, mode):
        """Returns what sqltest prints. A comment "# cpu-limit: SECONDS" in the file bounds the processor time of
        the daemons. It catches quadratic algorithms, and unlike a timeout it does not depend on other load."""
        with open(path, errors="replace") as file:
            limit = re.search(r"^# cpu-limit: (\d+)", file.read(), re.MULTILINE)
        pids = [self.cluster.pid(node) for node in self.cluster.nodes()] if limit and self.cluster else []
        before = sum(map(cpu_seconds, pids))
        with self.start(path, mode) as process:
            for _ in range(1800):
                with contextlib.suppress(subprocess.TimeoutExpired):
                    return process.communicate(timeout=0.5)[0]
                if pids and sum(map(cpu_seconds, pids)) - before > int(limit[1]):
                    process.kill()
                    return f"FAIL {path} ({mode}): the server used more than {limit[1]} seconds of processor time\n"
            process.kill()
        return f"FAIL {path} ({mode}): no answer for 15 minutes\n"

    def run(self, path):
        """Runs the file in both protocols. Returns the numbers of passed and failed checks, and the failures' text."""
        passed, failed, failures = 0, 0, ""
        for mode in PROTOCOLS:
            output = self.output(path, mode)
            counts = re.search(r"(\d+) passed, (\d+) failed\s*$", output)
            passed += int(counts[1]) if counts else 0
            failed += int(counts[2]) if counts else 1
            if not counts or counts[2] != "0":
                failures += output or f"FAIL {path} ({mode}): sqltest printed nothing\n"
        self.drop_tables(path)
        return passed, failed, failures

    def drop_tables(self, path):
        """Running an empty file recreates the database. Some files query the sizes of all tables on the server."""
        self.start(path, "text", os.devnull).communicate()


@contextlib.contextmanager
def server_of(options):
    """Yields the port, and the cluster if this program has started one."""
    if options.port:
        yield options.port, None
    elif options.mariadb:
        with mariadb() as port:
            yield port, None
    else:
        with Cluster(*LAYOUT) as cluster:
            if LAYOUT != EMBEDDED:
                cluster.mysql(SHARDED_SETTINGS)
            yield cluster.port, cluster


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mariadb", action="store_true", help="run on a private MariaDB")
    parser.add_argument("--port", type=int, help="run on the server at this local port, as root")
    parser.add_argument("--record", action="store_true", help="print each file with the answers that the server gave")
    parser.add_argument("files", nargs="*", help="default: the whole suite")
    options = parser.parse_args()
    passed = failed = 0
    with tempfile.TemporaryDirectory() as directory, server_of(options) as (port, cluster):
        runner = Runner(directory, port, cluster)
        for path in options.files or FILES:
            if options.record:
                print(runner.output(path, "record"), end="")
                runner.drop_tables(path)
                continue
            more_passed, more_failed, failures = runner.run(path)
            passed, failed = passed + more_passed, failed + more_failed
            print(failures, end="", flush=True)
    if not options.record:
        print(f"{passed} passed, {failed} failed")
        sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
