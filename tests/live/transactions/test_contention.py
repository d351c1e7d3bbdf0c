"""Tests a long queue of waiters on one row, the choice of a deadlock victim, and CHECK TABLE during
writes."""
import resource
import threading

import pymysql
import pytest

from live import Cluster, wait_until

WAITERS = 1200
ROWS = 8
TABLES = f"""CREATE DATABASE c; USE c; CREATE TABLE t (id INT PRIMARY KEY, v INT); CREATE TABLE other (id INT PRIMARY KEY, v INT);
CREATE TABLE log (id INT AUTO_INCREMENT PRIMARY KEY, a INT, KEY (a), KEY (a, id), KEY (id, a)) SHARD_RUN_LENGTH = 1;
INSERT INTO t VALUES {",".join(f"({i}, 0)" for i in range(ROWS))}; INSERT INTO other SELECT * FROM t"""


class Session:
    """A connection whose statements can be sent without waiting for their results."""

    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="c", autocommit=True,
                                          ssl_disabled=True, init_command="SET innodb_lock_wait_timeout = 600")

    def run_sql(self, sql):
        with self.connection.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchall()

    def send(self, sql):
        self.connection._execute_command(pymysql.constants.COMMAND.COM_QUERY, sql)

    def error(self):
        """Waits for the result of the statement that was sent, and returns its error number or 0."""
        try:
            self.connection._read_query_result()
        except pymysql.MySQLError as error:
            return error.args[0]
        return 0


@pytest.fixture(scope="module")
def cluster():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with Cluster("--shards", "4", "--sql", "2") as cluster:
        cluster.mysql(TABLES)
        yield cluster


def await_waiters(observer, count):
    query = "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE '%row lock%'"
    assert wait_until(lambda: observer.run_sql(query)[0][0] == count, 120), \
        f"{observer.run_sql(query)} wait instead of {count}"


def terms(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if node["role"] == "storage"]
    return {(shard["id"], shard["term"]) for store in stores for shard in store["shards"]}


def test_the_lighter_transaction_is_the_deadlock_victim(ports):
    """The heavy transaction closes the cycle. Its rows are spread over the shards, and so are the pairs of locked rows."""
    heavy, light, observer = Session(ports[0]), Session(ports[1]), Session(ports[0])
    for row in range(1, ROWS):
        heavy.run_sql("BEGIN")
        heavy.run_sql("INSERT INTO log (a) VALUES (1), (2), (3)")
        heavy.run_sql("SELECT * FROM t WHERE id = 0 FOR UPDATE")
        light.run_sql("BEGIN")
        light.run_sql(f"UPDATE t SET v = 1 WHERE id = {row}")
        light.send("UPDATE t SET v = 1 WHERE id = 0")
        await_waiters(observer, 1)
        heavy.run_sql(f"UPDATE t SET v = 1 WHERE id = {row}")
        assert light.error() == 1213, "the light transaction goes on"
        heavy.run_sql("ROLLBACK")


@pytest.mark.alone
def test_a_long_queue_on_one_row_delays_no_other_row(cluster, ports):
    before = terms(cluster)
    holder, observer, last = Session(ports[0]), Session(ports[1]), Session(ports[1])
    waiters = [Session(ports[i % 2]) for i in range(WAITERS)]
    holder.run_sql("BEGIN")
    holder.run_sql("UPDATE t SET v = v + 1 WHERE id = 0")
    for waiter in waiters:
        waiter.send("UPDATE t SET v = v + 1 WHERE id = 0")
    await_waiters(observer, WAITERS)
    for row in range(ROWS):  # Close a cycle through the last waiter, with a row of each shard.
        observer.run_sql(f"UPDATE other SET v = v + 1 WHERE id = {row}")
        last.run_sql("BEGIN")
        last.run_sql(f"SELECT * FROM other WHERE id = {row} FOR UPDATE")
        last.send("UPDATE t SET v = v + 1 WHERE id = 0")
        holder.run_sql(f"UPDATE other SET v = v + 1 WHERE id = {row}")
        assert last.error() == 1213, "the last waiter goes on"
    holder.run_sql("COMMIT")
    errors = {waiter.error() for waiter in waiters}
    assert errors == {0}, errors
    assert observer.run_sql("SELECT v FROM t WHERE id = 0") == ((WAITERS + 1,),), "an update is lost"
    assert terms(cluster) == before, "a shard has failed over"


def test_check_table_during_writes(ports):
    checker, writer, stop = Session(ports[0]), Session(ports[1]), threading.Event()

    def write():
        while not stop.is_set():
            writer.run_sql("INSERT INTO log (a) VALUES (1)")

    thread = threading.Thread(target=write)
    thread.start()
    try:
        for level in ("READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"):
            checker.run_sql(f"SET SESSION TRANSACTION ISOLATION LEVEL {level}")
            for i in range(20):
                checker.run_sql(f"SET autocommit = {i % 2}")
                result = checker.run_sql("CHECK TABLE log")
                assert result[0][2:] == ("status", "OK"), f"{level}: {result}"
                assert not checker.connection.server_status & 1, f"{level}: a transaction stays open"
    finally:
        checker.run_sql("ROLLBACK")
        stop.set()
        thread.join()
