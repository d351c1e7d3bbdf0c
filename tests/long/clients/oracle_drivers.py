#!/usr/bin/env python3
"""oracle_drivers.py: Oracle's drivers play the prepared statements of tests/live/lib/driver_steps.py on 8 shards.

micromamba installs Connector/Python and Connector/ODBC from conda-forge, unless CONNECTORS_DIRECTORY names an
installation of these packages. Neither Debian nor conda-forge has Connector/J, so CONNECTOR_J must name its jar.
The test says which drivers it skips. If MYSQL_PORT is set, each driver also plays the scenario on that MySQL,
which checks the expected results. The last line is "N passed, M failed".
"""
import datetime
import glob
import os
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from driver_steps import play  # noqa: E402
from live import PROGRAMS, Cases, Cluster, conda_installation, expect  # noqa: E402

PACKAGES = ("mysql-connector-python=9", "mysql-connector-odbc=9", "pyodbc")
JDBC_TYPES = ("BIGINT", "DECIMAL", "DOUBLE", "VARCHAR", "BIGINT UNSIGNED")
# ODBC and the C extension of Connector/Python cannot send more than 24 hours, so only the others get these steps.
LONG_TIME = [("UPDATE steps_types SET h = ? WHERE id = 1", (datetime.timedelta(hours=30),), []),
             ("SELECT CONCAT(h) FROM steps_types WHERE id = 1", (), [("30:00:00",)])]


def drivers(directory, jar, port):
    """Yields the name of each available driver, and the arguments of play()."""
    if directory:
        python = [f"{directory}/bin/python", os.path.join(PROGRAMS, "steps.py"), str(port)]
        yield "Connector/Python in pure Python", [*python, "pure"], None, LONG_TIME
        yield "Connector/Python with its C extension", [*python, "extension"], None, ()
        yield "Connector/ODBC", [*python, glob.glob(f"{directory}/lib/libmyodbc*w.so")[0]], None, ()
    if jar:
        java = ["java", "-cp", jar, os.path.join(PROGRAMS, "Steps.java")]
        url = f"jdbc:mysql://127.0.0.1:{port}/live?user=root&useServerPrepStmts=true&emulateUnsupportedPstmts=false"
        yield "Connector/J", [*java, url], JDBC_TYPES, LONG_TIME
        yield "Connector/J with cursors", [*java, url + "&useCursorFetch=true&defaultFetchSize=2"], JDBC_TYPES, LONG_TIME


def check(*arguments):
    differences = play(*arguments)
    expect(not differences, "\n".join(differences))


def run_on(results, server, port, directory, jar):
    with pymysql.connect(host="127.0.0.1", port=port, user="root") as connection:
        connection.query("CREATE DATABASE IF NOT EXISTS live CHARACTER SET utf8mb4")
    for name, *arguments in drivers(directory, jar, port):
        results.run(f"{name} on {server}", check, *arguments)


def main():
    directory, jar = conda_installation("CONNECTORS_DIRECTORY", "isql", *PACKAGES), os.environ.get("CONNECTOR_J")
    if not directory:
        print("skipped Connector/Python and Connector/ODBC: micromamba is not installed, and CONNECTORS_DIRECTORY is not set")
    if not jar:
        print("skipped Connector/J: CONNECTOR_J does not name its jar")
    results = Cases()
    if not directory and not jar:
        results.end()
    if port := os.environ.get("MYSQL_PORT"):
        run_on(results, "MySQL", int(port), directory, jar)
    with Cluster("--storage", "2", "--shards", "8", "--sql", "2") as cluster:
        run_on(results, "Tessera", cluster.port, directory, jar)
    results.end()


if __name__ == "__main__":
    main()
