#!/usr/bin/python3
"""What a session leaves behind: a killed LOCK TABLES no lock, COM_RESET_CONNECTION the database that was selected."""
import os
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect  # noqa: E402

import pymysql  # noqa: E402

COM_RESET_CONNECTION = 0x1f
COM_QUERY = 0x03
KILLS = 8  # that are in time
TRIES_MAX = 8000


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=30)


def killed_after(connection, statement, seconds, other):
    """The number of the error that the statement ends with, when it is killed so long after it was sent; 0: it was done."""
    connection._execute_command(COM_QUERY, statement)
    until = time.perf_counter() + seconds
    while time.perf_counter() < until:
        pass
    other.execute(f"KILL QUERY {connection.thread_id()}")
    try:
        connection._read_query_result()
    except pymysql.err.MySQLError as error:
        return error.args[0]
    return 0


def locks_are_gone(port, statement):
    """KILL QUERY at any moment: who is told 1317 has no lock, though its connection stays."""
    chance, killed, holders = random.Random(7), 0, []
    with connect(port) as other, other.cursor() as cursor:
        cursor.execute("SET lock_wait_timeout = 2")
        for _ in range(TRIES_MAX):
            if killed == KILLS:
                break
            holder = connect(port)
            answer = killed_after(holder, statement, chance.random() ** 3 * 0.001, cursor)
            if answer == 0:
                holder.close()
            else:
                expect(answer == 1317, f"a killed statement ends with {answer}")
                holders.append(holder)
                killed += 1
            cursor.execute("REPLACE INTO t VALUES (1)")
    for holder in holders:
        holder.close()
    expect(killed > 0, "no kill came in time")


def reset_keeps_database(port):
    with connect(port) as connection, connection.cursor() as cursor:
        cursor.execute("USE other")
        cursor.execute("SET @a = 1")
        connection._execute_command(COM_RESET_CONNECTION, b"")
        connection._read_ok_packet()
        cursor.execute("SELECT DATABASE(), @a")
        expect(cursor.fetchall() == (("other", None),), "the database is not the selected one")


def main():
    cases = Cases()
    with Cluster("--embedded") as cluster:
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root") as setup, setup.cursor() as cursor:
            for statement in ("CREATE DATABASE d", "CREATE DATABASE other", "CREATE TABLE d.t (a INT PRIMARY KEY)"):
                cursor.execute(statement)
        cases.run("a killed LOCK TABLES", locks_are_gone, cluster.port, "LOCK TABLES t WRITE")
        cases.run("a killed FLUSH TABLES WITH READ LOCK", locks_are_gone, cluster.port, "FLUSH TABLES WITH READ LOCK")
        cases.run("reset keeps the database", reset_keeps_database, cluster.port)
    cases.end()


if __name__ == "__main__":
    main()
