"""Tests a server whose row memory is full.

A write that needs more memory must fail with ER_RECORD_FILE_FULL (1114). Reads and deletes must
still work, and a restart must recover all rows within the same memory.
"""
import pymysql
import pytest
from commands import at, attempt, sql, sql_error
from live import EMBEDDED, Cluster, Stopwatch, promptly

ER_RECORD_FILE_FULL, ER_KEY_DOES_NOT_EXIST = 1114, 1176
GROW = "INSERT INTO d.t (b, c) SELECT CONCAT(RAND(), REPEAT('x', 60)), a FROM d.t LIMIT 60000"
COUNT = "SELECT COUNT(*) FROM d.t"


def test_a_full_server_refuses_writes_and_recovers(check):
    with Cluster(*EMBEDDED, "--memory", "128M") as cluster:
        port = cluster.port
        sql(port, "CREATE DATABASE d; CREATE TABLE d.t (a INT AUTO_INCREMENT PRIMARY KEY, b VARCHAR(100), c INT);"
                  "INSERT INTO d.t (b) VALUES ('first')")
        error = next(filter(None, (sql_error(port, GROW) for _ in range(60))), None)
        check("rows that do not fit are refused", error == ER_RECORD_FILE_FULL, error)
        refusal = attempt("mariadb", *at(port), input=f"BEGIN; {GROW}; {GROW}").stdout
        check("the error names the node", "The memory of store" in refusal, refusal)
        count = int(sql(port, COUNT))
        check("reads still work", sql(port, "SELECT b FROM d.t WHERE a = 1") == "first")

        watch = Stopwatch()
        error = sql_error(port, "CREATE INDEX wide ON d.t (b)")
        check("an index that does not fit is refused promptly", error == ER_RECORD_FILE_FULL and watch.seconds() < 20, error)
        check("the refused index is gone", sql_error(port, f"{COUNT} FORCE INDEX (wide)") == ER_KEY_DOES_NOT_EXIST)

        check("DELETE still works", sql_error(port, "DELETE FROM d.t WHERE a > 1 AND a < 50000") is None)
        # The garbage collector frees the memory some time after the DELETE.
        check("DELETE makes room", promptly(lambda: sql_error(port, "INSERT INTO d.t (b) VALUES ('again')") is None, 5))
        rest = int(sql(port, COUNT))
        check("the deleted rows are gone", rest < count, rest)

        cluster.tool("kill", "sql1")
        cluster.tool("start", "sql1")
        check("a restart recovers all rows", int(sql(port, COUNT)) == rest)


def test_deleted_rows_make_room_for_rows_of_another_size(check):
    with Cluster(*EMBEDDED, "--memory", "128M") as cluster:
        cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True).cursor()
        cursor.execute("CREATE DATABASE d")
        cursor.execute("CREATE TABLE d.t (a INT AUTO_INCREMENT PRIMARY KEY, b LONGBLOB, c DOUBLE, KEY (c))")

        def fill(size):
            """Inserts rows until the first refusal, and returns the bytes of all values."""
            rows = ", ".join([f"(REPEAT('x', {size}), RAND())"] * (400000 // size))
            with pytest.raises(pymysql.Error, match=str(ER_RECORD_FILE_FULL)):
                for _ in range(1000):
                    cursor.execute(f"INSERT INTO d.t (b, c) VALUES {rows}")
            cursor.execute("SELECT SUM(LENGTH(b)) FROM d.t")
            return int(cursor.fetchone()[0])

        first = fill(1000)
        for size, kept in (2200, 10), (390000, 20):
            cursor.execute(f"DELETE FROM d.t WHERE a % {kept} > 0")
            total = fill(size)
            check(f"rows of {size} bytes fill the memory again", total > 0.95 * first, (total, first))
