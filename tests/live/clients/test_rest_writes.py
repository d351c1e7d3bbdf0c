"""Tests the writes and scans of the REST interface, and its description in OpenAPI."""
import concurrent.futures
import copy
import json
import random
import re
import urllib.parse

import pymysql
import pytest

import openapi
from binlog_dump import Consumer
from live import Cluster, free_port, wait_until
from queries import run


@pytest.fixture(scope="module")
def cluster():
    port = free_port()
    with Cluster("--sql", "2", "--shards", "4", "--memory", "512M", "--durability", "replicated", "--binlog",
                 "--http-port", str(port), "--share-http-port") as running:
        running.http = port
        running.mysql("CREATE DATABASE d; CREATE USER app IDENTIFIED BY 'p'; GRANT SELECT, INSERT, UPDATE, DELETE ON *.* TO app;"
                      "CREATE TABLE d.t (id INT PRIMARY KEY, n INT, s VARCHAR(40) DEFAULT 'new', KEY by_n (n))")
        yield running


class Client(openapi.Client):
    def post(self, path, body):
        return self.checked("POST", f"/0.1.0/{path}", body)

    def write(self, path, id, **values):
        """Returns the status code of a write to a table of d."""
        return self.post(f"d/{path}", write_of(id, **values))[0]

    def delete(self, table, id, *columns):
        return self.checked("DELETE", f"/0.1.0/d/{table}/pk-delete", key_of(id, *columns))

    def batch(self, name, *operations):
        code, reply = self.post(name, batch_of(*operations))
        assert code == 200, reply
        return reply["result"]

    def scan(self, table, limit=10000, **body):
        code, reply = self.post(f"d/{table}/scan", {"limit": limit, **body})
        assert code == 200 and reply["rows"] == len(reply["data"]), reply
        return reply["data"]


def key_of(id, *columns):
    return {"filters": [{"column": "id", "value": id}], "readColumns": [{"column": name} for name in columns]}


def write_of(id, **values):
    return {"filters": [{"column": "id", "value": id}], "writeColumns": [{"column": name, "value": value} for name, value in values.items()]}


def batch_of(*operations):
    return {"operations": [{"method": "POST", "relative-url": f"d/{path}", "body": body} for path, body in operations]}


def compare(column, cond, value):
    return {"op": "CMP", "column": column, "cond": cond, "value": value}


def index_of(name, columns, *ranges, order="asc"):
    """A range is two lists of values, both inclusive unless two flags follow."""
    return {"name": name, "key_columns": columns, "order": order,
            "ranges": [{"lower": {"values": lower, "inclusive": (flags or [True])[0]}, "upper": {"values": upper, "inclusive": (flags or [True])[-1]}}
                       for lower, upper, *flags in ranges]}


def codes(results):
    return [result["code"] for result in results]


def connect(cluster):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True)


@pytest.fixture
def root(cluster):
    with connect(cluster) as connection:
        run(connection, "DELETE FROM t")
        yield connection


@pytest.fixture
def client(cluster):
    connection = Client(cluster.http, "app", "p")
    yield connection
    connection.close()


# ---- the description ----

def examples():
    """Yields the method, the path and the example of each described operation."""
    for template, item in openapi.DESCRIPTION["paths"].items():
        for method in [name for name in item if name != "parameters"]:
            body = openapi.request_content(item[method])["example"] if "requestBody" in item[method] else None
            yield method.upper(), template.format(database="shop", table="items"), body


def damaged(value):
    """Yields copies of a document with one member or element missing, added, or of another type."""
    yield from (None, "", "x", -1, 1.5, True, [], {})
    if isinstance(value, dict):
        yield {**value, "unknown": 1}
    for place in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        changed = copy.copy(value)
        del changed[place]
        yield changed
        for other in damaged(value[place]):
            changed = copy.copy(value)
            changed[place] = other
            yield changed


@pytest.fixture
def shop(root):
    run(root, "CREATE DATABASE IF NOT EXISTS shop")
    run(root, "CREATE TABLE IF NOT EXISTS shop.items (id INT PRIMARY KEY, name VARCHAR(20), stock INT, KEY by_stock (stock))")


def test_the_description_has_every_path_and_method(client):
    served = re.findall(r" (/\S+)", client.unchecked("GET", "/")[1])
    assert sorted(served) == sorted(re.sub("{.*?}", "*", template) for template in openapi.DESCRIPTION["paths"])
    for path in {path for _, path, _ in examples()}:
        response, _ = client.unchecked("OPTIONS", path)
        assert response.status == 405 and response.getheader("Access-Control-Allow-Origin") is None
        assert set(response.getheader("Allow").split(", ")) - {"HEAD"} == {method for method, other, _ in examples() if other == path}


def test_the_examples_of_the_description_succeed(root, client, shop):
    for method, path, body in examples():
        run(root, "DELETE FROM shop.items" if "insert" in path else "REPLACE shop.items VALUES (1, NULL, 7)")
        code, reply = client.checked(method, path, body)
        assert code == 200, (path, reply)
        assert body is None or (reply.get("rows", 1) == 1 and codes(reply.get("result", [])) in ([], [200])), (path, reply)
        is_public = openapi.operation_of(method, path).get("security") == []
        assert client.checked(method, path, body, {"Content-Type": openapi.JSON})[0] == (200 if is_public else 401)


def test_the_server_refuses_what_the_description_forbids(client, shop):
    for method, path, body in examples():
        if method != "POST" or body is None or path.endswith(("insert", "update")):
            continue
        schema = openapi.request_content(openapi.operation_of(method, path))["schema"]
        for wrong in damaged(body):
            response, reply = client.unchecked(method, path, wrong)
            assert response.status == 400 or not openapi.errors_of(wrong, schema), (path, wrong, reply)


# ---- writes ----

def test_each_verb_on_a_row_and_on_a_free_key(root, client):
    assert [client.write("t/pk-update", 1, n=1), client.write("t/pk-insert", 1, n=2), client.write("t/pk-insert", 1, n=3)] == [404, 200, 409]
    assert [client.write("t/pk-update", 1, n=2), client.write("t/pk-write", 1, s=None), client.write("t/pk-write", 2)] == [200] * 3
    assert run(root, "SELECT * FROM t") == ((1, 2, None), (2, None, "new"))
    assert client.delete("t", 1, "nothing")[0] == 400
    assert client.delete("t", 1, "n") == (200, {"code": 200, "operationId": "", "data": {"n": 2}})
    assert [client.delete("t", 1)[0], client.delete("t", 1, "n")[0], client.delete("t", 2)[1]["data"]] == [404, 404, {}]
    assert run(root, "SELECT * FROM t") == ()


def test_the_operations_of_a_batch_fail_separately_and_commit_together(cluster, root, client):
    start = run(root, "SELECT @@gtid_executed")[0][0]
    assert codes(client.batch("batchwrite", *(("t/pk-insert", write_of(id, n=id)) for id in (1, 2, 1, 3)), ("t/pk-write", write_of(4, n="x")),
                              ("t/pk-write", write_of(4, n=[])), ("missing/pk-write", write_of(1)), ("t/pk-update", write_of(2, n=20)),
                              ("t/pk-update", write_of(9, n=9)), ("t/pk-write", write_of(1.5)), ("t/pk-update", write_of(3, ID=7)),
                              ("t/pk-update", write_of(3, _rowid=7)))) == \
        [200, 200, 409, 200, 400, 400, 404, 200, 404, 400, 400, 400]
    assert run(root, "SELECT id, n FROM t ORDER BY id") == ((1, 1), (2, 20), (3, 3))
    assert len(Consumer(cluster.port).from_gtids(start).numbers()) == 1
    results = client.batch("batchdelete", *(("t/pk-delete", key_of(id, "n")) for id in (2, 9, 1, 2)), *[("t/pk-delete", key_of(3, "x"))] * 2)
    assert [(result["code"], result["body"]["data"].get("n")) for result in results] == \
        [(200, 20), (404, None), (200, 1), (404, None), (400, None), (400, None)]
    for name, path in (("batch", "pk-delete"), ("batchwrite", "pk-read"), ("batchdelete", "pk-read")):
        assert client.post(name, batch_of((f"t/{path}", key_of(3))))[0] == 400
    assert run(root, "SELECT id FROM t") == ((3,),)


def test_the_largest_batch_and_scan(root, client):
    def send(path, body):  # The check of the description would take seconds.
        return client.unchecked("POST", f"/0.1.0/{path}", body)

    writes = [("t/pk-write", write_of(id, n=id)) for id in range(10001)]
    assert send("batchwrite", batch_of(*writes))[0].status == 413
    assert set(codes(send("batchwrite", batch_of(*writes[1:]))[1]["result"])) == {200}
    assert [row["id"] for row in send("d/t/scan", {"limit": 10000, "index": index_of("by_n", ["n"], order="desc")})[1]["data"]] == list(range(10000, 0, -1))
    assert client.post("d/t/scan", {"limit": 10001})[0] == 400
    assert len(client.scan("t", index=index_of("by_n", ["n"], *(([n], [n]) for n in range(1, 129))),
                           filters={"op": "OR", "args": [compare("id", "EQ", id) for id in range(100, 355)]})) == 29
    assert "256" in client.post("d/t/scan", {"limit": 1, "index": index_of("by_n", ["n"], *[([1], [1])] * 129)})[1]
    assert "256" in client.post("d/t/scan", {"limit": 1, "filters": {"op": "OR", "args": [compare("n", "EQ", 1)] * 256}})[1]
    assert set(codes(send("batchdelete", batch_of(*(("t/pk-delete", key_of(id)) for id in range(1, 10001))))[1]["result"])) == {200}
    assert run(root, "SELECT COUNT(*) FROM t") == ((0,),)


VALUES = {"BIGINT UNSIGNED": 2**64 - 1, "FLOAT": 0.1, "FLOAT NOT NULL": 16777216, "DOUBLE": 1e-300, "DECIMAL(9,2)": -1.25, "BIT(9)": "AQE=",
          "CHAR(9) CHARSET latin1": "é'\\", "TEXT": "😀\0", "BINARY(3)": "AP8A", "BLOB": "/v8=", "DATE": "2024-02-29", "YEAR": 2024,
          "TIME(2)": "-100:00:01.50", "DATETIME(3)": "2024-01-02 03:04:05.600", "TIMESTAMP(1) NULL": "2024-01-02 03:04:05.6",
          "ENUM('b', 'a')": "a", "SET('a', 'b')": "a,b", "JSON": {"a": [1, None, "x"]}, "JSON NULL": "text"}


def test_every_type_is_read_as_it_was_written(root, client):
    run(root, f"CREATE TABLE types (id INT PRIMARY KEY, {', '.join(f'c{i} {type}' for i, type in enumerate(VALUES))})")
    row = {f"c{i}": value for i, value in enumerate(VALUES.values())}
    assert [client.write("types/pk-insert", 1, **row), client.write("types/pk-write", 2, **row), client.write("types/pk-insert", 3, c2=0),
            client.write("types/pk-update", 3, **row)] == [200] * 4
    assert client.post("d/types/pk-read", key_of(3))[1]["data"] == row
    equal = [compare(name, "EQ", value) for (name, value), type in zip(row.items(), VALUES) if "JSON" not in type]
    assert client.scan("types", filters={"op": "AND", "args": equal}, index=index_of("PRIMARY", ["id"])) == [{"id": id, **row} for id in (1, 2, 3)]


def test_a_timestamp_is_in_utc_whatever_the_time_zone(cluster, root):
    run(root, "CREATE TABLE times (id INT PRIMARY KEY, at TIMESTAMP, zone VARCHAR(20), KEY (at))")
    run(root, "CREATE TRIGGER zone BEFORE INSERT ON times FOR EACH ROW SET NEW.zone = @@time_zone")
    run(root, "SET time_zone = '+00:00'")
    repeated = ["2024-10-27 00:20:00", "2024-10-27 00:40:00", "2024-10-27 01:10:00", "2024-10-27 01:30:00"]
    run(root, "INSERT times (id, at) VALUES " + ", ".join(f"({i}, '{at}')" for i, at in enumerate(repeated)))
    run(root, "SET GLOBAL time_zone = 'Europe/Berlin'")
    try:
        client = Client(cluster.http + 1, "app", "p")
        assert [row["at"] for row in client.scan("times", index=index_of("at", ["at"], ([repeated[1]], [repeated[2]])))] == repeated[1:3]
        assert [client.write("times/pk-write", 5, at=at) for at in (repeated[3], "2024-07-01 12:00:00")] == [400, 200]
        assert run(root, "SELECT CAST(at AS CHAR), zone FROM times WHERE id = 5") == (("2024-07-01 12:00:00", "Europe/Berlin"),)
    finally:
        run(root, "SET GLOBAL time_zone = DEFAULT")


def test_constraints_triggers_and_generated_columns_apply(root, client):
    run(root, "CREATE TABLE child (id INT PRIMARY KEY, parent INT, u INT UNIQUE, n INT CHECK (n > 0), twice INT AS (2 * n) STORED, "
              "FOREIGN KEY (parent) REFERENCES t (id))")
    run(root, "CREATE TRIGGER counts AFTER INSERT ON child FOR EACH ROW UPDATE t SET n = n + 1 WHERE id = NEW.parent")
    run(root, "CREATE TRIGGER keeps BEFORE DELETE ON child FOR EACH ROW IF OLD.n = 5 THEN SIGNAL SQLSTATE '45000'; END IF")
    run(root, "INSERT t VALUES (1, 0, '')")
    assert codes(client.batch("batchwrite", *(("child/pk-write", write_of(id, **values)) for id, values in enumerate((
        {"parent": 1, "u": 1, "n": 5}, {"parent": 2}, {"parent": 1, "u": 1}, {"n": 0}, {"twice": 1}, {"parent": 1}))))) == [200, 409, 409, 400, 400, 200]
    assert run(root, "SELECT child.id, twice, t.n FROM child, t ORDER BY 1") == ((0, 10, 2), (5, None, 2))
    assert codes(client.batch("batchdelete", ("t/pk-delete", key_of(1)), ("child/pk-delete", key_of(0)), ("child/pk-delete", key_of(5)))) == [409, 400, 200]
    run(root, "DROP TABLE child")


def test_an_expired_row_is_absent(root, client):
    run(root, "CREATE TABLE expiring (id INT PRIMARY KEY, n INT, t DATETIME) COMMENT 'NDB_TABLE=TTL=0@t'")
    assert [client.write("expiring/pk-insert", id, n=7, t="2001-01-01") for id in range(4)] == [200] * 4
    assert [client.write("expiring/pk-update", 0, t=None), client.delete("expiring", 1)[0], client.write("expiring/pk-write", 2, t=None)] == [404, 404, 200]
    assert client.scan("expiring") == [{"id": 2, "n": None, "t": None}]


@pytest.mark.parametrize("setting", ["SET GLOBAL read_only = {}", "ALTER DATABASE d READ ONLY = {}"])
def test_read_only_refuses_writes(root, client, setting):
    run(root, "INSERT t (id) VALUES (1)")
    run(root, setting.format(1))
    try:
        assert [client.write(f"t/pk-{verb}", 1, n=1) for verb in ("write", "insert", "update")] == [403] * 3
        assert client.delete("t", 1)[0] == client.delete("t", 1, "n")[0] == 403 and len(client.scan("t")) == 1
    finally:
        run(root, setting.format(0))


def test_privileges_apply_to_each_column(cluster, root):
    run(root, "INSERT t VALUES (1, 1, 'hidden')")
    run(root, "CREATE USER clerk IDENTIFIED BY 'p'")
    client = Client(cluster.http, "clerk", "p")
    assert client.write("t/pk-write", 1, n=[]) == client.write("missing/pk-write", 1) == client.post("d/missing/scan", {"limit": 1})[0] == 403
    run(root, "GRANT SELECT (id, n), UPDATE (n) ON t TO clerk")
    assert [client.write("t/pk-update", 1, **{name: value}) for name, value in (("n", 2), ("s", "x"), ("s", []))] == [200, 403, 403]
    assert client.write("t/pk-insert", 2, n=2) == client.write("t/pk-write", 2, n=2) == client.delete("t", 1)[0] == 403
    run(root, "GRANT INSERT (id, n), DELETE ON t TO clerk")
    assert [client.write("t/pk-write", 2, n=2), client.write("t/pk-write", 2, s="x"), client.delete("t", 1, "s")[0]] == [200, 403, 403]
    visible = {"limit": 9, "readColumns": [{"column": "n"}]}
    assert client.scan("t", **visible) == [{"n": 2}] * 2
    for body in ({"limit": 1}, {**visible, "filters": compare("s", "EQ", "hidden")}, {**visible, "filters": compare("s", "EQ", "x" * 99)},
                 {**visible, "filters": compare("x", "EQ", 1)}, {**visible, "index": index_of("by_n", ["s"])}):
        assert client.post("d/t/scan", body)[0] == 403, body


def test_a_form_on_another_site_cannot_write(root, client):
    run(root, "INSERT t (id) VALUES (1)")
    for path, body in (("d/t/pk-write", write_of(2)), ("d/t/pk-insert", write_of(2)), ("d/t/pk-update", write_of(1, n=1)), ("d/t/pk-delete", key_of(1)),
                       ("batchwrite", batch_of(("t/pk-write", write_of(2)))), ("batchdelete", batch_of(("t/pk-delete", key_of(1))))):
        for type in (None, "text/plain", "application/x-www-form-urlencoded", "text/plain; application/json", "application/json, text/plain"):
            headers = {"Authorization": client.headers["Authorization"], **({"Content-Type": type} if type else {})}
            assert client.checked("POST", f"/0.1.0/{path}", body, headers)[0] == 415
    assert run(root, "SELECT id, n FROM t") == ((1, None),)
    assert client.checked("POST", "/0.1.0/d/t/pk-write", write_of(2), {**client.headers, "Content-Type": "Application/JSON ; charset=utf-8"})[0] == 200


def test_names_and_values_are_not_sql(root, client):
    name, value = "a`; DROP TABLE t; /* ? '\\", "'); DELETE FROM t; -- \\"
    quoted = "`" + name.replace("`", "``") + "`"
    run(root, f"CREATE TABLE {quoted} (id VARCHAR(40) PRIMARY KEY, {quoted} VARCHAR(40), KEY {quoted} ({quoted}))")
    table = urllib.parse.quote(name, safe="")
    assert [client.write(f"{table}/pk-{verb}", value, **{name: value}) for verb in ("insert", "write", "update")] == [200] * 3
    assert client.scan(table, readColumns=[{"column": name}], filters=compare(name, "EQ", value), index=index_of(name, [name], ([value], []))) == [{name: value}]
    assert client.delete(table, value, name)[1]["data"] == {name: value}
    assert client.write("t/pk-write", 1, **{"n`=1,`s": 1}) == client.post("d/t/scan", {"limit": 1, "readColumns": [{"column": "1"}]})[0] == 400


def test_a_batch_that_is_killed_changes_nothing(cluster, root, client):
    run(root, "INSERT t (id) VALUES (2)")
    waiting = "SELECT id FROM information_schema.processlist WHERE info = 'POST /0.1.0/batchwrite' AND id IN (SELECT waiting_pid FROM sys.innodb_lock_waits)"
    with concurrent.futures.ThreadPoolExecutor() as threads, connect(cluster) as locker:
        run(locker, "BEGIN")
        run(locker, "SELECT * FROM t WHERE id = 2 FOR UPDATE")
        reply = threads.submit(client.post, "batchwrite", batch_of(("t/pk-insert", write_of(1)), ("t/pk-update", write_of(2, n=2))))
        assert wait_until(lambda: run(root, waiting))
        run(root, f"KILL QUERY {run(root, waiting)[0][0]}")
        assert reply.result()[0] == 503
    assert run(root, "SELECT id, n FROM t") == ((2, None),)


# ---- scans ----

COLUMNS = {"a": [None, -1, 0, 1, 2], "b": [None, "z", "m", "a"], "c": [None, -0.1, 0.1, 16777216]}  # Each is in the order of an index.
TESTS = {"EQ": [0], "NE": [-1, 1], "LT": [-1], "LE": [-1, 0], "GT": [1], "GE": [0, 1]}


def ranks(values):
    return [order.index(value) for order, value in zip(COLUMNS.values(), values)]


def is_in_range(row, lower, upper, includes_lower, includes_upper):
    key, low, high = ranks(row[name] for name in COLUMNS), ranks(lower), ranks(upper)
    return ((not low or key[:len(low)] > low or (includes_lower and key[:len(low)] == low)) and
            (not high or key[:len(high)] < high or (includes_upper and key[:len(high)] == high)))


def random_filter(rng, depth):
    name = rng.choice(list(COLUMNS))
    if depth > 0 and rng.random() < 0.7:
        return {"op": rng.choice(["AND", "OR", "NAND", "NOR"]), "args": [random_filter(rng, depth - 1) for _ in range(rng.randint(2, 3))]}
    if rng.random() < 0.3:
        return {"op": rng.choice(["ISNULL", "ISNOTNULL"]), "column": name}
    return compare(name, rng.choice(list(TESTS)), rng.choice(COLUMNS[name][1:]))


def truth(node, row):
    """Returns 0, 1, or 0.5 for unknown."""
    if "args" in node:
        found = (min if "AND" in node["op"] else max)(truth(each, row) for each in node["args"])
        return 1 - found if node["op"][0] == "N" else found
    order, value = COLUMNS[node["column"]], row[node["column"]]
    if node["op"] != "CMP":
        return (value is None) == (node["op"] == "ISNULL")
    return 0.5 if value is None else max(-1, min(1, order.index(value) - order.index(node["value"]))) in TESTS[node["cond"]]


def test_scans_agree_with_a_model(root, client):
    run(root, "CREATE TABLE grid (id INT PRIMARY KEY, a INT, b ENUM('z', 'm', 'a'), c FLOAT, KEY plain (a, b, c), KEY mixed (a, b DESC, c), "
              "UNIQUE only (a, b, c))")
    rows = [{"a": a, "b": b, "c": c} for a in COLUMNS["a"] for b in COLUMNS["b"] for c in COLUMNS["c"]]
    client.batch("batchwrite", *(("grid/pk-insert", write_of(id * 37 % 101 * 1000, **row)) for id, row in enumerate(rows)))
    rng = random.Random(49)
    for _ in range(150):
        ranges = []
        for _ in range(rng.choice([0, 1, 1, 1, 2, 3])):
            lower = [rng.choice(order) for order in COLUMNS.values()]
            upper = [value if rng.random() < 0.5 else rng.choice(order) for value, order in zip(lower, COLUMNS.values())]
            ranges.append((lower[:rng.randint(0, 3)], upper[:rng.randint(0, 3)], rng.random() < 0.6, rng.random() < 0.6))
        order, limit, node = rng.choice(["asc", "desc"]), rng.choice([0, 3, 100, 100]), rng.choice([None, random_filter(rng, 3)])
        body = {"limit": limit, "readColumns": [{"column": name} for name in COLUMNS], "filters": node,
                "index": index_of(rng.choice(["plain", "mixed", "only"]), list(COLUMNS), *ranges, order=order)}
        expected = [row for row in rows if (not ranges or any(is_in_range(row, *each) for each in ranges)) and (not node or truth(node, row) == 1)]
        assert client.scan("grid", **body) == expected[::1 if order == "asc" else -1][:limit], json.dumps(body)


def test_a_page_of_a_scan_reads_only_its_part_of_the_index(root, client):
    def fetched():
        return run(root, "SELECT SUM(count_fetch) FROM performance_schema.table_io_waits_summary_by_index_usage WHERE object_name = 'events'")[0][0]

    run(root, "CREATE TABLE events (id INT PRIMARY KEY, user INT, day INT, KEY recent (user, day, id))")
    run(root, "INSERT events VALUES " + ", ".join(f"({id}, {id % 4}, {id // 8})" for id in range(4000)))
    for bounds, order, first in ((([2, 300, 2402], [2], False, True), "asc", 2406), (([2], [2, 300, 2406], True, False), "desc", 2402),
                                 (([2, 300, 2402], [], False, True), "asc", 2406), (([], [2, 300, 2406], True, False), "desc", 2402)):
        before = fetched()
        page = client.scan("events", 10, index=index_of("recent", ["user", "day", "id"], bounds, order=order))
        assert len(page) == 10 and page[0]["id"] == first and fetched() - before < 200, (bounds, fetched() - before)


@pytest.mark.parametrize("body, saying", [
    ({"index": index_of("nothing", ["n"])}, "doesn't exist"), ({"index": index_of("by_n", ["id"])}, "not column 1"),
    ({"index": index_of("by_n", ["n", "id"])}, "not column 2"), ({"index": index_of("by_n", ["n"], ([1, 2], []))}, "no longer"),
    ({"filters": compare("n", "EQ", "x")}, "Incorrect value"), ({"filters": compare("x", "EQ", 1)}, "Unknown column"),
    ({"filters": {"op": "AND", "args": [compare("n", "EQ", 1)]}}, "two or more")])
def test_a_wrong_scan_is_explained(client, body, saying):
    code, text = client.post("d/t/scan", {"limit": 1, **body})
    assert code == 400 and saying in text, text


def test_a_vector_is_an_array_of_numbers(cluster, client):
    cluster.mysql("CREATE TABLE d.vectors (id INT PRIMARY KEY, v VECTOR(3))")
    exact = [1.0000001, -3.4e38, 1e-45]
    assert [client.write("vectors/pk-write", id, v=v) for id, v in enumerate((exact, "AACAPwAAAEAAAEBA", None))] == [200] * 3
    for wrong in ([], [1, 2], [1, 2, 3, 4], [1, 2, "3"], [1, 2, None], [1, 2, [3]], [1, 2, 1e39], 1, {}, "AACAPwAAAEAAAMB/"):
        assert client.write("vectors/pk-write", 0, v=wrong) == 400, wrong
    assert {row["id"]: row["v"] for row in client.scan("vectors")} == {0: exact, 1: [1, 2, 3], 2: None}
