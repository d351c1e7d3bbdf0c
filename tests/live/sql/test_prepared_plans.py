"""A prepared statement remembers its cached plan (PLAN-CACHE-1), and the plan keeps its result columns.

Each test executes a statement until it remembers its plan, changes something that the plan depends
on, and checks the very next execution. Shared state is changed through another SQL daemon.
"""
import contextlib
import struct

import pymysql
import pytest

import raw_client as b
from live import Cluster
from queries import error_of, run

ONE = b.Parameter(b.LONGLONG, struct.pack("<q", 1))
WARM_COUNT = 3  # The first execution builds the plan, the second remembers it, and the third uses that.


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as started:
        yield started


def connect(port, user="root", **options):
    return pymysql.connect(host="127.0.0.1", port=port, user=user, autocommit=True, **options)


@pytest.fixture
def elsewhere(ports):
    with connect(ports[1]) as connection:
        def run_all(text):
            return [run(connection, statement) for statement in text.split(";")][-1]
        run_all("""DROP DATABASE IF EXISTS d; DROP USER IF EXISTS ann, reader; CREATE DATABASE d; USE d;
            CREATE TABLE t (id INT PRIMARY KEY, n INT, s VARCHAR(10)); INSERT t VALUES (1, 10, 'a');
            CREATE TABLE u LIKE t; INSERT u VALUES (1, 20, 'b'); CREATE VIEW v AS SELECT id, n FROM t""")
        yield run_all


@pytest.fixture
def client(ports, elsewhere):
    with contextlib.closing(b.RawClient(ports[0])) as opened:
        opened.query("USE d")
        yield opened


def warm(client, text, rows):
    statement = client.prepare(text)
    assert [client.execute(statement, [ONE]) for _ in range(WARM_COUNT)] == [rows] * WARM_COUNT
    return statement


@pytest.mark.parametrize("source, change, rows", [
    ("t", "ALTER TABLE t DROP COLUMN n", [(1, b"a")]),
    ("t", "ALTER TABLE t MODIFY n VARCHAR(5)", [(1, b"10", b"a")]),
    ("t", "RENAME TABLE t TO old, u TO t", [(1, 20, b"b")]),
    ("t", "TRUNCATE t", []),
    ("v", "ALTER VIEW v AS SELECT id, s FROM u", [(1, b"b")]),
    ("v", "RENAME TABLE t TO old, u TO t", [(1, 20)])])
def test_ddl_changes_the_rows_and_their_columns(client, elsewhere, source, change, rows):
    statement = warm(client, f"SELECT * FROM {source} WHERE id = ?", [(1, 10, b"a")] if source == "t" else [(1, 10)])
    elsewhere(change)
    assert client.execute(statement, [ONE]) == rows


def test_a_new_trigger_and_a_new_foreign_key_apply(client, elsewhere):
    update, delete = warm(client, "UPDATE t SET n = 11 WHERE id = ?", []), warm(client, "DELETE FROM u WHERE id = ?", [])
    elsewhere("CREATE TRIGGER g BEFORE UPDATE ON t FOR EACH ROW SET NEW.s = 'fired'")
    client.execute(update, [ONE])
    assert elsewhere("SELECT s FROM t") == (("fired",),)
    assert [client.execute(delete, [ONE]) for _ in range(WARM_COUNT)] == [[]] * WARM_COUNT
    elsewhere("INSERT u VALUES (1, 20, 'b'); ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES u (id)")
    with pytest.raises(b.Refused, match="1451"):
        client.execute(delete, [ONE])


def test_a_temporary_table_hides_the_table_until_it_is_dropped(client):
    statement = warm(client, "SELECT n FROM t WHERE id = ?", [(10,)])
    client.query("CREATE TEMPORARY TABLE t (id INT PRIMARY KEY, n INT) SELECT 1 id, 30 n")
    assert [client.execute(statement, [ONE]) for _ in range(WARM_COUNT)] == [[(30,)]] * WARM_COUNT
    client.query("DROP TEMPORARY TABLE t")
    assert client.execute(statement, [ONE]) == [(10,)]


def test_a_session_variable_and_the_kind_of_a_value_choose_another_plan(client):
    statement = warm(client, "SELECT n / 3 FROM t WHERE id = ?", [(b"3.3333",)])
    client.query("SET div_precision_increment = 1")
    assert client.execute(statement, [ONE]) == [(b"3.3",)]
    assert client.execute(statement, [b.Parameter(b.NULL, is_null=True)]) == []
    client.query("SET div_precision_increment = DEFAULT")
    assert client.execute(statement, [ONE]) == [(b"3.3333",)]


def test_sessions_that_share_a_plan_get_its_columns_in_their_own_character_sets(ports, elsewhere):
    with connect(ports[0], database="d", charset="latin1") as latin, connect(ports[0], database="d") as usual:
        run(latin, "SET collation_connection = utf8mb4_0900_ai_ci")
        run(usual, "SET collation_connection = utf8mb4_0900_ai_ci")
        for connection in (latin, usual) * WARM_COUNT:
            with connection.cursor() as cursor:
                cursor.execute("SELECT s AS `größe` FROM t WHERE id = 1")
                assert cursor.description[0][0] == "größe"


def test_a_plan_that_has_left_the_cache_is_built_again(client):
    def hit_count():
        return int(client.query("SHOW STATUS LIKE 'Tessera_plan_cache_hits'")[0][1])

    statement = warm(client, "SELECT n FROM t WHERE id = ?", [(10,)])
    client.query("ANALYZE TABLE u")  # This empties the cache.
    before = hit_count()
    assert client.execute(statement, [ONE]) == [(10,)]
    assert hit_count() == before
    assert client.execute(statement, [ONE]) == [(10,)]
    assert hit_count() == before + 1


@pytest.mark.parametrize("grant, change, is_own", [
    ("GRANT SELECT ON d.* TO ann", "REVOKE SELECT ON d.* FROM ann", False),
    ("GRANT SELECT (id, n) ON d.v TO ann", "REVOKE SELECT (n) ON d.v FROM ann", False),
    ("GRANT SELECT ON d.* TO ann", "DROP USER ann", False),
    ("GRANT SELECT ON d.* TO reader", "REVOKE SELECT ON d.* FROM reader", False),
    ("GRANT SELECT ON d.* TO reader", "SET ROLE NONE", True),
    ("GRANT SELECT ON d.v TO ann", "ALTER DEFINER = reader VIEW v AS SELECT id, n FROM t", False)])
def test_a_lost_privilege_refuses_the_next_execution(ports, elsewhere, grant, change, is_own):
    elsewhere(f"CREATE ROLE reader; CREATE USER ann DEFAULT ROLE reader; {grant}")
    with connect(ports[0], "ann") as ann:
        run(ann, "PREPARE p FROM 'SELECT n FROM d.v WHERE id = 1'")
        assert [run(ann, "EXECUTE p") for _ in range(WARM_COUNT)] == [((10,),)] * WARM_COUNT
        run(ann, change) if is_own else elsewhere(change)
        assert error_of(ann, "EXECUTE p") == (1356 if "DEFINER" in change else 1143 if "(n)" in change else 1142)
