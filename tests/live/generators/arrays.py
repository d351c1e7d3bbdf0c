"""A differential test that searches and changes JSON arrays, in one table with a multi-valued index
and in one without.

A unique index must refuse exactly those changes after which two rows of the plain table share a
key.
"""
import json
import random

from generators.indexes import Difference, run_sql

STEPS = 60  # in each case
# The array elements for each index type. Two elements of one type have the same key only if they are equal.
ELEMENTS = {
    "UNSIGNED": (0, 1, 1.0, 2, 255, 256, 2**53, 2**53 + 1, 2**64 - 1),
    "SIGNED": (-(2**63), -1, 0, 1, 2.0, 3.25, "7", 2**63 - 1),
    "DECIMAL(6,2)": (-1.5, 0, 0.1, 1, 1.0, 2.125, 9999.99),
    "CHAR(4)": ("", "a", "A", "a ", "ab", "ä", "\0", 1, 1.0, 2.5),
    "BINARY(4)": ("", "a", "a\0", "ab", "ä", 2),
    "DATE": ("2020-01-01", "2020-1-2", "1000-01-01", "9999-12-31"),
    "TIME(1)": ("00:00:00", "-01:00:00", "10:00:00.5", "838:59:59"),
    "DATETIME": ("2020-01-01", "2020-01-01 00:00:01", "9999-12-31 23:59:59"),
}
STRANGERS = (None, True, "1", "x" * 9, -7, 3, 1.5, 1e30, float(2**53), [1], [], {"a": 1}, "2020-01-02")
PARTS = (("{}",), ("{}",), ("a", "{}"), ("{}", "a"), ("s DESC", "{}", "a DESC"), ("a", "s", "{}"), ("{}", "id"))
COLUMNS = "id INT PRIMARY KEY, a INT, s VARCHAR(5), j JSON"
OTHERS = ("a = 1", "a IN (0, 2)", "a > 0", "a <= 1", "a IS NULL", "s = 'x'", "s LIKE 'x%'", "a = 1 AND s = 'x'", "id > 9")
ARRAY = "t.j->'$.v'"


def quoted(value):
    return "'" + json.dumps(value).replace("\\", "\\\\") + "'"


class Arrays:
    name = "arrays"
    settings = ("SET NAMES utf8mb4",)

    def __init__(self, options, _known):
        self.seed, self.asked, self.rng, self.elements = options.seed, 0, random.Random(0), ()

    def document(self):
        some = self.rng.choices(self.elements, k=self.rng.randrange(4))
        rare = ("NULL", "'{}'", quoted({"v": self.rng.choice(self.elements)}))
        return self.rng.choice(rare) if self.rng.random() < 0.2 else quoted({"v": some})

    def wanted(self):
        return self.rng.choice(STRANGERS if self.rng.random() < 0.2 else self.elements)

    def search(self):
        one, some = quoted(self.wanted()), quoted([self.wanted() for _ in range(self.rng.randrange(4))])
        either = self.rng.choice((one, some, some))
        search = self.rng.choice((f"CAST({one} AS JSON) MEMBER OF ({ARRAY})", f"JSON_CONTAINS({ARRAY}, {either})",
                                     f"JSON_OVERLAPS({ARRAY}, {either})", f"JSON_OVERLAPS({either}, JSON_EXTRACT(t.j, '$.v'))"))
        others = ["s = 'x'", self.rng.choice(OTHERS[:4])]  # These conditions use the other parts of the index.
        if self.rng.random() < 0.5:
            others = self.rng.sample(OTHERS, self.rng.randrange(3))
        return " AND ".join([search, *others])

    def condition(self):
        form = self.rng.choice(("{0}", "{0}", "{0}", "{0} OR {1}", "{0} AND {1}", "NOT {0}", "{0} OR {2}", "{2}"))
        return form.format(self.search(), self.search(), self.rng.choice(OTHERS))

    def query(self):
        where = f"FROM @ t WHERE {self.condition()}"
        on = self.rng.choice((f"JSON_OVERLAPS({ARRAY}, o.j->'$.v')", f"JSON_CONTAINS({ARRAY}, o.j->'$.v')",
                                 f"o.j->'$.v[0]' MEMBER OF ({ARRAY})")) + self.rng.choice(("", " AND t.a = o.a"))
        return self.rng.choice((
            f"SELECT id {where} ORDER BY id",
            f"SELECT id {where} ORDER BY id DESC FOR UPDATE",
            f"SELECT a {where} ORDER BY a LIMIT 3",
            f"SELECT COUNT(*), MIN(a), MAX(s) {where}",
            f"SELECT id, COUNT(*) OVER (PARTITION BY a) {where} ORDER BY id",
            f"SELECT id FROM (SELECT * FROM @) t WHERE {self.condition()} ORDER BY id",
            f"SELECT o.id, t.id FROM plain o LEFT JOIN @ t ON {on} WHERE o.id = {self.rng.randrange(20)} ORDER BY 2",
            f"SELECT o.id, (SELECT COUNT(*) FROM @ t WHERE {on}) FROM plain o ORDER BY 1",
            f"SELECT o.id FROM plain o WHERE EXISTS (SELECT 1 FROM @ t WHERE {on} AND t.id <> o.id) ORDER BY 1",
        ))

    def change(self, step):
        a, s = self.rng.choice(("0", "1", "1", "2", "NULL")), self.rng.choice(("'x'", "'x'", "'xy'", "NULL"))
        if step < STEPS // 3:
            return f"INSERT INTO @ VALUES ({step}, {a}, {s}, {self.document()})"
        where = self.rng.choice((self.condition(), f"id = {self.rng.randrange(20)}"))
        if self.rng.random() < 0.15:
            return f"DELETE FROM @ t WHERE {where}"
        what = self.rng.choice((f"a = {a}", f"s = {s}", f"j = {self.document()}", "id = id + 100"))
        return f"UPDATE @ t SET {what} WHERE {where} ORDER BY id LIMIT 1"

    @staticmethod
    def has_duplicate(cursor, parts):
        same = " AND ".join(f"JSON_OVERLAPS({ARRAY}, o.j->'$.v')" if part == "{}" else "t.{0} = o.{0}".format(part.split()[0])
                            for part in parts)
        return bool(run_sql(cursor, f"SELECT 1 FROM plain t JOIN plain o ON t.id < o.id AND {same}"))

    def case(self, cursor, number):
        self.rng = random.Random(f"{self.seed} arrays {number}")
        kind, parts, is_unique = self.rng.choice(list(ELEMENTS)), self.rng.choice(PARTS), number % 3 == 2
        self.elements = ELEMENTS[kind]
        key = ", ".join(parts).format(f"(CAST(j->'$.v' AS {kind} ARRAY))")
        done = ["DROP TABLE IF EXISTS plain, keyed", f"CREATE TABLE plain ({COLUMNS})",
                f"CREATE TABLE keyed ({COLUMNS}, {'UNIQUE' if is_unique else 'KEY'} k ({key}))"]
        for statement in done:
            cursor.execute(statement)
        done += cursor.vary("keyed", "a")

        def expect(statement, expected):
            self.asked += 1
            got = run_sql(cursor, statement)
            if got != expected:
                cursor.execute("ROLLBACK")
                raise Difference([*done, statement], got, expected)

        for step in range(STEPS):
            is_change = step < STEPS // 3 or self.rng.random() < 0.3
            statement = self.change(step) if is_change else self.query()
            cursor.execute("BEGIN")
            cursor.execute(statement.replace("@", "plain"))
            rows = cursor.fetchall()
            is_refused = is_change and is_unique and self.has_duplicate(cursor, parts)
            expect(statement.replace("@", "keyed"), 1062 if is_refused else rows)
            is_kept = is_change and not is_refused and self.rng.random() < 0.9
            cursor.execute("COMMIT" if is_kept else "ROLLBACK")
            done += [statement.replace("@", name) for name in ("plain", "keyed") if is_kept]
        expect("SELECT * FROM keyed ORDER BY id", run_sql(cursor, "SELECT * FROM plain ORDER BY id"))
        expect("CHECK TABLE keyed", (("d.keyed", "check", "status", "OK"),))
