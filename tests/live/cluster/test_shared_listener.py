#!/usr/bin/python3
"""One port, four SQL daemons: clients are spread by what each has to do, and see one server whichever daemon they are at.

Who is killed takes its own clients with it and nobody else's; who is stopped keeps nobody waiting; who comes back gets clients again.
"""
import collections
import contextlib
import os
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

import pymysql  # noqa: E402

DAEMONS = 4
RESERVED_CONNECTIONS = 8  # for administrators, beyond max_connections


def connect(c, **options):
    return pymysql.connect(host="127.0.0.1", port=c.port, user=options.pop("user", "root"), autocommit=True, connect_timeout=10, **options)


def ask(client, sql):
    with client.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def where(client):
    return ask(client, "SELECT @@server_id")[0][0]


def at_another(c, client):
    """A client of another daemon than that one."""
    while True:
        other = connect(c)
        if where(other) != where(client):
            return other


@contextlib.contextmanager
def clients(c, count):
    them = [connect(c) for _ in range(count)]
    try:
        yield them
    finally:
        for client in them:
            with contextlib.suppress(pymysql.Error):
                client.close()


def spread(c, count, least):
    with clients(c, count) as them:
        found = collections.Counter(where(client) for client in them)
    expect(len(found) == DAEMONS and min(found.values()) >= least, f"{count} clients are spread as {dict(found)}")


def sees_all(c):
    with clients(c, 2 * DAEMONS) as them:
        ids = {client.thread_id() for client in them}
        listed = {row[0] for row in ask(them[0], "SHOW PROCESSLIST")}
        expect(ids <= listed, f"{ids - listed} are not listed")
        expect(len(ids) == len(them), "two connections have one id")
        count = int(ask(them[0], "SHOW STATUS LIKE 'Threads_connected'")[0][1])
        expect(count >= len(ids), f"{count} threads are connected")


def refused(number, client, sql):
    try:
        ask(client, sql)
    except pymysql.Error as error:
        expect(error.args[0] == number, f"{sql} answers {error}")
        return
    raise AssertionError(f"{sql} is not refused")


def kills(c):
    victim, ended = connect(c), []

    def sleep():
        ended.append(ask(victim, "SELECT SLEEP(30)")[0][0])

    killer = at_another(c, victim)
    thread = threading.Thread(target=sleep)
    thread.start()
    until = time.monotonic() + 20
    while not any("SLEEP(30)" in str(row[7]) for row in ask(killer, "SHOW PROCESSLIST")):
        expect(time.monotonic() < until, "SLEEP does not begin")
    ask(killer, f"KILL QUERY {victim.thread_id()}")
    thread.join(5)
    expect(ended == [1], f"SLEEP gives {ended}")
    ask(killer, f"KILL {victim.thread_id()}")
    try:
        where(victim)
    except pymysql.Error:
        return
    raise AssertionError("a killed connection lives on")


def kills_only_own(c):
    owner = connect(c)
    for sql in ("CREATE USER IF NOT EXISTS ann@localhost IDENTIFIED BY 'a'", "GRANT SELECT ON *.* TO ann@localhost"):
        ask(owner, sql)
    while True:
        ann = connect(c, user="ann", password="a")
        if where(ann) != where(owner):
            break
    refused(1095, ann, f"KILL {owner.thread_id()}")
    refused(1094, ann, f"KILL {owner.thread_id() + 1000}")
    refused(1094, ann, f"KILL {(DAEMONS + 3 << 24) + 8}")
    expect({row[1] for row in ask(ann, "SHOW PROCESSLIST")} == {"ann"}, "others' connections are shown")


def sets_for_all(c):
    with clients(c, 2 * DAEMONS) as them:
        ask(them[0], "SET GLOBAL group_concat_max_len = 4321, GLOBAL time_zone = '+03:00'")
        found = {ask(client, "SELECT @@global.group_concat_max_len, @@global.time_zone")[0] for client in them}
        expect(found == {(4321, "+03:00")}, f"the variables are {found}")
    c.tool("stop", "sql4")
    c.tool("start", "sql4")
    with clients(c, 4 * DAEMONS) as them:
        found = {(where(client), *ask(client, "SELECT @@group_concat_max_len")[0]) for client in them}
        expect((204, 4321) in found, f"at a daemon that started later the variable is {found}")


def is_refused(number, c, **options):
    try:
        connect(c, **options).close()
    except pymysql.Error as error:
        expect(error.args[0] == number, f"a login answers {error}")
        return
    raise AssertionError(f"a login is not refused with {number}")


def limits_accounts(c):
    owner = connect(c)
    for sql in (
        "CREATE USER bob@localhost IDENTIFIED BY 'b' WITH MAX_USER_CONNECTIONS 5",
        "CREATE USER cat@localhost IDENTIFIED BY 'c' WITH MAX_QUERIES_PER_HOUR 12",
        "CREATE USER dan@localhost IDENTIFIED BY 'd' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1",
    ):
        ask(owner, sql)
    them = [connect(c, user="bob", password="b") for _ in range(5)]
    expect(len({where(client) for client in them}) > 1, "all are at one daemon")
    is_refused(1226, c, user="bob", password="b")
    them.pop().close()
    time.sleep(0.2)
    them.append(connect(c, user="bob", password="b"))
    asked = 0
    try:
        while asked < 100:
            where(connect(c, user="cat", password="c"))
            asked += 1
    except pymysql.Error as error:
        expect(error.args[0] == 1226, f"one query too many answers {error}")
    expect(asked == 12, f"{asked} queries were done in this hour")
    for _ in range(2):
        is_refused(1045, c, user="dan", password="wrong")
    connect(c, user="dan", password="d").close()
    for _ in range(2):
        is_refused(1045, c, user="dan", password="wrong")
    is_refused(3955, c, user="dan", password="wrong")
    is_refused(3955, c, user="dan", password="d")


def limits_all(c):
    owner = connect(c)
    count = int(ask(owner, "SHOW GLOBAL STATUS LIKE 'Threads_connected'")[0][1])
    ask(owner, f"SET GLOBAL max_connections = {count + 4}")
    them = [connect(c) for _ in range(4 + RESERVED_CONNECTIONS)]
    is_refused(1040, c)
    ask(owner, "SET GLOBAL max_connections = DEFAULT")
    for client in them:
        client.close()


def slowest_connect(c, seconds):
    longest, until = 0, time.monotonic() + seconds
    while time.monotonic() < until:
        start = time.monotonic()
        where(client := connect(c))
        longest = max(longest, time.monotonic() - start)
        client.close()
    return longest


def one_dies(c):
    with clients(c, 4 * DAEMONS) as them:
        homes = {client: where(client) for client in them}
        c.tool("kill", "sql2")
        longest, lost = slowest_connect(c, 1), 0
        for client, home in homes.items():
            try:
                where(client)
            except pymysql.Error:
                expect(home == 202, f"a client of {home} lost its connection")
                lost += 1
    expect(lost > 0, "nobody was there")
    expect(longest < 1, f"a new client waited {longest:.1f} s")
    c.tool("start", "sql2")
    spread(c, 4 * DAEMONS, 1)


def one_stands_still(c):
    c.tool("pause", "sql3")
    try:
        longest = slowest_connect(c, 1)
        expect(longest < 1, f"a new client waited {longest:.1f} s")
    finally:
        c.tool("resume", "sql3")


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--sql", str(DAEMONS)) as c:
        cases.run("8 clients use 4 daemons", spread, c, 8, 1)
        cases.run("64 clients use them alike", spread, c, 64, 13)
        cases.run("each sees the connections of all", sees_all, c)
        cases.run("KILL reaches any daemon's client", kills, c)
        cases.run("but not everybody's", kills_only_own, c)
        cases.run("SET GLOBAL is for all daemons, those to come, too", sets_for_all, c)
        cases.run("limits of accounts are those of all daemons", limits_accounts, c)
        cases.run("so is max_connections", limits_all, c)
        cases.run("one that dies costs its own clients only", one_dies, c)
        cases.run("one that stands still keeps nobody waiting", one_stands_still, c)
        cases.run("all start again", c.restart)
        cases.run("and are used", spread, c, 8, 1)
    cases.end()


if __name__ == "__main__":
    main()
