"""Tests searches by area through a SPATIAL key: their results, the rows that they read, and changes of the table.

A search is compared with a table scan, which IGNORE INDEX forces. Errors and warnings must be the same too.
"""
import random

import pymysql
import pytest

PREDICATES = ("MBRContains MBRCoveredBy MBRCovers MBREquals MBRIntersects MBROverlaps MBRTouches MBRWithin MBRDisjoint "
              "ST_Contains ST_Crosses ST_Equals ST_Intersects ST_Overlaps ST_Touches ST_Within ST_Disjoint").split()
# The shapes of a world gather around these places, which include the borders of large cells and the seams of the ellipsoid.
PLACES = {0: ((0, 0), (0.5, -1024), (3e7, 5e6), (2 ** 38, -2 ** 38), (-1e13, 7), (1e300, -1e300), (1e-9, 1e-9)),
          4326: ((0, 0), (13.4, 52.5), (180, 10), (-179.99, -60), (30, 90), (-100, -89.9), (64, 75))}
BOX = "ST_MakeEnvelope(POINT(10.5, 10.5), POINT(13.5, 13.5))"


class Client:
    def __init__(self, port):
        self.cursor = pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True).cursor()

    def __call__(self, *statements):
        """Runs the statements, and returns the rows of the last one."""
        for statement in statements:
            self.cursor.execute(statement)
        return self.cursor.fetchall()

    def outcome(self, statement):
        try:
            return sorted(self(statement)), self("SHOW WARNINGS")
        except pymysql.MySQLError as error:
            return error.args

    def compare(self, statement):
        """{hint} stands for the index hint."""
        found, scanned = (self.outcome(statement.format(hint=f"{hint} INDEX (g)")) for hint in ("FORCE", "IGNORE"))
        assert found == scanned, statement
        return found

    def examined(self, statement):
        self(statement)
        return self("SELECT rows_examined FROM performance_schema.events_statements_history "
                    "WHERE thread_id = PS_CURRENT_THREAD_ID() ORDER BY event_id DESC LIMIT 1")[0][0]


@pytest.fixture
def sql(cluster):
    client = Client(cluster.port)
    client("DROP DATABASE IF EXISTS area", "CREATE DATABASE area", "USE area")
    return client


def random_shape(chance, srid, kinds):
    (x, y), size = chance.choice(PLACES[srid]), 2.0 ** chance.choice((-22, -9, -2, 0, 0, 2, 4, 5, 6 if srid else chance.randrange(60)))

    def point():
        east, north = (centre + size * chance.choice((chance.randint(-2, 2), chance.uniform(-2, 2))) for centre in (x, y))
        return (180 - (180 - east) % 360, max(-90, min(north, 90))) if srid else (east, north)

    (a, b), (c, d), (e, f) = point(), point(), point()
    text = {"point": f"POINT({a} {b})", "line": f"LINESTRING({a} {b},{c} {d})", "parallel": f"LINESTRING({a} {b},{c} {b})",
            "box": f"POLYGON(({a} {b},{c} {b},{c} {d},{a} {d},{a} {b}))", "triangle": f"POLYGON(({a} {b},{c} {d},{e} {f},{a} {b}))",
            "points": f"MULTIPOINT({a} {b},{c} {d})", "mixed": f"GEOMETRYCOLLECTION(POINT({a} {b}),LINESTRING({c} {d},{e} {f}))",
            "empty": "GEOMETRYCOLLECTION EMPTY"}[chance.choice(kinds)]
    return f"ST_GeomFromText('{text}', {srid}, 'axis-order=long-lat')"


@pytest.mark.parametrize("srid", PLACES)
@pytest.mark.parametrize("column", ["POINT", "GEOMETRY"])
def test_the_index_finds_what_a_scan_finds(sql, request, srid, column):
    chance = random.Random(request.config.getoption("seed"))
    any_kind = ["point", "line", "parallel", "box", "triangle", "points", "mixed"] * 5 + ["empty"]
    kinds = ["point"] if column == "POINT" else any_kind
    shapes = [random_shape(chance, srid, kinds) for _ in range(300)]
    sql(f"CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, g {column} NOT NULL SRID {srid}, SPATIAL KEY (g))",
        f"INSERT INTO t (g) VALUES ({'), ('.join(shapes)})")

    def condition():
        area = chance.choice(shapes) if chance.random() < 0.2 else random_shape(chance, srid, any_kind)
        return f"{chance.choice(PREDICATES)}({', '.join(chance.sample(('g', area), 2))})"

    for step in range(300):
        where = chance.choice(("{}", "{}", "{}", "{} OR {}", "{} AND {}", "NOT {}", "{} AND id > 99")).format(condition(), condition())
        sql.compare(f"SELECT id FROM t {{hint}} WHERE {where}")
        if step % 30 == 0:
            sql(f"UPDATE t SET g = {random_shape(chance, srid, kinds)} WHERE {condition()} LIMIT 5")
    for predicate in "MBRIntersects", "ST_Contains":
        sql.compare(f"SELECT a.id, b.id FROM t a IGNORE INDEX (g) STRAIGHT_JOIN t b {{hint}} ON {predicate}(a.g, b.g) WHERE a.id <= 40")
    assert sql("CHECK TABLE t FOR UPGRADE")[0][3] == "OK"


def test_an_edge_is_found_where_it_bulges_towards_the_pole(sql):
    line = "ST_GeomFromText('LINESTRING(45 -59, 45 59)', 4326)"
    crossing = "ST_GeomFromText('LINESTRING(62 0, 64 0)', 4326)"
    sql("CREATE TABLE t (id INT, g GEOMETRY NOT NULL SRID 4326, SPATIAL KEY (g))", f"INSERT INTO t VALUES (1, {line}), (2, {crossing})")
    for area in line, crossing:
        assert sql.compare(f"SELECT id FROM t {{hint}} WHERE ST_Intersects(g, {area})")[0] == [(1,), (2,)]


def test_small_polygons_on_an_ellipsoid_relate_as_in_a_plane(sql):
    """The sides of the two boxes are never close, so the bulges of their edges decide nothing."""
    chance = random.Random(1)

    def box(offset):
        (a, c), (b, d) = ([40 + (n + offset) / 100 for n in chance.sample(range(6), 2)] for _ in "xy")
        return f"POLYGON(({a} {b},{c} {b},{c} {d},{a} {d},{a} {b}))"

    for _ in range(200):
        pair = box(0), box(0.5)
        calls = ", ".join(f"ST_{name}(@a, @b)" for name in ("Within", "Contains", "Overlaps", "Touches", "Disjoint", "Equals"))
        plane, ellipsoid = (sql(f"SET @a = ST_GeomFromText('{pair[0]}', {srid}), @b = ST_GeomFromText('{pair[1]}', {srid})", f"SELECT {calls}")
                            for srid in PLACES)
        assert plane == ellipsoid, pair


def create_grid(sql, shape="POINT(x, y)", column="POINT", srid=0, key=", SPATIAL KEY (g)"):
    """Creates a table with one shape at each point of a grid of 64 by 64."""
    sql(f"CREATE TABLE t (id INT PRIMARY KEY, n INT, g {column} NOT NULL SRID {srid}{key})",
        "INSERT INTO t WITH RECURSIVE s (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < 63) "
        f"SELECT x * 64 + y, 0, ST_SRID({shape}, {srid}) FROM (SELECT a.i x, b.i y FROM s a, s b) grid", "ANALYZE TABLE t")


@pytest.mark.parametrize("srid", PLACES)
@pytest.mark.parametrize("column, shape", [("POINT", "POINT(x, y)"),
                                           ("POLYGON", "ST_MakeEnvelope(POINT(x - 0.2, y - 0.2), POINT(x + 0.2, y + 0.2))")])
def test_a_search_reads_only_rows_nearby(sql, srid, column, shape):
    create_grid(sql, shape, column, srid)
    area = f"ST_SRID({BOX}, {srid})"
    sql(f"SET @area = {area}", "PREPARE search FROM 'SELECT id FROM t WHERE ST_Within(g, ?)'",
        "CREATE TABLE zone (area GEOMETRY)", "INSERT INTO zone VALUES (@area), (NULL)")
    for statement in (f"SELECT id FROM t WHERE MBRContains({area}, g)", "SELECT id FROM t WHERE ST_Intersects(g, @area)",
                      "EXECUTE search USING @area", "SELECT id FROM t WHERE MBRWithin(g, (SELECT area FROM zone WHERE area IS NOT NULL))",
                      "SELECT id FROM zone JOIN t ON ST_Contains(area, g)", "UPDATE t SET n = n + 1 WHERE MBRCovers(@area, g)",
                      "DELETE FROM t WHERE MBRIntersects(g, @area)"):
        sql("BEGIN")
        assert 9 <= sql.examined(statement) < 80, statement
        sql("ROLLBACK")
        assert sql.cursor.execute(statement) == 9, statement


def test_an_update_moves_each_row_once(sql):
    create_grid(sql)
    assert sql.cursor.execute(f"UPDATE t FORCE INDEX (g) SET g = POINT(ST_X(g) + 1, ST_Y(g)), n = n + 1 WHERE MBRContains({BOX}, g)") == 9
    assert len(sql.compare(f"SELECT id FROM t {{hint}} WHERE MBRContains({BOX}, g) AND n = 1")[0]) == 6


def test_the_index_changes_no_error_or_warning(sql):
    sql("CREATE TABLE t (id INT PRIMARY KEY, g POINT NOT NULL SRID 0, SPATIAL KEY (g))")
    areas = ("NULL", "7", "'text'", "ST_GeomFromText('POINT(')", "ST_SRID(POINT(1, 1), 4326)", "POINT('1x', 1)", "POINT(1 / 0, 1)", "POINT(1, 1)")
    infinite = "x'000000000101000000000000000000F07F0000000000000040'"
    for change in "DO 0", "INSERT INTO t VALUES (1, POINT(1, 1)), (2, POINT(50, 50))":
        sql(change)
        for area in areas:
            sql.compare(f"SELECT id FROM t {{hint}} WHERE MBRIntersects({area}, g)")
            sql.compare(f"SELECT id FROM t {{hint}} WHERE id + 0 < 0 AND ST_Within(g, {area})")
    sql(f"INSERT INTO t VALUES (3, {infinite})")
    assert sql.compare("SELECT id FROM t {hint} WHERE MBRIntersects(POINT(1, 1), g)")[0] == 3037


def test_a_constant_is_computed_once_unless_it_warns_or_changes(sql):
    create_grid(sql, key="")
    # Hashing the text for each row would take over a minute.
    assert sql("SELECT /*+ MAX_EXECUTION_TIME(20000) */ SUM(LOCATE(id, SHA2(REPEAT('x', 30000000), 512)) >= 0) FROM t") == ((4096,),)
    assert len(sql.outcome("SELECT ST_Distance(g, POINT('1x', 1)) FROM t WHERE id < 3")[1]) == 3
    assert sql("SELECT LAST_INSERT_ID(id), POW(id, LAST_INSERT_ID() + 0) FROM t WHERE id IN (2, 3) ORDER BY id") == ((2, 4), (3, 27))
    sql("SET @last = POINT(0, 0)")
    assert [row[0] for row in sql("SELECT ST_Distance(@last, g), @last := g FROM t WHERE id < 4")] == [0, 1, 1, 1]


def test_the_key_follows_its_column_and_looks_as_declared(sql):
    def check(table, column):
        assert f"SPATIAL KEY `g` (`{column}`)" in sql(f"SHOW CREATE TABLE {table}")[0][1]
        parts = [(row[4], row[7], row[9], row[10], row[14]) for row in sql(f"SHOW INDEX FROM {table}") if row[2] == "g"]
        assert parts == [(column, 32, "", "SPATIAL", None)]
        search = f"SELECT id FROM {table} WHERE MBRContains({BOX}, {column})"
        assert sql(f"EXPLAIN {search}")[0][4:8] == ("range", "g", "g", "34")
        assert len(sql(search)) == 9 and sql(f"CHECK TABLE {table} FOR UPGRADE")[0][3] == "OK"

    create_grid(sql, key="")
    assert sql.outcome("CREATE SPATIAL INDEX g ON t (g)") == ([], ())
    check("t", "g")
    for change, column in (("RENAME COLUMN g TO h, ALGORITHM = INSTANT", "h"), ("ADD a INT FIRST, ALGORITHM = INSTANT", "h"), ("ADD KEY (n)", "h"),
                           ("ADD g POINT SRID 0 AFTER id", "h"), ("RENAME COLUMN g TO h, RENAME COLUMN h TO g", "g"), ("DROP a, DROP h", "g"),
                           ("MODIFY g GEOMETRY NOT NULL SRID 0 FIRST", "g"), ("MODIFY n BIGINT", "g"), ("DROP KEY g, ADD SPATIAL KEY (g)", "g")):
        sql(f"ALTER TABLE t {change}", f"UPDATE t SET {column} = POINT(ST_Y({column}), ST_X({column})) WHERE id BETWEEN 700 AND 900")
        check("t", column)
    sql("CREATE TABLE cloned CLONE t", "CREATE TEMPORARY TABLE own LIKE t", "INSERT INTO own SELECT * FROM t")
    check("cloned", "g")
    assert len(sql.compare(f"SELECT id FROM own {{hint}} WHERE MBRContains({BOX}, g)")[0]) == 9
    sql("DROP INDEX g ON cloned", "ALTER TABLE cloned DROP g, ALGORITHM = INSTANT", "ALTER TABLE t DROP g", "INSERT INTO t VALUES (-1, 0)")
    assert "SPATIAL" not in sql("SHOW CREATE TABLE t")[0][1]
