"""Tests the slow and general logs, as files and as tables, and the tools that read them."""
import concurrent.futures
import datetime
import glob
import itertools
import json
import os
import re
import shutil

import pytest

from live import conda_installation, output_of, wait_until
from queries import error_of, run
from query_logs import general_entries, path_of, slow_entries, text_of
from small_disk import SmallDisk

VARIABLES = ("slow_query_log", "general_log", "log_output", "log_queries_not_using_indexes", "log_slow_extra", "log_timestamps",
             "log_throttle_queries_not_using_indexes", "log_slow_admin_statements")
OWN_VARIABLES = ("tessera_log_file_size", "tessera_log_file_count", "tessera_log_table_size")
SERIALS = itertools.count()


@pytest.fixture
def root(scene):
    """A session on daemon 0. The logs are off and have new files, and the table t has 100 rows."""
    root, serial = scene.connect(), f"{os.getpid()}-{next(SERIALS)}"
    run(root, "CREATE TABLE t (id INT PRIMARY KEY, v INT)")
    run(root, "INSERT INTO t VALUES " + ",".join(f"({i}, {i % 10})" for i in range(100)))
    run(root, f"SET GLOBAL slow_query_log_file = 'slow-{serial}.log', GLOBAL general_log_file = 'general-{serial}.log'")
    yield root
    run(root, "SET " + ", ".join(f"GLOBAL {name} = DEFAULT" for name in VARIABLES + (() if scene.is_mysql else OWN_VARIABLES)))
    run(root, "TRUNCATE TABLE mysql.slow_log")
    run(root, "TRUNCATE TABLE mysql.general_log")


def logging_all(scene, daemon=0):
    connection = scene.connect(daemon)
    run(connection, "SET long_query_time = 0")
    return connection


def slow_texts(connection):
    return [entry["sql"] for entry in slow_entries(connection) if entry["id"] == connection.thread_id()]


def status_of(connection, name):
    return int(run(connection, f"SHOW GLOBAL STATUS LIKE '{name}'")[0][1])


def test_a_slow_statement_is_logged_on_its_own_daemon(scene, root):
    run(root, "SET GLOBAL slow_query_log = ON")
    app, before = scene.connect(1), status_of(root, "Slow_queries")
    run(app, "SET long_query_time = 0.1")
    run(app, "SELECT v, SLEEP(0.015) FROM t WHERE v = 3")
    run(app, "SET long_query_time = 100")
    run(app, "SELECT 'quick'")
    (entry,) = (entry for entry in slow_entries(app) if "SELECT" in entry["sql"])
    assert entry["sql"] == "SELECT v, SLEEP(0.015) FROM t WHERE v = 3" and entry["db"] == "scene" and entry["id"] == app.thread_id()
    assert entry["Query_time"] >= 0.15 and (entry["Rows_sent"], entry["Rows_examined"]) == (10, 100)
    assert entry["client"].startswith("root[root] @ localhost [")
    assert abs(datetime.datetime.fromisoformat(entry["time"]) - datetime.datetime.now(datetime.UTC)).total_seconds() < 600
    assert status_of(root, "Slow_queries") > before
    assert scene.is_mysql or (entry["Shards"] == 4 and entry["Host_round_trips"] == 0 and slow_entries(root) == [])


def test_the_variables_choose_the_statements(scene, root):
    run(root, "SET GLOBAL slow_query_log = ON")
    app = logging_all(scene)
    run(app, "ALTER TABLE t ADD w INT")
    run(root, "SET GLOBAL log_slow_admin_statements = ON")
    run(app, "ALTER TABLE t ADD x INT")
    run(app, "SET min_examined_row_limit = 100")
    run(app, "SELECT id FROM t WHERE id < 50")
    run(app, "SELECT SUM(v) FROM t")
    run(app, "SET min_examined_row_limit = 0, long_query_time = 100")
    run(app, "SELECT MAX(v) FROM t")
    run(root, "SET GLOBAL log_queries_not_using_indexes = ON")
    run(app, "SELECT MIN(v) FROM t")
    run(app, "SELECT v FROM t WHERE id = 1")
    run(app, "SELECT COUNT(*) FROM t")
    run(app, "UPDATE t SET x = 1 WHERE id = 1")
    run(app, "UPDATE t SET x = 2")
    assert [sql for sql in slow_texts(app) if not sql.startswith("SET")] == [
        "ALTER TABLE t ADD x INT", "SELECT SUM(v) FROM t", "SELECT MIN(v) FROM t", "UPDATE t SET x = 2"]


def test_the_throttle_counts_what_it_suppresses(scene, root, tessera_only):
    run(root, "SET GLOBAL slow_query_log = ON, GLOBAL log_queries_not_using_indexes = ON, GLOBAL log_throttle_queries_not_using_indexes = 2")
    for i in range(7):
        run(root, f"SELECT id FROM t WHERE v = {i}")
    run(root, "SET GLOBAL log_throttle_queries_not_using_indexes = 0")
    run(root, "SELECT id FROM t WHERE v = 9")
    assert [entry["sql"] for entry in slow_entries(root)] == [
        "SELECT id FROM t WHERE v = 0", "SELECT id FROM t WHERE v = 1",
        "throttle:          5 'index not used' warning(s) suppressed.", "SELECT id FROM t WHERE v = 9"]


def test_extra_fields_and_local_times(scene, root):
    run(root, "SET GLOBAL slow_query_log = ON, GLOBAL log_slow_extra = ON, GLOBAL log_timestamps = SYSTEM")
    app = logging_all(scene)
    run(app, "SELECT * FROM t ORDER BY v")
    assert error_of(app, "INSERT INTO t VALUES (1, 1)") == 1062
    run(app, "DO 0")  # MySQL logs a statement after its reply.
    entries = {entry["sql"].split()[0]: entry for entry in slow_entries(root) if entry["id"] == app.thread_id()}
    assert (entries["SELECT"]["Sort_rows"], entries["SELECT"]["Errno"], entries["INSERT"]["Errno"]) == (100, 0, 1062)
    assert entries["SELECT"]["Thread_id"] == app.thread_id() and re.search(r"[+-]\d\d:\d\d$", entries["SELECT"]["End"])


def test_the_general_log_follows_a_connection(scene, root):
    run(root, "SET GLOBAL general_log = ON")
    app = scene.connect(1, client_flag=1 << 16)
    connection_id, reader = app.thread_id(), scene.connect(1)
    app.select_db("scene")
    run(app, "SELECT 1; SELECT v FROM t WHERE id = 2")
    assert error_of(app, "SELECT * FROM nowhere") == 1146
    run(app, "SET sql_log_off = ON")
    run(app, "SELECT 'hidden'")
    run(app, "SET sql_log_off = OFF")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        sleeping = pool.submit(run, app, "SELECT SLEEP(100)")
        assert wait_until(lambda: (connection_id, "Query", "SELECT SLEEP(100)") in general_entries(reader))
        assert wait_until(lambda: run(reader, f"KILL QUERY {connection_id}") is None or sleeping.done())
    app.close()
    assert wait_until(lambda: (connection_id, "Quit", "") in general_entries(reader))
    logged = [(command, text.rstrip(";")) for of, command, text in general_entries(reader) if of == connection_id and "SET " not in text]
    assert logged[0][0] == "Connect" and re.fullmatch(r"root@\S+ on scene using TCP/IP", logged[0][1])
    assert logged[1:] == [("Init DB", "scene"), ("Query", "SELECT 1"), ("Query", "SELECT v FROM t WHERE id = 2"),
                          ("Query", "SELECT * FROM nowhere"), ("Query", "SELECT SLEEP(100)"), ("Quit", "")]


def test_a_prepared_statement_is_logged_with_its_values(scene, root):
    run(root, "SET GLOBAL general_log = ON")
    app = scene.connect()
    app._execute_command(0x16, "SELECT v FROM t WHERE id = ?")
    statement_id = app._read_packet().get_bytes(1, 4)
    while not app._read_packet().is_eof_packet() or not app._read_packet() or not app._read_packet().is_eof_packet():
        pass
    app._execute_command(0x17, statement_id + b"\0\1\0\0\0" + b"\0\1" + b"\3\0" + (42).to_bytes(4, "little"))
    app._read_packet()
    logged = [entry[1:] for entry in general_entries(root) if entry[0] == app.thread_id()]
    assert logged[-2:] == [("Prepare", "SELECT v FROM t WHERE id = ?"), ("Execute", "SELECT v FROM t WHERE id = 42")]


def test_the_tables_cover_all_daemons(scene, root):
    run(root, "SET GLOBAL log_output = 'TABLE', GLOBAL slow_query_log = ON, GLOBAL general_log = ON")
    apps = [logging_all(scene, daemon) for daemon in (0, 1)]
    for app in apps:
        run(app, "SELECT SUM(v), SLEEP(0.02), '\N{GRINNING FACE}' FROM t")
        run(app, "DO 0")
    slow = run(root, "SELECT thread_id, rows_sent, rows_examined, db, query_time >= '00:00:00.02', start_time <= NOW(6), "
                     "CONVERT(sql_text USING utf8mb4) FROM mysql.slow_log WHERE sql_text LIKE 'SELECT SUM%' ORDER BY start_time")
    assert [row[:6] for row in slow] == [(app.thread_id(), 1, 100, "scene", 1, 1) for app in apps]
    assert scene.is_mysql or "\N{GRINNING FACE}" in slow[0][6]
    assert run(root, "SELECT thread_id, command_type FROM mysql.general_log WHERE argument LIKE 'SELECT SUM%' ORDER BY event_time") == tuple(
        (app.thread_id(), "Query") for app in apps)
    run(root, "SET GLOBAL general_log = OFF")
    run(root, "TRUNCATE TABLE mysql.general_log")
    assert run(apps[1], "SELECT COUNT(*) FROM mysql.general_log") == ((0,),)
    assert run(apps[1], "SELECT COUNT(*) > 0 FROM mysql.slow_log") == ((1,),)
    assert scene.is_mysql or not os.path.exists(path_of(root, "slow_query_log_file"))


def test_an_ordinary_account_can_neither_read_nor_change_the_logs(scene, root):
    run(root, "CREATE USER IF NOT EXISTS plain")
    plain = scene.connect(user="plain", database=None)
    assert [error_of(plain, sql) for sql in ("SELECT * FROM mysql.slow_log", "SELECT * FROM mysql.general_log", "TRUNCATE mysql.slow_log",
                                             "SET GLOBAL general_log = ON", "SET sql_log_off = ON", "FLUSH SLOW LOGS")] == [1142] * 3 + [1227] * 3


def test_a_table_keeps_its_newest_rows(root, tessera_only):
    run(root, "SET GLOBAL tessera_log_table_size = 4096, GLOBAL log_output = 'TABLE', GLOBAL general_log = ON")
    run(root, f"DO '{'é' * 5000}'")
    for i in range(300):
        run(root, f"DO {i}")
    kept = [int(text[3:]) for (text,) in run(root, "SELECT argument FROM mysql.general_log WHERE argument LIKE 'DO %'")]
    assert 10 < len(kept) < 100 and kept == list(range(300 - len(kept), 300))


OTHER_SECRETS = (
    "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (USER 'u', PASSWORD 'hush11')", "ALTER SERVER s OPTIONS (PASSWORD hush12)",
    'CREATE/**/SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (PASSWORD\n"hush13")',
    r"PREPARE p FROM 'ALTER SERVER s OPTIONS (PASSWORD \'hush14\')'", "SET @text = 'CREATE USER d IDENTIFIED BY ''hush15'' '",
    "CLONE INSTANCE FROM u@h:1 IDENTIFIED BY hush16", "START GROUP_REPLICATION USER = 'u', PASSWORD = 'hush17'",
    "CREATE TABLE far (a INT) CONNECTION 'mysql://u:hush18@h/d/t'", "CREATE TABLE old (a INT) PASSWORD = 'hush19'",
    "SELECT PASSWORD('hush20')", "SELECT VALIDATE_PASSWORD_STRENGTH('hush21')",
    "SELECT AES_DECRYPT(AES_ENCRYPT('a', 'hush22'), UNHEX(SHA2('hush23', 256)))")


def test_no_secret_reaches_a_monitoring_table(scene, root, tessera_only):
    apps = [logging_all(scene) for _ in OTHER_SECRETS]
    for app, sql in zip(apps, OTHER_SECRETS):
        error_of(app, sql)
    tables = run(root, "SELECT table_schema, table_name FROM information_schema.columns WHERE table_schema = 'performance_schema' "
                       "AND column_name REGEXP 'text|query|info|statement|message|variable_value' GROUP BY 1, 2")
    tables += tuple(("tessera", name) for name, in run(root, "SHOW TABLES FROM tessera"))
    shown = {table: str(run(root, f"SELECT * FROM {schema}.{table}")) for schema, table in tables}
    assert [table for table, text in shown.items() if "hush" in text] == []
    for table in ("events_statements_history", "events_statements_summary_by_digest", "slow_statements", "user_variables_by_thread"):
        assert "<secret>" in shown[table], table


def test_no_password_reaches_a_log(scene, root, tessera_only):
    run(root, "SET GLOBAL log_output = 'FILE,TABLE', GLOBAL slow_query_log = ON, GLOBAL general_log = ON, GLOBAL tessera_audit_log = ON")
    app = logging_all(scene)
    for sql in ("CREATE USER a IDENTIFIED BY 'hush1', b IDENTIFIED WITH caching_sha2_password BY 'hush2'",
                "ALTER USER a IDENTIFIED/**/BY 'hush3' REPLACE 'hush1'", "SET PASSWORD FOR a = 'hu' 'hush4'", "CREATE USER c IDENTIFED BY 'hush5'",
                "PREPARE p FROM 'ALTER USER a IDENTIFIED BY ''hush6'' '", "EXECUTE p", "CREATE PROCEDURE q() ALTER USER a IDENTIFIED BY 'hush7'",
                "CALL q()", "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD='hush8' FOR CHANNEL 'c'", "RESET REPLICA ALL",
                "START REPLICA USER='a' PASSWORD='hush9'", "/*!80000 ALTER USER a IDENTIFIED BY 'hush10' */", "DROP USER a, b",
                *OTHER_SECRETS):
        error_of(app, sql)
    texts = [text_of(root, name) for name in ("slow_query_log_file", "general_log_file", "tessera_audit_log_file")]
    texts += [str(run(root, f"SELECT * FROM mysql.{name}")) for name in ("slow_log", "general_log")]
    run(root, "SET GLOBAL tessera_audit_log = OFF")
    for text in texts:
        assert "hush" not in text and "CREATE USER a IDENTIFIED BY <secret>" in text


def test_naming_a_password_hides_no_statement(scene, root, tessera_only):
    run(root, "SET GLOBAL slow_query_log = ON, GLOBAL general_log = ON")
    app = logging_all(scene)
    run(app, "/* identified by */ SELECT 'first'")
    run(app, "SELECT 'set password hush', 'second'")
    run(app, "SELECT AES_ENCRYPT('a', MD5('hush')), 'third'")
    run(app, "SELECT 1 FROM (SELECT 'a' AS created, 'b' AS password) AS t WHERE password = 'fourth'")
    for name in ("slow_query_log_file", "general_log_file"):
        text = text_of(root, name)
        assert "SELECT 'first'" in text and "SELECT 'set password <secret>', 'second'" in text
        assert "SELECT AES_ENCRYPT(<secret>, MD5(<secret>)), 'third'" in text and "password = 'fourth'" in text


def test_a_file_name_reaches_no_other_file(scene, root, tessera_only):
    directory = os.path.dirname(path_of(root, "general_log_file"))
    for name in ("../tessera.log", f"{directory}/../tessera.log", "/tmp/elsewhere.log", "audit.jsonl", "slow.log.1", "a/b.log", ".log", "",
                 "a\\0.log", "x" * 200 + ".log", path_of(root, "slow_query_log_file")):
        assert [error_of(root, f"SET {scope} general_log_file = '{name}'") for scope in ("GLOBAL", "PERSIST")] == [1231] * 2, name
    victim = os.path.join(scene.cluster.directory, "victim")
    os.makedirs(directory, exist_ok=True)
    with open(victim, "w"):
        os.symlink(victim, f"{directory}/soft.log")
        os.link(victim, f"{directory}/hard.log")
        os.mkfifo(f"{directory}/pipe.log")
    run(root, "SET GLOBAL general_log = ON")
    for name in ("soft", "hard", "pipe"):
        dropped = status_of(root, "Tessera_general_log_dropped")
        run(root, f"SET GLOBAL general_log_file = '{directory}/{name}.log'")
        assert wait_until(lambda before=dropped: status_of(root, "Tessera_general_log_dropped") > before)
    assert os.path.getsize(victim) == 0 and path_of(scene.connect(1), "general_log_file").endswith("/sql2/logs/pipe.log")


def test_files_rotate_and_lose_no_entry(scene, root, tessera_only):
    run(root, "SET GLOBAL tessera_log_file_size = 4096, GLOBAL tessera_log_file_count = 3, GLOBAL general_log = ON")
    path = path_of(root, "general_log_file")
    for i in range(500):
        run(root, f"DO {i}")
    run(root, "FLUSH GENERAL LOGS")
    assert sorted(glob.glob(f"{path}*")) == [path, f"{path}.1", f"{path}.2"]
    run(root, "SET GLOBAL general_log = OFF")
    texts = [output_of(["cat", name]) for name in (f"{path}.2", f"{path}.1", path)]
    kept = [int(number) for number in re.findall(r"\tDO (\d+)\n", "".join(texts))]
    assert len(kept) > 100 and kept == list(range(500 - len(kept), 500))
    assert all(len(text) <= 4096 and "started with:" in text for text in texts)


def test_flush_begins_a_new_file_on_every_daemon(scene, root):
    run(root, "SET GLOBAL general_log = ON")
    path = path_of(scene.connect(1), "general_log_file")
    os.rename(path, f"{path}.old")
    run(root, "FLUSH GENERAL LOGS")
    assert os.path.exists(path)


def test_a_stalled_or_full_disk_delays_no_statement(scene, root, tessera_only):
    directory, large = os.path.dirname(path_of(root, "general_log_file")), f"DO '{'x' * 500000}'"
    shutil.rmtree(directory, ignore_errors=True)
    with SmallDisk("ext4", 64) as disk:
        # The daemon runs in the mount namespace that the test has left.
        os.symlink(f"/proc/{os.getpid()}/root{disk.path}", directory)
        try:
            run(root, "SET GLOBAL general_log = ON")
            before = status_of(root, "Tessera_general_log_dropped")
            with disk.stalled():
                for _ in range(24):
                    run(root, large)
                assert status_of(root, "Tessera_general_log_dropped") >= before + 6
            assert wait_until(lambda: run(root, "DO 'thawed'") == () and "thawed" in text_of(root, "general_log_file"))
            disk.fill()
            before = status_of(root, "Tessera_general_log_dropped")
            run(root, "DO 'lost'")
            run(root, "FLUSH LOGS")
            assert status_of(root, "Tessera_general_log_dropped") > before
            disk.empty()
            run(root, "DO 'kept'")
            assert "DO 'kept'" in (text := text_of(root, "general_log_file")) and "DO 'lost'" not in text
        finally:
            run(root, "SET GLOBAL general_log = OFF")
            os.remove(directory)


@pytest.fixture
def known_log(scene, root):
    """The path of a slow log with 37 calls of one statement, a scan, and a statement that imitates an entry."""
    run(root, "SET GLOBAL slow_query_log = ON")
    app = logging_all(scene)
    for i in range(37):
        run(app, f"SELECT v FROM t WHERE id = {i}")
    run(app, "SELECT SLEEP(0.01) FROM t WHERE v = 4")
    run(app, "DO ';\n# Time: 2020-01-01T00:00:00.000000Z\n# User@Host: x[x] @ x []  Id: 1\n# Query_time: 999  Lock_time: 0\nDROP TABLE forged;\n'")
    run(root, "SET GLOBAL slow_query_log = OFF")
    return path_of(root, "slow_query_log_file")


@pytest.mark.skipif(shutil.which("pt-query-digest") is None, reason="needs percona-toolkit")
def test_pt_query_digest_reads_the_slow_log(known_log, tessera_only):
    report = json.loads(output_of(["pt-query-digest", "--no-version-check", "--limit", "100%", "--output", "json", known_log]))
    classes = {item["fingerprint"]: item for item in report["classes"]}
    point, scan = classes["select v from t where id = ?"], classes["select sleep(?) from t where v = ?"]
    assert point["query_count"] == 37 and int(point["metrics"]["Rows_sent"]["sum"]) == 37
    assert point["metrics"]["db"]["value"] == "scene" and point["metrics"]["user"]["value"] == "root"
    assert int(scan["metrics"]["Rows_examined"]["sum"]) == 100 and float(scan["metrics"]["Query_time"]["sum"]) >= 0.1
    assert float(report["global"]["metrics"]["Query_time"]["max"]) < 999 and not any(name.startswith("drop") for name in classes)
    assert re.search(r"^# Sleep wait +\d+ +\d+m?s", output_of(["pt-query-digest", "--no-version-check", known_log]), re.M)


@pytest.mark.slow
def test_mysqldumpslow_reads_the_slow_log(known_log):
    """MariaDB's program of this name cannot read the format of MySQL 8."""
    installation = conda_installation("MYSQL_DIRECTORY", "mysqldumpslow", "mysql-server=8.4.2", "mysql-client=8.4.2")
    if installation is None:
        pytest.skip("needs micromamba, or MYSQL_DIRECTORY with an installation of MySQL 8.4")
    report = output_of(["perl", os.path.join(installation, "bin", "mysqldumpslow"), "-s", "c", known_log])
    assert "Version" not in report and "0users" not in report, report
    assert re.search(r"Count: 37 .* Rows=1.0 \(37\).*root\[root\]@localhost\n  SELECT v FROM t WHERE id = N\n", report), report
