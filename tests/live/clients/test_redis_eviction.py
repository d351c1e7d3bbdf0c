"""Tests maxmemory-policy, by which the Redis port deletes keys when its database is at its size quota."""
import concurrent.futures
import hashlib

import pytest

from live import Cluster, free_port, wait_until
from resp import Client

QUOTA = 1000000
VALUE = b"v" * 5000  # The quota holds almost 200 of these, and commits in progress may exceed it a little.
OOM = "OOM command not allowed when used memory > 'maxmemory'."


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--sql", "2", "--shards", "4", "--memory", "1G", "--redis-port", str(port)) as running:
        running.redis = port
        running.mysql(f"CREATE DATABASE redis; ALTER DATABASE redis MAX_STORED_BYTES = {QUOTA}")
        yield running


@pytest.fixture
def redis(cluster):
    with Client(cluster.redis) as client:
        assert client.pipeline(["CONFIG SET maxmemory-policy noeviction", "FLUSHALL"]) == ["OK", "OK"]
        yield client


def info(client, name):
    return int(client("INFO").split(b"\r\n%s:" % name.encode())[1].split()[0])


def write(client, prefix, count, expiry=lambda i: ()):
    """Writes in pipelines of ten keys, and returns the different replies."""
    return {reply for first in range(0, count, 10)
            for reply in client.pipeline([("SET", f"{prefix}{i}", VALUE, *expiry(i)) for i in range(first, first + 10)])}


def fill_almost(cluster, client, expiry=lambda i: ()):
    assert write(client, "k", 180, expiry) == {"OK"}
    cluster.wait_until_quiescent()


def numbers(client, prefix):
    return sorted(int(key[len(prefix):]) for key in client("KEYS", prefix + "*"))


@pytest.mark.parametrize("policy", ["noeviction", "volatile-ttl", "volatile-random"])
def test_a_full_cache_without_a_key_to_evict_refuses_only_growth(cluster, redis, policy):
    redis("CONFIG", "SET", "maxmemory-policy", policy)
    fill_almost(cluster, redis)
    assert 180 * len(VALUE) < info(redis, "used_memory") < info(redis, "maxmemory") == QUOTA
    refusal, *others = redis.pipeline([("SET", "more", VALUE * 30), "STRLEN k0", "DEL k0", "DBSIZE"])
    assert refusal.startswith(OOM) and others == [5000, 1, 179]


def test_several_daemons_evict_about_as_much_as_is_written(cluster, redis):
    def work(number):
        with Client(cluster.redis) as client:
            client("SELECT", number)
            return write(client, "k", 150)

    redis("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
    before = info(redis, "evicted_keys")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert list(pool.map(work, range(4))) == [{"OK"}] * 4
    count = int(cluster.mysql("SELECT COUNT(*) FROM redis.keyspace", "-N"))
    assert 150 < count < 300
    assert info(redis, "evicted_keys") - before == 600 - count
    assert redis("SET", "huge", bytes(QUOTA)).startswith(OOM)
    assert info(redis, "evicted_keys") - before == 600 - count


@pytest.mark.parametrize("policy", ["volatile-ttl", "volatile-random"])
def test_a_volatile_policy_keeps_the_keys_without_expiry(redis, policy):
    redis("CONFIG", "SET", "maxmemory-policy", policy)
    assert write(redis, "kept", 100) == write(redis, "k", 200, lambda i: ("EX", 1000 + 100 * i)) == {"OK"}
    left = numbers(redis, "kept"), sorted(int(key[1:]) for key in redis("KEYS", "k[0-9]*"))
    assert left[0] == list(range(100)) and 70 < len(left[1]) < 130
    assert (left[1] == list(range(left[1][0], 200))) == (policy == "volatile-ttl")


def test_an_evicted_large_hash_makes_its_room_before_other_keys_go(cluster, redis):
    redis("CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
    assert redis.pipeline([("HSET", "h", *(word for i in range(2500) for word in (i, "v" * 200))), "EXPIRE h 500"]) == [2500, 1]
    cluster.wait_until_quiescent()
    assert write(redis, "k", 150, lambda i: ("EX", 1000)) == {"OK"}
    assert redis.pipeline(["EXISTS h", "DBSIZE"]) == [0, 150]
    assert wait_until(lambda: cluster.mysql("SELECT COUNT(*) FROM redis.keyspace_fields", "-N") == "0\n")


def fill_hash(client, key):
    assert client("HSET", key, *(word for i in range(100) for word in (i, VALUE))) == 100


def test_the_fields_of_an_overwritten_hash_go_before_any_key(redis):
    redis("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
    assert write(redis, "k", 60) == {"OK"}
    for _ in range(3):
        fill_hash(redis, "h")
        assert redis("SET", "h", 1) == "OK" and redis("DEL", "h") == 1
    assert redis("DBSIZE") == 60


def test_evicting_a_forged_header_leaves_the_fields_to_their_key(cluster, redis):
    redis("CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
    fill_hash(redis, "h")
    check = int.from_bytes(hashlib.sha256(b"\0twin").digest()[:4], "little")
    cluster.mysql("INSERT redis.keyspace (name, is_hash, value, expires_at) SELECT 'twin', 2, "
                  f"CONCAT(SUBSTRING_INDEX(value, ' ', 3), ' {check}'), UTC_TIMESTAMP() + INTERVAL 500 SECOND FROM redis.keyspace")
    assert "may lack fields" in redis("HLEN", "twin")
    cluster.wait_until_quiescent()
    assert write(redis, "k", 150, lambda i: ("EX", 1000)) == {"OK"}
    assert redis("EXISTS", "twin") == 0 and len(redis("HKEYS", "h")) == 100
    assert redis("DEL", "h") == 1


def test_other_tables_cannot_displace_all_keys(cluster, redis):
    def add_rows(count):
        cluster.mysql("INSERT redis.other (pad) VALUES " + ",".join(["(REPEAT('x', 5000))"] * count))

    redis("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
    cluster.mysql("CREATE TABLE redis.other (id SERIAL, pad BLOB)")
    try:
        add_rows(40)
        assert write(redis, "k", 200) == {"OK"}
        redis("FLUSHALL")
        add_rows(100)
        assert write(redis, "k", 40) == {"OK"}
        cluster.wait_until_quiescent()
        refusal, count = redis.pipeline([("SET", "more", VALUE * 40), "DBSIZE"])
        assert refusal.startswith(OOM) and "other tables take most of the quota" in refusal and count == 40
    finally:
        cluster.mysql("DROP TABLE redis.other")


def test_a_read_only_cluster_evicts_nothing_for_an_administrator(cluster, redis):
    fill_almost(cluster, redis)
    redis("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
    cluster.mysql("SET GLOBAL read_only = ON")
    replies = redis.pipeline([("SET", "more", VALUE * 30), "DBSIZE"])
    cluster.mysql("SET GLOBAL read_only = OFF")
    assert replies[0].startswith(OOM) and replies[1] == 180


def test_the_policy_needs_an_administrator_and_survives_a_restart(cluster, redis):
    cluster.mysql("CREATE USER cache IDENTIFIED BY 'pw'; GRANT ALL ON redis.* TO cache")
    assert "no LRU" in redis("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
    assert "ALTER DATABASE" in redis("CONFIG", "SET", "maxmemory", 1)
    assert redis("CONFIG", "SET", "MAXMEMORY-POLICY", "Volatile-TTL") == "OK"
    assert redis.pipeline(["AUTH cache pw", "CONFIG SET maxmemory-policy allkeys-random"])[1].startswith("NOPERM")
    cluster.restart()
    with Client(cluster.redis) as client:
        assert client("CONFIG", "GET", "maxmemory*") == [b"maxmemory", b"%d" % QUOTA, b"maxmemory-policy", b"volatile-ttl"]


def test_eviction_goes_on_after_a_failover(cluster, redis):
    redis("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
    assert write(redis, "a", 200) == {"OK"}
    cluster.tool("kill", "store1")
    assert wait_until(lambda: write(redis, "b", 100) == {"OK"})
    assert 150 < redis("DBSIZE") < 230
    cluster.tool("start", "store1")


def test_a_script_is_atomic_in_a_full_cache(cluster, redis):
    """DBSIZE sends the earlier writes, so the quota refuses the script in its middle."""
    script = """local count = redis.call('INCR', 'count')
        for i = 1, 20 do redis.pcall('HSET', KEYS[1], i, ARGV[1]) redis.pcall('DBSIZE') end
        return {count, redis.call('HLEN', KEYS[1])}"""
    fill_almost(cluster, redis, lambda i: ("EX", 1000))
    assert redis("EVAL", script, 1, "h0", VALUE * 2).startswith(OOM)
    assert redis.pipeline(["EXISTS count h0", "DBSIZE"]) == [0, 180]
    redis("CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
    assert [redis("EVAL", script, 1, f"h{i}", VALUE * 2) for i in range(3)] == [[1, 20], [2, 20], [3, 20]]
