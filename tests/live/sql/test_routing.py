"""Tests that a statement asks only the shards that it needs, and that its answer does not depend on that (K1, K2, K4)."""
import os
import random

import pymysql
import pytest

from live import Cluster

ER_LOCK_WAIT_TIMEOUT, ER_ILLEGAL_HA_CREATE_OPTION, ER_WRONG_VALUE = 1205, 1478, 1525
NUMBERS = "(SELECT a.i * 50 + b.i AS x FROM n a, n b) numbers"
SCHEMA = f"""CREATE DATABASE d; USE d; CREATE TABLE n (i INT PRIMARY KEY);
INSERT INTO n WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 49) SELECT i FROM s;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, day INT, total INT, KEY (customer), KEY (day));
INSERT INTO orders SELECT x + 1, x % 97, x DIV 10, x FROM {NUMBERS};
CREATE TABLE notes (tenant VARCHAR(20), id INT, state VARCHAR(9), size INT, PRIMARY KEY (tenant, id), KEY by_state (state, tenant DESC))
    PARTITION BY KEY (tenant);
INSERT INTO notes SELECT CONCAT('tenant ', x % 50), x DIV 50, ELT(x % 3, 'new', 'old'), x FROM {NUMBERS};
CREATE TABLE items (cart INT, product INT, PRIMARY KEY (cart, product));
ANALYZE TABLE orders, notes"""


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True, read_timeout=60).cursor()


def run(cursor, sql):
    cursor.execute(sql)
    return cursor.fetchall()


def requests(cursor, sql):
    """Runs the statement, and returns how many requests to shards it has made."""
    before = int(run(cursor, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1])
    run(cursor, sql)
    return int(run(cursor, "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'")[0][1]) - before


def shards_asked(cursor, sql):
    """Runs the statement, and returns how many different shards it has asked."""
    total = ("SELECT IFNULL(SUM(shards_asked), 0) FROM tessera.statement_statistics "
             f"WHERE period = 'all' AND digest = STATEMENT_DIGEST({cursor.connection.escape(sql)})")
    before = run(cursor, total)[0][0]
    run(cursor, sql)
    return run(cursor, total)[0][0] - before


def error_of(cursor, sql):
    with pytest.raises(pymysql.MySQLError) as error:
        run(cursor, sql)
    return error.value.args[0]


@pytest.fixture(scope="module", params=(8, 64))
def cluster(request):
    with Cluster("--shards", str(request.param), "--durability", "replicated") as cluster:
        cluster.shard_count = request.param
        cluster.mysql(SCHEMA)
        yield cluster


@pytest.fixture
def cursor(cluster):
    cursor = connect(cluster)
    with cursor.connection:
        yield cursor


def test_a_whole_shard_key_asks_one_shard(cursor):
    run(cursor, "PREPARE s FROM 'SELECT * FROM notes WHERE tenant = ? AND id > ?'")
    for tenant in ("tenant 1", "TENANT 22", "nobody"):  # The later rounds use cached plans.
        run(cursor, f"SET @tenant = '{tenant}', @id = 3")
        for sql in (f"SELECT * FROM orders WHERE id = {len(tenant) * 100}",
                    f"SELECT * FROM notes WHERE tenant = '{tenant}' AND id = 3",
                    f"SELECT * FROM notes WHERE tenant = '{tenant}'",
                    f"SELECT * FROM notes WHERE tenant = '{tenant}' AND id BETWEEN 3 AND 30 FOR UPDATE",
                    f"SELECT * FROM notes WHERE tenant = '{tenant}' AND id IN (1, 5, 9)",
                    f"SELECT * FROM notes WHERE tenant = '{tenant}' ORDER BY id DESC LIMIT 3",
                    f"SELECT state, SUM(size) FROM notes WHERE tenant = '{tenant}' GROUP BY state",
                    f"SELECT * FROM notes FORCE INDEX (by_state) WHERE tenant = '{tenant}' AND state IN ('new', 'old')",
                    f"SELECT * FROM notes FORCE INDEX (by_state) WHERE tenant = '{tenant}' AND state IS NULL",
                    f"UPDATE notes SET size = size + 1 WHERE tenant = '{tenant}' AND id < 10",
                    f"DELETE FROM notes WHERE tenant = '{tenant}' AND id > 1000",
                    "EXECUTE s USING @tenant, @id"):
            assert requests(cursor, sql) == 1, sql


def test_lists_and_joins_ask_the_shards_of_their_keys(cursor):
    assert requests(cursor, "SELECT * FROM notes WHERE tenant IN ('tenant 1', 'tenant 2')") <= 2
    assert requests(cursor, "SELECT * FROM orders o STRAIGHT_JOIN notes n ON n.tenant = CONCAT('tenant ', o.total) WHERE o.id = 7") == 2


def test_consecutive_ids_ask_at_most_two_shards(cursor):
    for first in range(1, 2400, 83):
        condition = f"WHERE id BETWEEN {first} AND {first + 99}"
        assert run(cursor, f"SELECT id FROM orders {condition}") == tuple((id,) for id in range(first, first + 100))
        for sql in ("SELECT * FROM orders {}", "SELECT SUM(total) FROM orders {}", "SELECT DISTINCT day FROM orders {} ORDER BY day",
                    "SELECT * FROM orders {} FOR UPDATE", "UPDATE orders SET total = total + 1 {}"):
            if os.environ.get("TESSERA_TEST_EVICTION") and sql.startswith("UPDATE"):
                # A shard returns its progress when the next row needs a read from the disk, and is then asked again (L7).
                assert shards_asked(cursor, sql.format(condition)) in (1, 2), sql.format(condition)
            else:
                assert requests(cursor, sql.format(condition)) <= 2, sql.format(condition)
    run(cursor, "BEGIN")
    assert requests(cursor, "INSERT INTO orders (total) VALUES " + ", ".join(["(0)"] * 100)) <= 2
    run(cursor, "ROLLBACK")


def test_a_routed_range_blocks_inserts_into_it(cluster, cursor):
    other = connect(cluster)
    run(other, "SET innodb_lock_wait_timeout = 1")
    run(cursor, "BEGIN")
    run(cursor, "SELECT * FROM orders WHERE id BETWEEN 5100 AND 5130 FOR UPDATE")  # A run ends at 5119, and no row is near.
    run(cursor, "SELECT * FROM notes WHERE tenant = 'absent' FOR SHARE")
    for sql in ("INSERT INTO orders (id) VALUES (5130)", "INSERT INTO notes (tenant, id) VALUES ('ÁBSENT', 1)"):
        assert error_of(other, sql) == ER_LOCK_WAIT_TIMEOUT
    run(other, "BEGIN")
    run(other, "INSERT INTO orders (id) VALUES (5099), (5131)")
    other.connection.close()


def test_explain_shows_the_shards_and_says_what_would_help(cluster, cursor):
    total = cluster.shard_count
    for sql, shards, advice in (
            ("SELECT * FROM orders WHERE id = 5", f"1 of {total}", None),
            ("SELECT * FROM orders WHERE id BETWEEN 5 AND 105", f"1 of {total}", None),
            ("DELETE FROM notes WHERE tenant = 'a'", f"1 of {total}", None),
            ("SELECT * FROM orders o STRAIGHT_JOIN orders p ON p.id = o.total WHERE o.id = 5", f"1 of {total} per key", None),
            ("SELECT * FROM orders WHERE customer = 5", f"{total} of {total}", "A GLOBAL index on (customer)"),
            ("SELECT * FROM orders WHERE total = 5", f"{total} of {total}", "A GLOBAL index on (total)"),
            ("SELECT * FROM items WHERE cart = 5", f"{total} of {total}", "SHARD_KEY = (`cart`) would keep"),
            ("SELECT * FROM n WHERE i BETWEEN 1 AND 1000", f"{total} of {total}", "SHARD_RUN_LENGTH = 256"),
            ("SELECT * FROM notes", f"{total} of {total}", "the shard key (tenant)")):
        rows = run(cursor, f"EXPLAIN {sql}")
        assert len(rows[-1]) == 12 and rows[-1][11].endswith(f"Shards: {shards}"), sql
        notes = run(cursor, "SHOW WARNINGS")
        assert notes == () if advice is None else notes[0][0] == "Note" and advice in notes[0][2], sql
        assert f", shards: {shards}" in run(cursor, f"EXPLAIN FORMAT=TREE {sql}")[0][0]
        assert f'"shards": "{shards}"' in run(cursor, f"EXPLAIN FORMAT=JSON {sql}")[0][0]


def test_estimates_allow_for_runs(cursor):
    def estimate(sql):
        return run(cursor, f"EXPLAIN {sql}")[0][9]

    for first in range(1, 2000, 333):
        assert 200 <= estimate(f"SELECT * FROM orders WHERE id BETWEEN {first} AND {first + 399}") <= 800
    days = [row[6] for row in run(cursor, "SHOW INDEX FROM orders") if row[4] == "day"]
    assert 125 <= days[0] <= 500


def test_the_run_length_changes_only_with_a_rebuild(cursor):
    def has_runs(table):
        assert run(cursor, f"SELECT COUNT(*) FROM n STRAIGHT_JOIN {table} t ON t.id = n.i + 1") == ((50,),)
        return shards_asked(cursor, f"SELECT * FROM {table} WHERE id BETWEEN 1 AND 50") == 1

    def shown(table):
        return run(cursor, f"SHOW CREATE TABLE {table}")[0][1]

    run(cursor, "SET tessera_shard_run_length = 1")
    run(cursor, "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY) SELECT i + 1 AS id FROM n")
    run(cursor, "SET tessera_shard_run_length = DEFAULT")
    for change, expected in (("ADD v INT, ADD KEY (v)", False), ("MODIFY id BIGINT AUTO_INCREMENT", True),
                             ("MODIFY id BIGINT", True), ("SHARD_RUN_LENGTH = DEFAULT", False), ("SHARD_RUN_LENGTH = 64", True),
                             ("PARTITION BY HASH (id) PARTITIONS 1", True), ("MODIFY id INT AUTO_INCREMENT, SHARD_RUN_LENGTH = 1", False)):
        run(cursor, f"ALTER TABLE t {change}")
        assert has_runs("t") == expected, change
    assert "SHARD_RUN_LENGTH" not in shown("orders") and "/*T![shard_run_length] SHARD_RUN_LENGTH=1 */" in shown("t")
    run(cursor, shown("t").replace("`t`", "dumped"))
    run(cursor, "CREATE TABLE alike LIKE t")
    run(cursor, "CREATE TABLE plain LIKE orders")
    run(cursor, "TRUNCATE plain")
    for table in ("dumped", "alike", "plain"):
        run(cursor, f"INSERT INTO {table} (id) SELECT id FROM t")
        assert has_runs(table) == (table == "plain")
    run(cursor, "ALTER TABLE alike REMOVE PARTITIONING")
    run(cursor, "ALTER TABLE alike SHARD_RUN_LENGTH = 256")
    run(cursor, "ALTER TABLE t EXCHANGE PARTITION p0 WITH TABLE alike")
    assert has_runs("alike") and not has_runs("t")
    assert error_of(cursor, "ALTER TABLE t SHARD_RUN_LENGTH = 100") == ER_WRONG_VALUE
    assert error_of(cursor, "ALTER TABLE items SHARD_RUN_LENGTH = 2") == ER_ILLEGAL_HA_CREATE_OPTION
    assert error_of(cursor, "ALTER TABLE alike MODIFY id CHAR(5)") == ER_ILLEGAL_HA_CREATE_OPTION


def test_changes_of_partitions_and_of_the_option_keep_the_rows_reachable(cursor):
    run(cursor, "SET tessera_shard_run_length = 1")
    run(cursor, "CREATE TABLE parted (id INT AUTO_INCREMENT PRIMARY KEY) PARTITION BY RANGE (id) "
                "(PARTITION a VALUES LESS THAN (30), PARTITION b VALUES LESS THAN (60)) SELECT i + 1 AS id FROM n")
    run(cursor, "SET tessera_shard_run_length = DEFAULT")
    for change, is_shown in (("ADD PARTITION (PARTITION c VALUES LESS THAN (90))", False), ("TRUNCATE PARTITION c", False),
                             ("REORGANIZE PARTITION b, c INTO (PARTITION d VALUES LESS THAN (90))", False),
                             ("SHARD_RUN_LENGTH = 256, ALGORITHM = INSTANT", True), ("SHARD_RUN_LENGTH = DEFAULT", False)):
        run(cursor, f"ALTER TABLE parted {change}")
        assert run(cursor, f"SELECT COUNT(*) FROM parted WHERE id IN {tuple(range(1, 51))}") == ((50,),), change
        assert ("SHARD_RUN_LENGTH" in run(cursor, "SHOW CREATE TABLE parted")[0][1]) == is_shown, change


# ---- Random searches ----

INTEGERS = [*range(-20, 21), *range(250, 262), *range(-260, -250)]
STRINGS = ["''", "' '", "'a'", "'A'", "'a '", "'á'", "'ab'", "'a b'", "'a  b'", "'a\\t'", "'a \\t'", "'a\\0'", "'\\0'", "'ch'", "'ÿ'", "'z'"]
DOMAINS = {"INT": INTEGERS, "BIGINT": INTEGERS + [2 ** 63 - 1, 2 ** 63 - 2, -2 ** 63], "TINYINT UNSIGNED": [*range(12), *range(246, 256)],
           "DATE": [f"'2024-0{month}-{day}'" for month in (1, 2) for day in (1, 2, 3, 28, 29)], "VARBINARY(5)": STRINGS,
           **{f"VARCHAR(5) COLLATE {name}": STRINGS for name in ("utf8mb4_0900_ai_ci", "utf8mb4_0900_as_cs", "utf8mb4_general_ci", "latin1_bin")}}


def random_condition(rng, columns, domains):
    """Returns equalities on some leading columns of an index, and ranges on the next one."""
    count = rng.randrange(len(columns))
    parts = [f"{column} IN ({', '.join(str(rng.choice(domains[column])) for _ in range(rng.choice((1, 1, 4))))})" for column in columns[:count]]
    column, ranges = columns[count], []
    for _ in range(rng.choice((1, 1, 3))):
        at = rng.randrange(len(domains[column]))
        low, high = domains[column][at], domains[column][min(at + rng.randrange(9), len(domains[column]) - 1)]
        ranges.append(rng.choice((f"{column} = {low}", f"{column} BETWEEN {low} AND {high}", f"{column} > {low} AND {column} < {high}",
                                  f"{column} >= {low} AND {column} < {high}", f"{column} > {high}")))
    return " AND ".join([*parts, f"({' OR '.join(ranges)})"])


@pytest.mark.parametrize("seed", range(len(DOMAINS)))
def test_routed_searches_agree_with_a_table_that_has_no_shards(cluster, cursor, seed):
    """A temporary table is in the SQL daemon, so no search of it is routed."""
    rng = random.Random(seed * 100 + cluster.shard_count)
    types = {"a": list(DOMAINS)[seed], "b": rng.choice(list(DOMAINS)), "c": rng.choice(list(DOMAINS))}
    domains = {column: DOMAINS[type] for column, type in types.items()}
    indexes = {"PRIMARY": "ab", "second": rng.choice(("cab", "ac", "ba"))}
    keys = [", ".join(column + rng.choice(("", " DESC")) for column in columns) for columns in indexes.values()]
    body = f"(a {types['a']}, b {types['b']}, c {types['c']}, v INT, PRIMARY KEY ({keys[0]}), KEY second ({keys[1]}))"
    has_runs = "INT" in types["a"]
    run(cursor, f"CREATE TABLE routed{seed} {body} {f'SHARD_RUN_LENGTH = {rng.choice((2, 4))}' * has_runs} "
                f"PARTITION BY KEY ({'a' if has_runs else rng.choice(('a', 'a', 'a, b'))}) PARTITIONS {rng.choice((1, 1, 2))}")
    run(cursor, f"CREATE TEMPORARY TABLE whole {body}")
    rows = ", ".join(f"({rng.choice(domains['a'])}, {rng.choice(domains['b'])}, {rng.choice([*domains['c'], 'NULL'])}, {v})" for v in range(300))
    statements = [f"INSERT IGNORE INTO {{}} VALUES {rows}"]
    for _ in range(40):
        index = rng.choice(list(indexes))
        source, condition = f"{{}} FORCE INDEX ({index})", random_condition(rng, indexes[index], domains)
        is_reversed = rng.random() < 0.3
        order = ", ".join(part.split()[0] + " DESC" * (("DESC" in part) != is_reversed) for part in keys[0].split(", "))
        statements.append(rng.choice((
            f"SELECT v FROM {source} WHERE {condition} ORDER BY {order} {rng.choice(('', 'LIMIT 3'))} {rng.choice(('', 'FOR UPDATE'))}",
            f"SELECT v FROM {source} WHERE {condition} ORDER BY {order} LIMIT {rng.randrange(1, 20)} FOR SHARE",
            f"SELECT COUNT(*), SUM(v) FROM {source} WHERE {condition}", f"UPDATE {source} SET v = v + 1000 WHERE {condition}")))
    for sql in [*statements, "SELECT v FROM {} ORDER BY v"]:
        assert run(cursor, sql.format(f"routed{seed}")) == run(cursor, sql.format("whole")), (body, sql)


def test_explain_evaluates_no_bound_of_a_nested_or_that_reads_an_outer_row(cluster):
    cursor = connect(cluster)
    run(cursor, "CREATE TABLE triples (a INT, b INT, c INT, d INT, PRIMARY KEY (a, b, c))")
    nested = "(a = 1 AND ((b = o.d AND c = 1) OR (b = 2 AND c = 2))) OR (a = 2 AND b = 3 AND c = 3)"
    assert len(run(cursor, f"EXPLAIN SELECT (SELECT MAX(d) FROM triples WHERE {nested}) FROM triples o")) == 2
