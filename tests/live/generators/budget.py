"""Fuzzer cases in which many sessions of three accounts use large values on a cluster with little memory.

Their statements may fail. No daemon may exceed its budget, and another account's small writes must succeed.
"""
import concurrent.futures
import random
import re
import time

import pymysql

from generators.case_runner import Fault
from generators.watched_cluster import GONE, DiscardingConnection
from memory_watchdog import BYSTANDER_SCHEMA, Watchdog

CASE_SECONDS = 2
SCHEMA = (
    *BYSTANDER_SCHEMA,
    "CREATE DATABASE f",
    "USE f",
    "CREATE TABLE t (id INT PRIMARY KEY, a INT, b LONGBLOB, c LONGBLOB, KEY (a), KEY (b(20)))",
    "CREATE TABLE u (id INT PRIMARY KEY, a INT, b LONGBLOB, c LONGBLOB, UNIQUE (a, id))",
    "CREATE TABLE lists (id VARBINARY(3000) PRIMARY KEY, b LONGTEXT, j JSON, FULLTEXT (b), KEY ((CAST(j AS UNSIGNED ARRAY))))",
    "CREATE USER IF NOT EXISTS greedy0, greedy1, greedy2",
    "GRANT ALL ON f.* TO greedy0, greedy1, greedy2",
)
# {t} is a table, {k} a key, {v} a large value, and {n} a long list of numbers. A {constant} can be pushed down.
STATEMENTS = """
REPLACE INTO {t} VALUES ({k}, 0, {v}, '')
REPLACE INTO {t} VALUES ({k}, 0, {v}, {v}), ({k}, 1, {v}, '')
REPLACE INTO {t} VALUES ({k}, 0, '{literal}', '')
INSERT INTO {t} VALUES ({k}, 0, {v}, '') ON DUPLICATE KEY UPDATE c = VALUES(b)
REPLACE INTO t SELECT id, a, c, b FROM u WHERE id >= {k} LIMIT 5
UPDATE {t} SET b = {v} WHERE id = {k}
UPDATE {t} SET a = a + 1 WHERE id >= {k} LIMIT 10
UPDATE {t} SET a = a + 1 WHERE id = {k}
DELETE FROM {t} WHERE id >= {k} LIMIT 3
SELECT * FROM {t} WHERE id = {k}
SELECT CRC32(b) FROM {t} WHERE id = {k} FOR UPDATE
SELECT SUM(CRC32(b)) FROM {t} WHERE id >= {k}
SELECT id FROM {t} WHERE id = {k} AND b = {constant}
UPDATE {t} SET c = {constant} WHERE id = {k}
SELECT LENGTH(MAX(b)) FROM {t} GROUP BY a
SELECT id FROM {t} WHERE id >= {k} ORDER BY c, b LIMIT 3
SELECT COUNT(*) FROM t JOIN u USING (b) WHERE t.id >= {k}
SELECT id FROM {t} WHERE id IN ({n}) FOR UPDATE
SET @v{k} = {v}
REPLACE INTO lists VALUES ({long_key}, '{n}', NULL)
REPLACE INTO lists VALUES ({long_key}, '', '[{n}]')
DELETE FROM lists LIMIT 3
BEGIN
COMMIT
""".strip().splitlines()


class Budget:
    name = "budget"

    def __init__(self, options, known):
        self.seed, self.percents = options.seed, {}

    def begin(self, runner):
        pass

    def case(self, runner, number):
        rng = random.Random(f"{self.seed} budget {number}")
        forms = [STATEMENTS[0], *rng.sample(STATEMENTS, rng.randint(1, 5))]
        size, key_count = rng.choice((60, 400, 1000, 2000, 2000, 19000, 38000)), rng.choice((2, 30, 200))
        session_count, account_count = rng.choice((2, 6, 30, 100)), rng.randint(1, 3)
        until = time.monotonic() + CASE_SECONDS

        def run_session(index):
            own = random.Random(f"{self.seed} budget {number} {index}")
            first = 1000 + 100000 * index
            fields = {
                "t": lambda: own.choice("tu"),
                "k": lambda: str(own.randrange(key_count)),
                "v": lambda: f"REPEAT(RANDOM_BYTES(1000), {own.randint(size // 2, size)})",
                "constant": lambda: f"REPEAT('{'x' * 1000}', {own.randint(size // 2, size)})",
                "literal": lambda: "x" * 1000 * min(own.randint(size // 2, size), 300000 // session_count),
                "n": lambda: ", ".join(map(str, range(first, first + own.choice((300, 3000, 130000 // session_count))))),
                "long_key": lambda: f"RPAD({own.randrange(key_count)}, {own.choice((8, 100, 3000))}, 'x')",
            }
            with runner.watched.connect(f"greedy{index % account_count}", DiscardingConnection, database="f", read_timeout=120) as session:
                session.query("SET innodb_lock_wait_timeout = 1, max_execution_time = 2000")
                while time.monotonic() < until:
                    try:
                        session.query(re.sub(r"{(\w+)}", lambda match: fields[match[1]](), own.choice(forms)))
                    except pymysql.Error as error:
                        if error.args[0] in GONE:
                            return f"a session has lost its connection: {error}"
            return None

        with Watchdog(runner.watched.cluster.port, runner.watched.nodes) as watchdog:
            with concurrent.futures.ThreadPoolExecutor(session_count) as pool:
                lost = [each for each in pool.map(run_session, range(session_count)) if each]
        if watchdog.percents != self.percents:
            self.percents = watchdog.percents
            print(f"the peaks after case {number}, in percent of each budget: {self.percents}", flush=True)
        faults = watchdog.faults + lost[:1]
        if faults:
            detail = [*faults, f"{session_count} sessions, {key_count} keys, values of up to {size} kB", *forms]
            raise Fault(re.sub(r"\d+%", "too much", faults[0]), "\n".join(detail), is_fatal=True)
