"""Tests the audit log, with logins over all three protocols."""
import base64
import http.client
import socket
import struct

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import error_of, run
from query_logs import audit_entries


@pytest.fixture(scope="module")
def cluster():
    redis_port, http_port = free_port(), free_port()
    with Cluster("--embedded", "--redis-port", str(redis_port), "--http-port", str(http_port)) as running:
        running.redis_port, running.http_port = redis_port, http_port
        running.mysql("CREATE DATABASE d; CREATE USER app IDENTIFIED BY 'right'; GRANT ALL ON d.* TO app;"
                      "CREATE USER locked ACCOUNT LOCK; SET PERSIST tessera_audit_log = ON, PERSIST log_output = NONE")
        yield running


def connect(cluster, user="root", password="", **options):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, password=password, autocommit=True, **options)


class Trail:
    """The entries that have been added since the test began."""

    def __init__(self, root):
        self.root, self.start = root, len(audit_entries(root))

    def fields(self, event, *names):
        return [tuple(entry.get(name) for name in names) for entry in audit_entries(self.root)[self.start:] if entry["event"] == event]


@pytest.fixture
def trail(cluster):
    with connect(cluster, database="d") as root:
        yield Trail(root)
        sequences = [entry["sequence"] for entry in audit_entries(root)]
        assert sequences == list(range(1, len(sequences) + 1))


def test_mysql_logins(cluster, trail):
    connect(cluster, "app", "right", database="d").close()
    for user, password, database in (("app", "wrong", None), ("nobody", "x", None), ("locked", "", None), ("app", "right", "mysql")):
        with pytest.raises(pymysql.err.OperationalError):
            connect(cluster, user, password, database=database)
    assert trail.fields("login", "user", "account", "protocol", "outcome", "error") == [
        ("app", "app@%", "mysql", "success", None), ("app", None, "mysql", "failure", 1045), ("nobody", None, "mysql", "failure", 1045),
        ("locked", None, "mysql", "failure", 3118), ("app", None, "mysql", "failure", 1044)]
    assert [user for (user,) in trail.fields("logout", "user") if user != "root"] == ["app"]


def test_a_client_that_leaves_after_a_guess_has_failed(cluster, trail):
    with socket.create_connection(("127.0.0.1", cluster.port)) as client:
        client.recv(1000)
        login = struct.pack("<IIB23x", 0x88200, 1 << 20, 255) + b"app\0\x20" + bytes(range(32)) + b"caching_sha2_password\0"
        client.sendall(len(login).to_bytes(3, "little") + b"\1" + login)
        assert client.recv(1000)[4:] == b"\1\4"  # The server tells that the guess is wrong, by asking for the password.
    assert wait_until(lambda: trail.fields("login", "user", "outcome") == [("app", "failure")])


def test_redis_and_http_logins(cluster, trail):
    for password in ("wrong", "right"):
        with socket.create_connection(("127.0.0.1", cluster.redis_port)) as client:
            client.sendall(f"AUTH app {password}\r\n".encode())
            client.recv(1000)
        client = http.client.HTTPConnection("127.0.0.1", cluster.http_port)
        client.request("POST", "/0.1.0/d/t/pk-read", "{}", {"Authorization": "Basic " + base64.b64encode(f"app:{password}".encode()).decode()})
        client.getresponse().read()
        client.close()
    assert [login[1:] for login in trail.fields("login", "user", "protocol", "outcome") if login[0] == "app"] == [
        ("redis", "failure"), ("http", "failure"), ("redis", "success"), ("http", "success")]


def test_privilege_changes_and_ddl_wherever_they_run(cluster, trail):
    for sql in ("CREATE USER a IDENTIFIED BY 'one', b IDENTIFIED BY 'two'", "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1)",
                "CREATE PROCEDURE p() BEGIN GRANT SELECT ON d.* TO a; SET GLOBAL max_connect_errors = 7; END",
                "PREPARE s FROM 'TRUNCATE t'", "EXECUTE s", "SET wait_timeout = 100"):
        run(trail.root, sql)
    with connect(cluster, "app", "right", database="d") as app:
        run(app, "CALL p()")
        assert error_of(app, "DROP USER b") == 1227
    assert trail.fields("privilege", "statement", "account", "definer", "error") == [
        ("CREATE USER a IDENTIFIED BY <secret>, b IDENTIFIED BY <secret>", "root@localhost", None, None),
        ("GRANT SELECT ON d.* TO a", "app@%", "root@localhost", None), ("DROP USER b", "app@%", None, 1227)]
    assert [(text.split(" (")[0][:16], database) for text, database in trail.fields("ddl", "statement", "database")] == [
        ("CREATE TABLE t", "d"), ("CREATE PROCEDURE", "d"), ("TRUNCATE t", "d")]
    assert trail.fields("setting", "globals") == [({"max_connect_errors": "7"},)]


def test_a_client_can_neither_forge_nor_hide_an_entry(cluster, trail):
    forged = '"}\n{"event": "login", "user": "forged"}\r\u2028'
    with pytest.raises(pymysql.err.OperationalError):
        connect(cluster, forged.encode()[:30] + b"\xff")
    run(trail.root, "SET sql_log_off = ON")
    run(trail.root, f"CREATE TABLE odd (a INT) COMMENT '{forged}'")
    run(trail.root, f"DROP /* identified by {'x' * 600000} */ TABLE -- set password\n/*!80000 odd */")
    assert trail.fields("login", "user") == [(forged[:30] + "\ufffd",)]
    assert trail.fields("ddl", "statement") == [(f"CREATE TABLE odd (a INT) COMMENT '{forged}'",), ("DROP TABLE odd",)]


def test_a_statement_is_logged_as_it_was_parsed(trail):
    for prepared_in, executed_in, sql in (("", "NO_BACKSLASH_ESCAPES", r"CREATE USER 'x\' -- ', shown"),
                                          ("NO_BACKSLASH_ESCAPES", "", r"CREATE USER 'y\' IDENTIFIED BY 'hush'")):
        for statement in (f"SET sql_mode = '{prepared_in}', @s = 0x{sql.encode().hex()}", "PREPARE s FROM @s", f"SET sql_mode = '{executed_in}'",
                          "EXECUTE s"):
            run(trail.root, statement)
    run(trail.root, "/*!80000 CREATE USER z IDENTIFIED BY */ 'hush'")
    assert [text for (text,) in trail.fields("privilege", "statement")] == [
        r"CREATE USER 'x\' -- ', shown", r"CREATE USER 'y\' IDENTIFIED BY <secret>", "CREATE USER z IDENTIFIED BY <secret>"]


def test_turning_the_log_off_and_on_is_logged(trail):
    for sql in ("SET GLOBAL tessera_audit_log = OFF", "CREATE TABLE unseen (a INT)", "SET GLOBAL tessera_audit_log = ON"):
        run(trail.root, sql)
    assert trail.fields("setting", "statement", "outcome") == [
        ("SET GLOBAL tessera_audit_log = OFF", "attempt"), ("SET GLOBAL tessera_audit_log = ON", "success")]
    assert trail.fields("ddl") == []
