"""Tests the copy of sorted files to a new replica, and the handling of damaged ones (R12, R13, R17)."""
import hashlib
import re
import secrets
import shutil

import pymysql
import pytest

from directories import Directories
from live import wait_until
from queries import run

pytestmark = pytest.mark.real_timeouts

ROWS = 2000
ALONE = ("--replicas", "1", "--storage", "1", "--shards", "1")


def store_of(cluster, name):
    return cluster.node(name)["detail"]["store"]


def rewrite(cluster):
    cluster.mysql("UPDATE d.t SET b = REPEAT(RANDOM_BYTES(1000), 50)")


def checksum(cluster):
    return cluster.mysql("SELECT COUNT(*), SUM(CRC32(b)) FROM d.t")


def settle(cluster):
    """Writes to another table until both kept checkpoints have all earlier changes in their files."""
    def counts():
        return [node["detail"]["store"]["checkpoints_published"] for node in cluster.status() if node["role"] == "storage"]
    before = counts()
    while any(now < then + 3 for now, then in zip(counts(), before)):
        rewrite(cluster)


def create_orders(cluster):
    """Each row has a marker by which `flip` finds it in the files."""
    cluster.mysql("CREATE TABLE d.orders (id INT PRIMARY KEY, k INT, u INT, b MEDIUMBLOB, KEY (k), UNIQUE (u));"
                  "INSERT INTO d.orders VALUES " +
                  ",".join(f"({i}, {i}, {i}, CONCAT(RANDOM_BYTES(200), UNHEX(MD5({i})), RANDOM_BYTES(200)))" for i in range(ROWS)))
    settle(cluster)


def files_with(cluster, node, marker):
    needle = hashlib.md5(str(marker).encode()).digest()
    found = [(path, at) for path in cluster.path(f"{node}/sorted").glob("*.sorted") if (at := path.read_bytes().find(needle)) >= 0]
    assert found
    return found


def flip_at(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 4]))


def flip(cluster, node, marker):
    for path, at in files_with(cluster, node, marker):
        flip_at(path, at)


def crash(cluster, *nodes):
    for node in ("meta1", *nodes):
        cluster.tool("kill", node)
    cluster.tool("down")


def orders(cluster):
    return cluster.mysql("SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', id, k, u, b))) FROM d.orders;"
                         "SELECT COUNT(*), SUM(k) FROM d.orders FORCE INDEX (k); CHECK TABLE d.orders")


def has_repaired(cluster, node):
    store = store_of(cluster, node)
    return store["sorted_files_repaired"] > 0 and not store["is_damaged"]


def check_each_replica(cluster, expected):
    assert wait_until(lambda: "all rows have 2 copies" in cluster.tool("status"))
    assert not list(cluster.path(".").glob("store*/discarded"))
    counts = [[shard["rows"] for shard in store_of(cluster, node)["shards"]] for node in ("store1", "store2")]
    assert counts[0] == counts[1] and sum(counts[0]) == cluster.row_count + int(cluster.mysql("SELECT COUNT(*) FROM d.orders", "-N"))
    for node in ("store1", "store2"):
        assert wait_until(cluster.are_all_in_sync)
        cluster.tool("stop", node)
        assert orders(cluster) == expected
        cluster.tool("start", node)


def test_two_replicas_repair_each_other_although_their_replays_need_the_blocks():
    with Directories("--shards", "1") as cluster:
        create_orders(cluster)
        cluster.mysql("UPDATE d.orders SET k = -k WHERE id IN (500, 1500); DELETE FROM d.orders WHERE id IN (501, 1501)")
        expected = orders(cluster)
        crash(cluster, "store1", "store2")
        flip(cluster, "store1", 500)
        flip(cluster, "store2", 1500)
        cluster.up()
        cluster.insert()
        assert wait_until(lambda: has_repaired(cluster, "store1") and has_repaired(cluster, "store2"))
        check_each_replica(cluster, expected)


def test_a_block_of_scattered_updates_is_repaired_across_an_older_hole_of_the_peer():
    with Directories("--shards", "1") as cluster:
        create_orders(cluster)
        cluster.mysql("DELETE FROM d.orders WHERE id IN (101, 1001)")
        cluster.mysql("UPDATE d.orders SET b = CONCAT(RANDOM_BYTES(50), UNHEX(MD5(-id)), RANDOM_BYTES(50)) WHERE id IN (100, 1900)")
        settle(cluster)
        expected = orders(cluster)
        cluster.down_in_sync()
        for path, _ in files_with(cluster, "store1", -100):
            flip_at(path, path.stat().st_size - 1)  # Without the root, no Bloom filter helps.
        flip(cluster, "store2", 1000)
        cluster.up()
        assert wait_until(lambda: has_repaired(cluster, "store1") and has_repaired(cluster, "store2"))
        check_each_replica(cluster, expected)


def test_a_recount_shows_that_a_block_had_only_outdated_rows():
    with Directories(*ALONE) as cluster:
        create_orders(cluster)
        cluster.mysql("UPDATE d.orders SET b = '' WHERE id BETWEEN 950 AND 1050; DELETE FROM d.orders WHERE id = 1001")
        settle(cluster)
        expected = orders(cluster)
        cluster.tool("down")
        flip(cluster, "store1", 1000)
        cluster.up()
        assert wait_until(lambda: has_repaired(cluster, "store1"))
        assert orders(cluster) == expected


def test_encrypted_files_are_repaired_whatever_they_have_lost(tmp_path):
    key = tmp_path / "master.key"
    key.write_text(secrets.token_hex(32) + "\n")
    key.chmod(0o600)
    with Directories("--shards", "1", "--master-key", str(key)) as cluster:
        create_orders(cluster)
        expected = orders(cluster), checksum(cluster)
        cluster.down_in_sync()
        for i, path in enumerate(sorted(cluster.path("store1/sorted").glob("*.sorted"))):
            size = path.stat().st_size
            if i % 4 == 0:
                path.unlink()
            else:
                flip_at(path, (0, size // 2, size - 1)[i % 4 - 1])
        cluster.up()
        assert wait_until(lambda: has_repaired(cluster, "store1"))
        check_each_replica(cluster, expected[0])
        assert checksum(cluster) == expected[1]


def test_the_only_replica_serves_the_rest_until_its_lost_rows_are_given_up():
    with Directories(*ALONE, "--binlog") as cluster:
        create_orders(cluster)
        cluster.mysql("UPDATE d.orders SET b = CONCAT(RANDOM_BYTES(200), UNHEX(MD5('new')), RANDOM_BYTES(200)) WHERE id = 1000;"
                      "DELETE FROM d.orders WHERE id = 1001;"
                      "UPDATE d.orders SET b = CONCAT(REPEAT('x', 300000), UNHEX(MD5('part')), RANDOM_BYTES(200)) WHERE id = 1500")
        settle(cluster)
        cluster.mysql("UPDATE d.orders SET k = -1 WHERE id = 500")
        crash(cluster, "store1")
        for marker in (500, "new", "part"):
            flip(cluster, "store1", marker)
        cluster.up()
        cluster.insert()
        with cluster.log_in("root") as connection:
            for statement in ("SELECT SUM(CRC32(b)) FROM d.orders", "SELECT b FROM d.orders WHERE id = 1000"):
                with pytest.raises(pymysql.Error, match=r"1024.*table 'd\.orders'.*sorted/\d+\.sorted of store1.*USE_FRM"):
                    run(connection, statement)
        for verb in ("check", "repair"):
            assert re.fullmatch(rf"d.orders\t{verb}\terror\t.*sorted of store1.*USE_FRM\nd.t\t{verb}\tstatus\tOK\n",
                                cluster.mysql(f"{verb} TABLE d.orders, d.t", "-N"))
        assert cluster.mysql("SELECT k, id FROM d.orders WHERE k IN (-1, 7, 500) ORDER BY k", "-N").split() == ["-1", "500", "7", "7"]
        assert wait_until(lambda: "some rows have no intact copy" in cluster.tool("status"))
        assert "table 'd.orders'" in cluster.node("store1")["note"]

        cluster.mysql("CREATE USER app; GRANT SELECT, INSERT, DELETE ON d.* TO app")
        with cluster.log_in("app") as connection, pytest.raises(pymysql.Error, match="1142.*ALTER"):
            run(connection, "REPAIR TABLE d.orders USE_FRM")
        report = cluster.mysql("REPAIR TABLE d.orders USE_FRM")
        assert "given up" not in cluster.mysql("REPAIR TABLE d.orders USE_FRM")
        lost = set(range(ROWS)) - {int(i) for i in cluster.mysql("SELECT id FROM d.orders", "-N").split()}
        assert {1000, 1001, 1500} < lost and 500 not in lost and len(lost) < 100
        # The row 1001 had been deleted, and the replay may have counted the row 500 twice (R13).
        assert int(re.search(r"About (\d+) rows .* given up", report)[1]) in (len(lost) - 1, len(lost))
        cluster.mysql("INSERT INTO d.orders VALUES " + ",".join(f"({ROWS + i}, {i}, {i}, '')" for i in lost))
        assert orders(cluster).count(f"\n{ROWS}\t") == 2 and orders(cluster).endswith("OK\n") and cluster.has_all_rows()
        assert wait_until(lambda: "all rows have 1 copy" in cluster.tool("status"))


def test_a_lost_hole_costs_no_rows_that_a_peer_can_read():
    with Directories("--shards", "1") as cluster:
        create_orders(cluster)
        cluster.mysql("UPDATE d.orders SET b = CONCAT(RANDOM_BYTES(200), UNHEX(MD5(-id)), RANDOM_BYTES(200)) WHERE id % 20 = 1")
        settle(cluster)
        cluster.down_in_sync()
        for path, _ in files_with(cluster, "store1", -1001):
            path.unlink()
        flip(cluster, "store2", -1001)
        cluster.up()
        assert wait_until(lambda: "lost_rows_of" in store_of(cluster, "store1")) and wait_until(cluster.are_all_in_sync)
        cluster.tool("stop", "store2")
        cluster.mysql("REPAIR TABLE d.orders USE_FRM")
        kept = {int(i) for i in cluster.mysql("SELECT id FROM d.orders", "-N").split()}
        assert len(kept) > ROWS - 100 and 1001 not in kept


@pytest.mark.parametrize("width, advice", [(10000, "XA RECOVER"), (50000, "is damaged")])
def test_a_missing_file_stops_no_prepared_transaction_and_can_be_put_back(width, advice):
    """The smaller transaction cannot load its row, and locks the table instead. The large one is restored without loading (L14)."""
    with Directories(*ALONE) as cluster:
        create_orders(cluster)
        # Later, the file that holds the transaction's log may have the marker too. The next test removes that one.
        saved = {path: path.read_bytes() for path, _ in files_with(cluster, "store1", 500)}
        cluster.mysql("XA START 'x'; UPDATE d.orders SET k = -1 WHERE id = 500; UPDATE d.t SET b = 'x' WHERE id = 1;"
                      f"UPDATE d.orders SET b = REPEAT('x', {width}) WHERE id BETWEEN 501 AND 700; XA END 'x'; XA PREPARE 'x'")
        crash(cluster, "store1")
        for path in saved:
            path.unlink()
        cluster.up()
        cluster.insert()
        assert advice in cluster.mysql("SELECT k FROM d.orders WHERE id = 500", check=False)
        assert cluster.mysql("XA COMMIT 'x'; SELECT k FROM d.orders WHERE id = 500", "-N") == "-1\n"
        cluster.tool("down")
        for path, contents in saved.items():
            path.write_bytes(contents)
        cluster.up()
        assert wait_until(lambda: has_repaired(cluster, "store1"))
        assert f"\n{ROWS}\t{sum(range(ROWS)) - 501}\n" in orders(cluster)
        assert cluster.mysql(f"SELECT COUNT(*) FROM d.orders WHERE BIT_LENGTH(b) = 8 * {width}; SELECT b FROM d.t WHERE id = 1", "-N") == "200\nx\n"


def test_the_only_replica_waits_for_the_file_with_the_log_of_a_prepared_transaction():
    with Directories(*ALONE) as cluster:
        create_orders(cluster)
        cluster.mysql("XA START 'x'; UPDATE d.orders SET b = CONCAT(RANDOM_BYTES(200), UNHEX(MD5('log')), RANDOM_BYTES(200)) WHERE id = 500;"
                      "UPDATE d.orders SET b = REPEAT('x', 50000) WHERE id BETWEEN 501 AND 700; XA END 'x'; XA PREPARE 'x'")
        settle(cluster)
        crash(cluster, "store1")
        saved = {path: path.read_bytes() for path, _ in files_with(cluster, "store1", "log")}
        for path in saved:
            path.unlink()
        printed = cluster.tool("up", "--background", "--timeout", "2", check=False)
        assert "not ready" in printed, printed + cluster.path("store1/tessera.log").read_text()
        assert wait_until(lambda: any(path.name in (cluster.node("store1")["note"] or "") for path in saved))
        cluster.tool("down")
        for path, contents in saved.items():
            path.write_bytes(contents)
        cluster.up()
        assert cluster.mysql("XA COMMIT 'x'; SELECT COUNT(*), SUM(LENGTH(b) = 50000), SUM(INSTR(b, UNHEX(MD5('log'))) > 0) FROM d.orders",
                             "-N").split() == [str(ROWS), "200", "1"]


def test_a_daemon_without_its_files_is_rebuilt_only_from_a_healthy_peer():
    with Directories("--shards", "1") as cluster:
        create_orders(cluster)
        assert wait_until(cluster.are_all_in_sync)
        cluster.tool("stop", "store2")
        cluster.tool("stop", "store1")
        shutil.rmtree(cluster.path("store2/sorted"))
        flip(cluster, "store1", 500)
        with cluster.starting("store1"), cluster.starting("store2"):
            assert wait_until(lambda: "has checked its files" in (cluster.node("store2")["note"] or ""))
            assert wait_until(lambda: "damaged_file_name" in store_of(cluster, "store1"))
            assert not wait_until(cluster.path("store2/discarded").exists, 2)
            cluster.mysql("REPAIR TABLE d.orders USE_FRM")
            assert wait_until(cluster.path("store2/discarded").exists) and wait_until(cluster.are_all_in_sync)
