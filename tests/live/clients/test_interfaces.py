"""Tests that SQL, the Redis protocol, REST and libtessera show the same rows, under the same privileges.

Each interface is a class with the methods read, write and delete, for rows with the key `id` and the columns of ROW.
"""
import base64
import contextlib
import datetime
import http.client
import json
import struct
from decimal import Decimal

import pymysql
import pytest
import redis

import libtessera
from live import Cluster, free_port

DEFINITION = """(id BIGINT PRIMARY KEY, name VARCHAR(20) UNIQUE, amount DECIMAL(30,2) CHECK (amount <> 0), ratio DOUBLE,
                 picture BLOB, seen DATETIME(6), city VARCHAR(9) CHARSET latin1, size ENUM('groß', 'süß') CHARSET latin1)"""
ROW = {"name": "Zoë \"😀\"\r\n", "amount": Decimal("-1234567890123456789012.50"), "ratio": 0.1 + 0.2, "picture": bytes(range(256)),
       "seen": datetime.datetime(2031, 2, 3, 4, 5, 6, 7), "city": "Malmö", "size": "süß"}
PASSWORD = "secret"


class Denied(Exception):
    """The account lacks a privilege. The argument is the message."""


class Refused(Exception):
    """The server reported any other error."""


def from_text(column, text):
    kind = type(ROW[column])
    return None if text is None else datetime.datetime.fromisoformat(text) if kind is datetime.datetime else kind(text)


class Sql:
    def __init__(self, cluster, user):
        self.connection = pymysql.connect(host="127.0.0.1", port=cluster.ports[0], user=user, password=PASSWORD, autocommit=True)
        self.close = self.connection.close

    def run(self, statement, *values):
        try:
            with self.connection.cursor(pymysql.cursors.DictCursor) as cursor:
                cursor.execute(statement, values)
                return cursor.fetchone()
        except pymysql.MySQLError as error:
            raise (Denied if "denied" in error.args[1] else Refused)(error.args[1]) from None

    def read(self, table, key, columns=ROW):
        return self.run(f"SELECT {', '.join(columns)} FROM d.{table} WHERE id = %s", key)

    def write(self, table, key, row):
        assignments = ", ".join(f"{column} = %s" for column in row)
        if self.run(f"SELECT 1 FROM d.{table} WHERE id = %s", key):
            self.run(f"UPDATE d.{table} SET {assignments} WHERE id = %s", *row.values(), key)
        else:
            self.run(f"INSERT INTO d.{table} SET {assignments}, id = %s", *row.values(), key)

    def delete(self, table, key):
        self.run(f"DELETE FROM d.{table} WHERE id = %s", key)


class Redis:
    def __init__(self, cluster, user):
        self.client = redis.Redis("127.0.0.1", cluster.redis, username=user, password=PASSWORD)
        self.close = self.client.connection_pool.disconnect

    def run(self, *command):
        try:
            return self.client.execute_command(*command)
        except redis.ResponseError as error:
            raise (Denied if isinstance(error, redis.exceptions.NoPermissionError) else Refused)(str(error)) from None

    def read(self, table, key, columns=ROW):
        found, *values = self.run("HMGET", f"sql:d.{table}:{key}", "id", *columns)
        return found and {column: value if column == "picture" else from_text(column, value and value.decode())
                          for column, value in zip(columns, values)}

    def write(self, table, key, row):
        self.run("HSET", f"sql:d.{table}:{key}",
                 *(item for column, value in row.items() for item in (column, value if column == "picture" else str(value))))

    def delete(self, table, key):
        self.run("DEL", f"sql:d.{table}:{key}")


class Library:
    def __init__(self, cluster, user):
        self.connection = libtessera.Connection(f"127.0.0.1:{cluster.ports[1]}", user, password=PASSWORD)
        self.close = self.connection.__exit__

    def run(self, operation, table, columns, *arguments):
        try:
            handle = self.connection.table(table, database="d", columns=",".join(columns))
        except libtessera.Failure as failure:
            # Like SHOW COLUMNS, the library does not tell a column that the account may not use from a missing one.
            raise (Denied if "DENIED" in str(failure) or "may use" in str(failure) else Refused)(str(failure)) from None
        result, = operation(self.connection.batch(), handle, *arguments).run()
        if result not in ("OK", "NOT_FOUND"):
            raise (Denied if result == "DENIED" else Refused)(result.message)
        return dict(zip(columns, result.rows[0])) if result.rows else None

    def read(self, table, key, columns=ROW):
        return self.run(libtessera.Batch.read, table, columns, key)

    def write(self, table, key, row):
        self.run(libtessera.Batch.upsert, table, row, key, *row.values())

    def delete(self, table, key):
        self.run(libtessera.Batch.delete, table, (), key)


class Rest:
    def __init__(self, cluster, user):
        self.connection, self.user = http.client.HTTPConnection("127.0.0.1", cluster.http, timeout=120), user
        self.close = self.connection.close

    def run(self, table, columns, **key):
        body = {"filters": [{"column": column, "value": value} for column, value in key.items()],
                "readColumns": [{"column": column} for column in columns]}
        self.connection.request("POST", f"/0.1.0/{table}/pk-read", json.dumps(body), {"X-API-KEY": f"{self.user}.{PASSWORD}"})
        response = self.connection.getresponse()
        text = response.read().decode()
        if text == "Not Found\n":
            return None
        if response.status != 200:
            raise (Denied if response.status == 403 else Refused)(text)
        return json.loads(text, parse_float=str)["data"]

    def read(self, table, key, columns=ROW):
        row = self.run(f"d/{table}", columns, id=key)
        return row and {column: value and base64.b64decode(value) if column == "picture" else from_text(column, value)
                        for column, value in row.items()}


WRITERS = [Sql, Redis, Library]
READERS = [*WRITERS, Rest]


@pytest.fixture(scope="module")
def cluster():
    ports = free_port(), free_port()
    with Cluster("--sql", "2", "--shards", "4", "--memory", "512M", "--redis-port", str(ports[0]), "--http-port", str(ports[1])) as running:
        running.redis, running.http, running.ports = *ports, running.sql_ports()
        running.mysql(f"CREATE DATABASE d; CREATE USER app IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON d.* TO app; GRANT ALL ON redis.* TO app")
        yield running


@pytest.fixture
def connect(cluster):
    """Makes the empty table d.t and the account `guest` without privileges, and returns a function that opens an interface."""
    cluster.mysql(f"DROP TABLE IF EXISTS d.t; CREATE TABLE d.t {DEFINITION};"
                  f"DROP USER IF EXISTS guest; CREATE USER guest IDENTIFIED BY '{PASSWORD}'")
    with contextlib.ExitStack() as opened:
        yield lambda interface, user="app": opened.enter_context(contextlib.closing(interface(cluster, user)))


@pytest.fixture
def read_everywhere(connect):
    """Returns a function that reads a row of d.t through all interfaces, which must agree."""
    readers = [connect(interface) for interface in READERS]

    def read(key, columns=ROW):
        rows = [reader.read("t", key, columns) for reader in readers]
        assert rows == rows[:1] * len(rows)
        return rows[0]

    return read


def denial_of(function, *arguments):
    with pytest.raises(Denied) as caught:
        function(*arguments)
    return str(caught.value)


# ---- The same rows ----

@pytest.mark.parametrize("interface", WRITERS)
def test_a_row_written_through_one_interface_is_read_through_all(connect, read_everywhere, interface):
    writer = connect(interface)
    for key in (-2**63, 0, 1000, 2000, 3000, 2**63 - 1):
        assert read_everywhere(key) is None
        writer.write("t", key, {"ratio": 1e-300})
        assert read_everywhere(key) == {**dict.fromkeys(ROW), "ratio": 1e-300}
        writer.write("t", key, ROW)
        assert read_everywhere(key) == ROW
        writer.write("t", key, {"amount": Decimal("0.01")})
        assert read_everywhere(key) == {**ROW, "amount": Decimal("0.01")}
        writer.delete("t", key)
        assert read_everywhere(key) is None


@pytest.mark.parametrize("interface", WRITERS)
def test_constraints_and_triggers_apply_to_every_interface(cluster, connect, read_everywhere, interface):
    cluster.mysql("CREATE TRIGGER d.halve BEFORE INSERT ON d.t FOR EACH ROW SET NEW.ratio = NEW.ratio / 2")
    writer = connect(interface)
    writer.write("t", 1, {"name": "taken", "ratio": 1.0})
    for row in ({"name": "TAKEN"}, {"name": "x" * 21}, {"amount": Decimal(0)}):
        with pytest.raises(Refused):
            writer.write("t", 2, row)
    assert [read_everywhere(key, ["name", "ratio"]) for key in (1, 2)] == [{"name": "taken", "ratio": 0.5}, None]


@pytest.mark.parametrize("interface", WRITERS)
def test_an_expired_row_is_absent_for_every_interface(cluster, connect, read_everywhere, interface):
    cluster.mysql("ALTER TABLE d.t COMMENT 'NDB_TABLE=TTL=60@seen'")
    writer = connect(interface)
    writer.write("t", 1, {**ROW, "seen": datetime.datetime(2001, 1, 1)})
    assert read_everywhere(1) is None
    writer.write("t", 1, {"name": ROW["name"]})
    assert read_everywhere(1) == {**dict.fromkeys(ROW), "name": ROW["name"]}


@pytest.mark.parametrize("interface", WRITERS)
def test_every_interface_carries_and_checks_a_vector(cluster, connect, interface):
    cluster.mysql("ALTER TABLE d.t MODIFY picture VECTOR(2)")
    writer, row = connect(interface), {"picture": struct.pack("<2f", 0.1, -2.5)}
    writer.write("t", 1, row)
    for key in (1, 2):
        for wrong in (b"", bytes(4), bytes(12), b"[1, 2.5]", struct.pack("<2f", 1, float("nan"))):
            with pytest.raises(Refused):
                writer.write("t", key, {"picture": wrong})
    assert [writer.read("t", key, row) for key in (1, 2)] == [row, None]
    assert connect(Rest).run("d/t", row, id=1) == {"picture": ["0.1", "-2.5"]}


def test_a_redis_key_is_a_row_for_the_other_interfaces(connect):
    client, sql, library, rest = connect(Redis).client, connect(Sql), connect(Library).connection, connect(Rest)
    client.set(b"\xffkey", b"\0one", ex=1000)
    keyspace = library.table("keyspace", database="redis", columns="value")
    assert sql.run("SELECT value FROM redis.keyspace WHERE db = 0 AND name = x'ff6b6579'") == {"value": b"\0one"}
    assert library.batch().read(keyspace, (0, b"\xffkey")).rows() == [(b"\0one",)]
    assert rest.run("redis/keyspace", ["value"], db=0, name="/2tleQ==") == {"value": "AG9uZQ=="}
    sql.run("INSERT INTO redis.keyspace (name, value) VALUES ('from sql', '41')")
    assert library.batch().upsert(keyspace, (0, b"from c"), b"two").run() == ["OK"]
    assert (client.incr("from sql"), client.get("from c"), client.flushdb()) == (42, b"two", True)


def test_open_connections_follow_a_schema_change(cluster, connect, read_everywhere):
    connect(Sql).write("t", 1, ROW)
    assert read_everywhere(1) == ROW
    cluster.mysql("ALTER TABLE d.t DROP KEY name, DROP name, ADD name VARCHAR(9) DEFAULT 'new' FIRST")
    assert read_everywhere(1) == {**ROW, "name": "new"}


# ---- The same privileges ----

@pytest.mark.parametrize("interface", READERS)
def test_an_account_without_privileges_gets_nothing(connect, read_everywhere, interface):
    connect(Sql).write("t", 1, ROW)
    guest = connect(interface, "guest")
    attempts = [guest.read]
    if interface in WRITERS:
        attempts += [guest.delete, lambda table, key: guest.write(table, key, {"name": "guest"})]
    for attempt in attempts:
        # The refusal reveals neither whether the row exists nor whether the table does.
        assert denial_of(attempt, "t", 1) == denial_of(attempt, "t", 2) == denial_of(attempt, "missing", 1).replace("missing", "t")
    assert (read_everywhere(1), read_everywhere(2)) == (ROW, None)


@pytest.mark.parametrize("interface", READERS)
def test_an_account_gets_only_the_granted_columns_until_they_are_revoked(cluster, connect, read_everywhere, interface):
    connect(Sql).write("t", 1, ROW)
    guest = connect(interface, "guest")
    cluster.mysql("GRANT SELECT (id, name) ON d.t TO guest")
    assert guest.read("t", 1, ["name"]) == {"name": ROW["name"]}
    denial_of(guest.read, "t", 1, ["name", "amount"])
    if interface in WRITERS:
        denial_of(guest.write, "t", 1, {"name": "guest"})
        denial_of(guest.delete, "t", 1)
    cluster.mysql("REVOKE SELECT (id, name) ON d.t FROM guest")
    denial_of(guest.read, "t", 1, ["name"])
    assert read_everywhere(1) == ROW


REDIS_ATTEMPTS = ["GET text", "MGET text hash", "STRLEN text", "GETDEL text", "SET text 0", "SET new 0 NX", "INCR text", "APPEND text x",
                  "HGETALL hash", "HGET hash f", "HLEN hash", "HSCAN hash 0", "HSET hash f 0", "HDEL hash f", "EXISTS text", "TYPE text",
                  "TTL text", "EXPIRE text 0", "DEL text", "RENAME text new", "SCAN 0", "KEYS *", "DBSIZE", "RANDOMKEY", "FLUSHDB",
                  "FLUSHALL", "WATCH text", "HGETALL sql:d.t:1", "HKEYS sql:d.t:1", "HLEN sql:d.t:1", "HEXISTS sql:d.t:1 name",
                  "EXISTS sql:d.t:1", "TYPE sql:d.t:1", "HINCRBYFLOAT sql:d.t:1 ratio 1", "HDEL sql:d.t:1 name",
                  "WATCH sql:d.t:1", "HGETALL sql:mysql.user:root"]


def test_no_redis_command_serves_an_account_without_privileges(cluster, connect, read_everywhere):
    owner, guest, stranger = connect(Redis), connect(Redis, "guest"), redis.Redis("127.0.0.1", cluster.redis)
    owner.write("t", 1, ROW)
    owner.run("SET", "text", 1)
    owner.run("HSET", "hash", "f", 1)
    for command in REDIS_ATTEMPTS:
        denial_of(guest.run, *command.split())
    denial_of(guest.run, "INFO", "keyspace")
    with pytest.raises(redis.ResponseError, match="denied"):
        guest.client.pipeline(transaction=True).get("text").set("text", 0).execute()

    cluster.mysql(f"ALTER USER CURRENT_USER() IDENTIFIED BY '{PASSWORD}'")
    try:
        for command in REDIS_ATTEMPTS:
            with pytest.raises(redis.AuthenticationError):
                stranger.execute_command(*command.split())
    finally:
        cluster.mysql("ALTER USER CURRENT_USER() IDENTIFIED BY ''", f"-p{PASSWORD}")
    assert (owner.run("GET", "text"), owner.run("HGET", "hash", "f"), owner.run("DBSIZE"), read_everywhere(1)) == (b"1", b"1", 2, ROW)
