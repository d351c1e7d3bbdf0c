#!/usr/bin/python3
"""Tests of spatial values that need a client program: the protocol's type, LOAD DATA, mysqldump and a restart."""
import os
import struct
import sys
import tempfile

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, output_of  # noqa: E402

# The coordinates contain bytes that are not UTF-8 and bytes that dumps and data files escape.
POINT = struct.pack("<IBI", 3857, 1, 1) + b"\\\n\t'\0\xff\xf0\x3f" + b"\xc3\"\r\x1a\x80\x00\x00\x40"


def connect(cluster, database=None):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database=database, autocommit=True,
                           local_infile=True).cursor()


def state_of(cursor):
    cursor.execute("SHOW CREATE TABLE place")
    definition = cursor.fetchone()[1]
    cursor.execute("SELECT * FROM place")
    return definition, cursor.fetchall()


def load(cursor, value):
    with tempfile.NamedTemporaryFile() as file:
        file.write(value.replace(b"\\", b"\\\\").replace(b"\n", b"\\n").replace(b"\t", b"\\t") + b"\n")
        file.flush()
        cursor.execute("LOAD DATA LOCAL INFILE %s INTO TABLE place CHARACTER SET binary", file.name)


def load_data_validates(cursor):
    load(cursor, POINT)
    try:
        load(cursor, POINT[:-1])
        expect(False, "a truncated point was loaded")
    except pymysql.err.MySQLError as error:
        expect(error.args[0] == 1416, str(error))
    rows = state_of(cursor)[1]
    expect(rows == ((POINT,),), str(rows))


def results_have_the_geometry_type(cursor):
    cursor.execute("SELECT spot, POINT(1, 1), ST_AsBinary(spot) FROM place")
    types = [column[1] for column in cursor.description]
    expect(types == [pymysql.FIELD_TYPE.GEOMETRY] * 2 + [pymysql.FIELD_TYPE.BLOB], str(types))


def a_dump_loads_again(cluster, cursor):
    client = ["--no-defaults", "-h127.0.0.1", f"-P{cluster.port}", "-uroot"]
    cursor.execute("CREATE DATABASE restored")
    with tempfile.NamedTemporaryFile() as dump:
        output_of(["mysqldump", *client, f"--result-file={dump.name}", "original"])
        output_of(["mysql", *client, "-e", f"source {dump.name}", "restored"])
    restored = state_of(connect(cluster, "restored"))
    expect(restored == state_of(cursor), str(restored))


def a_restart_keeps_the_table(cluster, cursor):
    before = state_of(cursor)
    cluster.restart()
    after = state_of(connect(cluster, "original"))
    expect(after == before and "SPATIAL KEY" in after[0] and "SRID 3857" in after[0], str(after))


def main():
    cases = Cases()
    with Cluster("--embedded") as cluster:
        cluster.mysql("CREATE DATABASE original")
        cursor = connect(cluster, "original")
        cursor.execute("SET GLOBAL local_infile = ON")
        cursor.execute("CREATE TABLE place (spot POINT NOT NULL SRID 3857, SPATIAL KEY (spot))")
        cases.run("LOAD DATA validates geometries", load_data_validates, cursor)
        cases.run("results have the type GEOMETRY", results_have_the_geometry_type, cursor)
        cases.run("a dump loads again", a_dump_loads_again, cluster, cursor)
        cases.run("a restart keeps the table", a_restart_keeps_the_table, cluster, cursor)
    cases.end()


if __name__ == "__main__":
    main()
