#!/usr/bin/env python3
"""redis_libraries.py [SECONDS]: unmodified libraries that depend on scripts stay correct while storage daemons are killed.

Each library has several clients, which print a number for each operation. A counter, or a count under a lock, must print
each number once. A rate limiter gets ten requests of each visitor, and must admit five. No client may see an error.
SECONDS is ignored. The last line is "N passed, M failed".
"""
import collections
import contextlib
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import PROGRAMS, Cases, Cluster, expect, free_port, install_node_packages, wait_until  # noqa: E402

USER, PASSWORD = "app", "secret"
PYTHON, NODE = [sys.executable, f"{PROGRAMS}/redis/scripted.py"], ["node", f"{PROGRAMS}/redis/scripted.js"]
OPERATIONS_BETWEEN_KILLS = 30


def counts_each_once(numbers):
    expect(sorted(numbers) == list(range(1, len(numbers) + 1)), f"{len(numbers)} operations have counted to {max(numbers)}")


def admits_five(numbers):
    admitted = collections.Counter(numbers)
    wrong = {visitor: admitted[visitor] for visitor in range(max(numbers)) if admitted[visitor] != 5}
    expect(not wrong, f"these visitors were not admitted five times: {wrong}")


# The command, the number of its processes, and the check of their numbers.
LIBRARIES = {
    "django-redis": ([*PYTHON, "django-redis"], 1, counts_each_once),
    "redis-py's Lock": ([*PYTHON, "lock"], 2, counts_each_once),
    "redlock": ([*NODE, "redlock"], 1, counts_each_once),
    "PHP sessions": (["php", f"{PROGRAMS}/redis/session.php"], 4, counts_each_once),
    "limits": ([*PYTHON, "limits"], 1, admits_five),
    "rate-limiter-flexible": ([*NODE, "limiter"], 1, admits_five),
}


def run_library(cluster, port, command, process_count, check):
    output, stop = (pathlib.Path(cluster.directory, name) for name in ("output", "stop"))
    for path in output, stop:
        path.unlink(missing_ok=True)

    def await_progress():
        goal = output.read_text().count("\n") + OPERATIONS_BETWEEN_KILLS
        expect(wait_until(lambda: output.read_text().count("\n") >= goal, 60), f"no progress: {output.read_text()[-1000:]}")

    with contextlib.ExitStack() as stack:
        file = stack.enter_context(output.open("a"))
        clients = [subprocess.Popen([*command, str(port), USER, PASSWORD, stop], stdout=file, stderr=file) for _ in range(process_count)]
        for client in clients:
            stack.callback(client.kill)
        for node in "store1", "store2":
            await_progress()
            cluster.tool("kill", node)
            try:
                await_progress()
            finally:
                cluster.tool("start", node)
        await_progress()
        stop.touch()
        statuses = [client.wait(60) for client in clients]
    lines = output.read_text().splitlines()
    expect(not any(statuses) and all(map(str.isdigit, lines)), "\n".join(line for line in lines if not line.isdigit()))
    check(list(map(int, lines)))
    print(f"     {len(lines)} operations")


def main():
    cases, port = Cases(), free_port()
    install_node_packages("ioredis@6.2.0", "redlock@5.0.0-beta.2", "rate-limiter-flexible@5.0.5")
    with Cluster("--shards", "4", "--sql", "2", "--memory", "1G", "--redis-port", str(port)) as cluster:
        cluster.mysql(f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON redis.* TO {USER}")
        for name, library in LIBRARIES.items():
            cases.run(name, run_library, cluster, port, *library)
    cases.end()


if __name__ == "__main__":
    main()
