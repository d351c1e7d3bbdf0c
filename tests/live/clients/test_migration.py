"""Tests moving a database between MariaDB and Tessera, and changing a table with
pt-online-schema-change.

programs/shop.sql builds the same shop on both servers, and the same sales must leave the same rows
through its procedures, cursors, handlers and triggers. mysqldump and mydumper then copy the shop in
both directions.
"""
import os
import random
import shutil
import subprocess
import tempfile
import threading

import pymysql
import pytest

from database_contents import Server, expect_same
from live import PROGRAMS, REPLICATED, Cluster, mariadb, output_of, wait_until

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


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*REPLICATED) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def servers(cluster):
    """A MariaDB and a Tessera, each with the shop."""
    with open(os.path.join(PROGRAMS, "shop.sql"), encoding="utf-8") as file:
        text = file.read()
    with mariadb() as port:
        both = Server(port), Server(cluster.port)
        for server in both:
            server.make("shop")
            server.sql(text, "shop")
        yield both


def test_the_same_script_builds_the_same_shop(servers):
    expect_same(*(server.contents("shop") for server in servers))


def test_the_same_sales_leave_the_same_rows(servers):
    said = [server.sql(SALES, "shop") for server in servers]
    assert said[0] == said[1], f"one says\n{said[0]}\nand the other\n{said[1]}"
    expect_same(*(server.contents("shop") for server in servers))


def test_triggers_and_constraints_give_the_same_errors(servers):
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
                    errors.append(3819 if error.args[0] == 4025 else error.args[0])  # MariaDB has its own number for a CHECK.
        assert errors[0] == errors[1] != 0, f"{text}: {errors}"


@pytest.mark.parametrize("direction", ["in", "out"])
def test_mysqldump_copies_the_shop(servers, direction):
    source, target = servers if direction == "in" else reversed(servers)
    target.make("dumped")
    command = ["mariadb-dump", *source.options, "--single-transaction", "--routines", "--triggers", "--events", "shop"]
    run = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=120)
    assert run.returncode == 0 and not run.stderr, f"it ends with {run.returncode}: {run.stderr.decode()}"
    target.sql(run.stdout, "dumped")
    expect_same(source.contents("shop"), target.contents("dumped"))


@pytest.mark.parametrize("direction", ["in", "out"])
@pytest.mark.skipif(shutil.which("mydumper") is None, reason="Debian 13 has no mydumper")
def test_mydumper_copies_the_shop(servers, direction):
    source, target = servers if direction == "in" else reversed(servers)
    with tempfile.TemporaryDirectory() as directory:
        at = ["-h", "127.0.0.1", "-u", "root", "-t", "4", "-P"]
        output_of(["mydumper", *at, str(source.port), "-B", "shop", "-o", directory, "-r", "2000", "--triggers", "--events", "--routines"])
        target.make("loaded")
        output_of(["myloader", *at, str(target.port), "-d", directory, "-B", "loaded", "-o"])
    expect_same(source.contents("shop"), target.contents("loaded"))


class Payer(threading.Thread):
    """Transfers money between random accounts until it is stopped."""

    def __init__(self, port, seed):
        super().__init__(daemon=True)
        self.port, self.rng, self.is_over, self.paid, self.errors = port, random.Random(seed), False, 0, []

    def run(self):
        with pymysql.connect(host="127.0.0.1", port=self.port, user="root", database="bank") as connection:
            while not self.is_over:
                try:
                    self.pay(connection.cursor(), self.rng.sample(range(1, PEOPLE + 1), 2), self.rng.randint(1, 9))
                    connection.commit()
                    self.paid += 1
                except pymysql.err.MySQLError as error:
                    if error.args[0] not in (1205, 1213):
                        self.errors.append(error)
                        return
                    connection.rollback()  # Retry after a timeout or a deadlock.

    @staticmethod
    def pay(cursor, people, amount):
        """Inserts the entries first. A transaction that held account rows while it waited for the
        altered table would block the validation of the new foreign key."""
        changes = list(zip(people, (-amount, amount)))
        cursor.executemany("INSERT INTO entry (account, amount) VALUES (%s, %s)", changes)
        for person, change in changes:
            cursor.execute("UPDATE account SET balance = balance + %s WHERE id = %s", (change, person))


def test_pt_online_schema_change_during_transfers(cluster):
    server = Server(cluster.port)
    server.sql(BANK)
    payers = [Payer(server.port, seed) for seed in range(4)]
    for payer in payers:
        payer.start()
    text = output_of(["pt-online-schema-change", "--execute", "--alter", "ADD COLUMN note VARCHAR(20) DEFAULT 'x', MODIFY balance BIGINT NOT NULL",
                      "--alter-foreign-keys-method=rebuild_constraints", "--chunk-size=200", "--chunk-time=0",
                      f"h=127.0.0.1,P={server.port},u=root,D=bank,t=account"])
    wait_until(lambda: sum(payer.paid for payer in payers) > 100)
    for payer in payers:
        payer.is_over = True
    for payer in payers:
        payer.join()
    assert "Successfully altered" in text, text
    assert not any(payer.errors for payer in payers), f"payers had {[payer.errors for payer in payers]}"
    assert sum(payer.paid for payer in payers) > 100, "too few transfers were made"
    assert server.sql(WRONG) == "", f"wrong balances: {server.sql(WRONG)[:500]}"
    assert server.sql("SELECT COUNT(*), SUM(balance), MIN(note) FROM bank.account").split() == [str(PEOPLE), str(PEOPLE * CASH), "x"], \
        "the accounts are not what they were"
