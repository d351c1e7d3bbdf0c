#!/usr/bin/python3
"""console_in_browser.py [SECONDS] [CASE...]: an administrator uses the web console in headless Chromium.

The cluster has two storage daemons, four shards, two SQL daemons and an etcd, and a shop's clients keep it busy. Each
case sets a scene with known facts, and looks for them in the words that the pages show. A case also fails if the
browser has logged an exception or a violation of the Content-Security-Policy.

Without names, all cases run. SECONDS is ignored. With SCREENSHOTS=DIR, pictures of the pages are saved there. The last
line is "N passed, M failed".
"""
import concurrent.futures
import contextlib
import os
import random
import shutil
import sys
import threading
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from browser import ENTER, IS_INSTALLED, TAB, Browser  # noqa: E402
from etcd import Etcd  # noqa: E402
import generated_history  # noqa: E402
from live import Cases, Cluster, expect, free_port, use_real_timeouts, wait_until  # noqa: E402
from timing import Timing  # noqa: E402
from queries import error_of, run  # noqa: E402
from replica import connect, run_all, value  # noqa: E402

PAGES = ("health", "statements", "statements?range=1h", "now", "tables", "table?schema=shop&table=orders", "work", "query")
PASSWORD = "correct horse"
QUICK_SECONDS = 3
OLD_HOUR = (int(time.time()) // 3600 - 30) * 3600
MARKUP = "<img src=x onerror=alert(1)>'\"`\\"
SHOP = f"""
CREATE DATABASE shop
USE shop
CREATE USER admin IDENTIFIED BY '{PASSWORD}', app, clerk IDENTIFIED BY '{PASSWORD}'
GRANT ALL ON *.* TO admin
GRANT ALL ON shop.* TO app
GRANT SELECT ON shop.* TO clerk
CREATE TABLE customers (id INT PRIMARY KEY, name VARCHAR(40), city VARCHAR(20), KEY by_name (name))
CREATE TABLE products (id SMALLINT AUTO_INCREMENT PRIMARY KEY, stock INT)
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, total INT, KEY by_customer (customer))
CREATE TABLE visits (site INT, id INT, PRIMARY KEY (site, id)) PARTITION BY KEY (site)
CREATE TABLE calls (id INT AUTO_INCREMENT PRIMARY KEY)
CREATE FUNCTION counted() RETURNS INT DETERMINISTIC BEGIN INSERT INTO calls VALUES (); RETURN 1; END
INSERT INTO customers WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) \
    SELECT i, CONCAT('Customer ', i), ELT(1 + i % 3, 'Lima', 'Oslo', 'Pune') FROM n
INSERT INTO products SELECT 30000 + id, 1000000 FROM customers WHERE id <= 100
INSERT INTO orders (customer, total) SELECT a.id, b.id FROM customers a, customers b WHERE b.id <= 20
INSERT INTO visits SELECT 1, id FROM orders
"""
CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


class Scene:
    def __init__(self, cluster, etcd, browser):
        self.cluster, self.etcd, self.browser, self.ports = cluster, etcd, browser, cluster.sql_ports()
        self.threads, self.is_over = concurrent.futures.ThreadPoolExecutor(32), threading.Event()
        self.connections = []

    def connect(self, daemon=0, user="app"):
        self.connections.append(connect(self.ports[daemon], user=user, database="shop"))
        return self.connections[-1]

    def start(self, connection, statement):
        """Runs a statement in the background. The future has its error number, or None."""
        return self.threads.submit(error_of, connection, statement)

    def shop(self, port):
        while not self.is_over.wait(0.1):
            with contextlib.suppress(pymysql.MySQLError), connect(port, user="app", database="shop", read_timeout=10) as connection:
                while not self.is_over.wait(0.05):
                    customer = random.randint(1, 1000)
                    run(connection, f"SELECT name, city FROM customers WHERE id = {customer}")
                    run(connection, f"SELECT id, total FROM orders WHERE customer = {customer} ORDER BY id DESC LIMIT 5")
                    run(connection, f"INSERT INTO orders (customer, total) VALUES ({customer}, {random.randint(1, 99)})")

    def play(self, function):
        try:
            if function is not logs_in:
                self.log_in("admin")
            function(self, self.browser)
        except AssertionError:
            self.browser.screenshot(f"failed-{function.__name__}")
            raise
        finally:
            self.browser.set_window()
            while self.connections:
                with contextlib.suppress(pymysql.MySQLError):
                    self.connections.pop().close()
        expect(not (errors := self.browser.errors()), f"the browser has logged {errors}")

    def log_in(self, user):
        self.browser.driver.delete_all_cookies()
        self.browser.driver.get(self.browser.url + "/#/work")
        self.browser.driver.refresh()
        self.browser.log_in(user, PASSWORD)
        self.browser.await_text(".account", user)


def walk(browser, picture):
    """Opens each page, and waits until each of its cards has data or says why not."""
    for page in PAGES:
        browser.open(page)
        browser.await_loaded()
        expect(browser.texts("main h1") and browser.texts("main .card"), f"{page} is blank: {browser.text()}")
        browser.screenshot(f"{picture}-{page.replace('?range=1h', '-past').split('?')[0]}")
        yield page


def expect_no_trouble(browser, page):
    trouble = "main > .banner, .empty.warning"
    expect(wait_until(lambda: not browser.texts(trouble), 60), f"{page}: {browser.text(trouble)}")


@case
def logs_in(_, browser):
    browser.await_text("form", "Log in")
    browser.screenshot("login")
    browser.press("admin", TAB, "wrong", ENTER)
    browser.await_text("[role=alert]", "Access denied")
    browser.press(PASSWORD, ENTER)
    browser.await_text(".verdict", "All rows have 2 copies")
    browser.await_text(".figures", "Daemons 5 of 5", "Shards 4 of 4")
    expect(wait_until(lambda: len(browser.texts(".plot:has(canvas)")) == 12, 60), "the charts are not drawn")
    browser.click("[aria-label='Log out']")
    browser.await_text("form", "Log in")


@case
def shows_a_statement_with_its_sample_plan_and_slow_runs(scene, browser):
    for i in range(37):
        run(scene.connect(i % 2), f"SELECT city, SUM(total) FROM customers c JOIN orders ON customer = c.id WHERE total > {i} GROUP BY city")
    for period in ("1 hour", "All time", "5 minutes"):
        browser.open("statements?search=sum(total) from")
        browser.click(".choice button", period)
        browser.await_loaded()
        browser.await_text("tbody tr", "GROUP BY city", "full scan", " 37 ")
        expect(len(browser.texts("tbody tr")) == 1, "the search lets other statements through")
    browser.click("tbody a", "GROUP BY city")
    browser.await_text("[aria-label=Sample]", "WHERE total > ")
    browser.await_text(".plan ul .operator", "Table scan", "shards: 4 of 4")
    browser.screenshot("statement")
    run(scene.connect(), "SELECT SLEEP(0.2) AS nap")
    browser.open("statements?search=nap")
    browser.click("tbody a", "nap")
    browser.await_text("[aria-label='Last slow runs'] tbody tr", "SLEEP(0.2)", "app@")


@case
def offers_the_shard_key_that_would_help(scene, browser):
    run_all(scene.connect(user="root"), "CREATE TABLE carts (cart INT, item INT, PRIMARY KEY (cart, item))\nSELECT item FROM carts WHERE cart = 1")
    alter = "ALTER TABLE `shop`.`carts` SHARD_KEY = (`cart`)"
    browser.open("statements")
    browser.await_text("[aria-label='On many shards'] tbody tr", "FROM carts", alter)
    browser.screenshot("many-shards")
    browser.click("[aria-label='On many shards'] a", "FROM carts")
    browser.await_text("[aria-label='Using fewer shards'] tbody tr", alter)
    browser.click("button", "Alter…")
    browser.click("button", "Run")
    expect(wait_until(lambda: "SHARD_KEY" in str(run(scene.connect(), "SHOW CREATE TABLE carts"))), "the table is unchanged")


@case
def hides_only_its_own_statements(scene, browser):
    run(scene.connect(), "/* console */ SELECT MAX(total) AS disguised FROM orders")
    list(walk(browser, "own"))
    browser.open("statements?search=disguised")
    browser.await_text("tbody tr", "disguised")
    for name in ("tessera.", "performance_schema.", "sys."):
        browser.open(f"statements?search=from {name}")
        browser.await_loaded()
        browser.await_text("main", "No statement matches")
    browser.open("statements?own=1&search=from tessera.")
    browser.await_text("tbody", "tessera.operations")


@case
def never_executes_a_statement_to_draw_its_plan(scene, browser):
    connection = scene.connect()
    run(connection, "UPDATE products SET stock = counted() WHERE id = 30001")
    call_count = value(connection, "SELECT COUNT(*) FROM calls")
    browser.open("statements?search=counted")
    browser.click("tbody a", "UPDATE products")
    browser.await_text(".plan .operator", "Update")
    browser.click("button", "Open in the query box")
    browser.click("button", "Explain")
    browser.await_text(".plan .operator", "Update")
    for text, shown in (("ANALYZE SELECT counted()", "Error 1064"), ("SELECT (SELECT counted()); INSERT INTO calls VALUES ()", "Insert")):
        browser.fill("textarea", text)
        browser.click("button", "Explain")
        browser.await_text("main", shown)
    expect(value(connection, "SELECT COUNT(*) FROM calls") == call_count, "a statement has run")


@case
def runs_and_cancels_statements_in_the_query_box(scene, browser):
    browser.open("query")
    browser.fill("input[list]", "shop")
    browser.fill("textarea", "SET @a = 'x;y'; -- a comment; with a semicolon\nSELECT @a, NULL, name FROM customers ORDER BY id; SELEC; SELECT 4")
    browser.click("button", "Run")
    browser.await_text("[aria-label='Result 2'] tbody tr", "x;y NULL Customer 1000")
    browser.await_text("[role=alert]", "Error 1064")
    expect(not browser.texts("[aria-label='Result 4']"), "the run went on after an error")
    browser.fill("textarea", "SELECT city, COUNT(*) FROM customers c\nJOIN orders o ON o.customer = c.id\nGROUP BY city ORDER BY 2")
    browser.click("button", "Run and analyze")
    browser.await_text(".measures", "3 rows")
    browser.await_text(".plan-note", "Waits (ms)", "storage=")
    browser.screenshot("query-plan")
    root = scene.connect(user="root")
    sleepers = "SELECT COUNT(*) FROM information_schema.processlist WHERE info = 'SELECT SLEEP(250)'"
    browser.fill("textarea", "SELECT SLEEP(250)")
    browser.click("button", "Run")
    expect(wait_until(lambda: value(root, sleepers) == 1), "the statement does not run")
    browser.click("button", "Cancel")
    expect(wait_until(lambda: value(root, sleepers) == 0), "the statement goes on")


@case
def finds_the_blocker_and_kills_it(scene, browser):
    blocker, victim, second_victim, migration = scene.connect(0), scene.connect(1), scene.connect(0), scene.connect(1)
    run_all(blocker, "BEGIN\nUPDATE products SET stock = 0 WHERE id = 30042")
    run_all(victim, "BEGIN\nUPDATE products SET stock = stock - 1 WHERE id = 30007")
    waits = [scene.start(victim, "UPDATE products SET stock = stock - 1 WHERE id = 30042"),
             scene.start(second_victim, "SELECT stock FROM products WHERE id = 30007 FOR UPDATE")]
    browser.open("now")
    browser.await_text(".blockers > li > .node", f"Connection {blocker.thread_id()} ", "blocks 2 connections", "idle in transaction",
                       "SET stock = 0 WHERE id = 30042")
    browser.await_text(".blockers > li > ul > li > .node", f"Connection {victim.thread_id()} ", "the key 30042 of shop.products")
    browser.await_text(".blockers ul ul .node", f"Connection {second_victim.thread_id()} ", "the key 30007")
    waits.append(scene.start(migration, "ALTER TABLE products ADD COLUMN note TEXT"))
    browser.await_text(".blockers ul .node", "the metadata lock of shop.products", "ALTER TABLE products")
    browser.screenshot("blockers")
    browser.element(".blockers > li > .node button").send_keys(ENTER)
    browser.await_text("dialog[open]", f"Kill connection {blocker.thread_id()} ")
    browser.screenshot("kill")
    browser.press(ENTER)  # The harmless answer has the focus, and gives it back to the button.
    time.sleep(3)
    expect(not any(wait.done() for wait in waits), "the connection was killed without consent")
    browser.press(ENTER)
    browser.await_text("dialog[open]", f"Kill connection {blocker.thread_id()} ")
    browser.press(TAB, ENTER)
    expect(waits[0].result(30) is None, "the victim has failed")
    expect(error_of(blocker, "SELECT 1") is not None, "the blocker is still connected")
    run(victim, "COMMIT")
    expect([wait.result(30) for wait in waits] == [None] * 3, "a waiting statement has failed")
    browser.await_text("[aria-label=Blockers]", "No statement waits for a lock")


@case
def shows_blockers_of_every_kind(scene, browser):
    reader, holder, victim, branch = scene.connect(0), scene.connect(1, user="root"), scene.connect(0), scene.connect(user="root")
    run_all(reader, "BEGIN\nSELECT COUNT(*) FROM visits")  # Its lock on the table blocks none of these statements.
    browser.open("now")
    for lock, statement, unlock, shown in (
            ("LOCK TABLES visits READ", "DELETE FROM visits WHERE site = 2", "UNLOCK TABLES", "the metadata lock of shop.visits"),
            ("FLUSH TABLES WITH READ LOCK", "DELETE FROM visits WHERE site = 3", "UNLOCK TABLES", "the global read lock"),
            ("DO GET_LOCK('job', 0)", "DO GET_LOCK('job', 99)", "DO RELEASE_LOCK('job')", "the named lock job")):
        run(holder, lock)
        wait = scene.start(victim, statement)
        browser.await_text(".blockers ul .node", f"Connection {victim.thread_id()} ", shown)
        roots = browser.texts(".blockers > li > .node strong")
        expect(roots == [f"Connection {holder.thread_id()}"], f"{lock}: {roots}")
        run(holder, unlock)
        expect(wait.result(30) is None, "the victim has failed")
    run_all(branch, "XA START 'x'\nUPDATE products SET stock = 5 WHERE id = 30005\nXA END 'x'\nXA PREPARE 'x'")
    branch.close()
    wait = scene.start(victim, "UPDATE products SET stock = 6 WHERE id = 30005")
    browser.await_text(".blockers > li > .node", "without a connection", "blocks 1 connection")
    browser.screenshot("prepared")
    run(scene.connect(user="root"), browser.await_text(".blockers .command", "XA ROLLBACK"))
    expect(wait.result(30) is None, "the victim has failed")


@case
def shows_both_sides_of_a_deadlock(scene, browser):
    sides = {30011: scene.connect(0), 30012: scene.connect(1)}
    for key, connection in sides.items():
        run_all(connection, f"BEGIN\nUPDATE products SET stock = stock - 1 WHERE id = {key}")
    waits = [scene.start(connection, f"DELETE FROM products WHERE id = {60023 - key}") for key, connection in sides.items()]
    errors = [wait.result(30) for wait in waits]
    browser.open("now")
    for (key, connection), error in zip(sides.items(), errors):
        browser.await_text(".deadlock .node", f"Connection {connection.thread_id()} ", "rolled back" if error else "went on",
                           f"the key {60023 - key} of shop.products", "DELETE FROM products")
    browser.screenshot("deadlock")


@case
def shows_sizes_rates_skew_and_advice(_, browser):
    browser.open("tables?search=shop.")
    browser.await_text("[aria-label='All tables'] tr", "shop.customers 1,000 ")
    browser.await_text("[aria-label=Databases] tbody tr", "shop ", "MiB")
    browser.await_text("[aria-label='All tables'] tr", "shop.visits 20,000 ", "skewed, 100%")
    browser.await_text("[aria-label='Counters near their end'] tr", "shop.products", "91%")
    unused = browser.await_text("[aria-label='Unused indexes']", "by_name")
    expect("by_customer" not in unused, unused)
    for order, table in (("Writes/s", "shop.orders"), ("Fullest shard", "shop.visits"), ("Table", "shop.calls")):
        browser.click("th button", order)
        browser.await_text("[aria-label='All tables'] tbody tr:first-child", table)
    browser.click("[aria-label='All tables'] a", "orders")
    browser.await_text("[aria-label=Indexes] tr", "by_customer", "KiB")
    browser.await_text("[aria-label=Definition]", "CREATE TABLE `orders`")


def await_rows(browser, card, *beginnings):
    """Waits until the card has exactly one row for each of the beginnings."""
    def is_shown():
        rows = browser.texts(f"[aria-label='{card}'] tbody tr")
        return len(rows) == len(beginnings) and all(any(row.startswith(words) for row in rows) for words in beginnings)

    expect(wait_until(is_shown, 60), f"expected {beginnings}: " + browser.text(f"[aria-label='{card}']"))


@case
def keeps_similar_names_apart(scene, browser):
    root = scene.connect(user="root")
    tables = {"café.côte": 1, "café.côté": 2, "café.Côte": 3, "Cafe.côte": 4}
    run_all(root, "CREATE DATABASE café\nCREATE DATABASE Cafe")
    for name, count in tables.items():
        run(root, f"CREATE TABLE {name} (id INT PRIMARY KEY, a INT, KEY clé (a), KEY cle (a, id)) SELECT id, 0 a FROM customers WHERE id <= {count}")
    browser.open("tables?search=caf")
    await_rows(browser, "All tables", *(f"{name} {count} " for name, count in tables.items()))
    await_rows(browser, "Databases", "café 3 6 ", "Cafe 1 4 ")
    browser.screenshot("similar-names")
    browser.click("[aria-label='All tables'] a", "côté")
    await_rows(browser, "Indexes", "PRIMARY ", "clé ", "cle ")
    expect(sum(map(int, browser.texts("[aria-label=Shards] tbody td:nth-child(3)"))) == 2, "the shards have rows of other tables")
    run_all(root, "DROP DATABASE café\nDROP DATABASE Cafe")


@case
def shows_only_the_database_that_was_clicked(scene, browser):
    root = scene.connect(user="root")
    run_all(root, "\n".join(f"CREATE DATABASE {name}\nCREATE TABLE {name}.tools (id INT PRIMARY KEY, a INT, KEY (a))" for name in ("mill", "sawmill")))
    browser.open("tables?search=mill")
    browser.click("[aria-label=Databases] a[href$='=mill'], [aria-label=Databases] a[href$='=mill.']")
    for card, row in {"All tables": "mill.tools ", "Databases": "mill 1 ", "Unused indexes": "mill.tools a "}.items():
        await_rows(browser, card, row)
    browser.await_text(".figures", "Tables 1 ")
    browser.screenshot("one-database")
    browser.click("button", "All databases")
    browser.await_text("[aria-label='All tables']", "shop.orders")
    run_all(root, "DROP DATABASE mill\nDROP DATABASE sawmill")


@case
def reaches_the_end_of_each_list(scene, browser):
    root = scene.connect(user="root")
    for i in range(55):
        run_all(root, f"CREATE DATABASE tenant{i}\nCREATE TABLE tenant{i}.t (id TINYINT AUTO_INCREMENT PRIMARY KEY, a INT, KEY (a)) AUTO_INCREMENT = 100")
    browser.open("tables?search=tenant")
    for card, first_count in {"Databases": 50, "Unused indexes": 10, "Counters near their end": 10}.items():
        browser.await_text(f"[aria-label='{card}'] footer", f"The first {first_count} of 55")
        browser.click(f"[aria-label='{card}'] button", "Show more")
        await_rows(browser, card, *(f"tenant{i}{' ' if card == 'Databases' else '.'}" for i in range(55)))
    run_all(root, "\n".join(f"DROP DATABASE tenant{i}" for i in range(55)))


@case
def gives_no_good_news_about_tables_that_it_cannot_see(scene, browser):
    run_all(scene.connect(user="root"), f"CREATE USER watcher IDENTIFIED BY '{PASSWORD}'\nGRANT PROCESS ON *.* TO watcher\n" +
            "\n".join(f"GRANT SELECT ON {schema}.* TO watcher" for schema in ("performance_schema", "sys", "tessera")))
    scene.log_in("watcher")
    browser.open("tables")
    browser.await_text("[aria-label='All tables']", "No tables")
    browser.await_loaded()
    browser.screenshot("no-tables")
    expect(not browser.texts("main .empty.good"), browser.text("main .empty.good"))
    browser.await_text("[aria-label='Unused indexes']", "You see no table")


@case
def shows_a_dash_for_a_size_that_a_shard_has_not_told(_, browser):
    with Cluster("--storage", "2", "--replicas", "1", "--shards", "2", "--console-port", str(free_port())) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3), (4), (5), (6)")
        expect(wait_until(lambda: "console is at" in cluster.tool("status")), "the console does not start")
        browser.driver.get(cluster.console_url() + "/#/tables")
        browser.log_in("root", "")
        await_rows(browser, "All tables", "d.t 6 ")
        cluster.tool("kill", "store2")
        await_rows(browser, "All tables", "d.t – – – – ")
        await_rows(browser, "Databases", "d 1 – – ")
        browser.await_text(".figures", "Rows – Bytes of rows – Bytes of indexes –")
        browser.screenshot("unknown-sizes")
        expect(not browser.texts("main .empty.good"), browser.text("main .empty.good"))
        browser.click("[aria-label='All tables'] a")
        await_rows(browser, "Indexes", "PRIMARY with the rows – ")
        browser.open("health")
        browser.await_text(".figures", "On the disks that answer")
        browser.driver.get(browser.url)


@case
def shows_no_tab_the_rows_of_an_earlier_account(scene, browser):
    run(scene.connect(user="root"), f"CREATE USER visitor IDENTIFIED BY '{PASSWORD}'")
    driver, first = browser.driver, browser.driver.current_window_handle
    driver.switch_to.new_window("tab")
    second = driver.current_window_handle
    try:
        driver.get(browser.url + "/#/query")
        browser.fill("textarea", "SELECT name FROM shop.customers WHERE id = 77")
        browser.click("button", "Run")
        browser.await_text("td", "Customer 77")
        browser.click("[aria-label='Pause refreshing']")  # Like a hidden tab, it asks the server nothing.
        driver.switch_to.window(first)
        browser.click("[aria-label='Log out']")
        browser.log_in("visitor", PASSWORD)
        browser.await_text(".account", "visitor")
        driver.switch_to.window(second)
        browser.await_text(".account", "visitor")
        expect("Customer 77" not in browser.text() and browser.script("return document.querySelector('textarea').value") == "", "the old query remains")
        # A tab that has not heard of a login runs nothing as the new account.
        browser.click("[aria-label='Pause refreshing']")
        browser.fill("textarea", "CREATE DATABASE borrowed")
        browser.await_loaded()
        browser.script("""const headers = {'Content-Type': 'application/json', 'X-Tessera-Console': '1'};
                          const body = JSON.stringify({user: 'admin', password: arguments[0]});
                          return fetch('api/login', {method: 'POST', headers, body}).then(() => document.querySelector('button.solid').click())""", PASSWORD)
        browser.await_text("form", "Your session has ended")
        expect(not run(scene.connect(user="root"), "SHOW DATABASES LIKE 'borrowed'"), "the statement has run as another account")
    finally:
        driver.switch_to.window(second)
        driver.close()
        driver.switch_to.window(first)


@case
def cancels_a_schema_change(scene, browser):
    connection = scene.connect()
    run(connection, "CREATE TABLE archive (id INT PRIMARY KEY) SELECT id FROM orders LIMIT 10000")
    slow = " AND ".join(f"SHA2(REPEAT(id + {i}, 100000), 512) <> ''" for i in range(8))
    change = scene.start(connection, f"ALTER TABLE archive ADD CHECK ({slow})")
    browser.open("work")
    browser.await_text("[aria-label=Running] tr", "Alter table", "archive", "%")
    browser.screenshot("work-running")
    browser.click("[aria-label=Running] button", "Cancel")
    browser.click("dialog button", "Cancel the alter table")
    expect(change.result(120) == 1317, "the change was not interrupted")
    browser.await_text("[aria-label=Running]", "No long operation")


@case
def keeps_markup_as_text(scene, browser):
    root, victim = scene.connect(user="root"), scene.connect(1, user="root")
    name, text = f"`{MARKUP.replace('`', '``')}`", root.escape(MARKUP)
    run_all(root, f"""CREATE DATABASE {name}\nUSE {name}
        CREATE TABLE {name} ({name} VARCHAR(64) PRIMARY KEY, n INT, KEY {name} (n))\nINSERT INTO {name} VALUES ({text}, 1)
        BEGIN\nUPDATE {name} SET n = 2 WHERE {name} = {text}""")
    wait = scene.start(victim, f"DELETE FROM {name}.{name} WHERE {name} = {text}")

    def expect_text(selector, *words):
        browser.await_text(selector, MARKUP.split("'")[0], *words)
        expect(not browser.texts("main img, dialog img"), f"{selector} has become markup")

    browser.open("now")
    expect_text(".blockers .key")
    browser.click(".blockers button", "Kill")
    expect_text("dialog")
    browser.click("dialog button", "Kill connection")
    wait.result(30)
    browser.open("health")
    expect_text("[aria-label='Recent changes']", "CREATE TABLE")
    browser.open("statements")
    browser.fill(".search", MARKUP)
    browser.click("tbody a", "UPDATE `<img")
    expect_text(".plan .operator")
    browser.open("tables")
    browser.fill(".search", MARKUP)
    browser.await_text(".figures", "Tables 1 ")
    browser.click("[aria-label='All tables'] a", MARKUP)
    expect_text("[aria-label=Indexes]")
    expect_text("[aria-label=Definition]", "CREATE TABLE")
    browser.open("tables?search=<img")
    browser.await_loaded()
    browser.click("[aria-label='Unused indexes'] tr:has(a[href*=img]) button", "Hide")
    browser.click("button", "Run")
    browser.await_text("[aria-label=Result]", "0 rows affected")
    browser.fill("textarea", f"SELECT {text} AS {name}; SELECT {name}")
    browser.click("button", "Run")
    for selector in ("th", "td", "[role=alert]"):
        expect_text(selector)
    run(victim, f"DROP DATABASE {name}")


@case
def fits_every_page_into_light_dark_and_narrow_windows(_, browser):
    backgrounds = set()
    for picture, window in {"light": {}, "dark": {"scheme": "dark", "width": 1280}, "narrow": {"width": 390}}.items():
        browser.set_window(**window)
        for page in walk(browser, picture):
            expect_no_trouble(browser, page)
            expect(browser.script("return document.documentElement.scrollWidth <= innerWidth"), f"{page} is wider than the window")
            is_cut = browser.script("return [...document.querySelectorAll('.scroll')].some((box) => box.scrollWidth > box.clientWidth)")
            expect(picture == "narrow" or not is_cut, f"a table of {page} needs scrolling in a laptop's window")
        backgrounds.add(browser.script("return getComputedStyle(document.body).backgroundColor"))
    expect(len(backgrounds) == 2, backgrounds)


@case
def says_which_privileges_are_missing(scene, browser):
    scene.log_in("clerk")
    list(walk(browser, "denied"))
    browser.open("now")
    browser.await_text("[aria-label=Connections]", "only those that you may see")
    browser.await_text("[aria-label=Blockers]", "You may not see this")
    grants = browser.await_text(".banner pre", "GRANT PROCESS")
    for grant in grants.split(";")[:-1]:
        run(scene.connect(user="root"), grant)
    for page in walk(browser, "granted"):
        expect(wait_until(lambda: "may not see" not in browser.text(), 60), f"the suggested grants are too few for {page}")
    run(scene.connect(user="root"), "DROP USER clerk")
    browser.await_text("form", "Your session has ended")


@case
def keeps_its_figures_and_one_request_while_the_server_hangs(scene, browser):
    browser.open("now")
    browser.await_text("[aria-label=Connections] tr", "app@")
    browser.script("""const send = fetch; let open = 0; window.mostOpen = 0;
                      window.fetch = (...all) => { mostOpen = Math.max(mostOpen, ++open); return send(...all).finally(() => open--); };""")
    with scene.cluster.paused("console"):
        browser.await_text(".top", "unknown")
        browser.await_text("[aria-label=Connections]", "as of", "app@")
        browser.await_text(".banner", "These figures are from", "does not answer")
        browser.screenshot("stale")
    expect_no_trouble(browser, "now")
    expect(browser.script("return mostOpen") == 2, "requests have piled up")  # One is for the verdict, and one for SQL.


@case
def walks_every_page_during_failovers(scene, browser):
    for page in PAGES:
        node = "store1" if PAGES.index(page) % 2 == 0 else "store2"
        scene.cluster.tool("kill", node)
        browser.open(page)
        browser.await_text("main", f"{node} is down", "1 of 2 copies")
        browser.await_loaded()
        expect(wait_until(lambda: not browser.texts(".empty.warning"), 60), f"{page} does not recover: {browser.text()}")
        browser.screenshot(f"failover-{page.split('?')[0]}")
        scene.cluster.tool("start", node)
        browser.await_text(".top a", "healthy", seconds=120)


@case
def walks_every_page_with_storage_and_etcd_down(scene, browser):
    browser.open("tables")
    browser.await_text("[aria-label='All tables']", "shop.orders")
    scene.etcd.kill(0)
    for node in ("store1", "store2"):
        scene.cluster.tool("kill", node)
    try:
        browser.await_text(".top a", "unavailable")
        for page in walk(browser, "outage"):
            browser.await_text("main", "unavailable", "store1 and store2 are down")
            if page == "tables":
                browser.await_text("[aria-label='All tables']", "shop.orders")
            expect("No statement waits" not in browser.text(), "a page gives good news that it cannot know")
        browser.driver.delete_all_cookies()  # A colleague arrives during the outage.
        browser.driver.get(browser.url)
        browser.await_text(".verdict", "store1 and store2 are down", "tessera start")
        browser.await_text("[aria-label=Daemons] tr", "store1 down")
        browser.screenshot("outage-stranger")
        browser.click("a", "Try to log in")
        browser.await_text("form", "may be unable to check passwords")
    finally:
        scene.etcd.start(0)
        scene.cluster.tool("start")
    expect(wait_until(lambda: "may be unable" not in browser.text(), 120), "the cluster does not recover")
    browser.log_in("admin", PASSWORD)
    browser.await_text("nav")
    browser.open("health")
    browser.await_text(".verdict", "All rows have 2 copies", seconds=120)
    for page in walk(browser, "recovered"):
        expect_no_trouble(browser, page)


@case
def remembers_a_failover_a_schema_change_and_a_slow_statement_after_a_restart(scene, browser):
    scene.cluster.tool("kill", "store1")
    expect(wait_until(lambda: error_of(scene.connect(), "CREATE TABLE remembered (id INT PRIMARY KEY)") is None), "no failover")
    scene.cluster.tool("start", "store1")
    browser.await_text(".top a", "healthy", seconds=120)
    run(scene.connect(1), "SELECT SLEEP(1.5) AS slow_at_night")
    scene.cluster.tool("down")
    scene.cluster.up()
    scene.log_in("admin")
    browser.open("health")
    for kind, words in {"failover": ("store2", "primary"), "schema change": ("CREATE TABLE remembered", "by app@%"), "restart": ("sql2",)}.items():
        browser.click("[aria-label='Kinds of events'] button", kind)
        browser.await_text("[aria-label=Events] tbody tr", kind, *words)
    browser.click("[aria-label='Kinds of events'] button", "restart")
    browser.screenshot("remembered")
    browser.click("nav a", "Statements")
    browser.click(".choice button", "History")
    browser.click("th button", "Longest")
    browser.await_text("[aria-label='By digest'] tbody tr", "slow_at_night", "1.5 s")


@case
def remembers_the_seconds_before_a_rolling_restart(scene, browser):
    with scene.cluster.paused("console"):  # It cannot ask in time by chance.
        for daemon in (0, 1):
            run_all(scene.connect(daemon), f"DO 1 AS last_words\nCREATE TABLE last_table{daemon} (id INT PRIMARY KEY)")
        scene.cluster.tool("restart", "--rolling", timeout=600)
    browser.open("health?event=schema")
    browser.await_text("[aria-label=Events] tbody", "last_table0", "last_table1")
    browser.open("statements?range=1h&search=last_words")
    browser.await_text(".figures", "Calls 2 ")


@case
def finds_a_long_change_in_a_range_within_its_run(scene, browser):
    cause = OLD_HOUR + 3000
    generated_history.add_long_change(f"{scene.cluster.data}/console/history.sqlite", cause)
    browser.open(f"health?from={cause + 1200}&to={cause + 1500}")
    browser.await_text("[aria-label=Events] tbody tr", "ALTER TABLE ledger", "took 2h 00m")
    browser.await_text("[aria-label='Kinds of events']", "schema change 1")
    browser.open(f"statements?kind=ddl&from={cause + 1200}&to={cause + 1500}")
    browser.await_text("[aria-label='By digest'] tbody tr", "ALTER TABLE ledger")


@case
def draws_no_burst_before_its_cause(scene, browser):
    hour, cause = OLD_HOUR, OLD_HOUR + 3000
    digest = generated_history.add_long_change(f"{scene.cluster.data}/console/history.sqlite", cause)
    browser.script("""const update = Dygraph.prototype.drawGraph_;
                      Dygraph.prototype.drawGraph_ = function () { this.maindiv_.graph = this; return update.call(this); }""")
    browser.open(f"statement?digest={digest}&schema=books&from={hour - 7200}&to={hour + 14400}")
    browser.element(".plot canvas")
    points = browser.script("""const {graph} = document.querySelector('.plot');
                               return Array.from({length: graph.numRows()}, (_, row) => [graph.getValue(row, 0) / 1000, graph.getValue(row, 1)])""")
    browser.screenshot("burst")
    expect([moment for moment, mean_us in points if mean_us > 1000] == [hour + 3600], f"the cause was at {cause}: {points}")


def expect_quick(browser, timing, page, *words):
    browser.open("query")
    browser.driver.refresh()
    browser.await_text("textarea")
    with timing.within(f"{page} loads", QUICK_SECONDS):
        browser.open(page)
        browser.await_text("main", *words)
        browser.await_loaded()
    node_count = browser.script("return document.querySelectorAll('*').length")
    browser.screenshot(f"large-{page.split('?')[0]}")
    expect(node_count < 5000, f"{page} has {node_count} elements")


@case
def explains_an_old_incident_among_14_days_and_12_hosts(scene, browser):
    scene.cluster.tool("down")
    incident = generated_history.fill(f"{scene.cluster.data}/console/history.sqlite")
    scene.cluster.up()
    scene.log_in("admin")
    with Timing() as timing:
        expect_quick(browser, timing, "health?range=14d", "db12", "backup 13")
        expect_quick(browser, timing, "statements?range=14d", "The first 50 of")
    browser.open("health?range=3d")
    browser.await_loaded()
    browser.screenshot("three-days")
    browser.drag(".plot", 0.5, 0.75)
    browser.await_text("form", "Show")
    browser.await_text("[aria-label=Events] tr", "failover", "store8")
    browser.await_loaded()
    browser.screenshot("zoomed")
    browser.click("[aria-label='Hosts of the charts'] button", "db7")
    expect(wait_until(lambda: len(browser.texts(".legend > span")) == 12), "other hosts remain")
    browser.open(f"health?from={incident}&to={incident + 7200}")
    browser.click("nav a", "Statements")
    browser.await_text("[aria-label='Slower than before'] tbody tr", "FROM invoices", "plan changed", "300 µs", "85 ms")
    expect(len(browser.texts("[aria-label='Slower than before'] tbody tr")) == 1, "other statements count as slower")
    browser.screenshot("slower")
    browser.click("select[aria-label=database] option", "web")
    expect(wait_until(lambda: "invoices" not in browser.text("main")), "the filter lets another database through")
    browser.click("select[aria-label=database] option", "billing")
    browser.click("[aria-label='Slower than before'] a", "FROM invoices")
    browser.await_text("[aria-label=Plans] tbody", "full scan of invoices, sort", "invoices using by_customer", "service0@%")
    browser.await_loaded()
    browser.screenshot("plans")


@case
def stays_quick_with_many_statements_tables_and_connections(scene, browser):
    root = scene.connect(user="root")
    for first in range(0, 100000, 1000):
        scene.cluster.mysql("".join(f"DO 1 AS a{i};" for i in range(first, first + 1000)), "shop")
    with Timing() as timing:
        expect_quick(browser, timing, "statements?period=all", "The first 50 of")
        scene.cluster.mysql("CREATE DATABASE many;" + "".join(f"CREATE TABLE many.t{i} (a INT PRIMARY KEY, b INT, KEY (b));" for i in range(2000)))
        expect_quick(browser, timing, "tables", "The first 50 of 2,0")
        run(root, "SET GLOBAL max_connections = 2000")
        run_all(root, "BEGIN\nUPDATE products SET stock = 1 WHERE id = 30050")
        for i in range(900):  # The statement is only sent, so that it needs no thread to wait for its answer.
            scene.connect(i % 2)._execute_command(pymysql.constants.COMMAND.COM_QUERY, "UPDATE products SET stock = 2 WHERE id = 30050")
        expect_quick(browser, timing, "now", "blocks 900 connections", "and 895 more", "The first 50 of 90")
        expect(not (errors := browser.errors()), f"the browser has logged {errors}")  # A skip would bypass the check in play().


def main():
    use_real_timeouts()
    if not IS_INSTALLED or shutil.which("etcd") is None:
        print("skipped: install chromium, chromium-driver, python3-selenium and etcd-server")
        return
    cases = Cases()
    host = ("--address", "127.0.0.1", "--cluster-port", str(free_port()), "--name", "db1", "--console-port", str(free_port()))
    with Etcd() as etcd, Cluster("--shards", "4", "--sql", "2", "--memory", "1G", *host, *etcd.options()) as cluster:
        with connect(cluster.port) as root:
            run_all(root, SHOP)
        with Browser(cluster.console_url()) as browser:
            scene = Scene(cluster, etcd, browser)
            for port in scene.ports:
                scene.threads.submit(scene.shop, port)
            try:
                for name in [name for name in sys.argv[1:] if not name.isdigit()] or CASES:
                    cases.run(name, scene.play, CASES[name])
            finally:
                scene.is_over.set()
    cases.end()


if __name__ == "__main__":
    main()
