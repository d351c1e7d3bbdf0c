"""Tests four SQL daemons that share one client port.

New connections are balanced by load, and clients see one server whichever daemon they reach. A
killed daemon loses only its own clients, a paused daemon delays no new client, and a restarted
daemon gets clients again.
"""
import collections
import contextlib
import threading
import time

import pymysql
import pytest

from live import REPLICATED, Cluster, wait_until
from timing import since

DAEMONS = 4
RESERVED_CONNECTIONS = 8  # Administrators may exceed max_connections by this many.


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--sql", str(DAEMONS)) as cluster:
        yield cluster


def connect(cluster, **options):
    return pymysql.connect(host="127.0.0.1", port=options.pop("port", cluster.port), user=options.pop("user", "root"),
                           autocommit=True, connect_timeout=10, **options)


def run_sql(client, sql):
    with client.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def daemon_of(client):
    """Returns the index of the client's SQL daemon, which is in the upper bits of a connection id."""
    return run_sql(client, "SELECT CONNECTION_ID() >> 24")[0][0]


def at_another(cluster, client):
    """Returns a connection to a different SQL daemon than that of `client`."""
    while True:
        other = connect(cluster)
        if daemon_of(other) != daemon_of(client):
            return other


@contextlib.contextmanager
def clients(cluster, count):
    connections = [connect(cluster) for _ in range(count)]
    try:
        yield connections
    finally:
        for client in connections:
            with contextlib.suppress(pymysql.Error):
                client.close()


def spread(cluster, count, least):
    """Checks that each daemon gets at least `least` of `count` new clients. A daemon that is waiting for a
    processor is rightly passed over, so a later attempt may pass instead."""
    found = collections.Counter()

    def is_even():
        found.clear()
        with clients(cluster, count) as connections:
            found.update(daemon_of(client) for client in connections)
        return len(found) == DAEMONS and min(found.values()) >= least

    assert any(is_even() for _ in range(20)), f"{count} clients are spread as {dict(found)}"


@pytest.mark.parametrize("count, least", [(8, 1), (64, 13)])
@pytest.mark.alone
def test_clients_are_spread_over_the_daemons(cluster, count, least):
    spread(cluster, count, least)


def test_the_process_list_shows_all_daemons(cluster):
    with clients(cluster, 2 * DAEMONS) as connections:
        ids = {client.thread_id() for client in connections}
        shown = {row[0] for row in run_sql(connections[0], "SHOW PROCESSLIST")}
        assert ids <= shown, f"{ids - shown} are not listed"
        assert len(ids) == len(connections), "two connections have one id"
        count = int(run_sql(connections[0], "SHOW STATUS LIKE 'Threads_connected'")[0][1])
        assert count >= len(ids), f"{count} threads are connected"


def refused(number, client, sql):
    try:
        run_sql(client, sql)
    except pymysql.Error as error:
        assert error.args[0] == number, f"{sql} answers {error}"
        return
    raise AssertionError(f"{sql} is not refused")


def test_kill_reaches_a_client_of_another_daemon(cluster):
    victim, ended = connect(cluster), []

    def sleep():
        ended.append(run_sql(victim, "SELECT SLEEP(100)")[0][0])

    killer = at_another(cluster, victim)
    thread = threading.Thread(target=sleep)
    thread.start()
    until = time.monotonic() + 20
    while not any("SLEEP(100)" in str(row[7]) for row in run_sql(killer, "SHOW PROCESSLIST")):
        assert time.monotonic() < until, "SLEEP does not begin"
    run_sql(killer, f"KILL QUERY {victim.thread_id()}")
    thread.join(20)
    assert ended == [1], f"SLEEP gives {ended}"
    run_sql(killer, f"KILL {victim.thread_id()}")
    try:
        daemon_of(victim)
    except pymysql.Error:
        return
    raise AssertionError("a killed connection lives on")


def test_kill_on_another_daemon_needs_the_privilege(cluster):
    owner = connect(cluster)
    for sql in ("CREATE USER IF NOT EXISTS ann@localhost IDENTIFIED BY 'a'", "GRANT SELECT ON *.* TO ann@localhost"):
        run_sql(owner, sql)
    while True:
        ann = connect(cluster, user="ann", password="a")
        if daemon_of(ann) != daemon_of(owner):
            break
    refused(1095, ann, f"KILL {owner.thread_id()}")
    refused(1094, ann, f"KILL {owner.thread_id() + 1000}")
    refused(1094, ann, f"KILL {(DAEMONS + 3 << 24) + 8}")
    assert {row[1] for row in run_sql(ann, "SHOW PROCESSLIST")} == {"ann"}, "others' connections are shown"


def test_set_global_reaches_running_and_new_daemons(cluster):
    with clients(cluster, 2 * DAEMONS) as connections:
        run_sql(connections[0], "SET GLOBAL group_concat_max_len = 4321, GLOBAL time_zone = '+03:00'")
        found = {run_sql(client, "SELECT @@global.group_concat_max_len, @@global.time_zone")[0] for client in connections}
        assert found == {(4321, "+03:00")}, f"the variables are {found}"
    cluster.tool("stop", "sql4")
    cluster.tool("start", "sql4")
    with pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[3], user="root") as client:
        assert run_sql(client, "SELECT CONNECTION_ID() >> 24, @@group_concat_max_len") == ((3, 4321),)


def is_refused(number, cluster, **options):
    try:
        connect(cluster, **options).close()
    except pymysql.Error as error:
        assert error.args[0] == number, f"a login answers {error}"
        return
    raise AssertionError(f"a login is not refused with {number}")


def test_account_limits_count_across_daemons(cluster):
    owner = connect(cluster)
    for sql in (
        "CREATE USER bob@localhost IDENTIFIED BY 'b' WITH MAX_USER_CONNECTIONS 5",
        "CREATE USER cat@localhost IDENTIFIED BY 'c' WITH MAX_QUERIES_PER_HOUR 12",
    ):
        run_sql(owner, sql)
    connections = [connect(cluster, user="bob", password="b") for _ in range(5)]
    assert len({daemon_of(client) for client in connections}) > 1, "all are at one daemon"
    is_refused(1226, cluster, user="bob", password="b")
    connections.pop().close()
    count = "SELECT COUNT(*) FROM information_schema.processlist WHERE user = 'bob'"
    assert wait_until(lambda: run_sql(owner, count) == ((4,),)), "the closed connection is still listed"
    connections.append(connect(cluster, user="bob", password="b"))
    asked = 0
    try:
        while asked < 100:
            daemon_of(connect(cluster, user="cat", password="c"))
            asked += 2 if pymysql.VERSION >= (1, 1) else 1  # Newer drivers send SET NAMES at the login.
    except pymysql.Error as error:
        assert error.args[0] == 1226, f"one query too many answers {error}"
    assert asked == 12, f"{asked} queries were done in this hour"


@pytest.mark.parametrize("daemons", ["00000", "00123", "01232"])
@pytest.mark.parametrize("reset", ["login", "unlock"])
def test_only_consecutive_failed_logins_count_across_daemons(cluster, daemons, reset):
    user, ports = reset + daemons, cluster.sql_ports()
    ports = [ports[int(daemon)] for daemon in daemons]
    cluster.mysql(f"CREATE USER {user}@localhost IDENTIFIED BY 'd' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1")
    for port in ports[:2]:
        is_refused(1045, cluster, port=port, user=user, password="wrong")
    if reset == "login":
        connect(cluster, port=ports[2], user=user, password="d").close()
    else:
        cluster.mysql(f"ALTER USER {user}@localhost ACCOUNT UNLOCK")
    for port in ports[3:]:
        is_refused(1045, cluster, port=port, user=user, password="wrong")
    is_refused(3955, cluster, user=user, password="wrong")
    is_refused(3955, cluster, user=user, password="d")


def test_max_connections_counts_across_daemons(cluster):
    owner = connect(cluster)
    count = int(run_sql(owner, "SHOW GLOBAL STATUS LIKE 'Threads_connected'")[0][1])
    run_sql(owner, f"SET GLOBAL max_connections = {count + 4}")
    connections = [connect(cluster) for _ in range(4 + RESERVED_CONNECTIONS)]
    is_refused(1040, cluster)
    run_sql(owner, "SET GLOBAL max_connections = DEFAULT")
    for client in connections:
        client.close()


def expect_quick_connects(cluster, timing):
    spans, until = [], time.monotonic() + 1
    while (start := time.monotonic()) < until:
        with connect(cluster) as client:
            daemon_of(client)
            spans.append(since(start))
    timing.expect("the wait of a new client", 1, spans)


@pytest.mark.alone
def test_a_killed_daemon_loses_only_its_own_clients(cluster, timing):
    with clients(cluster, 4 * DAEMONS) as connections:
        homes = {client: daemon_of(client) for client in connections}
        cluster.tool("kill", "sql2")
        expect_quick_connects(cluster, timing)
        lost = 0
        for client, home in homes.items():
            try:
                daemon_of(client)
            except pymysql.Error:
                assert home == 1, f"a client of {home} lost its connection"
                lost += 1
    assert lost > 0, "the killed daemon had no client"
    cluster.tool("start", "sql2")
    spread(cluster, 4 * DAEMONS, 1)


@pytest.mark.alone
def test_a_paused_daemon_delays_no_new_client(cluster, timing):
    cluster.tool("pause", "sql3")
    try:
        expect_quick_connects(cluster, timing)
    finally:
        cluster.tool("resume", "sql3")


def test_all_daemons_restart(cluster):
    cluster.restart()
    assert wait_until(lambda: all(node["state"] == "serving" for node in cluster.status())), cluster.tool("status")


def test_all_daemons_get_clients_after_a_restart(cluster):
    cluster.restart()
    spread(cluster, 8, 1)
