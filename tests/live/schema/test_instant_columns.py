"""Tests ALTER TABLE .. ALGORITHM=INSTANT against a model, and that dropped columns give their space
back once they have left the history.

The model is a list of columns and a dictionary of rows. Random changes of columns, writes, index
builds and restarts are applied to it and to every kind of table, which must then have its contents.
"""
import os
import random

import pymysql
import pytest

from live import Cluster, wait_until

STEPS = 90
LONG = 33 * 1024 * 1024  # A row with a value of this size is stored as a stub and parts.

# Every table has the columns id, code and note, which are never dropped.
FIXED = {"id": "INT NOT NULL", "code": "INT", "note": "VARCHAR(40)"}
KINDS = {
    "plain": ", PRIMARY KEY (id), KEY (code))",
    "no_key": ", KEY (id), KEY (code))",
    "unique": ", PRIMARY KEY (id), UNIQUE (code), UNIQUE (note(30), id))",
    "functional": ", KEY (id), KEY ((code + 1)), UNIQUE ((LOWER(note))))",
    "full_text": ", PRIMARY KEY (id), FULLTEXT (note))",
    "by_key": ", PRIMARY KEY (id), UNIQUE (code, id)) PARTITION BY KEY (id) PARTITIONS 3",
    "by_expression": ", KEY (code)) PARTITION BY RANGE (id % 10) SUBPARTITION BY HASH (id) SUBPARTITIONS 2"
                     " (PARTITION low VALUES LESS THAN (5), PARTITION high VALUES LESS THAN MAXVALUE)",
    "related": ", PRIMARY KEY (id), FOREIGN KEY (code) REFERENCES codes (code))",
}
# Each type has a function that turns a small number into one of its values, as the driver returns it.
TYPES = {
    "TINYINT": lambda n: n % 100,
    "BIGINT": lambda n: n * 10**12,
    "DOUBLE": lambda n: n + 0.5,
    "BINARY(9)": lambda n: b"%09d" % n,
    "VARCHAR(200)": lambda n: "v" * (n % 200),
    "VARBINARY(3000)": lambda n: b"b" * (n * 3),
    "ENUM('a','b','c')": lambda n: "abc"[n % 3],
}


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--storage", "2", "--shards", "4", "--sql", "2") as sharded:
        sharded.mysql("CREATE DATABASE test")
        yield sharded


def connect(port):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", autocommit=True,
                           max_allowed_packet=1 << 27)


def run(cursor, sql, *values):
    cursor.execute(sql, values or None)
    return cursor.fetchall()


class Table:
    """One table and its model. Each method that changes one changes the other."""

    def __init__(self, name, rng):
        self.name, self.rng = name, rng
        self.columns = dict(FIXED)  # The declaration of each column, in the table's order.
        self.types, self.defaults, self.indexed, self.rows = {}, {}, set(), {}
        self.serial = 0

    def create(self, cursor):
        columns = ", ".join(f"{name} {declared}" for name, declared in FIXED.items())
        run(cursor, f"CREATE TABLE {self.name} ({columns}{KINDS[self.name[2:]]}")
        if self.name == "t_related":
            run(cursor, "CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES t_related (id) ON DELETE CASCADE)")

    def value(self, name):
        is_null = "NOT NULL" not in self.columns[name] and self.rng.random() < 0.2
        return None if is_null else TYPES[self.types[name]](self.rng.randrange(1000))

    def some(self, names):
        return self.rng.choice(sorted(names)) if names else None

    def place(self, cursor, name, declared):
        """Puts the column at a random position, and returns its declaration with that position."""
        others = [item for item in self.columns.items() if item[0] != name]
        at = self.rng.randint(0, len(others))
        self.columns = dict(others[:at] + [(name, declared)] + others[at:])
        default = "" if name in FIXED else f"DEFAULT {cursor.connection.literal(self.defaults[name])} "
        return f"{name} {declared} {default}" + (f"AFTER {others[at - 1][0]}" if at > 0 else "FIRST")

    # Each of these returns one action of an ALTER TABLE, or None.

    def add(self, cursor):
        self.serial += 1
        name, kind = f"c{self.serial}", self.some(TYPES)
        default = TYPES[kind](self.rng.randrange(30)) if self.rng.random() < 0.6 else None
        self.types[name], self.defaults[name] = kind, default
        for row in self.rows.values():
            row[name] = default
        required = " NOT NULL" if default is not None and self.rng.random() < 0.5 else ""
        return "ADD " + self.place(cursor, name, kind + required)

    def drop(self, _):
        name = self.some(self.types.keys() - self.indexed)
        if name is None:
            return None
        del self.columns[name], self.types[name], self.defaults[name]
        return f"DROP {name}"

    def move(self, cursor):
        name = self.some(self.columns)
        declared = self.columns[name]
        if name in FIXED:
            return "MODIFY " + self.place(cursor, name, declared)
        if name not in self.indexed and self.rng.random() < 0.5:
            declared = declared.replace(" NOT NULL", "")
        if "ENUM" in declared:
            declared = declared.replace(")", f",'m{self.rng.randrange(10**9)}')")
        self.defaults[name] = TYPES[self.types[name]](self.rng.randrange(30))
        return "MODIFY " + self.place(cursor, name, declared)

    def rename(self, _):
        old = self.some(self.types.keys() - self.indexed)
        if old is None:
            return None
        self.serial += 1
        new = f"c{self.serial}"
        self.columns = {new if name == old else name: declared for name, declared in self.columns.items()}
        for values in (self.types, self.defaults, *self.rows.values()):
            values[new] = values.pop(old)
        return f"RENAME COLUMN {old} TO {new}"

    def alter(self, cursor):
        """Runs one change of a column, or a drop together with an addition."""
        changes = self.rng.choice([[self.add]] * 4 + [[self.drop]] * 2 + [[self.move]] * 2 +
                                  [[self.rename], [self.drop, self.add]])
        actions = [action for action in (change(cursor) for change in changes) if action]
        if actions:
            assert cursor.execute(f"ALTER TABLE {self.name} {', '.join(actions)}, ALGORITHM=INSTANT") == 0

    def index(self, cursor):
        name = self.some(self.types)
        if name in self.indexed:
            run(cursor, f"DROP INDEX by_{name} ON {self.name}")
        elif name is not None:
            run(cursor, f"CREATE INDEX by_{name} ON {self.name} ({name})")
        self.indexed ^= {name} - {None}

    def insert(self, cursor):
        for key in {self.rng.randrange(100) for _ in range(12)} - self.rows.keys():
            given = {"id": key, "code": key + 100, "note": f"word{key} common"}
            given.update({name: self.value(name) for name in sorted(self.types) if self.rng.random() < 0.5})
            run(cursor, f"INSERT INTO {self.name} ({', '.join(given)}) VALUES %s", tuple(given.values()))
            self.rows[key] = self.defaults | given

    def update(self, cursor):
        """Only the rows whose value changes may count as affected, whatever version they are stored in."""
        name, low = self.some(self.types), self.rng.randrange(100)
        if name is None:
            return
        value = self.defaults[name] if self.rng.random() < 0.3 else self.value(name)
        changed = [row for key, row in self.rows.items() if low <= key < low + 30 and row[name] != value]
        # The shards run the first form themselves, and the subquery keeps the second in the SQL daemon.
        source = self.rng.choice(["%s", "(SELECT %s FROM codes WHERE codes.code = id + 100)"])
        sql = f"UPDATE {self.name} SET {name} = {source} WHERE id >= %s AND id < %s"
        assert cursor.execute(sql, (value, low, low + 30)) == len(changed)
        for row in changed:
            row[name] = value

    def delete(self, cursor):
        rest = self.rng.randrange(9)
        run(cursor, f"DELETE FROM {self.name} WHERE id MOD 9 = {rest}")
        self.rows = {key: row for key, row in self.rows.items() if key % 9 != rest}

    def check(self, cursor):
        wanted = tuple(tuple(self.rows[key][name] for name in self.columns) for key in sorted(self.rows))
        assert run(cursor, f"SELECT * FROM {self.name} ORDER BY id") == wanted
        assert [column[0] for column in cursor.description] == list(self.columns)
        for name in ["code", "note", *sorted(self.types)] if self.rows else []:
            value = self.rows[self.some(self.rows)][name]
            found = run(cursor, f"SELECT id FROM {self.name} WHERE {name} <=> %s ORDER BY id", value)
            assert [key for key, in found] == [key for key in sorted(self.rows) if self.rows[key][name] == value]
        if self.name == "t_full_text":
            assert run(cursor, "SELECT COUNT(*) FROM t_full_text WHERE MATCH (note) AGAINST ('+common' IN BOOLEAN MODE)") \
                == ((len(self.rows),),)
        assert run(cursor, f"CHECK TABLE {self.name}")[-1][3] == "OK"


def test_every_kind_of_table_follows_the_model(cluster, seed):
    rng = random.Random(seed)
    tables = [Table(f"t_{kind}", rng) for kind in KINDS]
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        run(cursor, "CREATE TABLE codes (code INT PRIMARY KEY)")
        cursor.executemany("INSERT INTO codes VALUES (%s)", range(100, 200))
        for table in tables:
            table.create(cursor)
            table.insert(cursor)
    for _ in range(3):
        cursors = [connect(port).cursor() for port in cluster.sql_ports()]
        for _ in range(STEPS):
            table = rng.choice(tables)
            rng.choice([table.alter] * 6 + [table.index])(rng.choice(cursors))
            rng.choice([table.insert] * 2 + [table.update] * 3 + [table.delete])(rng.choice(cursors))
            table.check(rng.choice(cursors))
        cluster.restart()
        with connect(cluster.port) as connection, connection.cursor() as cursor:
            for table in tables:
                table.check(cursor)


def stored_bytes(cursor, table):
    run(cursor, f"ANALYZE TABLE {table}")
    return run(cursor, "SELECT DATA_LENGTH + INDEX_LENGTH FROM information_schema.TABLES"
                       " WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = %s", table)[0][0]


def test_fixed_width_columns_give_their_space_back(cluster):
    """The table must shrink to the size of one that never had the columns, while a snapshot from
    before the drop still reads it."""
    numbers = "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99)" \
              " SELECT a.i * 100 + b.i, a.i {} FROM n a, n b ORDER BY 1"
    # The size of cold rows includes their old versions until a compaction, which an idle table need not get.
    updated_count = 500 if os.environ.get("TESSERA_TEST_EVICTION") else 5000
    with connect(cluster.port) as connection, connection.cursor() as cursor, connect(cluster.port) as other:
        run(cursor, "CREATE TABLE narrow (id INT PRIMARY KEY, k INT, KEY (k))")
        run(cursor, "CREATE TABLE wide (id INT PRIMARY KEY, k INT, pad BINARY(200), n BIGINT, KEY (k))")
        run(cursor, "INSERT INTO narrow " + numbers.format(""))
        run(cursor, "INSERT INTO wide " + numbers.format(", 'x', 1"))
        goal = stored_bytes(cursor, "narrow") * 1.05
        assert stored_bytes(cursor, "wide") > goal + 10000 * 180
        run(other.cursor(), "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        run(cursor, "UPDATE wide SET k = k + 1000 WHERE id < %s", updated_count)
        run(cursor, "ALTER TABLE wide DROP pad, DROP n, ALGORITHM=INSTANT")
        run(cursor, "PURGE HISTORY")
        assert run(other.cursor(), "SELECT * FROM wide ORDER BY id") == run(cursor, "SELECT * FROM narrow ORDER BY id")
        other.commit()
        run(cursor, "UPDATE wide SET k = k - 1000 WHERE id < %s", updated_count)
        assert wait_until(lambda: stored_bytes(cursor, "wide") < goal + 10000 * 16, 120)
        cluster.restart()
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        assert wait_until(lambda: stored_bytes(cursor, "wide") < goal + 10000 * 16, 120)
        assert run(cursor, "SELECT * FROM wide ORDER BY id") == run(cursor, "SELECT * FROM narrow ORDER BY id")


def test_long_values_give_their_space_back(cluster):
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        run(cursor, "CREATE TABLE files (id INT PRIMARY KEY, old LONGBLOB, kept LONGBLOB, n INT)")
        run(cursor, f"INSERT INTO files VALUES (1, REPEAT('o', {LONG}), REPEAT('k', 100000), 0),"
                    " (2, REPEAT('o', 3000000), 'short', 0)")
        digests = run(cursor, "SELECT id, MD5(kept) FROM files ORDER BY id")
        assert stored_bytes(cursor, "files") > LONG
        run(cursor, "ALTER TABLE files DROP old, MODIFY kept LONGBLOB FIRST, ALGORITHM=INSTANT")
        run(cursor, "PURGE HISTORY")
        run(cursor, "UPDATE files SET n = n + 1")
        assert wait_until(lambda: stored_bytes(cursor, "files") < 500000, 120)
        assert run(cursor, "SELECT id, MD5(kept) FROM files ORDER BY id") == digests


def test_a_dropped_functional_index_gives_its_hidden_column_back(cluster):
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        run(cursor, "CREATE TABLE padded (id INT, KEY wide ((LPAD(id, 600, '0'))))")
        cursor.executemany("INSERT INTO padded VALUES (%s)", range(2000))
        assert stored_bytes(cursor, "padded") > 2000 * 1200
        assert cursor.execute("DROP INDEX wide ON padded") == 0
        run(cursor, "PURGE HISTORY")
        assert wait_until(lambda: stored_bytes(cursor, "padded") < 2000 * 300, 120)


def test_a_table_has_64_row_versions_until_it_is_rebuilt(cluster):
    with connect(cluster.port) as connection, connection.cursor() as cursor:
        run(cursor, "CREATE TABLE busy (id INT PRIMARY KEY, c0 INT)")
        for version in range(64):
            run(cursor, "INSERT INTO busy (id) VALUES (%s)", version)
            run(cursor, f"ALTER TABLE busy DROP c{version}, ADD c{version + 1} INT DEFAULT 7 FIRST, ALGORITHM=INSTANT")
        with pytest.raises(pymysql.err.MySQLError) as refused:
            run(cursor, "ALTER TABLE busy DROP c64, ALGORITHM=INSTANT")
        assert refused.value.args[0] == 4092 and "test/busy" in refused.value.args[1]
        run(cursor, "ALTER TABLE busy DROP c64, ADD last INT")
        run(cursor, "ALTER TABLE busy DROP last, ALGORITHM=INSTANT")
        assert run(cursor, "SELECT * FROM busy ORDER BY id") == tuple((key,) for key in range(64))
