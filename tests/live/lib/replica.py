"""Helpers for tests in which a cluster follows a source, and the changes that such a source makes."""
import pymysql

from live import expect, wait_until
from queries import run


def connect(port, **options):
    return pymysql.connect(host="127.0.0.1", port=port, autocommit=True, **{"user": "root", **options})


def value(connection, sql):
    return run(connection, sql)[0][0]


def run_all(connection, script):
    for statement in filter(None, script.splitlines()):
        run(connection, statement)


def status(connection, channel=""):
    with connection.cursor(pymysql.cursors.DictCursor) as cursor:
        cursor.execute("SHOW REPLICA STATUS")
        return next((row for row in cursor.fetchall() if row["Channel_Name"] == channel), None)


def stopped_status(connection, channel=""):
    expect(wait_until(lambda: status(connection, channel)["Replica_SQL_Running"] == "No", 60), "the channel does not stop")
    return status(connection, channel)


def catch_up(source, replica, channel="", seconds=120):
    """Waits until the replica has all that the source has. It fails as soon as the channel stops."""
    wanted = value(source, "SELECT @@gtid_executed")

    def has_all():
        shown = status(replica, channel)
        if value(replica, f"SELECT GTID_SUBSET('{wanted}', @@gtid_executed)"):
            return True
        expect(shown["Replica_SQL_Running"] == "Yes", shown["Last_SQL_Error"] or shown["Last_IO_Error"] or "the channel is stopped")
        return False

    expect(wait_until(has_all, seconds), f"the replica lags: {status(replica, channel)}")


def contents(connection, database):
    """Returns the sorted rows of each table, with its invisible columns."""
    found = {}
    for table, _ in run(connection, f"SHOW FULL TABLES FROM `{database}` WHERE Table_type = 'BASE TABLE'"):
        columns = ", ".join(f"`{row[0]}`" for row in run(connection, f"SHOW COLUMNS FROM `{database}`.`{table}`"))
        found[table] = sorted(run(connection, f"SELECT {columns} FROM `{database}`.`{table}`"), key=repr)
    return found


def expect_equal(source, replica, database, replica_database=None):
    ours, theirs = contents(replica, replica_database or database), contents(source, database)
    expect(ours.keys() == theirs.keys(), f"the tables are {sorted(ours)}, not {sorted(theirs)}")
    for table, rows in theirs.items():
        differing = next(((a, b) for a, b in zip(ours[table], rows) if a != b), None)
        expect(ours[table] == rows, f"{table} has {len(ours[table])} of {len(rows)} rows; {str(differing)[:1500]}")


# One statement in each line, for an empty database. Each group needs something else of the applier.
CHANGES = r"""
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00'
CREATE TABLE types (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, i TINYINT, m MEDIUMINT UNSIGNED, d DECIMAL(30, 10), f FLOAT, g DOUBLE, b BIT(11), y YEAR, e ENUM('2', '1'), s SET('a', 'b'), day DATE, t TIME(6), dt DATETIME(6), ts TIMESTAMP(3) NULL, l VARCHAR(9) CHARSET latin1, w CHAR(4) CHARSET utf16, u TEXT, bin BINARY(4), bl LONGBLOB, j JSON, p POINT, twice DOUBLE AS (f * 2) STORED, shown INT AS (i + 1), unseen INT INVISIBLE DEFAULT 3, KEY ((m + 1)), FULLTEXT (u))
INSERT INTO types (id, i, m, d, f, g, b, y, e, s, day, t, dt, ts, l, w, u, bin, bl, j, p) VALUES (0, -128, 16777215, -12345678901234567890.0123456789, 1.5, 0.1e0 + 0.2e0, 1025, 0, '1', 'a,b', '2024-02-31', '-838:59:59', '9999-12-31 23:59:59.999999', '2038-01-19 03:14:07', X'E9', '😀', 'some words 😀', X'0027', REPEAT(X'FF00', 300), '{"a": [1, 2.5, "é"], "long": "a text that stays where it is"}', POINT(1, 2))
INSERT INTO types (e, day) VALUES ('wrong', '0000-00-00'), (NULL, NULL)
UPDATE types SET j = JSON_REPLACE(JSON_REMOVE(j, '$.a[0]'), '$.a[1]', 'x'), i = 5 WHERE id = 0
UPDATE types SET id = id + 100, u = 'other words' ORDER BY id DESC
DELETE FROM types WHERE id = 102

CREATE TABLE keyless (a INT, b VARCHAR(9), j JSON)
INSERT INTO keyless VALUES (1, 'a', '[1]'), (1, 'a', '[1]'), (1, 'A', '[1]'), (NULL, NULL, NULL), (2, 'b', '{}')
UPDATE keyless SET a = 3 WHERE b = BINARY 'A'
DELETE FROM keyless WHERE a = 1 LIMIT 1
UPDATE keyless SET b = 'was null' WHERE a IS NULL
CREATE TABLE indexed (a INT, b INT, KEY (a))
INSERT INTO indexed VALUES (1, 1), (1, 2), (NULL, 3), (NULL, 4)
UPDATE indexed SET a = 5 WHERE b IN (2, 4)
CREATE TABLE swapped (id INT NOT NULL, code INT, UNIQUE (id), UNIQUE (code))
INSERT INTO swapped VALUES (1, 1), (2, 2)
BEGIN
UPDATE swapped SET code = 0 WHERE id = 1
UPDATE swapped SET code = 1 WHERE id = 2
SAVEPOINT here
UPDATE swapped SET code = 7 WHERE id = 1
ROLLBACK TO here
UPDATE swapped SET code = 2 WHERE id = 1
DELETE FROM swapped WHERE id = 2
INSERT INTO swapped VALUES (2, 1)
COMMIT

CREATE TABLE parent (id INT PRIMARY KEY)
CREATE TABLE child (id INT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE)
CREATE TABLE tree (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES tree (id) ON DELETE SET NULL)
CREATE TABLE audit (n INT)
CREATE TRIGGER counted AFTER INSERT ON child FOR EACH ROW INSERT INTO audit VALUES (NEW.id)
BEGIN
INSERT INTO parent VALUES (1), (2), (3)
INSERT INTO child VALUES (10, 1), (20, 2), (30, 3)
DELETE FROM parent WHERE id = 1
INSERT INTO parent VALUES (1)
INSERT INTO child VALUES (10, 1), (11, 1)
UPDATE parent SET id = 4 WHERE id = 2
UPDATE child SET id = 21 WHERE id = 20
INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2)
DELETE FROM tree WHERE id < 3 ORDER BY id
COMMIT
SET foreign_key_checks = 0
DELETE FROM parent WHERE id = 3
SET foreign_key_checks = 1

XA START 'kept'
INSERT INTO audit VALUES (-1)
XA END 'kept'
XA PREPARE 'kept'
XA START 'undone'
INSERT INTO audit VALUES (-2)
XA END 'undone'
XA PREPARE 'undone'
XA START 'short'
INSERT INTO audit VALUES (-3)
XA END 'short'
XA COMMIT 'short' ONE PHASE
XA COMMIT 'kept'
XA ROLLBACK 'undone'

CREATE TABLE copied SELECT id, parent FROM child
ALTER TABLE copied ADD COLUMN added VARCHAR(9) DEFAULT 'new' FIRST, ADD PRIMARY KEY (id) PARTITION BY HASH (id) PARTITIONS 3
UPDATE copied SET id = id + 1000
RENAME TABLE copied TO renamed
CREATE TABLE dropped (a INT)
INSERT INTO dropped VALUES (1)
TRUNCATE dropped
DROP TABLE dropped
CREATE VIEW counts AS SELECT COUNT(*) FROM audit
"""
