"""Tests real client libraries against a replicated cluster. Each one connects, creates a table with
all column types, and writes and reads it, both as text and with prepared statements. Clients that
can choose are tested with and without TLS."""
import datetime
import decimal
import os
import subprocess
import tempfile

import pymysql
import pytest

from driver_steps import play
from live import PROGRAMS, REPLICATED, Cluster, install_node_packages, node_program, output_of

JAR = "/usr/share/java/mariadb-java-client.jar"
ODBC = "/usr/lib/x86_64-linux-gnu/odbc/libmaodbc.so"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--sql", "4") as cluster:
        cluster.mysql("create database live")
        yield cluster


def test_cli_status(cluster):
    text = cluster.mysql("status")
    assert "8.4" in text and "Uptime" in text, text
    assert "Threads:" in text, text


def test_cli_session(cluster):
    text = cluster.mysql("create table cli(id int primary key auto_increment, t varchar(20));"
                   "insert into cli(t) values ('a'),('b'); select * from cli order by id desc; show tables;"
                   "update cli set t = 'c' where id = 2; delete from cli where id = 1; select count(*), max(t) from cli;",
                   "live")
    assert text.split("\n")[:3] == ["id\tt", "2\tb", "1\ta"], text
    assert text.rstrip().endswith("1\tc"), text


def test_cli_tls(cluster):
    text = cluster.mysql("show session status like 'Ssl_version'", "--ssl")
    assert "TLSv1." in text, text


def test_cli_wrong_password(cluster):
    for user in ("root", "nobody"):
        run = subprocess.run(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{cluster.port}", f"-u{user}", "-pwrong"],
                             input="select 1", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=30)
        assert run.returncode != 0 and "1045" in run.stdout, run.stdout


def test_cli_errors(cluster):
    text = cluster.mysql("selec 1", check=False)
    assert "ERROR 1064 (42000)" in text, text
    text = cluster.mysql("select * from nowhere", "live", check=False)
    assert "ERROR 1146 (42S02)" in text, text


@pytest.mark.parametrize("ssl", [False, True], ids=["plain", "tls"])
def test_pymysql(cluster, ssl):
    options = {"ssl": {"check_hostname": False, "verify_mode": False}} if ssl else {}
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="live", charset="utf8mb4", **options)
    with connection, connection.cursor() as cursor:
        cursor.execute("drop table if exists py")
        cursor.execute("create table py(id bigint primary key, i tinyint, s smallint, m mediumint, n int, b bigint, u bigint unsigned,"
                       " d decimal(30,10), f float, g double, c char(10), v varchar(100), t text, x varbinary(20), l blob,"
                       " e date, h time(6), k datetime(6), q timestamp(3) null, y year)")
        rows = [
            (1, -128, -32768, -8388608, -2147483648, -2**63, 0, decimal.Decimal("-99999999999999999999.9999999999"), -1.5, -1e300,
             "", "", "", b"", b"", datetime.date(1000, 1, 1), datetime.timedelta(hours=838, minutes=59, seconds=59),
             datetime.datetime(1000, 1, 1), datetime.datetime(1970, 1, 2), 1901),
            (2, 127, 32767, 8388607, 2147483647, 2**63 - 1, 2**64 - 1, decimal.Decimal("99999999999999999999.9999999999"), 0.25,
             1.7976931348623157e308, "zehn Byte!", "\U0001F600 grüße", "x" * 60000, bytes(range(20)), bytes(range(256)) * 100,
             datetime.date(9999, 12, 31), datetime.timedelta(hours=12, microseconds=123456),
             datetime.datetime(9999, 12, 31, 23, 59, 59, 999999), datetime.datetime(2037, 12, 31, 23, 59, 59, 125000), 2155),
            (3,) + (None,) * 19,
        ]
        marks = ",".join(["%s"] * 20)
        for row in rows:
            cursor.execute(f"insert into py values ({marks})", row)
        connection.commit()
        cursor.execute("select * from py order by id")
        for row, back in zip(rows, cursor.fetchall()):
            for column, (want, have) in enumerate(zip(row, back)):
                assert want == have, f"row {row[0]} column {column}: {want!r} came back as {have!r}"[:500]
        cursor.execute("select %s, %s", ("it's", 5))
        assert cursor.fetchone() == ("it's", 5), "literals"


def test_php(cluster):
    text = output_of(["php", os.path.join(PROGRAMS, "client.php"), str(cluster.port)])
    assert "php done" in text, text


@pytest.mark.parametrize("driver", ["pdo", "mysqli"])
def test_php_parameters(cluster, driver):
    assert play(["php", os.path.join(PROGRAMS, "steps.php"), driver, str(cluster.port)]) == []


def test_go(cluster):
    env = dict(os.environ, GO111MODULE="off", GOPATH="/usr/share/gocode", GOCACHE=os.path.join(cluster.directory, "go"), GOFLAGS="")
    text = output_of(["go", "run", os.path.join(PROGRAMS, "client.go"), str(cluster.port)], env=env)
    assert "go done" in text, text


def test_java(cluster):
    with tempfile.TemporaryDirectory() as directory:
        output_of(["javac", "-d", directory, os.path.join(PROGRAMS, "Client.java")])
        text = output_of(["java", "-cp", f"{directory}:{JAR}", "Client", str(cluster.port)])
    assert "java done" in text, text


@pytest.mark.parametrize("package", ["mysql2", "mariadb"])
def test_node(cluster, package):
    text = node_program("client.js", package, str(cluster.port))
    assert "node done" in text, text


def test_mysql2_parameters(cluster):
    install_node_packages()
    types = ("LONGLONG", "NEWDECIMAL", "DOUBLE", "VAR_STRING", "LONGLONG")
    assert play(["node", os.path.join(PROGRAMS, "steps.js"), str(cluster.port)], types) == []


def test_odbc(cluster):
    connection = f"DRIVER={ODBC};SERVER=127.0.0.1;PORT={cluster.port};UID=root;DATABASE=live"
    with tempfile.TemporaryDirectory() as directory:
        program = os.path.join(directory, "odbc")
        output_of(["cc", "-o", program, os.path.join(PROGRAMS, "odbc.c"), "-lodbc"])
        text = output_of([program, connection])
        assert "odbc done" in text, text


def test_isql(cluster):
    with tempfile.TemporaryDirectory() as directory:
        with open(os.path.join(directory, "odbc.ini"), "w") as ini:
            ini.write(f"[live]\nDriver={ODBC}\nSERVER=127.0.0.1\nPORT={cluster.port}\nUID=root\nDATABASE=live\n")
        run = subprocess.run(["isql", "-b", "live"], input="select 6*7 as answer\n", text=True, timeout=60,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             env=dict(os.environ, ODBCINI=os.path.join(directory, "odbc.ini")))
        assert "42" in run.stdout, run.stdout
