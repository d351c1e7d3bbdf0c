#!/usr/bin/python3
"""What is long, large or full ends in an answer or MySQL's error; no daemon ends, and nobody keeps what a commit has let go.

On two storage daemons that hold the same rows, in 128 MB."""
import os
import struct
import subprocess
import sys
import time

import pymysql
from pymysql.constants import COMMAND

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, output_of  # noqa: E402

NODES = ("store1", "store2", "sql1")
DIGITS = "(SELECT 0 d UNION SELECT 1 UNION SELECT 2 UNION SELECT 3 UNION SELECT 4 UNION SELECT 5 UNION SELECT 6 UNION SELECT 7 " \
         "UNION SELECT 8 UNION SELECT 9)"


def numbers(digits):
    """A derived table of the numbers below 10 ** digits, in column n."""
    value = " + ".join(f"t{i}.d * {10 ** i}" for i in range(digits))
    return f"(SELECT {value} n FROM " + ", ".join(f"{DIGITS} t{i}" for i in range(digits)) + ") numbers"


def answers(c, sql, expected):
    got = c.mysql(f"USE d; {sql}", "-N", check=False).strip()
    expect(got == expected, f"{sql[:100]}: {got[:300]}")


def keys_that_no_row_has(c):
    for condition in ("b = REPEAT('a', 7000)", "id = REPEAT('a', 70000)", "b > REPEAT('z', 7000)", "b IN (REPEAT('a', 9000), 'x')"):
        answers(c, f"SELECT COUNT(*) FROM texts WHERE {condition}", "0")
        answers(c, f"SELECT id FROM texts WHERE {condition} FOR UPDATE", "")
        answers(c, f"DELETE FROM texts WHERE {condition}", "")
    answers(c, "SELECT COUNT(*) FROM texts WHERE b < REPEAT('z', 7000)", "2")
    answers(c, "SELECT COUNT(*) FROM texts WHERE id = REPEAT('1', 35000000)", "0")  # its key is longer than a message


def large_rows(c):
    """170 of 480 kB: their first rows and their groups are more than a message."""
    c.mysql("USE d; CREATE TABLE large (id INT PRIMARY KEY, k INT, b MEDIUMBLOB);"
            f"INSERT INTO large SELECT n, 1000 - n, REPEAT(CHAR(65 + n % 26), 480000) FROM {numbers(3)} WHERE n < 100")
    answers(c, "SELECT SUM(k), SUM(LENGTH(b)), MIN(k) FROM (SELECT * FROM large ORDER BY k LIMIT 350) x", "95050\t48000000\t901")
    answers(c, "SELECT COUNT(*), SUM(m = REPEAT('A', 480000)) FROM (SELECT k, MIN(b) m FROM large GROUP BY k) x", "100\t4")
    c.mysql("USE d; DROP TABLE large")


def terms(c):
    stores = [node["detail"]["store"] for node in c.status() if "store" in node["detail"]]
    return sorted({(shard["id"], shard["term"], shard["version"]) for store in stores for shard in store["shards"]})


def toilsome_rows(c):
    """A condition that takes seconds for one row: no shard is silent for so long."""
    before = terms(c)
    likes = " OR ".join(f"b LIKE '%x{i}%'" for i in range(7))
    c.mysql("USE d; CREATE TABLE toil (id INT PRIMARY KEY, b LONGTEXT, c LONGTEXT COLLATE utf8mb4_general_ci);"
            "INSERT INTO toil VALUES (1, CONCAT(REPEAT('x', 3000000), '6'), SPACE(3000000)), (2, 'x', 'x')")
    blanks = " + ".join(f"(c = SPACE({i}))" for i in range(200))
    answers(c, f"SELECT SUM(id) FROM toil WHERE ({likes}) AND {blanks} = 200", "1")
    answers(c, f"DELETE FROM toil WHERE {blanks} = 200; SELECT id FROM toil; DROP TABLE toil", "2")
    expect(terms(c) == before, f"{before} became {terms(c)}")


def pattern_killed(c):
    """KILL does not wait for a pattern that takes seconds to compile."""
    since = time.monotonic()
    got = c.mysql(r"SET max_execution_time = 100; SELECT 'x' REGEXP REPEAT('[\\p{Any}]', 400)", check=False)
    expect("3024" in got and time.monotonic() - since < 2, got)


def peak_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) // 1024 for line in file if line.startswith("VmHWM"))


def wide_rows(c):
    """A text of 60 MB that stands in a row eighty times is one text, and leaves as often as it is asked for."""
    texts = "(SELECT 1 n, REPEAT('a', 60000000) a UNION ALL SELECT 2, REPEAT('b', 6000)) t"
    names, lengths = (", ".join(f"{way}{i}" for i in range(80)) for way in ("a AS a", "a"))
    answers(c, f"SELECT SUM(LENGTH(CONCAT(LEFT(a0, 9), LEFT(a79, 9)))), MAX(LENGTH(a40)), COUNT(CONCAT_WS('', {lengths})) "
               f"FROM (SELECT DISTINCT n, {names} FROM {texts} ORDER BY n LIMIT 9) x", "36\t60000000\t1")
    before, got = peak_mb(c.pid("sql1")), 0
    connection = pymysql.connect(host="127.0.0.1", port=c.port, user="root", read_timeout=60)
    connection._execute_command(COMMAND.COM_QUERY, f"SELECT {', '.join(['a'] * 12)} FROM {texts} WHERE n = 1")
    while got < 12 * 60000000:
        got += len(connection._sock.recv(1 << 20))
    connection._force_close()
    expect(peak_mb(c.pid("sql1")) < before + 200, f"a row of 720 MB takes {peak_mb(c.pid('sql1')) - before} MB")


def long_data(c):
    """A parameter that mysql_send_long_data made too long is an error, not a value that lacks a part."""
    connection = pymysql.connect(host="127.0.0.1", port=c.port, user="root", read_timeout=60)
    connection._execute_command(COMMAND.COM_STMT_PREPARE, "SELECT LENGTH(?)")
    statement = struct.unpack("<xI", connection._read_packet()._data[:5])[0]
    for _ in range(4):  # a definition and an end, twice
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
        expect(got == expected, f"{pieces} MB: {got}")
    connection._force_close()


def large_conditions(c):
    pairs = ", ".join(f"({i}, {i * 7 % 1000})" for i in range(300))
    answers(c, f"SELECT COUNT(*) FROM rowsof WHERE (id, a) IN ({pairs})", "300")
    ors = " OR ".join(f"a = {i} AND id > {i}" for i in range(600))
    answers(c, f"SELECT COUNT(*) FROM rowsof WHERE {ors}", str(sum(1 for n in range(1000) if n * 7 % 1000 < 600 and n > n * 7 % 1000)))
    ands = " AND ".join(f"a <> {i} + id - id" for i in range(600))
    answers(c, f"SELECT COUNT(*) FROM rowsof WHERE {ands}", "400")
    answers(c, f"UPDATE rowsof SET a = a WHERE {ands}; SELECT ROW_COUNT()", "0")


def locks_after_commit(c):
    """The client's OK comes when all shards are prepared, before they hear that all are."""
    rows = "id IN (1, 2, 3, 4, 5, 6, 7, 8)"
    one = f"BEGIN; UPDATE rowsof SET a = a + 1 WHERE {rows}; COMMIT; SELECT COUNT(*) FROM rowsof WHERE {rows} FOR UPDATE %s;"
    answers(c, one % "NOWAIT" * 100, "\n".join(["8"] * 100))
    answers(c, one % "SKIP LOCKED" * 100, "\n".join(["8"] * 100))


def fills(c):
    for _ in range(100):
        text = c.mysql(f"USE d; INSERT INTO filling (b, c) SELECT REPEAT('x', 900), n FROM {numbers(4)}", check=False)
        if text != "":
            expect("ERROR 1114" in text, text)
            return
    raise AssertionError("memory never ends")


def full_memory(c):
    c.mysql("USE d; CREATE TABLE filling (id INT AUTO_INCREMENT PRIMARY KEY, b VARCHAR(1000), c INT, KEY (c))")
    for _ in range(2):
        fills(c)
        answers(c, f"DELETE FROM filling WHERE id % 2 = 0; INSERT INTO filling (b) SELECT REPEAT('y', 900) FROM {numbers(4)}", "")
    fills(c)
    answers(c, "BEGIN; DELETE FROM filling WHERE c < 3000; ROLLBACK; SELECT COUNT(*) > 0 FROM filling WHERE c < 3000", "1")
    answers(c, "TRUNCATE filling; INSERT INTO filling (b) VALUES (REPEAT('y', 900)); SELECT COUNT(*) FROM filling", "1")
    fills(c)
    answers(c, "DROP TABLE filling; CREATE TABLE filling (id INT PRIMARY KEY); INSERT INTO filling VALUES (1)", "")


def writers_leave_little(c, isolation):
    """What they supersede goes, though nobody takes a snapshot, and an idle transaction keeps one version a row at most."""
    sysbench = ["sysbench", "oltp_update_index", "--mysql-host=127.0.0.1", f"--mysql-port={c.port}", "--mysql-user=root",
                "--mysql-db=d", "--tables=1", "--table-size=1000", "--threads=8", "--time=3"]
    output_of([*sysbench, "prepare"])
    idle = subprocess.Popen(["mariadb", "--no-defaults", "-h127.0.0.1", f"-P{c.port}", "-uroot", "d"], stdin=subprocess.PIPE)
    idle.stdin.write(f"SET SESSION TRANSACTION ISOLATION LEVEL {isolation}; BEGIN; SELECT COUNT(*) FROM sbtest1;\n".encode())
    idle.stdin.flush()
    output_of([*sysbench, "run"])
    bytes_kept = [shard["garbage_bytes"] for node in c.status() if node["role"] == "storage" for shard in node["detail"]["store"]["shards"]]
    idle.communicate()
    output_of([*sysbench, "cleanup"])
    expect(len(bytes_kept) == 4 and max(bytes_kept) < 1 << 20, f"bytes of old versions: {bytes_kept}")


def large_changes(c):
    """What is changed, as it was and as it becomes, is more than a statement's budget."""
    c.mysql("CREATE DATABASE d")
    answers(c, "CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE, up INT, b MEDIUMBLOB,"
               " FOREIGN KEY (up) REFERENCES t (id)); CREATE TABLE k (id INT PRIMARY KEY);"
               f"INSERT INTO k SELECT n FROM {numbers(3)}; INSERT INTO t SELECT id, id, 0, REPEAT('x', 140000) FROM k", "")
    answers(c, "SELECT LENGTH(MAX(CONCAT(t.b, t.b, t.b, k.id))) FROM t STRAIGHT_JOIN k ON k.id + 0 >= t.id WHERE t.id = 0", "420003")
    answers(c, "UPDATE t SET b = CONCAT(SUBSTR(b, 2), 'y'); SELECT ROW_COUNT()", "1000")
    answers(c, "UPDATE t JOIN k USING (id) SET up = id; SELECT ROW_COUNT()", "999")
    answers(c, "INSERT INTO t (id) SELECT id FROM k ON DUPLICATE KEY UPDATE u = -1 - u; SELECT ROW_COUNT()", "2000")


def nobody_ended(c, pids):
    expect({node: c.pid(node) for node in NODES} == pids, c.tool("status", check=False))


def main():
    cases = Cases()
    with Cluster("--storage", "2", "--replicas", "2", "--memory", "128M") as c:
        pids = {node: c.pid(node) for node in NODES}
        c.mysql("CREATE DATABASE d; USE d; CREATE TABLE texts (id VARCHAR(20) PRIMARY KEY, b VARCHAR(20), KEY (b));"
                "INSERT INTO texts VALUES ('1', 'a'), ('2', 'b'); CREATE TABLE rowsof (id INT PRIMARY KEY, a INT, KEY (a));"
                f"INSERT INTO rowsof SELECT n, n * 7 % 1000 FROM {numbers(3)}")
        cases.run("a key that is longer than any finds nothing", keys_that_no_row_has, c)
        cases.run("conditions of any size are tried somewhere", large_conditions, c)
        cases.run("a lock ends with the OK of its transaction", locks_after_commit, c)
        cases.run("first rows and groups of large rows come in portions", large_rows, c)
        cases.run("a row that is much work is not a shard's", toilsome_rows, c)
        cases.run("a statement ends while its pattern is compiled", pattern_killed, c)
        cases.run("a long text stands in a row many times", wide_rows, c)
        cases.run("long data that is too long is an error", long_data, c)
        for isolation in ("REPEATABLE READ", "READ COMMITTED"):
            cases.run(f"old versions go beside an idle transaction, {isolation}", writers_leave_little, c, isolation)
        cases.run("who gives memory back is served when there is none", full_memory, c)
        cases.run("no daemon has ended", nobody_ended, c, pids)
    with Cluster("--embedded") as c:
        cases.run("a statement changes more than its budget holds", large_changes, c)
    cases.end()


if __name__ == "__main__":
    main()
