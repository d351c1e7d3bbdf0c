"""Tests lookups through the internal table of an index (K3): their requests, and their results.

A lookup is compared with a table scan in the same transaction, which IGNORE INDEX forces.
"""
import random
import threading
import time

import pymysql
import pytest

from live import Cluster

SECONDS = 3
ROWS = 600


class Client:
    def __init__(self, port):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", autocommit=True,
                                          local_infile=True, read_timeout=300)

    def __call__(self, *statements):
        """Runs the statements, and returns the rows of the last one."""
        with self.connection.cursor() as cursor:
            for sql in statements:
                cursor.execute(sql)
            return cursor.fetchall()

    def requests(self, sql):
        """Returns the number of requests that the statement sends to shards, and its rows."""
        counter = "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'"
        before = int(self(counter)[0][1])
        rows = self(sql)
        return int(self(counter)[0][1]) - before, rows

    def compare(self, table, index, condition, columns="*", tail="ORDER BY id"):
        """Checks that the index and a table scan return the same rows, and returns them."""
        found, scanned = (self(f"SELECT {columns} FROM {table} {hint} INDEX ({index}) WHERE {condition} {tail}")
                          for hint in ("FORCE", "IGNORE"))
        assert found == scanned, condition
        return found


def open_cluster(shards):
    with Cluster("--shards", str(shards), "--sql", "2", "--durability", "replicated") as cluster:
        cluster.mysql("CREATE DATABASE test")
        yield cluster.sql_ports()


@pytest.fixture(scope="module")
def ports():
    yield from open_cluster(8)


@pytest.fixture(scope="module")
def wide_ports():
    yield from open_cluster(64)


@pytest.fixture(params=["ports", "wide_ports"], ids=["8 shards", "64 shards"])
def client(request):
    """A client of each of the two clusters."""
    client = Client(request.getfixturevalue(request.param)[0])
    yield client
    client.connection.close()


@pytest.fixture
def connect(ports):
    clients = []
    yield lambda daemon=0: clients.append(Client(ports[daemon])) or clients[-1]
    for client in clients:
        client.connection.close()


def make_table(client, keys, options="", primary="id INT PRIMARY KEY"):
    client("DROP TABLE IF EXISTS t",
           f"CREATE TABLE t ({primary}, code INT, name VARCHAR(40), n INT NOT NULL DEFAULT 0, {keys}) {options}",
           "INSERT INTO t (id, code, name) VALUES " + ",".join(f"({i}, {10 * i}, '{i} Name')" for i in range(1, ROWS + 1)),
           "INSERT INTO t (id) VALUES (1001), (1002)")


# Each case has the parts of an index, a condition that finds row 7 alone, and further options of make_table.
ONE_MATCH = [
    ("code", "code = 70", {}),
    ("code DESC", "code = 70", {}),
    ("name", "name = '7 NÄME'", {}),
    ("name(5)", "name = '7 name'", {}),
    ("name DESC, code", "name = '7 name' AND code = 70", {}),
    ("name", "name = '7 name  '", {"options": "COLLATE utf8mb4_general_ci"}),
    ("name, code DESC", "name = '7 Name' AND code = 70", {"options": "COLLATE utf8mb4_0900_as_cs"}),
    ("(code + 1)", "code + 1 = 71", {}),
    ("code", "code = 70", {"primary": "id INT"}),
    ("code", "code = 70", {"primary": "id INT AUTO_INCREMENT PRIMARY KEY"}),
    ("code", "code = 70", {"primary": "id INT, tag CHAR(9) DEFAULT 'xyz', PRIMARY KEY (tag(2), id DESC)"}),
    ("code", "code = 70", {"primary": "id INT", "options": "PARTITION BY HASH (code) PARTITIONS 3"}),
]
UNIQUE, GLOBAL = KINDS = ["UNIQUE KEY k ({})", "KEY k ({}) GLOBAL"]


@pytest.mark.parametrize("kind", KINDS)
def test_one_match_takes_two_requests(client, kind):
    for parts, condition, options in ONE_MATCH:
        make_table(client, kind.format(parts), **options)
        for begin in ("COMMIT", "BEGIN"):
            client(begin)
            assert client.requests(f"SELECT id FROM t WHERE {condition}") == (2, ((7,),)), (parts, options)
            assert client.requests(f"SELECT COUNT(*) FROM t WHERE {condition}") == (2, ((1,),)), (parts, options)
        client("COMMIT")


@pytest.mark.parametrize("kind", KINDS)
def test_lists_joins_and_missing_keys(client, kind):
    make_table(client, kind.format("code"))
    assert client.requests("SELECT id FROM t WHERE code = 71") == (1, ())
    assert client.requests("SELECT COUNT(*), MAX(n) FROM t WHERE code = 71") == (1, ((0, None),))
    assert client("SELECT id FROM t WHERE code = 70 AND n = 1") == ()
    count, rows = client.requests("SELECT id FROM t WHERE code IN (69, 70, 71, 80) ORDER BY code DESC")
    assert count <= 6 and rows == ((8,), (7,))
    for condition in ("code IS NULL", "code <=> NULL", "code = 70 OR code IS NULL", "code BETWEEN 70 AND 90"):
        assert client.compare("t", "k", condition)
    keys = ",".join(map(str, range(0, 5000, 5)))
    count, rows = client.requests(f"SELECT id FROM t FORCE INDEX (k) WHERE code IN ({keys})")
    assert count <= 2 * 64 and rows == tuple((i,) for i in range(1, 500))
    count, rows = client.requests("SELECT b.id FROM t a STRAIGHT_JOIN t b FORCE INDEX (k) ON b.code = a.code + 10 WHERE a.id = 3")
    assert (count, rows) == (3, ((4,),))
    assert client("SELECT COUNT(*), SUM(b.id - a.id) FROM t a STRAIGHT_JOIN t b FORCE INDEX (k) ON b.code = a.code + 10") == (
        (ROWS - 1, ROWS - 1),)


def test_a_unique_key_is_locked_and_updated_in_one_shard(client):
    make_table(client, "UNIQUE (code)")
    assert client.requests("UPDATE t SET n = n + 1 WHERE code = 70")[0] == 2
    client("BEGIN", "INSERT INTO t (id, code) VALUES (2000, 5)")
    assert client.requests("SELECT n FROM t WHERE code = 70 FOR UPDATE") == (2, ((1,),))
    assert client.requests("SELECT id FROM t WHERE code = 5 FOR SHARE") == (2, ((2000,),))
    assert client.requests("DELETE FROM t WHERE code = 70")[0] == 4  # Two find the row, and two delete it and its entry.
    client("ROLLBACK")


@pytest.mark.parametrize("kind", KINDS)
def test_own_writes_meet_the_snapshot(connect, kind):
    """A key can have no entry at the snapshot and still a visible row, or one entry and two rows."""
    reader, writer = connect(), connect(1)
    make_table(writer, kind.format("code"))
    for i in range(1, 9):
        reader("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        writer(f"UPDATE t SET code = -{i} WHERE id = {i}", f"DELETE FROM t WHERE id = {100 + i}")
        reader(f"UPDATE t SET n = 1 WHERE id = {i}", f"INSERT INTO t (id, code) VALUES ({2000 + i}, {1000 + 10 * i})")
        assert len(reader.compare("t", "k", f"code = -{i}")) == 1
        assert len(reader.compare("t", "k", f"code = {10 * i}")) == 0
        condition = f"code = {1000 + 10 * i}"
        rows = reader(f"SELECT * FROM t IGNORE INDEX (k) WHERE {condition} ORDER BY id")
        assert len(rows) == 2
        # As on MySQL, a search for a unique key stops at its first row.
        assert reader(f"SELECT * FROM t FORCE INDEX (k) WHERE {condition} ORDER BY id") == (rows[:1] if "UNIQUE" in kind else rows)
        reader("ROLLBACK")


@pytest.mark.parametrize("kind", KINDS)
def test_a_snapshot_from_before_the_index_finds_its_rows(connect, kind):
    reader, writer = connect(), connect()
    make_table(writer, "KEY (n)")
    reader("START TRANSACTION WITH CONSISTENT SNAPSHOT")
    writer("ALTER TABLE t ADD " + kind.format("code"))
    assert reader("SELECT id FROM t FORCE INDEX (k) WHERE code = 70") == ((7,),)
    reader("COMMIT")
    assert reader.requests("SELECT id FROM t WHERE code = 70") == (2, ((7,),))


def test_a_dirty_read_finds_an_uncommitted_row(connect):
    reader, writer = connect(), connect(1)
    make_table(writer, "UNIQUE (code)")
    writer("BEGIN", "INSERT INTO t (id, code) VALUES (2000, 5)")
    assert reader("SELECT id FROM t WHERE code = 5") == ()
    assert reader("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", "SELECT id FROM t WHERE code = 5") == ((2000,),)
    writer("ROLLBACK")


@pytest.mark.parametrize("kind", KINDS)
def test_explain_shows_the_index_table(connect, kind):
    client = connect()
    make_table(client, kind.format("code"))
    locked = "2 of 8 per match" if kind == UNIQUE else "8 of 8"
    for condition, shards in (("code IN (70, 80)", "2 of 8 per match"), ("code IS NULL", "8 of 8"), ("code = 70 FOR UPDATE", locked),
                              ("code IN (70, 80) FOR UPDATE", "8 of 8")):
        assert client(f"EXPLAIN SELECT * FROM t FORCE INDEX (k) WHERE {condition}")[0][11].endswith(f"Shards: {shards}")
        assert "GLOBAL" not in str(client("SHOW WARNINGS"))


# ---- GLOBAL indexes ----

def error_of(client, sql):
    with pytest.raises(pymysql.err.MySQLError) as raised:
        client(sql)
    return raised.value.args


def test_global_is_shown_and_loads_again(connect):
    client = connect()
    client("DROP TABLE IF EXISTS t, u",
           "CREATE TABLE t (id INT, a INT UNIQUE GLOBAL, b INT, c INT, PRIMARY KEY (id) GLOBAL, KEY (b) GLOBAL INVISIBLE,"
           " KEY (c) LOCAL, UNIQUE KEY bc (b, c) GLOBAL)", "CREATE INDEX cb ON t (c, b) GLOBAL ALGORITHM = INPLACE LOCK = NONE")
    text = client("SHOW CREATE TABLE t")[0][1]
    assert [line for line in text.splitlines() if "GLOBAL" in line] == [
        "  KEY `b` (`b`) /*!80000 INVISIBLE */ /*T![global_index] GLOBAL */,", "  KEY `cb` (`c`,`b`) /*T![global_index] GLOBAL */"]
    assert client("CREATE TABLE u LIKE t", "SHOW CREATE TABLE u")[0][1] == text.replace("`t`", "`u`")
    assert client("DROP TABLE t, u", text, "SHOW CREATE TABLE t")[0][1] == text
    assert client("CREATE TEMPORARY TABLE u LIKE t", "INSERT INTO u VALUES (1, 2, 3, 4)", "SELECT id FROM u WHERE c = 4 AND b = 3") == ((1,),)
    assert client("CHECK TABLE u")[0][3] == "OK"


def test_global_is_refused_where_it_cannot_work(connect):
    client = connect()
    columns = [f"c{i}" for i in range(16)]
    for elements, number in (("a TEXT, FULLTEXT (a) GLOBAL", 1235), ("a JSON, KEY ((CAST(a AS UNSIGNED ARRAY))) GLOBAL", 1235),
                             ("a POINT NOT NULL SRID 0, SPATIAL KEY (a) GLOBAL", 1235),
                             ("a VARCHAR(400) PRIMARY KEY, b VARCHAR(400), KEY (b) GLOBAL", 1071),
                             (f"{' INT, '.join(columns)} INT, KEY ({', '.join(columns)}) GLOBAL", 1070)):
        assert error_of(client, f"CREATE TABLE refused ({elements})")[0] == number, elements


def test_many_matches_come_in_index_order_for_few_requests(connect):
    client = connect()
    make_table(client, GLOBAL.format("code"))
    client("UPDATE t SET code = id DIV 3 WHERE id < 100",
           "INSERT INTO t (id, code) SELECT 2000 + a.id * 1000 + b.id, -1 FROM t a, t b WHERE a.id <= 40 AND b.id <= 500")
    search = "SELECT id FROM t FORCE INDEX (k) WHERE code"
    count, rows = client.requests(f"{search} IN (5, 6)")
    assert count <= 2 + 6 and rows == tuple((i,) for i in range(15, 21))
    assert client(f"{search} IN (5, 6) ORDER BY code DESC, id DESC LIMIT 4") == ((20,), (19,), (18,), (17,))
    assert client.requests(f"{search} = -1 LIMIT 2") == (1 + 8, ((3001,), (3002,)))
    assert len(client.compare("t", "k", "code IN (-1, 5)", "id")) == 20000 + 3


def test_every_kind_of_write_maintains_a_global_index(connect, tmp_path):
    client = connect()
    client("DROP TABLE IF EXISTS t, u, parents", "CREATE TABLE parents (code INT PRIMARY KEY)",
           "INSERT INTO parents VALUES " + ",".join(f"({i})" for i in range(40)),
           "CREATE TABLE t (id INT PRIMARY KEY, code INT, name VARCHAR(9), note MEDIUMTEXT, KEY n (name) GLOBAL, KEY (note(3)) GLOBAL,"
           " CONSTRAINT k FOREIGN KEY (code) REFERENCES parents (code) ON DELETE SET NULL ON UPDATE CASCADE)", "SET GLOBAL local_infile = 1")
    (tmp_path / "rows").write_text("".join(f"{i}\t{i % 20}\tn{i % 7}\t{i}\n" for i in range(100)))
    load = f"LOAD DATA LOCAL INFILE '{tmp_path}/rows' REPLACE INTO TABLE t"
    for sql in (load, "ALTER TABLE t ADD KEY by_code (code) GLOBAL", "UPDATE parents SET code = 50 WHERE code = 3",
                "DELETE FROM parents WHERE code IN (4, 50)", "INSERT INTO parents VALUES (3), (4)", "REPLACE INTO t VALUES (1, 5, 'n5', '')",
                "INSERT INTO t VALUES (2, 2, 'x', ''), (200, 2, 'x', '') ON DUPLICATE KEY UPDATE code = 7, name = NULL",
                "INSERT IGNORE INTO t VALUES (5, 9, 'x', ''), (201, 9, 'x', '')", "UPDATE t SET id = id + 1000 WHERE code = 5",
                "UPDATE t SET name = UPPER(name), note = REPEAT(id, 20000) WHERE code < 8", "UPDATE t SET code = 6 WHERE id = 10",
                "DELETE FROM t WHERE id = 11", "DELETE FROM t WHERE code = 8", "ALTER TABLE t MODIFY name VARCHAR(20)",
                "UPDATE t SET name = 'longer than nine' WHERE id = 12", "ALTER TABLE t FORCE, ALGORITHM = COPY",
                "ALTER TABLE t MODIFY id BIGINT", "ALTER TABLE t ADD c INT DEFAULT 3, ADD KEY (c) GLOBAL", "ALTER TABLE t DROP c",
                "ALTER TABLE t DROP FOREIGN KEY k", "TRUNCATE t", load, "CREATE TABLE u LIKE t", "INSERT INTO u VALUES (7, 5, 'n1', '')",
                "ALTER TABLE t PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (50), PARTITION b VALUES LESS THAN (999))",
                "UPDATE t SET id = id + 500 WHERE code = 5", "ALTER TABLE t EXCHANGE PARTITION a WITH TABLE u",
                "ALTER TABLE t ADD KEY (code, name) GLOBAL", "ALTER TABLE t ADD PARTITION (PARTITION c VALUES LESS THAN (2000))",
                "INSERT INTO t VALUES (1500, 5, 'n1', '')", "ALTER TABLE t TRUNCATE PARTITION b", "ALTER TABLE t DROP PARTITION a"):
        client(sql)
        assert client("CHECK TABLE t")[0][3] == "OK", sql
        client.compare("t", "n", "name IN ('n1', 'n5', 'x')")
        if sql != load:
            client.compare("t", "by_code", "code IN (2, 5, 7, 50)")
    assert error_of(client, "INSERT INTO t VALUES (1500, 5, 'n1', '')") == (1062, "Duplicate entry '1500' for key 't.PRIMARY'")
    client("DROP TABLE t, u, parents")


@pytest.mark.parametrize("partitions", ["", "PARTITION BY KEY (id) PARTITIONS 2"])
def test_check_table_finds_entries_in_shards_without_rows(connect, partitions):
    """All values of a TINYINT form one run, so the rows are in one shard. Their entries are in all."""
    client = connect()
    client("DROP TABLE IF EXISTS t",
           f"CREATE TABLE t (id TINYINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, code INT, UNIQUE (id, code)) {partitions}",
           "INSERT INTO t (code) VALUES " + ",".join(f"({i})" for i in range(50)))
    assert client("CHECK TABLE t")[0][3] == "OK"


@pytest.mark.parametrize("table, option", [("TABLE", ""), ("TABLE", "GLOBAL"), ("TEMPORARY TABLE", "")])
def test_equal_strings_with_unequal_primary_key_prefixes(connect, table, option):
    """The collation ignores NUL and takes 'ß' for 'ss'. These nine values are equal, but their first five characters are not."""
    client = connect()
    values = [(i, "\0" * (5 - i) + "s" * 10) for i in range(6)] + [(5 + i, "ß" * i + "s" * (10 - 2 * i)) for i in range(1, 4)]
    client("DROP TABLE IF EXISTS t", f"CREATE {table} t (id INT, name VARCHAR(20), PRIMARY KEY (name(5)), KEY k (name) {option})",
           "INSERT INTO t VALUES " + ",".join(f"({i}, {client.connection.escape(name)})" for i, name in values))
    for left in (9, 8):
        assert len(client("SELECT id FROM t FORCE INDEX (k) WHERE name = 'ssssssssss'")) == left
        assert client("CHECK TABLE t")[0][3] == "OK"
        client("DELETE FROM t WHERE id = 3")


# ---- Random statements ----

# These errors are a duplicate key, a lock wait timeout, a deadlock, and a snapshot from before a rebuild.
EXPECTED = {1062, 1205, 1213, 1412}
CHANGES = ["ADD UNIQUE KEY extra (name)", "ADD KEY extra (name) GLOBAL", "DROP KEY extra", "DROP KEY team, ADD KEY team (team) GLOBAL",
           "FORCE", "FORCE, ALGORITHM = COPY", "ADD c INT FIRST", "DROP c"]


def random_write(rng):
    row, other, key, group = rng.randrange(200), rng.randrange(200), rng.randrange(100), rng.choice([*range(30), "NULL"])
    insert = f"INTO t (id, code, name, team) VALUES ({row}, {key}, 'n{row}', {group}), ({other}, NULL, NULL, {group})"
    return rng.choice([
        f"INSERT IGNORE {insert}", f"REPLACE {insert}", f"INSERT {insert} ON DUPLICATE KEY UPDATE team = {group}, n = n + 1",
        f"UPDATE t SET code = {key} WHERE id = {row}", f"UPDATE t SET id = {row} WHERE code = {key}",
        f"UPDATE t SET n = n + 1 WHERE code = {key}", f"UPDATE t SET team = {group}, name = UPPER(name) WHERE id = {row}",
        f"UPDATE t SET team = team + 1 WHERE team = {group}", f"DELETE FROM t WHERE code = {key}",
        f"DELETE FROM t WHERE id = {row}"])


def random_comparison(client, rng):
    column, end, form = rng.choice([("code", 100, "{}"), ("team", 30, "{}"), ("name", 200, "'n{}'")])
    keys = ", ".join(form.format(rng.randrange(end)) for _ in range(rng.choice([1, 1, 3, 20])))
    found, scanned = (client(f"SELECT id, code, name, team, n FROM t {hint} WHERE {column} IN ({keys}) ORDER BY id")
                      for hint in ("", "USE INDEX ()"))
    if column != "team" and found != scanned:
        # A transaction that reuses a unique key of its snapshot sees two rows with it. As on MySQL, a search
        # through the unique index returns only the first.
        first_rows = {}
        for row in scanned:
            first_rows.setdefault(row[1] if column == "code" else row[2].lower(), row)
        scanned = tuple(first_rows.values())
    assert found == scanned, (column, keys)


def test_lookups_agree_with_scans_under_random_changes(connect, seconds, seed):
    connect()("DROP TABLE IF EXISTS t",
              "CREATE TABLE t (id INT PRIMARY KEY, code INT, name VARCHAR(9), team INT, n INT DEFAULT 0, UNIQUE (code),"
              " KEY (team) GLOBAL)")
    end, failures, counts = time.monotonic() + seconds, [], {"comparisons": 0, "changes": 0}

    def transaction(client, rng):
        client("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        for _ in range(rng.randrange(1, 6)):
            if rng.random() < 0.5:
                client(random_write(rng))
            random_comparison(client, rng)
            counts["comparisons"] += 1
        client("COMMIT")

    def change(client, rng):
        try:
            client("ALTER TABLE t " + rng.choice(CHANGES))
            counts["changes"] += 1
            assert client("CHECK TABLE t")[0][3] == "OK"
        except pymysql.err.MySQLError as error:
            if error.args[0] not in (1060, 1061, 1091):  # The column or key exists already, or does not exist.
                raise
        time.sleep(0.05)

    def repeat(action, client, rng):
        while not failures and (time.monotonic() < end or counts["comparisons"] < 300 or counts["changes"] < 10):
            try:
                action(client, rng)
            except (pymysql.err.MySQLError, AssertionError) as error:
                if isinstance(error, AssertionError) or error.args[0] not in EXPECTED:
                    failures.append(error)
                client("ROLLBACK")

    actions = [transaction, transaction, lambda client, rng: client(random_write(rng)), change]
    threads = [threading.Thread(target=repeat, args=(action, connect(i % 2), random.Random(f"{seed} {i}")))
               for i, action in enumerate(actions)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not failures
    assert connect()("CHECK TABLE t")[0][3] == "OK"
