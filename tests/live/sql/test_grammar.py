"""Sends every statement of tests/unit/sql/statements_good.def to a live server.

The server may run the statement or reject it with one of MySQL's errors. It must not report a
syntax error or ER_UNKNOWN_ERROR (1105), and it must not drop the connection.
"""
import re

import pymysql
import pytest

from generators.grammar import statements

TABLES = ("t", "t1", "t2", "t3", "u", "a", "s", "sbtest1")
COLUMNS = ("id int primary key auto_increment, a int, b int, c int, x varchar(20), y varchar(20), d date, k int, z int,"
           " n int, i int, v int, name varchar(10), e int, f int, p int, q int")
# These statements would stop the server or change the accounts that the test needs.
LEFT_OUT = re.compile(r"shutdown|restart|kill|clone|set password|alter user|drop user|rename user|lock instance|prepare s from @",
                      re.IGNORECASE)
BAD = {0: "no error of MySQL's", 1064: "a syntax error", 1105: "an unknown error", 2006: "a lost connection",
       2013: "a lost connection"}


class Session:
    def __init__(self, port):
        self.port, self.connection = port, None

    def connect(self):
        self.connection = pymysql.connect(host="127.0.0.1", port=self.port, user="root", autocommit=True, read_timeout=60)
        with self.connection.cursor() as cursor:
            cursor.execute("create database if not exists walk")
            cursor.execute("use walk")
            for table in TABLES:
                cursor.execute(f"create table if not exists {table} ({COLUMNS})")
                cursor.execute(f"insert ignore into {table} (id, a, b, c, x, y) values (1, 1, 2, 3, '4', '5'), (2, 2, 3, 4, '5', '6')")

    def run_sql(self, statement):
        if self.connection is None:
            self.connect()
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(statement)
        except pymysql.err.MySQLError as error:
            number = error.args[0] if error.args else 0
            if number in (2006, 2013):
                self.connection = None
            assert number not in BAD, f"{BAD.get(number)}: {error}"


# A statement with a parameter is valid only in PREPARE.
STATEMENTS = [text for text in statements() if "?" not in text and not LEFT_OUT.match(text.strip())]


@pytest.fixture(scope="module")
def session(cluster):
    return Session(cluster.port)


@pytest.mark.parametrize("statement", STATEMENTS, ids=lambda text: " ".join(text.split())[:100])
def test_statement_is_answered(session, statement):
    session.run_sql(statement)
