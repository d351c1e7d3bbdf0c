"""Tests `tessera scale`, and what `tessera status` shows of moving and skewed rows."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess

import ledger
import pymysql
import pytest
from cluster.test_join import Machine
from live import EMBEDDED, TOOL, Cluster, wait_until
from pause_points import holding, with_test_build
from queries import run

ROW_COUNT = 4096
NUMBERS = ("CREATE DATABASE s; USE s; CREATE TABLE n (i INT PRIMARY KEY);"
           "INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 63) SELECT i FROM s;")
TABLES = NUMBERS + """CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE); INSERT INTO t SELECT a.i * 64 + b.i, a.i + b.i * 64 FROM n a, n b;
CREATE TABLE r (i INT PRIMARY KEY, u INT UNIQUE) COMMENT='NDB_TABLE=FULLY_REPLICATED=1'; INSERT INTO r SELECT i, i FROM n"""


def report(cluster):
    return json.loads(cluster.tool("status", "--json"))


def names(cluster):
    return [node["name"] for node in report(cluster)["nodes"]]


def has_all_rows(cluster):
    counts = cluster.mysql("SELECT COUNT(*), COUNT(DISTINCT t.u) FROM s.t JOIN s.r ON r.i = t.id % 64", "-N").split()
    return counts == [str(ROW_COUNT)] * 2 and "Duplicate entry" in cluster.mysql("INSERT INTO s.r VALUES (99, 7)", check=False)


def rows_by_daemon(cluster):
    return [sum(shard["rows"] for shard in node["detail"]["store"]["shards"]) for node in cluster.status() if node["role"] == "storage"]


def is_healthy(cluster):
    return wait_until(lambda: report(cluster)["health"] == "healthy", 60)


@contextlib.contextmanager
def writers(port, check):
    ledger.create(port)
    clients = [ledger.Client(port, number, pause=0.02) for number in (1, 2)]
    for client in clients:
        client.start()
    try:
        yield
    finally:
        ledger.verify(port, clients, check)
    check("scaling aborts nothing", not any(client.refused for client in clients))


def test_a_cluster_grows_and_shrinks_under_load(check):
    with Cluster("--memory", "1G", "--shards", "1") as cluster:
        cluster.mysql(TABLES)
        with writers(cluster.port, check):
            output = cluster.tool("scale", "--storage", "4", "--sql", "2")
        assert "runs 4 storage daemons and 2 SQL daemons" in output and "only on its own port" in output
        assert wait_until(lambda: min(rows := rows_by_daemon(cluster)) > 0.8 * max(rows)), rows_by_daemon(cluster)
        cluster.mysql("ALTER TABLE s.r COMMENT='NDB_TABLE=FULLY_REPLICATED=0'; ALTER TABLE s.r COMMENT='NDB_TABLE=FULLY_REPLICATED=1'")
        cluster.tool("down")
        cluster.tool("up", "--background", "--port", str(cluster.port))
        assert names(cluster) == ["meta1", "store1", "store2", "store3", "store4", "sql1", "sql2"]
        assert "shared port" in cluster.tool("status") and has_all_rows(cluster)

        assert is_healthy(cluster)
        cluster.mysql("DROP DATABASE ledger")
        with writers(cluster.sql_ports()[0], check):
            assert "removed store4" in cluster.tool("scale", "--storage", "2", "--sql", "1")
        assert cluster.nodes() == sorted(names(cluster)) == ["meta1", "sql1", "store1", "store2"]
        assert is_healthy(cluster) and has_all_rows(cluster)

        assert "store3 is a spare" in cluster.tool("scale", "--storage", "3", "--sql", "2")
        cluster.tool("down")
        cluster.up()
        assert is_healthy(cluster) and has_all_rows(cluster)


@pytest.mark.slow
def test_an_interrupted_change_is_withdrawn_or_completed():
    with with_test_build(Cluster("--replicas", "1", "--memory", "1G")) as cluster:
        cluster.mysql(TABLES)
        with holding(cluster, "move-copy") as await_arrival:
            scale = [f"{cluster.build}/bin/tessera", "scale", "--storage", "1", "--data", cluster.data]
            with subprocess.Popen(scale, stdout=subprocess.PIPE, text=True) as command:
                try:
                    assert "goes on if this command ends" in command.stdout.readline()
                    await_arrival()
                    assert "another `tessera scale`" in cluster.tool("scale", "--sql", "2", check=False)
                finally:
                    command.kill()
            cluster.tool("scale", "--storage", "2", "--background")
        assert "runs 2 storage daemons" in cluster.tool("scale", "--storage", "2")
        assert min(rows_by_daemon(cluster)) > 0

        cluster.tool("scale", "--storage", "1", "--background")
        assert wait_until(lambda: "store2" not in names(cluster), 60), cluster.tool("status")
        assert "Run `tessera scale --storage 1 --sql 1` to complete" in cluster.tool("scale")
        cluster.tool("down")
        cluster.up()
        assert is_healthy(cluster) and has_all_rows(cluster)
        assert "removed store2" in cluster.tool("scale", "--storage", "2")
        assert min(rows_by_daemon(cluster)) > 0 and has_all_rows(cluster)


def test_a_surplus_sql_daemon_waits_for_its_transaction_unless_forced():
    with Cluster("--sql", "2", "--memory", "1G") as cluster:
        ledger.create(cluster.port)
        with ledger.connect(cluster.sql_ports()[1]).cursor() as cursor:
            cursor.execute("BEGIN")
            cursor.execute("INSERT INTO pair VALUES (1, 1)")
            assert "nothing has advanced" in cluster.tool("scale", "--sql", "1", "--timeout", "1", check=False)
            cursor.execute("INSERT INTO pair VALUES (2, 1)")
            assert "has left" not in report(cluster)["reason"]
            assert "removed sql2" in cluster.tool("scale", "--sql", "1", "--force")
        assert cluster.mysql("SELECT COUNT(*) FROM ledger.pair", "-N") == "0\n"


@pytest.mark.slow
def test_an_interruption_while_daemons_start_ends_the_pause():
    with Cluster("--replicas", "1", "--storage", "1", "--memory", "1G") as cluster:
        with subprocess.Popen([TOOL, "scale", "--storage", "2", "--data", cluster.data], stdout=subprocess.PIPE, text=True) as command:
            assert "starting store2" in command.stdout.readline()
            command.send_signal(signal.SIGINT)
        assert not report(cluster)["rebalancing"]["is_paused"]
        assert wait_until(lambda: "2*" in cluster.tool("status"), 60), cluster.tool("status")


def guest(cluster, *statements):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="guest", database="s", autocommit=True, read_timeout=120)
    for statement in statements:
        run(connection, statement)
    return connection


def await_blocker(cluster, text):
    assert wait_until(lambda: text in cluster.tool("status"), 60), cluster.tool("status")


@pytest.mark.slow
def test_the_work_that_blocks_a_move_is_named_and_can_be_forced():
    with Cluster("--replicas", "1", "--storage", "1", "--memory", "1G") as cluster, contextlib.ExitStack() as stack:
        cluster.mysql(TABLES + "; CREATE USER guest; GRANT SELECT ON s.* TO guest")
        # These are older than the blockers, and more than a daemon's status lists.
        idlers = [stack.enter_context(guest(cluster, "BEGIN")) for _ in range(70)]
        reader = guest(cluster, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        cluster.mysql("UPDATE s.t SET u = -1 WHERE id = 0")
        locker = guest(cluster, "BEGIN", "SELECT * FROM t WHERE id = 7 FOR SHARE")
        guest(cluster, "XA START 'a'", "XA END 'a'", "XA PREPARE 'a'").close()
        cluster.tool("scale", "--storage", "2", "--background")
        await_blocker(cluster, f"waiting for connection {reader.thread_id()} (guest@")
        assert cluster.tool("status").count("waiting for connection") == 1
        reader.close()
        await_blocker(cluster, f"waiting for connection {locker.thread_id()} (guest@")
        await_blocker(cluster, "the prepared XA branch X'61',X'',1 (guest@%)")
        cluster.mysql("XA ROLLBACK X'61',X'',1")
        assert f"killed connection {locker.thread_id()} " in cluster.tool("scale", "--storage", "2", "--force")

        # A range without rows follows its buckets, and only keeps the emptied shard from retiring.
        booker = guest(cluster, "BEGIN", "SELECT * FROM t WHERE id > 99999 FOR SHARE")
        assert f"killed connection {booker.thread_id()} " in cluster.tool("scale", "--storage", "1", "--force")
        assert has_all_rows(cluster) and all(run(idler, "SELECT 1") for idler in idlers)


@pytest.mark.slow
def test_a_backup_that_blocks_a_move_is_named():
    with Cluster("--replicas", "1", "--storage", "1", "--memory", "1G") as cluster:
        cluster.mysql(TABLES)
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
            run(connection, "CALL mysql.tessera_backup_begin(600)")
        cluster.mysql("UPDATE s.t SET u = -1 WHERE id = 0")
        cluster.tool("scale", "--storage", "2", "--background")
        await_blocker(cluster, "waiting for a backup")


@pytest.mark.slow
def test_a_smaller_share_of_memory_applies_at_once():
    def resident_bytes():
        return max(node["detail"]["resident_bytes"] for node in cluster.status() if node["role"] == "storage")

    count = 250
    with Cluster("--memory", "512M", "--durability", "replicated") as cluster:
        cluster.mysql(NUMBERS + "CREATE TABLE big (id INT PRIMARY KEY, body MEDIUMBLOB)")
        cluster.mysql("".join(f"INSERT INTO s.big VALUES ({i}, REPEAT('x', 500000));" for i in range(count)))
        before = resident_bytes()
        cluster.tool("scale", "--memory", "256M")
        assert wait_until(lambda: resident_bytes() < before - (50 << 20)), (before, resident_bytes())
        cluster.tool("down")
        cluster.up()
        assert cluster.mysql("SELECT COUNT(*) FROM s.big", "-N") == f"{count}\n"


@pytest.mark.slow
def test_a_host_takes_more_rows_than_its_memory_holds():
    def rebalancing():
        return next(node for node in cluster.status() if node["name"] == "meta1")["detail"]["meta"]["rebalancing"]

    with Machine("large") as cluster, Machine("small") as small:
        cluster.options = ("--storage", "1", "--replicas", "1", "--sql", "1", "--memory", "640M")
        cluster.found().tool("scale", "--resume")
        cluster.mysql(NUMBERS + "CREATE TABLE b (id INT PRIMARY KEY, v VARBINARY(4000))")
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root") as reader:
            reader.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")  # No bucket moves while it lasts.
            cluster.mysql("INSERT INTO s.n VALUES (64); DELETE FROM s.n WHERE i = 64")
            small.join(cluster.invite(), "--sql", "1", "--memory", "128M")
            assert wait_until(lambda: rebalancing()["moves"], 60)
            for first in range(0, 16 * ROW_COUNT, ROW_COUNT):  # Half of these rows exceed the memory of the small host.
                cluster.mysql(f"INSERT INTO s.b SELECT {first} + a.i * 64 + b.i, REPEAT('x', 4000) FROM s.n a, s.n b")
        assert wait_until(lambda: rebalancing()["is_complete"], 120), rebalancing()
        cluster.wait_until_quiescent()  # The large host counts the moved rows until it has purged them.
        old, new = rows_by_daemon(cluster)
        assert new > 0.6 * old > 0
        assert cluster.mysql("SELECT COUNT(*) FROM s.b", "-N") == f"{16 * ROW_COUNT}\n"


def test_a_refused_change_leaves_the_host_as_it_was():
    with Cluster("--memory", "1G") as cluster:
        configuration = pathlib.Path(cluster.data, "cluster.conf")
        before = configuration.read_text()
        assert "would have only 1" in cluster.tool("scale", "--storage", "1", check=False)
        assert "would have only 2" in cluster.tool("scale", "--replicas", "3", "--sql", "2", check=False)
        cluster.tool("scale", "--pause")
        os.mkdir(os.path.join(cluster.data, "store3"), 0o700)
        assert "must start empty" in cluster.tool("scale", "--storage", "4", check=False)
        assert configuration.read_text() == before and is_healthy(cluster)
        assert report(cluster)["rebalancing"]["is_paused"]
        cluster.tool("scale", "--resume")
        assert not report(cluster)["rebalancing"]["is_paused"]


def test_an_embedded_server_becomes_a_replicated_cluster():
    with Cluster(*EMBEDDED, "--memory", "1G") as cluster:
        cluster.mysql(TABLES)
        assert "would have only 1" in cluster.tool("scale", "--replicas", "2", check=False)
        assert "tessera up --memory" in cluster.tool("scale", "--memory", "2G", check=False)
        assert "embedded" in cluster.tool("scale")
        cluster.tool("backup", "schedule", f"{cluster.directory}/store")
        obstacle = pathlib.Path(cluster.data, "store1")
        obstacle.mkdir(0o700)
        assert "cannot move" in cluster.tool("scale", "--storage", "2", "--replicas", "2", check=False)
        assert "was interrupted" in cluster.tool("up", "--background", check=False)
        obstacle.rmdir()
        cluster.tool("scale", "--storage", "2", "--replicas", "2")
        assert is_healthy(cluster) and "2 copies" in report(cluster)["reason"]
        assert wait_until(lambda: "archiver is not running" not in cluster.tool("status"))
        cluster.tool("kill", "store1")
        assert has_all_rows(cluster)


@pytest.mark.slow
def test_a_host_grows_beyond_the_numbers_of_a_later_host():
    with Machine("first") as first, Machine("second") as second:
        invitation = first.found().invite()
        second.join(invitation, "--storage", "1", "--sql", "1")
        before = {node["name"] for node in second.report()["nodes"]}

        def added_nodes():
            nodes = [node for node in second.report()["nodes"] if node["name"] not in before]
            return sorted(node["name"] for node in nodes if node["host"] == "first" and node["state"] in ("serving", "spare"))

        first.tool("scale", "--storage", "3", "--sql", "2")
        assert wait_until(lambda: added_nodes() == ["sql3", "store4"]), second.tool("status")
        first.tool("scale", "--sql", "1")
        assert wait_until(lambda: "sql3" not in second.tool("status")), second.tool("status")
        first.tool("scale", "--sql", "2")
        assert wait_until(lambda: added_nodes() == ["sql3", "store4"]), second.tool("status")
        assert wait_until(lambda: second.report()["health"] == "healthy"), second.tool("status")


def test_status_names_a_table_with_a_bad_shard_key():
    rows = "SELECT IF(a.i < 56, 0, a.i), (a.i * 64 + b.i) * 8 + c.i FROM n a, n b, n c WHERE c.i < 8"
    with Cluster("--shards", "4", "--durability", "replicated") as cluster:
        cluster.mysql(NUMBERS + f"""CREATE TABLE even (tenant INT, id INT, PRIMARY KEY (tenant, id)); INSERT INTO even {rows};
            CREATE TABLE copied LIKE even; ALTER TABLE copied COMMENT='NDB_TABLE=FULLY_REPLICATED=1'; INSERT INTO copied {rows};
            CREATE TABLE uneven LIKE even; ALTER TABLE uneven PARTITION BY KEY (tenant); INSERT INTO uneven {rows}""")
        (skewed,) = report(cluster)["skewed_tables"]
        assert skewed["table"] == "s.uneven" and skewed["percent"] >= 87
        assert f"s.uneven has {skewed['percent']}% of its rows in shard {skewed['shard']}" in cluster.tool("status")
