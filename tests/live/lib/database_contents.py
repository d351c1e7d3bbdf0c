"""Reads the whole contents of a database, so that tests can compare two servers."""
import re
import subprocess

import pymysql

from live import CLIENT_OPTIONS, expect

PARTS = {
    "triggers": """SELECT trigger_name, event_manipulation, event_object_table, action_order, action_timing, action_statement
        FROM information_schema.triggers WHERE trigger_schema = '{0}'""",
    "routines": """SELECT routine_name, routine_type, routine_definition, is_deterministic, sql_data_access, security_type, routine_comment
        FROM information_schema.routines WHERE routine_schema = '{0}'""",
    "events": """SELECT event_name, event_definition, interval_value, interval_field, starts, status, on_completion, event_comment
        FROM information_schema.events WHERE event_schema = '{0}'""",
    "foreign keys": """SELECT constraint_name, table_name, referenced_table_name,
            REPLACE(update_rule, 'NO ACTION', 'RESTRICT'), REPLACE(delete_rule, 'NO ACTION', 'RESTRICT')
        FROM information_schema.referential_constraints WHERE constraint_schema = '{0}'""",
    "conditions": "SELECT COUNT(*) FROM information_schema.check_constraints WHERE constraint_schema = '{0}' AND constraint_name LIKE '%is%'",
}


class Server:
    def __init__(self, port):
        self.port, self.options = port, [*CLIENT_OPTIONS, "-h127.0.0.1", f"-P{port}", "-uroot", "--default-character-set=utf8mb4"]

    def sql(self, text, *options, timeout=120):
        data = text.encode() if isinstance(text, str) else text
        run = subprocess.run(["mariadb", *self.options, "-N", *options], input=data, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=timeout)
        said = run.stdout.decode(errors="backslashreplace")
        expect(run.returncode == 0, said[-3000:])
        return said

    def make(self, name):
        self.sql(f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci")

    def contents(self, name):
        """Returns the rows of every table and view, and the definitions of the stored objects."""
        with pymysql.connect(host="127.0.0.1", port=self.port, user="root", database=name) as connection:
            cursor = connection.cursor()
            cursor.execute("SHOW TABLES")
            queries = {**{table: f"SELECT * FROM `{table}`" for (table,) in cursor.fetchall()},
                       **{part: query.format(name) for part, query in PARTS.items()}}
            found = {}
            for what, query in queries.items():
                cursor.execute(query)
                # mydumper adds a space after a semicolon at the end of a line.
                found[what] = sorted(repr(row).replace("; \\n", ";\\n") for row in cursor.fetchall())
            return found


def expect_same(old, new):
    expect(set(old) == set(new), f"one lacks {set(old) ^ set(new)}")
    for what, rows in old.items():
        if rows != new[what]:
            lost, came = sorted(set(rows) - set(new[what])), sorted(set(new[what]) - set(rows))
            expect(False, f"{what}: {len(rows)} rows are {len(new[what])}; lost {lost[:3]}; came {came[:3]}")


def definitions(server, name):
    """Returns the output of SHOW CREATE TABLE for every table of a database, without the AUTO_INCREMENT counters."""
    tables = server.sql("SHOW TABLES", name).splitlines()
    shown = server.sql("".join(f"SHOW CREATE TABLE `{table}`;" for table in tables), name)
    return re.sub(r" AUTO_INCREMENT=\d+", "", shown).splitlines()
