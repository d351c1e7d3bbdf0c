"""Tests `tessera upgrade` with two sets of programs, of which the newer also reads the artificial format level (E7)."""
import glob
import json
import os
import pathlib

from cluster.test_orderly_restart import create_tables, load
from live import Cluster, wait_until
from releases import FORMAT_LEVEL, NEW, NEW_LEVEL, OLD, install, outdated_commands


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


def ddl_uses_the_new_level(cluster):
    cluster.mysql("CREATE DATABASE probe; DROP DATABASE probe")
    return "uses the artificial format level" in cluster.tool("logs", "meta1", "--lines", "10000")


def forget_the_new_level(cluster):
    """Leaves the directories as if the daemons had stopped before they could record the level."""
    for path in pathlib.Path(cluster.data).glob("*/format-level"):
        path.write_text(f"{FORMAT_LEVEL} {path.read_text().split()[1]}\n")


def files_of(directory):
    paths = glob.glob(f"{directory}/**", recursive=True)
    return {path: os.stat(path).st_mtime_ns for path in paths
            if os.path.isfile(path) and os.path.basename(path) not in ("tessera.log", "supervisor")}


def test_upgrade_go_back_and_finish_without_an_abort():
    with with_release(Cluster("--sql", "2", "--memory", "512M"), OLD) as cluster:
        create_tables(cluster)
        assert levels(cluster) == (FORMAT_LEVEL, {FORMAT_LEVEL})
        with load(cluster):
            install(NEW, programs(cluster))
            assert "Run `tessera upgrade`" in report(cluster)["upgrade"]
            assert "first" in cluster.tool("upgrade", "--finish", check=False)
            cluster.tool("restart", "store1")
            assert "meta1, store2, sql1, sql2" in cluster.tool("upgrade", "--finish", check=False)
            output = cluster.tool("upgrade", timeout=300)
            assert "store1 already runs" in output and "(4 of 4)" in output
            assert levels(cluster) == (FORMAT_LEVEL, {NEW_LEVEL}) and not outdated_commands(programs(cluster))
            assert "tessera upgrade --finish" in cluster.tool("status")
            assert not ddl_uses_the_new_level(cluster)
            cluster.mysql("CREATE TABLE d.serial (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO d.serial VALUES (), ()")

            install(OLD, programs(cluster))
            cluster.tool("upgrade", timeout=300)
            assert levels(cluster) == (FORMAT_LEVEL, {FORMAT_LEVEL})
            assert cluster.mysql("SELECT COUNT(*) FROM d.serial", "-N") == "2\n"

            install(NEW, programs(cluster))
            cluster.tool("upgrade", timeout=300)
            assert "restarting" not in cluster.tool("upgrade")
            cluster.tool("stop", "store2")
            assert "down and could come back with the old programs: store2" in cluster.tool("upgrade", "--finish", check=False)
            cluster.tool("start")
            assert f"is now {NEW_LEVEL}" in cluster.tool("upgrade", "--finish")
            assert f"is already {NEW_LEVEL}" in cluster.tool("upgrade", "--finish")
            assert report(cluster)["upgrade"] == ""
            assert wait_until(lambda: ddl_uses_the_new_level(cluster))

            install(OLD, programs(cluster))
            assert "Nothing was changed" in cluster.tool("upgrade", check=False)
            cluster.tool("stop", "store1")
            before = files_of(f"{cluster.data}/store1")
            assert f"has format level {NEW_LEVEL}" in cluster.tool("start", check=False)
            assert files_of(f"{cluster.data}/store1") == before
            forget_the_new_level(cluster)
            assert "nothing was restarted" in cluster.tool("upgrade", check=False)
            assert f"the cluster has format level {NEW_LEVEL}" in cluster.tool("start", check=False)
            install(NEW, programs(cluster))
            cluster.tool("start")


def test_an_upgrade_to_another_directory_includes_the_console_and_the_archiver():
    with with_release(Cluster("--memory", "512M"), OLD) as cluster:
        cluster.tool("backup", "schedule", os.path.join(cluster.directory, "store"))
        cluster.build = os.path.join(cluster.directory, "new")
        os.mkdir(cluster.build)
        install(NEW, os.path.join(cluster.build, "bin"))
        cluster.tool("upgrade", timeout=300)
        assert wait_until(lambda: cluster.tool("pid", "archiver", check=False).strip().isdigit())
        for node in ("console", "archiver"):
            assert os.path.samefile(f"/proc/{cluster.pid(node)}/exe", os.path.join(cluster.build, "bin", "tessera"))


def test_old_programs_refuse_an_embedded_server_after_its_upgrade():
    with with_release(Cluster("--embedded"), OLD) as cluster:
        for release in (NEW, OLD, NEW):
            install(release, programs(cluster))
            assert "tessera restart" in cluster.tool("upgrade", check=False)
            cluster.tool("restart")
        cluster.tool("upgrade", "--finish")
        cluster.tool("down")
        install(OLD, programs(cluster))
        forget_the_new_level(cluster)
        assert f"the cluster has format level {NEW_LEVEL}" in cluster.tool("up", "--background", check=False)
