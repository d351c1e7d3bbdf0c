"""Tests that the work of Redis commands does not grow with the keyspace, or with the repetitions of a write."""
import concurrent.futures
import random
import threading

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import run
from resp import Client

KEY_COUNT = 6000  # Each shard needs more than one step to count its part.
COUNTS = ("SELECT db, COUNT(*), COUNT(expires_at), IFNULL(AVG(TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), expires_at)), 0) "
          "FROM redis.keyspace GROUP BY db ORDER BY db")


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--storage", "2", "--sql", "1", "--shards", "4", "--memory", "512M", "--redis-port", str(port)) as running:
        running.redis = port
        yield running


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True)


@pytest.fixture
def root(cluster):
    with connect(cluster) as connection:
        yield connection


@pytest.fixture
def redis(cluster):
    with Client(cluster.redis) as client:
        assert client("FLUSHALL") == "OK"
        yield client


def fill(redis):
    assert redis("MSET", *(word for i in range(KEY_COUNT) for word in (f"key:{i}", "v"))) == "OK"


def examined(root, action):
    """Returns the rows of the keyspace that the shards have examined for the action."""
    count = ("SELECT COUNT_FETCH FROM performance_schema.table_io_waits_summary_by_table "
             "WHERE OBJECT_SCHEMA = 'redis' AND OBJECT_NAME = 'keyspace'")
    before = run(root, count)[0][0]
    action()
    return run(root, count)[0][0] - before


def check_counts(redis, root):
    """Compares DBSIZE and INFO with a scan, and requires that they need none themselves."""
    expected = run(root, COUNTS)

    def check():
        assert redis("DBSIZE") == sum(row[1] for row in expected if row[0] == 0)
        lines = [line.split(",avg_ttl=") for line in redis("INFO", "keyspace").decode().split()[2:]]
        assert [line[0] for line in lines] == [f"db{db}:keys={keys},expires={expires}" for db, keys, expires, _ in expected]
        assert all(0 <= row[3] - int(line[1]) // 1000 < 60 for row, line in zip(expected, lines))

    check()
    assert examined(root, check) < 100


# ---- counts ----

def test_counts_follow_every_kind_of_write(redis, root):
    fill(redis)
    check_counts(redis, root)
    for commands in (["SET a 1 EX 5000", "EXPIRE key:1 90000", "DEL key:2", ("SET", "long", "v" * 3000000, "EX", 700)],
                     ["PERSIST a", "MOVE key:1 7", "RENAME long key:3", ("HSET", "hash", "f", "v" * 20000), "COPY hash hash DB 15"]):
        redis.pipeline(commands)
        check_counts(redis, root)
    for statement in ("INSERT redis.keyspace (db, name, value) SELECT 200, name, 'v' FROM redis.keyspace WHERE db = 0",
                      "UPDATE redis.keyspace SET expires_at = UTC_TIMESTAMP() + INTERVAL 1 DAY WHERE name LIKE 'key:%5'",
                      "DELETE FROM redis.keyspace WHERE name LIKE 'key:%7'",
                      "ALTER TABLE redis.keyspace FORCE"):
        run(root, statement)
        check_counts(redis, root)
    assert redis("FLUSHDB") == "OK"
    check_counts(redis, root)
    run(root, "TRUNCATE redis.keyspace")
    check_counts(redis, root)


def test_counts_omit_expired_and_uncommitted_keys(cluster, redis, root):
    fill(redis)
    redis("DBSIZE")
    run(root, "INSERT redis.keyspace (db, name, value, expires_at) "
              "SELECT 0, CONCAT('old', name), 'v', UTC_TIMESTAMP(3) - INTERVAL 1000 MICROSECOND FROM redis.keyspace")
    assert redis("DBSIZE") == KEY_COUNT
    assert wait_until(lambda: examined(root, lambda: redis("DBSIZE")) < 100)  # The purge has deleted them.
    with connect(cluster) as other:
        run(other, "BEGIN")
        run(other, "DELETE FROM redis.keyspace WHERE db = 0 AND name IN ('key:1', 'key:2')")
        check_counts(redis, root)
        run(other, "COMMIT")
    assert redis("DBSIZE") == KEY_COUNT - 2


def test_a_transaction_counts_its_own_writes(redis, root):
    fill(redis)
    redis("DBSIZE")
    queue = ["SET a 1", "SET key:1 2", "DBSIZE", "DEL a key:2 key:3", "DBSIZE", "SET key:2 1", "DBSIZE"]
    replies = []
    assert examined(root, lambda: replies.extend(redis.pipeline(["MULTI", *queue, "EXEC"])[-1])) < 100
    assert [replies[i] - KEY_COUNT for i in (2, 4, 6)] == [1, -2, -1]
    assert redis.pipeline(["MULTI", "FLUSHDB", "DBSIZE", "EXEC"])[-1] == ["OK", 0]


def test_dbsize_sees_one_snapshot(cluster, redis, root):
    """Each RENAME removes a key from one shard, and usually adds one to another."""
    fill(redis)
    redis("DBSIZE")
    has_ended = threading.Event()

    def rename(name):
        with Client(cluster.redis) as client:
            while not has_ended.is_set():
                new_name = f"{name.split('/')[0]}/{random.getrandbits(60)}"
                assert client("RENAME", name, new_name) == "OK"
                name = new_name

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(rename, f"key:{i}") for i in range(4)]
        slow = "local n = redis.call('DBSIZE') for i = 1, 300000 do end return redis.call('DBSIZE') - n"
        replies = [redis.pipeline(["DBSIZE"] * 10 + [("EVAL_RO", slow, 0)]) for _ in range(50)]
        has_ended.set()
    assert [writer.result() for writer in writers] == [None] * 4
    assert replies == [[KEY_COUNT] * 10 + [0]] * 50


# ---- scans ----

@pytest.mark.parametrize("count", [10, 100])
def test_scan_examines_each_key_about_once(redis, root, count):
    fill(redis)
    pages = []

    def scan():
        cursor = 0
        while cursor != b"0":
            cursor, names = redis("SCAN", cursor, "COUNT", count)
            pages.append(names)

    assert examined(root, scan) < (3 if count == 10 else 2) * KEY_COUNT
    assert sorted(name for names in pages for name in names) == sorted(b"key:%d" % i for i in range(KEY_COUNT))
    assert {len(names) for names in pages[:-1]} == {count}
    assert redis("DEL", *(f"key:{i}" for i in range(3, KEY_COUNT))) == KEY_COUNT - 3
    assert len(redis("SCAN", 0)[1]) == 3 and redis("RANDOMKEY") and redis("SCAN", 2**40) == [b"0", []]


def test_keys_examines_only_its_prefix(redis, root):
    fill(redis)
    assert examined(root, lambda: redis("KEYS", "key:123*")) == 11
    assert redis.pipeline([("SET", b"\xff" * 3000, 1), ("KEYS", b"\xff\xff*")])[1] == [b"\xff" * 3000]


# ---- long values ----

def test_exists_does_not_read_the_value(redis, root):
    requests = "SELECT SUM(shard_requests) FROM tessera.statement_statistics WHERE period = 'all' AND digest_text LIKE 'KEY BATCH type%'"
    redis("SET", "long", "v" * 3000000, "EX", 1000)
    assert redis.pipeline(["TYPE long", "EXISTS long", "TOUCH long"]) == ["string", 1, 1]
    assert run(root, requests)[0][0] <= 2


PIECE = "x" * 100
LOOPS = {
    "append": "redis.call('APPEND', 'a', piece)",
    "setrange": "redis.call('SETRANGE', 'a', 100 * (10000 - i), piece) redis.call('GETRANGE', 'a', 0, 9)",
    "copy": "redis.call('APPEND', 'b', piece) if i % 5 == 0 then redis.call('COPY', 'b', 'a', 'REPLACE') end",
}


@pytest.mark.parametrize("name", LOOPS)
def test_a_script_keeps_one_copy_of_a_value(redis, name):
    """A copy for each command would take at least a gigabyte."""
    script = f"local piece = ARGV[1] for i = 1, 10000 do {LOOPS[name]} end"
    assert redis("EVAL", script, 0, PIECE) is None
    assert redis("GET", "a") == PIECE.encode() * 10000


def test_a_transaction_keeps_one_copy_of_a_value(redis):
    redis("MULTI")
    for _ in range(10):
        redis.pipeline([("APPEND", "a", PIECE), ("SETRANGE", "a", 0, "y"), "GETRANGE a 0 1"] * 1000)
    assert redis("EXEC") == [reply for i in range(1, 10001) for reply in (100 * i, 100 * i, b"yx")]


def test_replies_keep_the_values_of_their_time(redis):
    a, b, c = (letter * 200 for letter in (b"a", b"b", b"c"))
    hset = "redis.call('HSET', 'h', 'f', ARGV[1]) redis.call('HSET', 'h', 'f', ARGV[1])"
    queue = [("APPEND", "k", a), "GET k", "COPY k copy", ("SETRANGE", "k", 0, b), "RENAME k moved", ("APPEND", "k", c), "GET moved",
             ("EVAL", "redis.call('SET', 'moved', ARGV[1]) return redis.call('GETSET', 'moved', ARGV[2])", 0, a, c),
             ("EVAL", hset, 0, a), "HGET h f", ("EVAL", hset, 0, b), "MGET k copy moved", "HGET h f"]
    assert redis.pipeline(["MULTI", *queue, "EXEC"])[-1] == [200, a, 1, 200, "OK", 200, b, a, None, a, None, [c, a, c], b]


def test_counts_survive_a_failover_and_a_restart(cluster, redis):
    fill(redis)
    redis.pipeline(["DBSIZE", "EXPIRE key:1 5000", "DEL key:2"])
    cluster.crash("store1")
    with connect(cluster) as root:
        check_counts(redis, root)
    cluster.tool("down")
    cluster.up()
    with Client(cluster.redis) as again, connect(cluster) as root:
        assert again("DEL", "key:3") == 1
        check_counts(again, root)


def test_dbsize_is_exact_while_buckets_move(cluster, redis):
    fill(redis)
    has_ended = threading.Event()

    def poll():
        counts = set()
        with Client(cluster.redis) as client:
            while not has_ended.is_set():
                counts.update(client.pipeline(["DBSIZE"] * 10))
        return counts

    with concurrent.futures.ThreadPoolExecutor() as pool:
        readers = [pool.submit(poll) for _ in range(3)]
        try:
            cluster.tool("scale", "--storage", "4", "--memory", "1G")
        finally:
            has_ended.set()
    assert [reader.result() for reader in readers] == [{KEY_COUNT}] * 3
