-- The statements from which MySQL 8.4.2 wrote tests/fuzz/binlog/mysql84, with gtid_mode = ON and
-- binlog_row_metadata = FULL. The last column of each table is MySQL's own text of the others.
SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '';
SET gtid_next = '3e11fa47-71ca-11e1-9e33-c80aa9429562:earlier:7';
CREATE DATABASE d;
SET gtid_next = AUTOMATIC;
FLUSH BINARY LOGS;
USE d;

CREATE TABLE numbers (a TINYINT PRIMARY KEY, b SMALLINT UNSIGNED, c MEDIUMINT, y YEAR, d INT UNSIGNED, e BIGINT, f BIGINT UNSIGNED,
    g FLOAT, h DOUBLE, i DECIMAL(65,30), j DECIMAL(10,2), k DECIMAL(9,9), l DECIMAL(18,0) UNSIGNED, m BIT(1), n BIT(13), o BIT(64) INVISIBLE,
    shown LONGBLOB AS (CONCAT_WS('|', a, b, c, y, d, e, f, g, h, i, j, k, l, m, n, o)) STORED);
INSERT INTO numbers (a, b, c, y, d, e, f, g, h, i, j, k, l, m, n, o) VALUES
    (-128, 65535, -8388608, 1901, 4294967295, -9223372036854775808, 18446744073709551615, -1.5, 1e300,
     -99999999999999999999999999999999999.999999999999999999999999999999, -0.01, 0.000000001, 999999999999999999, 1, 4097, 0xff00000000000001),
    (127, 0, 8388607, 0, 0, 9223372036854775807, 0, 0.1, -2.5e-10, 1234567890.0987654321, 12345678.90, -0.999999999, 0, 0, 0, 0),
    (0, NULL, NULL, 2155, NULL, NULL, NULL, NULL, NULL, 0, NULL, 0, NULL, NULL, NULL, NULL);

CREATE TABLE times (a DATE, b TIME, c TIME(1), d TIME(4), e TIME(6), f DATETIME, g DATETIME(2), h DATETIME(6), i TIMESTAMP NULL,
    j TIMESTAMP(3) NULL, shown LONGBLOB AS (CONCAT_WS('|', a, b, c, d, e, f, g, h, i, j)) STORED);
INSERT INTO times (a, b, c, d, e, f, g, h, i, j) VALUES
    ('9999-12-31', '-838:59:59', '-00:00:00.1', '-01:02:03.0004', '-00:00:01.000001', '9999-12-31 23:59:59', '1000-01-01 00:00:00.01',
     '2024-02-29 12:34:56.999999', '2038-01-19 03:14:07', '1970-01-01 00:00:01.123'),
    ('2024-00-00', '838:59:59', '100:00:00.9', '00:00:00', '23:59:59.999999', 0, 0, 0, 0, 0);

CREATE TABLE strings (a CHAR(3), b CHAR(255), c VARCHAR(63), d VARCHAR(64), e BINARY(4), f VARBINARY(300), g TINYTEXT CHARSET latin1,
    h TEXT CHARSET utf16, i MEDIUMBLOB, j LONGTEXT CHARSET gbk, k CHAR(2) CHARSET utf32, l ENUM('x', 'é') CHARSET utf16, m SET('a', 'b', 'c'),
    n POINT, PRIMARY KEY (c(5), a),
    shown LONGBLOB AS (CONCAT_WS('|', a, b, c, d, e, f, CAST(g AS BINARY), CAST(h AS BINARY), i, CAST(j AS BINARY), CAST(k AS BINARY),
        l + 0, m + 0, CAST(n AS BINARY))) STORED);
INSERT INTO strings (a, b, c, d, e, f, g, h, i, j, k, l, m, n) VALUES
    ('é', '😀', 'key ', 'x', 'a', 0x00ff00, 'é', 'a😀', 0x80, '中文', 'Ā', 'é', 'a,c', POINT(1, 2)),
    ('', '', '', '', '', '', '', '', '', '', '', '', '', NULL);
UPDATE strings SET d = 'y' WHERE a = '';
DELETE FROM strings WHERE a = '';

CREATE TABLE documents (id INT PRIMARY KEY, other JSON, j JSON, shown LONGBLOB AS (CONCAT_WS('|', id, other, j)) STORED);
INSERT INTO documents (id, j) VALUES (1, 'null'), (2, '-32769'), (3, '"é\\n"'), (4, '[]'),
    (5, '{"bb": [true, false, null, -1, 32768, 4294967295, 18446744073709551615, 1.5], "a": {}, "c d": "some long text", "": [1, 2, 3]}'),
    (6, JSON_ARRAY(1.50, -12345678901.000000001, DATE '2024-02-29', TIME '-100:00:00.5', TIMESTAMP '2024-02-29 01:02:03.4',
        CAST(7 AS UNSIGNED), CAST(REPEAT('x', 58) AS BINARY)));

SET binlog_row_value_options = PARTIAL_JSON;
UPDATE documents SET j = JSON_REMOVE(JSON_SET(j, '$."c d"', 'short', '$.bb[last]', 7), '$.bb[0]', '$.a') WHERE id = 5;
UPDATE documents SET j = JSON_SET(j, '$.n', JSON_ARRAY(1), '$.n[5]', 2, '$.bb[last - 1]', 'q') WHERE id = 5;
SET binlog_row_value_options = '', binlog_transaction_compression = ON;
INSERT INTO documents (id, j) VALUES (7, JSON_OBJECT('small', JSON_ARRAY(70000), 'n', -70000, 'm', -1, 'text', REPEAT('a', 66000)));
SET binlog_transaction_compression = OFF, binlog_rows_query_log_events = ON;

SET gtid_next = '3e11fa47-71ca-11e1-9e33-c80aa9429562:blue:1234567890123';
DELETE FROM documents WHERE id = 1;
SET gtid_next = AUTOMATIC;
XA START 'global', 'branch', 7;
DELETE FROM documents WHERE id = 2;
XA END 'global', 'branch', 7;
XA PREPARE 'global', 'branch', 7;
XA COMMIT 'global', 'branch', 7;
SET timestamp = 1700000000.25, auto_increment_increment = 3, foreign_key_checks = 0, sql_mode = ANSI_QUOTES, time_zone = '+05:30';
ALTER TABLE numbers ADD t DATETIME(6) DEFAULT NOW(6);
FLUSH BINARY LOGS;
