"""Starts and stops the servers for the benchmarks. Each has a private data directory and listens on loopback only.

A server's `port` is for the MySQL protocol, and its `redis_port` for the Redis protocol. Either is 0 if it has none.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
with open(os.path.join(ROOT, "base", "version.h"), encoding="utf8") as header:
    VERSION = re.search(r'TESSERA_VERSION "(.*)"', header.read())[1]
AS_ROOT = ["--user=root"] if os.geteuid() == 0 else []


class Failure(RuntimeError):
    """A server has not done what a measurement needs, so it gets no figure."""


def say(text):
    print(text, file=sys.stderr, flush=True)


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(max(len(items), 1)) as pool:
        return list(pool.map(function, items))


def wait_for(what, condition, seconds=120, pause=0.1):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise Failure(f"waited {seconds} s for {what}")
        time.sleep(pause)


given_ports = set()


def free_port():
    """Never returns a port twice, because its server may not listen yet."""
    for _ in range(100):
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            if (port := s.getsockname()[1]) not in given_ports:
                given_ports.add(port)
                return port
    raise Failure("no port is free")


def wait_port(port, seconds, process=None):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if process is not None and process.poll() is not None:
            raise Failure(f"a server ended with {process.returncode} while it started")
        with socket.socket() as s:
            s.settimeout(0.2)
            if s.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.05)
    raise Failure(f"nothing serves port {port} after {seconds} s")


def cpu_seconds(pids):
    """Maps {name: pid} to {name: CPU seconds of the process}, including threads that have exited."""
    # The expression builds the clock id that clock_getcpuclockid(3) returns on Linux.
    return {name: time.clock_gettime(~pid << 3 | 2) for name, pid in pids.items()}


def cpu_since(pids, before):
    return {name: now - before[name] for name, now in cpu_seconds(pids).items()}


def execute(server, sql):
    subprocess.run(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{server.port}", "-uroot", "-e", sql], check=True)


templates, templates_lock = {}, threading.Lock()


def create_data(data, command):
    """Fills a data directory as `command` does. The command takes seconds, so it runs once, and its result is copied."""
    with templates_lock:
        if command[0] not in templates:
            template = tempfile.TemporaryDirectory(prefix="tessera-template-")
            subprocess.run([*command, f"--datadir={template.name}"], check=True, capture_output=True)
            templates[command[0]] = template
    # auto.cnf holds MySQL's server_uuid, which must differ between the members of a cluster.
    shutil.copytree(templates[command[0]].name, data, ignore=shutil.ignore_patterns("auto.cnf"))


class Server:
    """The defaults suit a single server on loopback."""

    def network(self):
        """Returns a context in which 127.0.0.1 reaches the server."""
        return contextlib.nullcontext()

    def catch_up(self):
        """Waits until the replicas have applied all acknowledged commits."""

    def is_whole(self):
        """Returns whether commits still wait for all the replicas that they should."""
        return True

    def compare_replicas(self, database):
        """Raises Failure if the replicas have different rows."""


class Processes(Server):
    """A server of another project, which consists of child processes."""

    def __init__(self, name, directory):
        self.name, self.directory = name, directory
        self.processes, self.port, self.redis_port = [], 0, 0
        self.log = pathlib.Path(directory, f"{name}.log")

    def spawn(self, command, port):
        with self.log.open("ab") as log:
            # Linux divides CPU time among process sessions first (autogroup scheduling). Each Tessera
            # daemon has its own session, so a fair comparison gives each of these processes one too.
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True))
        try:
            wait_port(port, 90, self.processes[-1])
        except Failure as failure:
            raise Failure(f"{failure}:\n{self.log.read_text(errors='replace')[-3000:]}") from None

    def pids(self):
        return {f"node{i + 1}": process.pid for i, process in enumerate(self.processes)}

    def stop(self):
        """The data is not needed again, so the processes need no time to flush it."""
        for process in self.processes:
            process.kill()
            process.wait()


class Redis(Processes):
    """One redis-server, which flushes its log before it acknowledges a write. `program` may be Valkey's."""

    def __init__(self, name, directory, program="redis-server"):
        super().__init__(name, directory)
        self.program = program

    def start(self):
        self.redis_port = free_port()
        # A rewrite of the log would run in a child process, whose CPU time is not counted.
        self.spawn([self.program, "--port", str(self.redis_port), "--bind", "127.0.0.1", "--dir", self.directory,
                    "--save", "", "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"],
                   self.redis_port)
        return self


class MySQL(Processes):
    """One mysqld of an installation. It has its default durability, but no Performance Schema."""

    def __init__(self, name, directory, installation, options=()):
        super().__init__(name, directory)
        self.options = options
        self.program = os.path.join(installation, "bin", "mysqld")

    def start(self):
        data, self.port = os.path.join(self.directory, self.name), free_port()
        command = [self.program, "--no-defaults", *AS_ROOT]
        if not os.path.exists(data):
            create_data(data, [*command, "--initialize-insecure", "--innodb-redo-log-capacity=8M"])
        # The log writer threads spin, which costs a small machine more than they save.
        self.spawn([*command, f"--datadir={data}", f"--port={self.port}", "--bind-address=127.0.0.1", f"--socket={data}/s",
                    "--mysqlx=0", "--performance-schema=0", "--innodb-buffer-pool-size=1G", "--innodb-redo-log-capacity=512M",
                    "--innodb-log-writer-threads=0", *self.options], self.port)
        return self

    def shut_down(self):
        self.processes[0].terminate()
        self.processes[0].wait()

    def start_again(self):
        self.spawn(self.processes.pop().args, self.port)


class MariaDB(Processes):
    """One mariadbd, with `flush` as its innodb_flush_log_at_trx_commit."""

    def __init__(self, name, directory, flush, options=()):
        super().__init__(name, directory)
        self.flush, self.options = flush, options

    def start(self):
        data, self.port = os.path.join(self.directory, self.name), free_port()
        create_data(data, ["mariadb-install-db", "--no-defaults", *AS_ROOT, "--auth-root-authentication-method=normal",
                           "--skip-test-db", "--innodb-log-file-size=8M"])
        user = []
        if AS_ROOT:  # Galera's state transfer runs rsync, which drops root privileges.
            subprocess.run(["chown", "-R", "mysql", data], check=True)
            user = ["--user=mysql"]
        self.spawn(["mariadbd", "--no-defaults", *user, f"--datadir={data}", f"--port={self.port}", "--bind-address=127.0.0.1",
                    f"--socket={data}/s", f"--pid-file={data}/pid", f"--innodb-flush-log-at-trx-commit={self.flush}",
                    "--innodb-buffer-pool-size=1G", "--max-connections=500", "--innodb-log-file-size=512M",
                    "--max-prepared-stmt-count=1000000", *self.options], self.port)
        return self


class Tessera(Server):
    """A Tessera cluster, started by `tessera up` with the given options."""

    def __init__(self, name, directory, build, options, redis_port=0):
        self.name, self.directory, self.build = name, directory, build
        self.options = [*options, *(["--redis-port", str(redis_port)] if redis_port else [])]
        self.data = os.path.join(directory, name)
        self.port, self.redis_port = 0, redis_port

    def tool(self, *arguments, **options):
        return subprocess.run([os.path.join(self.build, "bin", "tessera"), *arguments, "--data", self.data],
                              **{"check": True, **options})

    def start(self):
        self.tool("up", "--port", "0", "--background", *self.options, stdout=subprocess.DEVNULL)
        self.port = int(self.status()["clients"].rsplit(":", 1)[1])
        wait_port(self.port, 30)
        return self

    def status(self):
        # The exit status only tells the cluster's health, which the document tells too.
        return json.loads(self.tool("status", "--json", check=False, stdout=subprocess.PIPE).stdout)

    def is_whole(self):
        return self.status()["health"] == "healthy"

    def pids(self):
        return {node["name"]: int(node["pid"]) for node in self.status()["nodes"] if node.get("pid")}

    def stop(self):
        subprocess.run([os.path.join(self.build, "bin", "tessera"), "down", "--data", self.data],
                       stdout=subprocess.DEVNULL, check=False)


class Canned(Tessera):
    """A proxy that replays cached results (bench_canned.c), which it gets from an embedded Tessera server."""

    def __init__(self, name, directory, build):
        super().__init__(name, directory, build, ["--embedded"])
        self.process = None

    def start(self):
        behind = super().start().port
        self.port = free_port()
        self.process = subprocess.Popen([os.path.join(self.build, "bin", "bench_canned"), f"127.0.0.1:{self.port}",
                                         f"127.0.0.1:{behind}"], start_new_session=True)
        wait_port(self.port, 30, self.process)
        return self

    def pids(self):
        return {"canned": self.process.pid}

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        super().stop()
