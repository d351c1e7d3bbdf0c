#!/usr/bin/python3
"""plan_quality.py SECONDS: tests time limits for queries that need a good plan, and for the planning of large joins.

The cluster has two replicas. Each time is the best of several runs, measured at the client. The test ignores
SECONDS, takes a few seconds, and needs an otherwise idle machine. The last line is "N passed, M failed".
"""
import itertools
import os
import statistics
import sys
import time

import MySQLdb  # This driver is written in C, so it adds little to the measured times.

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "limits"))
from large_statements import Cases, Cluster, expect, numbers  # noqa: E402

FACTS, DIMENSION, JOINED_MAX = 200000, 100, 61
RATIO_MAX = 1.25
STAR = """SELECT x.kind, y.kind, z.kind, SUM(amount) FROM d0 x, d1 y, d2 z, fact
    WHERE fact.a = x.id AND fact.b = y.id AND fact.c = z.id GROUP BY 1, 2, 3"""
# The shapes of join graphs. Each function returns the pairs of tables that have a join condition.
SHAPES = {
    "chain": lambda count: zip(range(count), range(1, count)),
    "star": lambda count: ((0, i) for i in range(1, count)),
    "clique": lambda count: itertools.combinations(range(count), 2),
}


def fill(cursor):
    cursor.execute("CREATE TABLE fact (id INT PRIMARY KEY, a INT, b INT, c INT, amount INT)")
    cursor.execute(f"INSERT INTO fact SELECT n, n % 100, n DIV 7 % 100, n DIV 13 % 100, n % 1000 FROM {numbers(FACTS)}")
    cursor.execute("CREATE VIEW seen AS SELECT id, amount FROM fact")
    for i in range(JOINED_MAX):
        cursor.execute(f"CREATE TABLE d{i} (id INT PRIMARY KEY, kind INT, other INT, KEY (other))")
        cursor.execute(f"INSERT INTO d{i} SELECT n, n % 5, n * 7 % 100 FROM {numbers(DIMENSION)}")


def best_ms(cursor, statements):
    times = []
    for statement in statements:
        begin = time.perf_counter()
        cursor.execute(statement)
        cursor.fetchall()
        times.append(time.perf_counter() - begin)
    return min(times) * 1000


def within(cursor, statements, most_ms):
    took_ms = best_ms(cursor, statements)
    print(f"     {took_ms:.3f} ms, of {most_ms:.3f}")
    expect(took_ms < most_ms, "too slow")


def as_fast_as(cursor, statement, reference):
    """The two take turns, because the time of a round trip changes when the kernel moves a thread to another processor."""
    ratio = statistics.median(best_ms(cursor, [statement] * 20) / best_ms(cursor, [reference] * 20) for _ in range(100))
    print(f"     {ratio:.2f} times as long, of {RATIO_MAX}")
    expect(ratio < RATIO_MAX, "too slow")


def planned(shape, count):
    """Yields EXPLAIN statements for one join. Each uses other aliases, so that the plan cache cannot serve it."""
    for run in "abcdefg":
        tables = ", ".join(f"d{i} {run}{i}" for i in range(count))
        equal = " AND ".join(f"{run}{i}.other + {j} = {run}{j}.id" for i, j in SHAPES[shape](count))
        yield f"EXPLAIN SELECT COUNT(*) FROM {tables} WHERE {equal}"


def main():
    cases = Cases()
    with Cluster("--replicas", "2") as cluster:
        cluster.mysql("CREATE DATABASE s")
        cursor = MySQLdb.connect(host="127.0.0.1", port=cluster.port, user="root", database="s", autocommit=True).cursor()
        fill(cursor)
        cases.run("a star join", within, cursor, [STAR] * 7, 150)
        cases.run("a view by its key", as_fast_as, cursor, "SELECT * FROM seen WHERE id = 5", "SELECT id, amount FROM fact WHERE id = 5")
        cases.run("a key from a subquery", within, cursor, ["SELECT * FROM fact WHERE id = (SELECT 5)"] * 100, 1)
        cases.run("the largest key", within, cursor, ["SELECT MAX(id) FROM fact"] * 100, 1)
        for shape in SHAPES:
            cases.run(f"planning a {shape} of 10", within, cursor, planned(shape, 10), 10)
            cases.run(f"planning a {shape} of {JOINED_MAX}", within, cursor, planned(shape, JOINED_MAX), 200)
    cases.end()


if __name__ == "__main__":
    main()
