"""Replays generated statements, and compares the rows that they return, examine and lock with MySQL's (tests/differential/access/README.md)."""
import types

import pytest

from live import import_from

generate, observe, sample = import_from("differential/access", "generate", "observe", "sample")


@pytest.fixture(scope="module")
def server():
    with observe.launch.tessera(observe.Server, "embedded") as server:
        yield server


@pytest.mark.parametrize("seed", sample.SEEDS)
def test_statements_touch_no_more_rows_than_on_mysql(server, seed):
    table, cases, recorded = sample.load(seed)
    faults = observe.faults_of(table, cases, recorded, server.play(table, cases))
    assert not faults, "\n".join([table.definition, *faults])


def test_an_ignored_index_is_noticed(server):
    table, cases, recorded = next(loaded for loaded in map(sample.load, sample.SEEDS) if loaded[0].row_count == observe.LARGE)
    cases = [case._replace(sql=case.sql.replace("n FROM t WHERE", "n FROM t USE INDEX () WHERE")) for case in cases]
    faults = observe.faults_of(table, cases, recorded, server.play(table, cases))
    assert {fault.split()[0] for fault in faults} == {"locks", "examines"}


@pytest.mark.parametrize("indexed, unindexed, tessera, is_accepted", [
    ("0:", "1:5", "1:5", True), ("0:", "0:5", "1:5", False), ("0:", "2:5", "1:5", False), ("1:5", "1:1-9", "1:1-9", False)])
def test_only_a_contradiction_of_mysql_excuses_a_difference(indexed, unindexed, tessera, is_accepted):
    def outcomes(text):
        result, locked = text.split(":")
        return [observe.Outcome(result, 0, observe.ranges_of(locked))]

    table, cases = observe.cases_of(0, 1)
    mysql = types.SimpleNamespace(play=lambda asked, _: outcomes(indexed if asked.definition == table.definition else unindexed))
    expected = observe.expected_of(mysql, table, cases, outcomes(tessera))
    assert (not observe.faults_of(table, cases, expected, outcomes(tessera))) == is_accepted


INT, VARCHAR, VARBINARY, DATE, TIMESTAMP, ENUM, DOUBLED = 0, 8, 17, 19, 22, 25, 32  # seeds with these column types
KEYED = "c INT, PRIMARY KEY (id), KEY (c)"
EXISTS = "EXISTS (SELECT 1 FROM o WHERE v = c AND k < 4)"
OUTER_JOIN = "INSERT INTO sink SELECT id, n FROM o LEFT JOIN t ON {} WHERE k < 3"

# Combinations that are rarely or never drawn: the seed, the rest of the table, the statement, and the rows that it changes and may lock.
RARE_CASES = [
    (VARBINARY, "c VARBINARY(20), PRIMARY KEY (id), KEY (c)",
     "DELETE FROM t WHERE c IN (JSON_EXTRACT(JSON_ARRAY('m03'), '$[0]'), JSON_EXTRACT(JSON_ARRAY(BINARY 'm05'), '$[0]'))", 1, {5}),
    (INT, KEYED, OUTER_JOIN.format("c = (SELECT v FROM o WHERE k = 5)"), 2, {5}),
    (DATE, "c DATE, PRIMARY KEY (id), KEY (c)", "DELETE FROM t WHERE c = (SELECT 20240105)", 1, {5}),
    (TIMESTAMP, "c TIMESTAMP, PRIMARY KEY (id), KEY (c)", f"DELETE FROM t WHERE {EXISTS}", 3, {1, 2, 3}),
    (DOUBLED, "s DECIMAL(8,2), c DECIMAL(8,2) AS (s * 2), PRIMARY KEY (id), KEY (c)",
     "SET @v = 5; PREPARE p FROM 'DELETE FROM t WHERE s * 2 = ?'; EXECUTE p USING @v", 1, {5}),
    (INT, KEYED, f"INSERT INTO sink SELECT id, n FROM t WHERE {EXISTS}", 3, {1, 2, 3}),
    (INT, KEYED, OUTER_JOIN.format(EXISTS), 6, {1, 2, 3}),
    (INT, KEYED, OUTER_JOIN.format("c IN (SELECT v FROM o WHERE k < 4) AND n + k = 1"), 4, {1, 2, 3}),
    (INT, KEYED, f"UPDATE o LEFT JOIN t ON {EXISTS} AND n + k = 1 SET n = 7 WHERE k < 3", 3, {1, 2, 3}),
    (VARCHAR, "c VARCHAR(20), PRIMARY KEY (id), UNIQUE (c(3), b)", "DELETE FROM t WHERE c = 'm31' AND b IN (40, 41)", 2, {40, 41}),
    (INT, "c INT, KEY (b), KEY (c)", "UPDATE t SET n = n + 1 WHERE c = 5 OR b IN (5, 9)", 2, {5, 9}),
    (INT, "c INT, KEY (b), KEY (c)", "INSERT INTO sink SELECT a, n FROM t WHERE c = 5 OR b IN (5, 9)", 2, {5, 9}),
    (ENUM, f"c ENUM({generate.MEMBERS}), PRIMARY KEY (id), KEY (c)", f"DELETE FROM t WHERE {EXISTS}", 3, {1, 2, 3}),
    (INT, "c INT, PRIMARY KEY (id), KEY (b), UNIQUE (c, b)", "DELETE FROM t WHERE c IN (1, 2, 3, 4, 5, 6, 7, 8, 9) AND b = 20", 0, set()),
    (INT, KEYED, f"DELETE FROM t WHERE {EXISTS} ORDER BY c LIMIT 2", 2, {1, 2, 30}),
    (INT, KEYED, "UPDATE t SET c = c + 1 WHERE EXISTS (SELECT 1 FROM o WHERE k = b AND v < 9) ORDER BY c LIMIT 2", 2, {1, 2, 30}),
    (INT, KEYED, "DELETE FROM t WHERE NOT EXISTS (SELECT 1 FROM o WHERE k = b) ORDER BY id DESC LIMIT 2", 2, {199, 200}),
]


@pytest.mark.parametrize("seed, rest, sql, changed, locked", RARE_CASES)
def test_a_rare_statement_locks_only_its_rows(server, seed, rest, sql, changed, locked):
    table = generate.Table(seed)
    table.definition = f"CREATE TABLE t (id INT NOT NULL, a INT DEFAULT 1, b INT, n INT DEFAULT 0, {rest})"
    table.row_count, table.is_sparse = generate.SMALL, False
    outcome, = server.play(table, [generate.Case([], sql)])
    assert outcome.result == str(changed)
    assert outcome.locked <= locked


@pytest.mark.parametrize("index, condition, locked", [
    ("UNIQUE (c)", "c = 31 AND b < 2", set()), ("UNIQUE (c)", "c = 5 AND id < 2", {5}),
    ("KEY (a, c)", "a = 1 AND (c = 5 OR c IS NULL)", {5, *range(generate.RARE_ROWS + 1, generate.LARGE + 1)})])
def test_a_search_of_a_mostly_null_column_locks_no_other_values(server, index, condition, locked):
    table = generate.Table(INT)
    table.definition = f"CREATE TABLE t (id INT PRIMARY KEY, a INT DEFAULT 1, b INT, n INT DEFAULT 0, c INT, KEY (b), {index})"
    table.row_count, table.is_sparse = generate.LARGE, True
    outcome, = server.play(table, [generate.Case([], f"SELECT n FROM t WHERE {condition} FOR UPDATE")])
    assert outcome.locked == locked


@pytest.mark.parametrize("columns, sql, locked", [
    ("UNIQUE (c)", "SELECT id, n FROM o LEFT JOIN t ON c = v AND id < 2 FOR UPDATE", {1}),
    ("z INT AS (b > 180) STORED, KEY (z), KEY (a, c)", "SELECT n FROM t WHERE z = 1 AND a = 1 AND (c = 5 OR c IS NULL) FOR UPDATE",
     set(range(181, generate.LARGE + 1)))])
def test_neither_a_joined_unique_key_nor_a_null_displaces_a_narrower_range(server, columns, sql, locked):
    table = generate.Table(INT)
    table.definition = f"CREATE TABLE t (id INT PRIMARY KEY, a INT DEFAULT 1, b INT, n INT DEFAULT 0, c INT, {columns})"
    table.row_count, table.is_sparse = generate.LARGE, True
    outcome, = server.play(table, [generate.Case([], sql)])
    assert outcome.locked == locked


def test_the_few_values_of_a_unique_column_are_counted(server):
    """An estimate from the sampled rows can be so high that a cold table is scanned instead."""
    table = generate.Table(INT)
    table.definition = "CREATE TABLE t (id INT PRIMARY KEY, b INT, n INT, c INT UNIQUE)"
    table.row_count, table.is_sparse = generate.LARGE, True
    server.play(table, [])
    plan, = server.actor.query("EXPLAIN SELECT n FROM t WHERE c IS NOT NULL")
    assert int(plan[9]) == pytest.approx(generate.RARE_ROWS, abs=2)


def test_enum_values_with_one_name_match_a_row_once(server):
    """An invalid value has the number 0 and an empty name, which a member may have too."""
    server.play(generate.Table(ENUM), [])
    server.actor.query("UPDATE t SET c = '' WHERE id = 1; UPDATE IGNORE o SET v = IF(k = 1, '', 'invalid') WHERE k < 3")
    assert sorted(server.actor.query(f"SELECT id FROM t WHERE {EXISTS} FOR UPDATE")) == [["1"], ["3"]]
