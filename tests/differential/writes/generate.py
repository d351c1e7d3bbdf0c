"""Draws stored programs that write, and scripts that call them from every place where an expression can stand."""
import random
import re

FUNCTION_COUNT, PROCEDURE_COUNT = 6, 4

# `t` shows row locks, `u` refuses duplicates, `w` has a trigger, and another session changes `r` to show snapshots.
TABLES = ["CREATE TABLE t (id INT PRIMARY KEY, n INT)", "CREATE TABLE u (id INT PRIMARY KEY)", "CREATE TABLE w (id INT PRIMARY KEY, n INT)",
          "CREATE TABLE r (id INT PRIMARY KEY, n INT)", "CREATE TABLE log (n INT)", "CREATE TABLE one (n INT)",
          "CREATE TABLE sink (id INT PRIMARY KEY, n INT)",
          "CREATE TRIGGER noted AFTER UPDATE ON w FOR EACH ROW INSERT INTO log VALUES (NEW.n)",
          "CREATE PROCEDURE bump(x INT) UPDATE t SET n = n + 10 WHERE id = x", "CREATE PROCEDURE ignore_both(x INT, y INT) BEGIN END",
          "CREATE FUNCTION half() RETURNS INT DETERMINISTIC BEGIN CALL bump(1); SAVEPOINT inside; CALL bump(2); ROLLBACK TO inside; RETURN 1; END",
          "CREATE FUNCTION note() RETURNS INT DETERMINISTIC BEGIN INSERT INTO scratch VALUES (1); RETURN 1; END",
          "CREATE FUNCTION ticket() RETURNS INT DETERMINISTIC BEGIN UPDATE t SET n = n + 1 WHERE id = 1; RETURN 1; END",
          "CREATE VIEW tickets AS SELECT ticket() AS n"]
ROWS = {"t": "(1, 0), (2, 0), (3, 0)", "u": "(1)", "w": "(1, 0)", "r": "(1, 0)", "log": "(0)", "one": "(0)", "sink": "(1, 0)", "scratch": "(0)"}

# In these lists, {x} becomes a number from 1 to 3, {f} a call of a function, {v} a view of such a call, and {p} a call of a procedure.
FUNCTION_STEPS = [
    "UPDATE t SET n = n + 1 WHERE id = x", "UPDATE t SET n = n + 1 WHERE id = {x}", "INSERT INTO log VALUES (x)", "INSERT INTO u VALUES (x)",
    "REPLACE INTO u VALUES (x)", "DELETE FROM u WHERE id = x", "UPDATE w SET n = n + 1 WHERE id = 1",
    "SELECT n INTO v FROM t WHERE id = x FOR UPDATE", "SELECT n INTO v FROM r WHERE id = 1", "SET v = x", "CALL bump(x)",
    "IF x = 3 THEN SIGNAL SQLSTATE '45000'; END IF", "IF x = 1 THEN INSERT INTO log VALUES (7); END IF",
    "BEGIN DECLARE CONTINUE HANDLER FOR 1062 SET v = 9; INSERT INTO u VALUES (x); END",
    "SET v = {f}", "DO {f}", "IF {f} > 0 THEN SET v = 1; END IF", "RETURN {f}"]
CALLS = [
    "SELECT {f}", "SELECT {f}, {f}", "DO {f}", "SET @a = {f}", "SET @a = {f}, @b = {f}", "SELECT {f} INTO @a", "SELECT * FROM {v}",
    "SELECT (SELECT {f})", "SELECT {f} UNION ALL SELECT {f}", "VALUES ROW({f})", "WITH c AS (SELECT {f} AS n) SELECT n FROM c",
    "SET @a = (SELECT n FROM {v})", "SELECT {f} FROM sink WHERE id = 1", "UPDATE sink SET n = {f} WHERE id = 1",
    "REPLACE INTO sink VALUES (2, {f})", "INSERT INTO sink VALUES (1, {f})", "CALL ignore_both({f}, {f})", "CALL bump(1 + {f} % 3)",
    "PREPARE s FROM 'SELECT {f}'; EXECUTE s", "PREPARE s FROM 'DO {f}'; EXECUTE s; EXECUTE s",
    "SELECT {f} UNION ALL SELECT 99 INTO @a", "SELECT half()", "DO note()", "SELECT * FROM tickets", "CALL {p}"]
CLIENT_CALLS = [*CALLS, "CALL {p}", "CALL {p}", "CALL {p}", "SET @a = {f}, sql_mode = 'unknown'",
                "EXPLAIN ANALYZE SELECT {f} FROM sink WHERE n >= 0 AND id < 2", "SHOW VARIABLES WHERE Variable_name = 'port' AND {f} < 0"]
PLAIN = ["UPDATE t SET n = n + 100 WHERE id = {x}", "INSERT INTO u VALUES ({x})", "SELECT n FROM r", "SELECT 1", "DO 1", "SET @a = (SELECT 1)",
         "SELECT SUM(n) FROM t"]
CONTROL = ["COMMIT", "COMMIT", "ROLLBACK", "START TRANSACTION", "SAVEPOINT a; CALL bump({x})", "ROLLBACK TO a",
           "SET autocommit = 0", "SET autocommit = 1"]
CLIENT_CONTROL = [*CONTROL, "COMMIT AND CHAIN", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"]
PROCEDURE_CALLS = [
    *CALLS, "SET v = {f}", "SET tiny = 1000 + {f}", "SELECT {f} INTO v", "SELECT 1000 + {f} INTO tiny", "IF {f} >= 0 THEN SET v = 1; END IF",
    "CASE {f} WHEN 0 THEN SET v = 1; ELSE SET v = 2; END CASE", "WHILE {f} < 0 DO SET v = 1; END WHILE",
    "REPEAT SET v = 1; UNTIL {f} >= 0 END REPEAT", "BEGIN DECLARE d INT DEFAULT {f}; END",
    "BEGIN DECLARE c CURSOR FOR SELECT {f}; OPEN c; FETCH c INTO v; CLOSE c; END"]

LOCKED = "LOCK TABLES " + ", ".join(f"{table} WRITE" for table in ROWS if table != "scratch")
# The statements before and after the drawn ones. `xid` becomes a name that no other run uses.
FRAMES = [*[([], [end]) for end in ("COMMIT", "COMMIT", "COMMIT", "ROLLBACK", "SET autocommit = 1")],
          (["XA START 'xid'"], ["XA END 'xid'", "XA COMMIT 'xid' ONE PHASE"]),
          (["XA START 'xid'"], ["XA END 'xid'", "XA PREPARE 'xid'; SET autocommit = 1; XA COMMIT 'xid'"]),
          ([LOCKED], ["UNLOCK TABLES", "COMMIT"])]


class Names(dict):
    """Fills the fields of a template. Only the first `functions` functions and `procedures` procedures exist yet."""

    def __init__(self, draw, functions, procedures):
        self.draw, self.functions, self.procedures = draw, functions, procedures

    def __missing__(self, field):
        x, function = self.draw.randint(1, 3), self.draw.randrange(self.functions or 1)
        return {"x": x, "v": f"v{function}", "f": f"f{function}({x})" if self.functions else x,
                "p": f"p{self.draw.randrange(self.procedures)}()" if self.procedures else f"bump({x})"}[field]

    def statements(self, lists, weights, count):
        return [self.draw.choice(templates).format_map(self) for templates in self.draw.choices(lists, weights, k=count)]


def programs_of(draw):
    for i in range(FUNCTION_COUNT):
        body = "; ".join(Names(draw, i, 0).statements([FUNCTION_STEPS], [1], draw.randint(1, 3)))
        if re.search(r"\bf\d", body):  # Tessera assumes that a function which calls another one uses a table.
            body += "; IF x = 9 THEN DELETE FROM one; END IF"
        yield (f"CREATE FUNCTION f{i}(x INT) RETURNS INT {draw.choice(['DETERMINISTIC', 'READS SQL DATA'])} "
               f"BEGIN DECLARE v INT DEFAULT 0; {body}; RETURN v; END")
        yield f"CREATE VIEW v{i} AS SELECT f{i}({draw.randint(1, 3)}) AS n FROM one"
    for i in range(PROCEDURE_COUNT):
        body = "; ".join(Names(draw, FUNCTION_COUNT, i).statements([PROCEDURE_CALLS, PLAIN, CONTROL], [6, 2, 1], draw.randint(1, 4)))
        handler = draw.choice(["", "DECLARE CONTINUE HANDLER FOR 1062, 1172, 1264, 1644 SET v = 0;"])
        yield f"CREATE PROCEDURE p{i}() BEGIN DECLARE v INT; DECLARE tiny TINYINT; {handler} {body}; END"


def script_of(draw):
    before, after = draw.choice(FRAMES)
    drawn = Names(draw, FUNCTION_COUNT, PROCEDURE_COUNT).statements([CLIENT_CALLS, PLAIN, CLIENT_CONTROL], [6, 2, 2], draw.randint(1, 5))
    if before == [LOCKED]:  # MySQL would need a second lock on a table that two routines of a statement use.
        drawn = [re.sub(r"\bf\d\(\d\)", "ticket()", sql) for sql in drawn if not re.search(r"\b[pv]\d|tickets|bump\(1 \+|TRANSACTION ISO", sql)]
    return [f"SET autocommit = {draw.choice([0, 0, 1])}", *before, *drawn, *after, "SELECT SUM(n) FROM scratch"]


def cases_of(seed, count):
    """Returns the statements that create the tables and programs, and `count` scripts."""
    draw = random.Random(seed)
    return [*TABLES, *programs_of(draw), "CREATE TEMPORARY TABLE scratch (n INT)"], [script_of(draw) for _ in range(count)]
