"""Tests of the type VECTOR that need a client program: the protocol's type, data files and dumps."""
import contextlib

import pymysql
import pytest

from live import CLIENT_OPTIONS, output_of
from queries import error_of, run
from raw_client import BLOB, STRING, VECTOR, Parameter, RawClient, sized

# These three floats contain bytes that are not UTF-8, and bytes that dumps escape.
BYTES = b"\\\n\t'\0\xff\xf0\x3f\xc3\"\r\x1a"
ER_DATA_INCOMPATIBLE_WITH_VECTOR = 6136


def connect(cluster, **attributes):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True,
                                 local_infile=True, defer_connect=True)
    connection._connect_attrs.update(attributes)
    connection.connect()
    return connection


@pytest.fixture(autouse=True)
def table(cluster):
    cluster.mysql(f"DROP DATABASE IF EXISTS d; CREATE DATABASE d; CREATE TABLE d.t (v VECTOR(3)); INSERT INTO d.t VALUES (x'{BYTES.hex()}')")


@pytest.mark.parametrize("name, version, automatic", [
    ("libmysql", "8.4.2", BLOB), ("libmysql", "9.0.1", VECTOR), ("libmysql", "10.1.48", BLOB), ("libmysql", "", BLOB),
    ("MySQL Connector/J", "9.1.0", VECTOR), ("mysql-connector-python", "9.3.0", VECTOR), ("pymysql", "9.0", BLOB)])
def test_only_a_client_that_knows_the_type_gets_its_code(cluster, name, version, automatic):
    with connect(cluster, _client_name=name, _client_version=version) as connection, connection.cursor() as cursor:
        for setting, code in (("DEFAULT", automatic), ("'vector'", VECTOR), ("'blob'", BLOB)):
            cursor.execute(f"SET tessera_vector_type = {setting}")
            cursor.execute("SELECT v, IFNULL(v, v), STRING_TO_VECTOR('[1]') FROM t LIMIT 0")
            assert [column[1] for column in cursor.description] == [code] * 3


def test_the_binary_protocol_carries_the_bytes(cluster):
    with contextlib.closing(RawClient(cluster.port)) as client:
        client.query("SET tessera_vector_type = 'vector'")
        for code in (VECTOR, BLOB, STRING):
            client.execute(client.prepare("INSERT INTO d.t VALUES (?)"), [Parameter(code, sized(BYTES))])
        rows = client.execute(client.prepare("SELECT v FROM d.t WHERE v = ?"), [Parameter(VECTOR, sized(BYTES))])
        assert (rows, client.columns) == ([(BYTES,)] * 4, [(VECTOR, False)])


def test_load_data_checks_each_vector(cluster, tmp_path):
    load = f"LOAD DATA LOCAL INFILE '{tmp_path}/rows' INTO TABLE t CHARACTER SET binary"
    with connect(cluster) as connection:
        run(connection, "SET GLOBAL local_infile = ON")
        for wrong in (b"", bytes(8), b"\xff" * 12, b"[1, 2, 3.25]"):
            (tmp_path / "rows").write_bytes(wrong + b"\n")
            assert error_of(connection, load) == ER_DATA_INCOMPATIBLE_WITH_VECTOR
        (tmp_path / "rows").write_bytes(bytes(12) + b"\n")
        run(connection, load)
    assert cluster.mysql("SELECT COUNT(*) FROM d.t", "-N") == "2\n"


def test_a_dump_loads_again(cluster, tmp_path):
    client, dump = [*CLIENT_OPTIONS, "-h127.0.0.1", f"-P{cluster.port}", "-uroot"], tmp_path / "dump.sql"
    state = "SHOW CREATE TABLE d.t; SELECT HEX(v) FROM d.t"
    before = cluster.mysql(state)
    output_of(["mysqldump", *client, f"--result-file={dump}", "--databases", "d"])
    for load in (lambda: output_of(["mysql", *client, "-e", f"source {dump}"]), lambda: cluster.tool("import", str(dump))):
        cluster.mysql("DROP DATABASE d")
        load()
        assert cluster.mysql(state) == before
