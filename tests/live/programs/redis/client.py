"""client.py PORT USER PASSWORD [PROTOCOL]: uses a Redis server with redis-py, as an application would."""
import asyncio
import concurrent.futures
import sys

import redis
import redis.asyncio

port, user, password, *protocol = sys.argv[1:]
options = {"port": int(port), "host": "127.0.0.1", "username": user, "password": password, "client_name": "python",
           **({"protocol": int(protocol[0])} if protocol else {})}
client = redis.Redis(**options)
BYTES = bytes(range(256))

assert client.ping() and client.client_getname() in ("python", b"python") and client.info()["redis_version"]
assert client.set(BYTES, BYTES * 4000) and client.get(BYTES) == BYTES * 4000 and client.get("missing") is None
assert client.set("once", 1, nx=True, ex=100) and not client.set("once", 2, nx=True) and 0 < client.ttl("once") <= 100
assert client.mset({"a": 1, "b": 2}) and client.mget("a", "missing", "b") == [b"1", None, b"2"]
assert client.incrby("a", 41) == 42 and client.incrbyfloat("b", 0.5) == 2.5
assert client.hset("user", mapping={"name": "Ada", "visits": 1}) == 2 and client.hincrby("user", "visits") == 2
assert client.hgetall("user") == dict(client.hscan_iter("user")) == {b"name": b"Ada", b"visits": b"2"}
assert client.hgetall("missing") == {}

pipeline = client.pipeline(transaction=False)
for i in range(1000):
    pipeline.set(f"key:{i}", i).get(f"key:{i}")
*replies, error, last = pipeline.incr("user").get("a").execute(raise_on_error=False)
assert replies[1::2] == [b"%d" % i for i in range(1000)] and "WRONGTYPE" in str(error) and last == b"42"
assert set(client.scan_iter("key:*", count=70)) == {b"key:%d" % i for i in range(1000)}


def move_one(transaction):
    """redis-py repeats this function when a watched key has changed."""
    left, right = (int(value or 0) for value in transaction.mget("left", "right"))
    transaction.multi()
    transaction.set("left", left - 1).set("right", right + 1)


with concurrent.futures.ThreadPoolExecutor(4) as threads:
    list(threads.map(lambda _: client.transaction(move_one, "left", "right"), range(100)))
assert client.mget("left", "right") == [b"-100", b"100"]


async def count_concurrently():
    concurrent_client = redis.asyncio.Redis(**options)
    counts = await asyncio.gather(*(concurrent_client.incr("counter") for _ in range(50)))
    await concurrent_client.connection_pool.disconnect()
    return sorted(counts)


assert asyncio.run(count_concurrently()) == list(range(1, 51))
try:
    redis.Redis(**{**options, "password": "wrong"}).get("a")
    sys.exit("a wrong password was accepted")
except (redis.AuthenticationError, redis.ResponseError) as refusal:
    assert "invalid username-password pair" in str(refusal), refusal
