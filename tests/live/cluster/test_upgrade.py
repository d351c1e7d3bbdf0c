"""Tests `tessera upgrade` with two sets of programs, of which the older reads only format level 1 (E7)."""
import glob
import json
import os

from cluster.test_orderly_restart import create_tables, load
from live import Cluster
from releases import NEW, OLD, install, outdated_commands

NEW_TABLE = "CREATE TABLE d.g (id INT PRIMARY KEY) SHARD_RUN_LENGTH = 16"


def programs(cluster):
    return os.path.join(cluster.directory, "bin")


def with_release(cluster, release):
    cluster.build = cluster.directory
    install(release, programs(cluster))
    return cluster


def report(cluster):
    return json.loads(cluster.tool("status", "--json"))


def levels(cluster):
    """Returns the cluster's level, and the set of the highest levels that its daemons read."""
    status = report(cluster)
    return status["format_level"], {node["detail"]["format_level_highest"] for node in status["nodes"]}


def files_of(directory):
    paths = glob.glob(f"{directory}/**", recursive=True)
    return {path: os.stat(path).st_mtime_ns for path in paths
            if os.path.isfile(path) and os.path.basename(path) not in ("tessera.log", "supervisor")}


def test_upgrade_go_back_and_finish_without_an_abort():
    with with_release(Cluster("--sql", "2", "--memory", "512M"), OLD) as cluster:
        create_tables(cluster)
        assert levels(cluster) == (1, {1})
        with load(cluster):
            install(NEW, programs(cluster))
            assert "Run `tessera upgrade`" in report(cluster)["upgrade"]
            assert "first" in cluster.tool("upgrade", "--finish", check=False)
            cluster.tool("restart", "store1")
            assert "meta1, store2, sql1, sql2" in cluster.tool("upgrade", "--finish", check=False)
            output = cluster.tool("upgrade", timeout=300)
            assert "store1 already runs" in output and "(4 of 4)" in output
            assert levels(cluster) == (1, {5}) and not outdated_commands(programs(cluster))
            assert "tessera upgrade --finish" in cluster.tool("status")
            assert "tessera upgrade --finish" in cluster.mysql(NEW_TABLE, check=False)
            cluster.mysql("CREATE TABLE d.serial (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO d.serial VALUES (), ()")

            install(OLD, programs(cluster))
            cluster.tool("upgrade", timeout=300)
            assert levels(cluster) == (1, {1})
            assert cluster.mysql("SELECT COUNT(*) FROM d.serial", "-N") == "2\n"

            install(NEW, programs(cluster))
            cluster.tool("upgrade", timeout=300)
            assert "restarting" not in cluster.tool("upgrade")
            cluster.tool("stop", "store2")
            assert "down and could come back with the old programs: store2" in cluster.tool("upgrade", "--finish", check=False)
            cluster.tool("start")
            assert "is now 5" in cluster.tool("upgrade", "--finish")
            assert "is already 5" in cluster.tool("upgrade", "--finish")
            assert report(cluster)["upgrade"] == ""
            cluster.mysql(NEW_TABLE)

            install(OLD, programs(cluster))
            assert "nothing was restarted" in cluster.tool("upgrade", check=False)
            cluster.tool("stop", "store1")
            before = files_of(f"{cluster.data}/store1")
            assert "has format level 5" in cluster.tool("start", check=False)
            assert files_of(f"{cluster.data}/store1") == before
            # Without the file, the controller refuses the daemon.
            os.remove(f"{cluster.data}/store1/format-level")
            assert "the cluster has format level 5" in cluster.tool("start", check=False)
            install(NEW, programs(cluster))
            cluster.tool("start")


def test_an_upgrade_to_another_directory_includes_the_console():
    with with_release(Cluster("--memory", "512M"), OLD) as cluster:
        cluster.build = os.path.join(cluster.directory, "new")
        os.mkdir(cluster.build)
        install(NEW, os.path.join(cluster.build, "bin"))
        cluster.tool("upgrade", timeout=300)
        assert os.path.samefile(f"/proc/{cluster.pid('console')}/exe", os.path.join(cluster.build, "bin", "tessera"))


def test_old_programs_refuse_an_embedded_server_unless_it_began_lower():
    with with_release(Cluster("--embedded", "--format-level", "1"), NEW) as cluster:
        install(OLD, programs(cluster))
        assert "tessera restart" in cluster.tool("upgrade", check=False)
        cluster.tool("restart")
        install(NEW, programs(cluster))
        cluster.tool("restart")
        cluster.tool("upgrade", "--finish")
        cluster.tool("down")
        install(OLD, programs(cluster))
        os.remove(f"{cluster.data}/sql1/format-level")
        assert "the cluster has format level 5" in cluster.tool("up", "--background", check=False)


def test_other_collation_weights_are_refused():
    with Cluster("--embedded") as cluster:
        cluster.tool("down")
        with open(f"{cluster.data}/sql1/format-level", "w") as file:
            file.write("2 13\n")
        assert "version 13 of the collation weights" in cluster.tool("up", "--background", check=False)


def test_ndb_definitions_wait_for_their_format_level():
    create = "CREATE TABLE d.{} (a INT, b INT COLUMN_FORMAT FIXED, PRIMARY KEY (a, b) USING HASH) ENGINE=NDB PARTITION BY KEY (b)"
    with Cluster("--embedded", "--format-level", "4") as cluster:
        assert "Using storage engine InnoDB" in cluster.mysql("CREATE DATABASE d;" + create.format("early"), "--show-warnings")
        assert "upgrade --finish" in cluster.mysql("CREATE TABLESPACE ts", check=False)
        cluster.tool("upgrade", "--finish")
        cluster.mysql("CREATE TABLESPACE ts;" + create.format("late"))
        engines = "SELECT table_name, engine FROM information_schema.tables WHERE table_schema = 'd' ORDER BY 1"
        assert cluster.mysql(engines, "-N") == "early\tInnoDB\nlate\tndbcluster\n"
