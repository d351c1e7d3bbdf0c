"""scripted.py LIBRARY PORT USER PASSWORD STOP: uses a Python library from several threads until the file STOP exists.

tests/long/clients/redis_libraries.py checks the numbers that it prints.
"""
import concurrent.futures
import itertools
import os
import sys

THREADS = 4
library, port, user, password, stop = sys.argv[1:]
url = f"redis://{user}:{password}@127.0.0.1:{port}/0"


def django_redis():
    from django.conf import settings
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}})
    from django.core.cache import cache
    cache.set("visits", 0, timeout=None)
    return lambda: cache.incr("visits")


def redis_lock():
    import redis
    client = redis.Redis.from_url(url)

    def count():
        with client.lock("python-lock", timeout=300, sleep=0.01) as lock:
            number = int(client.get("python-count") or 0) + 1
            lock.extend(1)
            client.set("python-count", number)
        return number
    return count


def limits():
    from limits import parse, storage, strategies
    store, tickets = storage.storage_from_string(url), itertools.count()

    def hit():
        visitor = next(tickets) // 10
        return visitor if strategies.FixedWindowRateLimiter(store).hit(parse("5/hour"), str(visitor)) else None
    return hit


def work(operation):
    while not os.path.exists(stop):
        if (number := operation()) is not None:
            os.write(1, b"%d\n" % number)


with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    list(pool.map(work, [{"django-redis": django_redis, "lock": redis_lock, "limits": limits}[library]()] * THREADS))
