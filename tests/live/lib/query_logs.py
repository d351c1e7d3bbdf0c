"""Reads the slow, general and audit logs of a server on this machine."""
import json
import os
import re

from queries import run

SLOW_ENTRY = re.compile(r"^# Time: (\S+)\n# User@Host: (.*?)  Id: +(\d+)\n# (Query_time: .*)\n(?:use (.*);\n)?"
                        r"SET timestamp=\d+;\n((?s:.*?));\n(?=# Time: |\Z|\S+, Version: )", re.M)


def path_of(connection, variable):
    return os.path.join(*run(connection, f"SELECT @@datadir, @@{variable}")[0])


def text_of(connection, variable):
    """Returns the file of a log on the connection's SQL daemon, with all entries so far."""
    run(connection, "FLUSH LOGS")
    with open(path_of(connection, variable), errors="replace", newline="") as file:
        return file.read()


def slow_entries(connection):
    """Returns a dictionary for each entry. It has the attributes, and `time`, `client`, `id`, `db` and `sql`."""
    entries = []
    for time, client, connection_id, attributes, database, sql in SLOW_ENTRY.findall(text_of(connection, "slow_query_log_file")):
        values = {name: value if "T" in value else float(value) for name, value in re.findall(r"(\w+): (\S+)", attributes)}
        entries.append({**values, "time": time, "client": client, "id": int(connection_id), "db": database, "sql": sql})
    return entries


def general_entries(connection):
    """Returns the connection id, the command and the first line of the argument of each entry."""
    found = re.findall(r"^\d{4}-\S+\t *(\d+) ([\w ]+)\t(.*)$", text_of(connection, "general_log_file"), re.M)
    return [(int(connection_id), command, argument) for connection_id, command, argument in found]


def audit_entries(connection):
    return [json.loads(line) for line in text_of(connection, "tessera_audit_log_file").split("\n")[:-1]]
