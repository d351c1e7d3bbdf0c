"""Tests that a cluster restarts within its memory after large rows, and after transactions that are
longer than one redo record."""
from commands import sql
from live import REPLICATED, Cluster

BLOBS = 116  # About 80 MB, which makes the redo log long enough for a checkpoint.
SUMMARY = "; ".join(f"SELECT COUNT(*), SUM(LENGTH(b)), SUM(ORD(b)) FROM d.{table}" for table in ("blobs", "copy"))


def test_large_rows_and_long_transactions_survive_a_crash():
    with Cluster(*REPLICATED, "--memory", "800M") as cluster:
        port = cluster.port
        sql(port, "CREATE DATABASE d; USE d; CREATE TABLE blobs (id INT PRIMARY KEY, b MEDIUMBLOB);"
                  "CREATE TABLE copy LIKE blobs; CREATE TABLE gone LIKE blobs")
        sql(port, "".join(f"INSERT INTO d.blobs VALUES ({i}, REPEAT(CHAR(32 + {i} % 90), 700000));" for i in range(1, BLOBS + 1)))
        sql(port, "INSERT INTO d.copy SELECT * FROM d.blobs")
        assert sql(port, "BEGIN; DELETE FROM d.copy; ROLLBACK; SELECT COUNT(*) FROM d.copy") == str(BLOBS)
        sql(port, "INSERT INTO d.gone VALUES (1, 'x'); TRUNCATE d.gone;" * 30)
        before = sql(port, SUMMARY)
        cluster.tool("kill", "store1")
        cluster.tool("kill", "store2")
        cluster.up()
        assert sql(port, SUMMARY) == before
