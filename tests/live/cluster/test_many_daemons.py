"""Tests a cluster that is large enough for its daemons to open most links on demand (N6)."""

import pymysql
import pytest

from live import Cluster, wait_until

STORES, SQL_DAEMONS, ROWS = 28, 5, 500


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", str(STORES), "--sql", str(SQL_DAEMONS), "--memory", "128M") as cluster:
        yield cluster


def run(port, sql):
    with pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def link_count(cluster, name):
    return next(node["detail"]["peers"] for node in cluster.status() if node["name"] == name)


def test_a_restarted_storage_daemon_links_only_with_the_groups_that_it_needs(cluster, ports):
    """The first daemons of a new cluster may link with all others, because the cluster is still small."""
    run(ports[0], "CREATE DATABASE d")
    run(ports[0], "CREATE TABLE d.t (id INT PRIMARY KEY)")
    run(ports[0], "INSERT INTO d.t VALUES " + ",".join(f"({n})" for n in range(ROWS)))
    cluster.tool("restart", f"store{STORES}")
    # These are the controller, the other member of its group, the system shard's group and the SQL daemons.
    assert wait_until(lambda: link_count(cluster, f"store{STORES}") == 1 + 1 + 2 + SQL_DAEMONS)
    assert run(ports[1], "SELECT COUNT(*) FROM d.t") == ((ROWS,),)


def test_sql_daemons_reach_each_other_also_after_one_has_restarted(cluster, ports):
    def is_shared(seconds):
        try:
            run(ports[0], f"SET GLOBAL long_query_time = {seconds}")
            return all(run(port, "SELECT @@GLOBAL.long_query_time") == ((seconds,),) for port in ports)
        except pymysql.OperationalError:
            return False

    assert wait_until(lambda: is_shared(3))
    cluster.crash(f"sql{SQL_DAEMONS}")
    assert wait_until(lambda: is_shared(4))
