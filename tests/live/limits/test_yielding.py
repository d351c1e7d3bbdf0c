#!/usr/bin/python3
"""scaling.py [--count N] [REGEX]: a statement that repeats an element of the syntax yields and can be killed.

Each statement of nets/repeated.py runs on an embedded daemon while a second connection sends pings. The test reads the
daemon's processor time, so other load on the machine does not count. Its unit is the processor time of a reference
statement whose cost is linear in the count, so the speed of the machine and of the build cancels out.

A statement fails the test if the daemon works for more than TURN_UNITS without answering a ping, or if it goes on for
that long after KILL QUERY. The KILL is sent when the statement has used KILL_UNITS.

Further cases run the deepest trees that the server accepts with every amount of stack left, and check the answers at the
limits of depth and size.
"""
import argparse
import ctypes
import os
import re
import select
import sys
import threading
import time

import pymysql
from pymysql.constants import CLIENT, COMMAND

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), folder) for folder in ("lib", "nets")]
from live import Cases, Cluster, expect  # noqa: E402
from repeated import ANSWERS, DEEP, SCHEMA, STATEMENTS, each  # noqa: E402

TURN_UNITS, KILL_UNITS = 8, 4
PATIENCE_SECONDS = 120
LOST = {2006, 2013}


class Daemon:
    def __init__(self, cluster):
        self.cluster = cluster
        self.open()
        self.control.query("CREATE DATABASE d")
        self.control.select_db("d")
        for statement in SCHEMA:
            self.control.query(statement)

    def open(self):
        self.pid, clock = self.cluster.pid(self.cluster.nodes()[0]), ctypes.c_int()
        expect(ctypes.CDLL(None).clock_getcpuclockid(self.pid, ctypes.byref(clock)) == 0, "the daemon has no clock")
        self.clock, self.control = clock.value, self.connect()

    def restart(self):
        self.cluster.restart()
        self.open()

    def connect(self, **options):
        return pymysql.connect(host="127.0.0.1", port=self.cluster.port, user="root", autocommit=True,
                               client_flag=CLIENT.MULTI_STATEMENTS, **options)

    def seconds(self):
        return time.clock_gettime(self.clock)

    def ping(self, seconds_max):
        """Returns the processor time that the daemon used before it answered, or that it had used when the test gave up."""
        start = self.seconds()
        self.control._execute_command(COMMAND.COM_PING, "")
        while not select.select([self.control._sock], [], [], 0.01)[0]:
            if self.seconds() - start > seconds_max:
                return self.seconds() - start
        used = self.seconds() - start
        self.control._read_ok_packet()
        return min(used, seconds_max)


class Client(threading.Thread):
    """Sends the statements until it is told to stop. `errors` has the numbers of the errors that they got."""

    def __init__(self, daemon, statements):
        super().__init__(daemon=True)
        self.connection, self.errors, self.is_stopped = daemon.connect(database="d"), [], False
        self.statements = [statements] if isinstance(statements, str) else statements
        self.start()

    def run(self):
        for statement in self.statements:
            if self.is_stopped:
                break
            try:
                self.connection.query(statement)
                while self.connection._result.has_next:
                    self.connection.next_result()
            except pymysql.MySQLError as error:
                self.errors.append(error.args[0])


def reference_seconds(daemon, count):
    samples = []
    for column in ("a", "b", "id"):
        start = daemon.seconds()
        daemon.control.query(f"SELECT COALESCE({each(count, column + ' + # * 2 - a')}) FROM t")
        samples.append(daemon.seconds() - start)
    return sorted(samples)[1]


def watch(daemon, client, unit):
    start, killed_at = daemon.seconds(), None
    while client.is_alive():
        expect(daemon.ping(TURN_UNITS * unit) <= TURN_UNITS * unit, "the statement does not yield")
        if killed_at is None and daemon.seconds() - start > KILL_UNITS * unit:
            client.is_stopped = True
            daemon.control.query(f"KILL QUERY {client.connection.thread_id()}")
            killed_at = daemon.seconds()
        expect(killed_at is None or daemon.seconds() - killed_at <= 2 * TURN_UNITS * unit, "the statement ignores KILL")
        client.join(0.005)
    expect(not LOST & set(client.errors), "the connection was lost")


def stays_responsive(daemon, statements, unit):
    client = Client(daemon, statements)
    try:
        watch(daemon, client, unit)
    except (AssertionError, OSError, pymysql.MySQLError):
        daemon.restart()
        raise
    client.connection.close()


def answer_of(connection, statement):
    """Returns the first value of the result, or the number of the error."""
    try:
        with connection.cursor() as cursor:
            cursor.execute(statement)
            return (cursor.fetchone() or [None])[0]
    except pymysql.MySQLError as error:
        return error.args[0]


def fits_at_every_depth(daemon, statement):
    """A procedure runs the statement at each level of a recursion, until the stack is used up."""
    connection = daemon.connect(database="d", read_timeout=PATIENCE_SECONDS)
    connection.query("SET max_sp_recursion_depth = 255, @depth = 0")
    connection.query("DROP PROCEDURE IF EXISTS deep")
    connection.query(f"CREATE PROCEDURE deep() BEGIN {statement}; SET @depth = @depth + 1; CALL deep(); END")
    try:
        expect((answer := answer_of(connection, "CALL deep()")) == 1436, f"the call ended with {answer}")
        expect(answer_of(connection, "SELECT @depth") > 0, "the statement does not run at all")
    except AssertionError:
        daemon.restart()
        raise


def answers(daemon, statements, expected):
    connection = daemon.connect(database="d", read_timeout=PATIENCE_SECONDS)
    answer = [answer_of(connection, statement) for statement in statements][-1]
    if answer in LOST:
        daemon.restart()
    expect(answer == expected, f"the answer is {answer}, not {expected}")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--count", type=int, default=20000)
    parser.add_argument("names", nargs="?", default="")
    options, cases = parser.parse_args(), Cases()
    with Cluster("--embedded") as cluster:
        daemon = Daemon(cluster)
        unit = reference_seconds(daemon, options.count)
        for name, statement in DEEP.items():
            if re.search(options.names, f"deep {name}"):
                cases.run(f"deep {name}", fits_at_every_depth, daemon, statement)
        for name, (statements, expected) in ANSWERS.items():
            if re.search(options.names, f"answer to {name}"):
                cases.run(f"answer to {name}", answers, daemon, statements, expected)
        for name, make in STATEMENTS.items():  # These come last because they change the tables.
            if re.search(options.names, name):
                cases.run(name, stays_responsive, daemon, make(options.count), unit)
    cases.end()


if __name__ == "__main__":
    main()
