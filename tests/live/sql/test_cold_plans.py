"""Tests the plans, the index-only reads and the expiry of tables whose rows are only on disk."""
import pytest

from expiring import FUTURE, PAST, fill, stored_count
from live import Cluster, wait_until
from queries import run
from replica import connect, value
from small_disk import stores_of

ROWS = 6000


def store_of(cluster):
    (store,) = stores_of(cluster).values()
    return store["detail"]["store"]


def block_uses(cluster):
    store = store_of(cluster)
    return store["block_cache_hits"] + store["block_cache_misses"]


def plan_of(connection, query):
    """Returns the index and the estimated rows of a query on one table."""
    (row,) = run(connection, "EXPLAIN FORMAT=TRADITIONAL " + query)
    return row[6], row[9]


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--memory", "512M", eviction="always") as cluster:
        cluster.mysql(f"""CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ROWS};
            CREATE TABLE t (id INT PRIMARY KEY, gone INT, k INT NOT NULL, n MEDIUMINT, price DECIMAL(9, 2), at DATETIME(3),
                name VARCHAR(10), pad VARCHAR(300), KEY wide (n DESC, price, at), KEY k (k), KEY name (name, n));
            INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {ROWS})
                SELECT i, 0, i * 7 % {ROWS}, NULLIF(i % 50 - 25, 3), i / 4 - 99, '2100-01-01' + INTERVAL i SECOND,
                    CONCAT('N', i % 9), IF(i % 4, REPEAT('x', 300), NULL) FROM s;
            ALTER TABLE t DROP gone, ADD added INT DEFAULT 5 FIRST""")
        yield cluster


@pytest.fixture
def connection(cluster):
    with connect(cluster.port) as connection:
        run(connection, "USE d")
        assert wait_until(lambda: run(connection, "ANALYZE TABLE t") and plan_of(connection, "SELECT COUNT(*) FROM t")[0] == "k")
        yield connection


def test_a_long_range_is_read_through_an_index_only_if_that_needs_few_rows(connection):
    assert plan_of(connection, "SELECT pad FROM t WHERE k < 100")[0] == "k"
    assert plan_of(connection, "SELECT pad FROM t WHERE k < 1500")[0] is None
    assert plan_of(connection, "SELECT pad FROM t WHERE k < 1500 LIMIT 5")[0] == "k"
    assert plan_of(connection, "SELECT pad FROM t WHERE k < 1500 FOR UPDATE")[0] == "k"
    assert plan_of(connection, "SELECT id FROM t WHERE k < 1500") == ("k", pytest.approx(1500, rel=0.2))
    assert plan_of(connection, "SELECT COUNT(*) FROM t USE INDEX ()")[0] is None
    assert run(connection, "CHECK TABLE t")[0][3] == "OK"
    assert 200 < value(connection, "SELECT DATA_LENGTH FROM information_schema.TABLES WHERE TABLE_NAME = 't'") / ROWS < 500


@pytest.mark.parametrize("index, query, is_index_only", [
    ("wide", "SELECT id, n, price, at FROM {} WHERE n < -10 OR n IS NULL", True),
    ("wide", "SELECT n, SUM(price), MAX(at) FROM {} WHERE n > 5 AND price > 0 GROUP BY n", True),
    ("name", "SELECT COUNT(n), SUM(id) FROM {} WHERE name < 'n4'", True),
    ("name", "SELECT name, n FROM {} WHERE name = 'n4' ORDER BY n", False),
    ("k", "SELECT COUNT(pad) FROM {} WHERE k < 600", False),
    ("k", "SELECT SUM(k) FROM {} WHERE k < 600 AND pad IS NULL", False),
    ("k", "SELECT k, added FROM {} WHERE k < 600", False)])
def test_integers_come_from_the_index_alone(cluster, connection, index, query, is_index_only):
    """A scan seeks in every sorted run, and their number varies. So the yardstick is a query that needs the rows of the same range."""
    def uses_of(sql):
        expected = sorted(run(connection, sql.format("t USE INDEX ()")), key=str)
        cluster.wait_until_quiescent()
        before = block_uses(cluster)
        assert sorted(run(connection, sql.format(f"t FORCE INDEX ({index})")), key=str) == expected
        return block_uses(cluster) - before

    with_rows = query.replace(" FROM ", ", COUNT(pad) FROM " if "(" in query else ", pad FROM ")
    assert (8 * uses_of(query) < uses_of(with_rows)) == is_index_only


def test_each_shard_first_reads_only_its_share_of_a_limit():
    def misses_of(query, expected):
        before = store_of(cluster)["row_cache"]["misses"]
        assert [key for key, _ in run(connection, query)] == expected
        return store_of(cluster)["row_cache"]["misses"] - before

    with Cluster("--storage", "1", "--replicas", "1", "--shards", "4", "--memory", "512M", eviction="always") as cluster:
        cluster.mysql(f"""CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {ROWS};
            CREATE TABLE t (id INT PRIMARY KEY, k INT, n INT, pad VARCHAR(300), KEY k (k), KEY n (n)) SHARD_RUN_LENGTH = 256;
            INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {ROWS})
                SELECT i, i * 263 % {ROWS}, i, REPEAT('x', 300) FROM s""")
        with connect(cluster.port) as connection:
            run(connection, "USE d")
            query = "SELECT k, pad FROM t FORCE INDEX (k) WHERE k < 3000 ORDER BY k DESC LIMIT 100"
            assert wait_until(lambda: run(connection, "ANALYZE TABLE t") and
                              100 <= misses_of(query, list(range(2999, 2899, -1))) < 250)
            # All of these rows are in one shard, which is asked again.
            misses_of("SELECT n, pad FROM t FORCE INDEX (n) WHERE n > 0 ORDER BY n LIMIT 20, 200", list(range(21, 221)))


EXTREMES = {
    "TINYINT": (-128, 127), "BIGINT": (-2**63, 2**63 - 1), "BIGINT UNSIGNED": (0, 2**64 - 1), "BIT(9)": (0, 511),
    "YEAR": (0, 2155), "DATE": ("'1000-01-01'", "'9999-12-31'"), "TIME(6)": ("'-0:0:0.000001'", "'838:59:59'"),
    "TIMESTAMP(2)": ("'1971-01-01'", "'2038-01-01 1:1:1.55'"), "ENUM('b', 'a')": (1, 2), "SET('b', 'a')": (0, 3),
    "DECIMAL(18, 4)": ("-99999999999999.9999", 0.5)}


def test_an_index_restores_the_extremes_of_each_integer_type(cluster, connection):
    names = [f"c{i}" for i in range(len(EXTREMES))]
    columns = ", ".join(f"{name} {kind}" for name, kind in zip(names, EXTREMES))
    run(connection, f"CREATE TABLE x (id INT, k INT, s CHAR(3), {columns}, PRIMARY KEY (id DESC), "
                    f"KEY up (k, s, {', '.join(names)}), KEY down (k, s DESC, {' DESC, '.join(names)} DESC))")
    rows = [", ".join(map(str, row)) for row in (*zip(*EXTREMES.values()), ["NULL"] * len(names))]
    run(connection, "INSERT INTO x VALUES " + ", ".join(f"({i}, 0, 'É', {rows[i % 3]})" for i in range(-900, 900)))
    query = f"SELECT id, {', '.join(names)} FROM x {{}} WHERE k = 0"
    expected = sorted(run(connection, query.format("USE INDEX ()")))

    def is_index_only(index):
        misses, uses = store_of(cluster)["row_cache"]["misses"], block_uses(cluster)
        assert sorted(run(connection, query.format(f"FORCE INDEX ({index})"))) == expected
        return store_of(cluster)["row_cache"]["misses"] - misses >= 1800 and block_uses(cluster) - uses < 1000

    assert wait_until(lambda: is_index_only("up") and is_index_only("down"))


def test_the_search_for_expired_rows_reads_only_the_files_that_have_some(cluster, connection):
    """Each change of a TTL first deletes the rows that have expired by the old one, unless the background job was faster."""
    def uses_of_changes(*ttls):
        cluster.wait_until_quiescent()
        uses = block_uses(cluster)
        for ttl in ttls:
            run(connection, f"ALTER TABLE e COMMENT 'NDB_TABLE=TTL={ttl}'")
        return block_uses(cluster) - uses

    run(connection, "CREATE TABLE e (id INT PRIMARY KEY, t DATETIME, u TIMESTAMP NULL, pad TEXT, KEY k (id, t)) "
                    "COMMENT 'NDB_TABLE=TTL=200000@t'")
    fill(connection, "e", f"id, IF(id = 1500, {PAST}, {FUTURE}), IF(id = 2500, {PAST}, NULL), REPEAT('x', 500)", 3000)
    assert wait_until(lambda: store_of(cluster)["write_buffer_bytes"] == 0)
    assert wait_until(lambda: run(connection, "ANALYZE TABLE e") and plan_of(connection, "SELECT COUNT(*) FROM e")[0] == "k")
    assert uses_of_changes("100000@t") < 100
    assert uses_of_changes("0@t", "0@u", "OFF") > 300
    assert stored_count(connection, "e") == 2998
