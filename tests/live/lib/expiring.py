"""Helpers for tests of tables with a time to live, whose expiry column is called `t`."""
from live import wait_until
from queries import run
from replica import value

TTL = "COMMENT 'NDB_TABLE=TTL=0@t'"
PAST, FUTURE = "UTC_TIMESTAMP() - INTERVAL 1 DAY", "UTC_TIMESTAMP() + INTERVAL 1 DAY"


def hold_purge(connection):
    """Makes the allowance so long that rows from the PAST stay stored."""
    run(connection, "SET GLOBAL tessera_expiry_allowance_ms = 4294967295")


def release_purge(connection):
    run(connection, "SET GLOBAL tessera_expiry_allowance_ms = 0")


def fill(connection, table, values, count):
    """Inserts `count` rows. `values` are expressions of `id`, which counts from 1."""
    run(connection, f"SET cte_max_recursion_depth = {count}, time_zone = '+00:00'")
    run(connection, f"INSERT INTO {table} WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < {count}) "
                    f"SELECT {values} FROM n")


def stored_count(connection, table):
    """Counts the rows of the table, with the expired ones that the purge has not deleted yet."""
    run(connection, "SET tessera_show_expired_rows = ON")
    count = value(connection, f"SELECT COUNT(*) FROM {table}")
    run(connection, "SET tessera_show_expired_rows = OFF")
    return count


def is_purged(connection, table):
    """Waits until the table stores only live rows, and returns whether that happened."""
    return wait_until(lambda: stored_count(connection, table) == value(connection, f"SELECT COUNT(*) FROM {table}"), 60)


def counter(connection, name, scope="GLOBAL"):
    return int(run(connection, f"SHOW {scope} STATUS LIKE '{name}'")[0][1])
