"""Tests that clients of the Redis and HTTP ports cannot escape memory limits, KILL or the lock after failed logins."""
import contextlib
import pathlib
import select
import socket

import pymysql
import pytest

from live import Cluster, cpu_seconds, free_port, wait_until
from queries import run
from resp import Client, Error, encode

MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster():
    redis, http = free_port(), free_port()
    with Cluster("--embedded", "--redis-port", str(redis), "--http-port", str(http)) as running, Client(redis) as client:
        running.redis, running.http = redis, http
        client("SET", "a", 1)
        running.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, at DATETIME); INSERT d.t VALUES (1, '2020-01-01');"
                      "CREATE USER eve IDENTIFIED BY 'pw'; GRANT ALL ON redis.* TO eve; GRANT SELECT, ALTER ON d.t TO eve;"
                      "CREATE USER `default` IDENTIFIED BY 'pw'")
        yield running


@pytest.fixture
def root(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        yield connection
        run(connection, "SET GLOBAL tessera_account_max_memory_bytes = DEFAULT, GLOBAL connect_timeout = DEFAULT")


@pytest.fixture
def eve(cluster):
    with Client(cluster.redis) as client:
        assert client("AUTH", "eve", "pw") == "OK"
        yield client


def held_bytes(root):
    return sum(row[0] for row in run(root, "SELECT CURRENT_USE FROM information_schema.ACCOUNT_RESOURCE_USAGE "
                                           "WHERE USER = 'eve' AND RESOURCE = 'memory_bytes'"))


def limit_memory(root, size):
    wait_until(lambda: held_bytes(root) < MIB)
    run(root, f"SET GLOBAL tessera_account_max_memory_bytes = {size}")


def send_until_blocked(connection, data):
    connection.settimeout(0.5)
    rest = memoryview(data)
    with contextlib.suppress(TimeoutError, ConnectionError):
        while rest:
            rest = rest[connection.send(rest):]
    connection.settimeout(30)


def is_gone(root, number):
    return not run(root, f"SELECT 1 FROM information_schema.PROCESSLIST WHERE id = {number}")


# ---- memory ----

def test_an_unfinished_command_cannot_exceed_the_memory_limit(root, eve):
    limit_memory(root, 2 * MIB)
    send_until_blocked(eve.socket, encode("ECHO", bytes(20 * MIB))[:-9])
    assert "memory limit" in eve.read()


def test_a_stalled_pipeline_cannot_exceed_the_memory_limit(root, eve):
    limit_memory(root, 2 * MIB)
    send_until_blocked(eve.socket, encode("ECHO", bytes(1000)) * 60000)
    assert held_bytes(root) < 6 * MIB


def test_a_client_cannot_keep_its_input_by_logging_out(eve):
    echo = encode("ECHO", bytes(16 * MIB))
    eve.socket.sendall(echo + encode("RESET") + encode("PING") * (2 * MIB))
    with pytest.raises(ConnectionError):  # Closing with unread input may also discard the end of the echo.
        for _ in range(3):
            eve.read()


@pytest.mark.parametrize("command", ["HLEN", "HGETALL"])
def test_a_hash_of_many_fields_is_refused_before_it_takes_memory(cluster, root, eve, command):
    process = pathlib.Path(f"/proc/{cluster.pid(cluster.nodes()[0])}")

    def peak_kb():
        return int((process / "status").read_text().split("VmHWM:")[1].split()[0])

    run(root, "REPLACE redis.keyspace (name, is_hash, value) VALUES ('wide', 1, REPEAT(x'00', 6000000))")
    limit_memory(root, (40 if command == "HLEN" else 150) * MIB)
    (process / "clear_refs").write_text("5")  # This resets the peak.
    before = peak_kb()
    assert isinstance(eve(command, "wide"), Error)
    assert peak_kb() - before < (60 if command == "HLEN" else 200) * 1024


def test_a_body_in_small_chunks_cannot_exceed_the_memory_limit(cluster, root):
    limit_memory(root, MIB)
    with socket.create_connection(("127.0.0.1", cluster.http), timeout=30) as connection:
        connection.sendall(b"POST /0.1.0/batch HTTP/1.1\r\nX-API-KEY: eve.pw\r\nTransfer-Encoding: chunked\r\n\r\n"
                           + (b"1000\r\n" + bytes(4096) + b"\r\n") * 768)
        assert connection.recv(12) == b"HTTP/1.1 503"


# ---- time ----

def test_kill_ends_a_long_transaction_that_never_waits(cluster, root, eve):
    run(root, "REPLACE redis.keyspace (name, is_hash, value) VALUES ('bad', 1, CONCAT(REPEAT(x'00', 4000000), x'05'))")
    number, pid = eve("CLIENT", "ID"), cluster.pid(cluster.nodes()[0])
    eve.pipeline(["MULTI", "INCR a"] + ["HLEN bad"] * 30000)
    before = cpu_seconds(pid)
    eve.send(["EXEC"])
    wait_until(lambda: cpu_seconds(pid) > before + 0.5)
    run(root, f"KILL {number}")
    wait_until(lambda: is_gone(root, number))
    assert run(root, "SELECT value FROM redis.keyspace WHERE db = 0 AND name = 'a' FOR UPDATE")[0] == (b"1",)


def test_a_command_that_runs_in_memory_is_listed_and_can_be_killed(cluster, root, eve):
    number, pid = eve.pipeline([("HSET", "long", "a" * 1000000, 1), "CLIENT ID"])[1], cluster.pid(cluster.nodes()[0])
    before = cpu_seconds(pid)
    eve.send([("HSCAN", "long", 0, "MATCH", "*" + "a" * 500000 + "b")])
    wait_until(lambda: cpu_seconds(pid) > before + 0.3)
    assert run(root, f"SELECT info FROM information_schema.PROCESSLIST WHERE id = {number}")[0] == ("hscan",)
    run(root, f"KILL QUERY {number}")
    assert "1317" in eve.read()
    assert run(root, f"SELECT command FROM information_schema.PROCESSLIST WHERE id = {number}")[0] == ("Sleep",)


def test_sending_does_not_postpone_the_timeout_of_the_login(cluster, root):
    run(root, "SET GLOBAL connect_timeout = 2")
    with Client(cluster.redis) as stranger, socket.create_connection(("127.0.0.1", cluster.http), 60) as browser:
        browser.sendall(b"POST /0.1.0/d/t/pk-read HTTP/1.1\r\nX-Slow: ")
        with pytest.raises(ConnectionError):
            for _ in range(300):
                stranger("PING")
                with contextlib.suppress(ConnectionError):
                    browser.sendall(b"a")
                select.select([stranger.socket], [], [], 0.1)
        with pytest.raises(ConnectionError):
            for _ in range(300):
                browser.sendall(b"a")
                select.select([], [], [], 0.1)


# ---- failed logins ----

def test_a_locked_account_does_not_confirm_its_password(cluster, root):
    run(root, "CREATE USER tls IDENTIFIED BY 'pw' REQUIRE SSL FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 1")
    with Client(cluster.redis) as stranger:
        *_, wrong, right = stranger.pipeline(["AUTH tls x"] * 3 + ["AUTH tls pw"])
    assert "3955" in wrong and right == wrong


@pytest.mark.parametrize("plugin", ["caching_sha2_password", "mysql_native_password"])
def test_a_right_guess_does_not_overtake_the_wrong_ones(cluster, root, plugin):
    run(root, f"CREATE USER {plugin} IDENTIFIED WITH {plugin} BY 'pw' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1")
    with contextlib.ExitStack() as stack:
        # A connection that has logged in gets its account's share of the time, so the owner does not guess.
        owner, *wrong, right = (stack.enter_context(Client(cluster.redis)) for _ in range(21))
        assert owner("AUTH", plugin, "pw") == "OK"
        for guesser in right, *wrong:
            guesser("PING")
        for guesser in wrong:
            guesser.send([f"AUTH {plugin} x"])
        assert "3955" in right("AUTH", plugin, "pw")


def test_the_fast_path_of_the_mysql_port_does_not_judge_a_guess(cluster, root, monkeypatch):
    def guess(user):
        pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, password="pw", ssl_disabled=True).close()

    def leave(*_):
        raise ConnectionAbortedError

    run(root, "CREATE USER fast IDENTIFIED BY 'pw' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1")
    guess("fast")
    guess("eve")
    monkeypatch.setattr(pymysql._auth, "sha2_rsa_encrypt", leave)  # Only the full path encrypts the password.
    guess("eve")
    with pytest.raises(pymysql.OperationalError):
        guess("fast")


# ---- expiry ----

def test_a_time_to_live_needs_the_privilege_to_delete(cluster, root):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="eve", password="pw") as eve:
        def alter(comment):
            run(eve, f"ALTER TABLE d.t COMMENT '{comment}'")

        with pytest.raises(pymysql.MySQLError, match="DELETE command denied"):
            alter("NDB_TABLE=TTL=1@at")
        run(root, "ALTER TABLE d.t COMMENT 'NDB_TABLE=TTL=4000000000@at'")
        with pytest.raises(pymysql.MySQLError, match="DELETE command denied"):
            alter("NDB_TABLE=TTL=1@at")
        alter("The option stays.")
        alter("NDB_TABLE=TTL=OFF")
    assert len(run(root, "SELECT * FROM d.t")) == 1
