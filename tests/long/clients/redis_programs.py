#!/usr/bin/env python3
"""redis_programs.py [SECONDS]: unmodified Redis tools, client libraries and Feast work against a cluster.

The programs are in tests/live/programs. They log in as an account that has privileges only on the database of
the Redis keys. SECONDS is ignored. The last line is "N passed, M failed".

    FEAST_DIRECTORY=DIR   use this installation of Feast, instead of one that micromamba makes
    REDIS_PORT=PORT       check the programs themselves against a Redis server, which loses all its keys
"""
import contextlib
import csv
import os
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import PROGRAMS, Cases, Cluster, conda_installation, expect, free_port, install_node_packages, output_of  # noqa: E402

USER, PASSWORD = "app", "secret"
SOURCES = os.path.join(PROGRAMS, "redis")
FEAST_PACKAGES = ("feast=0.59.0", "redis-py=7.4.0", "pymysql=1.2.0", "cryptography")


class Server:
    def __init__(self, port, ca=None):
        self.port, self.ca = str(port), ca
        self.login = ("-p", self.port, "--user", USER, "-a", PASSWORD)

    def cli(self, *arguments, text=""):
        run = subprocess.run(["redis-cli", *self.login, "--no-auth-warning", *arguments], input=text, text=True, timeout=300,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        expect(run.returncode == 0, run.stdout)
        return run.stdout

    def run(self, *command, more=()):
        with tempfile.TemporaryDirectory(prefix="tessera-redis-") as directory:
            output_of([*command, self.port, USER, PASSWORD, *more], cwd=directory)


@contextlib.contextmanager
def start_server():
    if port := os.environ.get("REDIS_PORT"):
        output_of(["redis-cli", "-p", port, "ACL", "SETUSER", USER, "on", f">{PASSWORD}", "~*", "+@all"])
        yield Server(port)
        return
    port = free_port()
    with Cluster("--shards", "4", "--sql", "2", "--memory", "1G", "--redis-port", str(port)) as cluster:
        cluster.mysql(f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON redis.* TO {USER}")
        yield Server(port, f"{cluster.data}/tls/ca.pem")


def expect_equal(actual, expected):
    expect(actual == expected, f"expected {expected!r}, got {actual!r}")


def redis_cli(server):
    expect_equal(server.cli("--no-raw", text='SET a "x\\x00y"\nMULTI\nGET a\nINCR n\nEXEC\nHSET h f v\n'),
                 'OK\nOK\nQUEUED\nQUEUED\n1) "x\\x00y"\n2) (integer) 1\n(integer) 1\n')
    expect_equal(server.cli("-3", "--no-raw", "HGETALL", "h"), '1# "f" => "v"\n')
    inserts = "".join(f"SET key:{i} {i}\r\n" for i in range(20000))
    expect("errors: 0, replies: 20000" in server.cli("--pipe", text=inserts), "--pipe lost replies")
    expect_equal(set(server.cli("--scan", "--pattern", "key:1?").split()), {f"key:{i}" for i in range(10, 20)})
    expect("20002 strings" in server.cli("--bigkeys"), "--bigkeys missed keys")
    if server.ca:
        expect_equal(server.cli("--tls", "--cacert", server.ca, "GET", "key:7"), "7\n")


def redis_benchmark(server, *options):
    """All 50 connections increment one key and write one hash, unless the options spread the keys."""
    output = output_of(["redis-benchmark", *server.login, "-t", "ping,set,get,incr,hset,mset", "-n", "800", "--csv", *options])
    names = [row[0].split()[0] for row in csv.reader(output.splitlines())]
    expect_equal(names, ["test", "PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", "HSET", "MSET"])
    counters = server.cli("--scan", "--pattern", "counter:*").split()
    expect(sum(map(int, server.cli("MGET", *counters).split())) >= 800, "increments were lost")


def hiredis(server):
    with tempfile.TemporaryDirectory(prefix="tessera-hiredis-") as directory:
        output_of(["cc", f"{SOURCES}/client.c", "-o", f"{directory}/client", "-lhiredis"])
        server.run(f"{directory}/client")


def script(server, interpreter, name, *more):
    server.run(interpreter, f"{SOURCES}/{name}", more=more)


def node_script(server, *arguments):
    install_node_packages("ioredis@6.2.0", "redis@6.4.0")
    script(server, "node", *arguments)


def main():
    cases = Cases()
    programs = {
        "redis-cli": (redis_cli,),
        "redis-benchmark": (redis_benchmark,),
        "redis-benchmark with pipelines": (redis_benchmark, "-P", "16", "-r", "1000"),
        "hiredis": (hiredis,),
        "Debian's redis-py": (script, sys.executable, "client.py"),
        "redis-rb": (script, "ruby", "client.rb"),
        "ioredis": (node_script, "ioredis.js"),
        "node-redis with RESP 2": (node_script, "node_redis.js", "2"),
        "node-redis with RESP 3": (node_script, "node_redis.js", "3"),
    }
    if feast := conda_installation("FEAST_DIRECTORY", "feast", *FEAST_PACKAGES):
        programs["redis-py with RESP 3"] = (script, f"{feast}/bin/python", "client.py", "3")
        programs["Feast"] = (Server.run, f"{feast}/bin/python", f"{PROGRAMS}/feast_store.py", "redis")
    else:
        print("skipped Feast: install micromamba, or set FEAST_DIRECTORY to a directory that has bin/feast")
    with start_server() as server:
        for name, (function, *arguments) in programs.items():
            expect_equal(server.cli("FLUSHDB"), "OK\n")
            cases.run(name, function, server, *arguments)
    cases.end()


if __name__ == "__main__":
    main()
