"""Runs one statement on a PyMySQL connection and returns its rows or its error number."""
import pymysql


def run(connection, sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)
        return tuple(cursor.fetchall())  # Without a result set, newer versions of PyMySQL return a list.


def error_of(connection, sql):
    """Returns the error number of the statement, or None if it succeeds."""
    try:
        run(connection, sql)
    except pymysql.err.Error as error:
        return error.args[0]
    return None
