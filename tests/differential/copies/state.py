"""Reads everything that a copy must share with its source, through SQL alone.

A state maps each Fact to a sorted list of rows. A query that fails has its error number as its answer, because an
invalid view must be invalid on the copy too. Nothing here uses `tessera compare` or a checksum of the server.
"""
import collections
import contextlib
import hashlib
import json
import re
from typing import NamedTuple

from session import Refused, literal, quoted


class Fact(NamedTuple):
    database: str  # empty for an account
    name: str
    aspect: str
    is_portable: bool = True  # whether MySQL and Tessera give the same answer for the same state


class Catalog(NamedTuple):
    """A table of information_schema. The first two of the portable columns name the database and the object."""
    table: str
    portable: str
    others: str = ""


CONTEXT = "definer, sql_mode, character_set_client, collation_connection"
# MySQL 8.4 has a BLOB for a VECTOR. Between clusters, SHOW CREATE TABLE and dtd_identifier tell them apart.
CATALOGS = {
    "database": Catalog("schemata", "schema_name, '', default_collation_name"),
    "table": Catalog("tables", "table_schema, table_name, table_type, table_collation, IF(table_type = 'VIEW', '', table_comment)"),
    "columns": Catalog("columns", "table_schema, table_name, ordinal_position, column_name, REPLACE(data_type, 'vector', 'blob'), "
                       "TRIM(REPLACE(REPLACE(extra, 'NOT SECONDARY', ''), '  ', ' ')), "  # Only MySQL has secondary engines.
                       "column_default IS NULL, is_nullable, "
                       "NULLIF(collation_name, 'binary'), column_comment, srs_id, "
                       # MySQL prints binary members, expressions and the defaults of TIMESTAMP columns in its own way.
                       "IF(data_type IN ('enum', 'set') AND IFNULL(collation_name, 'binary') = 'binary', '', IF(data_type = 'vector', 'blob', column_type)), "
                       "IF(extra LIKE '%DEFAULT_GENERATED%' OR data_type = 'timestamp', '', column_default)"),
    "indexes": Catalog("statistics", "table_schema, table_name, index_name, seq_in_index, column_name, non_unique, sub_part, collation, is_visible"),
    "constraints": Catalog("table_constraints", "table_schema, table_name, constraint_name, constraint_type, enforced"),
    "key columns": Catalog("key_column_usage", "table_schema, table_name, constraint_name, column_name, referenced_table_schema, "
                           "referenced_table_name, referenced_column_name"),
    "foreign keys": Catalog("referential_constraints", "constraint_schema, table_name, constraint_name, update_rule, delete_rule"),
    "partitions": Catalog("partitions", "table_schema, table_name, partition_name, subpartition_name, partition_ordinal_position, "
                          "IF(partition_name IS NULL, NULL, partition_method)"),  # For ENGINE NDB, the method only chooses shards.
    "view": Catalog("views", "table_schema, table_name, definer, security_type, check_option", "view_definition, character_set_client, collation_connection"),
    "triggers": Catalog("triggers", "trigger_schema, event_object_table, trigger_name, event_manipulation, action_timing, action_order, "
                        f"action_statement, {CONTEXT}", "action_statement, database_collation, created"),
    "routine": Catalog("routines", "routine_schema, routine_name, routine_type, routine_definition, security_type, "
                       f"routine_comment, is_deterministic, sql_data_access, {CONTEXT}", "routine_definition, database_collation, created, last_altered"),
    "parameters": Catalog("parameters", "specific_schema, specific_name, ordinal_position, parameter_mode, parameter_name, "
                          "REPLACE(data_type, 'vector', 'blob'), collation_name",
                          "dtd_identifier"),
    # Tessera's zone SYSTEM is UTC, and its binlog says so.
    "event": Catalog("events", "event_schema, event_name, event_definition, REPLACE(time_zone, 'SYSTEM', '+00:00'), execute_at, interval_value, interval_field, "
                     f"starts, ends, on_completion, event_comment, {CONTEXT}", "event_definition, time_zone, database_collation, created"),
    "event status": Catalog("events", "event_schema, event_name, status"),
}
SYSTEM_DATABASES = "'mysql', 'sys', 'information_schema', 'performance_schema', 'tessera', 'tessera_import'"
ACCOUNT = ("plugin, authentication_string, ssl_type, ssl_cipher, x509_issuer, x509_subject, max_questions, max_updates, max_connections, "
           "max_user_connections, password_expired, password_lifetime, account_locked, password_reuse_history, password_reuse_time, "
           "password_require_current, user_attributes -> '$.metadata'")
# The answer of a view with one of these depends on the server, the moment or the order of the rows.
UNREPEATABLE = re.compile(r"\b(rand|uuid\w*|now|sysdate|cur(date|time)|current_(date|time\w*)|utc_\w+|connection_id|sleep|limit|group_concat|"
                          r"json_\w+agg|information_schema|performance_schema|mysql)\b|@", re.IGNORECASE)
PROBES = 8  # for each index
JSON_PATHS_MAX = 40


def shortened(cell):
    if cell is None or len(cell) <= 4000:
        return cell
    return f"{cell[:20]}.. ({len(cell)} characters, SHA-1 {hashlib.sha1(cell.encode('utf-8', 'surrogateescape')).hexdigest()})"


def in_utf8mb3(rows):
    """MySQL's catalog shows a question mark for each character of four bytes. Other facts have the real ones."""
    return [tuple(cell if not cell or cell.isascii() else re.sub("[\U00010000-\U0010FFFF]", "?", cell) for cell in row) for row in rows]


def scalar_paths(document, path="$"):
    if isinstance(document, dict):
        return [found for key, value in document.items() for found in scalar_paths(value, f"{path}.{json.dumps(key)}")]
    if isinstance(document, list):
        return [found for at, value in enumerate(document[:JSON_PATHS_MAX]) for found in scalar_paths(value, f"{path}[{at}]")]
    return [path]


class Reader:
    def __init__(self, session, kind):
        self.session, self.is_tessera, self.state = session, kind == "tessera", {}
        session.run("SET time_zone = '+00:00', character_set_results = NULL, information_schema_stats_expiry = 0, sql_mode = '', "
                    "lock_wait_timeout = 5, sort_buffer_size = 16777216")

    def answer(self, sql):
        try:
            return sorted((tuple(map(shortened, row)) for row in self.session.run(sql)), key=repr)
        except Refused as error:
            return [("error", str(error.args[0]))]

    def samples(self, expression, table, count=PROBES):
        """Returns the same few values of the expression on every server that has the same rows."""
        with contextlib.suppress(Refused):
            return sorted({value for value, in self.session.run(f"SELECT {expression} FROM {table} USE INDEX ()") if value})[:count]
        return []

    def by_object(self, catalog, columns, condition):
        found = collections.defaultdict(list)
        for database, name, *rest in self.session.run(f"SELECT {columns} FROM information_schema.{catalog} WHERE {columns.split(',')[0]} {condition}"):
            found[database, name].append(tuple(rest))
        return {key: sorted(rows, key=repr) for key, rows in found.items()}

    def read_databases(self, condition):
        for aspect, catalog in CATALOGS.items():
            self.state.update({Fact(*key, aspect): in_utf8mb3(rows) for key, rows in self.by_object(catalog.table, catalog.portable, condition).items()})
            if catalog.others and self.is_tessera:
                columns = ",".join([*catalog.portable.split(",")[:2], catalog.others])
                self.state.update({Fact(*key, aspect, False): rows for key, rows in self.by_object(catalog.table, columns, condition).items()})
        for database, _ in self.by_object("schemata", "schema_name, ''", condition) if self.is_tessera else ():
            self.state[Fact(database, "", "options", False)] = [self.session.run(f"SHOW CREATE DATABASE {quoted(database)}")[0][1].partition(" /*T!")[2:]]
        indexes = self.by_object("statistics", "table_schema, table_name, index_name, seq_in_index, index_type, column_name, expression",
                                 f"{condition} AND is_visible = 'YES'")
        for key, [(table_type, counter)] in self.by_object("tables", "table_schema, table_name, table_type, auto_increment", condition).items():
            if table_type == "VIEW":
                self.read_view(key)
            else:
                self.read_table(key, counter, indexes.get(key, []))

    def read_view(self, key):
        self.state[Fact(*key, "columns", False)] = self.state.pop(Fact(*key, "columns"), [])
        self.state.pop(Fact(*key, "partitions"), None)
        if self.is_tessera and not UNREPEATABLE.search(self.state[Fact(*key, "view", False)][0][0]):
            self.session.run("START TRANSACTION READ ONLY")  # The view may call a function that writes.
            self.state[Fact(*key, "rows of the view", False)] = self.answer(f"SELECT * FROM {quoted(*key)}")
            self.session.run("ROLLBACK")

    def typed(self, table, column, data_type):
        """Returns expressions whose texts determine the value. Strings arrive as their stored bytes."""
        if data_type in ("float", "double"):
            return f"{column} * 1e0"  # A FLOAT itself is printed with six digits.
        if data_type in ("enum", "set"):
            return f"{column}, CAST({column} AS UNSIGNED)"
        if data_type == "json":  # The text of a document does not tell a DECIMAL from a DOUBLE, or a date from a string.
            paths = {path for text in self.samples(column, table, 100) for path in scalar_paths(json.loads(text))}
            types = "".join(f", JSON_TYPE(JSON_EXTRACT({column}, {literal(path)}))" for path in sorted(paths)[:JSON_PATHS_MAX])
            return f"{column}, CONCAT_WS(' ', ''{types})"
        return column

    def read_table(self, key, counter, index_parts):
        table, stored, virtual, defaults = quoted(*key), {}, {}, []
        for _, name, data_type, extra, lacks_default, *_ in self.state[Fact(*key, "columns")]:
            (virtual if "VIRTUAL" in extra else stored)[name] = self.typed(table, quoted(name), data_type)
            if lacks_default == "0" and "GENERATED" not in extra:
                defaults.append(self.typed(table, f"DEFAULT({quoted(name)})", data_type))
            if "auto_increment" in extra:
                highest = self.session.value(f"SELECT CAST(GREATEST(IFNULL(MAX({quoted(name)}), 0), 0) AS UNSIGNED) FROM {table}")
                self.state[Fact(*key, "counter")] = [(counter or "1", highest)]
        # Stored values are always readable. Two equal errors must not pass for equal rows.
        rows = self.session.run(f"SELECT {', '.join(stored.values()) or 1} FROM {table}")
        self.state[Fact(*key, "rows")] = sorted((tuple(map(shortened, row)) for row in rows), key=repr)
        if defaults:
            self.state[Fact(*key, "defaults")] = self.answer(f"SELECT {', '.join(defaults)} FROM {table} LIMIT 1")
        label = next(iter(stored.values()), "1")
        if self.is_tessera:
            text = re.sub(r" AUTO_INCREMENT=\d+", "", self.session.run(f"SHOW CREATE TABLE {table}")[0][1])
            self.state[Fact(*key, "definition", False)] = sorted((line.strip(" ,"),) for line in text.split("\n")[1:])
            for name, expressions in virtual.items():
                self.state[Fact(*key, f"virtual column {name}", False)] = self.answer(f"SELECT {label}, {expressions} FROM {table}")
        if rows:
            self.read_partitions(key, label)
            self.read_indexes(key, label, index_parts, stored)

    def read_partitions(self, key, label):
        """`label` has the expressions by which an answer shows its rows."""
        table = quoted(*key)
        for partition, _, _, method in self.state.get(Fact(*key, "partitions"), [])[:PROBES]:
            if partition:  # Under KEY, some strings are placed otherwise than in MySQL.
                self.state[Fact(*key, f"partition {partition}", "KEY" not in method)] = self.answer(f"SELECT {label} FROM {table} PARTITION ({quoted(partition)})")

    def read_indexes(self, key, label, index_parts, stored):
        table = quoted(*key)
        for index, position, index_type, column, expression in index_parts:
            is_portable = column in stored and index_type != "SPATIAL"
            if position == "1" and (is_portable or self.is_tessera):
                columns = ", ".join(quoted(part[3]) for part in index_parts if part[0] == index and part[3])
                probes = self.word_probes(table, columns) if index_type == "FULLTEXT" else \
                    self.column_probes(table, quoted(index), quoted(column), index_type) if column else \
                    self.expression_probes(table, quoted(index), expression)
                self.state[Fact(*key, f"lookups in {index}", is_portable)] = [
                    (sought, *row) for sought, clauses in probes for row in self.answer(f"SELECT {label} FROM {clauses}")]

    # A probe is a pair of what is sought, and of the clauses after FROM that seek it through an index.

    @staticmethod
    def column_probes(table, index, column, index_type):
        values = f"SELECT DISTINCT {column} AS sought FROM {table} USE INDEX () ORDER BY 1 DESC LIMIT {PROBES}"
        area = f" AND MBREquals({column}, sought)" if index_type == "SPATIAL" else ""
        return [("", f"({values}) AS probes STRAIGHT_JOIN {table} FORCE INDEX ({index}) ON {column} = sought{area}")]

    def word_probes(self, table, columns):
        texts = self.samples(f"LEFT(CONVERT(CONCAT_WS(' ', {columns}) USING utf8mb4), 200)", table)
        words = list(dict.fromkeys(re.findall(r"\w+", " ".join(texts))))[:PROBES]
        return [(word, f"{table} WHERE MATCH ({columns}) AGAINST ('{word}' IN BOOLEAN MODE)") for word in words]

    def expression_probes(self, table, index, expression):
        expression = expression.replace("\\'", "'")
        array = re.fullmatch(r"\(?cast\((.*) as .* array\)+", expression, re.IGNORECASE)
        probes = []
        for value in self.samples(array[1] if array else expression, table):
            condition = f"JSON_OVERLAPS({array[1]}, CAST({literal(value)} AS JSON))" if array else \
                f"({expression}) = {value if re.fullmatch('-?[0-9]+', value) else literal(value)}"
            probes.append((value, f"{table} FORCE INDEX ({index}) WHERE {condition}"))
        return probes

    def read_accounts(self):
        for user, host, *rest in self.session.run(f"SELECT user, host, password_last_changed, user_attributes, {ACCOUNT} FROM mysql.user "
                                                  "WHERE user NOT LIKE 'mysql.%' AND (user, host) <> ('root', 'localhost')"):
            name, account = f"{user}@{host}", f"{literal(user)}@{literal(host)}"
            self.state[Fact("", name, "account")] = [tuple(rest[2:])]
            self.state[Fact("", name, "account", False)] = [tuple(rest[:2]), *self.answer(f"SHOW CREATE USER {account}")]
            self.state[Fact("", name, "grants")] = self.answer(f"SHOW GRANTS FOR {account}")
        for user, host, *role in sorted(self.session.run("SELECT user, host, default_role_user, default_role_host FROM mysql.default_roles")):
            self.state.setdefault(Fact("", f"{user}@{host}", "default roles"), []).append(tuple(role))

    def ask(self, database, queries):
        if queries and Fact(database, "", "database") in self.state:
            self.session.run(f"USE {quoted(database)}")
            self.state.update({Fact(database, "", f"answer to {query}"): self.answer(query) for query in queries})


def of_server(server, scenes):
    with server.session() as session:
        reader = Reader(session, server.kind)
        reader.read_databases(f"NOT IN ({SYSTEM_DATABASES})")
        reader.read_accounts()
        for scene in scenes:
            reader.ask(scene.database, scene.queries)
        return reader.state


def of_database(server, database, queries=()):
    with server.session() as session:
        reader = Reader(session, server.kind)
        reader.read_databases(f"= {literal(database)}")
        reader.ask(database, queries)
        return reader.state
