#!/usr/bin/env python3
"""contention.py: a long queue on one row, the choice of a deadlock's victim, and CHECK TABLE while another session writes.

    contention.py [WAITERS]

The last line is "N passed, N failed".
"""
import os
import resource
import sys
import threading

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, wait_until  # noqa: E402

WAITERS = int(sys.argv[1]) if len(sys.argv) > 1 else 1200
ROWS = 8
TABLES = f"""CREATE DATABASE c; USE c; CREATE TABLE t (id INT PRIMARY KEY, v INT); CREATE TABLE other (id INT PRIMARY KEY, v INT);
CREATE TABLE log (id INT AUTO_INCREMENT PRIMARY KEY, a INT, KEY (a), KEY (a, id), KEY (id, a));
INSERT INTO t VALUES {",".join(f"({i}, 0)" for i in range(ROWS))}; INSERT INTO other SELECT * FROM t"""


class Session:
    """A connection whose statements can be sent without waiting for their results."""

    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="c", autocommit=True,
                                          ssl_disabled=True, init_command="SET innodb_lock_wait_timeout = 600")

    def ask(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchall()

    def send(self, sql):
        self.connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, sql)

    def error(self):
        """Waits for the result of the statement that was sent, and returns its error number or 0."""
        try:
            self.connection._read_query_result()
        except pymysql.MySQLError as error:
            return error.args[0]
        return 0


def await_waiters(observer, count):
    query = "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%row lock%'"
    expect(wait_until(lambda: observer.ask(query)[0][0] == count, 120), f"{observer.ask(query)} wait instead of {count}")


def terms(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if node["role"] == "storage"]
    return {(shard["id"], shard["term"]) for store in stores for shard in store["shards"]}


def lighter_is_victim(ports):
    """The heavy transaction closes the cycle. Its rows are spread over the shards, and so are the pairs of locked rows."""
    heavy, light, observer = Session(ports[0]), Session(ports[1]), Session(ports[0])
    for row in range(1, ROWS):
        heavy.ask("BEGIN")
        heavy.ask("INSERT INTO log (a) VALUES (1), (2), (3)")
        heavy.ask("SELECT * FROM t WHERE id = 0 FOR UPDATE")
        light.ask("BEGIN")
        light.ask(f"UPDATE t SET v = 1 WHERE id = {row}")
        light.send("UPDATE t SET v = 1 WHERE id = 0")
        await_waiters(observer, 1)
        heavy.ask(f"UPDATE t SET v = 1 WHERE id = {row}")
        expect(light.error() == 1213, "the light transaction goes on")
        heavy.ask("ROLLBACK")


def queue_hurts_no_others(cluster, ports):
    before = terms(cluster)
    holder, observer, last = Session(ports[0]), Session(ports[1]), Session(ports[1])
    waiters = [Session(ports[i % 2]) for i in range(WAITERS)]
    holder.ask("BEGIN")
    holder.ask("UPDATE t SET v = v + 1 WHERE id = 0")
    for waiter in waiters:
        waiter.send("UPDATE t SET v = v + 1 WHERE id = 0")
    await_waiters(observer, WAITERS)
    for row in range(ROWS):  # a deadlock through the end of the queue, with a row of each shard
        observer.ask(f"UPDATE other SET v = v + 1 WHERE id = {row}")
        last.ask("BEGIN")
        last.ask(f"SELECT * FROM other WHERE id = {row} FOR UPDATE")
        last.send("UPDATE t SET v = v + 1 WHERE id = 0")
        holder.ask(f"UPDATE other SET v = v + 1 WHERE id = {row}")
        expect(last.error() == 1213, "the last waiter goes on")
    holder.ask("COMMIT")
    errors = {waiter.error() for waiter in waiters}
    expect(errors == {0}, errors)
    expect(observer.ask("SELECT v FROM t WHERE id = 0") == ((WAITERS + 1,),), "an update is lost")
    expect(terms(cluster) == before, "a shard has failed over")


def check_table_beside_writer(ports):
    checker, writer, stop = Session(ports[0]), Session(ports[1]), threading.Event()

    def write():
        while not stop.is_set():
            writer.ask("INSERT INTO log (a) VALUES (1)")

    thread = threading.Thread(target=write)
    thread.start()
    try:
        for level in ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"):
            checker.ask(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            for i in range(20):
                checker.ask(f"SET autocommit = {i % 2}")
                result = checker.ask("CHECK TABLE log")
                expect(result[0][2:] == ("status", "OK"), f"{level}: {result}")
                expect(not checker.connection.server_status & 1, f"{level}: a transaction stays open")
    finally:
        checker.ask("ROLLBACK")
        stop.set()
        thread.join()


def main():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    cases = Cases()
    with Cluster("--shards", "4", "--sql", "2") as cluster:
        cluster.mysql(TABLES)
        ports = cluster.sql_ports()
        cases.run("the lighter transaction is the victim", lighter_is_victim, ports)
        cases.run("CHECK TABLE beside a writer", check_table_beside_writer, ports)
        cases.run(f"{WAITERS} waiters on one row", queue_hurts_no_others, cluster, ports)
    cases.end()


main()
