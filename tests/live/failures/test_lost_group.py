"""Tests `tessera recover --give-up`, which goes on without a node group (R15, R16)."""
import functools
import glob
import os
import re
import shutil

import pymysql
import pytest

import ledger
from cluster.test_cluster_stop import commit_again, load
from declared import Declared
from directories import Directories
from hosts import DISK, Hosts, needs_hosts
from live import EMBEDDED, Cluster, wait_until

pytestmark = pytest.mark.real_timeouts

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
        after = load(cluster.port)
        for node in LOST:
            cluster.put(copies[node], node)
            assert "may be their last copy" in cluster.fails("start", node)
            cluster.tool("kill", node, check=False)
            assert not cluster.path(f"{node}/discarded").exists() and any(cluster.path(f"{node}/sorted").iterdir())
            shutil.rmtree(cluster.path(node))
        cluster.up()
        assert wait_until(lambda: cluster.node("meta1")["detail"]["meta"]["shards"][-1]["shard"] > 10, 60)
        assert cluster.ids() == ids
        ledger.verify(cluster.port, [after], check)


def test_definitions_accounts_and_counters_outlast_the_system_shard():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2") as cluster:
        cluster.tool("binlog", "on")
        cluster.mysql(SCHEMA)
        cluster.mysql("USE d; CREATE TABLE numbered (id INT AUTO_INCREMENT PRIMARY KEY); CREATE TABLE keyless (id INT); "
                      "INSERT INTO numbered SELECT id * 10000 FROM t; INSERT INTO keyless SELECT id FROM t; CREATE USER former")
        cluster.tool("scale", "--pause")  # The emptied daemon stays a spare.
        # A new controller must find out what the copy of the dictionary has missed.
        cluster.tool("kill", "store2")
        cluster.mysql("DROP USER former")
        cluster.tool("down")
        cluster.up()
        cluster.mysql("RENAME TABLE d.keyless TO d.renamed; ALTER USER CURRENT_USER() IDENTIFIED BY 'secret'")
        cluster.tool("down")
        shutil.rmtree(cluster.path("store1"))

        plan = cluster.tool("recover", "--give-up", "store1", "--accept-loss")
        assert "lose ALL their rows.\n  d.everywhere\n" in plan and "Definitions and accounts lose nothing" in plan
        assert plan.index("d.everywhere") < plan.index("d.child") and "Its present files are deleted" in plan
        cluster.up()
        with pytest.raises(pymysql.OperationalError, match="Access denied"):
            ledger.connect(cluster.port, "d")
        connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", password="secret", database="d", autocommit=True)
        assert "former" not in query(connection, "SELECT user FROM mysql.user")
        ids = query(connection, "SELECT id FROM t ORDER BY id")
        assert 25 < len(ids) < 75 and query(connection, "SELECT id FROM everywhere") == []
        assert_indexes_agree(connection, ids)
        [largest] = query(connection, "SELECT MAX(id) FROM numbered")
        query(connection, "INSERT INTO numbered VALUES (NULL)")
        assert query(connection, "SELECT LAST_INSERT_ID()") == [largest + 1]
        query(connection, "INSERT INTO renamed SELECT id FROM t")
        query(connection, "INSERT INTO everywhere VALUES " + ", ".join(f"({i}, {-i})" for i in range(1, 101)))
        assert_tables_are_repaired(connection, ids)
        assert wait_until(lambda: ":" in query(connection, "SELECT @@gtid_executed")[0])


def test_ddl_fails_and_names_the_shard_while_a_group_is_down():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2", "--sql", "1") as cluster:
        cluster.mysql("CREATE PROCEDURE d.p() DO 1; CREATE VIEW d.v AS SELECT 1")
        connection = cluster.log_in("root")
        query(connection, "SET lock_wait_timeout = 60")
        cluster.tool("kill", "store2")
        assert wait_until(lambda: "shard" in cluster.tool("health", "ready", check=False))
        changes = ("CREATE TABLE d.fresh (id INT)", "DROP PROCEDURE d.p", "DROP VIEW d.v", "ALTER TABLE d.t ADD c INT",
                   "ALTER TABLE d.t MODIFY id BIGINT", "TRUNCATE d.t", "RENAME TABLE d.t TO d.u", "DROP DATABASE d")
        for sql in (*changes, "LOCK TABLES d.t WRITE", "FLUSH TABLES WITH READ LOCK"):
            with pytest.raises(pymysql.MySQLError, match="because store2, the primary of shard ., is down"):
                query(connection, sql)
        query(connection, "CREATE USER ann")
        cluster.up()
        assert cluster.has_all_rows()
        for sql in changes:
            query(connection, sql)


def test_a_damaged_directory_of_a_group_that_was_given_up_is_left_alone():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2") as cluster:
        cluster.tool("kill", "store2")
        shutil.rmtree(cluster.path("store2/redo"))
        cluster.tool("recover", "--give-up", "store2", "--destroyed", "store2", "--accept-loss", check=False)
        cluster.tool("start", "store2", check=False)
        assert wait_until(lambda: "may have the last copy" in cluster.log("store2"))
        assert cluster.path("store2/has-redo").exists() and not cluster.path("store2/discarded").exists()


def test_an_outdated_copy_of_the_accounts_gives_no_access():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2", "--sql", "1") as cluster:
        cluster.mysql("CREATE USER former; GRANT ALL ON *.* TO former; GRANT CREATE ON d.later TO former; "
                      "CREATE ROLE reader; GRANT SELECT ON d.* TO reader; "
                      "CREATE USER app DEFAULT ROLE reader; CREATE DEFINER = former PROCEDURE d.escalate() CREATE USER intruder")
        former = cluster.log_in("former")
        cluster.tool("kill", "store2")
        cluster.mysql("DROP USER former; ALTER USER CURRENT_USER() IDENTIFIED BY 'secret'")
        for node in ("meta1", "store1"):
            cluster.tool("kill", node)
        shutil.rmtree(cluster.path("store1"))
        plan = cluster.tool("recover", "--give-up", "store1", "--accept-loss")
        cluster.up()
        for sql in ("SELECT id FROM d.t", "ALTER USER former ACCOUNT UNLOCK", "SET PASSWORD = 'mine'"):
            with pytest.raises(pymysql.MySQLError, match="denied|matching row"):
                query(former, sql)
        cluster.regain_root()
        assert "tessera reset-root" in plan
        root = cluster.log_in("root")
        query(root, "REVOKE FILE ON *.* FROM former")
        with pytest.raises(pymysql.OperationalError, match="Account is locked"):
            cluster.log_in("former")
        with pytest.raises(pymysql.MySQLError, match="denied"):
            query(root, "CALL d.escalate()")
        query(root, "ALTER USER app ACCOUNT UNLOCK")
        assert 25 < len(query(cluster.log_in("app"), "SELECT id FROM d.t")) < 75


@pytest.mark.slow
def test_a_group_that_continues_from_an_old_directory_has_an_outdated_copy():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2") as cluster:
        cluster.tool("down")
        old = cluster.copy("store2")
        cluster.up()
        cluster.mysql("ALTER USER CURRENT_USER() IDENTIFIED BY 'secret'")
        cluster.tool("down")
        cluster.put(old, "store2")
        shutil.rmtree(cluster.path("store1"))
        cluster.tool("recover", "--accept-loss")
        assert "accounts lose nothing" not in cluster.tool("recover", "--give-up", "store1", "--accept-loss")
        cluster.up()
        cluster.regain_root()


@pytest.mark.slow
def test_a_newer_copy_counts_although_it_turns_up_after_a_dry_run():
    with Directories("--storage", "3", "--replicas", "1", "--shards", "3") as cluster:
        cluster.tool("kill", "store2")
        cluster.mysql("CREATE DATABASE newer")
        cluster.tool("pause", "store3")
        for node in ("meta1", "store1"):
            cluster.tool("kill", node)
        shutil.rmtree(cluster.path("store1"))
        with cluster.starting("meta1"), cluster.starting("store2"):
            assert wait_until(lambda: cluster.node("meta1")["state"] != "down" != cluster.node("store2")["state"])
            cluster.tool("recover", "--give-up", "store1", "--dry-run")
            cluster.tool("resume", "store3")
            assert wait_until(lambda: cluster.node("meta1")["detail"]["shards"][-1]["primary"] in cluster.node("meta1")["detail"]["live"])
            cluster.tool("recover", "--give-up", "store1", "--accept-loss")
        cluster.up()
        cluster.regain_root()
        assert "newer" in cluster.mysql("SHOW DATABASES")


@pytest.mark.slow
def test_channels_and_events_do_not_repeat_their_work():
    with Directories("--storage", "2", "--replicas", "1", "--shards", "2") as cluster, Cluster(*EMBEDDED, "--binlog") as source:
        for server in (source, cluster):
            server.mysql("SET sql_log_bin = 0; CREATE DATABASE moved; CREATE TABLE moved.t (id INT PRIMARY KEY)")
        source.mysql("TRUNCATE moved.t")
        gtids = source.mysql("SELECT @@gtid_executed", "-N").strip()
        cluster.mysql(f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {source.port}, SOURCE_USER = 'root'; "
                      f"START REPLICA UNTIL SQL_AFTER_GTIDS = '{gtids}'; DO WAIT_FOR_EXECUTED_GTID_SET('{gtids}', 60); "
                      "INSERT INTO moved.t SELECT id FROM d.t; "
                      "CREATE EVENT d.once ON SCHEDULE AT NOW() + INTERVAL 2 SECOND ON COMPLETION PRESERVE "
                      "DO UPDATE d.t SET b = CONCAT_WS('', b, 'x')")
        assert wait_until(lambda: cluster.mysql("SELECT DISTINCT b = 'x' FROM d.t", "-N").strip() == "1")
        cluster.tool("down")
        shutil.rmtree(cluster.path("store1"))
        cluster.tool("recover", "--give-up", "store1", "--accept-loss")
        cluster.up()
        connection = cluster.log_in("root")
        query(connection, "CREATE EVENT d.later ON SCHEDULE AT NOW() + INTERVAL 3 SECOND DO CREATE DATABASE later")
        assert wait_until(lambda: "later" in query(connection, "SHOW DATABASES"))
        assert (query(connection, "SELECT COUNT(*) > 25 FROM moved.t"), query(connection, "SELECT DISTINCT b FROM d.t")) == ([1], [b"x"])
        cluster.tool("backup", store := f"{cluster.directory}/backups")
        query(connection, "DROP DATABASE d")
        cluster.tool("restore", store, "--database", "d")
        assert query(connection, "SELECT status FROM information_schema.events WHERE event_name = 'once'") == ["DISABLED"]


@pytest.mark.parametrize("lost", ["store2", pytest.param("store1", marks=pytest.mark.slow)])
def test_a_group_is_given_up_after_the_placement_was_lost_with_it(lost):
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("down")
        for node in ("meta1", lost):
            shutil.rmtree(cluster.path(node))
        assert f"tessera recover --give-up {lost}" in cluster.tool("recover", "--accept-loss")
        assert "is given up" in cluster.tool("recover", "--give-up", lost, "--accept-loss")
        cluster.up()
        if lost == "store1":
            cluster.regain_root()
        assert 25 < len(cluster.ids()) < 75
        cluster.insert()


@pytest.mark.slow
def test_a_group_that_was_only_stopped_is_not_given_up():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("kill", "store2")
        assert "may have the group's rows" in cluster.fails("recover", "--give-up", "store2", "--accept-loss")
        cluster.up()
        assert cluster.has_all_rows()


# ---- several hosts ----

ERRORS = ledger.LOST | {1053, 1105, 3032}
MEMBERS = range(10000, 1000001, 10000)  # Consecutive AUTO_INCREMENT values would share a bucket.


@needs_hosts
def test_a_host_with_the_wrong_master_key_does_not_count_as_lost():
    def write_key(host, digit):
        with open(f"{host.directory}/key", "w") as file:
            os.fchmod(file.fileno(), 0o600)
            file.write(digit * 64 + "\n")

    with Hosts(2) as hosts:
        key = ("--master-key", f"{DISK}/key")
        for host in hosts:
            write_key(host, "1")
        hosts[1].found("--storage", "1", "--replicas", "1", "--shards", "1", *key, rebalances=True)
        hosts[2].join(hosts[1].invite(), *key)
        assert wait_until(lambda: len(hosts[1].query("SELECT * FROM tessera.shards WHERE buckets > 0")) == 2 and is_balanced(hosts[1]), 120)
        hosts[1].query("CREATE DATABASE d")
        hosts[1].query("CREATE TABLE d.t (id INT PRIMARY KEY)")
        hosts[1].query("INSERT INTO d.t VALUES " + ", ".join(f"({i})" for i in MEMBERS))
        [daemon] = [node["name"] for node in hosts[1].status()["nodes"] if node["shards"] and node["host"] == hosts[2].address]
        hosts[2].tool("down")
        write_key(hosts[2], "2")
        assert "master key" in hosts[2].tool("up", "--background", check=False)
        said = hosts[1].tool("recover", "--give-up", daemon, "--accept-loss", check=False)
        assert "ITS FILES MAY BE INTACT" in said and f"--destroyed {daemon}" in said, said
        write_key(hosts[2], "1")
        hosts[2].tool("up", "--background")
        assert hosts[1].query("SELECT COUNT(*) FROM d.t") == ((len(MEMBERS),),)

        hosts[2].power_off()
        assert "is given up" in hosts[1].tool("recover", "--give-up", daemon, "--destroyed", daemon, "--accept-loss")



def groups(hosts):
    """Returns the names of the storage daemons of each group by their host's number. The group of shard 1 is first."""
    found = {}
    for node in hosts[1].status()["nodes"]:
        if node["shards"]:
            [number] = [host.number for host in hosts if glob.glob(f"{hosts.data_of(host.number)}/{node['name']}")]
            found.setdefault(min(node["shards"]), {})[number] = node["name"]
    return [found[shard] for shard in sorted(found)]


def is_balanced(host):
    buckets = [count for count, in host.query("SELECT buckets FROM tessera.shards")]
    return max(buckets) < 1.1 * min(buckets)


@needs_hosts
@pytest.mark.slow
@pytest.mark.parametrize("lost_index", [0, 1], ids=["with shard 1", "without shard 1"])
def test_one_command_leads_to_the_surviving_rows(check, lost_index):
    with Declared(4) as hosts:
        hosts.form()
        assert wait_until(lambda: len(groups(hosts)) == 2 and is_balanced(hosts[1]), 180) and hosts.settle()
        lost, host = groups(hosts)[lost_index], hosts[min(groups(hosts)[1 - lost_index])]
        connect = functools.partial(host.connect, database="ledger")
        ledger.create(host.connect)
        host.query("CREATE TABLE ledger.member (id INT AUTO_INCREMENT PRIMARY KEY, code INT UNIQUE)")
        host.query("INSERT INTO ledger.member VALUES " + ", ".join(f"({i}, {-i})" for i in MEMBERS))
        host.query("CREATE USER ann IDENTIFIED BY 'secret'")
        (before := ledger.Client(connect, 1, ERRORS, pause=0.02)).start()
        assert wait_until(lambda: len(before.acknowledged) > 50)

        # One host keeps its other files, because the two may hold the majority of etcd.
        earlier, (kept, gone) = set(before.acknowledged), sorted(lost)
        hosts.crash(kept)
        hosts.wipe(gone)
        shutil.rmtree(f"{hosts.data_of(kept)}/{lost[kept]}")
        hosts.start(kept)
        give_up = functools.partial(host.tool, "recover", "--give-up", lost[gone], "--destroyed", lost[gone])
        assert wait_until(lambda: "has started without them" in give_up("--dry-run", check=False), 120), give_up("--dry-run")
        assert "ledger.member (needs REPAIR TABLE)" in give_up("--dry-run")
        assert ("holds shard 1" in give_up("--accept-loss")) == (lost_index == 0)
        assert ledger.stall([before]) < 60
        before.stops = True
        before.join()

        rows = dict(host.query("SELECT id, first FROM ledger.pair"))
        assert len(earlier) / 5 < len(earlier & set(rows)) < len(earlier)
        assert all(first == key - key % 2 and first not in before.refused for key, first in rows.items())
        ids = [key for key, in host.query("SELECT id FROM ledger.member ORDER BY id")]
        assert 25 < len(ids) < 75
        assert [i for i in MEMBERS if host.query(f"SELECT id FROM ledger.member WHERE code = {-i}")] == ids
        host.query("REPAIR TABLE ledger.member")
        with pytest.raises(pymysql.IntegrityError):
            host.query(f"INSERT INTO ledger.member (code) VALUES ({-ids[0]})")
        host.query("INSERT INTO ledger.member (code) VALUES (0)")
        assert host.query("SELECT id FROM ledger.member WHERE code = 0")[0][0] > ids[-1]
        host.connect("ann", password="secret").close()

        host.query("TRUNCATE ledger.pair")
        (after := ledger.Client(connect, 2, ERRORS, pause=0.02)).start()
        hosts.start(gone)
        hosts.await_health(gone, kept)
        ledger.verify(connect, [after], check)
