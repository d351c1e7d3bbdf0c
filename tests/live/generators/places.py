"""Fuzzer cases that put every kind of expression in every place of a statement where an expression
is allowed.

A ? in an expression becomes a parameter of the prepared statement, or a literal in the text form.
In a place, {e} is the expression and {f} is a second one. If a place has several statements, the
later ones use the object that the first one created.
"""
import random
import re

from generators.case_runner import Fault, Step
from live import tmp_table_size

SCHEMA = """
CREATE DATABASE f
USE f
CREATE TABLE t (id INT PRIMARY KEY AUTO_INCREMENT, a INT, b VARCHAR(20), c DECIMAL(12,3), d DATETIME, e DOUBLE, j JSON, KEY (a), KEY (b), KEY (d), FULLTEXT KEY (b)) /*T![shard_run_length] SHARD_RUN_LENGTH = 2 */
CREATE TABLE u (id INT PRIMARY KEY, a INT, b VARCHAR(20) COLLATE utf8mb4_bin, n ENUM('x','y'), s SET('p','q'), g BIT(9), h BLOB, y YEAR, w TIME(3), k VARCHAR(9) CHARACTER SET utf16, z VARCHAR(9) CHARACTER SET gbk, UNIQUE KEY (a, b), KEY (k), KEY (z))
INSERT INTO t VALUES (1,1,'one',1.5,'2024-02-29 12:00:00',1e10,'{"x": [1, 2]}'),(2,2,'two',-2.25,'1999-12-31',-0.5,'[]'),(3,NULL,NULL,NULL,NULL,NULL,NULL),(4,2,'Two',0,'2024-01-01',0,'"a"')
INSERT INTO u VALUES (1,1,'one','x','p',1,x'FF00',2024,'10:00:00.5','é','中'),(2,2,'two','y','p,q',511,'',1999,'-838:59:59','','x'),(3,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL)
CREATE VIEW w AS SELECT a, COUNT(*) AS n FROM t GROUP BY a
CREATE VIEW few AS SELECT id, a, b, c FROM t WHERE a < 5 WITH LOCAL CHECK OPTION
CREATE VIEW both_ AS SELECT few.id, few.a, few.c + 1 AS more, u.b FROM few JOIN u ON u.id = few.id WHERE u.a < 9 WITH CHECK OPTION
CREATE TEMPORARY TABLE own (id INT PRIMARY KEY AUTO_INCREMENT, a INT, b VARCHAR(20), KEY (a)) SELECT a, b FROM t
CREATE FUNCTION twice(x INT) RETURNS VARCHAR(30) DETERMINISTIC RETURN CONCAT(x, x)
CREATE FUNCTION seen(x INT) RETURNS INT READS SQL DATA BEGIN DECLARE n INT; SELECT COUNT(*) INTO n FROM u WHERE a = x; RETURN n; END
CREATE PROCEDURE p(IN x VARCHAR(30), INOUT y INT) BEGIN DECLARE CONTINUE HANDLER FOR SQLEXCEPTION SET y = 7; SET y = x + y; SELECT x, y; END
SET @v = 2, @w = 'two', @n = NULL
""".strip().splitlines()

EXPRESSIONS = """
7
'two'
NULL
-9223372036854775808
18446744073709551615
1.7976931348623157e308
0.000000000000000000000000000001
DATE '2024-02-29'
x'E900'
b'101'
TRUE
a
t.a
b
d
j
id + c
?
? + ?
CONCAT(?, b)
(SELECT ?)
(SELECT 5)
(SELECT a FROM u WHERE a = ?)
(SELECT MAX(u.a) FROM u WHERE u.a = t.a)
(SELECT x.b FROM u x ORDER BY t.a LIMIT 1)
(SELECT a FROM u)
(SELECT COUNT(*) FROM t WHERE a > (SELECT MIN(a) FROM u WHERE u.id = t.id))
EXISTS (SELECT 1 FROM u WHERE u.a = t.a)
a IN (SELECT a FROM u)
(a, b) NOT IN (SELECT a, b FROM u)
a > ALL (SELECT a FROM u)
a = ANY (SELECT a FROM w)
RAND()
RAND(5)
RAND(a)
COUNT(*)
SUM(a)
COUNT(DISTINCT a, b)
GROUP_CONCAT(DISTINCT b ORDER BY a DESC SEPARATOR '|')
AVG(a) + a
MAX(RAND(3))
@v
@v := a
@n
@@max_connections
@@session.sql_mode
ROW(1, a)
ROW(1, 2) = ROW(a, ?)
(a, b) IN ((1, 'one'), (2, ?))
CASE a WHEN 1 THEN b WHEN ? THEN d ELSE c END
CASE WHEN a > 1 THEN a END
ROW_NUMBER() OVER (ORDER BY a)
SUM(a) OVER (PARTITION BY b)
LAG(b, ?, a) OVER (ORDER BY d, id)
NTILE(?) OVER (ORDER BY id)
MIN(b) OVER (ORDER BY id ROWS BETWEEN ? PRECEDING AND 1 FOLLOWING)
COUNT(*) OVER (ORDER BY d RANGE INTERVAL ? DAY PRECEDING)
JSON_ARRAYAGG(c) OVER (ORDER BY id ROWS 1 PRECEDING)
JSON_ARRAY(a, b, c, d)
JSON_OBJECT('k', e)
j->'$.x'
j->>'$.x[0]'
CAST(b AS JSON)
CAST(a AS CHAR(3))
b COLLATE utf8mb4_bin
DEFAULT(a)
VALUES(a)
DEFAULT
*
t.*
NOW()
NOW() - INTERVAL a DAY
INTERVAL 1 DAY
DATE_ADD(d, INTERVAL ? HOUR)
LAST_INSERT_ID(a)
SLEEP(0)
GET_LOCK('x', 0)
UUID()
b LIKE 't%' ESCAPE '|'
b LIKE ? ESCAPE ?
b REGEXP '^t'
EXTRACTVALUE(CONCAT('<p>', b, '</p>'), '//p[1]')
MATCH (t.b) AGAINST ('two')
MATCH (t.b) AGAINST (? IN BOOLEAN MODE)
MATCH (t.b) AGAINST ('+t* -one "two"' IN BOOLEAN MODE)
MATCH (t.b) AGAINST ('one' WITH QUERY EXPANSION)
twice(a)
seen(id)
NOT EXISTS (SELECT 1 FROM u WHERE u.a = t.a AND u.b <> t.b)
a NOT IN (SELECT a FROM u WHERE u.id > t.id)
(SELECT SUM(x) FROM JSON_TABLE(t.j, '$.x[*]' COLUMNS (x INT PATH '$')) q)
(SELECT COUNT(*) FROM few WHERE few.a = t.a)
(SELECT k FROM u WHERE u.id = t.id)
(SELECT z FROM u WHERE u.id = t.id)
CONVERT(b USING utf16)
_gbk x'D6D0'
_utf16 x'00E9'
nosuch
nosuch(a)
a.b.c.d
1 / 0
9223372036854775807 + a
-a
NOT a
a <=> NULL
a BETWEEN ? AND 3
GROUPING(a)
ANY_VALUE(b)
BINARY b
""".strip().splitlines()

# The random cases nest these expressions inside each other.
AROUND = """
({e} + {f})
({e} = {f})
({e} AND {f})
({e} OR {f})
(NOT {e})
(-{e})
({e} IS NULL)
({e} <=> {f})
({e} IN ({f}, 1, NULL))
({e} IN (SELECT {f} FROM u))
({e} BETWEEN {f} AND 9)
({e} LIKE {f})
({e} DIV {f})
({e} | {f})
CONCAT({e}, {f})
COALESCE({e}, {f})
IF({e}, {f}, a)
CASE {e} WHEN {f} THEN 1 ELSE b END
CASE WHEN {e} THEN {f} END
(SELECT {e})
(SELECT {e} FROM u WHERE {f} LIMIT 1)
(SELECT {e} FROM u ORDER BY {f} LIMIT 1)
(SELECT {e} UNION SELECT {f} LIMIT 1)
EXISTS (SELECT {e} FROM u HAVING {f})
MAX({e})
SUM({e} + {f})
COUNT(DISTINCT {e})
GROUP_CONCAT({e} ORDER BY {f})
SUM({e}) OVER (PARTITION BY {f} ORDER BY a)
LAST_VALUE({e}) OVER (ORDER BY {f} DESC ROWS 1 PRECEDING)
LEAD({e}, 1, {f}) OVER (ORDER BY a)
MAX({e}) OVER (ORDER BY {f} RANGE BETWEEN 1 PRECEDING AND 1.5 FOLLOWING)
AVG({e}) OVER (ORDER BY d RANGE INTERVAL {f} HOUR PRECEDING)
JSON_ARRAY({e}, {f})
JSON_EXTRACT({e}, {f})
CAST({e} AS JSON)
CAST({e} AS DECIMAL(20,5))
CAST({e} AS CHAR)
CAST({e} AS DATETIME)
CAST({e} AT TIME ZONE 'UTC' AS DATETIME)
CONVERT({e} USING latin1)
({e} + INTERVAL {f} MONTH)
RAND({e})
LEAST({e}, {f})
GREATEST({e}, {f}, 3)
ABS({e})
ROUND({e}, {f})
SUBSTR({e}, {f})
NULLIF({e}, {f})
ROW({e}, {f})
(({e}, 1) = ({f}, 1))
@x := {e}
""".strip().splitlines()

PLACES = """
SELECT {e}
SELECT {e} FROM t
SELECT {e} AS x, {f} AS y FROM t ORDER BY x, y
SELECT DISTINCT {e} FROM t
SELECT a FROM t WHERE {e}
SELECT a FROM t WHERE a = {e}
SELECT a FROM t WHERE id = {e}
SELECT a FROM t WHERE b = {e} AND a > {f}
SELECT a FROM t WHERE d < {e} ORDER BY d DESC LIMIT 2
SELECT a FROM t WHERE a IN (1, {e})
SELECT a FROM t WHERE id NOT IN ({e}, {f})
SELECT a FROM t WHERE b LIKE {e}
SELECT a FROM t WHERE b LIKE 'x' ESCAPE {e}
SELECT a FROM t WHERE a BETWEEN {e} AND {f}
SELECT a FROM t WHERE {e} IS NULL OR a = 1
SELECT t.a FROM t JOIN u ON {e}
SELECT t.a FROM t LEFT JOIN u ON u.a = {e}
SELECT t.a FROM t LEFT JOIN u ON u.id = t.a AND {e} WHERE {f}
SELECT t.a, x.b FROM t JOIN u x ON x.id = t.id WHERE x.a = {e}
SELECT COUNT(*) FROM t GROUP BY {e}
SELECT {e}, COUNT(*) FROM t GROUP BY 1 WITH ROLLUP
SELECT (SELECT {e}) x, COUNT((SELECT x)) FROM t GROUP BY id HAVING COUNT(x) >= 0
SELECT t.b, x.* FROM t, LATERAL (SELECT t.b p, t.b q, COUNT({e}) n GROUP BY p, q WITH ROLLUP) x
SELECT (SELECT 1 FROM DUAL WHERE MAX({e}) > COUNT(*)) FROM t GROUP BY a
(SELECT {e} FROM t ORDER BY 1 LIMIT 2) UNION SELECT {f} FROM t
SELECT {e}, SUM(a) FROM t GROUP BY a, b, c, d, e HAVING {f}
SELECT MAX({e}), COUNT({e}), COUNT(DISTINCT {e}), SUM({e}), AVG({e}), BIT_XOR({e}), STD({e}) FROM t
SELECT GROUP_CONCAT({e} ORDER BY {f}) FROM t
SELECT JSON_ARRAY({e}), JSON_OBJECT('k', {e}) FROM t
SELECT RANK() OVER w, CUME_DIST() OVER (w ROWS 1 PRECEDING) FROM t WINDOW w AS (PARTITION BY {e} ORDER BY {f})
SELECT FIRST_VALUE({e}) OVER (ORDER BY {f}), BIT_OR({e}) OVER (ORDER BY id ROWS 1 PRECEDING) FROM t
SELECT a, SUM({e}) OVER (ORDER BY {f}) FROM t GROUP BY a WITH ROLLUP
SELECT * FROM (SELECT a, ROW_NUMBER() OVER (PARTITION BY a ORDER BY {e}) n FROM t) q WHERE n = {f} AND a = 2
SELECT * FROM t, LATERAL (SELECT {e} AS x FROM u WHERE u.a = t.a OR {f}) q
SELECT * FROM t LEFT JOIN LATERAL (SELECT t.a + 1 AS x, {e} AS y ORDER BY {f} LIMIT 1) q ON q.x = {e}
SELECT a FROM t HAVING {e}
SELECT a FROM t ORDER BY {e}
SELECT a FROM t ORDER BY {e} DESC, a LIMIT 2
SELECT a FROM t LIMIT {e}
SELECT a FROM t LIMIT 1 OFFSET {e}
SELECT a FROM t WHERE a > {e} LIMIT 2 FOR UPDATE
SELECT a FROM t UNION SELECT {e} ORDER BY {f}
SELECT {e} FROM t UNION ALL SELECT {f} FROM t LIMIT 5
SELECT {e} FROM t INTERSECT SELECT {f} FROM t
SELECT * FROM (SELECT {e} AS x FROM t) q WHERE x = 1
SELECT q.x, COUNT(*) FROM (SELECT {e} AS x, a FROM t) q JOIN t ON t.a = q.a GROUP BY q.x
WITH c AS (SELECT {e} AS x FROM t) SELECT * FROM c, c AS k
WITH RECURSIVE c AS (SELECT 1 AS n UNION ALL SELECT n + 1 FROM c WHERE n < 3 AND {e}) SELECT * FROM c
VALUES ROW({e}, 1), ROW({f}, 2)
SELECT {e} FROM t LIMIT 1 INTO @x
SELECT d + INTERVAL {e} DAY, INTERVAL(2, {e}, 3), DATE_SUB({f}, INTERVAL '1:1' HOUR_MINUTE) FROM t
SELECT TIMESTAMPDIFF(MINUTE, {e}, d), TIMESTAMPADD(WEEK, {e}, d), EXTRACT(YEAR_MONTH FROM {e}) FROM t
SELECT TRIM(LEADING {e} FROM b), POSITION({e} IN b), CHAR({e} USING utf8mb4), SUBSTRING(b FROM {e} FOR 2) FROM t
SELECT ROW({e}, 1) = ROW({f}, 1), ({e}, 1) IN ((1, 1), (2, 2)) FROM t
SELECT SUM(a) OVER (ORDER BY {e}) FROM t
SELECT (SELECT COUNT(*) FROM u WHERE u.a = {e}) FROM t
SELECT (SELECT {e} FROM u ORDER BY {f} LIMIT 1) FROM t
SELECT * FROM t WHERE MATCH (b) AGAINST ({e}) ORDER BY {f}
SELECT * FROM t WHERE MATCH (b) AGAINST ({e} IN BOOLEAN MODE) > {f}
SELECT t.a, q.* FROM t, JSON_TABLE({e}, '$[*]' COLUMNS (n FOR ORDINALITY, x INT PATH '$' DEFAULT '1' ON ERROR, y VARCHAR(9) EXISTS PATH '$.a', NESTED PATH '$[*]' COLUMNS (z JSON PATH '$'))) q WHERE {f}
SELECT t.a, q.x FROM t LEFT JOIN JSON_TABLE(t.j, '$.x[*]' COLUMNS (x DECIMAL(4,1) PATH '$' NULL ON EMPTY)) q ON q.x = {e}
SELECT a FROM t WHERE a = {e} OR b = {f} OR d = {e}
SELECT a FROM t WHERE EXISTS (SELECT 1 FROM u WHERE u.a = t.a AND {e}) AND NOT EXISTS (SELECT 1 FROM u WHERE u.id = t.id AND u.b = {f})
SELECT a FROM t WHERE a IN (SELECT a FROM u WHERE {e}) AND id NOT IN (SELECT id FROM u WHERE b = {f})
SELECT /*+ NO_INDEX(u) */ t.a FROM t JOIN u ON u.b = t.b AND u.a = {e} WHERE {f}
SELECT k, z FROM u WHERE k = {e} OR z > {f} ORDER BY k DESC, z
SELECT * FROM few WHERE a = {e} AND c > {f} ORDER BY c
SELECT * FROM both_ LEFT JOIN own ON own.a = {e} WHERE {f}
SELECT a, {e} FROM own WHERE b = {f} ORDER BY a DESC
EXPLAIN SELECT a, {e} FROM t WHERE a = {f}
EXPLAIN FORMAT=TREE SELECT a FROM t WHERE {e}
EXPLAIN UPDATE t SET a = {e} WHERE {f}
INSERT INTO t (a) VALUES ({e}); SELECT a FROM t
INSERT INTO t (a) VALUES ((SELECT {e})); SELECT a FROM t
INSERT INTO t (b, c, d, j) VALUES ({e}, {f}, {e}, {f}); SELECT a, b, c, d, e, j FROM t
INSERT INTO t SET a = 5, c = {e}
INSERT IGNORE INTO t (id, a) VALUES (1, {e})
INSERT INTO t (id, a) VALUES (1, 5) ON DUPLICATE KEY UPDATE a = {e}; SELECT a FROM t
INSERT INTO t (id, a) VALUES (1, 5), (2, 6) AS new ON DUPLICATE KEY UPDATE a = {e}, b = {f}; SELECT a, b FROM t
INSERT INTO t (id, a) SELECT id, a FROM u ON DUPLICATE KEY UPDATE a = {e}; SELECT a FROM t
INSERT INTO t (a, b) SELECT {e}, {f} FROM t; SELECT a, b FROM t
INSERT INTO t (a) (SELECT {e} UNION SELECT {f}) LIMIT 1
REPLACE INTO t (id, a) VALUES (1, {e}); SELECT a FROM t
REPLACE INTO t (id, a) SELECT id, {e} FROM u
UPDATE t SET a = {e}; SELECT a FROM t
UPDATE t SET a = {e}, b = {f}, c = a + 1 WHERE id = 1; SELECT a, b, c FROM t
UPDATE t SET a = 1 WHERE {e}
UPDATE t SET a = 1 WHERE a = {e} ORDER BY {f} LIMIT 1
UPDATE t SET a = a + 1 ORDER BY id LIMIT {e}
UPDATE t JOIN u ON u.id = t.id SET t.a = {e}, t.b = u.b WHERE {f}; SELECT a, b FROM t
UPDATE t LEFT JOIN u ON u.a = {e} SET t.a = u.a; SELECT a FROM t
DELETE FROM t WHERE {e}; SELECT a FROM t
DELETE FROM t WHERE a > {e} ORDER BY {f} DESC LIMIT 1; SELECT a FROM t
DELETE t FROM t JOIN u ON u.id = t.id WHERE {e}; SELECT a FROM t
INSERT INTO few (a, b) VALUES ({e}, {f}) ON DUPLICATE KEY UPDATE a = {e}; SELECT a, b FROM t
INSERT INTO few (id, a) SELECT id + 5, {e} FROM u; SELECT a FROM t
REPLACE INTO few (id, b) VALUES (1, {e}); SELECT a, b FROM t
UPDATE few SET a = {e}, b = {f} WHERE c > 0; SELECT a, b FROM t
UPDATE few SET a = a + 1 WHERE {e} ORDER BY {f} LIMIT 1; SELECT a FROM t
UPDATE both_ SET a = {e} WHERE {f}; SELECT a FROM t
UPDATE both_ JOIN own ON own.a = both_.a SET both_.b = {e}, own.b = {f}; SELECT b FROM u; SELECT b FROM own
INSERT INTO both_ (id, a) VALUES (9, {e})
SELECT more, COUNT(*) FROM both_ WHERE more > {e} GROUP BY more HAVING {f}
DELETE FROM few WHERE {e} ORDER BY {f} LIMIT 2; SELECT a FROM t
DELETE few FROM few JOIN u ON u.a = few.a WHERE {e}; SELECT a FROM t
INSERT INTO own (a, b) VALUES ({e}, {f}) ON DUPLICATE KEY UPDATE b = {e}; SELECT a, b FROM own
UPDATE own SET a = {e} WHERE b = {f}; SELECT a, b FROM own
DELETE FROM own WHERE {e}; SELECT a, b FROM own
UPDATE u SET k = {e}, z = {f}; SELECT k, z, HEX(k), LENGTH(z) FROM u ORDER BY z, k
SET @x = {e}; SELECT @x
SET @x = {e}, @y := {f}; SELECT @x, @y
SET SESSION sort_buffer_size = {e}; SET SESSION sort_buffer_size = DEFAULT
SET sql_mode = {e}; SELECT @@sql_mode; SET sql_mode = DEFAULT
SET timestamp = {e}; SELECT NOW(); SET timestamp = DEFAULT
SET time_zone = {e}; SELECT NOW(); SET time_zone = DEFAULT
SET character_set_results = {e}; SET NAMES utf8mb4
DO {e}
DO {e}, {f}
DO SUM({e}), LAG({f}) OVER ()
SHOW TABLES WHERE {e}
SHOW FULL TABLES FROM f WHERE Tables_in_f = {e}
SHOW COLUMNS FROM t WHERE Field = {e}
SHOW FULL COLUMNS FROM t WHERE {e}
SHOW VARIABLES WHERE Variable_name = {e}
SHOW GLOBAL VARIABLES WHERE {e} AND Variable_name = 'autocommit'
SHOW STATUS WHERE Variable_name = {e}
SHOW INDEX FROM t WHERE Key_name = {e}
SHOW TABLE STATUS WHERE Name = {e}
SHOW DATABASES WHERE {e}
SHOW CHARACTER SET WHERE Charset = {e}
SHOW COLLATION WHERE Collation = {e}
SHOW TABLES LIKE {e}
SHOW WARNINGS LIMIT {e}
SELECT table_name FROM information_schema.tables WHERE table_schema = 'f' AND {e}
SELECT column_name FROM information_schema.columns WHERE table_name = {e}
CREATE TABLE x (a INT DEFAULT ({e}), k INT); INSERT INTO x (k) VALUES (1); INSERT INTO x VALUES (DEFAULT, 2); SELECT a FROM x; SHOW CREATE TABLE x; UPDATE x SET a = DEFAULT; DROP TABLE x
CREATE TABLE x (k INT, b VARCHAR(30) DEFAULT ({e}), j JSON DEFAULT ({f})); INSERT INTO x (k) VALUES (1); SELECT * FROM x; ALTER TABLE x ADD COLUMN l INT FIRST; INSERT INTO x (k) SELECT 2; DROP TABLE x
CREATE TABLE x (k INT DEFAULT {e}); INSERT INTO x () VALUES (); SELECT * FROM x; DROP TABLE x
CREATE TABLE x (k INT); INSERT INTO x VALUES (1); ALTER TABLE x ADD COLUMN a INT DEFAULT ({e}); SELECT * FROM x; INSERT INTO x (k) VALUES (2); SELECT * FROM x; DROP TABLE x
CREATE TABLE x (k INT, a INT); ALTER TABLE x ALTER COLUMN a SET DEFAULT ({e}); INSERT INTO x (k) VALUES (2); SELECT * FROM x; DROP TABLE x
CREATE TABLE x (a INT, g INT AS ({e})); INSERT INTO x (a) VALUES (1); DROP TABLE x
CREATE TABLE x (a INT, CHECK ({e})); INSERT INTO x (a) VALUES (1); DROP TABLE x
CREATE TABLE x (a INT, b INT, KEY (({e}))); INSERT INTO x (a) VALUES (1); DROP TABLE x
CREATE TABLE x (a INT) PARTITION BY HASH ({e}); DROP TABLE x
CREATE TABLE x (a BIT(9)) PARTITION BY RANGE (a) (PARTITION p VALUES LESS THAN ({e})); SELECT * FROM x WHERE a < {f}; DROP TABLE x
CREATE TABLE x (a INT, d TIME) PARTITION BY LIST COLUMNS (a, d) (PARTITION p VALUES IN (({e}, {f}))); SHOW CREATE TABLE x; DROP TABLE x
CREATE TABLE x (a INT, d DATE) PARTITION BY RANGE (a) SUBPARTITION BY HASH ({e}) SUBPARTITIONS 2 (PARTITION p VALUES LESS THAN (9)); INSERT INTO x (a) VALUES (1); SELECT * FROM x WHERE {e} = {f}; SHOW CREATE TABLE x; DROP TABLE x
CREATE TABLE x AS SELECT {e} AS c, {f} AS k FROM t; SHOW CREATE TABLE x; INSERT INTO x SELECT * FROM x; SELECT * FROM x; DROP TABLE x
CREATE TABLE x (c VARCHAR(5)) SELECT {e} AS c FROM t; SELECT * FROM x; DROP TABLE x
CREATE VIEW v AS SELECT {e} AS c, a FROM t; SELECT * FROM v; SELECT c, COUNT(*) FROM v WHERE a = 2 GROUP BY c; SHOW CREATE VIEW v; SHOW COLUMNS FROM v; DROP VIEW v
CREATE VIEW v AS SELECT a FROM t WHERE {e}; SELECT * FROM v JOIN v AS k; BEGIN; DELETE FROM v; SELECT a FROM t; ROLLBACK; DROP VIEW v
CREATE VIEW v AS SELECT a, COUNT(*) FROM t GROUP BY a HAVING {e} ORDER BY {f}; SELECT * FROM v; ALTER VIEW v AS SELECT {f}; SELECT * FROM v; DROP VIEW v
CREATE VIEW v AS SELECT id, a, b FROM few WHERE {e} WITH CASCADED CHECK OPTION; BEGIN; INSERT INTO v VALUES (8, 1, 'x'); UPDATE v SET a = a + 1; SELECT * FROM v; DELETE FROM v WHERE a = 8; ROLLBACK; DROP VIEW v
CALL p({e}, @v)
CREATE PROCEDURE q(x INT) BEGIN DECLARE n INT DEFAULT {e};IF {f} THEN SET n = n + 1;END IF;SELECT n, x;END; CALL q(1); CALL q(NULL); DROP PROCEDURE q
CREATE PROCEDURE q(x INT) BEGIN DECLARE n VARCHAR(9);DECLARE c CURSOR FOR SELECT {e} FROM t WHERE a > x;DECLARE EXIT HANDLER FOR NOT FOUND SELECT n;OPEN c;LOOP FETCH c INTO n;END LOOP;END; CALL q(0); CALL q(1); DROP PROCEDURE q
CREATE PROCEDURE q(x INT) BEGIN CASE {e} WHEN x THEN SELECT 1;WHEN {f} THEN SELECT 2;ELSE UPDATE t SET a = x WHERE a = {f};END CASE;END; BEGIN; CALL q(1); SELECT a FROM t; ROLLBACK; DROP PROCEDURE q
CREATE FUNCTION r(x INT) RETURNS VARCHAR(9) READS SQL DATA RETURN {e}; SELECT r(1), r(a) FROM t; BEGIN; UPDATE t SET b = r(a); SELECT b FROM t; ROLLBACK; DROP FUNCTION r
CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.a = {e}, NEW.b = {f}; BEGIN; INSERT INTO t (a) VALUES (1); INSERT INTO few (a) SELECT 2; SELECT a, b FROM t; ROLLBACK; DROP TRIGGER g
CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW UPDATE u SET a = {e} WHERE u.id = OLD.id AND {f}; BEGIN; UPDATE t SET a = a + 1; SELECT a FROM u; ROLLBACK; DROP TRIGGER g
CREATE EVENT y ON SCHEDULE AT {e} ON COMPLETION PRESERVE DISABLE DO SET @x = 1; SHOW CREATE EVENT y; ALTER EVENT y ON SCHEDULE EVERY 1 DAY STARTS {f}; DROP EVENT IF EXISTS y
CREATE EVENT y ON SCHEDULE EVERY {e} HOUR ENDS '2037-01-01' + INTERVAL {f} DAY DISABLE DO UPDATE t SET a = {e}; SELECT * FROM information_schema.events WHERE event_schema = 'f'; DROP EVENT IF EXISTS y
CREATE TEMPORARY TABLE x (k INT DEFAULT ({e}), b TEXT DEFAULT ({f}), KEY (k)); INSERT INTO x (k) VALUES (1); INSERT INTO x () VALUES (); SELECT * FROM x; DROP TEMPORARY TABLE x
CREATE TEMPORARY TABLE x SELECT {e} AS c, {f} AS k; INSERT INTO x VALUES (1, 2); SELECT * FROM x; DROP TEMPORARY TABLE x
CREATE TABLE x (b VARCHAR(20) CHARACTER SET gbk, k VARCHAR(20) CHARACTER SET utf16, KEY (b), FULLTEXT (b)); INSERT INTO x VALUES ({e}, {f}); SELECT * FROM x WHERE b = {e} OR k = {f}; SELECT * FROM x WHERE MATCH (b) AGAINST ('two'); DROP TABLE x
KILL QUERY {e}
PREPARE q FROM {e}; EXECUTE q
PREPARE q FROM 'SELECT ?'; EXECUTE q USING {e}
SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = {e}
HANDLER t READ a = ({e})
""".strip().splitlines()

VALUES = (1, 2, 0, -1, None, b"two", b"", b"x", 2.5, 1 << 63, b"2024-02-29", b"a", b"autocommit", b'{"x": 1}', b"|")
VOLATILE = re.compile(
    r"EXPLAIN|SHOW WARNINGS|EXECUTE q|RAND\(\)|NOW\(|UUID|SLEEP|@v|@x|GET_LOCK|STATUS|LAST_INSERT_ID|SHOW (?:GLOBAL )?VARIABLES|timestamp|KILL"
)
CHANGES = re.compile(r"INSERT|REPLACE|UPDATE|DELETE")


class Places:
    """The first cases are all pairs of a place and an expression, in the seed's order. Later cases
    nest random expressions."""

    name = "places"

    def __init__(self, options, known):
        self.seed = options.seed
        self.pairs = [(place, expression) for place in PLACES for expression in EXPRESSIONS]
        random.Random(options.seed).shuffle(self.pairs)

    def pieces(self, number):
        """Returns the random generator of the case, its place, and the expressions for {e} and {f}."""
        rng = random.Random(f"{self.seed} places {number}")
        if number < len(self.pairs):
            place, expression = self.pairs[number]
            return rng, place, expression, rng.choice(("1", "a", "b", "?", "NULL", "a > 1"))
        return rng, rng.choice(PLACES), nested(rng, 3), nested(rng, 2)

    def ways(self, number):
        """Yields the same steps as text, with EXECUTE, and with the binary protocol."""
        rng, place, e, f = self.pieces(number)
        texts = place.replace("{e}", e).replace("{f}", f).split("; ")
        first, then = texts[0], [Step("text", bare(text)) for text in texts[1:]]
        values = tuple(rng.choice(VALUES) for _ in range(parameters_of(first)))
        inside = CHANGES.match(first) is not None
        for way in ("execute", "binary") if values else ("text", "execute", "binary")[: 2 + (number % 4 == 0)]:
            steps = [Step(way, first, values), *then]
            steps = [Step("text", "BEGIN"), *steps, Step("text", "ROLLBACK")] if inside else steps
            yield [Step("text", tmp_table_size(number)), *steps]

    def begin(self, runner):
        """Does nothing, because the cases need only the schema."""

    def case(self, runner, number):
        ways = list(self.ways(number))
        self.check(ways, [runner.run(steps) for steps in ways])

    @staticmethod
    def check(ways, answers):
        """Checks that a prepared statement gives the same answer as its text."""
        first = 2 if ways[0][1].text == "BEGIN" else 1
        text, execute = answers[:2]
        is_volatile = VOLATILE.search(" ".join(step.text for step in ways[0]))
        if ways[0][first].values or is_volatile or 1295 in execute or text == execute:
            return
        for said, prepared, shown in zip(text, execute, ways[0]):
            if said != prepared:
                steps = "\n".join(map(str, ways[0]))
                raise Fault("differs when prepared: " + shown.text, f"text: {said}\nprepared: {prepared}\n{steps}")


def nested(rng, depth):
    if depth == 0 or rng.random() < 0.3:
        return rng.choice(EXPRESSIONS)
    around = rng.choice(AROUND)
    return around.replace("{e}", nested(rng, depth - 1)).replace("{f}", nested(rng, depth - 1))


def parameters_of(text):
    """Counts the question marks outside of strings."""
    return re.sub(r"'[^']*'", "", text).count("?")


def bare(text):
    """Replaces the parameters of a follow-up statement, which always runs as text."""
    return text.replace("?", "1")
