"""Tests partial and one-way partitions, a path that drops large packets, and a SQL daemon that is cut
off (N5)."""
import time

import pymysql
import pytest

from hosts import HostLoad, Hosts, needs_hosts
from live import paused, wait_until

pytestmark = [needs_hosts, pytest.mark.real_timeouts]
BALANCE_SECONDS = 3


def primaries(hosts):
    return {primary for _, primary, _ in hosts.shards().values()}


@pytest.mark.parametrize("fault", ["cut", "drop", "drop_large"])
@pytest.mark.alone
def test_primaries_move_to_the_host_that_all_others_reach(fault, check, timing):
    with Hosts(3) as hosts:
        hosts.start_cluster(stores=(1, 2, 3), sql=(1, 2, 3))
        with HostLoad(hosts, (1, 2, 3), check) as load:
            log = hosts[3].log_mark("sql3")
            getattr(hosts, fault)(2, 3)
            assert wait_until(lambda: primaries(hosts) == {"store1"}), hosts.shards()
            load.expect_progress(timing, "when the fault begins", seconds=2, observe=0.5)
            terms = [term for term, _, _ in hosts.shards().values()]
            load.expect_progress(timing, "while the fault lasts", seconds=0.5, observe=BALANCE_SECONDS + 1)
            hosts.heal()
            assert wait_until(lambda: "connected to store2" in log.text())
            load.expect_progress(timing, "when the fault ends", seconds=0.5)
            check("no primary moves again", terms == [term for term, _, _ in hosts.shards().values()], hosts.shards())
        assert "cannot reach store2, although the controller reaches both" in hosts[1].log("meta1")
        if fault == "drop_large":
            assert "Check the MTU" in hosts[2].log("store2") + hosts[3].log("store3")


@pytest.mark.alone
def test_an_isolated_primary_is_replaced_instead_of_dropping_its_only_backup(check, timing):
    with Hosts(4) as hosts:
        hosts.start_cluster(stores=(2, 3), sql=(3, 4))
        with HostLoad(hosts, (3, 4), check) as load:
            hosts.cut(2, 3, 4)
            assert wait_until(lambda: primaries(hosts) == {"store2"}), hosts.shards()
            load.expect_progress(timing, "when the fault begins", seconds=2, observe=1)


def test_a_stopped_process_keeps_its_connections():
    with Hosts(2) as hosts:
        hosts.start_cluster(stores=(1, 2), sql=(1, 2))
        logs = [host.log_mark("*") for host in hosts]
        with paused([hosts[1].pid("meta1"), hosts[1].pid("sql1")]):
            time.sleep(2)
        hosts[1].query("CREATE DATABASE d")
        assert not any("closed the connection" in log.text() for log in logs)


def error_of(function, *arguments, **options):
    with pytest.raises(pymysql.err.MySQLError) as caught:
        function(*arguments, **options)
    return caught.value.args


@pytest.mark.parametrize("lost_hosts", [(1,), (1, 2)], ids=["from_the_controller", "from_all"])
def test_a_sql_daemon_that_is_cut_off_says_so(lost_hosts):
    with Hosts(3) as hosts:
        hosts.start_cluster(stores=(1, 2), sql=(1, 3))
        for sql in ("CREATE DATABASE d", "CREATE TABLE d.t (a INT PRIMARY KEY)", "CREATE USER app IDENTIFIED BY 'secret'"):
            hosts[1].query(sql)
        hosts.cut(3, *lost_hosts)
        assert wait_until(lambda: "sql2 is cut off from the controller meta1" in hosts[3].log("sql2"))
        number, text = error_of(hosts[3].connect, "app", password="secret")
        assert number == 3032 and "sql2 is cut off" in text
        assert hosts[3].query("SELECT 1") == ((1,),)
        # The first statement waits for one timeout of 10 s, and the second for none.
        for sql, seconds in (("SELECT * FROM d.t", 15), ("INSERT INTO d.t VALUES (1)", 5)):
            start = time.monotonic()
            number, text = error_of(hosts[3].query, sql)
            assert number == 1105 and "sql2 is cut off from the controller meta1" in text
            assert time.monotonic() - start < seconds
        hosts.heal()
        assert wait_until(lambda: "no longer cut off" in hosts[3].log("sql2"))
        hosts[3].query("INSERT INTO d.t VALUES (1)")
        hosts[3].connect("app", password="secret").close()
