"""Tests that a killed LOCK TABLES leaves no lock, and that COM_RESET_CONNECTION keeps the selected
database."""
import random
import time

import pymysql
import pytest

COM_RESET_CONNECTION = 0x1f
COM_QUERY = 0x03
KILLS = 8  # The test stops after this many kills have hit a running statement.
TRIES_MAX = 8000


@pytest.fixture(scope="module")
def port(cluster):
    cluster.mysql("CREATE DATABASE d; CREATE DATABASE other; CREATE TABLE d.t (a INT PRIMARY KEY)")
    return cluster.port


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="d", autocommit=True, read_timeout=30)


def killed_after(connection, statement, seconds, other):
    """Sends the statement and kills it after `seconds`. Returns its error number, or 0 if it had
    finished."""
    connection._execute_command(COM_QUERY, statement)
    until = time.perf_counter() + seconds
    while time.perf_counter() < until:
        pass
    other.execute(f"KILL QUERY {connection.thread_id()}")
    try:
        connection._read_query_result()
    except pymysql.err.MySQLError as error:
        return error.args[0]
    return 0


@pytest.mark.parametrize("statement", ["LOCK TABLES t WRITE", "FLUSH TABLES WITH READ LOCK"])
def test_an_interrupted_lock_statement_holds_no_lock(port, statement):
    """KILL QUERY arrives at a random moment. A session that gets ER_QUERY_INTERRUPTED (1317) must
    hold no lock, although it stays connected."""
    rng, killed, holders = random.Random(7), 0, []
    with connect(port) as other, other.cursor() as cursor:
        cursor.execute("SET lock_wait_timeout = 2")
        for _ in range(TRIES_MAX):
            if killed == KILLS:
                break
            holder = connect(port)
            answer = killed_after(holder, statement, rng.random() ** 3 * 0.001, cursor)
            if answer == 0:
                holder.close()
            else:
                assert answer == 1317, f"a killed statement ends with {answer}"
                holders.append(holder)
                killed += 1
            cursor.execute("REPLACE INTO t VALUES (1)")
    for holder in holders:
        holder.close()
    assert killed > 0, "no kill came in time"


def test_a_reset_keeps_the_selected_database(port):
    with connect(port) as connection, connection.cursor() as cursor:
        cursor.execute("USE other")
        cursor.execute("SET @a = 1")
        connection._execute_command(COM_RESET_CONNECTION, b"")
        connection._read_ok_packet()
        cursor.execute("SELECT DATABASE(), @a")
        assert cursor.fetchall() == (("other", None),), "the database is not the selected one"
