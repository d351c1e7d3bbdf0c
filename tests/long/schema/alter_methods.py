#!/usr/bin/env python3
"""alter_methods.py: Tessera knows for which ALTER TABLE MySQL copies a table (sql/ddl/replica_method.c).

Each table has a STORED value that a copy would change, so Tessera must warn exactly if MySQL changes it. The last line
is "N passed, M failed".
"""
import os
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect, import_from  # noqa: E402
from queries import run  # noqa: E402
from replica import connect, run_all, value  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")
COLUMNS = "id INT NOT NULL, a INT, b INT NOT NULL, w VARCHAR(20), at TIMESTAMP NULL, g DATETIME AS (at) STORED, z INT, KEY ka (a)"
KEYED = f"{COLUMNS}, PRIMARY KEY (id)"
VIRTUAL = f"{KEYED}, v INT AS (a + 1), v2 INT AS (a + 2)"
TABLES = {
    "a unique key": f"({COLUMNS}, UNIQUE u (id))",
    "a FULLTEXT index": f"({KEYED}, FULLTEXT f (w))",
    "a functional index": f"({KEYED}, KEY fx ((a + 1)))",
    "VIRTUAL columns": f"({VIRTUAL}, KEY (v))",
    "VIRTUAL columns and a FULLTEXT index": f"({VIRTUAL}, FULLTEXT f (w))",
    "VIRTUAL columns and partitions": f"({VIRTUAL}) PARTITION BY HASH (id) PARTITIONS 2",
    "VIRTUAL columns and compression": f"({VIRTUAL}) ROW_FORMAT=COMPRESSED",
}
CHANGES = (
    "ADD x INT", "ADD x INT FIRST", "ADD x INT AFTER z", "ADD x INT, ADD KEY (x)", "ADD x INT FIRST, ADD KEY (x)",
    "ADD x DATETIME NOT NULL DEFAULT NOW()", "DROP z", "DROP z, ADD KEY (b)", "DROP w", "MODIFY b INT NOT NULL FIRST",
    "MODIFY z INT AFTER at", "MODIFY g DATETIME AS (at) STORED FIRST", "MODIFY z INT NOT NULL", "MODIFY a INT NOT NULL",
    "MODIFY b INT", "MODIFY id INT", "MODIFY a INT", "MODIFY w VARCHAR(30)", "RENAME COLUMN z TO y", "ALTER z SET DEFAULT 1",
    "ALTER a SET DEFAULT 1", "FORCE", "ENGINE=InnoDB", "ROW_FORMAT=COMPACT", "COMMENT 'x'", "CHARSET latin1",
    "CONVERT TO CHARACTER SET utf8mb4", "ADD KEY (b)", "ADD UNIQUE (id,b)", "ADD FULLTEXT f2 (w)", "DROP KEY f, ADD x INT",
    "DROP KEY u", "ADD PRIMARY KEY (id)", "DROP PRIMARY KEY, ADD PRIMARY KEY (id,b)", "ADD x INT AS (b)",
    "ADD x INT AS (b) FIRST", "ADD x INT AS (b), ADD KEY (x)", "ADD x INT AS (b), ADD UNIQUE (x)", "ADD x INT AS (b), ADD y INT",
    "ADD x INT AS (b), DROP z", "ADD x INT AS (b), COMMENT 'x'", "ADD x INT AS (b), DROP KEY ka", "ADD KEY ((b+1))",
    "ADD UNIQUE ((b+1))", "DROP KEY fx", "DROP v", "DROP v2", "DROP v2, DROP z", "DROP v2, ADD x INT AS (b), ADD KEY (x)",
    "MODIFY v2 INT AS (a+2) FIRST", "MODIFY v INT AS (a+1) FIRST", "RENAME COLUMN v TO y", "ADD KEY (v2)",
    "ADD PARTITION PARTITIONS 1", "DROP KEY fx, ADD x INT", "ADD KEY (b), COMMENT 'x'", "ADD x INT, COMMENT 'x'",
    "ADD x INT AS (b) FIRST, ADD KEY (x)", "ADD x INT AS (b), RENAME COLUMN z TO y", "MODIFY z INT AFTER v2",
    "RENAME KEY ka TO kb", "ALTER z SET INVISIBLE",
)


def accepts(server, table, change):
    run_all(server, f"DROP TABLE IF EXISTS d.t\nCREATE TABLE d.t {table}\nSET time_zone = '+00:00'\n"
                    "INSERT INTO d.t (id, a, b, at, z) VALUES (1, 1, 1, '2024-01-01', 1)\nSET time_zone = '+09:00'")
    try:
        run(server, f"ALTER TABLE d.t {change}")
    except pymysql.DatabaseError:
        return False
    return True


def predicts(tessera, mysql, table):
    wrong = []
    for change in CHANGES:
        if accepts(mysql, table, change):
            is_copied = value(mysql, "SELECT HOUR(g) FROM d.t") != 0
            if not accepts(tessera, table, change):
                wrong.append(f"Tessera refuses {change}")
            elif is_copied != ("STORED" in str(run(tessera, "SHOW WARNINGS"))):
                wrong.append(f"MySQL {'copies' if is_copied else 'does not copy'} for {change}")
    expect(not wrong, "\n".join(wrong))


def main():
    cases = Cases()
    with launch.private_mysql("--performance-schema=0", "--innodb-doublewrite=0") as port, connect(port) as mysql, \
            Cluster("--storage", "1", "--replicas", "1", "--shards", "1", "--durability", "replicated", "--binlog") as cluster, \
            connect(cluster.port) as tessera:
        for server in (tessera, mysql):
            run(server, "CREATE DATABASE d CHARSET utf8mb4")
        for name, table in TABLES.items():
            cases.run(f"a table with {name}", predicts, tessera, mysql, table)
    cases.end()


if __name__ == "__main__":
    main()
