#!/usr/bin/python3
"""events.py: events on a pool with two SQL daemons: each runs once, and they go on when the daemon that ran them dies."""
import glob
import os
import signal
import subprocess
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

SECONDS = 5  # a repeated event is watched for so long
PATIENCE = 30


def ports(c):
    nodes = {node["name"]: int(node["address"].rsplit(":", 1)[1]) for node in c.status() if node["name"].startswith("sql")}
    return [nodes[name] for name in sorted(nodes)]


def ask(port, sql):
    connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="e", autocommit=True, read_timeout=40)
    with connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def await_that(port, sql, wanted, seconds=PATIENCE):
    end = time.monotonic() + seconds
    while (rows := ask(port, sql)) != wanted:
        expect(time.monotonic() < end, f"{sql}: {rows} after {seconds} s")
        time.sleep(0.1)


def log_of(c):
    return "".join(open(path, errors="replace").read() for path in glob.glob(f"{c.data}/sql*/log"))


def await_log(c, text):
    end = time.monotonic() + PATIENCE
    while text not in log_of(c):
        expect(time.monotonic() < end, f"not in the log: {text}\n{log_of(c)[-1500:]}")
        time.sleep(0.1)


def runs_once(c):
    port = ports(c)[0]
    ask(port, "CREATE EVENT often ON SCHEDULE EVERY 1 SECOND DO INSERT INTO runs (who) VALUES (@@server_id)")
    time.sleep(SECONDS)
    count = ask(port, "SELECT COUNT(*) FROM runs")[0][0]
    expect(SECONDS - 2 <= count <= SECONDS + 2, f"{count} runs in {SECONDS} s")


def goes_on(c):
    """The daemon that ran it last is killed, in the middle of a one-time event that is then dropped by the other."""
    first, second = ports(c)
    ask(first, "CREATE EVENT late ON SCHEDULE AT CURRENT_TIMESTAMP DO BEGIN "
               "INSERT INTO runs (who, what) VALUES (@@server_id, 'late'); DO SLEEP(1000); END")
    await_that(first, "SELECT COUNT(*) FROM runs WHERE what = 'late'", ((1,),))
    who = ask(first, "SELECT who FROM runs WHERE what = 'late'")[0][0]
    servers = {ask(port, "SELECT @@server_id")[0][0]: (port, f"sql{i + 1}") for i, port in enumerate((first, second))}
    other = next(port for server, (port, _) in servers.items() if server != who)
    os.kill(c.pid(servers[who][1]), signal.SIGKILL)
    killed, before = time.monotonic(), ask(other, "SELECT MAX(id) FROM runs")[0][0]
    while ask(other, "SELECT MAX(id) FROM runs")[0][0] < before + 3:
        expect(time.monotonic() < killed + PATIENCE, "it does not go on")
        time.sleep(0.1)
    print(f"     three more runs {time.monotonic() - killed:.1f} s after kill -9")
    await_that(other, "SELECT COUNT(*) FROM information_schema.events WHERE event_name = 'late'", ((0,),))
    expect(ask(other, "SELECT COUNT(*) FROM runs WHERE what = 'late'") == ((1,),), "the late one ran again")
    ask(other, "DROP EVENT often")


def ends(c):
    port = ports(c)[0]
    ask(port, "CREATE EVENT gone ON SCHEDULE AT CURRENT_TIMESTAMP DO INSERT INTO runs (what) VALUES ('gone')")
    ask(port, "CREATE EVENT kept ON SCHEDULE AT CURRENT_TIMESTAMP ON COMPLETION PRESERVE "
              "DO INSERT INTO runs (what) VALUES (@@time_zone)")
    await_that(port, "SELECT what FROM runs WHERE what IN ('gone', 'SYSTEM') ORDER BY what", (("gone",), ("SYSTEM",)))
    await_that(port, "SELECT event_name, status, last_executed IS NULL FROM information_schema.events",
               (("kept", "DISABLED", 0),))
    ask(port, "DROP EVENT kept")


def fails(c):
    port = ports(c)[0]
    ask(port, "CREATE EVENT bad ON SCHEDULE AT CURRENT_TIMESTAMP DO INSERT INTO nowhere VALUES (1)")
    await_log(c, "[root@localhost][e.bad] Table 'e.nowhere' doesn't exist")
    ask(port, "CREATE EVENT slow ON SCHEDULE AT CURRENT_TIMESTAMP DO SELECT SLEEP(1000), 'it sleeps'")
    find = "SELECT id FROM information_schema.processlist WHERE info LIKE '%it sleeps%' AND id <> CONNECTION_ID()"
    end = time.monotonic() + PATIENCE
    found = None
    while found is None:
        found = next(((port, rows[0][0]) for port in ports(c) if (rows := ask(port, find))), None)
        expect(time.monotonic() < end, "it is in no process list")
    ask(found[0], f"KILL {found[1]}")
    await_log(c, "[root@localhost][e.slow] event execution failed.")
    await_that(port, "SELECT COUNT(*) FROM information_schema.events", ((0,),))


def dumped(c):
    """mysqldump --events, and what it wrote read again."""
    c.mysql("SET time_zone = '+03:00'; CREATE EVENT e.a ON SCHEDULE EVERY '1:30' HOUR_MINUTE STARTS '2036-01-01 00:00:00' "
            "COMMENT 'x' DO INSERT INTO e.runs (what) VALUES ('a;b');"
            "CREATE EVENT e.b ON SCHEDULE AT '2037-01-01 00:00:00' ON COMPLETION PRESERVE DISABLE DO DELETE FROM e.runs")
    show = "SHOW CREATE EVENT e.a; SHOW CREATE EVENT e.b"
    before = c.mysql(show)
    dump = subprocess.run(["mysqldump", "--no-defaults", "-h127.0.0.1", f"-P{c.port}", "-uroot", "--events", "e"],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
    expect(dump.returncode == 0, dump.stderr)
    c.mysql("DROP EVENT e.a; DROP EVENT e.b")
    c.mysql(dump.stdout, "e")
    expect(c.mysql(show) == before, f"{before}\n{c.mysql(show)}")


def needs_its_definer(c):
    port = ports(c)[0]
    ask(port, "CREATE USER planner")
    ask(port, "GRANT INSERT ON e.* TO planner")
    for name, definer, error in (("unallowed", "planner", "Access denied for user 'planner'@'%' to database 'e'"),
                                 ("orphaned", "absent", "definer ('absent'@'%') does not exist")):
        ask(port, f"CREATE DEFINER = {definer} EVENT {name} ON SCHEDULE AT CURRENT_TIMESTAMP "
                  "DO INSERT INTO runs (what) VALUES ('refused')")
        await_log(c, error)
    expect(ask(port, "SELECT COUNT(*) FROM runs WHERE what = 'refused'") == ((0,),), "a refused event has run")


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "1", "--sql", "2") as c:
        c.mysql("CREATE DATABASE e; CREATE TABLE e.runs (id INT AUTO_INCREMENT PRIMARY KEY, who INT, what VARCHAR(20))")
        cases.run("a repeated event runs once a second, not once a daemon", runs_once, c)
        cases.run("events go on when their daemon is killed", goes_on, c)
        cases.run("what is over is dropped, or kept and disabled", ends, c)
        cases.run("errors and kills are in the log", fails, c)
        cases.run("an event needs a definer with the EVENT privilege", needs_its_definer, c)
        cases.run("mysqldump --events", dumped, c)
    cases.end()


if __name__ == "__main__":
    main()
