"""Tests the Lua scripts of the Redis port: their transactions, their privileges and their cache.

test_redis_differential.py compares their results with those of Redis, and security/test_hostile_scripts.py has the
attacks. tests/long/clients/redis_libraries.py runs libraries that depend on scripts.
"""
import concurrent.futures
import contextlib
import hashlib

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
        running.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, n INT CHECK (n < 100));"
                      "CREATE USER reader IDENTIFIED BY 'pw'; GRANT SELECT ON redis.* TO reader")
        yield running


@pytest.fixture
def root(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        run(connection, "DELETE FROM d.t")
        yield connection


@pytest.fixture
def redis(cluster):
    with Client(cluster.redis) as client:
        assert client.pipeline(["FLUSHALL", "SCRIPT FLUSH"]) == ["OK", "OK"]
        yield client


@pytest.fixture
def far(cluster, redis):
    """A connection to the other SQL daemon. Each daemon has its own range of connection ids."""
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            client = stack.enter_context(Client(cluster.redis))
            if abs(client("CLIENT", "ID") - redis("CLIENT", "ID")) > 100000:
                break
        else:
            pytest.fail("all connections have reached one daemon")
        yield client


@pytest.fixture
def reader(cluster):
    with Client(cluster.redis) as client:
        assert client("AUTH", "reader", "pw") == "OK"
        yield client


def codes(replies):
    return [reply.split()[0] if isinstance(reply, Error) else reply for reply in replies]


def sha1(script):
    return hashlib.sha1(script.encode()).hexdigest()


def wait_for_row_lock(root, number):
    query = f"SELECT 1 FROM information_schema.processlist WHERE id = {number} AND state = 'Waiting for row lock'"
    assert wait_until(lambda: run(root, query))


def lock_key(connection, name):
    run(connection, f"SELECT 1 FROM redis.keyspace WHERE db = 0 AND name = '{name}' FOR UPDATE")


# ---- transactions ----

def test_a_script_sees_its_own_writes_in_keys_rows_and_scans(redis, root):
    script = """redis.call('SET', KEYS[1], 1) redis.call('INCR', 'other') redis.call('HSET', KEYS[2], 'n', 5)
        redis.call('SELECT', 1) redis.call('SET', KEYS[1], 2) redis.call('SELECT', 0)
        return {redis.call('INCR', KEYS[1]), redis.call('HINCRBY', KEYS[2], 'n', 1), redis.call('DBSIZE'),
                redis.call('HMGET', KEYS[2], 'n', 'nosuch'), redis.call('SELECT', 1)}"""
    assert redis("EVAL", script, 2, "a", "sql:d.t:1") == [2, 6, 2, [b"6", None], "OK"]
    assert (redis("GET", "a"), run(root, "SELECT * FROM d.t")) == (b"2", ((1, 6),))


def test_a_script_uses_a_hash_with_a_row_for_each_field(redis):
    fill = "for i = 1, 2000 do redis.call('HSET', KEYS[1], 'field' .. i, i) end return redis.call('DBSIZE') + redis.call('HLEN', KEYS[1])"
    change = """return {redis.call('HINCRBY', 'h', 'field7', 1), redis.call('HDEL', 'h', 'field8'), redis.call('HGET', 'h', 'field7'),
        redis.call('RENAME', 'h', 'g'), redis.call('HSETNX', 'g', 'field9', 0), #redis.call('HGETALL', 'g')}"""
    assert redis("EVAL", fill, 1, "h") == 2001
    assert redis("EVAL", change, 0) == [8, 1, b"8", "OK", 0, 3998]
    assert redis("EVAL_RO", "return {redis.call('HGET', 'g', 'field7'), redis.call('HMGET', 'g', 'field8', 'field9')}", 0) == [
        b"8", [None, b"9"]]


def test_a_script_can_create_the_keyspace(redis, root):
    run(root, "DROP DATABASE redis")
    assert redis("EVAL_RO", "return redis.call('GET', 'a')", 0) is None
    assert redis("EVAL", "return redis.call('HINCRBY', 'sql:d.t:1', 'n', 1) + redis.call('INCR', 'a')", 0) == 2


def test_an_error_of_lua_keeps_the_writes_and_one_of_sql_undoes_them(redis, root):
    assert "boom" in redis("EVAL", "redis.call('SET', 'a', 1) error('boom')", 0)
    script = "redis.call('SET', 'a', 2) pcall(redis.pcall, 'HSET', 'sql:d.t:1', 'n', 100) return redis.pcall('SET', 'b', 2)"
    assert "3819" in redis("EVAL", script, 0)
    assert redis("MGET", "a", "b") == [b"1", None]


def test_scripts_work_in_pipelines_and_transactions(redis):
    add = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
    commands = ["SET a 1", ("EVAL", add, 1, "a", 2), "INCR a", ("EVALSHA", sha1(add), 1, "a", "x"), ("EVALSHA", "0" * 40, 0),
                ("EVAL_RO", add, 1, "a", 1), ("EVALSHA", sha1(add), 1, "a", 10), "GET a"]
    expected = ["OK", 3, 4, "ERR", "NOSCRIPT", "ERR", 14, b"14"]
    assert codes(redis.pipeline(commands)) == expected
    assert codes(redis.pipeline(["MULTI", *commands, "EXEC"])[-1]) == expected
    greedy = ("EVAL", "return ('x'):rep(1e9)", 0)
    assert codes(redis.pipeline(["INCR a", greedy, "INCR a", "MULTI", "INCR a", greedy, "EXEC", "GET a"])) == [
        15, "ERR", 16, "OK", "QUEUED", "QUEUED", "EXECABORT", b"16"]


def test_the_victim_of_a_deadlock_runs_again_from_a_clean_state(redis, root):
    """The SQL transaction is older and has changed more rows, so the script is the victim."""
    number = redis.pipeline(["MSET a 0 b 0", "CLIENT ID"])[1]
    script = """local runs = (rawget(_G, 'runs') or 0) + 1 rawset(_G, 'runs', runs)
        local a = redis.call('INCR', 'a') local _, b = pcall(redis.call, 'INCR', 'b') redis.call('SELECT', 1)
        return {runs, a, b}"""
    run(root, "BEGIN")
    run(root, "INSERT d.t VALUES " + ", ".join(f"({i}, 0)" for i in range(50)))
    lock_key(root, "b")
    redis.send([("EVAL", script, 0)])
    wait_for_row_lock(root, number)
    run(root, "UPDATE redis.keyspace SET value = '10' WHERE db = 0 AND name = 'a'")
    run(root, "COMMIT")
    assert (redis.read(), redis("MGET", "a", "b")) == ([1, 11, 1], [b"11", b"1"])


def test_concurrent_scripts_are_serializable(cluster, redis):
    move = "redis.call('SET', ARGV[1], (redis.call('GET', ARGV[1]) or 0) - 3) return redis.call('INCRBY', ARGV[2], 3)"
    audit = "local sum = 0 for i = 0, 4 do sum = sum + (redis.call('GET', 'a' .. i) or 0) end return sum"

    def work(number):
        with Client(cluster.redis) as client:
            for i in range(15):
                keys = f"a{(number + i) % 5}", f"a{(3 * i) % 5}"
                assert isinstance(client("EVAL", move, *((2, *keys) if number % 2 else (0,)), *keys), int)
                assert client("EVAL_RO", audit, 0) == 0
                client("EVAL", "redis.call('SET', KEYS[1], (redis.call('GET', KEYS[1]) or 0) + 1)", 1, "count")

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    assert redis("GET", "count") == b"60"


def test_declared_keys_are_read_together(cluster, redis):
    def requests():
        return sum(int(run(each, "SHOW GLOBAL STATUS LIKE 'Tessera_shard_requests'")[0][1]) for each in daemons)

    with contextlib.ExitStack() as stack:
        daemons = [stack.enter_context(pymysql.connect(host="127.0.0.1", port=port, user="root")) for port in cluster.sql_ports()]
        for verb, command in ("EVAL", "INCR"), ("EVAL_RO", "STRLEN"):
            before = requests()
            script = f"local sum = 0 for _, key in ipairs(KEYS) do sum = sum + redis.call('{command}', key) end return sum"
            assert redis(verb, script, 100, *range(100)) == 100
            assert 0 < requests() - before < 40


# ---- accounts ----

def test_a_script_has_the_privileges_of_its_caller(redis, reader):
    redis.pipeline(["SET a 1", "HSET sql:d.t:1 n 1"])
    assert codes(reader.pipeline([
        ("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, "a"), ("EVAL", "return redis.pcall('SET', KEYS[1], 2)", 1, "a"),
        ("EVAL", "redis.pcall('DEL', 'a')", 0), ("EVAL", "redis.pcall('FLUSHALL')", 0),
        ("EVAL_RO", "redis.pcall('HGET', 'sql:d.t:1', 'n')", 0), "GET a"])) == [b"1", *["NOPERM"] * 4, b"1"]


def test_a_script_counts_as_one_query(cluster, redis, root):
    run(root, "CREATE USER bob IDENTIFIED BY 'pw' WITH MAX_QUERIES_PER_HOUR 2")
    run(root, "GRANT ALL ON redis.* TO bob")
    with Client(cluster.redis) as bob:
        assert bob.pipeline(["AUTH bob pw", ("EVAL", "return redis.call('INCR', 'a') + redis.call('INCR', 'b')", 0),
                             ("EVAL", "return 1", 0)]) == ["OK", 2, 1]
        assert "1226" in bob("EVAL", "return 1", 0)


# ---- the cache ----

def test_all_daemons_know_a_script_and_only_for_its_account(redis, far, reader):
    name = redis("SCRIPT", "LOAD", "return 7")
    assert name.decode() == sha1("return 7")
    assert codes(reader.pipeline([("EVALSHA", name, 0), ("SCRIPT", "EXISTS", name), "SCRIPT FLUSH"])) == ["NOSCRIPT", [0], "OK"]
    assert far.pipeline(["MULTI", ("EVALSHA_RO", name.upper(), 0), "EXEC"])[-1] == [7]
    redis("EVAL", "return 8", 0)
    assert far("SCRIPT", "EXISTS", sha1("return 8"), sha1("return 9"), "x") == [1, 0, 0]
    assert far("SCRIPT", "FLUSH", "ASYNC") == "OK"
    assert codes([redis("EVALSHA", name, 0), far("EVALSHA", name, 0)]) == ["NOSCRIPT"] * 2


def test_an_account_displaces_only_its_own_unused_scripts(redis, reader):
    other = reader("SCRIPT", "LOAD", "return 1")
    unused, used = (redis("SCRIPT", "LOAD", f"return {i}") for i in (2, 3))
    for i in range(10):
        assert redis.pipeline([("EVAL", f"return {i} --" + "x" * 500000, 0), ("EVALSHA", used, 0)]) == [i, 3]
    assert (redis("SCRIPT", "EXISTS", unused, used), reader("EVALSHA", other, 0)) == ([0, 1], 1)


def test_the_cache_has_a_limit_for_all_accounts(cluster, redis, root):
    small = redis("SCRIPT", "LOAD", "return 1")
    scripts = [f"return {i} --" + "x" * 500000 for i in range(8)]
    run(root, "CREATE USER " + ", ".join(f"u{i}" for i in range(9)))
    assert wait_until(lambda: redis("AUTH", "u8", "") == "OK")
    for i in range(9):
        redis.pipeline([("AUTH", f"u{i}", ""), *(("SCRIPT", "LOAD", each) for each in scripts)])
    kept = [sum(redis.pipeline([("AUTH", f"u{i}", ""), ("SCRIPT", "EXISTS", *map(sha1, scripts))])[1]) for i in range(9)]
    assert sum(kept) == (32 << 20) // 501036 and min(kept) >= 7
    assert redis.pipeline(["RESET", ("EVALSHA", small, 0)]) == ["RESET", 1]


# ---- ending a script ----

def test_script_kill_undoes_a_script_of_the_same_account_on_any_daemon(redis, far, reader):
    assert codes([far("SCRIPT", "KILL")]) == ["NOTBUSY"]
    reader.send([("EVAL_RO", "while true do end", 0)])
    redis.send(["INCR a", ("EVAL", "redis.call('INCR', 'a') while true do pcall(error) end", 0), "INCR a"])
    assert wait_until(lambda: far("SCRIPT", "KILL") == "OK")
    assert [redis.read() for _ in range(3)] == [1, "ERR Script killed by user with SCRIPT KILL", 2]
    assert codes([far("SCRIPT", "KILL")]) == ["NOTBUSY"]
    assert far("AUTH", "reader", "pw") == "OK" and wait_until(lambda: far("SCRIPT", "KILL") == "OK")
    assert "killed" in reader.read()


@pytest.mark.slow
def test_an_endless_script_ends_by_default(redis):
    assert "30 s" in redis("EVAL", "redis.call('SET', KEYS[1], 1) while true do end", 1, "endless")
    assert redis("EXISTS", "endless") == 0


def test_max_execution_time_ends_a_script(cluster, redis, root):
    run(root, "SET GLOBAL max_execution_time = 50")
    try:
        with Client(cluster.redis) as client:
            assert "max_execution_time" in client("EVAL", "while true do end", 0)
    finally:
        run(root, "SET GLOBAL max_execution_time = 0")
