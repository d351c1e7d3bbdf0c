"""Tests what the history may cost (H6): disk space, memory and the work of scans. It also tests that
PURGE HISTORY leaves no old value in the data directory."""
import contextlib
import os
import pathlib

import pytest

from live import EMBEDDED, REPLICATED, Cluster, wait_until
from memory_watchdog import BUDGETS, PERCENT_MAX, SMALL_MEMORY, peak_percent
from queries import run
from replica import connect, value
from small_disk import SmallDisk, on_disks

ONE_STORE = ("--storage", "1", "--replicas", "1")


def stores(cluster):
    return [node["detail"]["store"] for node in cluster.status() if "store" in node["detail"]]


def moment_in_files(connection, table):
    """Returns a moment at which the table can be read as it is now. That read flushes the write buffers."""
    query = f"SELECT COUNT(*), SUM(CRC32(v)) FROM {table}"
    moment, present = value(connection, "SELECT NOW(6)"), run(connection, query)

    def is_readable():
        with contextlib.suppress(connection.Error):
            return run(connection, f"{query} AS OF TIMESTAMP '{moment}'") == present
    assert wait_until(is_readable)
    return moment


def files_with(cluster, secrets):
    found = set()
    for path in pathlib.Path(cluster.data).glob("store*/**/*"):
        with contextlib.suppress(FileNotFoundError):
            if path.is_file() and path.name != "reserve":
                content = path.read_bytes()
                found |= {(name, path.parent.name) for name, secret in secrets.items() if secret in content}
    return found


def test_purge_history_erases_old_values_from_the_files_of_an_idle_cluster():
    secrets = {name: os.urandom(24) for name in ("updated", "deleted", "dropped", "column", "buffered")}
    literal = {name: f"X'{secret.hex()}'" for name, secret in secrets.items()}
    with Cluster(*REPLICATED, "--memory", "512M") as cluster, connect(cluster.port) as connection:
        cluster.mysql(f"""CREATE DATABASE d; USE d;
            CREATE TABLE t (id INT PRIMARY KEY, v VARBINARY(100), w VARBINARY(100), KEY (v));
            CREATE TABLE u (id INT PRIMARY KEY, v VARBINARY(100));
            CREATE TABLE c (id INT PRIMARY KEY, v VARBINARY(100));
            INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 10 UNION ALL SELECT i + 1 FROM s WHERE i < 900)
                SELECT i, RANDOM_BYTES(50), RANDOM_BYTES(50) FROM s;
            INSERT INTO t VALUES (1, {literal['updated']}, ''), (2, {literal['deleted']}, '');
            INSERT INTO u VALUES (1, {literal['dropped']}); INSERT INTO c VALUES (1, {literal['column']})""")
        moment_in_files(connection, "d.t")
        cluster.mysql(f"""USE d; UPDATE t SET v = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2; DROP TABLE u; ALTER TABLE c DROP v;
            INSERT INTO t VALUES (3, '', {literal['buffered']}); UPDATE t SET w = '' WHERE id = 3""")
        assert {name for name, _ in files_with(cluster, secrets)} == set(secrets)
        assert ("updated", "sorted") in files_with(cluster, secrets)
        run(connection, "PURGE HISTORY")
        assert wait_until(lambda: all(store["history_erasing"] for store in stores(cluster)))
        cluster.crash("store2")
        assert wait_until(lambda: len(stores(cluster)) == 2 and not any(store["history_erasing"] for store in stores(cluster)), 90)
        assert wait_until(lambda: not files_with(cluster, secrets)), files_with(cluster, secrets)
        assert cluster.mysql("SELECT COUNT(*), SUM(v = 'new') FROM d.t", "-N") == "893\t1\n"


def test_a_disk_that_fills_gives_up_history_instead_of_refusing_a_write():
    """Each version of the table outlives a restore point, so the history would need more than the disk."""
    with on_disks(Cluster(*EMBEDDED, "--memory", "192M"), {".": SmallDisk("tmpfs", 96)}) as cluster, connect(cluster.port) as connection:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, v BLOB)")
        oldest = None
        for turn in range(13):
            run(connection, "DO SLEEP(1)" if turn % 3 == 1 else "TRUNCATE d.t")
            for first in range(0, 512, 32):
                run(connection, "REPLACE INTO d.t VALUES " + ",".join(f"({first + i}, X'{os.urandom(16000).hex()}')" for i in range(32)))
            oldest = oldest or moment_in_files(connection, "d.t")
        with pytest.raises(connection.Error, match="history"):
            run(connection, f"SELECT COUNT(*) FROM d.t AS OF TIMESTAMP '{oldest}'")
        assert wait_until(lambda: stores(cluster)[0]["history_points"] > 0)


def test_dropped_tables_stay_within_the_memory_budget():
    """Their rows exceed the memory, and their number exceeds one for each 256 KiB of it."""
    with Cluster(*SMALL_MEMORY) as cluster, connect(cluster.port) as connection:
        for _ in range(5):
            cluster.mysql("CREATE DATABASE d; USE d;" + "".join(
                f"CREATE TABLE t{i} (id INT PRIMARY KEY, v BLOB); INSERT INTO t{i} VALUES " +
                ",".join(f"({key}, REPEAT('x', 7000))" for key in range(36)) + ";" for i in range(90)) + "DROP DATABASE d")
        drops = "SELECT COUNT(*) FROM mysql.tessera_dictionary WHERE name LIKE 'drop/%'"
        assert wait_until(lambda: value(connection, drops) <= BUDGETS["store1"] >> 18), value(connection, drops)
        for node in BUDGETS:
            assert peak_percent(node, cluster.pid(node)) <= PERCENT_MAX
        assert value(connection, drops) >= 90
        assert wait_until(lambda: sum(shard["rows"] for store in stores(cluster) for shard in store["shards"]) == 0)


def test_a_queue_does_not_scan_its_history():
    """The deleted rows fill more than 300 blocks, and their index entries more than 100."""
    rows, popped = 6000, 5000
    with Cluster(*ONE_STORE, "--memory", "512M", eviction="always") as cluster, connect(cluster.port) as connection:
        def block_uses():
            return sum(store["block_cache_hits"] + store["block_cache_misses"] for store in stores(cluster))

        def work_of_reads(first):
            def read():
                assert value(connection, "SELECT id FROM d.q ORDER BY id LIMIT 1") == first
                assert int(value(connection, "SELECT MIN(v) FROM d.q")[:6]) == first
            read()
            before = block_uses()
            for _ in range(20):
                read()
            return (block_uses() - before) / 20

        cluster.mysql(f"""CREATE DATABASE d; USE d; SET cte_max_recursion_depth = {rows};
            CREATE TABLE q (id INT PRIMARY KEY, v VARBINARY(200), pad VARBINARY(1000), KEY (v));
            INSERT INTO q WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {rows})
                SELECT i, CONCAT(LPAD(i, 6, '0'), RANDOM_BYTES(150)), RANDOM_BYTES(500) FROM s""")
        full = moment_in_files(connection, "d.q")
        run(connection, f"DELETE FROM d.q WHERE id <= {popped}")
        moment_in_files(connection, "d.q")
        cluster.wait_until_quiescent()
        assert wait_until(lambda: work_of_reads(popped + 1) < 50), work_of_reads(popped + 1)
        assert value(connection, f"SELECT COUNT(*) FROM d.q AS OF TIMESTAMP '{full}'") == rows
        run(connection, "INSERT INTO d.q VALUES (7, '000007', '')")
        moment_in_files(connection, "d.q")
        work_of_reads(7)
