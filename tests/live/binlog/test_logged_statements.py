"""Each DDL and account statement enters the binlog once, in a form that MySQL can run (S5).

tests/long/binlog/ddl_on_mysql_replica.py gives the same statements to a real MySQL.
"""
import re
import struct

import pymysql

from binlog_dump import Consumer
from logged_statements import UNFOLLOWED, cases
from queries import error_of, run

QUERY, WRITE_ROWS = 2, 30


def text_of(event):
    database_size, status_size = struct.unpack_from("<8xB2xH", event.body)
    return event.body[13 + status_size + database_size + 1:].decode()


def obstacles_of(connection):
    return [text for _, _, text in run(connection, "SHOW WARNINGS") if "a MySQL replica cannot" in text]


def test_statements_have_their_logged_form(cluster, check):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True)
    for sql in ("CREATE DATABASE early", "CREATE TABLE early.t (a INT PRIMARY KEY) PARTITION BY HASH (a) PARTITIONS 2"):
        run(connection, sql)
    run(connection, "CREATE FUNCTION early.f() RETURNS INT RETURN 1")
    assert not obstacles_of(connection)
    cluster.tool("binlog", "on")
    run(connection, "INSERT INTO early.t VALUES (1)")
    assert WRITE_ROWS in [event.type for event in Consumer(cluster.port).from_gtids(run(connection, "SELECT @@gtid_purged")[0][0])]
    assert error_of(connection, f"CREATE DATABASE `{'😀' * 64}`") == 1598  # The event holds 255 bytes of the name.
    for sql, error, patterns in cases():
        before = run(connection, "SELECT @@GLOBAL.gtid_executed")[0][0]
        check(sql, (found := error_of(connection, sql)) == error, found)
        check(sql, not (found := obstacles_of(connection)), found)
        texts = [text_of(event) for event in Consumer(cluster.port).from_gtids(before) if event.type == QUERY]
        texts = [text for text in texts if text != "BEGIN"]
        matches = [re.fullmatch(".*".join(map(re.escape, pattern.split("…"))), text, re.DOTALL) for pattern, text in zip(patterns, texts)]
        check(sql, len(texts) == len(patterns) and all(matches) and "secret" not in str(texts), texts)
    assert run(connection, "SELECT CONCAT(source_uuid, ':', interval_start, '-', interval_end) FROM mysql.gtid_executed") == \
        run(connection, "SELECT @@GLOBAL.gtid_executed")
    for sql, words in UNFOLLOWED:
        run(connection, sql)
        check(sql, len(found := obstacles_of(connection)) == 1 and words in found[0], found)
