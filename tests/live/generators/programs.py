"""Generates statements that fire triggers and loops of INSERTs, with errors at random rows.

A case has a twin whose programs set a user variable at each row. That keeps Tessera from holding
writes back (sql/dml/hold.h), so the twin shows what the order of single rows gives.
"""
import random

import pymysql

TABLES = [
    "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, k INT, n TINYINT NOT NULL DEFAULT 0, UNIQUE (k))",
    "CREATE TABLE log (id INT AUTO_INCREMENT PRIMARY KEY, what CHAR(2), k INT)",
    "CREATE TABLE once (id INT AUTO_INCREMENT PRIMARY KEY, k INT, UNIQUE (k))",
    "CREATE TABLE heap (k INT)",
    "CREATE TABLE total (id INT PRIMARY KEY, n INT)",
    "CREATE TABLE child (k INT, FOREIGN KEY (k) REFERENCES total (id))",
    "CREATE TABLE source (id INT PRIMARY KEY, k INT, n INT)",
    "CREATE FUNCTION counted() RETURNS INT READS SQL DATA RETURN (SELECT COUNT(*) FROM t)",
    "CREATE FUNCTION logged(v INT) RETURNS INT DETERMINISTIC BEGIN INSERT log (what, k) VALUES ('f', v); RETURN v; END",
    "CREATE FUNCTION noted(v INT) RETURNS INT DETERMINISTIC BEGIN SET @b = @b + 1; RETURN v; END",
    "CREATE FUNCTION last_id() RETURNS INT NO SQL RETURN LAST_INSERT_ID()",
    "CREATE PROCEDURE note(v INT) INSERT log (what, k) VALUES ('p', v)",
]
STATE = ["SELECT LAST_INSERT_ID(), @a, @b", "INSERT log (what) VALUES ('z')", "INSERT once () VALUES ()",
         *(f"SELECT * FROM {table} ORDER BY 1" for table in ("t", "log", "once", "heap", "total", "child"))]
# {k} is a value of the row, and {some} is true for few rows.
QUIET = [
    "INSERT log (what, k) VALUES ('{tag}', {k})",
    "INSERT log (what, k) VALUES ('{tag}', {id})",
    "IF {k} % 2 THEN INSERT log (what, k) VALUES ('a', {k}); ELSE INSERT log (what, k) VALUES ('b', {k}); END IF",
    "INSERT log VALUES (IF({some}, 1000 + {k}, NULL), '{tag}', {k})",
    "INSERT once (k) VALUES ({k})",
    "INSERT once (k) VALUES ({k} % 17)",
    "INSERT heap VALUES ({k})",
    "INSERT child VALUES (IF({some}, 9, 1))",
    "UPDATE total SET n = n * 3 % 1000 + {k} WHERE id = {k} % 3",
    "SET v = (SELECT n FROM total WHERE id = 1)",
    "IF {some} THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '{tag}'; END IF",
    "CALL note({k})",
]
LOUD = [
    "SET @a = @a + 1",
    "IF {some} THEN SET @a = @a * 2 + {k}; END IF",
    "IF {some} THEN INSERT heap VALUES (noted({k})); END IF",
    "IF {some} THEN INSERT heap VALUES (@a := @a + 1); END IF",
    "IF {some} THEN SELECT COUNT(*) INTO v FROM t; INSERT heap VALUES (v); END IF",
    "IF {some} THEN INSERT heap VALUES (counted()); END IF",
    "IF {some} THEN INSERT heap SELECT MAX(id) FROM log; END IF",
    "IF {some} THEN INSERT heap VALUES (last_id()); END IF",
    "IF {some} THEN DELETE FROM total WHERE id = 1; END IF",
    "INSERT heap VALUES (LAST_INSERT_ID())",
    "SET v = logged({k})",
]
HANDLERS = ["", "", "", "DECLARE CONTINUE HANDLER FOR SQLEXCEPTION INSERT heap VALUES (-{k});",
            "DECLARE EXIT HANDLER FOR 1062 INSERT heap VALUES (-{k});",
            "DECLARE CONTINUE HANDLER FOR SQLWARNING, 1452 SET v = v + 1;"]


def body(rng, pieces, **names):
    names["some"] = f"{names['k']} = {rng.randrange(60)}"
    return rng.choice(HANDLERS).format(**names), "".join(piece.format(**names) + "; " for piece in pieces)


def trigger(rng, number, event):
    time, row = rng.choice(["BEFORE", "AFTER"]), "OLD" if event == "DELETE" else "NEW"
    pieces = [rng.choice(LOUD if rng.random() < 0.2 else QUIET) for _ in range(rng.randint(0, 2))]
    if time == "BEFORE" and row == "NEW" and rng.random() < 0.5:
        pieces.append("SET NEW.n = NEW.n DIV 2 + v % 5")
    handler, steps = body(rng, pieces, k=f"{row}.k", id=f"{row}.id", tag=time[0] + event[0])
    return (f"CREATE TRIGGER g{number} {time} {event} ON t FOR EACH ROW "
            f"BEGIN DECLARE v INT DEFAULT 0; {handler} /*twin*/ {steps} END")


def procedure(rng):
    pieces = [rng.choice(QUIET[:8] + ["INSERT t VALUES ({k} + 100, {k} % 50, {k} * 3)"] * 3)]
    pieces += rng.sample(QUIET + LOUD + ["SET v = v + {k}"] * 10, rng.randint(0, 1))
    handler, steps = body(rng, pieces, k="i", id="v", tag="l")
    step = rng.choice(["SET i = i + 1", "FETCH c INTO i"])
    return (f"CREATE PROCEDURE p() BEGIN DECLARE i, v, j INT DEFAULT 0; DECLARE c CURSOR FOR SELECT k FROM source ORDER BY id;"
            f" {handler} OPEN c; WHILE j < {rng.randint(5, 70)} DO SET j = j + 1; {step}; /*twin*/ {steps} END WHILE; END")


def case(seed, path):
    """Returns the statements that prepare a case, and those whose outcomes count. It writes `path`."""
    rng = random.Random(seed)
    keys = rng.sample(range(12, 60), rng.randint(2, 30))
    for _ in range(rng.choice([0, 0, 1, 3])):
        keys[rng.randrange(len(keys))] = rng.choice([rng.randrange(12), rng.choice(keys)])
    rows = [(100 + i, k, 300 if rng.random() < 0.02 else i) for i, k in enumerate(keys)]
    with open(path, "w") as file:
        file.writelines("%d\t%d\t%d\n" % row for row in rows)
    ids = rng.choice([lambda i: i, lambda i: "NULL", lambda i: "NULL" if i % 3 else i * 2])
    values = ", ".join(f"({ids(i)}, {k}, {n})" for i, k, n in rows)
    select = f"SELECT {rng.choice(['id', 'NULL'])}, {rng.choice(['k', 'k', 'logged(k)'])}, n FROM source ORDER BY id"
    source, ignore = rng.choice([f"VALUES {values}", select]), rng.choice(["", "", "IGNORE"])
    statement, events = rng.choice([
        (f"INSERT t {source}", ["INSERT"]), (f"INSERT {ignore} t {source}", ["INSERT"]),
        (f"REPLACE t {source}", ["INSERT", "DELETE"]),
        (f"INSERT t VALUES {values} ON DUPLICATE KEY UPDATE n = n + 1", ["INSERT", "UPDATE"]),
        (f"LOAD DATA LOCAL INFILE '{path}' {rng.choice(['', 'REPLACE'])} INTO TABLE t "
         f"IGNORE {rng.randint(0, 1)} LINES", ["INSERT", "DELETE"]),
        (f"UPDATE {ignore} t SET k = k * {rng.choice([1, 5, -1])}, n = n + k * {rng.choice([1, 1, 30])} ORDER BY id", ["UPDATE"]),
        (f"DELETE FROM t WHERE id > {rng.randrange(6)} ORDER BY id", ["DELETE"]),
        ("CALL p()", []), ("CALL p()", [])])
    programs = [trigger(rng, i, rng.choice(events)) for i in range(rng.randint(1, 3))] if events else [procedure(rng)]
    prepare = ["INSERT t (k) VALUES " + ", ".join(f"({k})" for k in range(12)), "INSERT total VALUES (0, 0), (1, 0), (2, 0)",
               f"INSERT source VALUES {', '.join(map(str, rows))}", *programs, "SET @a = 0, @b = 0"]
    if not events or rng.random() < 0.5:
        prepare.append("BEGIN")
    return prepare, [statement, "SHOW WARNINGS", *STATE, "COMMIT"]


def outcome(cursor, statement):
    try:
        return cursor.execute(statement), cursor.lastrowid, cursor.fetchall()
    except pymysql.MySQLError as error:
        return error.args


def play(cursor, prepare, statements, twin=""):
    """Runs a case in a new database. `twin` is a statement for the beginning of each program's row."""
    for statement in ["DROP DATABASE IF EXISTS programs", "CREATE DATABASE programs", "USE programs", *TABLES, *prepare]:
        cursor.execute(statement.replace("/*twin*/", twin))
    return [outcome(cursor, statement) for statement in statements]
