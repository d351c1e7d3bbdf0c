"""Tests very long keys, large rows, large conditions and full memory, on two replicas with 128 MB.

Each statement must end with an answer or with one of MySQL's errors, and no daemon may crash.
"""
import struct
import subprocess

import pymysql
import pytest
from pymysql.constants import COMMAND

from live import EMBEDDED, REPLICATED, Cluster, cpu_seconds, output_of

# A starved daemon would fail over, and the last test checks the cluster that all others have used.
pytestmark = pytest.mark.alone
NODES = ("store1", "store2", "sql1")
DIGITS = "(SELECT 0 d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 " \
         "UNION SELECT 8 UNION SELECT 9)"


def numbers(digits):
    """Returns a derived table whose column n holds the numbers below 10 ** digits."""
    value = " + ".join(f"t{i}.d * {10 ** i}" for i in range(digits))
    return f"(SELECT {value} n FROM " + ", ".join(f"{DIGITS} t{i}" for i in range(digits)) + ") numbers"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED, "--memory", "128M") as cluster:
        cluster.first_pids = [cluster.pid(node) for node in NODES]
        cluster.mysql("CREATE DATABASE d; USE d; CREATE TABLE texts (id VARCHAR(20) PRIMARY KEY, b VARCHAR(20), KEY (b));"
                      "INSERT INTO texts VALUES ('1', 'a'), ('2', 'b'); CREATE TABLE rowsof (id INT PRIMARY KEY, a INT, KEY (a));"
                      f"INSERT INTO rowsof SELECT n, n * 7 % 1000 FROM {numbers(3)}")
        yield cluster


def answers(cluster, sql, expected):
    got = cluster.mysql(f"USE d; {sql}", "-N", check=False).strip()
    assert got == expected, f"{sql[:100]}: {got[:300]}"


def test_an_overlong_key_finds_nothing(cluster):
    for condition in ("b = REPEAT('a', 7000)", "id = REPEAT('a', 70000)", "b > REPEAT('z', 7000)", "b IN (REPEAT('a', 9000), 'x')"):
        answers(cluster, f"SELECT COUNT(*) FROM texts WHERE {condition}", "0")
        answers(cluster, f"SELECT id FROM texts WHERE {condition} FOR UPDATE", "")
        answers(cluster, f"DELETE FROM texts WHERE {condition}", "")
    answers(cluster, "SELECT COUNT(*) FROM texts WHERE b < REPEAT('z', 7000)", "2")
    answers(cluster, "SELECT COUNT(*) FROM texts WHERE id = REPEAT('1', 35000000)", "0")  # This key is longer than a message.


def test_top_rows_and_groups_may_exceed_a_message(cluster):
    """The rows have 480 kB each, so a shard must send its first rows and its groups in several
    messages."""
    cluster.mysql("USE d; CREATE TABLE large (id INT PRIMARY KEY, k INT, b MEDIUMBLOB);"
            f"INSERT INTO large SELECT n, 1000 - n, REPEAT(CHAR(65 + n % 26), 480000) FROM {numbers(3)} WHERE n < 100")
    answers(cluster, "SELECT SUM(k), SUM(LENGTH(b)), MIN(k) FROM (SELECT * FROM large ORDER BY k LIMIT 350) x", "95050\t48000000\t901")
    answers(cluster, "SELECT COUNT(*), SUM(m = REPEAT('A', 480000)) FROM (SELECT k, MIN(b) m FROM large GROUP BY k) x", "100\t4")
    cluster.mysql("USE d; DROP TABLE large")


def terms(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if "store" in node["detail"]]
    return sorted({(shard["id"], shard["term"], shard["version"]) for store in stores for shard in store["shards"]})


def test_an_expensive_condition_causes_no_failover(cluster):
    """The condition takes seconds for one row. A shard that evaluated it would be silent long
    enough to be declared dead."""
    before = terms(cluster)
    likes = " OR ".join(f"b LIKE '%x{i}%'" for i in range(7))
    cluster.mysql("USE d; CREATE TABLE toil (id INT PRIMARY KEY, b LONGTEXT, c LONGTEXT COLLATE utf8mb4_general_ci);"
            "INSERT INTO toil VALUES (1, CONCAT(REPEAT('x', 3000000), '6'), SPACE(3000000)), (2, 'x', 'x')")
    blanks = " + ".join(f"(c = SPACE({i}))" for i in range(200))
    answers(cluster, f"SELECT SUM(id) FROM toil WHERE ({likes}) AND {blanks} = 200", "1")
    answers(cluster, f"DELETE FROM toil WHERE {blanks} = 200; SELECT id FROM toil; DROP TABLE toil", "2")
    assert terms(cluster) == before, f"{before} became {terms(cluster)}"


def test_a_timeout_interrupts_the_compilation_of_a_pattern(cluster):
    before = cpu_seconds(cluster.pid("sql1"))
    got = cluster.mysql(r"SET max_execution_time = 100; SELECT 'x' REGEXP REPEAT('[\\p{Any}]', 400)", check=False)
    assert "3024" in got and cpu_seconds(cluster.pid("sql1")) - before < 2, got


def peak_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) // 1024 for line in file if line.startswith("VmHWM"))


def test_a_long_string_is_not_copied_for_each_column(cluster):
    """A string of 60 MB occurs in eighty columns of one row, but the daemon must hold it only once."""
    texts = "(SELECT 1 n, REPEAT('a', 60000000) a UNION ALL SELECT 2, REPEAT('b', 6000)) t"
    names, lengths = (", ".join(f"{way}{i}" for i in range(80)) for way in ("a AS a", "a"))
    answers(cluster, f"SELECT SUM(LENGTH(CONCAT(LEFT(a0, 9), LEFT(a79, 9)))), MAX(LENGTH(a40)), COUNT(CONCAT_WS('', {lengths})) "
               f"FROM (SELECT DISTINCT n, {names} FROM {texts} ORDER BY n LIMIT 9) x", "36\t60000000\t1")
    before, got = peak_mb(cluster.pid("sql1")), 0
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", read_timeout=60)
    connection._execute_command(COMMAND.COM_QUERY, f"SELECT {', '.join(['a'] * 12)} FROM {texts} WHERE n = 1")
    while got < 12 * 60000000:
        got += len(connection._sock.recv(1 << 20))
    connection._force_close()
    assert peak_mb(cluster.pid("sql1")) < before + 200, f"a row of 720 MB takes {peak_mb(cluster.pid('sql1')) - before} MB"


def test_too_much_long_data_is_an_error(cluster):
    """A parameter that COM_STMT_SEND_LONG_DATA has made too long must cause an error, and must not
    be truncated."""
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", read_timeout=60)
    connection._execute_command(COMMAND.COM_STMT_PREPARE, "SELECT LENGTH(?)")
    statement = struct.unpack("<xI", connection._read_packet()._data[:5])[0]
    for _ in range(4):  # Skip the definitions of the parameter and the column, each with an EOF packet.
        connection._read_packet()
    for pieces, expected in ((68, 1105), (2, 0)):
        for _ in range(pieces):
            connection._execute_command(COMMAND.COM_STMT_SEND_LONG_DATA, struct.pack("<IH", statement, 0) + b"x" * 1000000)
        blob = struct.pack("<IBIBBH", statement, 0, 1, 0, 1, 252)
        connection._execute_command(COMMAND.COM_STMT_EXECUTE, blob)
        try:
            connection._read_packet()
            got = 0
        except pymysql.err.MySQLError as error:
            got = error.args[0]
        assert got == expected, f"{pieces} MB: {got}"
    connection._force_close()


def test_conditions_of_any_size_work(cluster):
    pairs = ", ".join(f"({i}, {i * 7 % 1000})" for i in range(300))
    answers(cluster, f"SELECT COUNT(*) FROM rowsof WHERE (id, a) IN ({pairs})", "300")
    ors = " OR ".join(f"a = {i} AND id > {i}" for i in range(600))
    answers(cluster, f"SELECT COUNT(*) FROM rowsof WHERE {ors}", str(sum(1 for n in range(1000) if n * 7 % 1000 < 600 and n > n * 7 % 1000)))
    ands = " AND ".join(f"a <> {i} + id - id" for i in range(600))
    answers(cluster, f"SELECT COUNT(*) FROM rowsof WHERE {ands}", "400")
    answers(cluster, f"UPDATE rowsof SET a = a WHERE {ands}; SELECT ROW_COUNT()", "0")


def test_locks_are_free_when_commit_returns(cluster):
    """The client gets its OK when all shards have prepared, which is before the shards learn the
    outcome."""
    rows = "id IN (1, 2, 3, 4, 5, 6, 7, 8)"
    one = f"BEGIN; UPDATE rowsof SET a = a ^ 1024 WHERE {rows}; COMMIT; SELECT COUNT(*) FROM rowsof WHERE {rows} FOR UPDATE %s;"
    answers(cluster, one % "NOWAIT" * 100, "\n".join(["8"] * 100))
    answers(cluster, one % "SKIP LOCKED" * 100, "\n".join(["8"] * 100))


def fills(cluster):
    for _ in range(100):
        text = cluster.mysql(f"USE d; INSERT INTO filling (b, c) SELECT REPEAT('x', 900), n FROM {numbers(3)}", check=False)
        if text != "":
            assert "ERROR 1114" in text, text
            return
    raise AssertionError("memory never ends")


def test_deletes_work_when_memory_is_full(cluster):
    cluster.mysql("USE d; CREATE TABLE filling (id INT AUTO_INCREMENT PRIMARY KEY, b VARCHAR(1000), c INT, KEY (c)) STORAGE MEMORY")
    for _ in range(2):
        fills(cluster)
        answers(cluster, f"DELETE FROM filling WHERE id % 2 = 0; INSERT INTO filling (b) SELECT REPEAT('y', 900) FROM {numbers(3)}", "")
    fills(cluster)
    answers(cluster, "BEGIN; DELETE FROM filling WHERE c < 300; ROLLBACK; SELECT COUNT(*) > 0 FROM filling WHERE c < 300", "1")
    answers(cluster, "TRUNCATE filling; INSERT INTO filling (b) VALUES (REPEAT('y', 900)); SELECT COUNT(*) FROM filling", "1")
    fills(cluster)
    answers(cluster, "DROP TABLE filling; CREATE TABLE filling (id INT PRIMARY KEY); INSERT INTO filling VALUES (1)", "")


def garbage_bytes(cluster):
    stores = [node["detail"]["store"] for node in cluster.status() if node["role"] == "storage"]
    return [shard["garbage_bytes"] for store in stores for shard in store["shards"]]


@pytest.mark.parametrize("isolation", ["REPEATABLE READ", "READ COMMITTED"])
def test_old_versions_are_collected_despite_an_idle_transaction(cluster, isolation):
    """An idle transaction may keep at most one old version of each row."""
    sysbench = ["sysbench", "oltp_update_index", "--mysql-host=127.0.0.1", f"--mysql-port={cluster.port}", "--mysql-user=root",
                "--mysql-db=d", "--tables=1", "--table-size=1000", "--threads=8", "--time=3"]
    output_of([*sysbench, "prepare"])
    idle = subprocess.Popen(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{cluster.port}", "-uroot", "d"], stdin=subprocess.PIPE)
    idle.stdin.write(f"SET SESSION TRANSACTION ISOLATION LEVEL {isolation}; BEGIN; SELECT COUNT(*) FROM sbtest1;\n".encode())
    idle.stdin.flush()
    output_of([*sysbench, "run"])
    cluster.wait_until_quiescent()
    bytes_kept = garbage_bytes(cluster)
    idle.communicate()
    output_of([*sysbench, "cleanup"])
    assert len(bytes_kept) == 4 and max(bytes_kept) < 1 << 20, f"bytes of old versions: {bytes_kept}"


def change_large_rows(cluster):
    cluster.mysql("CREATE DATABASE d")
    answers(cluster, "CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE, up INT, b MEDIUMBLOB,"
               " FOREIGN KEY (up) REFERENCES t (id)); CREATE TABLE k (id INT PRIMARY KEY);"
               f"INSERT INTO k SELECT n FROM {numbers(3)}; INSERT INTO t SELECT id, id, 0, REPEAT('x', 140000) FROM k", "")
    answers(cluster, "SELECT LENGTH(MAX(CONCAT(t.b, t.b, t.b, k.id))) FROM t STRAIGHT_JOIN k ON k.id + 0 >= t.id WHERE t.id = 0", "420003")
    answers(cluster, "UPDATE t SET b = CONCAT(SUBSTR(b, 2), 'y'); SELECT ROW_COUNT()", "1000")
    answers(cluster, "UPDATE t JOIN k USING (id) SET up = id; SELECT ROW_COUNT()", "999")
    answers(cluster, "INSERT INTO t (id) SELECT id FROM k ON DUPLICATE KEY UPDATE u = -1 - u; SELECT ROW_COUNT()", "2000")


def test_a_statement_may_change_more_than_its_memory_budget():
    with Cluster(*EMBEDDED) as cluster:
        change_large_rows(cluster)


def test_no_daemon_has_restarted(cluster):
    assert [cluster.pid(node) for node in NODES] == cluster.first_pids
