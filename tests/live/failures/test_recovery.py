#!/usr/bin/python3
"""recovery.py: no outage survives a restart: crashing events, large definitions, damaged system tables and safe mode."""
import contextlib
import glob
import os
import re
import signal
import socket
import sqlite3
import sys
import threading

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import Cases, Cluster, expect, output_of, wait_until  # noqa: E402

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
RUNS = "SELECT id FROM information_schema.processlist WHERE info LIKE 'IF %'"


def ask(c, *statements):
    """Returns the rows of the last statement."""
    connection = pymysql.connect(host="127.0.0.1", port=c.port, user="root", autocommit=True, read_timeout=60,
                                 max_allowed_packet=1 << 26)
    with connection, connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchall()


def error_of(c, statement):
    try:
        ask(c, statement)
    except pymysql.MySQLError as error:
        return error.args[0]
    return 0


def await_rows(c, statement, wanted):
    def holds():
        with contextlib.suppress(pymysql.OperationalError):  # the daemon may be restarting
            return ask(c, statement) == wanted
    expect(wait_until(holds), f"{statement} does not return {wanted}")


def log_of(c):
    return "".join(open(path, errors="replace").read() for path in glob.glob(f"{c.data}/sql*/log"))


def status_of(event):
    return f"SELECT status FROM information_schema.events WHERE event_name = '{event}'"


def await_run(c):
    await_rows(c, f"SELECT EXISTS ({RUNS})", ((1,),))


def kill_during_run(c):
    await_run(c)
    c.tool("kill", "sql1")
    c.tool("start")


def crashing_event(c):
    """`slow` is under way at every death. `quick` has the same schedule."""
    ask(c, "CREATE USER tenant", "GRANT ALL ON d.* TO tenant",
        "CREATE DEFINER = tenant EVENT d.slow ON SCHEDULE EVERY 1 SECOND "
        "DO IF (SELECT COUNT(*) FROM d.rest) = 0 THEN DO SLEEP(1000); END IF",
        "CREATE EVENT d.quick ON SCHEDULE EVERY 1 SECOND DO DO 1")
    await_run(c)
    first = ask(c, "SELECT MAX(daemon) FROM mysql.event_attempt")[0][0]
    kill_during_run(c)
    ask(c, "INSERT INTO d.rest VALUES (1)")
    await_rows(c, f"SELECT COUNT(*) FROM mysql.event_attempt WHERE daemon = {first}", ((0,),))  # a good run clears it
    ask(c, "DELETE FROM d.rest")
    for _ in range(3):
        kill_during_run(c)
    await_rows(c, status_of("slow"), (("DISABLED",),))
    enable = "ALTER DEFINER = `tenant`@`%` EVENT `d`.`slow` ENABLE"
    expect(wait_until(lambda: enable in log_of(c)), log_of(c)[-1000:])
    expect(ask(c, status_of("quick")) == (("ENABLED",),), "the harmless event was disabled")
    ask(c, "DROP EVENT d.quick", enable)
    expect(ask(c, "SELECT definer FROM information_schema.events") == (("tenant@%",),), "the advice changes the definer")
    await_run(c)


def storage_deaths(c):
    """The SQL daemon survives, but each run fails after a storage daemon has died."""
    again = "EVENT mysql.fails ON SCHEDULE AT CURRENT_TIMESTAMP + INTERVAL 1 SECOND ON COMPLETION PRESERVE ENABLE"
    ask(c, f"CREATE {again} DO IF 1 THEN DO SLEEP(1000); END IF")
    for count in (1, 2, 3):
        await_run(c)
        c.tool("kill", "store1")
        c.tool("start")
        ask(c, "SELECT * FROM mysql.event_run")  # the SQL daemon has the new configuration
        ask(c, f"KILL {ask(c, RUNS)[0][0]}")
        await_rows(c, "SELECT SUM(died) FROM mysql.event_attempt", ((count,),))
        ask(c, f"ALTER {again}")
    expect(wait_until(lambda: "event `mysql`.`fails` is disabled" in log_of(c)), log_of(c)[-1000:])


def safe_mode(c):
    """The event of the case before is running. The clean stop must not count against it."""
    ask(c, "SET PERSIST sql_select_limit = 0")
    said = c.tool("up", "--background", "--safe-mode")
    expect("in safe mode: sql1" in said and "in safe mode: sql1" in c.tool("status"), said)
    settings = "SELECT @@sql_select_limit > 0, @@event_scheduler, @@persisted_globals_load LIMIT 1"
    expect(ask(c, settings) == ((1, "DISABLED", 0),), str(ask(c, settings)))
    expect(ask(c, "SELECT * FROM mysql.event_attempt") == (), "a clean stop has left an attempt")
    os.kill(c.pid("sql1"), signal.SIGKILL)
    await_rows(c, settings, ((1, "DISABLED", 0),))  # the automatic restart keeps the mode
    expect(error_of(c, "SET GLOBAL event_scheduler = ON") == 1290, "events can be turned on")
    ask(c, "DROP EVENT d.slow", "SET PERSIST event_scheduler = OFF")
    c.tool("stop", "sql1")
    expect("safe mode" not in c.tool("start"), "safe mode has stuck")
    expect(ask(c, settings) == ((0, "OFF", 1),), str(ask(c, settings)))
    expect("in safe mode: sql1" in c.tool("start", "sql1", "--safe-mode"), "start ignores --safe-mode")
    ask(c, "RESET PERSIST")
    c.tool("down")
    c.up()
    expect(ask(c, settings) == ((1, "ON", 1),), str(ask(c, settings)))


def extreme_values(side):
    """The lowest (side 0) or highest (side 1) value of each variable that has an effect."""
    pattern = r'^V\((\w+), (?:GLOBAL|BOTH), (BOOL|INT|ENUM), "[^"]*", (\w+), (\w+), (?:NULL|"([^"]*)"), TAKES\)'
    text = open(os.path.join(ROOT, "sql", "session", "variable.def")).read()
    for name, kind, least, greatest, words in re.findall(pattern, text, re.M):
        yield name, f"'{words.split(',')[-side]}'" if kind == "ENUM" else (least, greatest)[side].rstrip("u")


def hostile_variables(c):
    """A daemon starts with any persisted values, and safe mode always leads back."""
    for side in (0, 1):
        count = sum(error_of(c, f"SET PERSIST_ONLY {name} = {value}") == 0 for name, value in extreme_values(side))
        expect(count > 40, f"only {count} variables were persisted")
        c.tool("down")
        c.up()
        c.tool("up", "--background", "--safe-mode")
        expect(ask(c, "RESET PERSIST", "SELECT COUNT(*) FROM performance_schema.persisted_variables") == ((0,),), "some are left")
    c.tool("down")
    c.up()


def swap_names(c, one, other):
    """Exchanges two table names of equal length in the dictionary of a stopped cluster."""
    with contextlib.closing(sqlite3.connect(glob.glob(f"{c.data}/*/meta.sqlite")[0])) as store, store:
        for key, value in store.execute("SELECT key, value FROM pair").fetchall():
            if key.startswith(b"table/"):
                value = re.sub(one + b"|" + other, lambda found: other if found[0] == one else one, value)
                store.execute("UPDATE pair SET value = ? WHERE key = ?", (value, key))


def damaged_table(c):
    """An earlier release let root give mysql.event_run other columns."""
    ask(c, "DELETE FROM d.rest",
        "CREATE TABLE mysql.event_ruX (event JSON, due TINYINT PRIMARY KEY, started POINT, daemon BIT, token TINYINT)",
        "CREATE EVENT d.once ON SCHEDULE AT CURRENT_TIMESTAMP ON COMPLETION PRESERVE DO INSERT INTO d.rest VALUES (1)",
        "CREATE EVENT d.often ON SCHEDULE EVERY 1 SECOND DO DO 1")
    await_rows(c, "SELECT * FROM d.rest", ((1,),))
    c.tool("down")
    swap_names(c, b"event_run", b"event_ruX")
    c.up()
    await_rows(c, "SELECT last_executed IS NOT NULL FROM information_schema.events WHERE event_name = 'often'", ((1,),))
    expect(re.search(r"renamed to mysql\.event_run_damaged_\d+", log_of(c)), log_of(c)[-1000:])
    expect(ask(c, status_of("once")) == (("DISABLED",),) and ask(c, "SELECT * FROM d.rest") == ((1,),), "it ran twice")


def dump_and_restore(c):
    dump = output_of(["mysqldump", "--no-defaults", "-h127.0.0.1", f"-P{c.port}", "-uroot", "--all-databases", "--events"])
    ask(c, "DROP DATABASE d")
    c.mysql(dump)
    expect(ask(c, status_of("often")) == (("ENABLED",),), "the event is not back")


def large_definitions(c):
    large = "x" * 9_000_000
    ask(c, "CREATE DATABASE d", "CREATE TABLE d.parent (id INT PRIMARY KEY)",
        *(f"CREATE TABLE d.child{i} (id INT PRIMARY KEY, t TEXT, CHECK (t <> '{large}'), "
          "FOREIGN KEY (id) REFERENCES d.parent (id))" for i in range(8)))
    controller = c.pid("meta1")
    for statement in ("RENAME TABLE d.parent TO d.other", "ALTER TABLE d.parent RENAME TO d.other",
                      "ALTER TABLE d.parent RENAME COLUMN id TO other",
                      "RENAME TABLE " + ", ".join(f"d.child{i} TO d.other{i}" for i in range(8)),
                      f"CREATE TABLE d.parts (id INT PRIMARY KEY, t TEXT, CHECK (t <> '{large}')) "
                      "PARTITION BY HASH (id) PARTITIONS 100"):
        expect(error_of(c, statement) == 1118, statement[:80])
    ask(c, "RENAME TABLE d.child0 TO d.other0")
    c.tool("kill", "sql1")
    c.tool("start")
    expect(len(ask(c, "SHOW TABLES FROM d")) == 9, "tables are missing after the restart")
    ask(c, "DROP DATABASE d")
    expect(c.pid("meta1") == controller, "the controller has ended")


def log_in(c, password):
    return pymysql.connect(unix_socket=f"{c.data}/sql1/mysql.sock", user="root", password=password, autocommit=True)


def reset_root(c, *options):
    """Checks that the printed password is needed and gives full rights, and then removes it."""
    said = c.tool("reset-root", *options)
    password = re.search(r"password of root@localhost is (\w+)", said)[1]
    expect(error_of(c, "DO 1") == 1045, "root needs no password")
    expect(password not in log_of(c), "the log has the password")
    with log_in(c, password) as connection, connection.cursor() as cursor:
        for statement in ("CREATE USER probe", "GRANT ALL ON *.* TO probe", "DROP USER probe",
                          "ALTER USER root@localhost IDENTIFIED BY ''"):
            cursor.execute(statement)
    return said


def lost_root(c):
    ask(c, "CREATE USER other", "CREATE DATABASE kept", "CREATE TABLE kept.t (n INT)", "CREATE VIEW kept.v AS SELECT n FROM kept.t",
        "ALTER USER root@localhost IDENTIFIED BY 'lost' REQUIRE SSL PASSWORD EXPIRE ACCOUNT LOCK")
    reset_root(c)
    ask(c, "REVOKE ALL ON *.* FROM root@localhost")
    c.tool("down")
    expect("in safe mode" in reset_root(c, "--safe-mode"), "the option is ignored")
    ask(c, "DROP USER root@localhost")
    expect("in safe mode" in reset_root(c), "the reset has ended safe mode")
    c.tool("down")
    c.up()
    ask(c, "DROP USER other", "SELECT * FROM kept.v")  # the restart has not repeated the reset, and root's view works


def other_release(c):
    """A daemon of an earlier release closes the connection at the first message."""
    path = f"{c.data}/sql1/peer.sock"
    os.rename(path, f"{path}.aside")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        threading.Thread(target=lambda: listener.accept()[0].recv(4096), daemon=True).start()
        said = c.tool("status")
    os.rename(f"{path}.aside", path)
    expect("sql1 seems to run another release" in said, said)


def changed_secret(c):
    path = f"{c.data}/secret"
    with open(path, "a", encoding="utf8") as secret:
        secret.write("0")
    expect("meta1 runs with another secret" in c.tool("status"), c.tool("status"))
    os.kill(c.pid("sql1"), signal.SIGKILL)
    expect(wait_until(lambda: "because it has another secret" in log_of(c)), log_of(c)[-1000:])
    expect("sql1 cannot join meta1" in c.tool("status"), c.tool("status"))
    os.remove(path)
    expect("secret whose file is missing" in c.tool("status"), c.tool("status"))
    said = c.tool("up", "--background", check=False)
    expect("Restore the file" in said and not os.path.exists(path), said)
    c.tool("down")
    expect("gets a new secret" in c.tool("up", "--background"), "the new secret is not mentioned")
    ask(c, "DO 1")


def main():
    cases = Cases()
    with Cluster("--embedded") as c:
        c.mysql("CREATE DATABASE d; CREATE TABLE d.rest (n INT)")
        cases.run("an event is disabled after three deaths in a row", crashing_event, c)
        cases.run("safe mode", safe_mode, c)
        cases.run("extreme values of persisted variables", hostile_variables, c)
        cases.run("a damaged system table is replaced", damaged_table, c)
        cases.run("a dump of all databases can be restored", dump_and_restore, c)
    with Cluster("--storage", "1", "--replicas", "1") as c:
        cases.run("deaths of a storage daemon count against an event", storage_deaths, c)
        cases.run("oversized changes of the dictionary get an error", large_definitions, c)
        cases.run("reset-root brings back a root that is locked, powerless or dropped", lost_root, c)
        cases.run("a daemon of another release is named", other_release, c)
        cases.run("a replaced or missing secret is named as the cause", changed_secret, c)
    cases.end()


if __name__ == "__main__":
    main()
