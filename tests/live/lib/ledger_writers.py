"""Eight writers that change a table, and remember the rows that it must have."""
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pymysql

from live import expect, wait_until
from queries import error_of, run

COUNT = 8
BUSY_SECONDS = 20
ER_LOCK_DEADLOCK = 1213


def connect(port, database=None):
    return pymysql.connect(host="127.0.0.1", port=port, user="root", autocommit=True, database=database)


class Writers:
    """Creates `database`.t (id, n), and writes to it from before the `with` block until after it. Each writer has its own ids."""

    def __init__(self, ports, database, row_count):
        self.ports, self.database, self.id_end = ports, database, 2 * row_count
        self.rows, self.counts, self.is_stopped = dict.fromkeys(range(row_count), 0), [0] * COUNT, False
        connection = connect(ports[0])
        run(connection, f"CREATE DATABASE {database}")
        run(connection, f"CREATE TABLE {database}.t (id INT PRIMARY KEY, n INT)")
        run(connection, f"INSERT INTO {database}.t VALUES " + ",".join(f"({key}, 0)" for key in self.rows))

    def write(self, number):
        connection, chance = connect(self.ports[number % len(self.ports)], self.database), random.Random(number)
        began = time.monotonic()
        while not self.is_stopped:
            key = chance.randrange(number, self.id_end, COUNT)
            if key not in self.rows:
                sql, value = f"INSERT INTO t (id, n) VALUES ({key}, 1)", 1
            elif chance.random() < 0.3:
                sql, value = f"DELETE FROM t WHERE id = {key}", None
            else:
                sql, value = f"UPDATE t SET n = n + 1 WHERE id = {key}", self.rows[key] + 1
            error = error_of(connection, sql)
            if error == ER_LOCK_DEADLOCK:
                continue
            expect(error is None, f"{sql}: {error}")
            self.rows[key] = value
            if value is None:
                del self.rows[key]
            self.counts[number] += 1
            # gh-ost applies the writes in one thread, and copies rows only when it has caught up, also on a slow machine.
            time.sleep(0.01 if time.monotonic() - began < BUSY_SECONDS else 0.3)

    def all_proceed(self):
        before = list(self.counts)
        return wait_until(lambda: all(now > then for now, then in zip(self.counts, before)))

    def __enter__(self):
        pool = ThreadPoolExecutor(COUNT)
        self.futures = [pool.submit(self.write, number) for number in range(COUNT)]
        self.all_proceed()
        return self

    def __exit__(self, *_):
        have_proceeded = self.all_proceed()
        self.is_stopped = True
        for future in self.futures:
            future.result(60)
        expect(have_proceeded, "a writer is stuck")
