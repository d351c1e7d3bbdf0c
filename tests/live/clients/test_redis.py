"""Tests what the Redis port adds to the commands of Redis: tables, accounts, limits and failures.

test_redis_differential.py and tests/long/clients/valkey_suite.py test the commands themselves.
"""
import concurrent.futures
import contextlib
import socket
import ssl
import threading
import zlib

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import run
from resp import Client, Error


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--sql", "2", "--shards", "4", "--memory", "1G", "--redis-port", str(port)) as running:
        running.redis = port
        running.mysql("CREATE DATABASE d;"
                      "CREATE TABLE d.t (id INT PRIMARY KEY, n INT CHECK (n < 100), s VARCHAR(9) DEFAULT 'new', u INT UNIQUE);"
                      "CREATE TABLE d.`a.b` (name VARCHAR(9), day DATETIME, v DOUBLE, PRIMARY KEY (name, day))")
        yield running


@pytest.fixture
def root(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        run(connection, "DELETE FROM d.t")
        yield connection


@pytest.fixture
def redis(cluster):
    with Client(cluster.redis) as client:
        assert client("FLUSHALL") == "OK"
        yield client


def codes(replies):
    """Shortens each error to its code."""
    return [reply.split()[0] if isinstance(reply, Error) else reply for reply in replies]


def rows(connection, text):
    return list(run(connection, text))


# ---- the keyspace ----

def test_keys_are_rows_of_a_table(redis, root):
    redis.pipeline(["SET a 1", "SET b 2 PXAT 4102444800123", "SELECT 3", "SET a 3"])
    assert rows(root, "SELECT db, name, value, CAST(expires_at AS CHAR) FROM redis.keyspace ORDER BY db, name") == [
        (0, b"a", b"1", None), (0, b"b", b"2", "2100-01-01 00:00:00.123"), (3, b"a", b"3", None)]
    run(root, "INSERT redis.keyspace (db, name, is_hash, value) VALUES (3, 'c', 0, '41'), (3, 'bad', 1, x'7f00')")
    assert codes(redis.pipeline(["INCR c", "HGET bad f", "DEL bad"])) == [42, "ERR", 1]


@pytest.mark.parametrize("count", [20, 300])
def test_overwrites_lock_in_key_order(cluster, redis, root, count):
    """Two clients that name the same keys in different orders would otherwise deadlock. 300 keys take three statements."""
    keys = [f"k{i:03}" for i in range(count)]
    unlocked = (f"SELECT name FROM redis.keyspace FORCE INDEX (PRIMARY) WHERE db = 0 AND name IN {tuple(keys)} "
                "ORDER BY name FOR UPDATE SKIP LOCKED")
    assert redis("MSET", *(word for key in keys for word in (key, "old"))) == "OK"
    run(root, "BEGIN")
    run(root, f"SELECT 1 FROM redis.keyspace WHERE db = 0 AND name = '{keys[count // 2]}' FOR UPDATE")
    redis.send(["MSET " + " ".join(f"{key} new" for key in reversed(keys))])
    assert wait_until(lambda: cluster.mysql(unlocked, "-N").split() == keys[count // 2 + 1:])
    run(root, "ROLLBACK")
    assert redis.read() == "OK"
    assert redis("MGET", *keys) == [b"new"] * count


def test_only_a_write_creates_the_keyspace(redis, root):
    run(root, "DROP DATABASE redis")
    run(root, "INSERT d.t (id, n) VALUES (1, 5)")
    reads = ["GET a", "HGET sql:d.t:1 n", "TTL a", "DBSIZE", "SCAN 0", "KEYS *", "RANDOMKEY", "INFO keyspace"]
    expected = [None, b"5", -2, 0, [b"0", []], [], None, b"# Keyspace\r\n"]
    assert redis.pipeline(reads) == [redis(*read.split()) for read in reads] == expected
    assert rows(root, "SHOW DATABASES LIKE 'redis'") == []
    run(root, "SET GLOBAL super_read_only = ON")
    try:
        assert codes(redis.pipeline(["GET a", "SET a 1", "GET a"])) == [None, "READONLY", None]
    finally:
        run(root, "SET GLOBAL read_only = OFF")
    assert redis.pipeline(["WATCH a", "MULTI", "INCR a", "EXEC", "GET a"])[3:] == [[1], b"1"]


def test_an_expired_key_is_absent_and_then_purged(redis, root):
    redis.pipeline(["SET a 5 PX 30", "HSET h f v", "PEXPIRE h 30"])
    wait_until(lambda: redis("EXISTS", "a", "h") == 0)
    assert redis.pipeline(["DBSIZE", "KEYS *", "INCR a", "TTL a"]) == [0, [], 1, -1]
    run(root, "SET tessera_show_expired_rows = ON")
    wait_until(lambda: rows(root, "SELECT name FROM redis.keyspace") == [(b"a",)])


def test_scan_returns_each_key_once_from_any_connection(cluster, redis):
    twins = [b"plumless", b"buckeroo"]
    assert zlib.crc32(twins[0]) == zlib.crc32(twins[1])
    keys = twins + [b"k%d" % i for i in range(40)]
    redis.pipeline([("SET", key, 1) for key in keys])
    cursor, found = 0, []
    while cursor != b"0":
        with Client(cluster.redis) as other:
            cursor, page = other("SCAN", cursor, "COUNT", 1)
        found += page
    assert sorted(found) == sorted(keys)


def test_keys_and_flushall_work_on_many_pages(redis):
    redis("MSET", *(word for i in range(10500) for word in (f"k{i}", i)))
    assert len(set(redis("KEYS", "*"))) == 10500
    assert len(redis("KEYS", "k1*")) == 1611
    assert redis.pipeline(["FLUSHALL", "DBSIZE"]) == ["OK", 0]


def test_limits_get_errors_and_leave_the_key_alone(redis):
    large = b"x" * (9 << 20)
    assert codes(redis.pipeline([("SET", "k" * 3000, 1), ("SET", "k" * 3001, 1), "SETRANGE s 999999999 x"])) == ["OK", "ERR", "ERR"]
    assert codes(redis.pipeline([("HSET", "h", "a", large), ("HSET", "h", "b", large), "HLEN h"])) == [1, 1, 2]
    assert redis("HGET", "h", "a") == large
    assert "memory" in redis("HRANDFIELD", "h", -10**12)
    assert "does not support lists" in redis("LPUSH", "l", 1)


def info(client, *sections):
    return dict(line.split(":", 1) for line in client("INFO", *sections).decode().split("\r\n") if ":" in line)


def test_info_counts_for_the_whole_cluster(cluster, redis):
    before = info(redis)
    redis.pipeline([("SET", "a", "v" * 100000, "EX", 1000), "SET b 1 PX 1"])
    for _ in range(6):  # The connections go to both SQL daemons.
        with Client(cluster.redis) as other:
            other.pipeline(["MGET a a nosuch", "INCR n", "MULTI", "HGET nosuch f", "EXEC"])
    after = info(redis)
    growth = {name: int(after[name]) - int(before[name]) for name in ("keyspace_hits", "keyspace_misses", "total_commands_processed")}
    assert growth == {"keyspace_hits": 12, "keyspace_misses": 12, "total_commands_processed": 33}
    assert int(after["used_memory"]) > 100000
    assert wait_until(lambda: int(info(redis, "stats")["expired_keys"]) > int(before["expired_keys"]))
    keys, ttl = info(redis, "keyspace")["db0"].split(",avg_ttl=")
    assert keys == "keys=2,expires=1" and 0 < int(ttl) <= 1000000


# ---- rows of tables ----

def test_a_row_is_a_hash(redis, root):
    assert redis.pipeline(["HSET sql:d.t:1 n 5", "HINCRBY sql:d.t:1 N 2", "HGETALL sql:d.t:1", "HMGET sql:d.t:1 s u nosuch"]) == [
        1, 7, [b"id", b"1", b"n", b"7", b"s", b"new"], [b"new", None, None]]
    assert redis.pipeline(["HDEL sql:d.t:1 s", "HSET sql:d.t:1 id 1 u 3 u 4", "TYPE sql:d.t:1"]) == [1, 1, "hash"]
    assert rows(root, "SELECT * FROM d.t") == [(1, 7, None, 4)]
    assert redis.pipeline(["DEL sql:d.t:1 sql:d.t:1 sql:d.t:2", "HGETALL sql:d.t:1"]) == [1, []]


def test_separators_are_escaped(redis, root):
    key = r"sql:d.a\.b:x\:y\\:2024-01-02 03\:04\:05"
    assert redis("HSET", key, "v", "0.5") == 1
    assert rows(root, "SELECT name, CAST(day AS CHAR), v FROM d.`a.b`") == [("x:y\\", "2024-01-02 03:04:05", 0.5)]


def test_a_float_comes_back_as_it_was_stored(redis, root):
    run(root, "CREATE TABLE d.floats (id INT PRIMARY KEY, f FLOAT)")
    for number in (b"16777216", b"0.1", b"-1.2345678", b"3.402823466e38"):
        assert redis.pipeline([["HSET", "sql:d.floats:1", "f", number], "HGET sql:d.floats:1 f"])[1] == number


def test_an_increment_begins_with_the_stored_number_and_is_not_rounded(redis, root):
    run(root, "CREATE TABLE d.sums (id INT PRIMARY KEY, f FLOAT, d DECIMAL(30,2), z INT(5) ZEROFILL, e ENUM('1', '5', '2'))")
    run(root, "INSERT d.sums VALUES (1, 1234567, 1234567890123456789012.10, 42, '1')")
    assert codes(redis.pipeline([f"HINCRBYFLOAT sql:d.sums:1 {each}" for each in ("f 1", "d 0.1", "d 0.004", "z 0.4", "z 1e1")])) == [
        b"1234568", b"1234567890123456789012.20", "ERR", "ERR", b"52"]
    assert codes(redis.pipeline(["HINCRBY sql:d.sums:1 z 1", "HINCRBY sql:d.sums:1 e 2"])) == [53, "ERR"]
    assert rows(root, "SELECT f + 0e0, CAST(d AS CHAR), z, e FROM d.sums") == [(1234568, "1234567890123456789012.20", 53, "1")]


def test_an_unknown_field_hides_no_column_and_changes_none(redis, root):
    run(root, "CREATE TABLE d.odd (id INT PRIMARY KEY, ü INT, h INT INVISIBLE DEFAULT 9)")
    run(root, "INSERT d.odd VALUES (1, 5)")
    assert redis.pipeline(["HMGET sql:d.odd:1 h nosuch", "HGET sql:d.odd:1 h", "HINCRBY sql:d.odd:1 h 1"]) == [[b"9", None], b"9", 10]
    assert redis.pipeline(["MULTI", "HDEL sql:d.odd:1 nosuch", "HINCRBY sql:d.odd:1 h 1", "EXEC"])[-1] == [0, 11]
    assert "1054" in redis.pipeline(["HINCRBY sql:d.odd:1 Ü 1"])[0]
    assert rows(root, "SELECT ü, h FROM d.odd") == [(5, 11)]


def test_ill_formed_text_is_not_stored(redis, root):
    redis("HSET", "sql:d.t:1", "s", "é")
    for key in "sql:d.t:1", "sql:d.t:2":
        assert "1366" in redis("HSET", key, "s", b"a\xff")
    for statement in b"INSERT d.t (id, s) VALUES (2, 'a\xff')", b"UPDATE d.t SET s = 'a\xff'":
        with pytest.raises(pymysql.MySQLError, match="1366"):
            root.query(statement)
    assert rows(root, "SELECT s FROM d.t") == [("é",)]


def test_two_spellings_of_a_key_lose_no_update(redis, root):
    assert redis.pipeline(["HINCRBY sql:d.t:1 n 1", "HINCRBY sql:d.t:01 n 1", "HINCRBY sql:d.t:1 n 1"]) == [1, 2, 3]
    assert redis.pipeline(["DEL sql:d.t:01", "HSET sql:d.t:1 n 5", "HSET sql:d.t:2 n 6", "HSET sql:d.t:02 u 7"]) == [1] * 4
    assert rows(root, "SELECT id, n, u FROM d.t ORDER BY id") == [(1, 5, None), (2, 6, 7)]


@pytest.mark.parametrize("command, text", [
    ("HSET sql:d.t:1 n abc", "1366"), ("HSET sql:d.t:1 nosuch 1", "1054"), ("HSET sql:d.t:1 id 2", "primary key"),
    ("HGET sql:d.t:1.5 n", "key column"), ("HGET sql:d.t:1:2 n", "has 1 column"), ("HGET sql:d.nosuch:1 n", "1146"),
    ("HGET sql:d.t:1:2 n", "colon"), ("HEXPIRE sql:d.t:1 5 FIELDS 1 n", "a key for each field"),
    ("HGET sql:d n", "sql:DATABASE.TABLE"), ("SET sql:d.t:1 x", "WRONGTYPE"), ("EXPIRE sql:d.t:1 5", "WRONGTYPE")])
def test_a_bad_command_on_a_row_says_why(redis, root, command, text):
    assert text in redis(*command.split())
    assert rows(root, "SELECT * FROM d.t") == []


def test_the_writes_of_a_pipeline_fail_separately(redis, root):
    commands = [each for i in range(20) for each in (f"HSET sql:d.t:{i} n {100 if i % 7 == 3 else i}", "INCR count")]
    assert codes(redis.pipeline(commands)) == [each for i in range(20) for each in ("ERR" if i % 7 == 3 else 1, i + 1)]
    assert rows(root, "SELECT COUNT(*) FROM d.t") == [(17,)]


# ---- transactions ----

def test_a_violated_constraint_undoes_the_whole_transaction(redis, root):
    replies = redis.pipeline(["MULTI", "SET a 1", "HSET sql:d.t:1 u 5", "HSET sql:d.t:2 u 5", "EXEC", "EXISTS a sql:d.t:1"])
    assert codes(replies[-2:]) == ["EXECABORT", 0]


@pytest.mark.parametrize("key, change", [("a", "UPDATE redis.keyspace SET value = '2'"), ("sql:d.t:1", "UPDATE d.t SET n = 2")])
def test_watch_notices_a_change_through_sql(redis, root, key, change):
    redis.pipeline(["SET a 1", "HSET sql:d.t:1 n 1"])
    assert redis.pipeline([f"WATCH {key}", "MULTI", "INCR b", "EXEC", f"WATCH {key}"])[3] == [1]
    run(root, change)
    assert redis.pipeline(["MULTI", "INCR b", "EXEC"])[2] is None


def test_concurrent_transactions_are_serializable(cluster, redis):
    def work(number):
        with Client(cluster.redis) as client:
            for i in range(25):
                moved = client.pipeline(["MULTI", f"DECRBY a{(number + i) % 5} 3", f"INCRBY a{i % 5} 3", "EXEC"])[-1]
                assert isinstance(moved, list), moved
                assert sum(int(each or 0) for each in client("MGET", *(f"a{k}" for k in range(5)))) == 0
                while True:
                    count = int(client.pipeline(["WATCH count", "GET count"])[1] or 0)
                    if client.pipeline(["MULTI", f"SET count {count + 1}", "EXEC"])[-1] is not None:
                        break

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    assert redis("GET", "count") == b"100"


def test_a_pipeline_takes_few_requests(cluster, redis, root):
    def requests():
        return sum(int(rows(each, "SHOW GLOBAL STATUS LIKE 'Tessera_shard_requests'")[0][1]) for each in daemons)

    daemons = [pymysql.connect(host="127.0.0.1", port=port, user="root") for port in cluster.sql_ports()]
    for command in "SET k{} 1", "INCR k{}", "GET k{}", "HSET sql:d.t:{} s x":
        before = requests()
        redis.pipeline([command.format(i) for i in range(100)])
        assert 0 < requests() - before < 40, command
    for each in daemons:
        each.close()


# ---- accounts and connections ----

def test_privileges_apply_to_each_command(cluster, redis, root):
    redis.pipeline(["SET a 1", "HSET sql:d.t:1 n 1"])
    run(root, "CREATE USER ann IDENTIFIED BY 'pw'")
    with Client(cluster.redis) as ann:
        assert codes(ann.pipeline(["AUTH ann wrong", "AUTH ann pw"])) == ["WRONGPASS", "OK"]
        commands = ["GET a", "SET a 2", "SCAN 0", "DBSIZE", "FLUSHALL", "INFO keyspace", "WATCH a", "HGET sql:d.t:1 n",
                    "HGET sql:d.nosuch:1 n", "DEL sql:d.t:1"]
        assert codes(ann.pipeline(commands)) == ["NOPERM"] * len(commands)
        run(root, "GRANT SELECT ON redis.* TO ann")
        run(root, "GRANT SELECT (id, n), UPDATE (n) ON d.t TO ann")
        assert codes(ann.pipeline(["SET a 2", "GET a", "DEL a", "HSET sql:d.t:1 n 2", "HGET sql:d.t:1 n", "HGET sql:d.t:1 s",
                                   "HGETALL sql:d.t:1"])) == ["NOPERM", b"1", "NOPERM", 0, b"2", "NOPERM", "NOPERM"]


def test_a_default_account_with_a_password_needs_auth(cluster, root):
    run(root, "CREATE USER `default` IDENTIFIED BY 'pw' REQUIRE SSL")
    try:
        with Client(cluster.redis) as plain:
            assert codes(plain.pipeline(["GET a", "HELLO 3", "AUTH pw"])) == ["NOAUTH", "NOAUTH", "WRONGPASS"]
            assert "unauthenticated" in plain("MSET", *range(20))
        with Client(cluster.redis, ssl.create_default_context(cafile=f"{cluster.data}/tls/ca.pem")) as secure:
            assert secure("HELLO", 3, "AUTH", "default", "pw")[b"proto"] == 3
            assert codes(secure.pipeline(["PING", "RESET", "PING"])) == ["PONG", "RESET", "NOAUTH"]
    finally:
        run(root, "DROP USER `default`")


def test_a_silent_client_is_closed_only_if_it_needs_a_password(cluster, root):
    def count():
        return rows(root, "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'default'")[0][0]

    run(root, "CREATE USER `default`")
    run(root, "SET GLOBAL connect_timeout = 2")
    try:
        with Client(cluster.redis) as silent:
            assert wait_until(count)
            assert silent("PING") == "PONG"
        run(root, "ALTER USER `default` IDENTIFIED BY 'pw'")
        with Client(cluster.redis) as silent, pytest.raises(ConnectionError):
            silent.read()
    finally:
        run(root, "SET GLOBAL connect_timeout = DEFAULT")
        run(root, "DROP USER `default`")


def test_each_command_counts_once_against_the_quota(cluster, redis, root):
    run(root, "CREATE USER bob IDENTIFIED BY 'pw' WITH MAX_QUERIES_PER_HOUR 5")
    run(root, "GRANT ALL ON redis.* TO bob")
    with Client(cluster.redis) as bob:
        assert bob.pipeline(["AUTH bob pw", "INCR a", "INCR a", "INCR a", "GET a", "GET a"]) == ["OK", 1, 2, 3, b"3", b"3"]
        assert "1226" in bob("GET", "a")


def test_read_only_refuses_writes(redis, root):
    run(root, "SET GLOBAL super_read_only = ON")
    try:
        assert codes(redis.pipeline(["SET a 1", "GET a", "INCR a"])) == ["READONLY", None, "READONLY"]
    finally:
        run(root, "SET GLOBAL read_only = OFF")


def test_a_waiting_command_is_listed_and_can_be_killed(redis, root):
    number = redis.pipeline(["SET a 1", "CLIENT ID"])[1]
    run(root, "BEGIN")
    run(root, "SELECT * FROM redis.keyspace FOR UPDATE")
    redis.send(["INCR a", "PING"])
    wait_until(lambda: rows(root, f"SELECT info FROM information_schema.processlist WHERE id = {number}") == [("incr",)])
    run(root, f"KILL QUERY {number}")
    assert "1317" in redis.read()
    run(root, "ROLLBACK")
    assert (redis.read(), redis("GET", "a")) == ("PONG", b"1")
    run(root, f"KILL {number}")
    with pytest.raises(ConnectionError):
        redis.read()


def test_a_client_may_send_everything_before_it_reads(redis):
    value = b"v" * 1000
    redis.send([("ECHO", value)] * 20000)
    redis.socket.shutdown(socket.SHUT_WR)
    assert all(redis.read() == value for _ in range(20000))


def test_a_client_with_tls_may_send_everything_before_it_reads(cluster):
    with Client(cluster.redis, ssl.create_default_context(cafile=f"{cluster.data}/tls/ca.pem")) as secure:
        secure.send([("ECHO", b"v" * 1000)] * 30000)
        assert all(len(secure.read()) == 1000 for _ in range(30000))


def test_the_body_of_an_http_request_is_not_run(cluster, redis):
    with Client(cluster.redis) as browser:
        browser.socket.sendall(b"POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a 1\r\n")
        assert browser.input.read().count(b"\n") == 1
    assert redis("GET", "a") is None


@pytest.mark.slow
def test_no_increment_is_lost_or_repeated_while_daemons_are_killed():
    """An increment without a reply may have counted once, and one with an error has not."""
    port, counts, doubts, is_over = free_port(), [], [], threading.Event()

    def increment():
        while not is_over.is_set():
            with contextlib.suppress(ConnectionError), Client(port) as client:
                while not is_over.is_set():
                    doubts.append(1)
                    reply = client("INCR", "n")
                    doubts.pop()
                    counts.extend([] if isinstance(reply, Error) else [reply])

    with Cluster("--sql", "2", "--memory", "512M", "--redis-port", str(port)) as victim:
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            writers = [pool.submit(increment) for _ in range(6)]
            try:
                for node in ("store1", "sql1", "store2", "sql2"):
                    goal = len(counts) + 100
                    assert wait_until(lambda: len(counts) > goal)
                    victim.tool("kill", node)
                    victim.tool("start", node)
            finally:
                is_over.set()
        for writer in writers:
            writer.result()
        with Client(port) as client:
            assert len(set(counts)) == len(counts) <= max(counts) <= int(client("GET", "n")) <= len(counts) + len(doubts)


@pytest.mark.slow
@pytest.mark.real_timeouts
def test_a_write_to_several_shards_fails_while_one_is_down():
    port = free_port()
    with Cluster("--replicas", "1", "--memory", "512M", "--redis-port", str(port)) as lossy, Client(port) as client:
        keys = [f"k{i}" for i in range(20)]
        assert client.pipeline([["INCR", key] for key in keys]) == [1] * 20
        lossy.tool("kill", "store2")
        for commands in ([["MSET", *(word for key in keys for word in (key, 7))]], [["INCR", key] for key in keys]):
            assert all("store2" in reply and "is down" in reply for reply in client.pipeline(commands))
        lossy.tool("start", "store2")
        assert wait_until(lambda: client("MGET", *keys) == [b"1"] * 20)


def test_acknowledged_writes_survive_a_crash(cluster, redis):
    redis.pipeline([f"SET k{i} {i}" for i in range(50)])
    cluster.restart()
    with Client(cluster.redis) as client:
        assert client("MGET", *(f"k{i}" for i in range(50))) == [b"%d" % i for i in range(50)]
