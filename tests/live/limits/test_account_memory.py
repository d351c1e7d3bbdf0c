"""Tests that one account cannot exhaust the memory, temporary tables or spill files of a cluster
with `--memory 256M`.

Each attempt must end with an error that names the limit. Another account must still be served, and
root must be able to see the use and end it. The SQL daemon's peak of resident memory is checked
last, because it also reveals memory that was not charged to an account.
"""
import contextlib
import os
import struct
import subprocess
import sys
import tempfile

import pymysql
import pytest
from pymysql.constants import COMMAND

import longs
from live import Cluster, output_of, wait_until
from queries import error_of, run

MIB = 1 << 20
SHARE = 24 * MIB  # Most cases lower the share to this, to be quick.
TEXT = "REPEAT('a', 1000000)"
THOUSAND = "(SELECT a.n * 100 + b.n * 10 + c.n AS n FROM ten a, ten b, ten c) thousand"


def connect(cluster, user, **options):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, database="d", autocommit=True, read_timeout=600, **options)


def used(connection, resource):
    rows = run(connection, "SELECT * FROM information_schema.ACCOUNT_RESOURCE_USAGE")
    return sum(row[3] for row in rows if row[0] == "hog" and row[2] == resource)


def refusal_of(function, *arguments):
    """Returns the number and the message of the first error."""
    try:
        function(*arguments)
    except pymysql.err.MySQLError as error:
        return error.args
    raise AssertionError("nothing was refused")


def exhausts(cluster, resource, attack, error=1226):
    with connect(cluster, "other") as other:
        hog = connect(cluster, "hog")
        number, message = refusal_of(attack, hog)
        assert number == error and (error != 1226 or f"tessera_account_max_{resource}" in message), f"{number}: {message}"
        run(hog, "SET NAMES utf8mb4")
        assert run(hog, "SELECT 1") == ((1,),), "the connection did not survive"
        assert run(other, f"SELECT LENGTH({TEXT})") == ((1000000,),), "another account is not served"
        run(other, f"CREATE TEMPORARY TABLE own SELECT n, REPEAT('x', 1000) AS text FROM {THOUSAND}")
        run(other, "SET tmp_table_size = 1024")
        assert len(run(other, "SELECT n FROM own ORDER BY CONCAT(text, n)")) == 1000, "another account cannot sort"
    with connect(cluster, "root") as root:
        run(root, f"KILL {hog.thread_id()}")
        assert wait_until(lambda: used(root, resource) == 0), f"{used(root, resource)} bytes stay"
    hog._force_close()


def statements(*texts):
    return lambda connection: [run(connection, text) for text in texts]


def repeated(first, text, count=400):
    """Runs `text` with {i} replaced by each number."""
    return lambda connection: [run(connection, sql) for sql in (first, *(text.replace("{i}", str(i)) for i in range(count)))]


def prepare(connection, sql):
    connection._execute_command(COMMAND.COM_STMT_PREPARE, sql)
    statement, columns, parameters = struct.unpack("<xIHH", connection._read_packet()._data[:9])
    for _ in range(columns + parameters + bool(columns) + bool(parameters)):
        connection._read_packet()
    return statement


def protocol_cursors(connection):
    for _ in range(100):
        statement = prepare(connection, f"SELECT {TEXT} FROM ten")
        connection._execute_command(COMMAND.COM_STMT_EXECUTE, struct.pack("<IBI", statement, 1, 1))
        for _ in range(3):  # Skip the column count, the column definition and the EOF packet.
            connection._read_packet()


def long_data(connection):
    ids = [prepare(connection, "DO LENGTH(?)") for _ in range(40)]
    for statement in ids:
        longs.send(connection, COMMAND.COM_STMT_SEND_LONG_DATA, struct.pack("<IH", statement, 0), bytes(MIB))
    longs.send(connection, COMMAND.COM_STMT_EXECUTE, struct.pack("<IBIBBH", ids[-1], 0, 1, 0, 1, 252))
    connection._read_packet()


def long_packet(connection):
    longs.send(connection, COMMAND.COM_QUERY, b"DO 1 /*", b" " * (40 * MIB), b"*/")
    connection._read_packet()


def nested(function, depth=90):
    return "DO LENGTH(" + function[0] * depth + "@a" + function[1] * depth + ")"


LONG = "SET @a = REPEAT('a', 5000000)"
ATTACKS = {
    "prepared statements": repeated(f"SET @s = CONCAT('SELECT 1 /*', {TEXT}, '*/')", "PREPARE s{i} FROM @s"),
    "savepoints": repeated("BEGIN", "SAVEPOINT s{i}" + "x" * 200000),
    "user variables": repeated("DO 1", f"SET @v{{i}} = {TEXT}"),
    "HANDLERs": repeated("DO 1", "HANDLER ten OPEN AS h{i}" + "x" * 200000),
    "cursors of the protocol": protocol_cursors,
    "cursors of a recursive procedure": statements("SET max_sp_recursion_depth = 50", "CALL cursors()"),
    "a procedure that ignores errors": statements("CALL stubborn()", f"SET @last = {TEXT}"),
    "long data": long_data,
    "a long packet": long_packet,
    "JSON_SEARCH": statements(f"""DO JSON_SEARCH(CONCAT('{{"', {TEXT}, '":[', REPEAT('"a",', 3000), '"a"]}}'), 'all', 'a')"""),
    "many copies in one row": statements(LONG, "SELECT " + ", ".join(["LENGTH(CONCAT(@a, 1))"] * 500)),
    "many parts of one text": statements(LONG, "SELECT DISTINCT " + ", ".join(f"SUBSTR(@a, {i})" for i in range(2, 200)) + " FROM ten"),
    "many aggregates of one text": statements(LONG, "SELECT " + ", ".join(f"MAX(IF(n < {i}, @a, ''))" for i in range(1, 200)) + " FROM ten"),
    "the conversion of a row": statements("SET @a = REPEAT(_utf8mb4 0xc3a4, 1000000)", "SET character_set_results = latin1", "SELECT " + ", ".join(["@a"] * 100)),
    "the parameters of EXECUTE": statements(LONG, "PREPARE s FROM 'DO ?" + ", ?" * 200 + "'", "EXECUTE s USING @a" + ", @a" * 200),
    "a long row of GROUP_CONCAT": statements(LONG, "SET group_concat_max_len = 1 << 30", "SELECT GROUP_CONCAT(@a" + ", @a" * 99 + ")"),
    "nested functions": statements(LONG, nested(("REVERSE(", ")"))),
    "a large plan": statements("SELECT " + " UNION ALL ".join(["SELECT n FROM ten"] * 20000)[7:]),
    "a recursive CTE": statements(f"WITH RECURSIVE r (n, t) AS (SELECT 1, {TEXT} UNION SELECT n + 1, t FROM r WHERE n < 900) "
                                  "SELECT GROUP_CONCAT(n), JSON_LENGTH(JSON_ARRAYAGG(t)) FROM r"),
    "a regular expression": statements("DO 'a' REGEXP REPEAT('a', 500000)"),
}


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--memory", "256M") as cluster:
        set_up(cluster).close()
        cluster.first_pid = cluster.pid("sql1")
        yield cluster


@pytest.fixture
def root(cluster):
    """A session of root. The per-account limits return to their defaults after the test."""
    with connect(cluster, "root") as connection:
        yield connection
        for resource in ("memory", "temporary", "spill"):
            run(connection, f"SET GLOBAL tessera_account_max_{resource}_bytes = DEFAULT")


@pytest.fixture
def small_share(root):
    run(root, f"SET GLOBAL tessera_account_max_memory_bytes = {SHARE}")


def test_the_default_share_limits_user_variables(cluster):
    exhausts(cluster, "memory_bytes", ATTACKS["user variables"])


@pytest.mark.parametrize("attack", ATTACKS)
def test_the_memory_share_limits(cluster, small_share, attack):
    exhausts(cluster, "memory_bytes", ATTACKS[attack])


def test_the_types_of_a_discarded_execution_are_not_guessed(cluster, small_share):
    """The client takes the types of the refused packet for sent, so the older ones would misread its next packet."""
    with connect(cluster, "hog") as hog:
        statement = longs.prepare(hog, "DO ?")

        def execute(*parts):
            longs.send(hog, COMMAND.COM_STMT_EXECUTE, struct.pack("<IBIB", statement, 0, 1, 0), *parts)
            hog._read_packet()

        execute(struct.pack("<BHB", 1, 1, 7))  # A TINY.
        assert refusal_of(execute, struct.pack("<BHBQ", 1, 252, 0xfe, 40 * MIB), bytes(40 * MIB))[0] == 1226
        assert refusal_of(execute, b"\0\3abc")[0] == 1210


def test_memory_is_given_back(cluster, small_share):
    """Each statement of the loop frees what the one before it allocated, so the loop must stay
    within the share."""
    with connect(cluster, "hog") as hog:
        name = "x" * 200000
        run(hog, "BEGIN")
        for _ in range(150):
            for text in (f"SAVEPOINT {name}", f"SET @a = {TEXT}", "SET @a = NULL"):
                run(hog, text)
        assert error_of(hog, f"SELECT JSON_ARRAYAGG({TEXT}) FROM {THOUSAND}") == 1226, "no refusal"
        assert used(hog, "memory_bytes") < MIB, f"{used(hog, 'memory_bytes')} bytes stay"


def test_a_date_in_a_variable_takes_no_memory_for_each_row(cluster, small_share):
    assignments = " + ".join(["LENGTH(@d := NOW(6))"] * 10)
    with connect(cluster, "hog") as hog:
        rows = f"(SELECT n FROM {THOUSAND}) x, (SELECT n FROM {THOUSAND} LIMIT 100) y"
        assert run(hog, f"SELECT SUM({assignments}) FROM {rows}") == ((26000000,),)


def test_a_sort_spills_before_it_reaches_the_share(cluster, small_share):
    with connect(cluster, "hog") as hog:
        run(hog, "SET tmp_table_size = 1 << 30")
        rows = run(hog, f"SELECT n FROM {THOUSAND} ORDER BY CONCAT(n, REPEAT('x', 30000)), MD5(n)")
        assert len(rows) == 1000, f"{len(rows)} rows"


def test_a_file_is_not_buffered_while_its_statement_waits(cluster, small_share):
    with tempfile.NamedTemporaryFile() as file, connect(cluster, "hog", local_infile=True) as hog:
        file.write((b"x" * 999 + b"\n") * 40000)
        file.flush()
        run(hog, "CREATE TEMPORARY TABLE lengths (n INT)")
        run(hog, f"LOAD DATA LOCAL INFILE '{file.name}' INTO TABLE lengths (@t) SET n = IF(@s, 1, @s := 1 + SLEEP(0.3))")
        assert run(hog, "SELECT COUNT(*) FROM lengths") == ((40000,),), "rows are missing"


def test_the_variables_of_mysql_limit_connections(cluster, root, small_share):
    run(root, "SET GLOBAL connection_memory_limit = 8000000")
    exhausts(cluster, "memory_bytes", statements(LONG), 4082)
    with connect(cluster, "hog") as hog:
        assert error_of(hog, "SET connection_memory_limit = 1 << 40") == 1227, "an account raised its own limit"
    with connect(cluster, "root") as exempt:
        run(exempt, LONG)
    run(root, "SET GLOBAL connection_memory_limit = DEFAULT, GLOBAL global_connection_memory_limit = 17000000")
    exhausts(cluster, "memory_bytes", statements("SET @a = REPEAT('a', 9000000)"), 4081)
    run(root, "SET GLOBAL global_connection_memory_limit = DEFAULT")


def fill_temporary(connection):
    run(connection, "CREATE TEMPORARY TABLE filled (t TEXT)")
    for _ in range(12):
        run(connection, f"INSERT INTO filled SELECT REPEAT('x', 1900) FROM {THOUSAND}")


def test_five_connections_share_the_default_limit_of_temporary_tables(cluster, root):
    with contextlib.ExitStack() as stack:
        for _ in range(5):
            fill_temporary(stack.enter_context(connect(cluster, "hog")))
        assert used(root, "temporary_bytes") < 50 * MIB and used(root, "spill_bytes") > 60 * MIB
        with connect(cluster, "other") as other:
            run(other, f"CREATE TEMPORARY TABLE own SELECT REPEAT('x', 8000) AS t FROM {THOUSAND}")


def refused_rows_stay_refused(connection):
    refusal_of(fill_temporary, connection)
    insert = "INSERT INTO filled VALUES (REPEAT('y', 60000))"
    errors = [error_of(connection, insert) for _ in range(120)]
    assert errors[100:] == [1226] * 20, f"{errors}"
    assert run(connection, "SELECT SUM(t LIKE 'x%') % 1000, SUM(t LIKE 'y%') FROM filled") == ((0, 120 - errors.count(1226)),)
    run(connection, insert)


def test_the_share_of_temporary_tables(cluster, root, small_share):
    run(root, "SET GLOBAL tessera_account_max_temporary_bytes = 8000000")
    exhausts(cluster, "temporary_bytes", repeated("DO 1", "CREATE TEMPORARY TABLE t{i} SELECT REPEAT('x', 30000) AS t"))
    run(root, "SET GLOBAL tessera_account_max_spill_bytes = 12000000")
    exhausts(cluster, "spill_bytes", refused_rows_stay_refused)


def leave_unread(cluster, root):
    """Returns a connection whose sorted result of about 30 MB waits in spill files."""
    hog = connect(cluster, "hog")
    run(hog, "SET tmp_table_size = 1000000")
    hog._execute_command(COMMAND.COM_QUERY, f"SELECT CONCAT(n, REPEAT('x', 30000)) FROM {THOUSAND} ORDER BY MD5(n)")
    hog._sock.recv(1)
    assert wait_until(lambda: used(root, "spill_bytes") > 25000000), f"{used(root, 'spill_bytes')} bytes are in files"
    return hog


def test_unread_results_count_against_the_spill_share(cluster, root, small_share):
    reader = leave_unread(cluster, root)
    run(root, f"SET GLOBAL tessera_account_max_spill_bytes = {used(root, 'spill_bytes') + MIB}")

    def attack(hog):
        try:
            statements("SET tmp_table_size = 1024", f"SELECT REPEAT('x', 9000), n FROM {THOUSAND} ORDER BY MD5(n)")(hog)
        finally:
            run(root, f"KILL {reader.thread_id()}")
    exhausts(cluster, "spill_bytes", attack)


def test_a_sort_uses_free_memory_only_within_the_limits_of_its_session():
    def spills(setting):
        with connect(roomy, "hog") as hog:
            run(hog, f"SET tmp_table_size = {setting}")
            run(hog, f"SELECT n FROM {THOUSAND} ORDER BY CONCAT(MD5(n), REPEAT('x', 30000))")
            return run(hog, "SHOW STATUS LIKE 'Created_tmp_files'")[0][1] != "0"

    with Cluster("--statement-memory", "1G") as roomy:
        set_up(roomy)
        assert not spills("DEFAULT")
        assert spills(15 * MIB)
        roomy.mysql(f"SET GLOBAL tessera_account_max_memory_bytes = {SHARE}")
        assert spills("DEFAULT")


def set_up(cluster):
    cluster.mysql("SET GLOBAL local_infile = ON; CREATE DATABASE d; USE d; CREATE TABLE ten (n INT PRIMARY KEY);"
            "INSERT INTO ten VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9);"
            "CREATE USER hog, other; GRANT ALL ON d.* TO hog, other")
    root = connect(cluster, "root")
    run(root, f"CREATE PROCEDURE cursors() BEGIN DECLARE c CURSOR FOR SELECT {TEXT} FROM ten; OPEN c; CALL cursors(); END")
    run(root, "CREATE PROCEDURE stubborn() BEGIN DECLARE i INT DEFAULT 0; DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;"
              f"WHILE i < 1000 DO SET i = i + 1, @s = CONCAT('SET @v', i, ' = ', {TEXT!r}); PREPARE s FROM @s; EXECUTE s; END WHILE;"
              "END")
    return root


def on_small_disk(directory):
    """Runs in a mount namespace. Another writer fills the disk while an unread result holds much of it."""
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=400M,mode=700", "tmpfs", directory], check=True)
    tempfile.tempdir = directory
    with Cluster("--embedded") as cluster:
        root, pid = set_up(cluster), cluster.pid("sql1")

        def free_bytes():
            return os.statvfs(directory).f_bavail * os.statvfs(directory).f_frsize
        with connect(cluster, "root") as large:
            number, message = refusal_of(run, large, f"SELECT REPEAT('x', 500000), n FROM {THOUSAND} ORDER BY MD5(n)")
            assert number == 1226 and "spill_bytes of all accounts" in message, f"{number}: {message}"
        hog = leave_unread(cluster, root)
        with open(os.path.join(directory, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, free_bytes() - 5 * MIB)
        assert wait_until(lambda: free_bytes() > 25 * MIB), f"only {free_bytes()} bytes are free"
        hog._force_close()
        run(root, "INSERT INTO ten VALUES (10)")
        assert cluster.pid("sql1") == pid, "the daemon has ended"


def test_spill_files_leave_room_on_a_small_disk(tmp_path):
    if subprocess.run(["unshare", "-rm", "true"], check=False, stderr=subprocess.DEVNULL).returncode != 0:
        pytest.skip("the test needs a mount namespace")
    program = f"import {__name__}; {__name__}.on_small_disk({str(tmp_path)!r})"
    output_of(["unshare", "-rm", sys.executable, "-c", program], env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)})


def test_the_daemon_stayed_within_its_memory(cluster):
    with open(f"/proc/{cluster.pid('sql1')}/status", encoding="ascii") as file:
        status = {line.split()[0]: line.split()[1] for line in file if line.startswith("Vm")}
    is_sanitized = int(status["VmSize:"]) > 1 << 32  # ASan reserves terabytes, and keeps freed memory.
    assert is_sanitized or int(status["VmHWM:"]) < 256 * 1024, f"{status['VmHWM:']} KiB were resident"


def test_the_daemon_has_not_restarted(cluster):
    assert cluster.pid("sql1") == cluster.first_pid
