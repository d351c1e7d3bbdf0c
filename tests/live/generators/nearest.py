"""A differential test of the searches for the nearest vectors.

Each query runs with and without pushdown, and must give the rows and the very bits that a model
gives. Half of the queries follow writes of their transaction.
"""
import math
import random
import struct

from generators.indexes import Difference
from generators.shard_joins import outcome

QUERIES = 12  # in each case
METRICS = ("EUCLIDEAN", "COSINE", "DOT")
DIMENSIONS = (3, 2049, 8, 384, 1, 16383, 21, 1536, 3072)  # A shard keeps more than 2,048 apart from their row.
SOURCES = {
    "t": lambda id, a: True,
    "t WHERE a BETWEEN 1 AND 2": lambda id, a: 1 <= a <= 2,
    "t WHERE t.id % 3 = 0 OR a = 4": lambda id, a: id % 3 == 0 or a == 4,
    "t WHERE t.id IN (1, 2, 3, 5, 8)": lambda id, a: id in (1, 2, 3, 5, 8),
    "t WHERE HEX(a) = '3'": lambda id, a: a == 3,
    "t WHERE a < (SELECT MAX(id) FROM q)": lambda id, a: a < 3,
    "t WHERE a IN (SELECT id FROM q)": lambda id, a: a in (1, 3),
    "t JOIN q ON q.id = t.a": lambda id, a: a in (1, 3),
    "t STRAIGHT_JOIN (SELECT DISTINCT id + 1 AS n FROM q) g ON g.n = t.a": lambda id, a: a in (2, 4),
    "t LEFT JOIN q ON q.id = t.a": lambda id, a: True,
    "t JOIN t u ON u.id = t.id AND u.a > 1": lambda id, a: a > 1,
    "(SELECT * FROM t WHERE a > 0) t": lambda id, a: a > 0,
}


def total(terms):
    """Adds in the order of DISTANCE-1."""
    lane = [0.0] * 8
    for at, term in enumerate(terms):
        lane[at % 8] += term
    return ((lane[0] + lane[4]) + (lane[2] + lane[6])) + ((lane[1] + lane[5]) + (lane[3] + lane[7]))


def distance(a, b, metric):
    if a is None or b is None:
        return None
    if metric == "EUCLIDEAN":
        return math.sqrt(total((x - y) * (x - y) for x, y in zip(a, b)))
    product = total(x * y for x, y in zip(a, b))
    if metric == "DOT":
        return -product
    lengths = math.sqrt(total(x * x for x in a) * total(y * y for y in b))
    return min(max(1 - product / lengths, 0.0), 2.0) if lengths else None


def draw_vector(rng, dimension):
    scale = rng.choice((1,) * 40 + (0, 3e38, 1e-42))
    numbers = [rng.uniform(-1, 1) * scale for _ in range(dimension)]
    return struct.unpack(f"<{dimension}f", struct.pack(f"<{dimension}f", *numbers))


def literal(vector):
    return "NULL" if vector is None else f"x'{struct.pack(f'<{len(vector)}f', *vector).hex()}'"


class Nearest:
    name = "nearest"
    settings = ("SET NAMES utf8mb4",)

    def __init__(self, options, known):
        self.seed, self.asked = options.seed, 0

    @staticmethod
    def query(rng, rows, wanted, metric):
        """Returns a query and its rows. `rows` maps each id to its `a` and its distance."""
        given = rng.choice((literal(wanted), f"TO_VECTOR('{list(wanted)}')", "@wanted", "(SELECT v FROM q WHERE id = 1)"))
        call = "DISTANCE({}, {}, '{}')".format(*rng.sample(("t.v", given), 2), metric)
        source, sign, offset, limit = rng.choice(list(SOURCES)), rng.choice((1, 1, -1)), rng.choice((0, 0, 3)), rng.choice((1, 5, 30))
        found = [(id, d) for id, (a, d) in rows.items() if SOURCES[source](id, a)]
        found.sort(key=lambda row: (sign * (-math.inf if row[1] is None else row[1]), row[0]))
        items, key, width = rng.choice(((f"t.id, {call} AS d", "d", 2), (f"t.id, {call} AS d", call, 2), ("t.id", call, 1)))
        return (f"SELECT {items} FROM {source} ORDER BY {key}{' DESC' * (sign < 0)}, t.id LIMIT {offset}, {limit}",
                tuple(row[:width] for row in found[offset:offset + limit]))

    def case(self, client, number):
        def execute(*texts):
            statements.extend(texts)
            for text in texts:
                client.execute(text)

        def write(ids):
            drawn = {id: (rng.randrange(5), rng.choice(pool)) for id in ids}
            rows.update({id: (a, d) for id, (a, (_, d)) in drawn.items()})
            execute("REPLACE INTO t (id, a, v) VALUES " + ", ".join(f"({id}, {a}, {v})" for id, (a, (v, _)) in drawn.items()))

        rng, dimension = random.Random(f"{self.seed} nearest {number}"), DIMENSIONS[number % len(DIMENSIONS)]
        count, metric, wanted = min(600, 200000 // dimension), rng.choice(METRICS), draw_vector(rng, dimension)
        # The rows share their vectors, so that there are ties.
        pool = [(literal(v), distance(v, wanted, metric)) for v in (None, wanted, *(draw_vector(rng, dimension) for _ in range(count // 3)))]
        statements, rows = [], {}
        kind = (f"VECTOR({dimension})", f"VECTOR({dimension})", "VECTOR", "BLOB")[number % 4]
        execute("DROP TABLE IF EXISTS t, q", f"CREATE TABLE t (id INT PRIMARY KEY, a INT, v {kind}, KEY (a))", "CREATE TABLE q LIKE t",
                f"SET @wanted = {literal(wanted)}", "INSERT INTO q VALUES (1, 0, @wanted), (3, 0, NULL)")
        write(range(1, count))
        statements += client.vary("t", "a")
        for at in range(QUERIES):
            if at == QUERIES // 2:
                execute("BEGIN", "DELETE FROM t WHERE id % 7 = 0")
                rows = {id: row for id, row in rows.items() if id % 7}
                write(rng.sample(range(1, 2 * count), count // 4))
            query, expected = self.query(rng, rows, wanted, metric)
            self.asked += 1
            for switch in "SET optimizer_switch = 'engine_condition_pushdown=off'", "SET optimizer_switch = 'default'":
                client.execute(switch)
                got = outcome(client, query)
                if got != (expected, ()):
                    client.execute("ROLLBACK")
                    raise Difference([text[:2000] for text in (*statements, switch, query)], got, expected)
        client.execute("ROLLBACK")
