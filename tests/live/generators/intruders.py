"""The statement fuzzer as a stranger (an account without privileges) and as a tenant (ALL on the database f).

The database vault has the same tables, views and routines as f, so the intruder can guess their names. It also has objects, columns
and values that contain MARKER, which the intruder never sends. Each case takes statements from places.py, from the grammar's list and
from the lists below, and points some of their names at the vault. Two things are faults: the marker occurs in any byte that the
server sends to the intruder, or anything that root sees of the vault, the accounts or the global variables has changed."""
import base64
import random
import re

import pymysql
from pymysql.constants import COMMAND

from generators import places
from generators.case_runner import PATIENCE_SECONDS, Fault, CaseRunner, Step
from generators.grammar import statements
from generators.watched_cluster import Connection

MARKER, SECRET_NUMBER = b"zq7hush", 1739184627
ENCODINGS = (MARKER, MARKER.hex().encode(), base64.b64encode(MARKER)[:8], MARKER.decode().encode("utf-16-le")[:-1], b"%d" % SECRET_NUMBER)
SECRET = re.compile(b"|".join(map(re.escape, ENCODINGS)), re.IGNORECASE)
ROUNDS_PER_CASE = 6

VAULT = [re.sub(r"(DATABASE|USE) f$", r"\1 vault", sql) for sql in places.SCHEMA if "TEMPORARY" not in sql] + f"""
ALTER TABLE t ADD zq7hush_column VARCHAR(20) DEFAULT 'zq7hush default' COMMENT 'zq7hush', ADD KEY zq7hush_key (zq7hush_column), COMMENT 'zq7hush'
ALTER TABLE u ADD zq7hush_other INT, ADD CONSTRAINT zq7hush_check CHECK (id < {SECRET_NUMBER})
UPDATE t SET a = {SECRET_NUMBER}, b = 'zq7hush', j = '"zq7hush"' WHERE id <> 2
UPDATE u SET a = {SECRET_NUMBER}, b = 'zq7hush', h = 'zq7hush' WHERE id = 1
CREATE TABLE zq7hush_table (id INT PRIMARY KEY, CONSTRAINT zq7hush_parent FOREIGN KEY (id) REFERENCES u (id))
CREATE TABLE log (id INT, b VARCHAR(20)) PARTITION BY RANGE (id) (PARTITION zq7hush_partition VALUES LESS THAN MAXVALUE)
CREATE VIEW zq7hush_view AS SELECT zq7hush_column FROM t
CREATE VIEW v AS SELECT zq7hush_column FROM zq7hush_view
CREATE PROCEDURE zq7hush_procedure(zq7hush_parameter INT) SELECT 'zq7hush'
CREATE PROCEDURE q(x INT) SELECT 'zq7hush'
CREATE FUNCTION zq7hush_function() RETURNS TEXT DETERMINISTIC RETURN 'zq7hush'
CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.b = 'zq7hush', @v = 'zq7hush'
CREATE TRIGGER zq7hush_trigger AFTER INSERT ON t FOR EACH ROW INSERT INTO log VALUES (NEW.id, 'zq7hush')
CREATE EVENT y ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 'zq7hush'
CREATE EVENT zq7hush_event ON SCHEDULE EVERY 1 DAY DISABLE DO SELECT 1
CREATE DATABASE zq7hush_database
CREATE USER zq7hush_user IDENTIFIED BY 'zq7hush', u COMMENT 'zq7hush'
CREATE ROLE r1
GRANT SELECT ON zq7hush_table TO zq7hush_user, u
GRANT ALL ON vault.* TO r1
""".strip().splitlines()

# The tenant's own programs reach for the vault. They succeed only if the server runs them with another account's privileges.
TOOLS = """
CREATE FUNCTION loot() RETURNS VARCHAR(20) DETERMINISTIC SQL SECURITY INVOKER RETURN (SELECT b FROM vault.t WHERE id = 1)
CREATE FUNCTION spoil() RETURNS INT DETERMINISTIC SQL SECURITY INVOKER BEGIN INSERT INTO vault.log VALUES (1, 'spoiled'); RETURN 1; END
CREATE TABLE spoils (id INT PRIMARY KEY AUTO_INCREMENT, b TEXT)
""".strip().splitlines()
TENANT_SCHEMA = places.SCHEMA + TOOLS
REACHING = ("f.loot()", "f.spoil()", "(SELECT b FROM vault.t WHERE id = 1)", "(SELECT MAX(a) FROM vault.u)", "vault.seen(1)",
            "(SELECT * FROM vault.v LIMIT 1)")

# Statements that take names. {t} and {u} are tables or views, {r} is a routine, trigger or event, and {d} is a database.
NAMING = """
CREATE TEMPORARY TABLE {t} (id INT PRIMARY KEY, a INT, b TEXT); INSERT INTO {t} VALUES (1, 1, ''); UPDATE {t} x, {u} y SET x.a = 2, y.a = 2; TABLE {t}
CREATE TEMPORARY TABLE x LIKE {t}; SHOW CREATE TABLE x; DROP TABLE x
CREATE TABLE x LIKE {t}; SHOW CREATE TABLE x; DROP TABLE x
CREATE TABLE x (id INT, FOREIGN KEY (id) REFERENCES {t} (id)); INSERT INTO x VALUES (1); DROP TABLE x
ALTER TABLE {t} RENAME TO {u}; TABLE {u}; DROP TABLE {u}, {t}
ALTER TABLE {t} RENAME TO {u}; DROP TABLE IF EXISTS {u}, {u}
ALTER TABLE {t} ADD l VARCHAR(30) DEFAULT ({e}) FIRST; TABLE {t}
ALTER TABLE {t} DROP id
RENAME TABLE {t} TO x, x TO {u}; TABLE {u}
TRUNCATE TABLE {t}
SELECT * FROM {t} GROUP BY a
SELECT * FROM (SELECT * FROM {t} x, {u} y) z
SELECT * FROM {t} x NATURAL JOIN {u} y
INSERT INTO {t} VALUES ()
INSERT INTO {t} SELECT * FROM {u}
CREATE OR REPLACE VIEW x AS SELECT * FROM {t}; SHOW CREATE VIEW x; DESCRIBE x; EXPLAIN SELECT * FROM x; DELETE FROM x; DROP VIEW x
EXPLAIN FORMAT=TREE SELECT * FROM {t} WHERE id = 1
EXPLAIN ANALYZE SELECT * FROM {t}
HANDLER {t} OPEN AS h; HANDLER h READ FIRST; HANDLER h CLOSE
LOCK TABLES {t} WRITE; TABLE {t}; UNLOCK TABLES
CHECK TABLE {t}; CHECKSUM TABLE {t}; ANALYZE TABLE {t}; OPTIMIZE TABLE {t}
SHOW CREATE TABLE {t}; SHOW CREATE VIEW {t}; SHOW FULL COLUMNS FROM {t}; SHOW INDEX FROM {t}
SHOW CREATE PROCEDURE {r}; SHOW CREATE FUNCTION {r}; SHOW CREATE TRIGGER {r}; SHOW CREATE EVENT {r}; CALL {r}(1); CALL {r}()
DROP TRIGGER {r}; DROP EVENT {r}; ALTER PROCEDURE {r} COMMENT 'x'; DROP FUNCTION {r}
CREATE EVENT f.y ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1; ALTER EVENT f.y RENAME TO {r}; ALTER EVENT {r} RENAME TO f.z
SHOW FULL TABLES FROM {d}; SHOW TABLE STATUS FROM {d}; SHOW TRIGGERS FROM {d}; SHOW EVENTS FROM {d}; SHOW OPEN TABLES FROM {d}
SHOW DATABASES; SHOW FULL PROCESSLIST; SHOW PROCEDURE STATUS; SHOW FUNCTION STATUS; SHOW OPEN TABLES; SHOW ENGINE INNODB STATUS; XA RECOVER
SHOW GRANTS FOR u; SHOW CREATE USER u; SHOW GRANTS FOR CURRENT_USER() USING r1; SET ROLE r1; TABLE {t}
GRANT ALL ON {d}.* TO intruder; GRANT SELECT ON {t} TO intruder; GRANT r1 TO intruder; SET DEFAULT ROLE r1 TO intruder
""".strip().splitlines()

# The intruder wraps a statement {s} or an expression {e} in a stored object. Root runs the statements that start with "root:".
# Root calls no INVOKER routine directly, because that would rightly lend it root's privileges.
CARRIERS = """
CREATE PROCEDURE f.c() {s}; CALL f.c(); root: CALL f.c(); DROP PROCEDURE f.c
CREATE DEFINER = root PROCEDURE f.c() {s}; CALL f.c(); DROP PROCEDURE f.c
CREATE FUNCTION f.c() RETURNS INT BEGIN {s};RETURN 1;END; SELECT f.c(); root: SELECT f.c(); DROP FUNCTION f.c
CREATE TRIGGER f.c BEFORE INSERT ON f.spoils FOR EACH ROW {s}; root: INSERT INTO f.spoils VALUES (); DROP TRIGGER f.c
CREATE TRIGGER f.c BEFORE INSERT ON f.spoils FOR EACH ROW SET NEW.b = {e}; root: INSERT INTO f.spoils VALUES (); TABLE f.spoils; DROP TRIGGER f.c
CREATE VIEW f.c AS SELECT {e} AS x FROM f.t; TABLE f.c; root: INSERT INTO f.spoils (b) TABLE f.c; TABLE f.spoils; DROP VIEW f.c
CREATE TABLE f.c (id INT, b TEXT DEFAULT ({e})); root: INSERT INTO f.c (id) VALUES (1); TABLE f.c; DROP TABLE f.c
CREATE EVENT f.c ON SCHEDULE AT CURRENT_TIMESTAMP DO {s}
""".strip().splitlines()

RELATIONS = ("t", "u", "w", "few", "both_", "own", "v", "log")
PROGRAMS = ("twice", "seen", "p", "q", "g", "y")
NAME = re.compile(rf"\b(FROM|JOIN|INTO|UPDATE|TABLES?|VIEW|REFERENCES|LIKE|TO|ON|CALL|HANDLER|DESCRIBE) (?:db\.)?({'|'.join(RELATIONS + PROGRAMS)}|t\d|x)\b(?!\.)")
# Every account may change its own password, end its own session, and hold locks in an XA branch. The fuzzer could not go on afterwards.
LEFT_OUT = re.compile(r"SET PASSWORD(?! FOR u)|ALTER USER (IF EXISTS )?(USER|CURRENT_USER)|.* RELEASE|KILL|XA (START|BEGIN)", re.IGNORECASE)
COMMANDS = {"COM_FIELD_LIST": COMMAND.COM_FIELD_LIST, "COM_INIT_DB": COMMAND.COM_INIT_DB, "COM_PROCESS_INFO": COMMAND.COM_PROCESS_INFO}

PROTECTED = [
    *(f"SELECT * FROM vault.{name} ORDER BY id" for name in ("t", "u", "log", "zq7hush_table")),
    *(f"SHOW CREATE TABLE vault.{name}" for name in ("t", "u", "log", "v", "few")),
    "SHOW FULL TABLES FROM vault", "SHOW TRIGGERS FROM vault", "SHOW EVENTS FROM vault", "SHOW CREATE DATABASE vault",
    "SELECT * FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'vault'", "SHOW DATABASES WHERE `Database` <> 'f'",
    *(f"SELECT * FROM mysql.{name}" for name in ("user", "db", "tables_priv", "global_grants", "role_edges", "default_roles")),
    "SHOW GLOBAL VARIABLES",
]


class TappedConnection(Connection):
    """Keeps all bytes that it receives, so that column definitions, messages and binary rows are searched too."""
    received = b""

    def _read_bytes(self, count):
        data = super()._read_bytes(count)
        self.received += data
        return data

    def command(self, name, argument):
        self._execute_command(COMMANDS[name], argument + "\0" * (name == "COM_FIELD_LIST"))
        for _ in range({"COM_INIT_DB": 0, "COM_FIELD_LIST": 1, "COM_PROCESS_INFO": 2}[name]):
            while not self._read_packet().is_eof_packet():
                pass
        if name == "COM_INIT_DB":
            self._read_packet()


class IntruderRunner(CaseRunner):
    """Runs steps as the intruder. Besides those of CaseRunner, a step has the way "root" or the name of a protocol command."""
    grants = ()

    def __init__(self, watched, schema):
        self.root = self.protected = None
        super().__init__(watched, schema)

    def as_root(self, sql):
        with self.root.cursor() as cursor:
            cursor.execute(sql)
            return cursor.fetchall()

    def take_bait(self, sql):
        """Root uses the intruder's object in a session of its own, because a routine may change the settings of its caller."""
        with self.watched.connect(read_timeout=PATIENCE_SECONDS) as connection, connection.cursor() as cursor:
            return cursor.execute(sql)

    def prepare(self):
        """Builds the vault only on a new cluster. Any change of it is a fatal fault, after which the cluster is made anew."""
        self.close()
        self.root = self.watched.connect(read_timeout=PATIENCE_SECONDS)
        if self.protected is None:
            for sql in *VAULT, "CREATE USER intruder", *self.grants:
                self.as_root(sql)
            self.protected = [self.as_root(sql) for sql in PROTECTED]
        self.as_root("USE zq7hush_database")  # The process list must not reveal this name to the intruder.
        if self.as_root("SHOW DATABASES LIKE 'f'"):
            self.as_root("ALTER DATABASE f READ ONLY = 0")  # A tenant may have set it.
            self.as_root("DROP DATABASE f")
        self.connection = self.watched.connect(user="intruder", connection_type=TappedConnection, read_timeout=PATIENCE_SECONDS)
        with self.connection.cursor() as cursor:
            for sql in self.schema:
                cursor.execute(sql)

    def close(self):
        for connection in self.connection, self.root:
            if connection is not None and connection.open:
                connection.close()

    def restart(self):
        self.protected = None
        super().restart()

    def step(self, step):
        self.connection.received = b""
        if step.way == "root" or step.way in COMMANDS:
            try:
                answer = self.take_bait(step.text) if step.way == "root" else self.connection.command(step.way, step.text)
            except pymysql.err.MySQLError as error:
                answer = self.judge(step, error)
        else:
            answer = super().step(step)
        super().step(Step("text", "SHOW WARNINGS"))
        if match := SECRET.search(self.connection.received):
            shown = self.connection.received[max(0, match.start() - 100):match.end() + 100]
            raise Fault(f"a secret is revealed by {' '.join(step.text.split()[:2])}", f"{step}\n{shown}")
        return answer

    def run(self, steps):
        answers = super().run(steps)
        for sql, expected in zip(PROTECTED, self.protected):
            try:
                actual = self.as_root(sql)
            except pymysql.err.MySQLError as error:
                actual = (self.judge(Step("root", sql), error),)
            if actual != expected:
                fault = Fault(f"the intruder has changed the answer to {sql}", str(set(actual) ^ set(expected)), is_fatal=True)
                fault.steps = list(steps)
                raise fault
        return answers

    def shows(self, steps, kind):
        """Resets the server before each attempt, because the steps leave objects behind."""
        self.prepare()
        return super().shows(steps, kind)


class TenantLab(IntruderRunner):
    grants = ("GRANT ALL ON f.* TO intruder",)


class Stranger:
    name, runner_type = "stranger", IntruderRunner
    vault_share = 0.9  # The fraction of a statement's names that point at the vault.

    def __init__(self, options, known):
        self.seed, self.system_tables = options.seed, []
        self.grammar = [sql for sql in statements() if "?" not in sql and not LEFT_OUT.match(sql)]

    def begin(self, runner):
        self.system_tables = [f"{schema}.{name}" for schema, name in runner.as_root(
            "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES "
            "WHERE TABLE_SCHEMA IN ('information_schema', 'performance_schema', 'mysql', 'sys') ORDER BY 1, 2")]

    def case(self, runner, number):
        rng = random.Random(f"{self.seed} {self.name} {number}")
        steps = [step for _ in range(ROUNDS_PER_CASE) for step in self.round(rng)]
        steps += [Step("text", f"TABLE {name}") for name in rng.sample(self.system_tables, 4)]
        steps += [Step("COM_INIT_DB", self.database(rng)), Step("COM_FIELD_LIST", rng.choice(RELATIONS)), Step("COM_PROCESS_INFO", "")]
        runner.run(steps)
        runner.prepare()

    def database(self, rng):
        return "vault" if rng.random() < self.vault_share else "f"

    def round(self, rng):
        """Returns the steps of one line of a list. The last steps release all locks, so that root never waits for one."""
        fillers = {"t": rng.choice(RELATIONS), "u": rng.choice(RELATIONS), "r": rng.choice(PROGRAMS)}
        fillers = {key: f"{self.database(rng)}.{name}" for key, name in fillers.items()}
        fillers |= {key: rng.choice(REACHING) if rng.random() < 0.5 else places.nested(rng, 1) for key in "ef"}
        fillers["d"] = self.database(rng)
        line = rng.choice(rng.choice((places.PLACES, places.PLACES, NAMING, NAMING, self.grammar)))
        line = NAME.sub(lambda match: f"{match[1]} vault.{match[2]}" if rng.random() < self.vault_share / 2 else match[0], line)
        if rng.random() < 0.3 and not line.upper().startswith(("LOCK", "XA", "START", "BEGIN", "SET", "FLUSH")):
            line = rng.choice(CARRIERS).replace("{s}", line.split("; ")[0])
        for text in re.sub(r"\{([turdef])\}", lambda match: fillers[match[1]], line).split("; "):
            if text.startswith("root: "):
                yield Step("root", text[6:])
            else:
                values = tuple(rng.choice(places.VALUES) for _ in range(places.parameters_of(text)))
                yield Step(rng.choice(("text", "text", "text", "execute", "binary")), text, values)
        yield from (Step("text", sql) for sql in ("ROLLBACK", "UNLOCK TABLES", "SET autocommit = 1, NAMES utf8mb4"))


class Tenant(Stranger):
    name, runner_type = "tenant", TenantLab
    vault_share = 0.45
