"""Tests the hashes that have a row for each field. test_redis_differential.py compares their replies with Redis."""
import concurrent.futures

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import run
from resp import Client, Error

FIELDS = {b"f%d" % i: b"%0100d" % i for i in range(200)}
COLUMNS = {"keyspace": "db, name, is_hash, value", "keyspace_fields": "id, digest, field, value", "keyspace_hashes": "id, db, name, origin"}


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--sql", "2", "--shards", "4", "--memory", "1G", "--redis-port", str(port)) as running:
        running.redis = port
        running.mysql("SET GLOBAL tessera_expiry_allowance_ms = 0")
        yield running


@pytest.fixture
def root(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        yield connection


@pytest.fixture
def redis(cluster):
    with Client(cluster.redis) as client:
        assert client("FLUSHALL") == "OK"
        fill(client, "h")
        yield client


def fill(client, key, fields=FIELDS):
    assert client("HSET", key, *(word for pair in fields.items() for word in pair)) == len(fields)


def pairs(items):
    return dict(zip(items[::2], items[1::2]))


def id_of(root, key):
    return int(run(root, f"SELECT value FROM redis.keyspace WHERE name = '{key}' AND is_hash = 2")[0][0].split()[0])


def stored(root, *ids):
    """Returns the numbers of rows that these hashes have in the two tables."""
    return [run(root, f"SELECT COUNT(*) FROM redis.keyspace_{table} WHERE id IN ({','.join(map(str, ids))})")[0][0]
            for table in ("hashes", "fields")]


def test_a_change_writes_one_field_and_the_header(redis, root):
    def written():
        return sum(int(count) for _, count in run(root, "SHOW GLOBAL STATUS WHERE Variable_name IN "
                                                        "('Innodb_rows_inserted', 'Innodb_rows_updated')"))

    before = written()
    assert redis("HINCRBY", "h", "count", 5) == 5
    assert written() - before == 2
    assert run(root, "SELECT LENGTH(value) < 50 FROM redis.keyspace WHERE name = 'h'")[0] == (1,)
    assert redis.pipeline(["HLEN h", "MEMORY USAGE h"]) == [201, 1 + 8 + sum(2 + len(f + v) for f, v in FIELDS.items())]


def test_a_small_hash_stays_in_one_row_and_a_packed_large_one_splits_when_it_changes(redis, root):
    run(root, "INSERT redis.keyspace (name, is_hash, value) VALUES ('old', 1, CONCAT(x'0161', x'808001', REPEAT('v', 16384)))")
    assert redis.pipeline(["HSET small a 1", "HSTRLEN old a", "HSET old b 2"]) == [1, 16384, 1]
    assert dict(run(root, "SELECT name, is_hash FROM redis.keyspace")) == {b"h": 2, b"old": 2, b"small": 1}
    assert pairs(redis("HGETALL", "old")) == {b"a": b"v" * 16384, b"b": b"2"}


def test_hscan_returns_each_lasting_field_once(redis):
    cursor, found, calls = 0, [], 0
    while cursor != b"0":
        cursor, page = redis("HSCAN", "h", cursor, "COUNT", 17)
        assert len(page) <= 2 * 17
        found += [field for field in page[::2] if field in FIELDS]
        calls += 1
        redis.pipeline([f"HSET h new{calls} 1", f"HDEL h new{calls - 2}"])
    assert sorted(found) == sorted(FIELDS)


def test_hrandfield_returns_the_count_that_was_asked_for(redis):
    for count in (1, 30, 49, 200, 500):
        for fields in redis.pipeline([f"HRANDFIELD h {count}"] * 10):
            assert len(set(fields) & set(FIELDS)) == len(fields) == min(count, 200)
    assert len(redis("HRANDFIELD", "h", -500)) == 500


def test_commands_that_read_the_key_delete_its_fields_at_once(redis, root):
    for commands in (["DEL h"], ["SET other 1", "RENAME other h"], ["SET h 1 KEEPTTL", "DEL h"], ["PEXPIREAT h 1"],
                     [["HDEL", "h", *FIELDS]], ["MULTI", "RENAME h g", "HSET g x 1", "DEL g", "EXEC"]):
        former = id_of(root, "h")
        redis.pipeline(commands)
        assert stored(root, former) == [0, 0], commands
        redis("DEL", "h")
        fill(redis, "h")


def test_the_sweeper_deletes_the_fields_of_former_hashes_and_no_others(redis, root):
    keys = ["set", "expired", "by_sql", "flushed", "again", "renamed"]
    for key in keys:
        fill(redis, key)
    fill(redis, "huge", {b"%d" % i: b"v" * 400 for i in range(2500)})
    former = [id_of(root, key) for key in keys[:-1] + ["huge"]]
    redis.pipeline(["RENAME renamed moved", "MOVE moved 2", "COPY h copy", "MOVE flushed 1", "DEL huge", "PEXPIRE expired 1",
                    "SELECT 1", "FLUSHDB", "SELECT 0", "MSET set 1 again 1", "PING", "DEL again", "HSET again a 1"])
    run(root, "DELETE FROM redis.keyspace WHERE name = 'by_sql'")
    assert redis.pipeline(["HGETALL again", "HLEN huge", "HGET by_sql f1"]) == [[b"a", b"1"], 0, None]
    assert wait_until(lambda: stored(root, *former) == [0, 0])
    assert [pairs(each) for each in redis.pipeline(["HGETALL h", "HGETALL copy", "SELECT 2", "HGETALL moved"]) if each != "OK"] == [FIELDS] * 3


def test_a_copy_is_independent_and_a_header_that_sql_copies_is_refused(redis, root):
    assert redis.pipeline(["HSET h a 1", "COPY h g", "HSET g a 2", "HDEL h f1", "HMGET h a f1", "HMGET g a f1"])[-2:] == [
        [b"1", None], [b"2", FIELDS[b"f1"]]]
    for sql in ("INSERT redis.keyspace (name, is_hash, value) SELECT 'twin', 2, value FROM redis.keyspace WHERE name = 'h'",
                "UPDATE redis.keyspace SET name = 'twin' WHERE name = 'h'", "UPDATE redis.keyspace SET db = 1 WHERE name = 'h'"):
        with pytest.raises(pymysql.MySQLError, match="rename_or_copy_large_hashes_with_redis_commands"):
            run(root, sql)
    run(root, "INSERT redis.keyspace (name, is_hash, value) VALUES ('twin', 1, 'x')")
    assert "not a valid hash" in redis("HSET", "twin", "a", 3)
    assert redis.pipeline(["DEL twin", "HGET h a"]) == [1, b"1"]


def test_watch_notices_the_change_of_a_field(cluster, redis):
    assert redis.pipeline(["WATCH h", "MULTI", "HGET h f1", "EXEC", "WATCH h"])[3] == [FIELDS[b"f1"]]
    with Client(cluster.redis) as other:
        other("HSET", "h", "f1", FIELDS[b"f1"])
    assert redis.pipeline(["MULTI", "HGET h f1", "EXEC"])[2] is None


def test_concurrent_increments_are_not_lost(cluster, redis):
    def work(number):
        with Client(cluster.redis) as client:
            for i in range(20):
                assert isinstance(client("HINCRBY", "h", f"n{(number + i) % 5}", 1), int)

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(work, range(6)))
    assert redis.pipeline(["HMGET h n0 n1 n2 n3 n4", "HLEN h"]) == [[b"24"] * 5, 205]


def test_the_fields_need_privileges_of_their_own(cluster, redis, root):
    run(root, "CREATE USER narrow IDENTIFIED BY 'pw'")
    run(root, "GRANT SELECT, INSERT, UPDATE, DELETE ON redis.keyspace TO narrow")
    former = id_of(root, "h")
    with Client(cluster.redis) as narrow:
        narrow("AUTH", "narrow", "pw")
        for reply in narrow.pipeline(["HGET h f1", "HSET h a 1", "HGETALL h", "HSCAN h 0", "COPY h g", "RENAME h g"]):
            assert isinstance(reply, Error) and reply.startswith("NOPERM")
        fill(narrow, "packed")
        assert pairs(narrow("HGETALL", "packed")) == FIELDS
        assert "16 MiB" in narrow("HSET", "packed", "long", bytes(16 << 20))
        assert narrow("DEL", "h") == 1
    assert wait_until(lambda: stored(root, former) == [0, 0])


def copy(root, table, source, target):
    run(root, f"INSERT {target}.{table} ({COLUMNS[table]}) SELECT {COLUMNS[table]} FROM {source}.{table}")


def await_pass(redis, root):
    """Waits until the sweeper has examined all hashes, by giving it garbage whose id is the last."""
    fill(redis, "bait")
    run(root, f"INSERT redis.keyspace_hashes SELECT {2 ** 63}, 0, 'gone', origin FROM redis.keyspace_hashes WHERE id = {id_of(root, 'bait')}")
    assert wait_until(lambda: stored(root, 2 ** 63) == [0, 0])


@pytest.mark.parametrize("emptying", [["DROP TABLE {0}", "CREATE TABLE {0} LIKE dump.{0}"], ["TRUNCATE {0}"]])
def test_a_loader_may_insert_the_headers_last(redis, root, emptying):
    def origin():
        return run(root, f"SELECT origin FROM keyspace_hashes WHERE id = {loaded}")

    for sql in ("USE redis", "DROP DATABASE IF EXISTS dump", "CREATE DATABASE dump"):
        run(root, sql)
    loaded = id_of(root, "h")
    for table in COLUMNS:
        run(root, f"CREATE TABLE dump.{table} LIKE {table}")
        copy(root, table, "redis", "dump")
        for sql in emptying:
            run(root, sql.format(table))
    copy(root, "keyspace_fields", "dump", "redis")
    copy(root, "keyspace_hashes", "dump", "redis")
    await_pass(redis, root)
    assert stored(root, loaded) == [1, 200]
    copied = origin()
    copy(root, "keyspace", "dump", "redis")
    assert pairs(redis("HGETALL", "h")) == FIELDS
    assert wait_until(lambda: origin() != copied)
    redis("SET", "h", 1)
    assert wait_until(lambda: stored(root, loaded) == [0, 0])


def test_a_header_that_returns_after_its_fields_were_swept_gives_an_error(redis, root):
    former, [[header]] = id_of(root, "h"), run(root, "SELECT value FROM redis.keyspace")
    run(root, "DELETE FROM redis.keyspace")
    assert wait_until(lambda: stored(root, former) == [0, 0])
    run(root, f"INSERT redis.keyspace (name, is_hash, value) VALUES ('h', 2, '{header.decode()}')")
    for reply in redis.pipeline(["HGET h f1", "HGETALL h", "HLEN h", "HSET h a 1", "RENAME h g", "COPY h g"]):
        assert isinstance(reply, Error) and "may lack fields" in reply
    assert redis("DEL", "h") == 1


def test_a_header_that_returns_in_the_middle_of_a_sweep_gives_an_error(redis, root):
    former, [[header]] = id_of(root, "h"), run(root, "SELECT value FROM redis.keyspace")
    run(root, "CREATE TRIGGER redis.hold BEFORE DELETE ON redis.keyspace_hashes FOR EACH ROW SIGNAL SQLSTATE '45000'")
    try:
        run(root, "DELETE FROM redis.keyspace")
        assert wait_until(lambda: stored(root, former) == [1, 0])
        run(root, f"INSERT redis.keyspace (name, is_hash, value) VALUES ('h', 2, '{header.decode()}')")
        assert "may lack fields" in redis("HGETALL", "h")
    finally:
        run(root, "DROP TRIGGER redis.hold")


def test_a_copied_hash_is_swept_after_del_although_it_was_never_adopted(redis, root):
    run(root, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1")
    fill(redis, "huge", {b"%d" % i: b"v" * 40000 for i in range(30)})
    copied = id_of(root, "huge")
    run(root, f"UPDATE redis.keyspace_hashes SET origin = 7 WHERE id = {copied}")
    assert redis("DEL", "huge") == 1
    run(root, "RESET REPLICA ALL")
    assert wait_until(lambda: stored(root, copied) == [0, 0])


def test_a_cluster_with_a_channel_leaves_copied_hashes_as_they_are(redis, root):
    run(root, "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1")
    copied = id_of(root, "h")
    run(root, "UPDATE redis.keyspace_hashes SET origin = 7")
    await_pass(redis, root)
    assert run(root, f"SELECT origin FROM redis.keyspace_hashes WHERE id = {copied}")[0] == (7,)
    run(root, "RESET REPLICA ALL")


def test_an_account_without_create_gets_the_tables_by_its_first_write(cluster, root):
    run(root, "DROP DATABASE IF EXISTS redis")
    run(root, "CREATE USER cache IDENTIFIED BY 'pw', reader IDENTIFIED BY 'pw'")
    run(root, "GRANT SELECT, INSERT, UPDATE, DELETE ON redis.* TO cache")
    run(root, "GRANT SELECT ON redis.* TO reader")
    with Client(cluster.redis) as client:
        assert client.pipeline(["AUTH reader pw", "SET a 1"])[1].startswith("NOPERM")
        assert not run(root, "SHOW DATABASES LIKE 'redis'")
        assert client.pipeline(["AUTH cache pw", "SET a 1"]) == ["OK", "OK"]
        fill(client, "h")
        assert client("HGET", "sql:mysql.user:x", "user").startswith("NOPERM")
    assert stored(root, id_of(root, "h")) == [1, 200]
