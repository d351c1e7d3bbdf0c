"""One server of bench/costs, with a client for each of its interfaces and a meter of its CPU time."""
import base64
import contextlib
import functools
import http.client
import json
import os
import resource
import subprocess
import time
from collections.abc import Iterator, Sequence
from typing import Any

import pymysql
import redis

import libtessera
from raw_client import RawClient
from servers import Failure, MariaDB, MySQL, Redis, Tessera, cpu_seconds

DATABASE = "work"
USER, PASSWORD = "app", "secret"
QUIET_SECONDS = 0.15
IDLE_LOAD_MAX = 0.05


class Target(contextlib.ExitStack):
    """The clients are opened at their first use. Closing the target closes them, and leaves the server running."""

    def __init__(self, server: Tessera | MySQL | MariaDB | Redis, http_port: int = 0) -> None:
        super().__init__()
        self.server, self.http_port = server, http_port
        self.pids: dict[str, int] = server.pids()
        self.clients: dict[str, Any] = {}
        self.tool_seconds = 0.0  # The CPU time of the tools that did a part of the work.
        self.idle_load = 0.0  # The share of a processor that the server uses without work.
        self.callback(self.clients.clear)

    # ---- clients ----

    def connect(self, **options: object) -> Any:
        return pymysql.connect(**{"host": "127.0.0.1", "port": self.server.port, "user": "root", "database": DATABASE, "autocommit": True,
                                  "local_infile": True, "read_timeout": 600, "max_allowed_packet": 1 << 28, **options})

    def client(self, name: str, open_client: functools.partial[Any]) -> Any:
        if name not in self.clients:
            self.clients[name] = self.enter_context(contextlib.closing(open_client()))
        return self.clients[name]

    def sql(self, text: str, parameters: Sequence[object] | None = None) -> list[tuple[object, ...]]:
        with self.client("text", functools.partial(self.connect)).cursor() as cursor:
            cursor.execute(text, parameters)
            return list(cursor.fetchall())

    def binary(self) -> RawClient:
        return self.client("binary", functools.partial(RawClient, self.server.port))

    def redis(self) -> Any:
        return self.client("redis", functools.partial(redis.Redis, port=self.server.redis_port, single_connection_client=True))

    def library(self) -> libtessera.Connection:
        if "library" not in self.clients:
            self.clients["library"] = self.enter_context(libtessera.Connection(f"127.0.0.1:{self.server.port}", database=DATABASE))
        return self.clients["library"]

    def post(self, path: str, body: object) -> object:
        connection = self.client("http", functools.partial(http.client.HTTPConnection, "127.0.0.1", self.http_port))
        login = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        connection.request("POST", f"/0.1.0/{path}", json.dumps(body), {"Authorization": f"Basic {login}", "Content-Type": "application/json"})
        response = connection.getresponse()
        answer = response.read()
        if response.status != 200:
            raise Failure(f"{path}: {response.status} {answer[:200]!r}")
        return json.loads(answer)

    def run_tool(self, command: Sequence[str]) -> None:
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        run = subprocess.run(command, capture_output=True, text=True, errors="replace", stdin=subprocess.DEVNULL, check=False)
        self.tool_seconds += sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
        if run.returncode != 0:
            raise Failure(f"{os.path.basename(command[0])} ended with {run.returncode}: {(run.stderr or run.stdout)[-300:]}")

    def reset(self) -> None:
        """Gives the next case new sessions, an empty database and an empty keyspace."""
        self.close()
        self.callback(self.clients.clear)
        if self.server.port:
            with contextlib.closing(self.connect(database=None)) as connection:
                connection.query(f"DROP DATABASE IF EXISTS {DATABASE}")
                connection.query(f"CREATE DATABASE {DATABASE}")
        if self.server.redis_port:
            self.redis().flushdb()

    # ---- CPU time ----

    def used_seconds(self) -> float:
        return sum(cpu_seconds(self.pids).values()) + self.tool_seconds

    def load(self, seconds: float) -> float:
        """Returns the share of a processor that the server uses in the next seconds."""
        before = self.used_seconds()
        time.sleep(seconds)
        return (self.used_seconds() - before) / seconds

    def measure_idle_load(self) -> None:
        """A new server works in the background for a while, for example to allocate its log."""
        loads: list[float] = []
        while len(loads) < 4 or max(loads[-4:]) > IDLE_LOAD_MAX:
            if len(loads) == 240:
                raise Failure(f"{self.server.name} does not become idle")
            loads.append(self.load(0.5))
        self.idle_load = min(loads[-4:])

    def settle(self) -> None:
        """Waits until the work in the background has ended, but at most for ten seconds."""
        end = time.monotonic() + 10
        while self.load(QUIET_SECONDS) > 2 * self.idle_load + 0.01 and time.monotonic() < end:
            pass

    @contextlib.contextmanager
    def metered(self, costs: list[float]) -> Iterator[None]:
        """Appends the CPU seconds of the block and of what the server does afterwards, less those that it would use if it were idle."""
        self.settle()
        start, before = time.monotonic(), self.used_seconds()
        yield
        self.settle()
        costs.append(self.used_seconds() - before - self.idle_load * (time.monotonic() - start))
