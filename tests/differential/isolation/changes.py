"""The DDL statements that the generator puts between the statements of open transactions.

A change keeps the columns and indexes that the other statements name, and keeps all values integers. Changes that drop
or rename something aim at the spare column, index and constraint of each table, or at what an earlier change has added.
Many of them fail on some rows or in some order, which must happen on both servers alike.
"""

SPARE = "spare INT DEFAULT 7, KEY spare (spare), CONSTRAINT {}_spare CHECK (v > -1000)"
TYPES = ("BIGINT NOT NULL", "INT NULL", "DECIMAL(20, 0) NOT NULL", "INT UNSIGNED NOT NULL", "SMALLINT NOT NULL")


class Changes:
    def __init__(self, rng, schema, statements):
        self.rng, self.schema, self.statements = rng, schema, statements

    def one_of(self, *choices):
        return self.rng.choice(choices)

    def alter(self, *actions):
        table = self.statements.table()
        return [f"ALTER TABLE {table} {self.one_of(*actions).format(table=table)}"]

    def instant_column(self):
        place = self.one_of("", " FIRST", " AFTER id")
        return self.alter(f"ADD COLUMN extra INT{place}", f"ADD COLUMN extra INT NOT NULL DEFAULT 3{place}", "DROP COLUMN extra",
                          "DROP COLUMN spare", "RENAME COLUMN spare TO extra", "ALTER spare SET DEFAULT 8",
                          "ADD COLUMN extra BIGINT AS (v + 1) VIRTUAL")

    def rebuild(self):
        return self.alter(f"MODIFY v {self.one_of(*TYPES)}", f"MODIFY v {self.one_of(*TYPES)}", "MODIFY spare BIGINT NOT NULL DEFAULT 7",
                          "ADD COLUMN extra BIGINT AS (v * 2) STORED", "ADD COLUMN extra INT, ALGORITHM = COPY",
                          "MODIFY spare INT DEFAULT 7 FIRST")

    def index(self):
        return self.alter("ADD INDEX extra (v)", "ADD UNIQUE INDEX extra (v)", "ADD UNIQUE INDEX extra (v, id)", "DROP INDEX spare",
                          "DROP INDEX extra", "RENAME INDEX spare TO extra", "ALTER INDEX spare INVISIBLE", "ADD INDEX extra ((v + 1))")

    def constraint(self):
        if not self.schema.is_partitioned and self.rng.random() < 0.4:
            return [self.one_of("ALTER TABLE c ADD CONSTRAINT extra_key FOREIGN KEY (t_id) REFERENCES t (id)",
                                "ALTER TABLE c DROP FOREIGN KEY c_ibfk_1")]
        return self.alter(f"ADD CONSTRAINT {{table}}_extra CHECK (v < {self.one_of(9, 12, 100000)})", "DROP CHECK {table}_spare",
                          "ALTER CHECK {table}_spare NOT ENFORCED")

    def several(self):
        return self.alter("ADD COLUMN extra INT DEFAULT 1, ADD UNIQUE INDEX extra (v)", "DROP COLUMN spare, ADD INDEX extra (v)",
                          "ADD COLUMN extra INT FIRST, ADD CONSTRAINT {table}_extra CHECK (v < 9)",
                          "MODIFY v BIGINT NOT NULL, DROP INDEX spare")

    def partitioning(self):
        if self.schema.is_partitioned:
            return [f"ALTER TABLE t {self.one_of('TRUNCATE PARTITION p0', 'REMOVE PARTITIONING')}"]
        return ["ALTER TABLE log PARTITION BY HASH (n) PARTITIONS 2"]

    def rename(self):
        table = self.statements.table()
        return self.one_of(["RENAME TABLE log TO renamed", "RENAME TABLE renamed TO log"],
                           ["ALTER TABLE log RENAME TO renamed, ADD COLUMN extra INT", "ALTER TABLE renamed RENAME TO log"],
                           [f"RENAME TABLE {table} TO renamed, renamed TO {table}"])

    def truncate(self):
        """TRUNCATE resets an AUTO_INCREMENT counter to 1, and a trace could then not mask the generated values."""
        return [f"TRUNCATE TABLE {self.one_of('c', 'c', 'c' if self.schema.has_counter else 't')}"]

    def create_select(self):
        made = [f"CREATE TABLE copied AS SELECT id, v FROM {self.statements.source(self.statements.table())}"]
        return made + ["DROP TABLE copied"] * (self.rng.random() < 0.2)

    def trigger(self):
        table = self.statements.table()
        return [self.one_of(f"CREATE TRIGGER extra BEFORE INSERT ON {table} FOR EACH ROW SET NEW.v = NEW.v + 100",
                            "DROP TRIGGER IF EXISTS trigger0")]

    KINDS = (instant_column, instant_column, rebuild, rebuild, index, index, constraint, several, partitioning, rename, truncate,
             create_select, trigger)

    def script(self, kinds):
        """Returns the statements of one connection: up to three changes, with autocommit statements of these kinds after some."""
        script = []
        for _ in range(self.rng.choice((1, 1, 2, 3))):
            script += self.rng.choice(self.KINDS)(self)
            if self.rng.random() < 0.4:
                script.append(self.rng.choice(kinds)(self.statements))
        return script
