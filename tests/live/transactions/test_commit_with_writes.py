"""Tests the autocommit statements whose COMMIT or PREPARE travels with their writes (X24)."""
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from live import Cluster, free_port, wait_until
from queries import error_of, run
from resp import Client

ER_DUP_ENTRY, ER_QUERY_INTERRUPTED, ER_NO_REFERENCED_ROW_2 = 1062, 1317, 1452


@pytest.fixture(scope="module", params=[("--embedded",), ("--storage", "2", "--shards", "4")], ids=["one", "four"])
def cluster(request):
    port = free_port()
    with Cluster(*request.param, "--redis-port", str(port)) as cluster:
        cluster.redis = port
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.fixture
def sessions(cluster):
    def connect():
        return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True, read_timeout=120)

    with connect() as ann, connect() as bob:
        run(ann, "DROP TABLE IF EXISTS t")
        run(ann, "CREATE TABLE t (id INT PRIMARY KEY, code INT UNIQUE) SHARD_RUN_LENGTH = 1")
        yield ann, bob


def counts_of(cluster):
    """Returns the SQL daemon's commits that came with the writes, and those of them that have aborted."""
    def find(value):
        if not isinstance(value, dict):
            return None
        return value if "aborts_with_write" in value else next(filter(None, map(find, value.values())), None)

    report = next(filter(None, map(find, cluster.status())))
    return sum(report["commit_times"]["with_write"]["counts"]), report["aborts_with_write"]


def growth_of(cluster, before):
    return tuple(now - then for now, then in zip(counts_of(cluster), before))


def rows(ids):
    return "INSERT t VALUES " + ", ".join(f"({i}, {i})" for i in ids)


def test_an_insert_with_a_unique_key_commits_with_its_writes(cluster, sessions):
    ann, bob = sessions
    before = counts_of(cluster)
    for i in range(20):
        run(ann, rows([i]))
    run(ann, rows(range(20, 100)))
    assert growth_of(cluster, before) == (21, 0)
    assert run(bob, "SELECT COUNT(*), (SELECT id FROM t WHERE code = 99) FROM t") == ((100, 99),)


def test_a_redis_batch_overwrites_its_keys_and_commits_in_one_round_trip(cluster):
    """That needs an upsert that neither reads nor counts the old rows (X23)."""
    keys = [f"k{i}" for i in range(32)]
    with Client(cluster.redis) as redis:
        assert redis("SET", keys[0], "old") == "OK"
        before = counts_of(cluster)
        assert redis("MSET", *(word for key in keys for word in (key, "new"))) == "OK"
        assert growth_of(cluster, before) == (1, 0)
        assert redis("MGET", *keys) == [b"new"] * len(keys)


@pytest.mark.parametrize("row, key", [("(1, 200)", "PRIMARY"), ("(200, 1)", "code")])
def test_a_duplicate_leaves_nothing_in_any_shard(cluster, sessions, row, key):
    ann, _ = sessions
    run(ann, rows([1]))
    before = counts_of(cluster)
    with pytest.raises(pymysql.IntegrityError, match=f"Duplicate entry '1' for key 't.{key}'"):
        run(ann, f"{rows(range(2, 30))}, {row}")
    assert growth_of(cluster, before) == (0, 1)
    assert run(ann, "SELECT id FROM t") == ((1,),)
    run(ann, rows([*range(2, 30), 200]))


@pytest.mark.parametrize("is_killed", [False, True])
def test_a_statement_that_meets_a_lock_waits_unprepared(sessions, is_killed):
    ann, bob = sessions
    run(ann, "BEGIN")
    run(ann, rows([15]))
    with ThreadPoolExecutor(1) as pool:
        waiter = pool.submit(error_of, bob, rows(range(30)))
        assert wait_until(lambda: run(ann, "SELECT 1 FROM performance_schema.data_lock_waits"))
        assert run(ann, "SELECT id FROM t") == ((15,),)  # A reader would wait for a prepared row.
        run(ann, rows([20]))  # The waiter holds no later key (X15).
        if is_killed:
            run(ann, f"KILL QUERY {bob.thread_id()}")
            waiter.result()
        run(ann, "ROLLBACK")
        assert waiter.result() == (ER_QUERY_INTERRUPTED if is_killed else None)
    assert run(ann, "SELECT COUNT(*) FROM t") == ((0 if is_killed else 30,),)


def test_a_table_with_many_conflicts_stops_trying_until_they_end(cluster, sessions):
    ann, _ = sessions
    run(ann, rows([0]))
    before = counts_of(cluster)
    assert {error_of(ann, rows([0])) for _ in range(200)} == {ER_DUP_ENTRY}
    assert 2 <= growth_of(cluster, before)[1] <= 10
    for i in range(1, 61):
        run(ann, rows([i]))
    assert growth_of(cluster, before)[0] >= 25


def test_a_child_with_a_generated_id_waits_for_its_parent_and_runs_its_triggers():
    """Several SQL daemons cache no ids, so the INSERT locks its parent before it writes its row (FOREIGN-KEY-11)."""
    with Cluster("--shards", "4", "--sql", "2") as cluster, ThreadPoolExecutor(1) as pool:
        cluster.mysql("CREATE DATABASE d")
        ann, bob = (pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=120)
                    for port in cluster.sql_ports())
        with ann, bob:
            run(ann, "CREATE TABLE p (id INT PRIMARY KEY) SHARD_RUN_LENGTH = 1")
            run(ann, "CREATE TABLE c (id INT AUTO_INCREMENT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES p (id))")
            run(ann, "INSERT p VALUES (1), (2)")
            for ending, error in ("ROLLBACK", None), ("COMMIT", ER_NO_REFERENCED_ROW_2):
                run(ann, "BEGIN")
                run(ann, "SELECT id FROM p WHERE id = 1 FOR UPDATE")
                waiter = pool.submit(error_of, bob, "INSERT c (p) VALUES (1)")
                assert wait_until(lambda: run(ann, "SELECT 1 FROM performance_schema.data_lock_waits"))
                run(ann, "DELETE FROM c WHERE p = 1")  # It would deadlock with a child that is written already.
                run(ann, "DELETE FROM p WHERE id = 1")
                run(ann, ending)
                assert waiter.result() == error
            run(bob, "CREATE TRIGGER t AFTER INSERT ON c FOR EACH ROW INSERT p VALUES (3)")
            assert [error_of(bob, "INSERT c (p) VALUES (2)") for _ in range(2)] == [None, ER_DUP_ENTRY]
            assert run(ann, "SELECT id, p FROM c") == ((3, 2),)
