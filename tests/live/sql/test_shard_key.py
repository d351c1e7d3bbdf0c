"""Tests the table option SHARD_KEY, and the advice to use it (K1, K4)."""
import pymysql
import pytest

from live import Cluster
from queries import error_of, run

ER_DUP_FIELDNAME, ER_DUP_ENTRY, ER_KEY_COLUMN_DOES_NOT_EXITS = 1060, 1062, 1072
ER_NO_REFERENCED_ROW_2, ER_ILLEGAL_HA_CREATE_OPTION, ER_ALTER_OPERATION_NOT_SUPPORTED = 1452, 1478, 1845
ER_SPECIFIC_ACCESS_DENIED_ERROR = 1227
SHARDS = 8
SCHEMA = """CREATE DATABASE d; USE d; CREATE TABLE n (i INT PRIMARY KEY);
INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 200) SELECT i FROM s;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY); INSERT INTO orders SELECT i * 1000 FROM n"""
LINES = """(o INT, n INT, code INT, words VARCHAR(40), PRIMARY KEY (o, n), FOREIGN KEY (o) REFERENCES orders (id) ON DELETE CASCADE"""


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", str(SHARDS), "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql(SCHEMA)
        yield cluster


def connect(port, user="root", database="d"):
    return pymysql.connect(host="127.0.0.1", port=port, user=user, database=database, autocommit=True, read_timeout=60)


@pytest.fixture
def db(cluster):
    with connect(cluster.port) as connection:
        yield connection


def requests(db, sql):
    before = int(run(db, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1])
    run(db, sql)
    return int(run(db, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1]) - before


def options(db, table):
    """Returns Tessera's own options in the table's definition."""
    last_line = run(db, f"SHOW CREATE TABLE {table}")[0][1].split("\n) ")[1]
    return " ".join(part.split("] ")[1].split(" */")[0] for part in last_line.split("/*T!")[1:])


def warnings(db):
    return [row[2] for row in run(db, "SHOW WARNINGS")]


def fill_lines(db, table):
    run(db, f"INSERT INTO {table} SELECT id, i, id + i, ELT(1 + (id DIV 1000 + i) % 3, 'red fox', 'red hen', 'blue') "
            "FROM orders, n WHERE i <= 3")


def test_the_option_works_with_foreign_unique_and_fulltext_keys(db):
    for table, option in (("plain", ""), ("keyed", "SHARD_KEY = (o)")):
        run(db, f"CREATE TABLE {table} {LINES}, UNIQUE (code), FULLTEXT (words), KEY (n)) {option}")
        fill_lines(db, table)
    assert [requests(db, f"SELECT * FROM {table} WHERE o = 7000") for table in ("plain", "keyed")] == [SHARDS, 1]
    assert requests(db, "SELECT * FROM keyed FORCE INDEX (n) WHERE n > 1 AND o = 7000") == 1
    assert error_of(db, "INSERT INTO keyed VALUES (8000, 9, 7001, '')") == ER_DUP_ENTRY
    assert error_of(db, "INSERT INTO keyed VALUES (1, 1, 1, '')") == ER_NO_REFERENCED_ROW_2
    run(db, "INSERT INTO orders VALUES (5)")
    for table in ("plain", "keyed"):
        run(db, f"UPDATE {table} SET o = 5 WHERE o = 9000")
    run(db, "DELETE FROM orders WHERE id = 5")
    for query in ("SELECT * FROM {}", "SELECT * FROM {} WHERE code = 7002",
                  "SELECT n, MATCH (words) AGAINST ('fox') FROM {} WHERE o = 7000 AND MATCH (words) AGAINST ('fox')"):
        assert run(db, query.format("keyed")) == run(db, query.format("plain")) != (), query
    assert run(db, "CHECK TABLE keyed")[0][3] == "OK"


def test_the_option_follows_the_changes_of_its_table(db):
    run(db, "CREATE TABLE t (a INT, b INT, shard_key INT, PRIMARY KEY (a, b, shard_key))")
    run(db, "INSERT INTO t SELECT i % 50, i, i % 7 FROM n")
    for change, shown, warning_count, condition in (
            ("SHARD_KEY (shard_key, b), LOCK = NONE", "SHARD_KEY=(`b`,`shard_key`)", 0, "b = 8 AND shard_key = 1"),
            ("SHARD_KEY = (b) SHARD_RUN_LENGTH = 4", "SHARD_KEY=(`b`) SHARD_RUN_LENGTH=4", 0, "b = 8"),
            ("CHANGE b c INT FIRST, ADD b INT", "SHARD_KEY=(`c`) SHARD_RUN_LENGTH=4", 0, "c = 8"),
            ("DROP PRIMARY KEY, ADD PRIMARY KEY (c, a)", "SHARD_KEY=(`c`) SHARD_RUN_LENGTH=4", 0, "c = 8"),
            ("MODIFY c VARCHAR(9)", "SHARD_KEY=(`c`)", 1, "c = '8'"),
            ("PARTITION BY HASH (a) PARTITIONS 1", "SHARD_KEY=(`c`)", 0, "c = '8'"),
            ("SHARD_KEY = DEFAULT REMOVE PARTITIONING", "", 0, "c = '8' AND a = 8"),
            ("SHARD_KEY = (c)", "SHARD_KEY=(`c`)", 0, "c = '8'"),
            ("RENAME COLUMN c TO `*/`", "", 1, "`*/` = '8' AND a = 8"),
            ("RENAME COLUMN `*/` TO c, SHARD_KEY = (a) SHARD_RUN_LENGTH = 2", "SHARD_KEY=(`a`) SHARD_RUN_LENGTH=2", 0, "a = 8"),
            ("DROP a", "", 2, "c = '8'"),
            ("SHARD_KEY = (c), ALGORITHM = INSTANT", "SHARD_KEY=(`c`)", 0, "c = '8'")):
        run(db, f"ALTER TABLE t {change}")
        assert len(warnings(db)) == warning_count, change
        assert options(db, "t") == shown, change
        assert run(db, f"SELECT * FROM t WHERE {condition}") == run(db, f"SELECT * FROM t WHERE ({condition}) + 0") != (), change
        # The count follows a first read, because a scan that has to wait for the disk may take a second request.
        assert requests(db, f"SELECT * FROM t WHERE {condition}") == 1, change
        assert run(db, "SELECT COUNT(*) FROM t")[0][0] == 200
    run(db, "ALTER TABLE t DROP PRIMARY KEY")
    assert "SHARD_KEY is removed" in warnings(db)[0] and options(db, "t") == ""


def test_copies_of_a_definition_have_the_option(db):
    run(db, "CREATE TABLE model (a INT, `b``` INT, PRIMARY KEY (a, `b```)) SHARD_KEY = (`b```)")
    run(db, "CREATE TABLE alike LIKE model")
    run(db, "CREATE TEMPORARY TABLE passing LIKE model")
    run(db, run(db, "SHOW CREATE TABLE model")[0][1].replace("model", "reloaded"))
    for table in ("alike", "passing", "reloaded"):
        assert options(db, table) == "SHARD_KEY=(`b```)"
        run(db, f"INSERT INTO {table} SELECT i, i % 100 FROM n")
        assert run(db, f"SELECT a FROM {table} WHERE `b``` = 7") == ((7,), (107,))


def test_an_exchange_of_partitions_places_the_rows_anew(db):
    run(db, "CREATE TABLE whole (a INT, b INT, PRIMARY KEY (a, b)) SHARD_KEY = (a) PARTITION BY HASH (b) PARTITIONS 1")
    run(db, "CREATE TABLE piece (a INT, b INT, PRIMARY KEY (a, b)) SHARD_KEY = (b)")
    run(db, "INSERT INTO piece SELECT i % 10, i FROM n")
    for table in ("whole", "piece"):
        run(db, "ALTER TABLE whole EXCHANGE PARTITION p0 WITH TABLE piece")
        assert run(db, f"SELECT COUNT(*) FROM n STRAIGHT_JOIN {table} ON a = i % 10 AND b = i")[0][0] == 200
    assert (options(db, "whole"), options(db, "piece")) == ("SHARD_KEY=(`a`)", "SHARD_KEY=(`b`)")


def test_unfit_columns_are_refused(db):
    create = "CREATE TABLE refused (a INT, b VARCHAR(9), c INT, `x*/` INT, PRIMARY KEY (a, b(3), `x*/`)) "
    for option, error in (("SHARD_KEY = (z)", ER_KEY_COLUMN_DOES_NOT_EXITS), ("SHARD_KEY = (a, A)", ER_DUP_FIELDNAME),
                          ("SHARD_KEY = (c)", ER_ILLEGAL_HA_CREATE_OPTION), ("SHARD_KEY = (b)", ER_ILLEGAL_HA_CREATE_OPTION),
                          ("SHARD_KEY = (`x*/`)", ER_ILLEGAL_HA_CREATE_OPTION),
                          ("SHARD_KEY = (a) ENGINE NDB PARTITION BY KEY (a)", ER_ILLEGAL_HA_CREATE_OPTION)):
        assert error_of(db, create + option) == error, option
    assert error_of(db, "CREATE TABLE refused (a INT) SHARD_KEY = (a)") == ER_ILLEGAL_HA_CREATE_OPTION
    run(db, create)
    assert error_of(db, "ALTER TABLE refused SHARD_KEY = (a), ALGORITHM = INSTANT") == ER_ALTER_OPERATION_NOT_SUPPORTED


def test_explain_advises_only_an_even_shard_key(db):
    run(db, f"CREATE TABLE spread {LINES})")
    fill_lines(db, "spread")
    run(db, f"CREATE TABLE one_run {LINES})")
    run(db, "INSERT INTO orders SELECT i + 10 FROM n")
    run(db, "INSERT INTO one_run (o, n) SELECT i + 10, 1 FROM n")
    run(db, f"CREATE TABLE one_value {LINES})")
    run(db, "INSERT INTO one_value (o, n) SELECT 1000, i FROM n")
    for table, advice in (("spread", "SHARD_KEY = (`o`) SHARD_RUN_LENGTH = 256 would keep"),
                          ("one_run", "SHARD_KEY = (`o`) would keep"), ("one_value", "too many of the rows")):
        run(db, f"ANALYZE TABLE {table}")
        run(db, f"EXPLAIN SELECT * FROM {table} WHERE o = 11")
        assert advice in warnings(db)[0], table
    run(db, "DELETE FROM orders WHERE id < 1000")


def listed(db, sql):
    """Returns the statement's shards, extra commit shards, advice and ALTER in tessera.multi_shard_statements."""
    return run(db, "SELECT shards_asked, extra_commit_shards, advice, alter_statement FROM tessera.multi_shard_statements "
                   f"WHERE period = '5m' AND digest = STATEMENT_DIGEST({db.escape(sql)})")


def reset_digests(db):
    run(db, "TRUNCATE performance_schema.events_statements_summary_by_digest")


@pytest.mark.parametrize("definition, sql, change", (
    ("(a INT, `b c` INT, n INT, PRIMARY KEY (a, `b c`, n))", "UPDATE {} SET n = n + 1 WHERE a = 1 AND `b c` = 2",
     "SHARD_KEY = (`a`, `b c`)"),
    ("(a INT, n INT, v INT, PRIMARY KEY (a, n), KEY (a, v))", "SELECT 1 FROM n STRAIGHT_JOIN {} ON a = i AND v = 1 WHERE i = 1",
     "SHARD_KEY = (`a`)"),
    ("(a INT, n INT, PRIMARY KEY (a, n)) ENGINE NDB PARTITION BY KEY ()", "SELECT n FROM {} WHERE a = 1", "PARTITION BY KEY (`a`)"),
    ("(a INT PRIMARY KEY)", "SELECT a FROM {} WHERE a BETWEEN 1 AND 200", "SHARD_RUN_LENGTH = 256"),
    (LINES + ")", "REPLACE {} (o, n) VALUES " + ", ".join(f"(1000, {n})" for n in range(30)),
     "SHARD_KEY = (`o`) SHARD_RUN_LENGTH = 256")), ids=("update", "join", "ndb", "range", "insert"))
def test_the_printed_alter_brings_a_statement_to_one_shard(cluster, db, definition, sql, change):
    sql = sql.format("advised")
    run(db, "DROP TABLE IF EXISTS advised")
    run(db, f"CREATE TABLE advised {definition}")
    reset_digests(db)
    run(db, sql)
    with connect(cluster.sql_ports()[1], database=None) as other:
        ((shards, _, advice, alter),) = listed(other, sql)
        assert shards > 1 and alter == f"ALTER TABLE `d`.`advised` {change}", advice
        run(other, alter)
        assert listed(other, sql)[0][2:] == (None, None)
    reset_digests(db)
    run(db, sql)
    assert [row[:3] for row in listed(db, sql)] in ([], [(2, 0, None)] * ("JOIN" in sql))


def test_the_redis_keyspace_gets_no_advice(db):
    """SHARD_KEY = (db) would put a whole cache into one shard, and a new cache has too few rows to show that."""
    run(db, "CREATE DATABASE redis")
    for table, is_advised in (("redis.keyspace", False), ("redis.other", True), ("d.keyspace", True)):
        run(db, f"CREATE TABLE {table} (db TINYINT, name VARBINARY(30), PRIMARY KEY (db, name))")
        sql = f"SELECT COUNT(*) FROM {table} WHERE db = 0"
        run(db, sql)
        assert [row[2] is not None for row in listed(db, sql)] == [is_advised], table


def test_a_shard_of_a_commit_counts_for_the_statement_that_first_used_it(db):
    run(db, f"CREATE TABLE bought {LINES})")
    insert = "INSERT INTO bought (o, n) VALUES (1000, {})"
    reset_digests(db)
    for n in range(100, 130):
        run(db, insert.format(n))
    assert [row[2] for row in listed(db, insert.format(0))] == [None]
    reset_digests(db)
    for sql in ("BEGIN", *map(insert.format, range(100)), "COMMIT"):
        run(db, sql)
    ((_, extra_shards, advice, _),) = listed(db, insert.format(0))
    assert extra_shards == SHARDS - 1 and "SHARD_KEY = (`o`)" in advice
    assert listed(db, "COMMIT") == ()


def test_advice_is_shown_only_to_those_who_may_see_the_table(cluster, db):
    sql = "SELECT n FROM front WHERE o = 1"
    for statement in ("CREATE TABLE secret (o INT, n INT, PRIMARY KEY (o, n))", "CREATE VIEW front AS SELECT * FROM secret", sql,
                      "CREATE USER watcher", "GRANT SELECT ON tessera.* TO watcher"):
        run(db, statement)

    def seen():
        with connect(cluster.port, "watcher", None) as watcher:
            return error_of(watcher, "TABLE tessera.multi_shard_statements") or listed(watcher, sql)[0][2] is not None

    for grant, expected in (("SELECT ON d.front", ER_SPECIFIC_ACCESS_DENIED_ERROR), ("PROCESS ON *.*", False),
                            ("SELECT (n) ON d.secret", False), ("SELECT ON d.secret", True)):
        run(db, f"GRANT {grant} TO watcher")
        assert seen() == expected, grant
