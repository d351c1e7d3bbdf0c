"""Tests that a SQL daemon which learns late of a table's replacement misses no acknowledged row."""
import itertools
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster
from queries import run


@pytest.mark.parametrize("change", ["ALTER TABLE parted EXCHANGE PARTITION p0 WITH TABLE plain",
                                    "ALTER TABLE plain MODIFY n BIGINT, ALGORITHM=COPY"], ids=["exchange", "copy"])
def test_a_row_in_the_new_table_is_seen_through_both_daemons(change):
    with Cluster("--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE x; CREATE TABLE x.plain (id INT PRIMARY KEY, n INT);"
                      "CREATE TABLE x.parted (id INT PRIMARY KEY, n INT) PARTITION BY HASH (id + 2) PARTITIONS 2")
        ports, ids = cluster.sql_ports(), itertools.count(0, 2)

        def connect(daemon):
            return pymysql.connect(host="127.0.0.1", port=ports[daemon], user="root", database="x", autocommit=True, read_timeout=60)

        def write_and_read(writer, reader):
            while not changed.done():
                id_ = next(ids)
                run(writer, f"INSERT INTO plain VALUES ({id_}, 0)")
                assert run(reader, f"SELECT id FROM plain WHERE id = {id_} UNION ALL SELECT id FROM parted WHERE id = {id_}") == ((id_,),)

        # The controller's messages leave 15 ms apart, so one daemon always has the new dictionary first.
        with subprocess.Popen(["strace", "-q", "-o", "/dev/null", "-p", str(cluster.pid("meta1")), "-e", "trace=sendto",
                               "-e", "inject=sendto:delay_enter=15000"]) as tracer, ThreadPoolExecutor() as pool:
            try:
                changed = pool.submit(run, connect(0), change)
                for each in [pool.submit(write_and_read, connect(i), connect(1 - i)) for i in (0, 1)] + [changed]:
                    each.result()
            finally:
                tracer.terminate()
