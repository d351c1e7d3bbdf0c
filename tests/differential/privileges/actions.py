"""The statements of the generator, each with the privileges that should be enough for it.

Each line has the form "privileges | statement". The test does not check the listed privileges, because MySQL alone decides which
outcome is right. The generator grants all of them or all but one, so most statements are only just allowed or only just denied.

    {t}, {u}     a table or view, and another one         {d}          the database of {t}
    {n}          a table name that is probably free       {f}, {p}     a function, a procedure
    {account}    a user or a role                         {user}, {role}, {spare}    a user, a role, a name that is probably free

A privilege is followed by the placeholder of its object, unless it is global. "{t.name}" is the name without the database.
"""
import re
from typing import NamedTuple


class Need(NamedTuple):
    privilege: str
    columns: str  # This is empty if the statement needs the privilege on the whole table.
    target: str  # The placeholder of the object. It is empty for a global privilege.


class Action(NamedTuple):
    needs: tuple
    sql: str


def actions(text):
    lines = (line.split("|", 1) for line in text.strip("\n").splitlines())
    return tuple(Action(tuple(Need(*need) for need in re.findall(r"([A-Z_]+(?: [A-Z]+)*)(\(.*?\))? ?([a-z]*)", needs)), sql.strip())
                 for needs, sql in lines)


# These queries return the three columns that every table has, so they can be the body of a view.
QUERIES = actions("""
SELECT t | SELECT * FROM {t}
SELECT(id,col_a,col_b) t | SELECT id, col_a, col_b FROM {t}
SELECT(id,col_a) t | SELECT id, col_a, 0 AS col_b FROM {t}
SELECT(id,col_a,col_b) t | SELECT id, col_a, 0 AS col_b FROM {t} WHERE col_b > 0
SELECT(id,col_a) t, SELECT(id,col_b) u | SELECT x.id, x.col_a, y.col_b FROM {t} x JOIN {u} y ON x.id = y.id
SELECT(id,col_a) t, SELECT(col_b) u | SELECT id, col_a, (SELECT MAX(y.col_b) FROM {u} y) AS col_b FROM {t}
SELECT(id,col_a) t | SELECT id, MAX(col_a) AS col_a, COUNT(*) AS col_b FROM {t} GROUP BY id
SELECT t, SELECT u | SELECT * FROM {t} UNION SELECT * FROM {u}
SELECT(id,col_a) t | SELECT * FROM (SELECT id, col_a, 0 AS col_b FROM {t}) x
EXECUTE f | SELECT 1 AS id, {f}() AS col_a, 0 AS col_b
| SELECT 1 AS id, ASCII(CURRENT_USER()) AS col_a, ASCII(USER()) AS col_b
""")

READS = QUERIES + actions("""
SELECT(id) t | SELECT COUNT(*) FROM {t}
SELECT(id,col_b) t | SELECT id FROM {t} ORDER BY col_b
SELECT(id,col_a) t, SELECT(id) u | SELECT x.col_a FROM {t} x JOIN {u} y USING (id)
SELECT t, SELECT u | SELECT COUNT(*) FROM {t} x NATURAL JOIN {u} y
SELECT(id) t, SELECT(col_a) u | SELECT id FROM {t} WHERE EXISTS (SELECT 1 FROM {u} y WHERE y.col_a > 0)
SELECT(col_a) t | WITH c AS (SELECT col_a FROM {t}) SELECT * FROM c
SELECT(col_a,col_b) t | SELECT SUM(col_a) OVER (PARTITION BY col_b) FROM {t}
SELECT t | TABLE {t}
SELECT t, UPDATE t | SELECT id FROM {t} FOR UPDATE
SELECT t | SELECT id FROM {t} FOR SHARE
SELECT t | SELECT missing FROM {t}
SELECT t | SELECT * FROM (SELECT * FROM {t} x, {t} y) z
SELECT n | SELECT * FROM {n}
SELECT t | USE {d}; SELECT id FROM {t.name}
SELECT t | HANDLER {t} OPEN AS h; HANDLER h CLOSE
SELECT t, LOCK TABLES d | LOCK TABLES {t} READ; UNLOCK TABLES
SELECT t, LOCK TABLES d | LOCK TABLES {t} WRITE; UNLOCK TABLES
SELECT t, SHOW VIEW t | EXPLAIN SELECT id FROM {t}
SELECT t, UPDATE t | EXPLAIN UPDATE {t} SET col_a = col_b
""")

# These statements are also allowed in stored functions and triggers.
WRITES = actions("""
INSERT t | INSERT INTO {t} VALUES ({number}, 1, 2)
INSERT(id,col_a) t | INSERT INTO {t} (id, col_a) VALUES ({number}, 1)
INSERT(id,col_a) t | INSERT IGNORE INTO {t} SET id = {number}, col_a = ASCII(CURRENT_USER())
INSERT(id,col_a) t, SELECT(col_b) u | INSERT INTO {t} (id, col_a) SELECT {number}, MAX(y.col_b) FROM {u} y
INSERT(id) t, UPDATE(col_a) t | INSERT INTO {t} (id) VALUES (1) ON DUPLICATE KEY UPDATE col_a = {number}
INSERT(id) t, UPDATE(col_a) t, SELECT(col_b) t | INSERT INTO {t} (id) VALUES (1) ON DUPLICATE KEY UPDATE col_a = col_b
INSERT(id,col_a) t, DELETE t | REPLACE INTO {t} (id, col_a) VALUES (1, {number})
UPDATE(col_a) t | UPDATE {t} SET col_a = {number}
UPDATE(col_a) t, SELECT(col_b) t | UPDATE {t} SET col_a = col_b + 1
UPDATE(col_b) t, SELECT(id) t | UPDATE {t} SET col_b = {number} WHERE id = 1
UPDATE(col_a) t, SELECT(id) t, SELECT(id,col_b) u | UPDATE {t} x JOIN {u} y ON x.id = y.id SET x.col_a = y.col_b
UPDATE(col_a) t, UPDATE(col_b) u | UPDATE {t} x, {u} y SET x.col_a = {number}, y.col_b = 0
UPDATE(col_a) t, SELECT(id) u | UPDATE {t} x JOIN {u} y SET x.col_a = {number}
UPDATE(col_a) t, EXECUTE f | UPDATE {t} SET col_a = {f}()
DELETE t | DELETE FROM {t}
DELETE t, SELECT(id) t | DELETE FROM {t} WHERE id = 2
DELETE t, SELECT(id) t, SELECT(id) u | DELETE {t} FROM {t} JOIN {u} y ON {t}.id = y.id + 1
SELECT(col_b) t | SET @result = (SELECT MAX(col_b) FROM {t})
EXECUTE f | SET @result = {f}()
EXECUTE p | CALL {p}()
| SET @result = ASCII(CURRENT_USER())
""")

DEFINITIONS = actions("""
CREATE n | CREATE TABLE {n} (id INT PRIMARY KEY, col_a INT, col_b INT)
CREATE t | CREATE TABLE IF NOT EXISTS {t} (id INT PRIMARY KEY, col_a INT, col_b INT)
CREATE n, SELECT t | CREATE TABLE {n} LIKE {t}
CREATE n, INSERT n, SELECT t | CREATE TABLE {n} AS SELECT * FROM {t}
CREATE n, REFERENCES t | CREATE TABLE {n} (id INT PRIMARY KEY, col_a INT, col_b INT, FOREIGN KEY (id) REFERENCES {t} (id))
CREATE d, EXECUTE f | CREATE TABLE {d}.t5 (id INT PRIMARY KEY, col_a INT, col_b INT DEFAULT ({f}()))
ALTER t | ALTER TABLE {t} COMMENT 'changed'
ALTER t | ALTER TABLE {t} MODIFY col_b BIGINT
ALTER t, EXECUTE f | ALTER TABLE {t} ADD CHECK (id > {f}())
ALTER t, DROP t, CREATE n, INSERT n | ALTER TABLE {t} RENAME TO {n}
ALTER t, DROP t, CREATE u, INSERT u | ALTER TABLE {t} RENAME TO {u}
ALTER t, DROP t, CREATE n, INSERT n | RENAME TABLE {t} TO {n}
ALL t, ALL u, ALL n | RENAME TABLE {t} TO {n}, {u} TO {t}, {n} TO {u}
INDEX t | CREATE INDEX i ON {t} (col_a)
INDEX t | DROP INDEX i ON {t}
DROP t | TRUNCATE TABLE {t}
DROP t | DROP TABLE {t}
DROP t, DROP u | DROP TABLE IF EXISTS {t}, {u}
DROP t | DROP VIEW {t}
| DROP TEMPORARY TABLE {t}
SELECT t, INSERT t | ANALYZE TABLE {t}
SELECT t, INSERT t | OPTIMIZE TABLE {t}
CREATE VIEW t, DROP t, SELECT u | ALTER VIEW {t} AS SELECT * FROM {u}
ALTER ROUTINE f | ALTER FUNCTION {f} SQL SECURITY DEFINER
ALTER ROUTINE p | ALTER PROCEDURE {p} SQL SECURITY INVOKER
ALTER ROUTINE f | DROP FUNCTION {f}
ALTER ROUTINE p | DROP PROCEDURE IF EXISTS {p}
TRIGGER t | DROP TRIGGER {d}.g1
EVENT d | CREATE EVENT {d}.e1 ON SCHEDULE EVERY 1 DAY DISABLE DO DELETE FROM {t}
EVENT d | ALTER EVENT {d}.e1 COMMENT 'changed'
EVENT d | DROP EVENT IF EXISTS {d}.e1
CREATE d | CREATE DATABASE IF NOT EXISTS {d}
CREATE | CREATE DATABASE app_2
ALTER d | ALTER DATABASE {d} CHARACTER SET utf8mb4
DROP d | DROP DATABASE {d}
""")

ACCOUNTS = actions("""
CREATE USER | CREATE USER {spare}
CREATE USER, ROLE_ADMIN | CREATE USER {spare} DEFAULT ROLE {role}
CREATE ROLE | CREATE ROLE {spare}
CREATE USER | DROP USER {account}
CREATE USER | DROP USER IF EXISTS {spare}
DROP ROLE | DROP ROLE {account}
CREATE USER | RENAME USER {account} TO {spare}
CREATE USER | ALTER USER {user} IDENTIFIED BY '{password}'
CREATE USER | ALTER USER {user} IDENTIFIED WITH caching_sha2_password
CREATE USER | ALTER USER {user} ACCOUNT LOCK
CREATE USER | ALTER USER {user} WITH MAX_USER_CONNECTIONS 50
CREATE USER | SET PASSWORD FOR {user} = '{password}'
| SET PASSWORD = '{password}'
| ALTER USER CURRENT_USER() IDENTIFIED BY ''
ROLE_ADMIN | GRANT {account} TO {user}
ROLE_ADMIN | GRANT {role} TO {account} WITH ADMIN OPTION
ROLE_ADMIN | REVOKE {role} FROM {account}
CREATE USER | SET DEFAULT ROLE ALL TO {user}
CREATE USER | ALTER USER {user} DEFAULT ROLE NONE
CREATE USER | REVOKE ALL PRIVILEGES, GRANT OPTION FROM {account}
""")

# These statements set global variables only to their current values, so that a case does not affect the next one.
SESSION_AND_SERVER = actions("""
| SET ROLE {role}
| SET ROLE NONE
| SET ROLE ALL
| SET ROLE ALL EXCEPT {role}
| SET ROLE DEFAULT
| SELECT CURRENT_USER(), CURRENT_ROLE()
SYSTEM_VARIABLES_ADMIN | SET GLOBAL max_connections = @@global.max_connections
SYSTEM_VARIABLES_ADMIN | SET @result = 1, @@global.sql_mode = @@global.sql_mode
SYSTEM_VARIABLES_ADMIN | SET GLOBAL TRANSACTION ISOLATION LEVEL REPEATABLE READ
SESSION_VARIABLES_ADMIN | SET SESSION sql_require_primary_key = OFF
SESSION_VARIABLES_ADMIN | SET SESSION sql_log_off = OFF
| SET SESSION max_allowed_packet = 1048576
RELOAD | FLUSH STATUS
FLUSH_TABLES | FLUSH TABLES
RELOAD | FLUSH TABLES WITH READ LOCK; UNLOCK TABLES
FLUSH_USER_RESOURCES | FLUSH USER_RESOURCES
XA_RECOVER_ADMIN | XA RECOVER
SELECT | SELECT COUNT(*) > 0 FROM mysql.user
PROCESS | SELECT COUNT(*) > 0 FROM information_schema.PROCESSLIST WHERE USER = 'root'
""")

# {databases} and {grantees} restrict a query to the names that cases use.
METADATA = actions("""
SELECT t | SHOW DATABASES WHERE `Database` IN {databases}
SELECT t | SHOW FULL TABLES FROM {d}
SELECT(col_a) t | SHOW COLUMNS FROM {t}
SELECT t, SHOW VIEW t | SHOW CREATE TABLE {t}
SELECT t, SHOW VIEW t | SHOW CREATE VIEW {t}
SELECT t | SHOW INDEX FROM {t}
SELECT t | SHOW CREATE DATABASE {d}
SELECT t | CHECKSUM TABLE {t}
SELECT t | CHECK TABLE {t}
EXECUTE f | SHOW CREATE FUNCTION {f}
SHOW_ROUTINE | SHOW CREATE PROCEDURE {p}
TRIGGER t | SHOW CREATE TRIGGER {d}.g1
TRIGGER t | SHOW TRIGGERS FROM {d}
EVENT d | SHOW EVENTS FROM {d}
EVENT d | SHOW CREATE EVENT {d}.e1
| SHOW GRANTS
SELECT | SHOW GRANTS FOR {account}
SELECT | SHOW CREATE USER {account}
SELECT t | SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME IN {databases}
INSERT t | SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA IN {databases}
UPDATE(col_a) t | SELECT TABLE_NAME, COLUMN_NAME, PRIVILEGES FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = '{d}'
SELECT(id) t | SELECT TABLE_NAME, INDEX_NAME, COLUMN_NAME FROM information_schema.STATISTICS WHERE TABLE_SCHEMA = '{d}'
SELECT(id) t | SELECT TABLE_NAME, COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE WHERE TABLE_SCHEMA = '{d}'
DELETE t | SELECT TABLE_NAME, CONSTRAINT_TYPE FROM information_schema.TABLE_CONSTRAINTS WHERE TABLE_SCHEMA = '{d}'
SELECT t | SELECT TABLE_NAME FROM information_schema.PARTITIONS WHERE TABLE_SCHEMA = '{d}'
SELECT t, SHOW VIEW t | SELECT TABLE_NAME, DEFINER, SECURITY_TYPE, VIEW_DEFINITION <> '' FROM information_schema.VIEWS WHERE TABLE_SCHEMA = '{d}'
EXECUTE f | SELECT ROUTINE_NAME, DEFINER, ROUTINE_DEFINITION IS NULL FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA IN {databases}
EXECUTE f | SELECT SPECIFIC_NAME FROM information_schema.PARAMETERS WHERE SPECIFIC_SCHEMA IN {databases}
TRIGGER t | SELECT TRIGGER_NAME, EVENT_OBJECT_TABLE, DEFINER FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA IN {databases}
EVENT d | SELECT EVENT_NAME, DEFINER FROM information_schema.EVENTS WHERE EVENT_SCHEMA IN {databases}
PROCESS | SELECT GRANTEE, PRIVILEGE_TYPE, IS_GRANTABLE FROM information_schema.USER_PRIVILEGES WHERE GRANTEE IN {grantees}
SELECT d | SELECT GRANTEE, TABLE_SCHEMA, PRIVILEGE_TYPE, IS_GRANTABLE FROM information_schema.SCHEMA_PRIVILEGES WHERE GRANTEE IN {grantees}
SELECT t | SELECT GRANTEE, TABLE_NAME, PRIVILEGE_TYPE, IS_GRANTABLE FROM information_schema.TABLE_PRIVILEGES WHERE GRANTEE IN {grantees}
SELECT(id) t | SELECT GRANTEE, TABLE_NAME, COLUMN_NAME, PRIVILEGE_TYPE FROM information_schema.COLUMN_PRIVILEGES WHERE GRANTEE IN {grantees}
| SELECT ROLE_NAME, IS_DEFAULT FROM information_schema.ENABLED_ROLES
| SELECT GRANTEE, ROLE_NAME, IS_GRANTABLE FROM information_schema.APPLICABLE_ROLES
""")
