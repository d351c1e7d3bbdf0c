#!/usr/bin/env python3
"""many_tables.py [SECONDS [TABLES]]: checks that the cost of DDL and of a start does not grow with the dictionary.

With 20,000 tables, CREATE TABLE may cost at most twice what it costs with ten, and a SQL daemon must serve within 2 s of its
start. Two clusters, one of each size, take turns, so that a change of the machine's speed affects both alike.

Each cluster has eight shards and two SQL daemons. SECONDS is ignored, because the work is fixed. The last line is
"N passed, M failed".
"""
import concurrent.futures
import glob
import os
import statistics
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster  # noqa: E402
from timing import JUDGES_TIMES, Timing  # noqa: E402

OPTIONS = ("--storage", "4", "--shards", "4", "--sql", "2")
COLUMNS = "(id INT PRIMARY KEY, name VARCHAR(40), amount INT, KEY (amount))"
FILLERS, ROUNDS, TABLES_PER_ROUND = 8, 30, 10


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True)


def fill(cluster, table_count):
    def create(first):
        with connect(cluster.port) as connection, connection.cursor() as cursor:
            for number in range(first, table_count, FILLERS):
                cursor.execute(f"CREATE TABLE t{number} {COLUMNS}")

    cluster.mysql("CREATE DATABASE d")
    with concurrent.futures.ThreadPoolExecutor(FILLERS) as pool:
        list(pool.map(create, range(FILLERS)))


def processor_seconds(pids):
    """Returns the processor time of the processes. schedstat counts nanoseconds, while stat counts ticks of 10 ms."""
    total = 0
    for path in (path for pid in pids for path in glob.glob(f"/proc/{pid}/task/*/schedstat")):
        with open(path) as file:
            total += int(file.read().split()[0])
    return total / 1e9


def creation_cost(cluster):
    """Returns the elapsed time and the daemons' processor time of one CREATE TABLE, and drops the new tables again."""
    pids, names = [cluster.pid(node) for node in cluster.nodes()], [f"new{number}" for number in range(TABLES_PER_ROUND)]
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        used, start = processor_seconds(pids), time.monotonic()
        for name in names:
            cursor.execute(f"CREATE TABLE {name} {COLUMNS}")
        cost = (time.monotonic() - start) / len(names), (processor_seconds(pids) - used) / len(names)
        cursor.execute(f"DROP TABLE {', '.join(names)}")
    return cost


def serves_soon(cluster, table_count):
    """Restarts a SQL daemon, and times it until it has answered a query on the last table."""
    cluster.tool("stop", "sql2")
    with Timing() as timing, timing.within("the start of a SQL daemon", 2):
        cluster.tool("start", "sql2")
        with connect(cluster.sql_ports()[1]) as connection, connection.cursor() as cursor:
            cursor.execute(f"SELECT COUNT(*) FROM t{table_count - 1}")


def main():
    cases, table_count = Cases(), int(sys.argv[2]) if len(sys.argv) > 2 else 20000
    with Cluster(*OPTIONS) as small, Cluster(*OPTIONS) as large:
        fill(small, 10)
        fill(large, table_count)
        rounds = [(creation_cost(small), creation_cost(large)) for _ in range(ROUNDS)]
        for position, kind in enumerate(("elapsed time", "processor time")):
            few, many = (statistics.median(costs[size][position] for costs in rounds) for size in range(2))
            print(f"CREATE TABLE, {kind}: {few * 1000:.2f} ms with 10 tables, {many * 1000:.2f} ms with {table_count}")
            cases.fact(f"the {kind} of CREATE TABLE at most doubles", many <= 2 * few or (kind == "elapsed time" and not JUDGES_TIMES))
        cases.run("a SQL daemon serves soon after its start", serves_soon, large, table_count)
    cases.end()


main()
