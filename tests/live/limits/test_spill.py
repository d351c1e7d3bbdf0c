"""Tests that statements work on far more data than their connection may hold in memory.

The expected answers follow from the formulas of the rows.
"""
import struct
import threading

import pymysql
import pytest
from pymysql.constants import COMMAND

from live import Cluster, wait_until
from queries import error_of, run

ROWS, PAD_BYTES, MEMORY_BYTES = 30000, 640, 12 << 20
ID_SUM = ROWS * (ROWS + 1) // 2
COLUMNS = "id INT PRIMARY KEY, k INT, pad VARBINARY(2000)"
ER_DUP_ENTRY, ER_QUERY_INTERRUPTED, ER_ROW_IS_REFERENCED_2, ER_NO_REFERENCED_ROW_2 = 1062, 1317, 1451, 1452
ER_USER_LIMIT_REACHED = 1226


def pad(number):
    return f"CAST(RPAD(MD5({number}), {PAD_BYTES}, 'abcdefgh') AS BINARY)"


def numbers(union):
    return f"WITH RECURSIVE r (n, pad) AS (SELECT 1, {pad(1)} {union} SELECT n + 1, {pad('n + 1')} FROM r WHERE n < {ROWS})"


def connect(cluster, user):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, database="d", autocommit=True, read_timeout=120)


def spilled_bytes(root):
    return sum(row[3] for row in run(root, "SELECT * FROM information_schema.ACCOUNT_RESOURCE_USAGE") if row[2] == "spill_bytes")


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--memory", "2G") as cluster:
        cluster.mysql(f"""CREATE DATABASE d; USE d; CREATE USER small; GRANT ALL ON d.* TO small;
            SET GLOBAL cte_max_recursion_depth = {ROWS}, SESSION cte_max_recursion_depth = {ROWS};
            SET GLOBAL tessera_account_max_memory_bytes = {MEMORY_BYTES};
            CREATE TABLE big ({COLUMNS}); INSERT INTO big {numbers('UNION ALL')} SELECT n, n % 100, pad FROM r""")
        yield cluster


@pytest.fixture
def root(cluster):
    with connect(cluster, "root") as connection:
        yield connection


@pytest.fixture
def small(cluster, root):
    with connect(cluster, "small") as connection:
        yield connection
    assert wait_until(lambda: spilled_bytes(root) == 0), "a file has outlived its session"


QUERIES = {
    "rollup": ("SELECT COUNT(*), SUM(s) FROM (SELECT SUM(id) s FROM big GROUP BY k, pad WITH ROLLUP) x", ROWS + 101, 3 * ID_SUM),
    "not in": ("SELECT COUNT(*) FROM big WHERE pad NOT IN (SELECT pad FROM big WHERE k > 0) OR id = 1", ROWS // 100 + 1),
    "in with nulls": ("SELECT COUNT(x), SUM(x) FROM (SELECT (k, pad) IN (SELECT NULLIF(k, 7), pad FROM big WHERE k > 0) x FROM big) y",
                      ROWS // 100 * 99, ROWS // 100 * 98),
    "recursion": (f"{numbers('UNION ALL')} SELECT SUM(n), SUM(pad = {pad('n')}) FROM r", ID_SUM, ROWS),
    "distinct recursion": (f"WITH RECURSIVE r AS (SELECT id, pad FROM big WHERE id > 9 UNION SELECT id DIV 2, {pad('id DIV 2')} FROM r) "
                           "SELECT COUNT(*), SUM(id) FROM r", ROWS + 1, ID_SUM),
    "group_concat": ("SELECT LENGTH(GROUP_CONCAT(pad)), LEFT(GROUP_CONCAT(DISTINCT pad ORDER BY pad), 32) = LEFT(MIN(DISTINCT pad), 32) "
                     "FROM big", 1024, 1),
    "first of equal values": (f"SELECT LEFT(GROUP_CONCAT(DISTINCT {pad('id % 20000')} ORDER BY id DESC), 32) = MD5(0) "
                              f"FROM (SELECT id FROM big ORDER BY id LIMIT {ROWS}) x", 1),
    "json": ("SELECT SUM(a), SUM(o) FROM (SELECT JSON_LENGTH(JSON_ARRAYAGG(CAST(pad AS CHAR))) a, "
             "JSON_LENGTH(JSON_OBJECTAGG(k, CAST(pad AS CHAR))) o FROM big GROUP BY k) x", ROWS, 100),
}


@pytest.mark.parametrize("name", QUERIES)
def test_query(small, name):
    assert run(small, QUERIES[name][0]) == (QUERIES[name][1:],)


def test_the_cursor_of_a_procedure(small, root):
    run(small, f"""CREATE PROCEDURE walk() BEGIN DECLARE i, n INT DEFAULT 0; DECLARE p BLOB;
        DECLARE c CURSOR FOR SELECT id, pad FROM big ORDER BY id; DECLARE EXIT HANDLER FOR NOT FOUND SET @n = n;
        OPEN c; LOOP FETCH c INTO i, p; SET n = n + (i = n + 1 AND p = {pad('i')}); END LOOP; END""")
    run(small, "CALL walk()")
    assert run(small, "SELECT @n") == ((ROWS,),) and spilled_bytes(root) == 0


def test_the_cursor_of_a_prepared_statement(small, root):
    def send(command, payload, packet_count):
        small._execute_command(command, payload)
        return [small._read_packet()._data for _ in range(packet_count)]

    statement = send(COMMAND.COM_STMT_PREPARE, "SELECT id, pad FROM big ORDER BY id", 4)[0][1:5]
    send(COMMAND.COM_STMT_EXECUTE, statement + struct.pack("<BI", 1, 1), 4)
    assert spilled_bytes(root) > 0
    for first in range(1, ROWS, 1000):
        rows = send(COMMAND.COM_STMT_FETCH, statement + struct.pack("<I", 1000), 1001)[:-1]
        assert [struct.unpack_from("<I", row, 2)[0] for row in rows] == list(range(first, first + 1000))
    send(COMMAND.COM_STMT_RESET, statement, 1)
    assert spilled_bytes(root) == 0


def test_a_handler(small):
    run(small, "HANDLER big OPEN")
    assert len(run(small, f"HANDLER big READ `PRIMARY` FIRST LIMIT {ROWS - 1}")) == ROWS - 1
    assert run(small, "HANDLER big READ `PRIMARY` NEXT")[0][0] == ROWS


def test_a_temporary_table_with_keys_and_rollbacks(small, root):
    def expect(count, id_sum):
        for index, column in (("PRIMARY", "id"), ("k", "k")):
            assert run(small, f"SELECT SUM(pad = {pad('id')}), SUM(id) FROM t FORCE INDEX ({index}) WHERE {column} >= 0") == ((count, id_sum),)

    def kill():
        wait_until(lambda: run(root, "SELECT IS_USED_LOCK('last row')")[0][0])
        run(root, f"KILL QUERY {small.thread_id()}")

    run(small, f"CREATE TEMPORARY TABLE t ({COLUMNS}, KEY (k), UNIQUE (pad(32))) SELECT * FROM big")
    assert error_of(small, f"INSERT INTO t VALUES (0, 0, {pad(77)})") == ER_DUP_ENTRY
    run(small, "BEGIN")
    run(small, "DELETE FROM t WHERE id <= 1000")
    killer = threading.Thread(target=kill)
    killer.start()
    assert error_of(small, f"UPDATE t SET k = IF(id < {ROWS}, -1, GET_LOCK('last row', 0) + SLEEP(100))") == ER_QUERY_INTERRUPTED
    killer.join()
    expect(ROWS - 1000, ID_SUM - 500500)
    run(small, "ROLLBACK")
    expect(ROWS, ID_SUM)
    run(small, "TRUNCATE t")
    assert spilled_bytes(root) == 0


@pytest.mark.parametrize("spare_bytes", [0, 16 << 20])
def test_a_full_temporary_table_is_readable_after_a_rollback(small, root, spare_bytes):
    run(small, f"CREATE TEMPORARY TABLE t ({COLUMNS}) SELECT * FROM big ORDER BY id")
    run(root, f"SET GLOBAL tessera_account_max_spill_bytes = {spilled_bytes(root) + spare_bytes}")
    try:
        for sql in "BEGIN", "DELETE FROM t WHERE id % 12 = 5", "ROLLBACK":
            run(small, sql)
        assert error_of(small, "DELETE FROM t") == ER_USER_LIMIT_REACHED
        assert run(small, "SELECT SUM(id) FROM t") == ((ID_SUM,),)
        run(small, "DELETE FROM t LIMIT 1000")
    finally:
        run(root, "SET GLOBAL tessera_account_max_spill_bytes = DEFAULT")


def test_an_update_of_one_table_under_two_aliases(small):
    run(small, "BEGIN")
    run(small, f"UPDATE big a JOIN big b ON b.id = {ROWS} + 1 - a.id SET a.k = -a.id, b.pad = a.id")
    assert run(small, f"SELECT COUNT(*) FROM big WHERE k = -id AND pad = {ROWS} + 1 - id") == ((ROWS,),)


def test_rows_that_reference_each_other(small):
    """The children of a row come in later batches than the row."""
    run(small, f"CREATE TABLE tree ({COLUMNS}, FOREIGN KEY (k) REFERENCES tree (id))")
    run(small, "INSERT INTO tree SELECT id, NULLIF(id DIV 2, 0), pad FROM big ORDER BY id")
    assert error_of(small, "DELETE FROM tree WHERE id < 5000") == ER_ROW_IS_REFERENCED_2
    assert error_of(small, f"UPDATE tree SET id = -id, k = IF(id = -{ROWS}, 0, k) WHERE id > {ROWS} - 5000") == ER_NO_REFERENCED_ROW_2
    run(small, "CREATE TRIGGER gone AFTER DELETE ON tree FOR EACH ROW SET @sum = IFNULL(@sum, 0) + OLD.id")
    run(small, "DELETE FROM tree")
    assert run(small, "SELECT COUNT(*), @sum FROM tree") == ((0, ID_SUM),)
