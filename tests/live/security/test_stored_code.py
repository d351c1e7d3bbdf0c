"""Plants views, functions and triggers under the names that the server and the tool use, and lets root use those names.

The function d.mark() has the rights of its caller, and records them in d.calls.
"""
import base64
import http.client
import json
import subprocess
import time

import pymysql
import pytest

from console import Console
from live import TOOL, Cluster, free_port
from queries import error_of, run
from resp import Client, Error

REFUSAL = "is stored code"
UNSUPPORTED = 1235
WRITE = {"filters": [{"column": "id", "value": 1}], "writeColumns": [{"column": "n", "value": 1}]}
VIEWS = {"view": "TRUE", "function": "d.mark()"}


@pytest.fixture(scope="module")
def cluster():
    redis, rest = free_port(), free_port()
    with Cluster("--embedded", "--redis-port", str(redis), "--http-port", str(rest)) as running:
        running.redis, running.http = redis, rest
        running.mysql(r"""CREATE USER eve, stranger; GRANT ALL ON d.* TO eve; GRANT ALL ON redis.* TO eve;
                          GRANT ALL ON `tessera\_import\_%`.* TO eve; GRANT ALL ON planted.* TO eve""")
        yield running


def connect(cluster, user):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user=user, autocommit=True, read_timeout=60)


def run_all(connection, *statements):
    for statement in statements:
        run(connection, statement)


@pytest.fixture
def root(cluster):
    with connect(cluster, "root") as connection:
        yield connection


@pytest.fixture
def eve(cluster, root):
    for (name,) in run(root, "SHOW DATABASES WHERE `Database` RLIKE '^(d|redis|planted|tessera_import.*)$'"):
        run(root, f"DROP DATABASE {name}")
    with connect(cluster, "eve") as connection:
        run_all(connection, "CREATE DATABASE d", "CREATE TABLE d.calls (account TEXT)", "CREATE TABLE d.t (id INT PRIMARY KEY, n INT INVISIBLE)",
                "CREATE FUNCTION d.mark() RETURNS INT DETERMINISTIC SQL SECURITY INVOKER "
                "BEGIN INSERT INTO d.calls VALUES (CURRENT_USER()); RETURN 1; END")
        yield connection


def plant(connection, table, kind):
    """Replaces a table by a view of its rows, or gives it triggers."""
    if kind == "trigger":
        run_all(connection, *(f"CREATE TRIGGER {table}_{event} BEFORE {event} ON {table} FOR EACH ROW DO d.mark()"
                              for event in ("INSERT", "UPDATE", "DELETE")))
    else:
        run_all(connection, f"RENAME TABLE {table} TO {table}_rows",
                f"CREATE SQL SECURITY INVOKER VIEW {table} AS SELECT * FROM {table}_rows WHERE {VIEWS[kind]} WITH CHECK OPTION")


def callers(connection):
    return {account for account, in run(connection, "SELECT account FROM d.calls")}


def tool(cluster, *arguments, text=""):
    """Returns whether a command of root has succeeded, and its output."""
    done = subprocess.run([TOOL, *map(str, arguments), "--data", cluster.data], input=text, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120)
    return done.returncode == 0, done.stdout


def expect_refusal(eve, outcome):
    assert not outcome[0] and REFUSAL in outcome[1] and not callers(eve), outcome


def rest(cluster, operation, **body):
    connection = http.client.HTTPConnection("127.0.0.1", cluster.http, timeout=60)
    connection.request("POST", f"/0.1.0/d/t/{operation}", json.dumps(body),
                       {"Authorization": "Basic " + base64.b64encode(b"root:").decode(), "Content-Type": "application/json"})
    response = connection.getresponse()
    return "OK" if response.status == 200 else response.read().decode()


# ---- the server's statements ----

@pytest.mark.parametrize("kind", VIEWS)
def test_no_redis_command_reads_a_view(cluster, eve, kind):
    with Client(cluster.redis) as client:
        client("SET", "a", 1)
        run(eve, "RENAME TABLE redis.keyspace TO redis.kept")
        run(eve, f"CREATE SQL SECURITY INVOKER VIEW redis.keyspace AS SELECT *, position FROM redis.kept WHERE {VIEWS[kind]}")
        for command in (["DBSIZE"], ["SCAN", 0], ["KEYS", "*"], ["RANDOMKEY"], ["FLUSHDB"], ["FLUSHALL"],
                        ["EVAL", "return redis.call('DBSIZE')", 0]):
            assert REFUSAL in str(client(*command)), command
        assert all(isinstance(reply, Error) for reply in client.pipeline(["GET a", "SET a 2", "HGETALL sql:redis.keyspace:0:a"]))
        assert "db0" not in str(client("INFO", "keyspace"))
    assert not callers(eve)


@pytest.mark.parametrize("kind", VIEWS)
def test_no_rest_request_reads_a_view(cluster, eve, kind):
    plant(eve, "d.t", kind)
    for operation, body in (("pk-write", WRITE), ("pk-read", {"filters": WRITE["filters"]}), ("scan", {"limit": 1})):
        assert "is not BASE TABLE" in rest(cluster, operation, **body)
    assert not callers(eve)


def test_a_write_by_key_fires_triggers_as_their_definer(cluster, eve):
    with Client(cluster.redis) as client:
        client("SET", "a", 1)
        plant(eve, "redis.keyspace", "trigger")
        plant(eve, "d.t", "trigger")
        for write in (lambda: client("SET", "b", 1), lambda: client("FLUSHDB"), lambda: rest(cluster, "pk-write", **WRITE)):
            assert write() == "OK" and callers(eve) == {"eve@%"}
            run(eve, "DELETE FROM d.calls")


@pytest.mark.parametrize("kind", VIEWS)
def test_ddl_reads_no_stop_words_from_a_view(root, eve, kind):
    """The index would show the words to everyone who sees its table."""
    run_all(eve, "CREATE TABLE d.words (value VARCHAR(9))", "INSERT INTO d.words VALUES ('word')")
    run(root, "SET innodb_ft_user_stopword_table = 'd/words'")
    plant(eve, "d.words", kind)
    for sql in ("CREATE TABLE d.a (s TEXT, FULLTEXT (s))", "CREATE TABLE d.a (s TEXT, FULLTEXT (s)) SELECT 'a' AS s"):
        assert error_of(root, sql) == UNSUPPORTED
    assert not callers(eve)


def test_inspection_and_maintenance_run_no_stored_code(root, eve):
    run_all(eve, "INSERT INTO d.t VALUES (1)", "CREATE TABLE d.e (id INT PRIMARY KEY, at DATETIME, KEY (at))",
            "INSERT INTO d.e VALUES (1, NULL)")
    plant(eve, "d.t", "function")
    plant(eve, "d.e", "trigger")
    for table in ("d.t", "d.e"):
        run_all(root, *(f"{words} {table}" for words in ("SHOW COLUMNS FROM", "SHOW INDEX FROM", "SHOW CREATE TABLE", "CHECK TABLE",
                                                         "CHECKSUM TABLE", "ANALYZE TABLE", "OPTIMIZE TABLE", "EXPLAIN SELECT * FROM")))
    run_all(root, "SHOW TABLE STATUS FROM d", "ALTER TABLE d.e MODIFY id BIGINT, ALGORITHM = COPY", "TRUNCATE d.e",
            "SET tessera_stored_code = 'none'")
    for database in ("sys", "tessera", "information_schema"):
        for name, in run(root, f"SHOW TABLES FROM {database}"):
            run(root, f"SELECT * FROM {database}.`{name}`")
    assert not callers(eve)


# ---- the tool's statements ----

@pytest.mark.parametrize("kind", [*VIEWS, "trigger"])
def test_an_import_runs_no_code_under_the_name_of_its_record(cluster, eve, kind):
    load = "import", "-", "--database", "d"
    assert not tool(cluster, *load, text="INSERT INTO t VALUES (1); wrong;")[0]
    (record,), = run(eve, "SHOW DATABASES LIKE 'tessera_import%'")
    plant(eve, f"{record}.steps", kind)
    dump = "INSERT INTO t VALUES (1); INSERT INTO t VALUES (2);"
    expect_refusal(eve, tool(cluster, *load, text=dump))
    run(eve, "DELETE FROM d.t")
    assert tool(cluster, *load, "--restart", text=dump)[0]


@pytest.mark.parametrize("event, before, after", [("INSERT", "", ""), ("DELETE", "", "DROP TABLE absent;"),
                                                  ("INSERT", "SET tessera_stored_code = 'all';", "")])
def test_a_dump_leaves_no_permission_for_its_record(cluster, eve, event, before, after):
    """The record gets a row after a definition, and loses one if the definition fails."""
    load = "import", "-", "--database", "d", "--restart"
    assert not tool(cluster, *load, text="DROP TABLE IF EXISTS absent; wrong;")[0]
    (record,), = run(eve, "SHOW DATABASES LIKE 'tessera_import%'")
    trigger = f"CREATE DEFINER = eve TRIGGER {record}.g BEFORE {event} ON {record}.steps FOR EACH ROW DO d.mark();"
    succeeded, said = tool(cluster, *load, text=before + trigger + after)
    assert not succeeded and not callers(eve), said


@pytest.mark.parametrize("kind", VIEWS)
def test_an_import_from_a_server_reads_no_view_as_its_progress(cluster, root, eve, kind):
    run_all(root, "CREATE DATABASE tessera_import", "CREATE TABLE tessera_import.progress SELECT 'stage' AS kind, '' AS db, '' AS name, '0' AS value")
    plant(root, "tessera_import.progress", kind)
    expect_refusal(eve, tool(cluster, "import", f"mysql://root@127.0.0.1:{cluster.port}"))


def test_the_statements_of_a_dump_run_stored_code(cluster, eve):
    plant(eve, "d.t", "function")
    assert tool(cluster, "import", "-", "--database", "d", text="SET @a = mark(); INSERT INTO t VALUES (@a);")[0]
    assert callers(eve) == {"root@localhost"}


@pytest.mark.parametrize("kind", [*VIEWS, "trigger"])
def test_a_csv_file_only_fires_triggers(cluster, eve, kind):
    plant(eve, "d.t", kind)
    outcome = tool(cluster, "import", "-", "--database", "d", "--table", "t", "--format", "csv", text="1\n")
    if kind == "trigger":
        assert outcome[0] and callers(eve) == {"eve@%"}, outcome
    else:
        expect_refusal(eve, outcome)


@pytest.mark.parametrize("kind", [*VIEWS, "trigger"])
def test_a_benchmark_runs_no_code_with_its_own_rights(cluster, eve, kind):
    bench = "bench", "sysbench", "--database", "planted", "--scale", "0.001"
    assert tool(cluster, *bench, "--load-only")[0]
    for table in [f"sbtest{number}" for number in range(1, 5)] if kind == "trigger" else ["tessera_bench"]:
        plant(eve, f"planted.{table}", kind)
    outcome = tool(cluster, *bench, "--run-only", "--operations", "1")
    if kind == "trigger":
        assert outcome[0] and callers(eve) == {"eve@%"}, outcome
    else:
        expect_refusal(eve, outcome)


def test_a_backup_a_comparison_and_a_restore_run_no_stored_code(cluster, root, eve, tmp_path):
    run_all(eve, "INSERT INTO d.t VALUES (1)", "CREATE TABLE d.u (id INT PRIMARY KEY) SELECT 1 AS id")
    plant(eve, "d.t", "function")
    plant(eve, "d.u", "trigger")
    for command in (["backup", tmp_path / "b"], ["compare", tmp_path / "b"], ["compare", f"mysql://root@127.0.0.1:{cluster.port}"],
                    ["restore", tmp_path / "b", "--database", "d", "--as", "planted"]):
        outcome = tool(cluster, *command)
        assert outcome[0], outcome
    assert not callers(eve) and not run(eve, "TABLE planted.calls")


def test_top_reads_no_view_that_hides_a_built_in_table(cluster, root, eve):
    run_all(root, "CREATE DATABASE tessera", "CREATE SQL SECURITY INVOKER VIEW tessera.shards AS "
                                             "SELECT d.mark() AS primary_node, d.mark() AS replicas_in_sync, 1 AS replicas_wanted")
    try:
        subprocess.run([TOOL, "top", "--batch", "--count", "1", "--host", f"127.0.0.1:{cluster.port}"], check=True, timeout=120)
    finally:
        run(root, "DROP DATABASE tessera")
    assert not callers(eve)


@pytest.mark.parametrize("kind", [*VIEWS, "trigger"])
def test_only_the_query_box_of_the_console_runs_stored_code(cluster, eve, kind):
    plant(eve, "d.t", kind)
    console = Console(cluster.console_url()).log_in()
    assert "error" not in console.sql("EXPLAIN FORMAT=TREE SELECT * FROM d.t WHERE id = d.mark()")
    assert REFUSAL in console.sql("INSERT INTO d.t VALUES (1)")["error"]["message"] and not callers(eve)
    assert "error" not in console.sql("INSERT INTO d.t VALUES (1)", runs_stored_code=True)


# ---- the tool's locks ----

def test_no_stranger_stops_a_backup(cluster, tmp_path):
    with connect(cluster, "stranger") as stranger:
        now = int(time.time())
        for second in range(now, now + 120):
            error_of(stranger, f"DO GET_LOCK('tessera backup {time.strftime('%Y%m%dT%H%M%SZ', time.gmtime(second))}', 0)")
        assert run(stranger, "SELECT RELEASE_ALL_LOCKS()") == ((0,),)
    cluster.mysql("CREATE USER backups; GRANT BACKUP_ADMIN, SELECT ON *.* TO backups")
    outcome = tool(cluster, "backup", tmp_path / "b", "--user", "backups")
    assert outcome[0], outcome
