"""Tests AS OF TIMESTAMP, PURGE HISTORY and the window of the history (H1, H3)."""
import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run

OUTSIDE, NO_TABLE, DENIED, UNSUPPORTED, READ_ONLY, NOT_UPDATABLE, ENDED = 1210, 1146, 1142, 1235, 1792, 1288, 1412
VIEW_INVALID = 1356
SHAPES = {
    "plain": "(id INT PRIMARY KEY, a INT, b TEXT, c INT, KEY (a), UNIQUE (c))",
    "keyless": "(id INT, a INT, b TEXT, c INT, KEY (a))",
    "parts": "(id INT PRIMARY KEY, a INT, b TEXT, c INT, KEY (a)) PARTITION BY HASH (id) PARTITIONS 3",
    "copied": "(id INT PRIMARY KEY, a INT, b TEXT, c INT, KEY (a)) COMMENT 'NDB_TABLE=FULLY_REPLICATED=1'",
    "long_rows": "(id INT PRIMARY KEY, a INT, b LONGTEXT, c INT, v INT AS (a + 1), KEY (v), KEY (a DESC, c))"}
FATES = {
    "changed": ("UPDATE {0} SET a = a + 1, b = 'new' WHERE id % 3 = 0", "DELETE FROM {0} WHERE id % 3 = 1",
                "INSERT INTO {0} (id, a, b, c) VALUES (5000, 3, 'late', 5000)"),
    "altered": ("ALTER TABLE {0} DROP COLUMN b", "ALTER TABLE {0} ADD COLUMN z INT DEFAULT 4 FIRST, ADD INDEX (z)",
                "DELETE FROM {0} WHERE id > 9"),
    "rebuilt": ("ALTER TABLE {0} MODIFY c VARCHAR(20)", "DELETE FROM {0} WHERE id > 9"),
    "truncated": ("TRUNCATE {0}",),
    "renamed": ("RENAME TABLE {0} TO {0}_new", "DELETE FROM {0}_new"),
    "dropped": ("DROP TABLE {0}",)}
QUERIES = (
    "SELECT COUNT(*) FROM {0}", "SELECT id, a, MD5(b), c FROM {0} ORDER BY id", "SELECT a, LENGTH(b) FROM {0} WHERE id = 100",
    "SELECT id FROM {0} WHERE a = 3 ORDER BY id", "SELECT id FROM {0} WHERE c IN (4, 7, 5000) ORDER BY id",
    "SELECT MIN(a), MAX(id), SUM(c) FROM {0}", "SELECT a, COUNT(*) FROM {0} GROUP BY a ORDER BY a",
    "SELECT DISTINCT a FROM {0} ORDER BY a DESC LIMIT 3", "SELECT id FROM {0} WHERE b LIKE 'x%' ORDER BY id DESC LIMIT 5",
    "SELECT COUNT(*), SUM(y.a) FROM {0} x JOIN {0} y ON y.id = x.c + 1",
    "SELECT x.id, y.a FROM {0} x JOIN {0} y USING (id) WHERE x.id = 7",
    "SELECT COUNT(*) FROM {0} x WHERE EXISTS (SELECT 1 FROM {0} y WHERE y.a = x.id)")


def session(cluster, *statements, daemon=0, user="root"):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.sql_ports()[daemon], user=user, autocommit=True, read_timeout=120)
    for statement in statements:
        run(connection, statement)
    return connection


def moment(connection):
    """Returns a moment whose restore point has every commit so far."""
    run(connection, "INSERT INTO d.marks VALUES (NULL)")
    mark = connection.insert_id()

    def has_mark():
        run(connection, "SET @now = NOW(6)")
        query = f"SELECT id FROM d.marks AS OF TIMESTAMP @now WHERE id = {mark}"
        return error_of(connection, query) is None and run(connection, query)
    assert wait_until(has_mark)
    return f"AS OF TIMESTAMP '{run(connection, 'SELECT @now')[0][0]}'"


def message_of(connection, statement, number):
    with pytest.raises(pymysql.MySQLError) as raised:
        run(connection, statement)
    assert raised.value.args[0] == number
    return raised.value.args[1]


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4", "--sql", "2", "--memory", "768M") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.marks (id SERIAL); CREATE TABLE d.n (i INT PRIMARY KEY) "
                      "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT i FROM n")
        yield cluster


def test_every_query_gives_its_old_answer_whatever_became_of_the_table(cluster):
    admin, answers = session(cluster, "USE d"), {}
    for shape, definition in SHAPES.items():
        length = "IF(i % 100, 3, 700000)" if shape == "long_rows" else 3
        for fate in FATES:
            run(admin, f"CREATE TABLE {shape}_{fate} {definition}")
            run(admin, f"INSERT INTO {shape}_{fate} (id, a, b, c) SELECT i, i % 7, REPEAT('x', {length}), i FROM n")
        answers[shape] = [run(admin, query.format(f"{shape}_changed")) for query in QUERIES]
    then = moment(admin)
    for shape in SHAPES:
        for fate, statements in FATES.items():
            for statement in statements:
                run(admin, statement.format(f"{shape}_{fate}"))

    def check(reader, clause):
        for shape in SHAPES:
            for fate in FATES:
                for query, answer in zip(QUERIES, answers[shape]):
                    text = query.format(f"{shape}_{fate} {clause}")
                    assert run(reader, text) == answer, text
    check(session(cluster, "USE d", daemon=1), then)
    cluster.kill()
    cluster.up()
    check(session(cluster, "USE d", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", f"START TRANSACTION READ ONLY {then}"), "")


def test_the_past_feeds_writes_of_the_present(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)", "INSERT INTO t SELECT i, i, -i FROM n")
    rows, then = run(admin, "TABLE t"), moment(admin)
    run(admin, "DELETE FROM t WHERE id > 10")
    run(admin, "BEGIN")
    run(admin, "UPDATE t SET a = 0")
    run(admin, f"INSERT INTO t SELECT * FROM t {then} WHERE id NOT IN (SELECT id FROM t)")
    run(admin, f"UPDATE t SET a = (SELECT old.a FROM t AS old {then} WHERE old.id = t.id)")
    run(admin, "COMMIT")
    assert run(admin, "TABLE t") == rows
    run(admin, "ALTER TABLE t DROP COLUMN b")
    run(admin, "ALTER TABLE t ADD COLUMN b INT")
    run(admin, f"UPDATE t JOIN t {then} AS old USING (id) SET t.b = old.b")
    assert run(admin, "TABLE t") == rows
    run(admin, "DROP TABLE t")
    run(admin, f"CREATE TABLE saved SELECT * FROM t {then}")
    assert run(admin, "SELECT * FROM saved ORDER BY id") == rows
    assert error_of(admin, f"UPDATE t {then} SET a = 1") == NOT_UPDATABLE
    assert error_of(admin, f"SELECT * FROM t {then} FOR UPDATE") == NOT_UPDATABLE


def test_views_programs_and_prepared_statements(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE u (id INT PRIMARY KEY)", "INSERT INTO u VALUES (1), (2), (3)",
                    "CREATE VIEW v AS SELECT id * 2 AS twice FROM u",
                    "CREATE FUNCTION size() RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM u)",
                    "CREATE PROCEDURE size_at(x DATETIME(6)) SELECT COUNT(*) FROM u AS OF TIMESTAMP x")
    first = moment(admin)
    run(admin, "DELETE FROM u WHERE id = 1")
    run(admin, "ALTER VIEW v AS SELECT id * 3 AS thrice FROM u")
    second = moment(admin)
    run(admin, "DELETE FROM u")
    assert run(admin, f"SELECT SUM(twice), SUM(thrice) FROM v {first} a, v {second} b WHERE twice = 2") == ((4, 15),)
    assert [(level, text[:30]) for level, _, text in run(admin, "SHOW WARNINGS")] == [("Note", "Reading the restore point of '")] * 2
    run(admin, "PREPARE s FROM 'SELECT COUNT(*) FROM u AS OF TIMESTAMP ? WHERE id > ?'")
    for clause, count in (first, 3), (second, 2), (first, 3):
        text = clause.removeprefix("AS OF TIMESTAMP ")
        run(admin, f"SET @x = {text}, @zero = 0")
        assert run(admin, "EXECUTE s USING @x, @zero") == run(admin, f"CALL size_at({text})") == ((count,),)
        assert run(admin, "SELECT COUNT(*) FROM u AS OF TIMESTAMP @x") == ((count,),)
    assert run(admin, "SELECT size(), COUNT(*) FROM u") == ((0, 0),)
    run(admin, f"START TRANSACTION READ ONLY {first}")
    assert run(admin, "SELECT size(), COUNT(*) FROM u") == ((3, 3),)
    assert run(admin, f"SELECT COUNT(*) FROM u {second}") == ((2,),)
    assert error_of(admin, "DELETE FROM u") == READ_ONLY
    run(admin, "COMMIT")
    assert run(admin, "SELECT size(), COUNT(*) FROM u") == ((0, 0),)
    assert error_of(admin, f"CREATE VIEW w AS SELECT * FROM u {first}") == UNSUPPORTED
    run(admin, "SET time_zone = '+05:00'")
    assert run(admin, f"SELECT COUNT(*) FROM u AS OF TIMESTAMP CONVERT_TZ({first.removeprefix('AS OF TIMESTAMP ')}, 'SYSTEM', '+05:00')") == ((3,),)


def test_a_view_does_not_mix_the_past_with_a_function_of_the_present(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE counted SELECT 1 AS id",
                    "CREATE FUNCTION how_many() RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM counted)",
                    "CREATE VIEW amount AS SELECT how_many()")
    then = moment(admin)
    run(admin, "DELETE FROM counted")
    assert error_of(admin, f"SELECT * FROM amount {then}") == UNSUPPORTED
    assert run(admin, f"SELECT how_many(), id FROM amount, counted {then}") == ((0, 1),)
    run(admin, f"START TRANSACTION READ ONLY {then}")
    assert run(admin, "SELECT * FROM amount") == ((1,),)
    run(admin, "COMMIT")


def test_a_procedure_visits_any_number_of_moments(cluster):
    admin = session(cluster, "USE d", "CREATE PROCEDURE visit(x DATETIME(6), n INT) WHILE n > 0 DO "
                    "START TRANSACTION READ ONLY AS OF TIMESTAMP x + INTERVAL n MICROSECOND; COMMIT; SET n = n - 1; END WHILE")
    run(admin, f"CALL visit({moment(admin).removeprefix('AS OF TIMESTAMP ')}, 20)")


def test_rows_expire_as_they_did_at_the_moment(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE brief (id INT PRIMARY KEY, x INT, ends TIMESTAMP(6) NULL) COMMENT 'NDB_TABLE=TTL=0@ends'",
                    "INSERT INTO brief VALUES (1, 0, NOW(6) - INTERVAL 1 HOUR), (2, 0, NOW(6) + INTERVAL 1 HOUR)")
    then = moment(admin)
    assert run(admin, f"SELECT id FROM brief {then}") == ((2,),)
    run(admin, "UPDATE brief SET ends = NOW(6) - INTERVAL 1 HOUR")
    run(admin, "ALTER TABLE brief DROP COLUMN x")
    assert run(admin, f"SELECT id FROM brief {then}") == ((2,),) and run(admin, "TABLE brief") == ()


def test_the_past_needs_select_and_drop(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE secret (id INT PRIMARY KEY)", "INSERT INTO secret VALUES (1)",
                    "CREATE VIEW shown AS SELECT * FROM secret", "CREATE USER reader",
                    "CREATE FUNCTION peek() RETURNS INT READS SQL DATA RETURN (SELECT MAX(id) FROM secret)",
                    "GRANT SELECT, EXECUTE ON d.* TO reader", "GRANT DROP ON d.shown TO reader")
    then = moment(admin)
    run(admin, "DELETE FROM secret")
    reader = session(cluster, "USE d", user="reader")
    for query in f"SELECT * FROM secret {then}", f"SELECT * FROM shown {then}", f"SELECT * FROM nothing {then}":
        assert error_of(reader, query) == DENIED
    run(reader, f"START TRANSACTION READ ONLY {then}")
    for query in "TABLE secret", "TABLE shown", "SELECT peek()":
        assert error_of(reader, query) in (DENIED, 1356)
    run(reader, "COMMIT")
    run(admin, "GRANT DROP ON d.secret TO reader")
    assert run(reader, f"SELECT * FROM shown {then}") == ((1,),)
    run(admin, "CREATE DATABASE vault")
    run(admin, "RENAME TABLE secret TO vault.secret")
    assert error_of(reader, f"SELECT * FROM secret {then}") == DENIED


def test_a_moment_outside_the_history_is_refused(cluster):
    admin, other = session(cluster, "USE d"), session(cluster, "USE d", daemon=1)
    then = moment(admin)
    oldest = message_of(admin, "SELECT * FROM n AS OF TIMESTAMP '2001-02-03'", OUTSIDE).partition("Its oldest moment is ")[2]
    assert error_of(admin, f"SELECT * FROM n AS OF TIMESTAMP {oldest}") in (None, NO_TABLE)
    for bad, number in ("NOW() + INTERVAL 1 HOUR", OUTSIDE), ("'yesterday'", 1292), ("NULL", OUTSIDE):
        assert error_of(admin, f"SELECT * FROM n AS OF TIMESTAMP {bad}") == number
    run(other, f"START TRANSACTION READ ONLY {then}")
    later = moment(admin)
    run(admin, f"PURGE HISTORY BEFORE {later.removeprefix('AS OF TIMESTAMP ')}")
    assert error_of(admin, f"SELECT * FROM n {then}") == OUTSIDE
    assert wait_until(lambda: error_of(other, "SELECT COUNT(*) FROM n") == ENDED)
    assert error_of(admin, "SET GLOBAL tessera_history_seconds = -1") == 1231
    run(admin, "SET GLOBAL tessera_history_seconds = 0")
    assert run(other, "SELECT @@tessera_history_seconds") == ((0,),)
    assert "tessera_history_seconds is 0" in message_of(admin, "SELECT * FROM n AS OF TIMESTAMP NOW()", OUTSIDE)
    run(admin, "RESET PERSIST")
    assert run(other, "SELECT @@tessera_history_seconds") == ((86400,),)
    assert run(admin, f"SELECT COUNT(*) FROM n {moment(admin)}") == ((300,),)


def test_an_undo_and_a_clone_say_that_a_move_has_ended_the_history():
    with Cluster("--storage", "2", "--memory", "768M") as cluster:
        admin = session(cluster, "CREATE DATABASE d", "USE d", "CREATE TABLE t (id INT PRIMARY KEY)", "INSERT INTO t VALUES (1), (2)",
                        "DELETE FROM t")
        (undo, time), = run(admin, "SELECT `undo`, time FROM tessera.recent_changes WHERE row_count = 2")
        cluster.tool("scale", "--storage", "4")
        for statement in undo, f"CREATE TABLE u CLONE t AS OF TIMESTAMP '{time}'":
            assert "have been moved" in message_of(admin, statement, ENDED)


def test_a_new_tenant_does_not_inherit_the_past_of_a_name(cluster):
    admin = session(cluster, "CREATE USER first, second", "GRANT ALL ON app.* TO first", "CREATE DATABASE app",
                    "CREATE TABLE app.s SELECT 'secret' AS x")
    then = moment(admin)
    for statement in "DROP DATABASE app", "GRANT ALL ON app.* TO second":
        run(admin, statement)
    tenant = session(cluster, user="second")
    assert error_of(tenant, "FLASHBACK DATABASE app") == DENIED
    run(tenant, "CREATE DATABASE app")
    for statement in f"SELECT * FROM app.s {then}", "FLASHBACK TABLE app.s", f"CREATE TABLE app.c CLONE app.s {then}":
        assert error_of(tenant, statement) == DENIED
    assert run(session(cluster, user="first"), f"SELECT * FROM app.s {then}") == (("secret",),)


def test_a_new_tenant_sees_no_view_change_or_role_of_the_old_one(cluster):
    admin = session(cluster, "CREATE USER former, heir, member", "CREATE ROLE owners", "GRANT ALL ON lot.* TO owners, former",
                    "CREATE DATABASE lot", "CREATE TABLE lot.s SELECT i FROM d.n", "CREATE VIEW lot.v AS SELECT 'secret'",
                    "GRANT owners TO member", "SET DEFAULT ROLE ALL TO member")
    then = moment(admin)
    run(admin, "DELETE FROM lot.s")
    changes = "SELECT statement FROM tessera.recent_changes WHERE tables LIKE 'lot.%'"
    assert ("DELETE FROM `lot` . `s`",) in run(session(cluster, user="former"), changes)
    for statement in "DROP DATABASE lot", "GRANT owners TO heir", "SET DEFAULT ROLE ALL TO heir":
        run(admin, statement)
    heir = session(cluster, user="heir")
    assert run(heir, changes) == (("DROP SCHEMA `lot`",),)
    run(admin, "CREATE DATABASE lot")
    assert error_of(heir, f"SELECT * FROM lot.s {then}") == DENIED and error_of(heir, f"SELECT * FROM lot.v {then}") == NO_TABLE
    assert run(heir, changes) == ()
    run(admin, "CREATE TABLE lot.brief SELECT 1")
    run(admin, "DROP TABLE lot.brief")
    assert ("DROP TABLE `lot` . `brief`",) in run(heir, changes)
    for user in "former", "member":
        assert run(session(cluster, user=user), f"SELECT * FROM lot.v {then}, lot.s {then} WHERE i = 7") == (("secret", 7),)


def test_a_dropped_view_lends_no_rights(cluster):
    admin = session(cluster, "CREATE DATABASE desk", "CREATE USER clerk", "GRANT ALL ON desk.* TO clerk",
                    "CREATE FUNCTION d.pin() RETURNS INT DETERMINISTIC NO SQL RETURN 1234",
                    "CREATE VIEW desk.accounts AS SELECT user FROM mysql.user", "CREATE VIEW desk.pin AS SELECT d.pin()")
    then = moment(admin)
    run(admin, "DROP VIEW desk.accounts, desk.pin")
    clerk = session(cluster, user="clerk")
    assert error_of(clerk, f"SELECT * FROM desk.pin {then}") == VIEW_INVALID
    run(clerk, f"START TRANSACTION READ ONLY {then}")
    assert error_of(clerk, "SELECT * FROM desk.accounts") == error_of(clerk, "SELECT * FROM desk.pin") == VIEW_INVALID
    assert run(admin, f"SELECT * FROM desk.pin {then}") == ((1234,),)


def test_a_batch_job_pushes_no_mistake_off_the_list(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE job SELECT i, 0 AS v FROM n", "CREATE TABLE hit SELECT i FROM n WHERE i < 9",
                    "DELETE FROM hit")
    for _ in range(300):
        run(admin, "UPDATE job SET v = v + 1")
    (undo,), = run(admin, "SELECT `undo` FROM tessera.recent_changes WHERE statement = 'DELETE FROM `hit`'")
    run(admin, undo)
    assert run(admin, "SELECT COUNT(*) FROM hit") == ((8,),)


def test_an_undo_names_the_row_that_has_lost_its_parent(cluster):
    admin = session(cluster, "USE d", "CREATE TABLE parent (i INT PRIMARY KEY) SELECT i FROM n",
                    "CREATE TABLE child (i INT PRIMARY KEY, FOREIGN KEY (i) REFERENCES parent (i)) SELECT i FROM n",
                    "DELETE FROM child", "DELETE FROM parent WHERE i = 77")
    (undo,), = run(admin, "SELECT `undo` FROM tessera.recent_changes WHERE statement = 'DELETE FROM `child`'")
    assert "d.child (77)" in message_of(admin, undo, 1452)
    assert run(admin, "TABLE child") == ()


def test_a_database_that_returns_under_another_name_or_as_a_clone_runs_no_event(cluster):
    admin = session(cluster, "CREATE DATABASE ev", "CREATE EVENT ev.e ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO SET @x = 1",
                    "DROP DATABASE ev", "FLASHBACK DATABASE ev TO ev_old")
    assert run(admin, "SELECT status FROM information_schema.events WHERE event_schema = 'ev_old'") == (("DISABLED",),)
    run(admin, "SET @then = (SELECT MAX(time) FROM tessera.recent_changes WHERE tables = 'ev.*' AND statement LIKE 'DROP%')")
    run(admin, "CREATE DATABASE ev CLONE ev AS OF TIMESTAMP @then")
    assert run(admin, "SELECT status FROM information_schema.events WHERE event_schema = 'ev'") == (("DISABLED",),)


def test_buckets_move_while_the_history_keeps_a_long_dropped_column():
    with Cluster("--storage", "4", "--shards", "4") as cluster:
        admin = session(cluster, "CREATE DATABASE d", "USE d", "CREATE TABLE t (id INT PRIMARY KEY, b LONGTEXT)",
                        *(f"INSERT INTO t VALUES ({i * 1000}, REPEAT('x', 700000))" for i in range(16)), "ALTER TABLE t DROP COLUMN b")
        cluster.tool("scale", "--storage", "2", timeout=60)
        assert run(admin, "SELECT COUNT(*) FROM t") == ((16,),)
