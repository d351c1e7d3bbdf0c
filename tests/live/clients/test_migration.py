#!/usr/bin/python3
"""Moving in and out: a shop (programs/shop.sql) on a MariaDB and on a replicated pool, carried from each to the other.

The same text makes the same shop on both, and the same sales, by procedures, cursors, handlers and triggers, leave the same rows.
mysqldump (with routines, triggers and events) and mydumper carry it over, and nothing is lost. pt-online-schema-change copies
a table while people pay with it: afterwards everybody has what they should.
"""
import os
import random
import subprocess
import sys
import tempfile
import threading

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import PROGRAMS, Cases, Cluster, expect, mariadb, output_of  # noqa: E402

PARTS = {
    "triggers": """SELECT trigger_name, event_manipulation, event_object_table, action_order, action_timing, action_statement
        FROM information_schema.triggers WHERE trigger_schema = '{0}'""",
    "routines": """SELECT routine_name, routine_type, routine_definition, is_deterministic, sql_data_access, security_type, routine_comment
        FROM information_schema.routines WHERE routine_schema = '{0}'""",
    "events": """SELECT event_name, event_definition, interval_value, interval_field, starts, status, on_completion, event_comment
        FROM information_schema.events WHERE event_schema = '{0}'""",
    "foreign keys": """SELECT constraint_name, table_name, referenced_table_name,
            REPLACE(update_rule, 'NO ACTION', 'RESTRICT'), REPLACE(delete_rule, 'NO ACTION', 'RESTRICT')
        FROM information_schema.referential_constraints WHERE constraint_schema = '{0}'""",
    "conditions": "SELECT COUNT(*) FROM information_schema.check_constraints WHERE constraint_schema = '{0}' AND constraint_name LIKE '%is%'",
}
SALES = """
    CALL sell_many(1, 200, @sold, @refused); SELECT @sold, @refused; CALL close_days('2023-03-01');
    SET @year = 2023; CALL report(@year); SELECT @year, vat_of(100, 'IS'), stock_of(7), stars_text(3.5);
    UPDATE product SET price = price * 1.1 WHERE category_id = 3; DELETE FROM orders WHERE id % 100 = 7; DELETE FROM review WHERE product_id = 9;
    UPDATE customer SET email = UPPER(email), last_name = ' x ' WHERE id < 9; INSERT INTO payment (order_id, amount) VALUES (1, 2.5), (5, 1000);
    UPDATE country SET code = 'XX' WHERE code = 'IS'; INSERT INTO category VALUES (50, NULL, 'x'), (51, 50, 'y');
    DELETE FROM category WHERE id = 50; DELETE FROM address WHERE id = 8;
    SELECT name FROM product WHERE MATCH (name, about) AGAINST ('+hedgehog +(wool sailors) -red' IN BOOLEAN MODE) ORDER BY id;
"""


PEOPLE, CASH = 5000, 100
BANK = f"""
    CREATE DATABASE bank; USE bank; SET cte_max_recursion_depth = {PEOPLE};
    CREATE TABLE account (id INT AUTO_INCREMENT PRIMARY KEY, owner VARCHAR(40) NOT NULL, balance INT NOT NULL, KEY (owner));
    CREATE TABLE entry (id BIGINT AUTO_INCREMENT PRIMARY KEY, account INT NOT NULL, amount INT NOT NULL,
        FOREIGN KEY (account) REFERENCES account (id));
    INSERT INTO account SELECT i, CONCAT('o', i), {CASH} FROM (WITH RECURSIVE n AS
        (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < {PEOPLE}) SELECT i FROM n) AS numbers;
"""
WRONG = f"""SELECT account.id, balance, SUM(amount) FROM bank.account LEFT JOIN bank.entry ON account = account.id
    GROUP BY account.id HAVING balance <> {CASH} + COALESCE(SUM(amount), 0)"""


class Server:
    def __init__(self, port):
        self.port, self.options = port, ["--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", "--default-character-set=utf8mb4"]

    def sql(self, text, *options, timeout=120):
        data = text.encode() if isinstance(text, str) else text
        run = subprocess.run(["mariadb", *self.options, "-N", *options], input=data, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, timeout=timeout)
        said = run.stdout.decode(errors="backslashreplace")
        expect(run.returncode == 0, said[-3000:])
        return said

    def make(self, name):
        self.sql(f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name} CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci")

    def contents(self, name):
        """All that a database shows, by table, view and part."""
        with pymysql.connect(host="127.0.0.1", port=self.port, user="root", database=name) as connection:
            cursor = connection.cursor()
            cursor.execute("SHOW TABLES")
            queries = {**{table: f"SELECT * FROM `{table}`" for (table,) in cursor.fetchall()},
                       **{part: query.format(name) for part, query in PARTS.items()}}
            found = {}
            for what, query in queries.items():
                cursor.execute(query)
                # mydumper puts a space behind each ; at the end of a line
                found[what] = sorted(repr(row).replace("; \\n", ";\\n") for row in cursor.fetchall())
            return found



def expect_same(old, new):
    expect(set(old) == set(new), f"one lacks {set(old) ^ set(new)}")
    for what, rows in old.items():
        if rows != new[what]:
            lost, came = sorted(set(rows) - set(new[what])), sorted(set(new[what]) - set(rows))
            expect(False, f"{what}: {len(rows)} rows are {len(new[what])}; lost {lost[:3]}; came {came[:3]}")


def make_shop(servers):
    with open(os.path.join(PROGRAMS, "shop.sql"), encoding="utf-8") as file:
        text = file.read()
    for server in servers:
        server.make("shop")
        server.sql(text, "shop")
    expect_same(*(server.contents("shop") for server in servers))


def sell(servers):
    said = [server.sql(SALES, "shop") for server in servers]
    expect(said[0] == said[1], f"one says\n{said[0]}\nand the other\n{said[1]}")
    expect_same(*(server.contents("shop") for server in servers))


def refuse(servers):
    """What triggers and conditions forbid has the same error on both."""
    for text in ("INSERT INTO order_line VALUES (1, 99, 1, 0, 1, DEFAULT)", "INSERT INTO payment (order_id, amount) VALUES (1, -1)",
                 "UPDATE stock SET quantity = -1 LIMIT 1", "UPDATE open_order SET state = 'paid' LIMIT 1",
                 "CALL place_order(1, 1, 100000, @made)", "DELETE FROM country", "SELECT vat_of(1)"):
        errors = []
        for server in servers:
            with pymysql.connect(host="127.0.0.1", port=server.port, user="root", database="shop") as connection:
                try:
                    connection.cursor().execute(text)
                    errors.append(0)
                except pymysql.err.MySQLError as error:
                    errors.append(3819 if error.args[0] == 4025 else error.args[0])  # a condition: MariaDB's number is its own
        expect(errors[0] == errors[1] != 0, f"{text}: {errors}")


def dump(source, target):
    target.make("dumped")
    command = ["mariadb-dump", *source.options, "--single-transaction", "--routines", "--triggers", "--events", "shop"]
    run = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=120)
    expect(run.returncode == 0 and not run.stderr, f"it ends with {run.returncode}: {run.stderr.decode()}")
    target.sql(run.stdout, "dumped")
    expect_same(source.contents("shop"), target.contents("dumped"))


def load(source, target):
    """mydumper's, of rows and tables: it has a database of its own for views, triggers and routines of ours to be left out."""
    with tempfile.TemporaryDirectory() as directory:
        at = ["-h", "127.0.0.1", "-u", "root", "-t", "4", "-P"]
        output_of(["mydumper", *at, str(source.port), "-B", "shop", "-o", directory, "-r", "2000", "--triggers", "--events", "--routines"])
        target.make("loaded")
        output_of(["myloader", *at, str(target.port), "-d", directory, "-B", "loaded", "-o"])
    expect_same(source.contents("shop"), target.contents("loaded"))


class Payer(threading.Thread):
    """Moves money from one to the other until it is told to stop."""

    def __init__(self, port, seed):
        super().__init__(daemon=True)
        self.port, self.chance, self.is_over, self.paid, self.errors = port, random.Random(seed), False, 0, []

    def run(self):
        with pymysql.connect(host="127.0.0.1", port=self.port, user="root", database="bank") as connection:
            while not self.is_over:
                try:
                    self.pay(connection.cursor(), self.chance.sample(range(1, PEOPLE + 1), 2), self.chance.randint(1, 9))
                    connection.commit()
                    self.paid += 1
                except pymysql.err.MySQLError as error:
                    if error.args[0] not in (1205, 1213):
                        self.errors.append(error)
                        return
                    connection.rollback()  # a time-out or a deadlock: again

    @staticmethod
    def pay(cursor, people, amount):
        """Entries first: who holds accounts and waits for the table that is altered would hold up the check of its new key."""
        changes = list(zip(people, (-amount, amount)))
        cursor.executemany("INSERT INTO entry (account, amount) VALUES (%s, %s)", changes)
        for person, change in changes:
            cursor.execute("UPDATE account SET balance = balance + %s WHERE id = %s", (change, person))


def change_online(server):
    server.sql(BANK)
    payers = [Payer(server.port, seed) for seed in range(4)]
    for payer in payers:
        payer.start()
    text = output_of(["pt-online-schema-change", "--execute", "--alter", "ADD COLUMN note VARCHAR(20) DEFAULT 'x', MODIFY balance BIGINT NOT NULL",
                      "--alter-foreign-keys-method=rebuild_constraints", "--chunk-size=200", "--chunk-time=0",
                      f"h=127.0.0.1,P={server.port},u=root,D=bank,t=account"])
    for payer in payers:
        payer.is_over = True
    for payer in payers:
        payer.join()
    expect("Successfully altered" in text, text)
    expect(not any(payer.errors for payer in payers), f"payers had {[payer.errors for payer in payers]}")
    expect(sum(payer.paid for payer in payers) > 100, "nearly nobody paid")
    expect(server.sql(WRONG) == "", f"wrong balances: {server.sql(WRONG)[:500]}")
    expect(server.sql("SELECT COUNT(*), SUM(balance), MIN(note) FROM bank.account").split() == [str(PEOPLE), str(PEOPLE * CASH), "x"],
           "the accounts are not what they were")


def main():
    cases = Cases()
    with mariadb() as port, Cluster("--storage", "2", "--replicas", "2") as cluster:
        theirs, ours = Server(port), Server(cluster.port)
        cases.run("the same text makes the same shop", make_shop, (theirs, ours))
        cases.run("the same sales leave the same rows", sell, (theirs, ours))
        cases.run("the same is refused", refuse, (theirs, ours))
        for name, carry in (("mysqldump", dump), ("mydumper", load)):
            cases.run(f"{name} brings it in", carry, theirs, ours)
            cases.run(f"{name} takes it out", carry, ours, theirs)
        cases.run("pt-online-schema-change while people pay", change_online, ours)
    cases.end()


if __name__ == "__main__":
    main()
