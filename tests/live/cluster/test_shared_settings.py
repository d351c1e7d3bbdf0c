#!/usr/bin/python3
"""persist.py: what is set for the cluster and who may do what is the same at two SQL daemons at once, and after one's death."""
import os
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

PATIENCE = 30


def ask(port, sql, user="root"):
    command = ["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{port}", f"-u{user}", "-N", "--batch"]
    return subprocess.run(command, input=sql, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout.strip()


def ports(c):
    nodes = {node["name"]: int(node["address"].rsplit(":", 1)[1]) for node in c.status() if node["name"].startswith("sql")}
    return [nodes[name] for name in sorted(nodes)]


def same(port, sql, wanted, user="root"):
    got = ask(port, sql, user)
    expect(got == wanted, f"{sql}: {got!r}, not {wanted!r}")


def is_everywhere(c):
    first, second = ports(c)
    for n in range(5):
        same(first, f"SET PERSIST long_query_time = {n + 1}", "")
        same(second, "SELECT @@long_query_time", f"{n + 1}.000000")


def outlives_a_daemon(c):
    """With what was persisted for the next start alone."""
    first, second = ports(c)
    same(second, "SET PERSIST_ONLY wait_timeout = 1234; SET GLOBAL long_query_time = 77; SELECT @@GLOBAL.wait_timeout", "28800")
    os.kill(c.pid("sql2"), signal.SIGKILL)
    end = time.monotonic() + PATIENCE
    while ask(second, "SELECT @@GLOBAL.wait_timeout, @@GLOBAL.long_query_time") != "1234\t5.000000":
        expect(time.monotonic() < end, "the new daemon has other values")
        time.sleep(0.1)
    same(first, "SELECT @@GLOBAL.wait_timeout", "28800")


def roles_are_everywhere(c):
    """Each change at one daemon counts for the next statement at the other, also in a session that goes on."""
    first, second = ports(c)
    same(first, "CREATE DATABASE d; CREATE TABLE d.t (a INT); CREATE ROLE r; CREATE USER ann; GRANT SELECT ON d.* TO r", "")
    for _ in range(5):
        same(first, "GRANT r TO ann; SET DEFAULT ROLE r TO ann", "")
        same(second, "SELECT CURRENT_ROLE(), COUNT(*) FROM d.t", "`r`@`%`\t0", "ann")
        same(first, "REVOKE r FROM ann", "")
        expect("1142" in ask(second, "SELECT COUNT(*) FROM d.t", "ann"), "a role that was revoked is in force")


def grants_of_two(c):
    """An account is one object: who changes it at the same time must not undo the other's change."""
    first, second = ports(c)
    same(first, "CREATE USER bob; " + "".join(f"CREATE TABLE d.a{n} (a INT); CREATE TABLE d.b{n} (a INT);" for n in range(20)), "")
    grants = [subprocess.Popen(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", "-e",
                                "".join(f"GRANT SELECT ON d.{name}{n} TO bob;" for n in range(20))])
              for port, name in ((first, "a"), (second, "b"))]
    expect([grant.wait(60) for grant in grants] == [0, 0], "a GRANT failed")
    same(first, "SELECT COUNT(*) FROM mysql.tables_priv WHERE user = 'bob'", "40")


def main():
    cases = Cases()
    with Cluster("--sql", "2") as c:
        cases.run("SET PERSIST is in force at both daemons", is_everywhere, c)
        cases.run("and in one that starts later", outlives_a_daemon, c)
        cases.run("roles are the same at both daemons", roles_are_everywhere, c)
        cases.run("GRANTs at both daemons at once all count", grants_of_two, c)
    cases.end()


if __name__ == "__main__":
    main()
