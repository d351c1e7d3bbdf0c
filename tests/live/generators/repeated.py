"""Statements that repeat one element of the syntax many times, for
tests/live/limits/test_yielding.py.

Each entry maps a name to a function of the count. The function returns one statement or a list of
statements. An error is as good an answer as a result, so the statements need not stay within the
server's limits.
"""

SCHEMA = (
    "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, s VARCHAR(20), j JSON, KEY (a), KEY (b, a), FULLTEXT (s))",
    "INSERT INTO t VALUES (1, 1, 1, 'one', '[1]'), (2, 2, 2, 'two', '[2]')",
    "CREATE TABLE u (id INT PRIMARY KEY, a INT)",
    "CREATE TABLE large (id INT PRIMARY KEY, a INT, b INT, KEY (a), KEY (b, a))",
    "INSERT INTO large WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 59) "
    "SELECT x.i * 60 + y.i, x.i * 600 + y.i, x.i FROM n x, n y",
    "ANALYZE TABLE large",
    "CREATE VIEW v AS SELECT id, a FROM t",
    "CREATE FUNCTION f(x INT) RETURNS INT DETERMINISTIC RETURN x",
)


def each(count, pattern, separator=", "):
    """Repeats the pattern with `#` as its number and `^` as the next number."""
    return separator.join(pattern.replace("#", str(i)).replace("^", str(i + 1)) for i in range(count))


def listed(template, pattern, separator=", "):
    """The repeated pattern replaces each `...` of the template."""
    return lambda n: template.replace("...", each(n, pattern, separator))


def program(*parts):
    """Creates and calls a procedure whose body repeats each of the parts in turn."""
    return lambda n: ["DROP PROCEDURE IF EXISTS p", f"CREATE PROCEDURE p() BEGIN {' '.join(each(n, part, ' ') for part in parts)} END",
                      "CALL p()"]


def nested(template, start, levels):
    """Puts the text into the template's `...` again and again. The size of the statement does not depend on the count."""
    text = start
    for _ in range(levels):
        text = template.replace("...", text)
    return text


def common_tables(levels, body, last="SELECT a FROM c$"):
    """Each common table reads the one before it, which is c# in the body."""
    return f"WITH c0 AS (SELECT id, a FROM t), {each(levels, f'c^ AS ({body})')} {last.replace('$', str(levels))}"


def views(name, levels, body, last="SELECT a FROM c$"):
    """As common_tables, with views."""
    statements = ["CREATE OR REPLACE VIEW c0 AS SELECT id, a FROM t",
                  *each(levels, f"CREATE OR REPLACE VIEW c^ AS {body}", ";").split(";"),
                  *(last.replace("$", str(level)) for level in range(levels, 0, -4))]
    return [statement.replace(" c", f" {name}") for statement in statements]


QUERIES = {
    "select items": listed("SELECT ... FROM t", "a + #"),
    "aliases": listed("SELECT ... FROM t", "a AS x#"),
    "stars": listed("SELECT ... FROM t", "t.*"),
    "aliases in ORDER BY": lambda n: f"SELECT {each(n, 'a + # x#')} FROM t ORDER BY {each(n, 'x#')}",
    "aliases in GROUP BY": lambda n: f"SELECT {each(n, 'a + # x#')} FROM t GROUP BY {each(n, 'x#')}",
    "aliases in HAVING": lambda n: f"SELECT {each(4000, 'a + # x#')} FROM t HAVING {each(n, 'x3999 > #', ' OR ')}",
    "columns of a derived table": lambda n: f"SELECT {each(n, 'x#')} FROM (SELECT {each(n, 'a x#')} FROM t) d",
    "names of a derived table": lambda n: f"SELECT 1 FROM (SELECT {each(n, '1')}) d ({each(n, 'x#')})",
    "references to a wide table": lambda n: f"SELECT 1 FROM (SELECT {each(4000, 'a x#')} FROM t) d WHERE 1 IN ({each(n, 'x3999')})",
    "ORDER BY items": listed("SELECT a FROM t ORDER BY ...", "a + #"),
    "GROUP BY items": listed("SELECT 1 FROM t GROUP BY ...", "a + #"),
    "grouped items": listed("SELECT ... FROM t GROUP BY ...", "a + #"),
    "grouped columns": lambda n: f"SELECT {each(n, 'x#')} FROM (SELECT {each(n, 'a x#')} FROM t) d GROUP BY {each(n, 'x#')}",
    "outer columns": lambda n: f"SELECT (SELECT COALESCE({each(n, 'x#')})) FROM (SELECT {each(n, 'a x#')} FROM t) d",
    "NATURAL JOIN columns": lambda n: f"WITH c AS (SELECT {each(n, '1 x#')}) SELECT * FROM c NATURAL JOIN c d",
    "order of a UNION": lambda n: f"SELECT {each(n, '1 x#')} UNION SELECT {each(n, '2')} ORDER BY {each(n, 'x#')}",
    "wide UNION": listed("SELECT ... FROM t UNION SELECT ... FROM t ORDER BY 1", "a + #"),
    "ROLLUP items": listed("SELECT 1 FROM t GROUP BY ... WITH ROLLUP", "a + #"),
    "DISTINCT items": listed("SELECT DISTINCT ... FROM t ORDER BY ...", "a + #"),
    "aggregates": listed("SELECT 1 FROM t HAVING 0 IN (...)", "SUM(a + #)"),
    "arguments of COUNT DISTINCT": listed("SELECT COUNT(DISTINCT ...) FROM t", "a + #"),
    "order of GROUP_CONCAT": listed("SELECT GROUP_CONCAT(a ORDER BY ...) FROM t", "a + #"),
    "windows": listed("SELECT RANK() OVER w0 FROM t WINDOW ...", "w# AS (ORDER BY a)"),
    "windows that name each other": lambda n: f"SELECT RANK() OVER w0 FROM t WINDOW {each(n, 'w# AS (w^)')}, w{n} AS ()",
    "window functions": listed("SELECT 1 FROM t ORDER BY COALESCE(...)", "SUM(a + #) OVER ()"),
    "window specifications": listed("SELECT 1 FROM t ORDER BY COALESCE(...)", "RANK() OVER (ORDER BY a + #)"),
    "keys of a window": listed("SELECT RANK() OVER (PARTITION BY ... ORDER BY ...) FROM t", "a + #"),
    "common tables": listed("WITH ... SELECT 1", "c# AS (SELECT 1)"),
    "chained common tables": lambda n: common_tables(n, "SELECT id, a FROM c#"),
    "UNION arms": listed("...", "SELECT #", " UNION "),
    "UNION arms with tables": listed("...", "SELECT a FROM t WHERE id = #", " UNION ALL "),
    "mixed set operations": listed("... UNION SELECT 1", "SELECT # EXCEPT SELECT ^", " UNION "),
    "rows of VALUES": listed("SELECT COUNT(*) FROM (VALUES ...) d", "ROW(#, 'x')"),
    "tables": listed("SELECT 1 FROM ...", "u u#"),
    "joins": listed("SELECT 1 FROM t ...", "JOIN u u# USING (id)", " "),
    "columns of USING": listed("SELECT 1 FROM t JOIN u USING (...)", "id"),
    "scalar subqueries": listed("SELECT COALESCE(...)", "(SELECT #)"),
    "correlated subqueries": listed("SELECT COALESCE(...) FROM t", "(SELECT t.a + #)"),
    "EXISTS conditions": listed("SELECT 1 FROM t WHERE ...", "EXISTS (SELECT 1 FROM u WHERE u.a = t.a + #)", " AND "),
    "IN subqueries": listed("SELECT 1 FROM t WHERE ...", "a IN (SELECT a + # FROM u)", " AND "),
    "views in subqueries": listed("SELECT COALESCE(...)", "(SELECT a FROM v WHERE id = #)"),
    "columns of JSON_TABLE": listed("SELECT 1 FROM JSON_TABLE('[1]', '$[*]' COLUMNS (...)) d", "x# INT PATH '$'"),
    "nested paths of JSON_TABLE": listed("SELECT 1 FROM JSON_TABLE('[1]', '$' COLUMNS (...)) d", "NESTED '$' COLUMNS (x# INT PATH '$')"),
    "INTO variables": lambda n: f"SELECT {each(n, '#')} INTO {each(n, '@i#')}",
    "locking clauses": listed("SELECT 1 FROM t FOR UPDATE OF ...", "t"),
    "comments": listed("SELECT ... 1", "/* # */ /*!80000 */", " "),
    "adjacent strings": listed("SELECT LENGTH(...)", "'text #'", " "),
    "SET_VAR hints": listed("SELECT /*+ ... */ 1", "SET_VAR(sort_buffer_size = 1#)", " "),
    "unknown SET_VAR hints": listed("SELECT /*+ ... */ 1", "SET_VAR(x# = 1)", " "),
    "optimizer hints": listed("SELECT /*+ ... */ 1 FROM t, u", "INDEX(t a) JOIN_ORDER(t, u) NO_MERGE(x#)", " "),
    "named blocks": listed("SELECT COALESCE(...)", "(SELECT /*+ QB_NAME(q#) NO_MERGE(@q^) */ 1)"),
    "index hints": listed("SELECT 1 FROM t ... WHERE a = 1", "USE INDEX (a, b)", " "),
}

CONDITIONS = {
    "IN list": listed("SELECT 1 FROM t WHERE a IN (...)", "#"),
    "NOT IN list": listed("SELECT 1 FROM t WHERE a NOT IN (...)", "#"),
    "IN list of rows": listed("SELECT 1 FROM t WHERE (b, a) IN (...)", "(#, ^)"),
    "two IN lists": listed("SELECT 1 FROM t WHERE b IN (...) AND a IN (...)", "#"),
    "wide rows": listed("SELECT 1 FROM t WHERE (...) = (...)", "a + #"),
    "ordered wide rows": listed("SELECT 1 FROM t WHERE (...) < (...)", "a"),
    "OR of equalities": listed("SELECT 1 FROM t WHERE ...", "id = #", " OR "),
    "OR of BETWEEN": listed("SELECT 1 FROM t WHERE ...", "a BETWEEN #0 AND #5", " OR "),
    "OR of AND": listed("SELECT 1 FROM t WHERE ...", "b = # AND a > #", " OR "),
    "OR of two indexes": listed("SELECT 1 FROM t WHERE ...", "a = # OR b = #", " OR "),
    "OR over a join": listed("SELECT 1 FROM t, u WHERE ...", "t.a = # AND u.a = #", " OR "),
    "OR of two long ANDs": listed("SELECT 1 FROM t WHERE (...) OR (... AND b = 1)", "a <> #", " AND "),
    "OR of LIKE": listed("SELECT 1 FROM t WHERE ...", "s LIKE '#%'", " OR "),
    "AND of inequalities": listed("SELECT 1 FROM t WHERE ...", "a <> #", " AND "),
    "AND of ranges": listed("SELECT 1 FROM t WHERE ...", "a > #", " AND "),
    "AND of equalities": listed("SELECT 1 FROM t WHERE ...", "a = #", " AND "),
    "AND of OR": listed("SELECT 1 FROM t WHERE ...", "(a < # OR a > ^)", " AND "),
    "join conditions": listed("SELECT 1 FROM t, u WHERE ...", "t.a + # = u.a", " AND "),
    "equal columns": listed("SELECT 1 FROM t, u WHERE ...", "t.a = u.a", " AND "),
    "outer join conditions": listed("SELECT 1 FROM t LEFT JOIN u ON ... WHERE ...", "t.a <> u.a + #", " AND "),
    "conditions on groups": listed("SELECT 1 FROM (SELECT a FROM t GROUP BY a) d WHERE ...", "a <> #", " AND "),
    "BETWEEN on a large table": listed("SELECT COUNT(*) FROM large WHERE ...", "a BETWEEN #0 AND #5", " OR "),
    "overlapping ranges on a large table": listed("SELECT COUNT(*) FROM large WHERE ...", "id BETWEEN # AND 1000#", " OR "),
    "OR of AND on a large table": lambda n: "SELECT COUNT(*) FROM large WHERE " + each(min(n, 16000), "b = # AND a > #", " OR "),
    "OR beside AND on a large table": lambda n: f"SELECT COUNT(*) FROM large WHERE ({each(min(n, 16000), 'b = # AND a > #', ' OR ')}) "
                                                f"AND {each(n, 'a <> #', ' AND ')}",
    "filters on a large table": listed("SELECT COUNT(*) FROM large WHERE ...", "a + b = -#", " OR "),
    "conditions of ten joins": lambda n: f"SELECT 1 FROM {each(10, 'u u#')} WHERE " + " AND ".join(
        f"u{i % 10}.id = u{i // 10 % 10}.a + {i}" for i in range(n)),
    "conditions of sixty joins": lambda n: f"SELECT 1 FROM {each(60, 'u u#')} WHERE " + " AND ".join(
        f"u{i % 60}.id = u{i // 60 % 60}.a" for i in range(n)),
    "grouped scalar subqueries": listed("SELECT 1 FROM t WHERE ...", "a < (SELECT MAX(u.a) + # FROM u WHERE u.id = t.b)", " AND "),
    "CASE branches": listed("SELECT CASE a ... END FROM t", "WHEN # THEN 'x#'", " "),
    "function arguments": listed("SELECT LENGTH(CONCAT(...)), GREATEST(...) FROM t", "a"),
    "stored functions": listed("SELECT COALESCE(...) FROM t", "f(#)"),
    "user variables": listed("SELECT COALESCE(...)", "@r#"),
    "assigned variables": listed("SELECT GREATEST(...) FROM t", "@a# := a"),
    "regular expressions": listed("SELECT 1 FROM t WHERE ...", "s REGEXP 'x#'", " OR "),
    "MATCH conditions": listed("SELECT 1 FROM t WHERE ...", "MATCH (s) AGAINST ('word#')", " OR "),
    "words of MATCH": listed("SELECT 1 FROM t WHERE MATCH (s) AGAINST ('...' IN BOOLEAN MODE)", "word#", " "),
    "steps of an XPath": listed("SELECT EXTRACTVALUE('<p/>', '...')", "p[1]/..", "/"),
    "JSON members": listed("SELECT JSON_LENGTH(JSON_OBJECT(...))", "'k#', #"),
    "JSON changes": listed("SELECT JSON_LENGTH(JSON_SET('{}', ...))", "'$.k#', #"),
    "JSON merges": listed("SELECT JSON_LENGTH(JSON_MERGE_PATCH(...))", "'{\"k#\": 1}'"),
    "legs of a JSON path": listed("SELECT JSON_EXTRACT('[1]', '$...')", "[0]", ""),
    "EXPLAIN of conditions": listed("EXPLAIN FORMAT=TREE SELECT 1 FROM t WHERE ...", "s <> '#'", " AND "),
    "EXPLAIN of subqueries": listed("EXPLAIN SELECT COALESCE(...)", "(SELECT #)"),
}

CHANGES = {
    "rows of INSERT": listed("INSERT IGNORE INTO u VALUES ...", "(1, # + 1)"),
    "columns of INSERT": listed("INSERT INTO u (...) VALUES (1)", "a"),
    "assignments of UPDATE": listed("UPDATE t SET ... WHERE id = 1", "a = #"),
    "assignments of an upsert": listed("INSERT INTO u VALUES (1, 1) ON DUPLICATE KEY UPDATE ...", "a = VALUES(a) + #"),
    "targets of DELETE": listed("DELETE ... FROM u", "x#"),
    "SET of user variables": listed("SET ...", "@s# = #"),
    "SET of expressions": listed("SET ...", "@e = @e + #"),
    "SET of system variables": listed("SET ...", "sql_mode = DEFAULT"),
    "parameters": lambda n: [f"PREPARE s FROM 'SELECT 1 IN ({each(n, '?')})'", f"EXECUTE s USING {each(n, '@p#')}"],
    "statements": listed("...", "DO #", "; "),
    "savepoints": listed("BEGIN; ...; ROLLBACK", "SAVEPOINT s#", "; "),
    "LOCK TABLES": listed("LOCK TABLES ...; UNLOCK TABLES", "u u# READ"),
    "ANALYZE TABLE": listed("ANALYZE TABLE ...", "x#"),
    "DROP TABLE": listed("DROP TABLE IF EXISTS ...", "x#"),
    "RENAME TABLE": listed("RENAME TABLE u TO x0, ..., missing TO u", "x# TO x^"),
    "columns": listed("CREATE TABLE x (...)", "x# INT"),
    "indexes": listed("CREATE TABLE x (a INT, ...)", "KEY (a)"),
    "key parts": listed("CREATE TABLE x (a INT, KEY (...))", "a"),
    "checks": listed("CREATE TEMPORARY TABLE x1 (a INT, ...)", "CHECK (a <> #)"),
    "foreign keys": listed("CREATE TABLE x (a INT, ...)", "FOREIGN KEY (a) REFERENCES u (id)"),
    "ENUM members": listed("CREATE TABLE x2 (a ENUM (...))", "'m#'"),
    "SET members": listed("CREATE TABLE x (a SET (...))", "'m#'"),
    "table options": listed("CREATE TABLE x3 (a INT) ...", "COMMENT 'c#'", " "),
    "partitions": listed("CREATE TABLE x (a INT) PARTITION BY RANGE (a) (...)", "PARTITION p# VALUES LESS THAN (#)"),
    "values of a partition": listed("CREATE TABLE x4 (a INT) PARTITION BY LIST (a) (PARTITION p VALUES IN (...))", "#"),
    "added columns": listed("ALTER TABLE u ...", "ADD x# INT"),
    "added indexes": listed("ALTER TABLE u ...", "ADD KEY (a)"),
    "added checks": listed("ALTER TABLE u ..., DROP missing", "ADD CHECK (a <> #)"),
    "changed defaults": listed("ALTER TABLE u ...", "ALTER a SET DEFAULT #"),
    "columns of a view": listed("CREATE VIEW x AS SELECT ...", "# x#"),
    "equal expressions in a view": listed("CREATE VIEW x AS SELECT ...", "NULL"),
    "subqueries in VALUES ROW": listed("VALUES ...", "ROW((SELECT #))"),
    "columns of CREATE SELECT": listed("CREATE TABLE x AS SELECT ...", "# x#"),
    "privileges": listed("GRANT ... ON t TO missing", "SELECT (a)"),
    "columns of a grant": listed("GRANT SELECT (...) ON t TO missing", "x#"),
    "dropped accounts": listed("DROP USER IF EXISTS ...", "x#"),
    "roles": listed("SET ROLE ...", "x#"),
}

PROGRAMS = {
    "declared variables": program("DECLARE x# INT;", "SET x# = 1;"),
    "variables of one declaration": listed("CREATE PROCEDURE p1() BEGIN DECLARE ... INT; END", "x#"),
    "parameters of a procedure": listed("CREATE PROCEDURE p2(...) BEGIN END", "x# INT"),
    "conditions": program("DECLARE c# CONDITION FOR 1^;"),
    "handlers": program("DECLARE CONTINUE HANDLER FOR 1^ BEGIN END;"),
    "blocks with handlers": program("BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; SIGNAL SQLSTATE '45000'; END;"),
    "cursors": program("DECLARE c# CURSOR FOR SELECT 1;"),
    "labels": program("l#: LOOP LEAVE l#; END LOOP;"),
    "ELSEIF branches": listed("CREATE PROCEDURE p3() IF 0 THEN DO 0; ... END IF", "ELSEIF # THEN DO 0;", " "),
}

# These statements are short, but a part of them is used twice at each level.
DOUBLING = {
    "common tables that double a column": lambda n: common_tables(40, "SELECT id, a + a AS a FROM c#", "SELECT a FROM c$ WHERE a > 0"),
    "common tables that double a table": lambda n: common_tables(30, "SELECT x.id, y.a FROM c# x JOIN c# y USING (id)"),
    "common tables that double an arm": lambda n: common_tables(30, "SELECT id, a FROM c# UNION SELECT id, a FROM c#"),
    "EXPLAIN of common tables that double": lambda n: "EXPLAIN " + common_tables(30, "SELECT id, a FROM c# UNION SELECT id, a FROM c#"),
    "a change that reads doubled tables": lambda n: common_tables(30, "SELECT id, a FROM c# UNION SELECT id, a FROM c#",
                                                                  "UPDATE u SET a = (SELECT MAX(a) FROM c$)"),
    "conditions that double below groups": lambda n: common_tables(40, "SELECT DISTINCT id, a + a AS a FROM c#", "SELECT a FROM c$ WHERE a > 0"),
    "views that double a column": lambda n: views("dc", 14, "SELECT id, a + a + a + a + a + a AS a FROM c#"),
    "a change through views that double": lambda n: views("du", 14, "SELECT id, a + a + a + a + a + a AS a FROM c#", "DELETE FROM c$ WHERE a < 0"),
    "views that double an arm": lambda n: views("da", 10, " UNION ".join(["SELECT id, a FROM c#"] * 8)),
    "constants that double": lambda n: f"SELECT 1 FROM (SELECT {each(60, 'a + # x#')} FROM t LIMIT 1) d WHERE x0 = 1 AND "
                                       + each(59, "x^ = x# + x#", " AND "),
    "nested NULLIF": lambda n: f"SELECT {nested('NULLIF(..., 0)', 'a', 60)} FROM t",
    "nested CASE operands": lambda n: f"SELECT {nested('CASE ... WHEN 1 THEN 1 WHEN 2 THEN 2 END', 'a', 60)} FROM t",
    "nested BETWEEN": lambda n: f"SELECT {nested('(... BETWEEN 0 AND s)', 'a', 60)} FROM t",
    "nested IN": lambda n: f"SELECT {nested('(... IN (1, s, j))', 'a', 60)} FROM t",
    "nested rows": lambda n: f"SELECT {nested('((..., 1) < (a, 2))', 'a', 40)} FROM t",
    "nested ANY": lambda n: f"SELECT {nested('(... > ANY (SELECT 1))', 'a', 50)} FROM t",
    "nested aliases": lambda n: "SELECT a x0, " + each(40, "(SELECT x# + x#) x^") + " FROM t",
    "nested aggregates of outer blocks": lambda n: f"SELECT {nested('(SELECT MAX(t.a + ...) FROM u)', '1', 30)} FROM t",
    "nested grouping keys": lambda n: f"SELECT {nested('(SELECT ... AS k FROM u GROUP BY k ORDER BY k + 1 LIMIT 1)', '1', 30)}",
    "nested recursive common tables": lambda n: nested("WITH RECURSIVE r AS (SELECT (...) a UNION SELECT a FROM r) SELECT a FROM r", "SELECT 1", 25),
    "nested EXISTS": lambda n: f"SELECT 1 FROM t WHERE {nested('EXISTS (SELECT 1 FROM u WHERE u.a = t.a AND ...)', '1', 30)}",
}

LONG_VALUES = {
    "members in a value of a SET column": lambda n: [
        f"""CREATE TEMPORARY TABLE members (a SET({each(64, "'m#'")}))""", f"INSERT INTO members VALUES (REPEAT('m63,', {n * 100}))"],
    "modes in sql_mode": lambda n: f"SET sql_mode = REPEAT('ANSI,', {n * 500})",
    "wildcards of SHOW": lambda n: f"SHOW VARIABLES LIKE '{'%' * n * 100}x'",
    "wildcards of LIKE": lambda n: f"SELECT COUNT(*) FROM information_schema.collations WHERE collation_name LIKE '{'%' * n * 500}x'",
    "long arguments of GREATEST": lambda n: [f"SET @long = REPEAT('é', {n * 200})", f"DO GREATEST({each(n, '@long')})"],
    "long back references": lambda n: f"DO REGEXP_LIKE(REPEAT('a', {n * 150}), '(a{{1,100000}})\\\\1\\\\1b', 'i')",
    "long runs in a lookahead": lambda n: f"DO REGEXP_REPLACE(REPEAT('a', {n * 100}), '^(?:(?=[a-z]*)a)*b', '')",
}

STATEMENTS = {**QUERIES, **CONDITIONS, **CHANGES, **PROGRAMS, **DOUBLING, **LONG_VALUES}

REPLACED = nested("REPLACE(..., 'q', 'z')", "a", 190)
DEEP = {
    "function calls": f"SELECT {REPLACED} INTO @x FROM t WHERE id = 1",
    "casts": f"SELECT {nested('LENGTH(...)', 'a', 190)} INTO @x FROM t WHERE id = 1",
    "dates": f"SELECT {nested('DATE_FORMAT(..., 20200101)', 'NOW()', 190)} INTO @x FROM t WHERE id = 1",
    "JSON functions": f"SELECT {nested('JSON_MERGE_PATCH(j, ...)', 'j', 190)} INTO @x FROM t WHERE id = 1",
    "regular expressions": f"SELECT {nested('REGEXP_SUBSTR(..., s)', 's', 190)} INTO @x FROM t WHERE id = 1",
    "conditions": f"SELECT COUNT(*) INTO @x FROM t WHERE {nested('(a = 1 OR b = 2 AND ...)', 'a = 2', 45)}",
    "documents": f"SELECT JSON_MERGE_PRESERVE(d, d) = d INTO @x FROM (SELECT {nested('JSON_OBJECT(1, ...)', '1', 99)} d) d",
    "geometries": f"SELECT ST_AsText(ST_GeomFromText('{nested('GEOMETRYCOLLECTION(...)', 'POINT(1 1)', 62)}')) INTO @x",
    "subqueries": f"SELECT {nested('(SELECT ... FROM t WHERE id = 1)', 'a', 40)} INTO @x",
    "operators": common_tables(50, "SELECT DISTINCT id, RANK() OVER (ORDER BY a) a FROM c# GROUP BY id, a", "SELECT MAX(a) INTO @x FROM c$"),
    "merged expressions": common_tables(16, f"SELECT id, {nested('ABS(...)', 'a', 150)} a FROM c#", "SELECT a INTO @x FROM c$ WHERE a = 1"),
}

# The statements of each case, and the first value or the error number that the last one gets.
ANSWERS = {
    "columns that double": ([common_tables(40, "SELECT id, a + a AS a FROM c#", "SELECT a FROM c$ WHERE a > 0 AND id = 1")], 2 ** 40),
    "a long chain of common tables": ([common_tables(5000, "SELECT id, a FROM c#")], 1473),
    "views whose depths add up": (views("dv", 4, f"SELECT id, {nested('ABS(...)', 'a', 150)} a FROM c#")[:5], 1436),
    "an operand that doubles": ([DOUBLING["nested NULLIF"](0)], 1235),
    "views that use many views": (views("mv", 4, " UNION ".join(["SELECT id, a FROM c#"] * 8))[:5], 1235),
    "127 windows": ([QUERIES["windows that name each other"](126)], 1),
    "128 windows": ([QUERIES["windows that name each other"](127)], 4086),
    "128 window specifications": ([QUERIES["window specifications"](128)], 4086),
    "127 keys of ROLLUP": ([QUERIES["ROLLUP items"](127)], 1),
    "128 keys of ROLLUP": ([QUERIES["ROLLUP items"](128)], 6034),
    "a repeated SET_VAR": (["SELECT /*+ SET_VAR(sort_buffer_size = 100000) SET_VAR(sort_buffer_size = 200000) */ @@sort_buffer_size"], 100000),
    "a long pattern of SHOW": ([f"SHOW VARIABLES LIKE '{'%' * 5000}utocommi{'%' * 5000}_'"], "autocommit"),
    "an escaped wildcard in a long pattern of SHOW": ([f"SHOW VARIABLES LIKE '{'%' * 5000}\\%%'"], None),
    "a match across chunks": ([f"SELECT REGEXP_INSTR(CONCAT(REPEAT('x😀', 5000), 'a', REPEAT('😀', 3000), 'b'), '(?<=😀)a😀+b$')"], 10001),
    "groups across chunks": (["SELECT REGEXP_REPLACE(CONCAT('<', REPEAT('a😀', 3000), '=', REPEAT('A😀', 3000), '>'), '([^<=]+)=\\\\1', '$1') "
                              "= CONCAT('<', REPEAT('a😀', 3000), '>')"], 1),
    "a name among many": ([f"SELECT X77 FROM (SELECT {each(100, '# x#')}) d"], 77),
    "a duplicate among many names": ([f"SELECT 1 FROM (SELECT {each(100, '# x#')}, 0 X50) d"], 1060),
    "a duplicate among many common tables": ([f"WITH {each(100, 'c# AS (SELECT 1)')}, c50 AS (SELECT 1) SELECT 1"], 1066),
    "a group key among many": ([f"SELECT a + 77 FROM t GROUP BY {each(100, 'a + #')} ORDER BY a + 50 DESC"], 79),
    "a long UNION": ([f"SELECT COUNT(*) FROM ({each(50, 'SELECT # DIV 2', ' UNION ')} UNION ALL SELECT 1 UNION ALL SELECT 1) d"], 27),
}
