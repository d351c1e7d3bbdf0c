"""Tests `tessera recover`, which rebuilds a lost placement or goes on without a replica (R9)."""
import os
import pty
import shutil
import subprocess

import pymysql
import pytest

from directories import Directories
from live import TOOL, wait_until

pytestmark = pytest.mark.real_timeouts

DEFINITIONS = """CREATE USER ann IDENTIFIED BY 'secret'; GRANT SELECT, EXECUTE ON d.* TO ann;
CREATE TABLE d.u (id INT AUTO_INCREMENT PRIMARY KEY, name CHAR(3) UNIQUE); INSERT INTO d.u (name) VALUES ('one');
CREATE VIEW d.v AS SELECT name FROM d.u; CREATE FUNCTION d.f() RETURNS INT DETERMINISTIC RETURN 7"""


def numbers(cluster):
    meta = cluster.node("sql1" if "--embedded" in cluster.options else "meta1")["detail"]["meta"]
    return [shard["term"] for shard in meta["shards"]], [node["incarnation"] for node in meta["nodes"]]


def assert_has_everything(cluster):
    assert cluster.has_all_rows()
    assert cluster.mysql("SELECT name, d.f() FROM d.v", "-N", "-uann", "-psecret") == "one\t7\n"
    cluster.mysql("CREATE TABLE d.fresh (id INT PRIMARY KEY); INSERT INTO d.u (name) VALUES ('two')")
    assert cluster.mysql("SELECT COUNT(*) FROM d.fresh; SELECT COUNT(*) FROM d.u", "-N").split() == ["0", "2"]


@pytest.mark.parametrize("options", [("--embedded",), ("--storage", "4", "--hosts", "2")], ids=["embedded", "two groups"])
def test_a_lost_placement_is_rebuilt(options):
    with Directories(*options) as cluster:
        cluster.mysql(DEFINITIONS)
        before = numbers(cluster)
        assert "Run `tessera down` first" in cluster.fails("recover")
        cluster.tool("down")
        assert "nothing to recover" in cluster.tool("recover")
        for path in cluster.path("").glob("*/meta.sqlite*"):
            path.unlink()
        assert "tessera recover" in cluster.fails("up", "--background")
        assert "No acknowledged commit is lost" in cluster.tool("recover", "--dry-run")
        assert "The cluster is recovered" in cluster.tool("recover")
        cluster.up()
        assert all(min(new) > max(old) for new, old in zip(numbers(cluster), before))
        assert_has_everything(cluster)


def test_an_old_placement_does_not_promote_a_replica_that_has_left():
    with Directories() as cluster:
        cluster.down_in_sync()
        old = cluster.copy("meta1")
        cluster.up()
        cluster.tool("stop", "store1")
        cluster.mysql(DEFINITIONS)
        cluster.insert()
        cluster.tool("down")
        cluster.put(old, "meta1")
        for _ in range(3):
            assert "meta.sqlite is older" in cluster.fails("up", "--background")
        assert "Shard 1 continues from store2" in cluster.tool("recover")
        cluster.up()
        assert_has_everything(cluster)


def recover_on_a_terminal(cluster, answer):
    leader, follower = pty.openpty()
    try:
        os.write(leader, answer)
        return subprocess.run([TOOL, "recover", "--data", cluster.data], stdin=follower, stdout=subprocess.PIPE, text=True,
                              timeout=120).stdout
    finally:
        os.close(leader)
        os.close(follower)


def test_going_on_without_the_last_in_sync_replica_needs_a_confirmation():
    with Directories() as cluster:
        cluster.mysql(DEFINITIONS)
        assert wait_until(cluster.are_all_in_sync)
        cluster.tool("stop", "store1")
        cluster.mysql("INSERT INTO d.t (id) VALUES (-1), (-2), (-3), (-4)")
        cluster.tool("down")
        lost = cluster.copy("store2")
        shutil.rmtree(cluster.path("store2"))
        assert "the directory of store2 is empty" in cluster.fails("up", "--background")
        said = cluster.fails("recover")
        assert "that only store2 had" in said and "certainly lost" in said and "--accept-loss" in said
        assert "Nothing was changed" in recover_on_a_terminal(cluster, b"no\n")
        assert "The cluster is recovered" in recover_on_a_terminal(cluster, b"yes\n")
        # The lost directory turns up again. Its rows must not mix with the new history.
        cluster.put(lost, "store2")
        cluster.up()
        assert cluster.path("store2/discarded").is_dir()
        cluster.regain_root()
        cluster.mysql("ALTER USER ann ACCOUNT UNLOCK")
        assert_has_everything(cluster)


def test_an_old_directory_of_the_system_shard_revives_no_account():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.mysql("CREATE USER former; CREATE USER app")
        cluster.tool("down")
        old = cluster.copy("store1")
        cluster.up()
        cluster.mysql("DROP USER former; ALTER USER CURRENT_USER() IDENTIFIED BY 'secret'")
        cluster.tool("down")
        cluster.put(old, "store1")
        plan = cluster.tool("recover", "--accept-loss")
        cluster.up()
        with pytest.raises(pymysql.OperationalError, match="Account is locked"):
            cluster.log_in("former")
        assert "tessera reset-root" in plan
        cluster.regain_root()
        cluster.mysql("ALTER USER app ACCOUNT UNLOCK")
        cluster.restart()  # The next controller must not suspend them again.
        cluster.log_in("app").close()
        assert cluster.has_all_rows()


def test_no_account_is_revived_if_the_placement_is_lost_with_the_last_in_sync_replica():
    with Directories() as cluster:
        cluster.mysql("CREATE USER former")
        assert wait_until(cluster.are_all_in_sync)
        cluster.tool("kill", "store1")
        cluster.mysql("DROP USER former")
        cluster.tool("down")
        shutil.rmtree(cluster.path("store2"))
        for path in cluster.path("meta1").glob("meta.sqlite*"):
            path.unlink()
        assert "tessera reset-root" in cluster.tool("recover", "--accept-loss")
        cluster.up()
        with pytest.raises(pymysql.OperationalError, match="Account is locked"):
            cluster.log_in("former")


def test_other_groups_keep_their_rows_when_the_system_shard_goes_back():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("down")
        old = cluster.copy("store1")
        # Each restart advances the snapshot counter, which the old copy then lacks.
        for _ in range(3):
            cluster.up()
            cluster.tool("down")
        cluster.up()
        kept = cluster.row_count
        cluster.insert()
        cluster.mysql("CREATE TABLE d.later (id INT PRIMARY KEY) SELECT id FROM d.t")
        cluster.tool("down")
        cluster.put(old, "store1")
        assert "is an old copy" in cluster.fails("up", "--background")
        cluster.tool("recover", "--accept-loss")
        cluster.up()
        cluster.regain_root()
        ids = cluster.ids()
        assert ids[:kept] == list(range(1, kept + 1)) and kept < len(ids) < cluster.row_count
        assert cluster.mysql("CREATE TABLE d.fresh (id INT PRIMARY KEY); SELECT COUNT(*) FROM d.fresh", "-N") == "0\n"


def recover_from_a_copy_before_scaling(cluster, node, storage):
    """Lets a storage daemon go back to before its buckets have moved. Returns the ids that the table had then."""
    before = cluster.ids()
    cluster.tool("down")
    old = cluster.copy(node)
    cluster.up()
    cluster.tool("scale", "--storage", str(storage))
    cluster.insert()
    cluster.tool("down")
    cluster.put(old, node)
    assert "rows that have moved" in cluster.tool("recover", "--accept-loss")
    cluster.up()
    if node == "store1":
        cluster.regain_root()
    assert wait_until(lambda: cluster.node("meta1")["detail"]["meta"]["rebalancing"]["is_complete"], 60)
    return before


def assert_takes_the_lost_rows(cluster):
    cluster.mysql("INSERT IGNORE INTO d.t (id) VALUES " + ", ".join(f"({i + 1})" for i in range(cluster.row_count)))
    assert cluster.has_all_rows()


def test_an_old_copy_of_a_source_gives_up_the_buckets_that_have_moved():
    with Directories("--storage", "1", "--replicas", "1") as cluster:
        before = recover_from_a_copy_before_scaling(cluster, "store1", 2)
        ids = cluster.ids()
        assert ids[:len(before)] == before and len(before) < len(ids) < cluster.row_count
        assert_takes_the_lost_rows(cluster)


def test_an_old_copy_of_a_target_owns_the_buckets_that_it_has_lost():
    with Directories("--storage", "3", "--replicas", "1") as cluster:
        before = recover_from_a_copy_before_scaling(cluster, "store2", 2)
        assert 0.7 * len(before) < len(set(before) & set(cluster.ids())) < len(before)
        assert_takes_the_lost_rows(cluster)


def test_a_new_shard_that_is_lost_before_its_first_bucket_is_removed():
    with Directories("--storage", "1", "--replicas", "1") as cluster:
        with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root") as reader:
            reader.query("START TRANSACTION WITH CONSISTENT SNAPSHOT")  # No bucket moves while it lasts.
            cluster.insert()
            cluster.tool("scale", "--storage", "2", "--background")
            assert wait_until(lambda: cluster.node("meta1")["detail"]["meta"]["rebalancing"]["moves"], 60)
            cluster.tool("kill", "store2")
        cluster.tool("down")
        shutil.rmtree(cluster.path("store2"))
        assert "shard 2: the rows that moved to it" in cluster.fails("recover")
        cluster.tool("recover", "--accept-loss")
        cluster.up()
        cluster.tool("scale", "--storage", "2")
        assert [shard["shard"] for shard in cluster.node("meta1")["detail"]["meta"]["shards"]] == [1, 3]
        assert cluster.has_all_rows()


def test_a_shard_without_any_replica_cannot_be_recovered():
    with Directories("--storage", "2", "--replicas", "1") as cluster:
        cluster.tool("down")
        shutil.rmtree(cluster.path("store2"))
        assert "No replica of shard 2 is left" in cluster.fails("recover", "--accept-loss")
