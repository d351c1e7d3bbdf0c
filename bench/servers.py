"""Starts and stops the servers for the benchmarks. Each has a private data directory and listens on loopback only.

A server's `port` is for the MySQL protocol, and its `redis_port` for the Redis protocol. Either is 0 if it has none.
"""
import json
import os
import re
import socket
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
with open(os.path.join(ROOT, "base", "version.h"), encoding="utf8") as header:
    VERSION = re.search(r'TESSERA_VERSION "(.*)"', header.read())[1]


def say(text):
    print(text, file=sys.stderr, flush=True)


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


def wait_port(port, seconds, process=None):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        if process is not None and process.poll() is not None:
            raise RuntimeError(f"a server ended with {process.returncode} while it started")
        with socket.socket() as s:
            s.settimeout(0.2)
            if s.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.05)
    raise RuntimeError(f"nothing serves port {port} after {seconds} s")


def cpu_seconds(pids):
    """Maps {name: pid} to {name: CPU seconds of the process}, including threads that have exited."""
    # The expression builds the clock id that clock_getcpuclockid(3) returns on Linux.
    return {name: time.clock_gettime(~pid << 3 | 2) for name, pid in pids.items()}


def cpu_since(pids, before):
    return {name: now - before[name] for name, now in cpu_seconds(pids).items()}


def execute(server, sql):
    subprocess.run(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{server.port}", "-uroot", "-e", sql], check=True)


class Processes:
    """A server of another project, which consists of child processes."""

    def __init__(self, name, directory):
        self.name, self.directory = name, directory
        self.processes, self.port, self.redis_port = [], 0, 0

    def spawn(self, command, port):
        with open(os.path.join(self.directory, f"{self.name}{len(self.processes)}.log"), "wb") as log:
            # Linux divides CPU time among process sessions first (autogroup scheduling). Each Tessera
            # daemon has its own session, so a fair comparison gives each of these processes one too.
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True))
        wait_port(port, 90, self.processes[-1])

    def pids(self):
        return {f"node{i + 1}": process.pid for i, process in enumerate(self.processes)}

    def stop(self):
        """The data is not needed again, so the processes need no time to flush it."""
        for process in self.processes:
            process.kill()
            process.wait()


class Redis(Processes):
    """One redis-server, which flushes its log before it acknowledges a write."""

    def start(self):
        self.redis_port = free_port()
        # A rewrite of the log would run in a child process, whose CPU time is not counted.
        self.spawn(["redis-server", "--port", str(self.redis_port), "--bind", "127.0.0.1", "--dir", self.directory,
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
        command = [self.program, "--no-defaults", f"--datadir={data}", *(["--user=root"] if os.geteuid() == 0 else [])]
        if not os.path.exists(data):
            subprocess.run([*command, "--initialize-insecure"], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        # The log writer threads spin, which costs a small machine more than they save.
        self.spawn([*command, f"--port={self.port}", "--bind-address=127.0.0.1", f"--socket={data}/s", "--mysqlx=0",
                    "--performance-schema=0", "--innodb-buffer-pool-size=1G", "--innodb-redo-log-capacity=512M",
                    "--innodb-log-writer-threads=0", *self.options], self.port)
        return self

    def shut_down(self):
        self.processes[0].terminate()
        self.processes[0].wait()

    def start_again(self):
        self.spawn(self.processes.pop().args, self.port)


class MariaDB(Processes):
    """One mariadbd, or `nodes` of them as a Galera cluster. Clients connect to the first node."""

    def __init__(self, name, directory, flush, nodes=1, options=()):
        super().__init__(name, directory)
        self.flush, self.nodes, self.options = flush, nodes, options

    def start(self):
        ports = [free_port() for _ in range(self.nodes)]
        group = [free_port() for _ in range(self.nodes)]
        state = [free_port() for _ in range(self.nodes)]
        for i in range(self.nodes):
            data = os.path.join(self.directory, f"{self.name}{i}")
            if i == 0:
                subprocess.run(["mariadb-install-db", "--no-defaults", f"--datadir={data}", "--user=root",
                                "--auth-root-authentication-method=normal", "--skip-test-db"],
                               check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            else:
                os.makedirs(data, exist_ok=True)
            if os.geteuid() == 0:  # Galera's state transfer runs rsync, which drops root privileges.
                subprocess.run(["chown", "-R", "mysql", data], check=True)
            command = ["mariadbd", "--no-defaults", "--user=" + ("mysql" if os.geteuid() == 0 else os.environ["USER"]), f"--datadir={data}", f"--port={ports[i]}",
                       "--bind-address=127.0.0.1", f"--socket={data}/s", f"--pid-file={data}/pid",
                       f"--innodb-flush-log-at-trx-commit={self.flush}", "--innodb-buffer-pool-size=1G",
                       "--max-connections=500", "--innodb-log-file-size=512M", "--max-prepared-stmt-count=1000000"]
            if self.nodes > 1:
                members = ",".join(f"127.0.0.1:{p}" for p in group)
                command += ["--wsrep-on=ON", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
                            "--wsrep-cluster-name=bench", "--binlog-format=ROW", "--innodb-autoinc-lock-mode=2",
                            f"--wsrep-cluster-address=gcomm://{members if i else ''}",
                            f"--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:{group[i]};"
                            f"ist.recv_addr=127.0.0.1:{free_port()}",
                            "--wsrep-node-address=127.0.0.1", f"--wsrep-sst-receive-address=127.0.0.1:{state[i]}",
                            "--wsrep-sst-method=rsync"]
            self.spawn([*command, *self.options], ports[i])
        self.port = ports[0]
        return self


class Tessera:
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
