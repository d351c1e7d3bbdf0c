#!/usr/bin/env python3
"""hot.py: a shard that is read more than its primary can serve is read by its backup, and nobody can tell (T11).

All accounts are in one shard, and a load of recorded packets keeps reading them. Meanwhile money moves between them, in commits that
write to the other shard, too, and is counted at once. Then the backup stands still. The last line is "N passed, N failed".
"""
import os
import signal
import subprocess
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import BUILD, Cases, Cluster, expect  # noqa: E402

ACCOUNTS = 50
TABLES = f"""CREATE DATABASE h; USE h; CREATE TABLE journal (id INT AUTO_INCREMENT PRIMARY KEY);
CREATE TABLE account (bank INT, id INT, money INT, notes VARCHAR(1000), PRIMARY KEY (bank, id)) PARTITION BY KEY (bank);
INSERT INTO account VALUES {",".join(f"(1, {i}, 0, REPEAT('a', 1000))" for i in range(ACCOUNTS))}"""
COUNT = "SELECT SUM(money), MAX(money) FROM h.account WHERE bank = 1 AND notes NOT LIKE '%ab%'"


def backup_reads(cluster):
    return {node["name"]: sum(shard["backup_reads"] for shard in node["detail"]["store"]["shards"])
            for node in cluster.status() if node["role"] == "storage"}


def pay_and_count(cursor, times):
    for _ in range(times):
        cursor.execute("BEGIN")
        cursor.execute("SELECT money + 1 FROM account WHERE bank = 1 AND id = 0 FOR UPDATE")
        (most,) = cursor.fetchone()
        cursor.execute("UPDATE account SET money = IF(id = 0, %s, -%s) WHERE bank = 1 AND id < 2", (most, most))
        cursor.execute("INSERT INTO journal VALUES ()")
        cursor.execute("COMMIT")
        cursor.execute(COUNT)
        counted = cursor.fetchone()
        expect(counted == (0, most), f"{counted} after payment {most}")


def has_rings(cluster):
    links = {node["name"]: node["detail"]["peers_by_rings"] for node in cluster.status()}
    expect(links == {"meta1": 0, "store1": 2, "store2": 2, "sql1": 2}, links)


def pledges_taken(cluster):
    return next(node["detail"]["pledges_taken"] for node in cluster.status() if node["role"] == "sql")


def wakes_no_witness(cluster, cursor):
    before = pledges_taken(cluster)
    for i in range(ACCOUNTS):
        cursor.execute("SELECT money FROM account WHERE bank = 1 AND id = %s", (i,))
    taken = pledges_taken(cluster) - before
    expect(taken >= ACCOUNTS, f"{taken} pledges for {ACCOUNTS} reads")


def is_spread(cluster, cursor):
    until = time.monotonic() + 60
    while max(backup_reads(cluster).values()) < 500:
        expect(time.monotonic() < until, backup_reads(cluster))
        pay_and_count(cursor, 20)


def goes_on_without_backup(cluster, cursor, load):
    reads = backup_reads(cluster)
    pid = cluster.pid(max(reads, key=reads.get))
    os.kill(pid, signal.SIGSTOP)
    try:
        for _ in range(20):
            cursor.execute(COUNT)
            expect(cursor.fetchone()[0] == 0, "money is missing")
    finally:
        os.kill(pid, signal.SIGCONT)
    expect(load.poll() is None, "a reader got an error")


def main():
    cases = Cases()
    with Cluster("--replicas", "2") as cluster:
        cluster.mysql(TABLES)
        cursor = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="h", autocommit=True, read_timeout=30).cursor()
        queries = os.path.join(cluster.directory, "queries")
        with open(queries, "w") as file:
            print(COUNT, file=file)
        cases.run("links to storage daemons are rings", has_rings, cluster)
        cases.run("a backup of this host is a witness without being asked", wakes_no_witness, cluster, cursor)
        with subprocess.Popen([os.path.join(BUILD, "bench", "bench_replay"), f"127.0.0.1:{cluster.port}", "24", "1", "120", queries]) as load:
            cases.run("the backup reads, and every commit is seen at once and whole", is_spread, cluster, cursor)
            cases.run("reads that a stopped backup has go to the primary", goes_on_without_backup, cluster, cursor, load)
            load.kill()
    cases.end()


if __name__ == "__main__":
    main()
