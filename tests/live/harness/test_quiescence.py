"""Tests Cluster.wait_until_quiescent(), which must return only after the work that follows a statement."""
import pytest

from live import Cluster
from pause_points import holding, with_test_build
from queries import run
from replica import connect

ROWS = 20000
FILL = f"""DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ROWS};
    CREATE TABLE t (id INT PRIMARY KEY, pad VARCHAR(300));
    INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {ROWS}) SELECT i, REPEAT('x', 300) FROM s"""


def stores_of(cluster):
    return [node["detail"]["store"] for node in cluster.status() if "store" in node["detail"]]


def total(cluster, name):
    return sum(shard[name] for store in stores_of(cluster) for shard in store["shards"])


@pytest.fixture(scope="module")
def cluster():
    with with_test_build(Cluster("--memory", "512M")) as cluster:
        cluster.mysql("SET GLOBAL tessera_history_seconds = 0")  # The history would keep a dropped table.
        yield cluster


def test_it_waits_for_the_job_that_frees_a_dropped_table(cluster):
    cluster.mysql(FILL)
    with holding(cluster, "schema-work") as await_arrival:
        cluster.mysql("DROP TABLE d.t")
        await_arrival()
        with pytest.raises(AssertionError, match="a job is queued"):
            cluster.wait_until_quiescent(1)
    cluster.wait_until_quiescent()


def test_it_waits_for_the_garbage_that_no_snapshot_needs(cluster):
    cluster.mysql(FILL)
    with connect(cluster.port) as reader:
        run(reader, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        cluster.mysql("UPDATE d.t SET pad = 'y'")
        cluster.wait_until_quiescent()
        assert total(cluster, "garbage_bytes") > 2 * ROWS * 300
        run(reader, "COMMIT")
        cluster.wait_until_quiescent()
        assert total(cluster, "garbage_bytes") == 0


def test_it_waits_until_a_quota_has_counted_the_rows(cluster):
    cluster.mysql("DROP DATABASE IF EXISTS d; CREATE DATABASE d; ALTER DATABASE d MAX_STORED_BYTES = 1G;"
                  "CREATE TABLE d.t (pad TEXT); INSERT INTO d.t VALUES (REPEAT('x', 5000))")
    cluster.wait_until_quiescent()
    [[quota]] = (node["detail"]["cluster"]["database_quotas"] for node in cluster.status() if node["role"] == "sql")
    assert quota["stored_bytes"] > 5000


def test_no_flush_or_compaction_follows_it():
    def counts():
        return [(store["flushes"], store["compactions"], store["write_buffer_bytes"]) for store in stores_of(cluster)]

    with Cluster("--embedded", eviction="always") as cluster:
        cluster.mysql(FILL + "; UPDATE t SET pad = 'y'; DELETE FROM t WHERE id % 2")
        cluster.wait_until_quiescent()
        before = counts()
        cluster.mysql("DO SLEEP(1)")
        assert counts() == before
