"""Tests `tessera upgrade` on several hosts, and beside a second command."""
import os
import subprocess

from cluster.test_join import Machine
from cluster.test_orderly_restart import are_in_sync
from cluster.test_upgrade import levels, programs, with_release
from etcd import needs_etcd
from live import Cluster, wait_until
from pause_points import holding
from releases import FORMAT_LEVEL, NEW, NEW_LEVEL, OLD, install, outdated_commands


def test_one_command_at_a_time_restarts_daemons():
    with with_release(Cluster("--memory", "512M"), OLD) as cluster:
        install(NEW, programs(cluster))
        command = [f"{programs(cluster)}/tessera", "upgrade", "--data", cluster.data]
        with holding(cluster, "rolling-restarted") as await_arrival, \
                subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, **cluster.environment}) as first:
            try:
                await_arrival()
                assert "restarting meta1" in first.stdout.readline()
                output = cluster.tool("restart", "--rolling", check=False)
                assert f"nothing was restarted, because `tessera upgrade` (pid {first.pid})" in output
            finally:
                first.kill()
        cluster.tool("start")
        assert "meta1 already runs" in cluster.tool("upgrade", timeout=300)
        assert levels(cluster) == (FORMAT_LEVEL, {NEW_LEVEL})


@needs_etcd
def test_three_hosts_upgrade_from_one_of_them():
    machines = [with_release(Machine(name), OLD) for name in ("first", "second", "third")]
    with machines[0] as first, machines[1] as second, machines[2] as third:
        invitation = first.found().invite()
        second.join(invitation, "--sql", "1")
        third.join(invitation, "--sql", "1")
        assert wait_until(lambda: are_in_sync(first) and "3 of 3 members" in first.tool("status"), 60), first.tool("status")
        install(NEW, programs(first))
        install(NEW, programs(second))
        assert "still run other programs than this command: meta3" in second.tool("upgrade", timeout=300, check=False)
        assert f"do not read level {NEW_LEVEL}: meta3" in first.tool("upgrade", "--finish", check=False)
        install(NEW, programs(third))
        second.tool("upgrade", timeout=300)
        assert not [command for machine in machines for command in outdated_commands(programs(machine))]
        third.tool("upgrade", "--finish")
        assert levels(first) == (NEW_LEVEL, {NEW_LEVEL})
