"""Tests scheduled events on two SQL daemons: each run happens once, and events continue when the
daemon that ran them crashes."""
import glob
import subprocess
import time

import pymysql
import pytest

from live import CLIENT_OPTIONS, Cluster
from timing import since

RUNS = 5
OFTEN = "CREATE EVENT often ON SCHEDULE EVERY 1 SECOND DO INSERT INTO runs (who) VALUES (CONNECTION_ID() >> 24)"
PATIENCE = 60


@pytest.fixture
def cluster():
    with Cluster("--storage", "2", "--replicas", "1", "--sql", "2") as cluster:
        cluster.mysql("CREATE DATABASE e; CREATE TABLE e.runs (id INT AUTO_INCREMENT PRIMARY KEY, who INT, what VARCHAR(20))")
        yield cluster


def run_sql(port, sql):
    connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="e", autocommit=True, read_timeout=40)
    with connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def await_that(port, sql, wanted, seconds=PATIENCE):
    end = time.monotonic() + seconds
    while (rows := run_sql(port, sql)) != wanted:
        assert time.monotonic() < end, f"{sql}: {rows} after {seconds} s"
        time.sleep(0.1)


def log_of(cluster):
    return "".join(open(path, errors="replace").read() for path in glob.glob(f"{cluster.data}/sql*/tessera.log"))


def await_log(cluster, text):
    end = time.monotonic() + PATIENCE
    while text not in log_of(cluster):
        assert time.monotonic() < end, f"not in the log: {text}\n{log_of(cluster)[-1500:]}"
        time.sleep(0.1)


@pytest.mark.alone
def test_a_recurring_event_runs_once_per_interval(cluster, timing):
    port = cluster.sql_ports()[0]
    start = time.monotonic()
    run_sql(port, OFTEN)
    await_that(port, f"SELECT COUNT(*) >= {RUNS} FROM runs", ((1,),))
    timing.expect(f"the event runs {RUNS} times", RUNS + 2, [since(start)])
    count = run_sql(port, "SELECT COUNT(*) FROM runs")[0][0]
    assert count <= time.monotonic() - start + 2, "both daemons run the event"


def test_events_continue_after_their_daemon_crashes(cluster):
    """The daemon is killed in the middle of a one-time event. The other daemon must drop that event
    without running it again."""
    first, second = cluster.sql_ports()
    run_sql(first, OFTEN)
    run_sql(first, "CREATE EVENT late ON SCHEDULE AT CURRENT_TIMESTAMP DO BEGIN "
               "INSERT INTO runs (who, what) VALUES (CONNECTION_ID() >> 24, 'late'); DO SLEEP(1000); END")
    await_that(first, "SELECT COUNT(*) FROM runs WHERE what = 'late'", ((1,),))
    who = run_sql(first, "SELECT who FROM runs WHERE what = 'late'")[0][0]
    servers = {run_sql(port, "SELECT CONNECTION_ID() >> 24")[0][0]: (port, f"sql{i + 1}") for i, port in enumerate((first, second))}
    other = next(port for server, (port, _) in servers.items() if server != who)
    cluster.crash(servers[who][1])
    killed, before = time.monotonic(), run_sql(other, "SELECT MAX(id) FROM runs")[0][0]
    while run_sql(other, "SELECT MAX(id) FROM runs")[0][0] < before + 3:
        assert time.monotonic() < killed + PATIENCE, "it does not go on"
        time.sleep(0.1)
    print(f"     three more runs {time.monotonic() - killed:.1f} s after kill -9")
    await_that(other, "SELECT COUNT(*) FROM information_schema.events WHERE event_name = 'late'", ((0,),))
    assert run_sql(other, "SELECT COUNT(*) FROM runs WHERE what = 'late'") == ((1,),), "the late one ran again"
    run_sql(other, "DROP EVENT often")


def test_a_completed_event_is_dropped_or_disabled(cluster):
    port = cluster.sql_ports()[0]
    run_sql(port, "CREATE EVENT gone ON SCHEDULE AT CURRENT_TIMESTAMP DO INSERT INTO runs (what) VALUES ('gone')")
    run_sql(port, "CREATE EVENT kept ON SCHEDULE AT CURRENT_TIMESTAMP ON COMPLETION PRESERVE "
              "DO INSERT INTO runs (what) VALUES (@@time_zone)")
    await_that(port, "SELECT what FROM runs WHERE what IN ('gone', 'SYSTEM') ORDER BY what", (("gone",), ("SYSTEM",)))
    await_that(port, "SELECT event_name, status, last_executed IS NULL FROM information_schema.events",
               (("kept", "DISABLED", 0),))
    run_sql(port, "DROP EVENT kept")


def test_failed_and_killed_runs_are_logged(cluster):
    port = cluster.sql_ports()[0]
    run_sql(port, "CREATE EVENT bad ON SCHEDULE AT CURRENT_TIMESTAMP DO INSERT INTO nowhere VALUES (1)")
    await_log(cluster, "[root@localhost][e.bad] Table 'e.nowhere' doesn't exist")
    run_sql(port, "CREATE EVENT slow ON SCHEDULE AT CURRENT_TIMESTAMP DO SELECT SLEEP(1000), 'it sleeps'")
    find = "SELECT id FROM information_schema.processlist WHERE info LIKE '%it sleeps%' AND id <> CONNECTION_ID()"
    end = time.monotonic() + PATIENCE
    found = None
    while found is None:
        found = next(((port, rows[0][0]) for port in cluster.sql_ports() if (rows := run_sql(port, find))), None)
        assert time.monotonic() < end, "it is in no process list"
    run_sql(found[0], f"KILL {found[1]}")
    await_log(cluster, "[root@localhost][e.slow] event execution failed.")
    await_that(port, "SELECT COUNT(*) FROM information_schema.events", ((0,),))


def test_events_survive_a_dump_and_restore(cluster):
    cluster.mysql("SET time_zone = '+03:00'; CREATE EVENT e.a ON SCHEDULE EVERY '1:30' HOUR_MINUTE STARTS '2036-01-01 00:00:00' "
            "COMMENT 'x' DO INSERT INTO e.runs (what) VALUES ('a;b');"
            "CREATE EVENT e.b ON SCHEDULE AT '2037-01-01 00:00:00' ON COMPLETION PRESERVE DISABLE DO DELETE FROM e.runs")
    show = "SHOW CREATE EVENT e.a; SHOW CREATE EVENT e.b"
    before = cluster.mysql(show)
    dump = subprocess.run(["mysqldump", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{cluster.port}", "-uroot", "--events", "e"],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=60)
    assert dump.returncode == 0, dump.stderr
    cluster.mysql("DROP EVENT e.a; DROP EVENT e.b")
    cluster.mysql(dump.stdout, "e")
    assert cluster.mysql(show) == before, f"{before}\n{cluster.mysql(show)}"


def test_an_event_needs_a_definer_with_the_event_privilege(cluster):
    port = cluster.sql_ports()[0]
    run_sql(port, "CREATE USER planner")
    run_sql(port, "GRANT INSERT ON e.* TO planner")
    for name, definer, error in (("unallowed", "planner", "Access denied for user 'planner'@'%' to database 'e'"),
                                 ("orphaned", "absent", "definer ('absent'@'%') does not exist")):
        run_sql(port, f"CREATE DEFINER = {definer} EVENT {name} ON SCHEDULE AT CURRENT_TIMESTAMP "
                  "DO INSERT INTO runs (what) VALUES ('refused')")
        await_log(cluster, error)
    assert run_sql(port, "SELECT COUNT(*) FROM runs WHERE what = 'refused'") == ((0,),), "a refused event has run"
