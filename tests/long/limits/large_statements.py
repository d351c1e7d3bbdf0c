#!/usr/bin/python3
"""large_statements.py SECONDS: tests that very large tables, transactions and statements do not crash a daemon.

Each case runs on a new cluster with two replicas. Afterwards no daemon may have restarted, and no shard may have
failed over. Most cases also check that their data survives SIGKILL of all daemons. The live tests have smaller
versions of these cases.

The test ignores SECONDS and takes some minutes. The last line is "N passed, M failed".
"""
import concurrent.futures
import os
import sys

import pymysql

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from checkpoint_stalls import Cases, Cluster, connect, expect, versions  # noqa: E402

TABLE = "(id INT PRIMARY KEY, a INT, b VARCHAR(20), KEY (a), KEY (b))"
FULL = 1114


def numbers(count):
    digit = "(VALUES " + ",".join(f"ROW({i})" for i in range(10)) + ")"
    places = range(len(str(count - 1)))
    total = " + ".join(f"d{i}.column_0 * {10 ** i}" for i in places)
    return f"(SELECT {total} AS n FROM {', '.join(f'{digit} d{i}' for i in places)} HAVING n < {count}) numbers"


class Session:
    def __init__(self, cluster):
        self.cursor = connect(cluster.port, read_timeout=600).cursor()

    def __call__(self, *statements):
        """Runs the statements, and returns the rows of the last one."""
        for statement in statements:
            self.cursor.execute(statement)
        return self.cursor.fetchall()

    def gives(self, statement, *row):
        got = self(statement)
        expect(got == (row,), f"{statement[:100]}: {str(got)[:200]}, not {row}")

    def error(self, statement):
        try:
            self(statement)
        except pymysql.err.MySQLError as error:
            return error.args[0]
        return None


# Each case takes the cluster and a session. It may return a query whose answer must be the same after a restart.


def blobs(_, sql):
    sql("CREATE TABLE t (id INT PRIMARY KEY, k INT, b MEDIUMBLOB)")
    sql(*(f"INSERT INTO t VALUES ({i}, {i * 7 % 400}, REPEAT('{i % 10}', 700000))" for i in range(400)))
    expect(len(sql("SELECT * FROM t ORDER BY k LIMIT 350")) == 350, "first rows")
    expect(len(sql("SELECT k, MIN(b) FROM t GROUP BY k")) == 400, "groups")
    sql("CREATE TABLE copy LIKE t", "INSERT INTO copy SELECT * FROM t")
    return "SELECT COUNT(*), SUM(CRC32(b)) FROM copy"


def large_prepares(cluster, sql):
    def updates(table):
        Session(cluster)(*[f"UPDATE {table} SET b = CONCAT(SUBSTR(b, 2), 'y')"] * 3)

    tables = [f"t{i}" for i in range(6)]
    for table in tables:
        sql(f"CREATE TABLE {table} (id INT PRIMARY KEY, b BLOB)", f"INSERT INTO {table} SELECT n, REPEAT('x', 44000) FROM {numbers(1000)}")
    with concurrent.futures.ThreadPoolExecutor(len(tables)) as pool:
        list(pool.map(updates, tables))
    return "SELECT COUNT(*) FROM t5 WHERE b LIKE '%xyyy'"


def large_changes(_, sql):
    sql("CREATE TABLE t (id INT PRIMARY KEY, k INT, u INT UNIQUE, s VARCHAR(4000), KEY (k))", "CREATE TABLE c LIKE t",
        f"INSERT INTO t SELECT n, n, n, REPEAT(MD5(n), 125) FROM {numbers(70000)}")
    for statement in ("UPDATE t SET s = REVERSE(s)", "UPDATE t SET id = id + 1 ORDER BY id DESC", "INSERT INTO c SELECT * FROM t",
                      "UPDATE t JOIN c USING (id) SET t.k = c.k + 1"):
        sql(statement)
        sql.gives("SELECT ROW_COUNT()", 70000)
    sql.gives("SELECT COUNT(DISTINCT s) FROM t", 70000)
    sql("REPLACE INTO c SELECT * FROM t", "INSERT INTO c SELECT -id, k, -1 - u, s FROM c")
    sql.gives("SELECT COUNT(*) FROM (SELECT * FROM c EXCEPT SELECT * FROM t) x", 70000)
    sql("DELETE c FROM c JOIN t USING (id)")
    return "SELECT COUNT(*), SUM(id), SUM(CRC32(s)) FROM c"


def many_tables(_, sql):
    sql(f"CREATE TABLE t {TABLE}", *["TRUNCATE t"] * 4200)
    sql(*(f"CREATE TABLE u{i} (id INT PRIMARY KEY, a INT UNIQUE)" for i in range(2100)))
    sql("INSERT INTO u2099 VALUES (1, 2)")
    return "SELECT * FROM u2099 WHERE a = 2"


def long_undo(_, sql):
    sql("CREATE TABLE t (id INT PRIMARY KEY, a INT, s VARCHAR(100))", f"INSERT INTO t SELECT n, 0, REPEAT('X', 90) FROM {numbers(2000000)}")
    sql("START TRANSACTION WITH CONSISTENT SNAPSHOT", "SAVEPOINT s", "UPDATE t SET a = 1", "ROLLBACK TO s", "COMMIT")
    sql.gives("SELECT COUNT(*) FROM t WHERE REVERSE(REPEAT(s, 4)) = 'x'", 0)
    sql.gives("SELECT COUNT(*), MAX(a) FROM t", 2000000, 0)


def long_statements(_, sql):
    sql(f"CREATE TABLE t {TABLE}", "INSERT INTO t VALUES (1, 1, 'a'), (99999, 2, 'b')")
    sql.gives("SELECT COUNT(*) FROM t WHERE b = REPEAT('a', 7000)", 0)
    sql.gives(f"SELECT COUNT(*) FROM t WHERE id IN ({','.join(map(str, range(100000)))})", 2)
    sql.gives(f"SELECT COUNT(*) FROM t WHERE (id, a) IN ({','.join(f'({i},{i})' for i in range(250))})", 1)
    sql.gives("SELECT COUNT(*) FROM t WHERE " + " OR ".join(f"a = {i} AND b > '{i}'" for i in range(500)), 2)
    sql.gives(f"SELECT JSON_DEPTH(CAST('{'[' * 60}{']' * 60}' AS JSON))", 60)
    sql.gives("SELECT LOCATE(CONCAT(REPEAT('a', 500000), 'b'), REPEAT('a', 5000000))", 0)
    sql.gives("SELECT BENCHMARK(10000000, TO_SECONDS('x'))", 0)
    sql.gives("SELECT COUNT(*) FROM (" + " UNION ALL ".join(["SELECT 1"] * 60000) + ") u", 60000)
    twice = ", ".join(f"c{i + 1} AS (SELECT x.a FROM c{i} x JOIN c{i} y USING (a))" for i in range(30))
    sql.gives(f"WITH c0 AS (SELECT a FROM t), {twice} SELECT COUNT(*) FROM c30", 2)
    sql("CREATE TABLE e (e ENUM(" + ",".join(f"'m{i}'" for i in range(60000)) + "))", "INSERT INTO e VALUES ('m59999')")
    return "SELECT e + 0 FROM e"


def full_memory(_, sql):
    def fill(first):
        while (error := sql.error(f"INSERT INTO t SELECT {first} + n, n, n FROM {numbers(10000)}")) is None:
            first += 10000
        expect(error == FULL, f"error {error}")
        return first

    sql(f"CREATE TABLE t {TABLE} STORAGE MEMORY")
    end = fill(0)
    while sql("DELETE FROM t WHERE id % 2 = 0 LIMIT 100000", "SELECT ROW_COUNT()") != ((0,),):
        pass
    expect(fill(end) > end, "what was deleted made no room")
    sql("TRUNCATE t")
    fill(0)
    return "SELECT COUNT(*), SUM(a) FROM t"


def survived(case, memory):
    with Cluster("--replicas", "2", "--memory", memory) as cluster:
        cluster.mysql("CREATE DATABASE s")
        sql = Session(cluster)
        before = [cluster.pid(node) for node in cluster.nodes()], versions(cluster)
        question = case(cluster, sql)
        after = [cluster.pid(node) for node in cluster.nodes()], versions(cluster)
        expect(after == before, f"processes and terms were {before}, and are {after}")
        if question is not None:
            answer = sql(question)
            cluster.restart()
            Session(cluster).gives(question, *answer[0])


def main():
    cases = Cases()
    for case in (blobs, large_prepares, large_changes, many_tables, long_undo, long_statements):
        cases.run(case.__name__.replace("_", " "), survived, case, "4G")
    cases.run("full memory", survived, full_memory, "256M")
    cases.end()


if __name__ == "__main__":
    main()
