"""Tests `tessera recover --give-up`, which goes on without a node group (R15)."""
import re
import shutil

import pymysql
import pytest

import ledger
from cluster.test_cluster_stop import commit_again, load
from directories import Directories
from live import wait_until

SCHEMA = """USE d;
CREATE TABLE parent (id INT PRIMARY KEY, code INT UNIQUE, team INT, KEY (team) GLOBAL);
CREATE TABLE parts (id INT PRIMARY KEY, code INT, UNIQUE (code, id)) PARTITION BY HASH (id) PARTITIONS 2;
CREATE TABLE child (id INT PRIMARY KEY, code INT UNIQUE, FOREIGN KEY (code) REFERENCES parent (code));
CREATE TABLE everywhere (id INT PRIMARY KEY, code INT UNIQUE) COMMENT 'NDB_TABLE=FULLY_REPLICATED=1';
CREATE TABLE branches (id INT PRIMARY KEY);
INSERT INTO parent SELECT id, -id, id + 500 FROM t; INSERT INTO parts SELECT id, -id FROM t;
INSERT INTO child SELECT id + 1000, -id FROM t; INSERT INTO everywhere SELECT id, -id FROM t;
UPDATE t SET b = REPEAT(MD5(id), 20000) WHERE id <= 12"""
LOST = ("store3", "store4")


def query(connection, sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return [row[-1] for row in cursor.fetchall()]


def assert_indexes_agree(connection, ids):
    for i in range(1, 101):
        for condition in (f"code = {-i}", f"code = {-i} FOR UPDATE", f"team = {i + 500}"):
            assert query(connection, f"SELECT id FROM parent WHERE {condition}") == [i] * (i in ids), condition


def assert_tables_are_repaired(connection, ids):
    for sql in (f"INSERT INTO parent VALUES (0, {-ids[0]}, 0)", f"REPLACE INTO parent VALUES (0, {-ids[0]}, 0)",
                "INSERT IGNORE INTO parts VALUES (0, 0)", "UPDATE parts SET code = 5", "DELETE FROM child"):
        with pytest.raises(pymysql.MySQLError, match="run REPAIR TABLE"):
            query(connection, sql)
    assert "REPAIR TABLE" in query(connection, "CHECK TABLE parent")[0]
    children = query(connection, "SELECT -code FROM child ORDER BY id")
    assert set(children) - set(ids), "some children have lost their parents"
    assert query(connection, "REPAIR TABLE child, parent, parts") == ["OK"] * 3
    assert query(connection, "SELECT -code FROM child ORDER BY id") == children
    assert_indexes_agree(connection, ids)
    query(connection, "INSERT IGNORE INTO parent SELECT id + 200, code, 0 FROM everywhere")
    assert query(connection, "SELECT -code FROM parent ORDER BY 1") == list(range(1, 101))


def test_the_surviving_rows_serve_after_a_group_is_given_up(check):
    with Directories("--storage", "4", "--shards", "5") as cluster:
        cluster.tool("binlog", "on")
        cluster.mysql(SCHEMA)
        stream = cluster.mysql("SELECT @@gtid_executed", "-N").split(":")[0]
        for i in range(8):
            cluster.mysql(f"XA START 'x{i}'; INSERT INTO d.branches SELECT id + {i}000 FROM d.everywhere; "
                          f"XA END 'x{i}'; XA PREPARE 'x{i}'")
        ledger.create(cluster.port)
        before = load(cluster.port)
        assert wait_until(lambda: len(before.acknowledged) > 20)
        for node in LOST:
            cluster.tool("kill", node)
        copies = {node: cluster.copy(node) for node in LOST}
        for node in LOST:
            shutil.rmtree(cluster.path(node))
        earlier = set(before.acknowledged)

        assert "holds shard 1" in cluster.fails("recover", "--give-up", "store1", "--accept-loss")
        plan = cluster.fails("recover", "--give-up", "store3")
        assert re.findall(r"^  (\S+)", plan, re.M) == ["d.branches", "d.child", "d.parent", "d.parts", "d.t", "ledger.pair"], plan
        assert "d.child (needs REPAIR TABLE) (rows may lose their parents)" in plan and "about 50%" in plan
        assert "is given up" in cluster.tool("recover", "--give-up", "store3", "--accept-loss")
        assert commit_again([before])
        before.stops = True
        before.join()

        connection, ids = ledger.connect(cluster.port, "d"), cluster.ids()
        assert 25 < len(ids) < 75
        assert 0 < len(earlier & set(query(connection, "SELECT id FROM ledger.pair"))) < len(earlier)
        assert query(connection, "SELECT id FROM t WHERE b = REPEAT(MD5(id), 20000) ORDER BY id") == [i for i in ids if i <= 12]
        assert_indexes_agree(connection, ids)
        query(connection, "REPLACE INTO everywhere VALUES (1, -1)")
        assert_tables_are_repaired(connection, ids)
        for name in cluster.mysql("XA RECOVER", "-N").split()[3::4]:
            query(connection, f"XA ROLLBACK '{name}'")
        assert query(connection, "SELECT id FROM branches FOR UPDATE") == []
        assert wait_until(lambda: cluster.mysql("SELECT @@gtid_executed", "-N").split(":")[0].strip() not in ("", stream))

        query(connection, "TRUNCATE ledger.pair")
        after = load(cluster.port, 2)
        for node in LOST:
            cluster.put(copies[node], node)
        cluster.up()
        assert wait_until(lambda: cluster.node("meta1")["detail"]["meta"]["shards"][-1]["shard"] > 10, 60)
        assert all(cluster.path(f"{node}/discarded").exists() for node in LOST)
        assert cluster.ids() == ids
        ledger.verify(cluster.port, [after], check)


def test_a_group_is_given_up_after_the_placement_was_lost_with_it():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("down")
        for node in ("meta1", "store2"):
            shutil.rmtree(cluster.path(node))
        assert "tessera recover --give-up store2" in cluster.tool("recover", "--accept-loss")
        assert "is given up" in cluster.tool("recover", "--give-up", "store2", "--accept-loss")
        cluster.up()
        assert 25 < len(cluster.ids()) < 75
        cluster.insert()


@pytest.mark.slow
def test_a_group_that_was_only_stopped_is_not_given_up():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("kill", "store2")
        assert "may have the group's rows" in cluster.fails("recover", "--give-up", "store2", "--accept-loss")
        cluster.up()
        assert cluster.has_all_rows()
