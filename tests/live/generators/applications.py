"""A test of the planner with an application's statements on skewed data: lists, pages, counts and existence checks.

Each statement must give the answer of a plain plan, which uses none of Tessera's own rules. Its work is compared with that of the
best plan that hints can force. Work is counted in examined rows and requests, because these repeat and times do not. A plan may do four
times its estimated work before it is reviewed, so one statement of a case may exceed the best plan by more than FACTOR.
"""
import random
import re

from generators.indexes import Difference, run_sql
from generators.planner_rules import DEFAULT, rules_of

QUERIES = 40  # in each case
FACTOR = 6
# Eight shards may each examine one step of 1,000 rows for nothing, and a plan may use its least budget up.
SLACK = 16000
REQUEST_WORK = 20  # WORK_OF_REQUEST in sql/plan/plan.h
TICKETS, MEMBERS, SHOPS = 60000, 6000, 300


def numbers(count):
    return f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})"


def skewed(count, salt):
    """An expression of i whose values follow a power law from 1 to `count`."""
    return f"FLOOR(POW({count}, CRC32(CONCAT('{salt}', i)) / 4294967296))"


# Shop 1 has half of all rows, and shop 2 has only old ones. The open tickets are new, and the lost ones are old.
SCHEMA = (
    f"SET cte_max_recursion_depth = {2 * TICKETS}",
    "CREATE TABLE shop (id INT PRIMARY KEY, name VARCHAR(20) NOT NULL UNIQUE, tier INT NOT NULL)",
    f"INSERT INTO shop {numbers(SHOPS)} SELECT i, CONCAT('shop ', i), i <= 10 FROM n",
    "CREATE TABLE member (id INT PRIMARY KEY, shop INT NOT NULL, name VARCHAR(20) NOT NULL, is_staff INT NOT NULL, KEY (shop), KEY (is_staff))",
    f"INSERT INTO member {numbers(MEMBERS)} SELECT i, IF(i % 2, 1, {skewed(SHOPS, 'm')}), CONCAT('name ', i), i % 500 = 7 FROM n",
    "CREATE TABLE ticket (id INT PRIMARY KEY, shop INT NOT NULL, member INT NOT NULL, state VARCHAR(9) NOT NULL, day INT NOT NULL, "
    "due INT, price INT NOT NULL, KEY (shop), KEY (member), KEY (state), KEY (day), KEY (due))",
    f"INSERT INTO ticket {numbers(TICKETS)} SELECT i, IF(i % 2, 1, IF(i < 3000, 2, 2 + {skewed(SHOPS - 2, 's')})), {skewed(MEMBERS, 't')}, "
    f"IF(i > {TICKETS - 200} AND i % 7 = 0, 'open', IF(i < 900 AND i % 50 = 0, 'lost', IF(i % 20 = 3, 'void', 'closed'))), "
    "i DIV 60, IF(i % 9 = 0, NULL, i DIV 60 + i % 5), i * 7919 % 1000 FROM n",
    "CREATE TABLE reply (id INT PRIMARY KEY, ticket INT NOT NULL, author INT NOT NULL, stars INT NOT NULL, KEY (ticket), KEY (author))",
    f"INSERT INTO reply {numbers(TICKETS)} SELECT i, i - i % 3 + 1, {skewed(MEMBERS, 'r')}, {skewed(6, 'v')} FROM n",
    "ANALYZE TABLE shop, member, ticket, reply",
)
# One of the values between < and > is drawn. They are rare, typical or frequent.
CONDITIONS = {
    "t": ("t.shop = <1|2|3|30|250>", "t.state = <'open'|'lost'|'void'|'closed'>", "t.state IN ('open', 'lost')", "t.member = <1|9|4000>",
          "t.day < <5|100|900>", "t.day >= <995|900|100>", "t.due <IS NULL|BETWEEN 400 AND 420|= 998>", "t.price <= <0|30|800>", "t.id > <30000|59900>"),
    "m": ("m.is_staff = <0|1>", "m.shop = <1|5|200>", "m.name LIKE <'%1%'|'% 4000'|'name 2%'>"),
    "s": ("s.name = 'shop <1|2|30|250>'", "s.tier = <0|1>"),
    "r": ("r.stars = <1|5>", "r.author = <1|40|5000>"),
}
TABLES = {"t": "ticket", "m": "member", "s": "shop", "r": "reply"}
LINKS = {"m": "m.id = t.member", "s": "s.id = t.shop", "r": "r.ticket = t.id"}
ORDERS = ("t.id", "t.id DESC", "t.day, t.id", "t.day DESC, t.id DESC", "t.due, t.id", "t.price, t.id")
ORDER_INDEXES = {"t.id": "PRIMARY", "t.day": "day", "t.due": "due"}


class Statement:
    """A query over the tickets. Its text may have hints, and never has two right answers."""

    def __init__(self, rng):
        self.joined = list(rng.choice(("", "", "m", "m", "s", "r", "r", "ms", "mr")))
        drawn = rng.choices("tt" + "".join(self.joined), k=rng.choice((1, 2, 2, 3)))
        self.conditions = list(dict.fromkeys(re.sub(r"<([^<>]*\|[^<>]*)>", lambda values: rng.choice(values[1].split("|")), rng.choice(CONDITIONS[alias]))
                                             for alias in drawn))
        if "r" in self.joined and rng.random() < 0.4:
            self.move_replies_into_subquery(rng)
        self.outer = [alias for alias in self.joined if not self.conditions_of(alias) and rng.random() < 0.3]
        self.order = rng.choice(ORDERS)
        self.select, self.end = self.draw_form(rng)

    def conditions_of(self, alias):
        return [condition for condition in self.conditions if condition.startswith(f"{alias}.")]

    def move_replies_into_subquery(self, rng):
        inner = self.conditions_of("r")
        self.joined.remove("r")
        self.conditions = [condition for condition in self.conditions if condition not in inner]
        where = " AND ".join(inner or ["TRUE"])
        self.conditions.append(rng.choice((f"EXISTS (SELECT 1 FROM reply r WHERE r.ticket = t.id AND {where})",
                                           f"NOT EXISTS (SELECT 1 FROM reply r WHERE r.ticket = t.id AND {where})",
                                           f"t.id + 0 NOT IN (SELECT r.ticket FROM reply r WHERE {where})")))

    def draw_form(self, rng):
        limit = f"LIMIT {rng.choice((1, 20, 20, 50, 700, 5000))}{rng.choice(('', '', '', ' OFFSET 100'))}"
        ids = "".join(f", {alias}.id" for alias in self.joined)
        page = (f"t.id, t.price{ids}", f"ORDER BY {self.order}{', r.id DESC' if 'r' in self.joined else ''} {limit}")
        key = self.order.split(",")[0]
        return rng.choice((page, page, page, page,
                           ("COUNT(*), SUM(t.price)", ""),
                           ("1", "LIMIT 1"),
                           (f"t.id, COUNT(*), MAX({(self.joined or 't')[-1]}.id)", f"GROUP BY t.id ORDER BY {self.order} {limit}"),
                           (f"{key.split()[0]}, t.state, COUNT(DISTINCT t.shop)", f"GROUP BY 1, 2 ORDER BY {key}, 3, 2 {limit}"),
                           (f"DISTINCT {key.split()[0]}, t.state", f"ORDER BY {key}, t.state DESC {limit}")))

    def text(self, first=None, index=None):
        hint = f"/*+ JOIN_PREFIX({first}) */ " if first else ""
        joins = "".join(f" {'LEFT ' if alias in self.outer else ''}JOIN {TABLES[alias]} {alias} ON {LINKS[alias]}" for alias in self.joined)
        forced = f" FORCE INDEX ({index})" if index else ""
        return f"SELECT {hint}{self.select} FROM ticket t{forced}{joins} WHERE {' AND '.join(self.conditions)} {self.end}"

    def rivals(self):
        """Returns the text with each join order's first table, and with each index that a condition or the order suggests."""
        indexes = {re.match(r"t\.(\w+)", condition)[1] for condition in self.conditions_of("t")} - {"price", "id"}
        indexes.add(ORDER_INDEXES.get(re.split("[ ,]", self.order)[0], "PRIMARY"))
        return [*(self.text("t", index) for index in sorted(indexes)),
                *(self.text(alias) for alias in self.joined if alias not in self.outer and self.conditions_of(alias))]


def measured(cursor, text):
    """Returns the rows of a statement, and its work."""
    counter = "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'"
    before = int(run_sql(cursor, counter)[0][1])
    rows = run_sql(cursor, text)
    examined = run_sql(cursor, "SELECT ROWS_EXAMINED FROM performance_schema.events_statements_history "
                               "WHERE THREAD_ID = PS_CURRENT_THREAD_ID() ORDER BY EVENT_ID DESC LIMIT 1")[0][0]
    return rows, examined + REQUEST_WORK * (int(run_sql(cursor, counter)[0][1]) - before)


class Applications:
    name = "applications"
    settings = ()

    def __init__(self, options, known):
        self.seed, self.asked, self.plain = options.seed, 0, None

    def case(self, cursor, number):
        if self.plain is None:
            own = ",".join(f"{rule}=off" for switch, rule in rules_of(cursor) if switch == "tessera_switch")
            self.plain = [f"SET tessera_switch = '{own}'", "SET optimizer_switch = 'prefer_ordering_index=off'"]
            for statement in SCHEMA:
                cursor.execute(statement)
        rng = random.Random(f"{self.seed} applications {number}")
        self.asked += QUERIES
        expensive = [found for _ in range(QUERIES) if (found := self.check(cursor, Statement(rng)))]
        if len(expensive) > 1:
            raise Difference([*SCHEMA, *expensive], f"{len(expensive)} expensive statements", "at most 1")

    def check(self, cursor, statement):
        """Raises Difference for a wrong answer. Returns a description of the statement if it is expensive, or else None."""
        text = statement.text()
        for setting in self.plain:
            cursor.execute(setting)
        expected = run_sql(cursor, text)
        for setting in DEFAULT:
            cursor.execute(setting)
        # The first run may give its plan up, and the second then uses the plan that has replaced it.
        runs = [measured(cursor, text) for _ in range(2)]
        for rows, _ in runs:
            if rows != expected or isinstance(rows, int):
                raise Difference([*SCHEMA, text, "the same with a plain plan"], str(rows)[:500], str(expected)[:500])
        work = runs[1][1]
        for rival in statement.rivals() if work > SLACK else ():
            rows, other = measured(cursor, rival)
            if rows != expected:
                raise Difference([*SCHEMA, rival, "the same with a plain plan"], str(rows)[:500], str(expected)[:500])
            if work > FACTOR * other + SLACK:
                return f"{text} has the work {work}, but {rival} has {other}"
        return None
