"""Tests that no outage survives a restart: events that crash the server, oversized definitions,
a lost root account, and safe mode."""
import contextlib
import glob
import os
import re
import socket
import threading

import pymysql
import pytest

from live import CLIENT_OPTIONS, EMBEDDED, ROOT, Cluster, output_of, wait_until

RUNS = "SELECT id FROM information_schema.processlist WHERE info LIKE 'IF %'"


@pytest.fixture
def embedded():
    with Cluster(*EMBEDDED) as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.rest (n INT)")
        yield cluster


@pytest.fixture
def cluster():
    with Cluster("--storage", "1", "--replicas", "1") as cluster:
        yield cluster


def run_sql(cluster, *statements):
    """Returns the rows of the last statement."""
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, read_timeout=60,
                                 max_allowed_packet=1 << 26)
    with connection, connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchall()


def error_of(cluster, statement):
    try:
        run_sql(cluster, statement)
    except pymysql.MySQLError as error:
        return error.args[0]
    return 0


def await_rows(cluster, statement, wanted):
    def holds():
        with contextlib.suppress(pymysql.OperationalError):  # The daemon may be restarting.
            return run_sql(cluster, statement) == wanted
    assert wait_until(holds), f"{statement} does not return {wanted}"


def log_of(cluster):
    return "".join(open(path, errors="replace").read() for path in glob.glob(f"{cluster.data}/sql*/tessera.log"))


def status_of(event):
    return f"SELECT status FROM information_schema.events WHERE event_name = '{event}'"


def await_run(cluster):
    await_rows(cluster, f"SELECT EXISTS ({RUNS})", ((1,),))


def create_slow_event(cluster):
    """The event sleeps in each run, unless the table d.rest has a row."""
    run_sql(cluster, "CREATE USER tenant", "GRANT ALL ON d.* TO tenant",
        "CREATE DEFINER = tenant EVENT d.slow ON SCHEDULE EVERY 1 SECOND "
        "DO IF (SELECT COUNT(*) FROM d.rest) = 0 THEN DO SLEEP(1000); END IF")


def kill_during_run(cluster):
    await_run(cluster)
    cluster.tool("kill", "sql1")
    cluster.tool("start")


def test_an_event_is_disabled_after_three_crashes(embedded):
    """The event `slow` is running at every crash. The event `quick` has the same schedule, and must
    stay enabled."""
    create_slow_event(embedded)
    run_sql(embedded, "CREATE EVENT d.quick ON SCHEDULE EVERY 1 SECOND DO DO 1")
    await_run(embedded)
    first = run_sql(embedded, "SELECT MAX(daemon) FROM mysql.event_attempt")[0][0]
    kill_during_run(embedded)
    run_sql(embedded, "INSERT INTO d.rest VALUES (1)")
    await_rows(embedded, f"SELECT COUNT(*) FROM mysql.event_attempt WHERE daemon = {first}", ((0,),))  # A successful run clears the count.
    run_sql(embedded, "DELETE FROM d.rest")
    for _ in range(3):
        kill_during_run(embedded)
    await_rows(embedded, status_of("slow"), (("DISABLED",),))
    enable = "ALTER DEFINER = `tenant`@`%` EVENT `d`.`slow` ENABLE"
    assert wait_until(lambda: enable in log_of(embedded)), log_of(embedded)[-1000:]
    assert run_sql(embedded, status_of("quick")) == (("ENABLED",),), "the harmless event was disabled"
    run_sql(embedded, "DROP EVENT d.quick", enable)
    assert run_sql(embedded, "SELECT definer FROM information_schema.events") == (("tenant@%",),), \
        "the advice changes the definer"
    await_run(embedded)


def test_crashes_of_a_storage_daemon_count_against_an_event(cluster):
    """The SQL daemon survives, but each run fails after a storage daemon has died."""
    again = "EVENT mysql.fails ON SCHEDULE AT CURRENT_TIMESTAMP + INTERVAL 1 SECOND ON COMPLETION PRESERVE ENABLE"
    run_sql(cluster, f"CREATE {again} DO IF 1 THEN DO SLEEP(1000); END IF")
    for count in (1, 2, 3):
        await_run(cluster)
        cluster.tool("kill", "store1")
        cluster.tool("start")
        run_sql(cluster, "SELECT * FROM mysql.event_run")  # Waits until the SQL daemon has the new configuration.
        run_sql(cluster, f"KILL {run_sql(cluster, RUNS)[0][0]}")
        await_rows(cluster, "SELECT SUM(died) FROM mysql.event_attempt", ((count,),))
        run_sql(cluster, f"ALTER {again}")
    assert wait_until(lambda: "event `mysql`.`fails` is disabled" in log_of(cluster)), log_of(cluster)[-1000:]


def test_safe_mode_starts_without_events_and_persisted_variables(embedded):
    """An event is running when safe mode is requested. The clean stop must not count as a crash of
    that event."""
    create_slow_event(embedded)
    await_run(embedded)
    run_sql(embedded, "SET PERSIST sql_select_limit = 0")
    said = embedded.tool("up", "--background", "--safe-mode")
    assert "in safe mode: sql1" in said and "in safe mode: sql1" in embedded.tool("status"), said
    settings = "SELECT @@sql_select_limit > 0, @@event_scheduler, @@persisted_globals_load LIMIT 1"
    assert run_sql(embedded, settings) == ((1, "DISABLED", 0),), str(run_sql(embedded, settings))
    assert run_sql(embedded, "SELECT * FROM mysql.event_attempt") == (), "a clean stop has left an attempt"
    embedded.crash("sql1")
    await_rows(embedded, settings, ((1, "DISABLED", 0),))  # The automatic restart keeps safe mode.
    assert error_of(embedded, "SET GLOBAL event_scheduler = ON") == 1290, "events can be turned on"
    run_sql(embedded, "DROP EVENT d.slow", "SET PERSIST event_scheduler = OFF")
    embedded.tool("stop", "sql1")
    assert "safe mode" not in embedded.tool("start"), "safe mode has stuck"
    assert run_sql(embedded, settings) == ((0, "OFF", 1),), str(run_sql(embedded, settings))
    assert "in safe mode: sql1" in embedded.tool("start", "sql1", "--safe-mode"), "start ignores --safe-mode"
    run_sql(embedded, "RESET PERSIST")
    embedded.tool("down")
    embedded.up()
    assert run_sql(embedded, settings) == ((1, "ON", 1),), str(run_sql(embedded, settings))


def extreme_values(side):
    """Yields the lowest (side 0) or highest (side 1) value of each global variable that has an
    effect."""
    pattern = r'^V\((\w+), (?:GLOBAL|BOTH), (BOOL|INT|ENUM), "[^"]*", (\w+), (\w+), (?:NULL|"([^"]*)"), TAKES\)'
    text = open(os.path.join(ROOT, "sql", "session", "variable.def")).read()
    for name, kind, least, greatest, words in re.findall(pattern, text, re.M):
        yield name, f"'{words.split(',')[-side]}'" if kind == "ENUM" else (least, greatest)[side].rstrip("u")


def test_extreme_persisted_values_do_not_prevent_a_start(embedded):
    """A daemon starts with any persisted values, and safe mode always leads back."""
    for side in (0, 1):
        count = sum(error_of(embedded, f"SET PERSIST_ONLY {name} = {value}") == 0 for name, value in extreme_values(side))
        assert count > 40, f"only {count} variables were persisted"
        embedded.tool("down")
        embedded.up()
        embedded.tool("up", "--background", "--safe-mode")
        assert run_sql(embedded, "RESET PERSIST", "SELECT COUNT(*) FROM performance_schema.persisted_variables") == ((0,),), \
            "some are left"
    embedded.tool("down")
    embedded.up()


def test_a_dump_of_all_databases_can_be_restored(embedded):
    """The first event creates the system tables, which the dump must leave out."""
    run_sql(embedded, "CREATE EVENT d.often ON SCHEDULE EVERY 1 SECOND DO DO 1")
    dump = output_of(["mysqldump", *CLIENT_OPTIONS, "-h127.0.0.1", f"-P{embedded.port}", "-uroot", "--all-databases", "--events"])
    assert "`user`" not in dump, "the dump would replace the accounts of a MySQL server"
    run_sql(embedded, "DROP DATABASE d")
    embedded.mysql(dump)
    assert run_sql(embedded, status_of("often")) == (("ENABLED",),), "the event is not back"


def test_an_oversized_dictionary_change_gets_an_error(cluster):
    large = "x" * 9_000_000
    run_sql(cluster, "CREATE DATABASE d", "CREATE TABLE d.parent (id INT PRIMARY KEY)",
        *(f"CREATE TABLE d.child{i} (id INT PRIMARY KEY, t TEXT, CHECK (t <> '{large}'), "
          "FOREIGN KEY (id) REFERENCES d.parent (id))" for i in range(8)))
    controller = cluster.pid("meta1")
    for statement in ("RENAME TABLE d.parent TO d.other", "ALTER TABLE d.parent RENAME TO d.other",
                      "ALTER TABLE d.parent RENAME COLUMN id TO other",
                      "RENAME TABLE " + ", ".join(f"d.child{i} TO d.other{i}" for i in range(8)),
                      f"CREATE TABLE d.parts (id INT PRIMARY KEY, t TEXT, CHECK (t <> '{large}')) "
                      "PARTITION BY HASH (id) PARTITIONS 100"):
        assert error_of(cluster, statement) == 1118, statement[:80]
    run_sql(cluster, "RENAME TABLE d.child0 TO d.other0")
    cluster.tool("kill", "sql1")
    cluster.tool("start")
    assert len(run_sql(cluster, "SHOW TABLES FROM d")) == 9, "tables are missing after the restart"
    run_sql(cluster, "DROP DATABASE d")
    assert cluster.pid("meta1") == controller, "the controller has ended"


def log_in(cluster, password):
    return pymysql.connect(unix_socket=f"{cluster.data}/sql1/mysql.sock", user="root", password=password, autocommit=True)


def reset_root(cluster, *options):
    """Checks that the printed password is needed and gives full rights, and then removes it."""
    said = cluster.tool("reset-root", *options)
    password = re.search(r"password of root@localhost is (\w+)", said)[1]
    assert error_of(cluster, "DO 1") == 1045, "root needs no password"
    assert password not in log_of(cluster), "the log has the password"
    with log_in(cluster, password) as connection, connection.cursor() as cursor:
        for statement in ("CREATE USER probe", "GRANT ALL ON *.* TO probe", "DROP USER probe",
                          "ALTER USER root@localhost IDENTIFIED BY ''"):
            cursor.execute(statement)
    return said


def test_reset_root_restores_a_locked_powerless_or_dropped_root(cluster):
    run_sql(cluster, "CREATE USER other", "CREATE DATABASE kept", "CREATE TABLE kept.t (n INT)", "CREATE VIEW kept.v AS SELECT n FROM kept.t",
        "ALTER USER root@localhost IDENTIFIED BY 'lost' REQUIRE SSL PASSWORD EXPIRE ACCOUNT LOCK")
    reset_root(cluster)
    run_sql(cluster, "REVOKE ALL ON *.* FROM root@localhost")
    cluster.tool("down")
    assert "in safe mode" in reset_root(cluster, "--safe-mode"), "the option is ignored"
    run_sql(cluster, "DROP USER root@localhost")
    assert "in safe mode" in reset_root(cluster), "the reset has ended safe mode"
    cluster.tool("down")
    cluster.up()
    run_sql(cluster, "DROP USER other", "SELECT * FROM kept.v")  # The restart must not repeat the reset, and root's view must work.


def test_status_names_a_daemon_of_another_release(cluster):
    """A daemon of an earlier release closes the connection at the first message."""
    path = f"{cluster.data}/sql1/peer.sock"
    os.rename(path, f"{path}.aside")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        threading.Thread(target=lambda: listener.accept()[0].recv(4096), daemon=True).start()
        said = cluster.tool("status")
    os.rename(f"{path}.aside", path)
    assert "sql1 seems to run another release" in said, said


def test_status_names_a_replaced_or_missing_secret(cluster):
    path = f"{cluster.data}/secret"
    with open(path, "a", encoding="utf8") as secret:
        secret.write("0")
    assert "meta1 runs with another secret" in cluster.tool("status"), cluster.tool("status")
    cluster.crash("sql1")
    assert wait_until(lambda: "because it has another secret" in log_of(cluster)), log_of(cluster)[-1000:]
    assert "sql1 cannot join meta1" in cluster.tool("status"), cluster.tool("status")
    os.remove(path)
    assert "secret whose file is missing" in cluster.tool("status"), cluster.tool("status")
    said = cluster.tool("up", "--background", check=False)
    assert "Restore the file" in said and not os.path.exists(path), said
    cluster.tool("down")
    assert "gets a new secret" in cluster.tool("up", "--background"), "the new secret is not mentioned"
    run_sql(cluster, "DO 1")
