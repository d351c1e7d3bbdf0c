"""Plays the statements of lib/driver_steps.py with Oracle's Connector/Python or Connector/ODBC.
Arguments: the port, and then pure, extension, or the path of the ODBC driver."""
import datetime
import decimal
import sys

port, driver = int(sys.argv[1]), sys.argv[2]
if driver in ("pure", "extension"):
    import mysql.connector
    from mysql.connector import Error
    connection = mysql.connector.connect(host="127.0.0.1", port=port, user="root", database="live", autocommit=True,
                                         use_pure=driver == "pure")
    assert (type(connection).__name__ == "CMySQLConnection") == (driver == "extension")
    cursor = connection.cursor(prepared=True)
else:
    import pyodbc
    from pyodbc import Error
    connection = pyodbc.connect(f"DRIVER={driver};SERVER=127.0.0.1;PORT={port};UID=root;DATABASE=live", autocommit=True)
    cursor = connection.cursor()


def time_of(text):
    hours, minutes, seconds = map(int, text.split(":"))
    return datetime.time(hours, minutes, seconds) if hours < 24 else datetime.timedelta(hours=hours, minutes=minutes, seconds=seconds)


def integer_of(text):
    """The C extension and pyodbc bind an int as a signed BIGINT."""
    return int(text) if int(text) < 2**63 or driver == "pure" else decimal.Decimal(text)


PARSERS = {"null": lambda text: None, "int": integer_of, "decimal": decimal.Decimal, "float": float, "double": float, "text": str,
           "bytes": bytes.fromhex, "date": datetime.date.fromisoformat, "time": time_of, "datetime": datetime.datetime.fromisoformat}


def spell(value):
    if value is None:
        return "NULL"
    return (value if isinstance(value, (bytes, bytearray)) else str(value).encode()).hex()


for line in sys.stdin.buffer:
    sql, *fields = line.decode().rstrip("\n").split("\t")
    try:
        # Connector/Python prepares a statement again unless it gets the same string object.
        cursor.execute(sys.intern(sql), [PARSERS[kind](text) for kind, text in (field.split(":", 1) for field in fields)])
        print(*(",".join(map(spell, row)) for row in (cursor.fetchall() if cursor.description else [])))
    except Error as error:
        print("ERROR", error)
