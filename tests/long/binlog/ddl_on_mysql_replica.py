#!/usr/bin/env python3
"""ddl_on_mysql_replica.py: a MySQL 8.4 replica runs the DDL and account statements of Tessera's binlog (S5).

It ends with the same tables, rows, programs and passwords. The last line is "N passed, M failed".
"""
import os
import sys

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect, import_from, wait_until  # noqa: E402
from logged_statements import UNFOLLOWED, cases  # noqa: E402
from queries import error_of, run  # noqa: E402

launch, = import_from("differential/isolation", "launch")
COMPARED = (
    # MySQL 8.4 has no VECTOR, so it gets a BLOB.
    "SELECT table_name, column_name, IF(data_type = 'vector', 'blob', column_type), is_nullable, collation_name FROM information_schema.columns"
    " WHERE table_schema = 'd' AND table_name <> 'v'",
    "SELECT table_name, index_name, column_name, non_unique FROM information_schema.statistics WHERE table_schema = 'd'",
    "SELECT trigger_name, definer, action_statement FROM information_schema.triggers WHERE trigger_schema = 'd'",
    "SELECT routine_name, definer, sql_mode FROM information_schema.routines WHERE routine_schema = 'd'",
    "SELECT table_name, definer, security_type FROM information_schema.views WHERE table_schema = 'd'",
    "SELECT user, HEX(authentication_string), ssl_type, max_user_connections FROM mysql.user WHERE user IN ('ann', 'bob', 'reader')",
    "SHOW GRANTS FOR reader",
    "SELECT * FROM d.t", "SELECT * FROM d.p", "SELECT * FROM d.other", "SELECT * FROM d.latin",
    *(f"SELECT *, my_row_id FROM d.{table}" for table in ("links", "roles", "split")),
)

NUMBERS = "NULL 0 1 -1 32 97 -120 12345.678 -99999.5 2001 123456789012".split()
DATES = ["0", *(f"'20{i:02}-{i:02}-1{i} 0{i}:12:3{i}.{i}23456'" for i in range(1, 10))]
ASCII = ["''", "'x  y '", *(f"_ascii 0x{byte:02x}" for byte in range(32, 127))]
TEXTS = [*ASCII, "'é'", "'ßЖ'", r"'a\0b'", "'👍'", r"'a \t'", "'表'"]
COLLATIONS = "utf8mb4_bin utf8mb4_general_ci utf8mb3_general_ci utf8mb4_unicode_ci utf8mb4_unicode_520_ci latin1_swedish_ci ascii_general_ci cp1251_bin binary"
HASHED = {  # The types and values that PARTITION BY KEY places as in MySQL.
    **dict.fromkeys("TINYINT MEDIUMINT BIGINT FLOAT DOUBLE DECIMAL(5,2) DECIMAL(65,30) YEAR BIT(20) TIME TIME(1) TIME(6)".split(), NUMBERS),
    **{f"{kind}{tuple(f'm{i}' for i in range(count))}": range(1, 128) for kind, count in (("ENUM", 300), ("SET", 7))},
    **dict.fromkeys("DATE DATETIME DATETIME(3) TIMESTAMP TIMESTAMP(6)".split(), DATES),
    **{f"{kind}(9) COLLATE utf8mb4_0900_ai_ci": ASCII for kind in ("CHAR", "VARCHAR")},
    **{f"{kind}(9) COLLATE '{name}'": TEXTS for kind in ("CHAR", "VARCHAR") for name in COLLATIONS.split()},
}


def connect(port, charset="utf8mb4"):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, charset=charset)


def await_replica(source, replica):
    def has_all():
        errors = run(replica, "SELECT last_error_message FROM performance_schema.replication_applier_status_by_worker WHERE last_error_number")
        expect(not errors, errors)
        return run(replica, f"SELECT GTID_SUBSET('{executed}', @@GLOBAL.gtid_executed)")[0][0]

    executed = run(source, "SELECT @@GLOBAL.gtid_executed")[0][0]
    expect(wait_until(has_all, 60), run(replica, "SHOW REPLICA STATUS"))


def run_statements(source):
    for sql, error, _ in cases():
        expect(error_of(source, sql) == error, sql)
    latin = connect(source.port, "latin1")
    run(latin, "CREATE TABLE d.latin (a INT PRIMARY KEY)")
    run(latin, "INSERT INTO d.latin VALUES (1)")
    run(latin, "SET time_zone = '+03:00', sql_mode = 'ANSI_QUOTES'")
    run(latin, """ALTER TABLE d.latin ADD "é" CHAR(1) DEFAULT 'é', ADD b BINARY(1) DEFAULT _binary'é', ADD c TIMESTAMP DEFAULT '2020-01-01 00:00:00'""")


def compare(source, replica, query):
    ours, theirs = sorted(run(source, query)), sorted(run(replica, query))
    expect(ours and ours == theirs, f"{ours}\n{theirs}")


def compare_placement(source, replica, column_type, values):
    run(source, "DROP TABLE IF EXISTS hashed")
    run(source, f"CREATE TABLE hashed (i INT, a {column_type}) PARTITION BY KEY (a, i) PARTITIONS 3")
    run(source, "INSERT IGNORE INTO hashed VALUES " + ", ".join(f"({i}, {value})" for i, value in enumerate([*values] * 3)))
    await_replica(source, replica)
    compare(source, replica, "SELECT i FROM d.hashed PARTITION (p0)")


def main():
    results = Cases()
    with Cluster("--binlog") as cluster, launch.private_mysql() as port:
        source, replica = connect(cluster.port), connect(port)
        for sql in ("SET GLOBAL enforce_gtid_consistency = ON", *(f"SET GLOBAL gtid_mode = {mode}" for mode in ("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")),
                    f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {cluster.port}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1",
                    "START REPLICA", "SET time_zone = '+00:00'"):
            run(replica, sql)
        results.run("Tessera runs the statements", run_statements, source)
        results.run("MySQL runs the binlog", await_replica, source, replica)
        for query in COMPARED:
            results.run(query[:70], compare, source, replica, query)
        for column_type, values in HASHED.items():
            results.run(f"KEY places {column_type[:45]} alike", compare_placement, source, replica, column_type, values)
        run(replica, "USE d")
        for sql, _ in UNFOLLOWED:
            results.fact(f"MySQL refuses {sql[:50]}", error_of(replica, sql) is not None)
    results.end()


main()
