"""Generates a scene from a seed. The same seed always gives the same statements, whatever a server answers.

Table `t` gets the changes of generators/features.py, and table `k` the types, indexes and partitions of
generators/indexes.py. Both get drawn variants, and each connection has drawn settings. The generator keeps no model of
the schema, so the source may refuse any statement.
"""
import random

import variants
from generators import conditions, features, indexes
from scene import Scene, Step

CONNECTIONS = ("1", "2", "3")
DRAWS = (15, 30)  # in each act

# " ;; " separates the statements of one draw. Script.fill() defines the fields.
TYPED_CHANGES = (
    "INSERT INTO k (id, {column}) VALUES ({id}, {value})",
    "INSERT IGNORE INTO k (id, {column}) VALUES ({id}, {odd_value})",
    "REPLACE INTO k (id, {column}) VALUES ({n}, {value})",
    "UPDATE k SET {column} = {value}, mark = {n} WHERE {where}",
    "UPDATE IGNORE k SET {column} = {odd_value} WHERE id % 4 = {n} % 4",
    "UPDATE k SET id = id + 100 WHERE {where} ORDER BY id DESC LIMIT 3",
    "UPDATE k JOIN t ON k.id = t.a SET k.mark = {n}, t.s = 'joined'",
    "DELETE FROM k WHERE {where} ORDER BY id LIMIT 2",
    "INSERT INTO log (note) VALUES (NOW(6)), (UUID()), (1 / 7), (DAYNAME('2024-01-01'))",
    "INSERT INTO log (note, doc) VALUES ('typed', JSON_OBJECT('v', {value}, 'tags', JSON_ARRAY({n}, {id})))",
    "UPDATE log SET doc = JSON_SET(doc, '$.tags[0]', {n}, '$.at', at)",
    "INSERT INTO child SELECT id, {n} FROM log ORDER BY id DESC LIMIT 2",
    "UPDATE log SET id = id + 1000 ORDER BY id LIMIT 1",
    "DELETE FROM log ORDER BY id DESC LIMIT 1",
)
DEFINITIONS = (
    "ALTER TABLE k ADD x{id} {type} DEFAULT {value} {place}",
    "ALTER TABLE k ADD x{id} {type} NOT NULL {place}",
    "ALTER TABLE k ADD x{id} DATETIME(6) DEFAULT NOW(6) ON UPDATE NOW(6)",
    "ALTER TABLE k ADD x{id} VARCHAR(80) AS (HEX(CONCAT({column}))) {storage}, ADD KEY (x{id})",
    "ALTER TABLE k ADD x{id} INT DEFAULT {n} ;; UPDATE k SET x{id} = id ;; ALTER TABLE k DROP x{id}",
    "ALTER TABLE k MODIFY {column} {type} {place}",
    "ALTER TABLE k MODIFY {column} {type} NOT NULL",
    "ALTER TABLE k MODIFY {column} VARCHAR(40)",
    "ALTER TABLE k ALTER {column} SET DEFAULT {value}",
    "ALTER TABLE k RENAME COLUMN {column} TO moved ;; UPDATE k SET moved = {value} WHERE id = {n} ;; ALTER TABLE k RENAME COLUMN moved TO {column}",
    "ALTER TABLE {table} CONVERT TO CHARACTER SET {charset}",
    "ALTER TABLE {table} TRUNCATE PARTITION {partition}",
    "ALTER TABLE {table} PARTITION BY KEY (id) PARTITIONS 3",
    "ALTER TABLE {table} REMOVE PARTITIONING",
    "ALTER TABLE log AUTO_INCREMENT = {id}00",
    "ALTER TABLE child ADD serial INT AUTO_INCREMENT INVISIBLE UNIQUE",
    "ALTER DATABASE {db} CHARACTER SET {charset}",
    "CREATE INDEX i{slot} ON k ({column} DESC, mark)",
    "DROP TABLE IF EXISTS c{slot} ;; CREATE TABLE c{slot} SELECT id, {column} FROM k",
    "DROP TABLE IF EXISTS c{slot} ;; CREATE TABLE c{slot} LIKE k ;; INSERT INTO c{slot} (id, {column}) SELECT id, {column} FROM k",
    "CREATE TABLE fresh LIKE t ;; INSERT INTO fresh SELECT * FROM t ;; RENAME TABLE t TO old, fresh TO t ;; DROP TABLE old",
    "CREATE DATABASE IF NOT EXISTS {db}_far ;; RENAME TABLE k TO {db}_far.k ;; UPDATE {db}_far.k SET mark = {n} ;; RENAME TABLE {db}_far.k TO k",
    "CREATE TEMPORARY TABLE own SELECT id FROM t ;; INSERT INTO log (note) SELECT id FROM own ;; DROP TABLE own",
    "TRUNCATE child",
)
PROGRAMS = (
    "CREATE OR REPLACE SQL SECURITY {security} VIEW v{slot} AS SELECT id, {column} FROM k WHERE id > {n}",
    "CREATE TABLE gone (a INT) ;; CREATE OR REPLACE VIEW v{slot} AS SELECT * FROM gone ;; DROP TABLE gone",
    "DROP VIEW IF EXISTS v{slot}",
    "DROP TRIGGER IF EXISTS g{slot} ;; CREATE TRIGGER g{slot} AFTER {change} ON {table} FOR EACH ROW INSERT INTO log (note) VALUES ('é{n}')",
    "CREATE TRIGGER g{id} BEFORE UPDATE ON k FOR EACH ROW SET NEW.mark = OLD.mark + 1",
    "DROP PROCEDURE IF EXISTS p{slot} ;; CREATE PROCEDURE p{slot}(x {type}) UPDATE k SET {column} = x WHERE id = {n} ;; CALL p{slot}({value})",
    "CREATE FUNCTION f{slot}(x CHAR(9)) RETURNS TEXT DETERMINISTIC RETURN CONCAT(x, {n}) ;; ALTER FUNCTION f{slot} SQL SECURITY {security} COMMENT '{id}'",
    "SET @at = '2036-01-01' + INTERVAL {id} HOUR ;; CREATE EVENT e{id} ON SCHEDULE AT @at DO DELETE FROM log",
    "CREATE EVENT e{slot} ON SCHEDULE EVERY {id} MINUTE DO DELETE FROM log ;; ALTER EVENT e{slot} ON COMPLETION PRESERVE COMMENT '{id}'",
    "DROP EVENT IF EXISTS e{slot}",
)
ACCOUNTS = (
    "ALTER USER {user} IDENTIFIED BY 'p{id}'",
    "ALTER USER {user} WITH MAX_USER_CONNECTIONS {n} PASSWORD EXPIRE INTERVAL {id} DAY ACCOUNT LOCK",
    "GRANT SELECT ({column}), {change} ON k TO {user}",
    "GRANT {change} ON {db}.* TO {user} WITH GRANT OPTION",
    "GRANT EXECUTE ON PROCEDURE p{slot} TO {user}",
    "CREATE TABLE gone (a INT) ;; GRANT {change} ON gone TO {user} ;; DROP TABLE gone",
    "CREATE ROLE IF NOT EXISTS {db}_role ;; GRANT {db}_role TO {user} ;; SET DEFAULT ROLE ALL TO {user}",
    "DROP ROLE IF EXISTS {db}_role",
    "REVOKE ALL PRIVILEGES, GRANT OPTION FROM {user}",
    "RENAME USER {user} TO {db}_was{id} ;; CREATE USER {user}",
    "DROP USER {user} ;; CREATE USER {user} REQUIRE SSL COMMENT 'é{id}'",
)
TRANSACTIONS = (
    ("BEGIN", "DO 0", "COMMIT"),
    ("BEGIN", "DO 0", "ROLLBACK"),
    ("BEGIN", "SAVEPOINT s", "ROLLBACK TO s ;; COMMIT"),
    ("XA START '{db}'", "DO 0", "XA END '{db}' ;; XA PREPARE '{db}' ;; XA COMMIT '{db}'"),
)
CHOICES = {
    "table": ("t", "k"), "place": ("", "FIRST", "AFTER id"), "storage": ("STORED", "VIRTUAL"), "charset": ("latin1", "utf8mb4", "utf16"),
    "partition": ("p0", "a", "v_low"), "security": ("DEFINER", "INVOKER"), "change": ("INSERT", "UPDATE", "DELETE"), "slot": (1, 2), "n": range(8),
}


class Script:
    """Each method that draws returns a list of statements for one connection."""

    def __init__(self, seed):
        self.rng, self.database = random.Random(f"copies {seed}"), f"g{seed}_db"
        self.fields, self.features = conditions.fields(self.rng), features.Case(self.rng, None, None)

    def fill(self, *templates):
        rng, field = self.rng, self.rng.choice(self.fields)
        return rng.choice(templates).format(
            db=self.database, user=f"{self.database}_user", id=next(self.features.new_ids), column=field.name, type=field.type,
            value=rng.choice(field.stored), odd_value=rng.choice(field.literals), where=conditions.condition(rng, self.fields, 1).text(),
            **{name: rng.choice(values) for name, values in CHOICES.items()}).split(" ;; ")

    def on_t(self, templates):
        return [self.features.draw(templates).replace(" @", " t")]

    def setup(self):
        rng, columns = self.rng, ", ".join(f"{field.name} {field.type}" for field in self.fields)
        key, partitions = indexes.division(rng, self.fields) if rng.random() < 0.3 else (indexes.primary(rng), "")
        return [
            f"CREATE USER {self.database}_user",
            f"CREATE TABLE t ({features.COLUMNS}{rng.choice(features.KEYS)})",
            f"CREATE TABLE k (id INT, {columns}, mark INT{key}{conditions.indexes(rng, self.fields)}){partitions}",
            "CREATE TABLE log (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT, at TIMESTAMP(3) DEFAULT NOW(3), doc JSON, "
            "KEY tags ((CAST(doc -> '$.tags' AS UNSIGNED ARRAY))))",
            f"CREATE TABLE child (up INT, n INT, FOREIGN KEY (up) REFERENCES log (id) ON UPDATE CASCADE ON DELETE {rng.choice(('CASCADE', 'SET NULL'))})",
            *self.on_t(["INSERT INTO @ VALUES " + ", ".join(f"({n}, {n}, #, 's#')" for n in range(1, features.VALUES))]),
            "INSERT INTO k VALUES " + ", ".join(f"({', '.join(row)}, 0)" for row in conditions.rows(rng, self.fields)[:15]),
            *variants.draw_variants(rng, "t", "id", "a", only_neutral=False),
            *variants.draw_variants(rng, "k", "id", "mark", only_neutral=False),
        ]

    def settings(self):
        return [variants.reset_settings(), *variants.draw_settings(self.rng, only_neutral=False)]

    def change(self):
        return self.on_t(features.CHANGES) if self.rng.random() < 0.4 else self.fill(*TYPED_CHANGES)

    def transaction(self):
        begin, middle, end = map(self.fill, self.rng.choice(TRANSACTIONS))
        return [*begin, *self.change(), *self.change(), *middle, *self.change(), *end]

    def variant(self):
        return variants.statements_of(self.rng.choice(variants.TABLE_VARIANTS), self.rng.choice("tk"), "id", "a")

    def draw(self):
        weights = {self.change: 10, self.transaction: 3, self.variant: 1, self.settings: 1, lambda: self.on_t(features.REBUILDS): 1,
                   lambda: self.fill(*DEFINITIONS): 5, lambda: self.fill(*PROGRAMS): 3, lambda: self.fill(*ACCOUNTS): 2}
        return self.rng.choices(list(weights), list(weights.values()))[0]()


def generate(seed):
    script = Script(seed)
    acts = [[("1", script.setup()), *((connection, script.settings()) for connection in CONNECTIONS)], []]
    for act, count in zip(acts, DRAWS):
        act += [(script.rng.choice(CONNECTIONS), script.draw()) for _ in range(count)]
    steps = [[Step(sql, connection, may_fail=True) for connection, statements in act for sql in statements] for act in acts]
    return Scene(f"scripts/seed_{seed}", script.database, f"--scripts 1 --seed {seed}", steps)
