"""What the live tests share: a cluster of one's own in a temporary directory, and cases that are counted.

BUILD names the build directory (default: build). Everything listens on loopback; what a test started it ends.
"""
import contextlib
import glob
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
BUILD = os.path.join(ROOT, os.environ.get("BUILD", "build"))
PROGRAMS = os.path.join(ROOT, "tests", "live", "programs")


def is_free(port):
    with socket.socket() as s:
        try:
            s.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_port(count=16):
    """Nobody listens on it and on those behind it, which a cluster's daemons take. Not one that the system would give to
    some client meanwhile."""
    while True:
        port = random.randrange(10000, 32000)
        if all(is_free(port + i) for i in range(count)):
            return port


class Cluster:
    """`with Cluster("--storage", "2") as c:` runs it; c.port is the first SQL daemon's. Without --sql there is one, however many
    the machine would have; without --shards each storage daemon leads one, as on a machine with many cores."""

    def __init__(self, *options):
        if "--embedded" not in options:
            replicas = options[options.index("--replicas") + 1] if "--replicas" in options else "2"
            options = ("--storage", "2", "--sql", "1", "--shards", replicas, *options)
        self.options, self.directory, self.port = options, tempfile.mkdtemp(prefix="tessera-live-"), free_port()
        self.data = os.path.join(self.directory, "data")

    def tool(self, *arguments, check=True, timeout=60):
        command = [os.path.join(BUILD, "server", "tessera"), *arguments, "--data", self.data]
        return subprocess.run(command, check=check, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=timeout, stdin=subprocess.DEVNULL).stdout

    def up(self):
        self.tool("up", "--background", *(() if os.path.exists(self.data) else ("--port", str(self.port))),
                  *(() if os.path.exists(self.data) else self.options))

    def status(self):
        status = json.loads(self.tool("status", "--json"))
        return status["nodes"] if isinstance(status, dict) else status

    def sql_ports(self):
        return [int(node["address"].rsplit(":", 1)[1]) for node in self.status() if node["name"].startswith("sql")]

    def pid(self, node):
        return int(self.tool("pid", node).strip())

    def restart(self):
        """Whatever state the daemons are in: ended, deaf, or well."""
        for node in self.nodes():
            with contextlib.suppress(subprocess.CalledProcessError, ValueError, ProcessLookupError):
                os.kill(self.pid(node), signal.SIGKILL)
        self.up()

    def nodes(self):
        return sorted(os.path.basename(os.path.dirname(path)) for path in glob.glob(f"{self.data}/*/pid"))

    def __enter__(self):
        try:
            self.up()
        except subprocess.CalledProcessError as error:
            self.__exit__()
            raise RuntimeError(f"tessera up failed:\n{error.stdout}") from None
        return self

    def __exit__(self, *_):
        self.tool("down", check=False)
        shutil.rmtree(self.directory, ignore_errors=True)

    def mysql(self, sql, *options, check=True):
        command = ["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{self.port}", "-uroot", "--batch", *options]
        run = subprocess.run(command, input=sql, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
        if check and run.returncode != 0:
            raise AssertionError(f"mysql: {run.stdout}")
        return run.stdout


class Cases:
    """Counts what passed and failed; the last line is the one that runtests reads."""

    def __init__(self):
        self.passed = self.failed = 0

    def run(self, name, function, *arguments):
        start = time.monotonic()
        try:
            function(*arguments)
        except (Exception, AssertionError) as error:  # a failing case must not hide the others
            self.failed += 1
            text = str(error).strip() or repr(error)
            print(f"FAIL {name}: {re.sub(chr(10), chr(10) + '     ', text)[:2000]}", flush=True)
            return
        self.passed += 1
        print(f"ok   {name} ({time.monotonic() - start:.1f} s)", flush=True)

    def fact(self, text, holds, detail=""):
        """A case that is one condition; silent when it holds."""
        if holds:
            self.passed += 1
        else:
            self.failed += 1
            print("FAILED", text, detail, flush=True)

    def end(self):
        print(f"{self.passed} passed, {self.failed} failed")
        sys.exit(1 if self.failed else 0)


def output_of(command, timeout=120, **options):
    run = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout,
                         stdin=subprocess.DEVNULL, **options)
    if run.returncode != 0:
        raise AssertionError(f"{command[0]} ended with {run.returncode}:\n{run.stdout}")
    return run.stdout


NODE_PACKAGES = ("mysql2@3.27.0", "mariadb@3.4.0", "sequelize@6.37.8", "typeorm@1.1.4", "knex@3.3.0", "reflect-metadata@0.2.2")


def node_program(name, *arguments):
    """What programs/NAME says. All packages are installed at once: npm takes away what it is not told."""
    live = os.path.dirname(PROGRAMS)
    if not all(os.path.isdir(os.path.join(live, "node_modules", package.split("@")[0])) for package in NODE_PACKAGES):
        output_of(["npm", "install", "--no-save", "--no-package-lock", "--no-audit", "--no-fund", *NODE_PACKAGES], cwd=live,
                  timeout=400)
    return output_of(["node", os.path.join(PROGRAMS, name), *arguments])


def tmp_table_size(number):
    """The statement that gives every third case of a net so little memory that whatever keeps rows writes files."""
    return f"SET tmp_table_size = {1024 if number % 3 == 2 else 'DEFAULT'}"


def wait_until(condition, seconds=30):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if condition():
            return True
        time.sleep(0.1)
    return False


def expect(condition, text):
    if not condition:
        raise AssertionError(text)


MODES = ("ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,"
         "NO_ENGINE_SUBSTITUTION")


@contextlib.contextmanager
def mariadb():
    """A private MariaDB with MySQL's sql_mode; yields its port."""
    directory, port = tempfile.mkdtemp(prefix="tessera-mariadb-"), free_port()
    data = os.path.join(directory, "data")
    output_of(["mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", f"--datadir={data}"])
    server = subprocess.Popen(["mariadbd", "--no-defaults", f"--datadir={data}", f"--port={port}", "--bind-address=127.0.0.1",
                               f"--socket={directory}/socket", f"--sql-mode={MODES}", "--character-set-server=utf8mb4",
                               *(["--user=root"] if os.getuid() == 0 else [])],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
    try:
        for _ in range(150):
            if subprocess.run(["mariadb-admin", "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", "ping"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0:
                break
            time.sleep(0.2)
        yield port
    finally:
        server.kill()
        server.wait()
        shutil.rmtree(directory, ignore_errors=True)
