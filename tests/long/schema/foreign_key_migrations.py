#!/usr/bin/env python3
"""foreign_key_migrations.py --mysql PORT --tessera PORT: compares random migrations of tables with foreign keys against MySQL 8.4.

Each seed creates three tables, and then mixes ALTER TABLE at both ends of their foreign keys with INSERT, UPDATE and DELETE,
while it switches foreign_key_checks and restrict_fk_on_non_standard_key. Both servers run every statement. They must give
the same error, and afterwards the same SHOW CREATE TABLE and the same rows. A difference is printed with the statements that
led to it. Both servers must accept root without a password. Use a MySQL of your own, because some seeds crash it.
A few others report a fault of MySQL, in which a foreign key keeps the old name of a renamed column, or in which
MySQL accepts a child row without a parent (seed 36).
The last line is "N passed, M failed".

These deliberate differences (docs/reference/mysql-compatibility.md) are not reported:

- MySQL cannot rename a column of a foreign key while it copies the table, and InnoDB confuses columns that exchange
  their names, or loses track of a foreign key if RENAME TO comes with other changes. In these cases MySQL gets the renames
  as further statements.
- Tessera checks a row that references itself after the write, so it allows more changes of such a row.
- MySQL refuses some changes only because of a foreign key whose values they do not touch. Tessera does not get such a statement.
- In place, InnoDB refuses a new self-reference if the same statement replaces the referenced index. MySQL then gets the
  statement again with ALGORITHM = COPY.
- A cascade that makes a duplicate key has another error number.
- A statement with several faults may report any of them. --exact-errors compares the numbers nevertheless.
- InnoDB compares the bytes of different character sets, so all texts are lowercase ASCII.
"""
import argparse
import random
import re
import sys

import pymysql

INTEGERS = ["INT", "INT", "INT", "BIGINT", "INT UNSIGNED"]
TEXTS = ["VARCHAR(10)", "VARCHAR(10)", "VARCHAR(20)", "VARCHAR(100)", "VARCHAR(800)", "CHAR(10)"]
CHARSETS = ["utf8mb4", "utf8mb4", "utf8mb4 COLLATE utf8mb4_bin", "utf8mb3", "latin1"]
ACTIONS = ["", "", " ON DELETE CASCADE", " ON UPDATE CASCADE", " ON DELETE CASCADE ON UPDATE CASCADE",
           " ON DELETE SET NULL", " ON UPDATE SET NULL", " ON DELETE RESTRICT"]
# ER_FOREIGN_DUPLICATE_KEY_WITH_CHILD_INFO counts as ER_DUP_ENTRY.
SAME_ERRORS = {1761: 1062}
ER_FK_NO_INDEX_PARENT, ER_FK_INCOMPATIBLE_COLUMNS, ER_FK_NO_UNIQUE_INDEX_PARENT = 1822, 3780, 6125


class Difference(Exception):
    pass


class Server:
    def __init__(self, port, database):
        self.cursor = pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True).cursor()
        for statement in f"DROP DATABASE IF EXISTS {database}", f"CREATE DATABASE {database} CHARSET utf8mb4", f"USE {database}":
            self.cursor.execute(statement)

    def rows(self, statement):
        self.cursor.execute(statement)
        return self.cursor.fetchall()

    def error_of(self, statement):
        """Returns the number and the message of the statement's error, or 0 and an empty message."""
        try:
            self.cursor.execute(statement)
            return 0, ""
        except pymysql.Error as error:
            if not self.cursor.connection.open:
                raise ConnectionError(f"port {self.cursor.connection.port} is gone after {statement}") from error
            return error.args

    def definition(self, table):
        """MySQL also prints a column's implied collation if it was declared, so the collations are listed apart."""
        text = re.sub(r" (CHARACTER SET|COLLATE) \w+", "", self.rows(f"SHOW CREATE TABLE {table}")[0][1])
        return f"{text} {[row[2] for row in self.rows(f'SHOW FULL COLUMNS FROM {table}')]}"

    def contents(self, table):
        return self.definition(table), sorted(self.rows(f"SELECT * FROM {table}"), key=repr)


class Table:
    """The parts of a table's definition from which statements are made."""

    def __init__(self, name, definition):
        self.name = name
        self.types = dict(re.findall(r"^  `(\w+)` (\w+)", definition, re.MULTILINE))
        self.columns = list(self.types)
        self.indexes = re.findall(r"KEY `(\w+)`", definition)
        self.keys = [re.findall(r"`(\w+)`", parts) for parts in re.findall(r"^  (?:\w+ )?KEY [^(]*(.*)", definition, re.MULTILINE)]
        self.foreign_keys = re.findall(r"CONSTRAINT `(\w+)`", definition)
        self.parents = re.findall(r"REFERENCES `(\w+)`", definition)

    def is_text(self, column):
        return "char" in self.types[column]


def is_order_of_checks(statement, error, row):
    """Returns whether MySQL's error may come from checking a self-reference before the row is completely written."""
    key = re.search(r"`(\w+)`, CONSTRAINT .* KEY \((.*?)\) REFERENCES `\1` \((.*?)\)", error[1])
    if key is None or not statement.startswith("INSERT"):
        return key is not None
    child, parent = ([row.get(name) for name in re.findall(r"\w+", names)] for names in key.groups()[1:])
    return child == parent


class Migration:
    def __init__(self, seed, options):
        self.random, self.options = random.Random(seed), options
        self.mysql, self.tessera = Server(options.mysql, options.database), Server(options.tessera, options.database)
        self.log, self.tables, self.name_count = [], [], 0

    def new_name(self, prefix):
        self.name_count += 1
        return f"{prefix}{self.name_count}"

    def sometimes(self, probability, text):
        return text if self.random.random() < probability else ""

    def compare(self, statement, expected):
        self.log.append(statement + ";" + (f" -- {expected[0]}" if expected[0] else ""))
        found = self.tessera.error_of(statement)
        wanted, number = (SAME_ERRORS.get(error[0], error[0]) for error in (expected, found))
        has_one_fault = statement.startswith("ALTER") and ", " not in statement and "ADD PRIMARY" not in statement
        if number != wanted and (not number or not wanted or has_one_fault or self.options.exact_errors):
            raise Difference(f"MySQL: {expected}\nTessera: {found}")
        self.tables = []
        for name, in sorted(self.mysql.rows("SHOW TABLES")):
            wanted, found = self.mysql.contents(name), self.tessera.contents(name)
            if wanted != found:
                raise Difference("MySQL: %s %s\nTessera: %s %s" % (*wanted, *found))
            self.tables.append(Table(name, wanted[0]))

    def run(self, statement):
        self.compare(statement, self.mysql.error_of(statement))

    # ---- definitions ----

    def type_of(self, is_text):
        text = self.random.choice(TEXTS) + self.sometimes(0.3, " CHARSET " + self.random.choice(CHARSETS))
        return (text if is_text else self.random.choice(INTEGERS)) + self.sometimes(0.2, " NOT NULL")

    def place(self, columns):
        return self.sometimes(0.3, self.random.choice([" FIRST", " AFTER " + self.random.choice(columns)]))

    def foreign_key(self, table, columns):
        parent = self.random.choice(self.tables)
        referenced = self.random.choice(parent.keys or [parent.columns])[:self.random.choice([1, 1, 2])]
        if self.random.random() < 0.1:
            referenced = list(dict.fromkeys(referenced + (parent.keys or [[]])[0][:1]))
        own = []
        for column in referenced:
            unused = [name for name in columns if name not in own]
            own.append(self.random.choice([name for name in unused if table.is_text(name) == parent.is_text(column)] or unused or columns))
        return (self.sometimes(0.5, f"CONSTRAINT {self.new_name('f')} ") + f"FOREIGN KEY ({','.join(own)}) "
                f"REFERENCES {parent.name} ({','.join(referenced)}){self.random.choice(ACTIONS)}")

    def create(self):
        primary = self.random.choice([", PRIMARY KEY (id)"] * 4 + [", PRIMARY KEY (id, a)", ", PRIMARY KEY (s)", ""])
        self.run(f"CREATE TABLE {self.new_name('t')} (id INT, a INT, b INT, s VARCHAR(10), u VARCHAR(10){primary}"
                 + self.sometimes(0.5, ", UNIQUE (u)") + self.sometimes(0.3, ", UNIQUE (a, s)") + self.sometimes(0.4, ", KEY (b)") + ")")

    def action(self, table, columns):
        """Returns one action other than a rename. It removes the column that it changes from `columns`."""
        choice, column = self.random.choice, self.random.choice(columns)
        parts = ",".join(self.random.sample(columns, min(len(columns), choice([1, 1, 2]))))
        kind = choice(["modify"] * 4 + ["foreign key"] * 4 + ["drop", "add", "key", "key", "drop key", "drop key", "other"])
        if kind in ("modify", "drop") and len(columns) > 2:
            columns.remove(column)
            return f"DROP {column}" if kind == "drop" else f"MODIFY {column} {self.type_of(table.is_text(column))}{self.place(columns)}"
        if kind == "foreign key":
            return "ADD " + self.foreign_key(table, columns)
        if kind == "add":
            return f"ADD {self.new_name('c')} {self.type_of(self.random.random() < 0.5)}{self.place(columns)}"
        if kind == "key":
            return f"ADD {choice(['KEY', 'KEY', 'UNIQUE'])} {self.sometimes(0.3, choice(table.indexes + [self.new_name('k')]))} ({parts})"
        if kind == "drop key" and table.indexes:
            return "DROP KEY " + choice(table.indexes)
        return choice(["CONVERT TO CHARSET " + choice(CHARSETS)] * 3 + ["DROP PRIMARY KEY", f"ADD PRIMARY KEY ({parts})", "FORCE"]
                      + [f"DROP FOREIGN KEY {name}" for name in table.foreign_keys[:2]]
                      + [f"RENAME KEY {name} TO {self.new_name('k')}" for name in table.indexes[:1]])

    def alter(self, table):
        columns, renames = list(table.columns), []
        if len(columns) > 3 and self.random.random() < 0.3:
            first, second = (columns.pop(self.random.randrange(len(columns))) for _ in range(2))
            renames = self.random.choice([[(first, self.new_name("c"))], [(first, second), (second, first)],
                                          [(first, second), (second, self.new_name("c"))]])
        actions = [self.action(table, columns) for _ in range(self.random.choice([1, 1, 1, 2, 3]))]
        actions = [action for i, action in enumerate(actions) if i == 0 or not action.startswith("CONVERT")]
        if any(f"REFERENCES {table.name} " in action for action in actions):
            renames = []
        last = [f"RENAME TO {self.new_name('t')}"] if self.random.random() < 0.05 else []

        def statement(pairs, items):
            return f"ALTER TABLE {table.name} " + ", ".join([f"RENAME COLUMN {old} TO {new}" for old, new in pairs] + items)

        expected = self.mysql.error_of(statement(renames, actions)) if len(renames) < 2 else None
        if expected is None or "Columns participating in a foreign key are renamed" in expected[1]:
            expected = self.mysql.error_of(statement([], actions))
            steps = [statement([(old, f"{new}_")], []) for old, new in renames]
            steps += [statement([(f"{new}_", new)], []) for _, new in renames]
            if not expected[0] and any(self.mysql.error_of(step)[0] for step in steps):
                renames = []
        if expected[0] == ER_FK_NO_INDEX_PARENT and f"referenced table '{table.name}'" in expected[1] and not renames:
            expected = self.mysql.error_of(statement([], actions + ["ALGORITHM = COPY"]))
        if last and not expected[0] and self.mysql.error_of(statement([], last))[0]:
            last = []
        may_only_forbid_null = len(actions) > 1 and re.search("NOT NULL|ADD PRIMARY", " ".join(actions))
        if "<unknown key name>" not in expected[1] and not (may_only_forbid_null and "Cannot change column" in expected[1]):
            self.compare(statement(renames, actions + last), expected)

    def rename(self, table):
        statement = f"RENAME TABLE {table.name} TO {self.new_name('t')}"
        expected = self.mysql.error_of(statement)
        if expected[0] not in (ER_FK_INCOMPATIBLE_COLUMNS, ER_FK_NO_UNIQUE_INDEX_PARENT):
            self.compare(statement, expected)

    # ---- rows ----

    def value(self, table, column):
        number = self.random.randrange(5)
        return self.sometimes(0.12, "NULL") or (f"'{'abcde'[number]}'" if table.is_text(column) else str(number))

    def write(self, table):
        column, other = self.random.choice(table.columns), self.random.choice(table.columns)
        # Tessera checks a statement's rows together and InnoDB one by one, which only shows if rows depend on each other.
        where = f" WHERE {other} = {self.value(table, other)} ORDER BY {', '.join(table.columns)}" + (" LIMIT 1" if table.parents else "")
        values = [self.value(table, name) for name in table.columns]
        insert = f"INTO {table.name} VALUES ({', '.join(values)})"
        statement = self.random.choice(["INSERT " + insert] * 4 + [f"DELETE FROM {table.name}{where}"]
                                       + [f"UPDATE {table.name} SET {column} = {self.value(table, column)}{where}"] * 3)
        expected = self.mysql.error_of(statement)
        if not is_order_of_checks(statement, expected, dict(zip(table.columns, values))):
            self.compare(statement, expected)

    def play(self):
        self.run(f"SET restrict_fk_on_non_standard_key = {self.random.randrange(2)}")
        for _ in range(3):
            self.create()
        for _ in range(self.options.steps):
            table, chance = self.random.choice(self.tables), self.random.random()
            if chance < 0.3:
                self.alter(table)
            elif chance < 0.36:
                self.run("SET foreign_key_checks = 0")
                self.alter(table)
                self.run("SET foreign_key_checks = 1")
            elif chance < 0.37:
                self.rename(table)
            elif chance < 0.38:
                self.run(f"SET restrict_fk_on_non_standard_key = {self.random.randrange(2)}")
            else:
                self.write(table)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--mysql", type=int, required=True)
    parser.add_argument("--tessera", type=int, required=True)
    parser.add_argument("--database", default="migrations")
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=100)
    parser.add_argument("--steps", type=int, default=120)
    parser.add_argument("--exact-errors", action="store_true")
    options, failed = parser.parse_args(), 0
    for seed in range(options.seed, options.seed + options.seeds):
        migration = Migration(seed, options)
        try:
            migration.play()
        except Difference as difference:
            failed += 1
            print(f"-- seed {seed}", *migration.log, f"-- difference in seed {seed}: {migration.log[-1]}", difference, "", sep="\n", flush=True)
    print(f"{options.seeds - failed} passed, {failed} failed")
    sys.exit(failed > 0)


main()
