"""Tests values that a shard stores apart from their rows (L13): the bytes that they cost, and that no statement can tell."""
import base64
import os
import random

import pymysql
import pytest

from live import Cluster, wait_until
from queries import error_of, run
from small_disk import stores_of

TABLE_BYTES = 4000000  # of each of two columns


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True)


def store_of(cluster):
    (store,) = stores_of(cluster).values()
    return store["detail"]["store"]


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "1", "--memory", "128M", forces_spills=True) as cluster:
        cluster.mysql("CREATE DATABASE d")
        yield cluster


@pytest.fixture
def ann(cluster):
    with connect(cluster) as connection:
        run(connection, "DROP TABLE IF EXISTS t")
        yield connection


@pytest.mark.parametrize("kind, size", [("MEDIUMBLOB", 400000), ("MEDIUMTEXT", 100000), ("JSON", 20000)])
def test_a_statement_pays_only_for_the_values_that_it_uses(cluster, ann, kind, size):
    def cost_of(sql):
        cluster.wait_until_quiescent()
        before = store_of(cluster)
        run(ann, sql)
        after = store_of(cluster)
        return [after[name] - before[name] for name in ("block_read_bytes", "redo_appended_lsn")]

    count, evictions = TABLE_BYTES // size, store_of(cluster)["row_cache"]["evictions"]
    run(ann, f"CREATE TABLE t (id INT PRIMARY KEY, views INT, u INT UNIQUE, a {kind}, b {kind})")
    run(ann, f"""SET @v = '"{base64.b64encode(os.urandom(size * 3 // 4)).decode()}"'""")
    run(ann, "INSERT INTO t VALUES " + ",".join(f"({i}, 0, {i}, @v, @v)" for i in range(count)))
    assert wait_until(lambda: store_of(cluster)["row_cache"]["evictions"] >= evictions + 4 * count)
    cost_of("ANALYZE TABLE t")  # The planner samples the files once, which reads a few parts.
    for sql in ("SELECT id, views FROM t", "SELECT COUNT(*) FROM t WHERE a IS NOT NULL", "UPDATE t SET views = views + 1",
                "SELECT SUM(x.views + y.views) FROM t x JOIN t y USING (id)"):
        assert max(cost_of(sql)) < TABLE_BYTES / 4, sql
    assert TABLE_BYTES / 4 < cost_of("SELECT SUM(CRC32(a)) FROM t")[0] < TABLE_BYTES * 1.5
    assert cost_of("UPDATE t SET u = -u")[1] < TABLE_BYTES / 10  # The SQL daemon sends these rows whole.
    assert TABLE_BYTES < cost_of("UPDATE t SET a = UPPER(@v)")[1] < TABLE_BYTES * 1.2
    assert run(ann, "SELECT SUM(views), SUM(MD5(a) = MD5(UPPER(@v)) AND MD5(b) = MD5(@v)) FROM t")[0] == (count, count)


def moved_bytes(cluster):
    (store,) = stores_of(cluster).values()
    return store["detail"]["sent_bytes"] + store["detail"]["store"]["block_read_bytes"]


SUMMARIES = ("b IS NULL", "JSON_ARRAY(b IS NOT NULL)", "LENGTH(b)", "LEFT(b, 100)", "SUBSTRING(b, 7, 20)", "b LIKE 'ab%'", "b NOT LIKE 'a_'")
READERS = ("SELECT id, {e} FROM t", "SELECT {e} FROM t WHERE id = 1", "SELECT id FROM t WHERE ({e}) <=> 1", "SELECT MAX({e}) FROM t",
           "SELECT {e} FROM t ORDER BY n DESC LIMIT 2", "SELECT DISTINCT {e} FROM t", "SELECT {e} FROM t FOR SHARE",
           "SELECT {e} FROM (SELECT 1 AS i UNION SELECT 99) x LEFT JOIN t ON id = i ORDER BY i", "SELECT id FROM t WHERE CRC32({e}) % 2")


@pytest.mark.parametrize("kind, size", [("LONGBLOB", 600000), ("LONGTEXT", 600000), ("LONGBLOB", 3000000)])
def test_a_summary_of_a_value_reads_and_sends_only_its_parts(cluster, ann, kind, size):
    def cost_of(*statements):
        before = moved_bytes(cluster)
        for sql in statements:
            run(ann, sql)
        return moved_bytes(cluster) - before

    run(ann, f"CREATE TABLE t (id INT PRIMARY KEY, n INT, b {kind})")
    run(ann, f"SET @v = '{base64.b64encode(os.urandom(size * 3 // 4)).decode()}'")
    run(ann, "INSERT INTO t VALUES (1, 1, @v), (2, 2, @v), (3, 3, NULL)")
    run(ann, "ANALYZE TABLE t")
    cluster.wait_until_quiescent()
    for reader in READERS:
        assert cost_of(*(reader.format(e=summary) for summary in SUMMARIES)) < size / 2, reader
    if size > 2 << 20:  # The shard reads a shorter value as a whole.
        assert cost_of("SELECT LEFT(b, 20000) FROM t WHERE id = 1") < size * 0.7
        assert cost_of("SELECT SUBSTRING(b, 300000, 9), RIGHT(b, 9) FROM t WHERE id = 2") < size * 0.7


PARTS = ("j->>'$.b.name'", "JSON_LENGTH(j)", "JSON_VALUE(j, '$.b.tags[last]')", "JSON_CONTAINS(j, '7', '$.b.tags')", "JSON_KEYS(j, '$.b')",
         "JSON_TYPE(JSON_EXTRACT(j, '$.b'))", "CONCAT(j->'$.b.name', j->'$.c', j->'$.b.tags')")


@pytest.mark.parametrize("size", [4000, 600000])
def test_the_shards_send_only_the_parts_of_a_document(cluster, ann, size):
    def sent_bytes():
        (store,) = stores_of(cluster).values()
        return store["detail"]["sent_bytes"]

    count = max(2, 600000 // size)
    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, n INT, j JSON)")
    document = f"JSON_OBJECT('a', REPEAT('x', {size}), 'b', JSON_OBJECT('name', 'n', 'tags', JSON_ARRAY(7, 8)))"
    run(ann, "INSERT INTO t VALUES " + ", ".join(f"({number}, {number}, {document})" for number in range(count)))
    cluster.wait_until_quiescent()
    for reader in READERS:
        before = sent_bytes()
        for part in PARTS:
            run(ann, reader.format(e=part))
        assert sent_bytes() - before < size * count / 2, reader


def test_a_cached_plan_leaves_wild_and_malformed_paths_to_the_sql_daemon(ann):
    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, j JSON)")
    run(ann, """INSERT INTO t VALUES (1, '{"a": [1, "x"]}'), (2, NULL)""")
    run(ann, "PREPARE s FROM 'SELECT JSON_EXTRACT(j, ?) FROM t WHERE id = ?'")
    for path, row, expected in (("'$.a[0]'", 1, "1"), ("'$.*[0]'", 1, "[1]"), ("'$.'", 2, None), ("NULL", 1, None), ("'$.a[1]'", 1, '"x"')):
        run(ann, f"SET @path = {path}, @id = {row}")
        assert run(ann, "EXECUTE s USING @path, @id")[0] == (expected,)
        assert run(ann, f"SELECT JSON_EXTRACT(j, {path}) FROM t WHERE id = {row}")[0] == (expected,)
    run(ann, "SELECT j->'$.a[1]' + 1 FROM t")
    assert "from column json_extract" in run(ann, "SHOW WARNINGS")[0][2]


@pytest.mark.parametrize("kind", ["LONGBLOB", "LONGTEXT", "LONGTEXT CHARSET latin1", "LONGTEXT CHARSET utf16"])
def test_the_shards_compute_the_same_summaries_as_the_sql_daemon(ann, kind):
    def both_ways(sql):
        answers = []
        for switch in ("off", "on"):
            run(ann, f"SET optimizer_switch = 'engine_condition_pushdown={switch}'")
            answers.append(sorted(run(ann, sql), key=repr))
        assert answers[0] == answers[1], sql

    rng = random.Random(kind)
    run(ann, f"CREATE TABLE t (id INT PRIMARY KEY, n INT, b {kind}, c {kind})")
    letters = "abé€" if "latin1" in kind else "abé€😀"
    for number, size in enumerate((0, 300, 9000, 200000, 700000)):
        run(ann, f"INSERT INTO t VALUES ({number}, {size}, 'ab{''.join(rng.choices(letters, k=size))}', b)")
    run(ann, "INSERT INTO t VALUES (5, 1, NULL, NULL), (6, 2, REPEAT('ab', 9000), '')")
    for sql in (reader.format(e=summary) for reader in READERS for summary in SUMMARIES):
        both_ways(sql)
    for n in (0, 254, 255, 256, 12288, 12289, 131263, 131264, 1 << 40):
        parts = (f"LEFT(b, {n})", f"RIGHT(b, {n})", f"SUBSTRING(b, {n}, 300)", f"SUBSTRING(b, {-n}, 3)", f"SUBSTRING(b, {n})")
        for part in parts:
            both_ways(f"SELECT id, MD5({part}), LENGTH(b), MD5(c) FROM t" if n % 2 else f"SELECT id, MD5({part}), LENGTH(c) FROM t")
        both_ways(f"SELECT id, CHAR_LENGTH(b) FROM t WHERE {parts[2]} > 'b' AND b LIKE '{'_' * min(n, 256)}%'")
    both_ways("SELECT id, MD5(LEFT(b, n)) FROM t WHERE LEFT(b, n) <> SUBSTRING(c, 2, n)")
    run(ann, "UPDATE t SET n = LENGTH(b) + LENGTH(LEFT(c, 300))")
    assert run(ann, "SELECT SUM(n * 8 = BIT_LENGTH(b) + BIT_LENGTH(LEFT(c, 300))), SUM(b = c) FROM t")[0] == (6, 5)


def test_dirty_and_semi_consistent_reads_see_the_values(cluster, ann):
    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, n INT, b TEXT)")
    run(ann, "INSERT INTO t VALUES (1, 0, CONCAT(SPACE(20000), 'a')), (2, 0, CONCAT(SPACE(20000), 'b'))")
    run(ann, "BEGIN")
    run(ann, "UPDATE t SET b = CONCAT(b, 'c') WHERE id = 1")
    with connect(cluster) as bob:
        run(bob, "SET innodb_lock_wait_timeout = 1, transaction_isolation = 'READ-UNCOMMITTED'")
        assert list(run(bob, "SELECT TRIM(b) FROM t")) == [("ac",), ("b",)]
        assert bob.query("UPDATE t SET n = 1 WHERE b LIKE '%b'") == 1
        assert bob.query("UPDATE t SET n = 2 WHERE REVERSE(b) REGEXP '^b'") == 1
        upsert = "INSERT INTO t VALUES (2, 2, CONCAT(SPACE(20000), '%s')) ON DUPLICATE KEY UPDATE n = VALUES(n), b = VALUES(b)"
        assert [bob.query(upsert % end) for end in "bdd"] == [0, 2, 0]


@pytest.mark.parametrize("length", [255, 256, 768])
def test_a_later_index_has_its_whole_prefix(ann, length):
    def text(number):
        return f"CONCAT(REPEAT('é', {length - 1}), {number}, REPEAT('x', 9000))"

    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, gone TEXT, b TEXT)")
    run(ann, f"INSERT INTO t VALUES (1, SPACE(9000), {text(1)}), (2, '', {text(2)})")
    run(ann, "ALTER TABLE t DROP gone, ALGORITHM=INSTANT")
    run(ann, f"ALTER TABLE t ADD KEY k (b({length})), ALGORITHM=INPLACE, LOCK=NONE")
    run(ann, f"INSERT INTO t VALUES (3, {text(3)})")
    for number in (1, 2, 3):
        assert list(run(ann, f"SELECT id FROM t FORCE INDEX (k) WHERE b = {text(number)}")) == [(number,)]
    run(ann, f"ALTER TABLE t ADD UNIQUE (b({length}))")
    assert error_of(ann, f"INSERT INTO t VALUES (4, {text(1)})") == 1062
    assert run(ann, "CHECK TABLE t")[0][3] == "OK"


@pytest.mark.parametrize("kind", ["TEXT CHARSET gbk", "VARCHAR(4000) CHARSET ucs2"])
@pytest.mark.parametrize("is_later", [False, True])
def test_an_index_has_its_whole_prefix_of_text_that_is_held_as_utf8(ann, kind, is_later):
    def text(number):
        return f"'{'中' * 1535}{number}{'中' * 2000}'"

    run(ann, f"CREATE TABLE t (id INT PRIMARY KEY, b {kind})")
    steps = [f"INSERT INTO t VALUES (1, {text(1)}), (2, {text(2)})", "ALTER TABLE t ADD KEY k (b(1536))"]
    for sql in steps if is_later else reversed(steps):
        run(ann, sql)
    for number in (1, 2):
        assert list(run(ann, f"SELECT id FROM t FORCE INDEX (k) WHERE b = {text(number)}")) == [(number,)]


def test_a_value_that_equals_the_default_of_an_added_column_is_unchanged(ann):
    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, u INT UNIQUE)")
    run(ann, f"ALTER TABLE t ADD b VARCHAR(9000) DEFAULT '{'x' * 9000}', ADD n INT")
    run(ann, "INSERT INTO t (id, u, n) VALUES (1, 1, 1)")
    assert [ann.query(f"UPDATE t SET {change}") for change in ("n = NULL", "u = 1", "b = b")] == [1, 0, 0]


def test_a_locking_scan_passes_the_rows_that_its_transaction_is_undoing():
    columns = [f"b{i}" for i in range(12)]
    rows = ",".join(f"({i}{', SPACE(8200)' * len(columns)})" for i in range(200))
    with Cluster("--storage", "1", "--replicas", "1", "--shards", "2", "--memory", "2G") as cluster:
        cluster.mysql(f"CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, {' TEXT, '.join(columns)} TEXT)")
        with connect(cluster) as ann:
            scan = "SELECT id FROM t WHERE b11 LIKE 'x%' ORDER BY id DESC LIMIT 1 FOR UPDATE"
            run(ann, f"CREATE PROCEDURE p() BEGIN ROLLBACK TO s; {scan}; END")
            for sql in ("BEGIN", "INSERT INTO t (id) VALUES (-1), (-2), (-3), (-4), (-5), (-6)", "SAVEPOINT s", f"INSERT INTO t VALUES {rows}"):
                run(ann, sql)
            assert not run(ann, "CALL p()")


WIDE_COUNT = 150  # columns of 5,000 bytes, of which some share a bit in a set of cuts


def wide_value(number):
    return f"REPEAT(LPAD({number}, 5, '0'), 1000)"


def test_the_shorter_values_of_a_wide_row_are_stored_apart_too(cluster, ann):
    columns = [f"c{i}" for i in range(WIDE_COUNT)]
    run(ann, "CREATE TABLE t (id INT PRIMARY KEY, n INT, u INT UNIQUE, " + ", ".join(f"{c} TEXT" for c in columns) + ")")
    run(ann, "INSERT INTO t VALUES (1, 0, 0, " + ", ".join(wide_value(i) for i in range(WIDE_COUNT)) + ")")
    with connect(cluster) as bob:
        run(bob, "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        for sql in "UPDATE t SET n = n + 1", "UPDATE t SET u = u + 1", f"UPDATE t SET c70 = {wide_value(-70)}":
            before = store_of(cluster)["redo_appended_lsn"]
            run(ann, sql)
            assert store_of(cluster)["redo_appended_lsn"] - before < WIDE_COUNT * 500, sql
        assert run(bob, "SELECT * FROM t")[0] == (1, 0, 0, *(f"{i:05}" * 1000 for i in range(WIDE_COUNT)))
    run(ann, "ALTER TABLE t DROP c6")  # Its parts go, and the bit of its cut also stands for c70.
    cluster.wait_until_quiescent()
    assert run(ann, f"SELECT c70 = {wide_value(-70)}, c134 = {wide_value(134)} FROM t WHERE c134 > ''")[0] == (1, 1)
    run(ann, "UPDATE t SET c134 = CONCAT(c134, c70)")
    assert run(ann, "SELECT LENGTH(c134), LENGTH(c149) FROM t")[0] == (10000, 5000)
