"""Tests `tessera undo`, and what `tessera status`, the metrics and the console say about the history."""
import contextlib
import json
import os
import pty
import re
import signal
import subprocess

import pymysql
import pytest

from console import Console
from live import TOOL, Cluster, wait_until
from prometheus import scrape, target_of
from queries import run

ROWS = 200


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as running:
        yield running


def connect(cluster, **options):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True, **options)


@pytest.fixture
def sql(cluster):
    with connect(cluster) as connection:
        for statement in ("DROP DATABASE IF EXISTS d", "CREATE DATABASE d", "USE d", "CREATE TABLE t (id INT PRIMARY KEY, n INT)",
                          "INSERT INTO t VALUES " + ",".join(f"({i}, 0)" for i in range(ROWS))):
            run(connection, statement)
        yield lambda statement: run(connection, statement)


def history_of(cluster):
    return json.loads(cluster.tool("status", "--json"))["history"]


def mistake(sql, statement):
    """Runs the statement, and returns the ID of its change."""
    sql(statement)
    return str(sql("SELECT MAX(id) FROM tessera.recent_changes")[0][0])


@contextlib.contextmanager
def started(cluster, *arguments, stdin=subprocess.DEVNULL):
    with subprocess.Popen([TOOL, "undo", *arguments, "--data", cluster.data], text=True, stdin=stdin,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            yield process
        finally:
            process.kill()


def undo(cluster, *arguments, status=0, stdin=subprocess.DEVNULL):
    with started(cluster, *arguments, stdin=stdin) as process:
        output = process.communicate(timeout=60)[0]
        assert process.returncode == status, output
    return output


def answered(cluster, change, answer, status):
    keyboard, terminal = pty.openpty()
    with open(keyboard, "w") as keys, open(terminal) as stdin:
        print(answer, file=keys, flush=True)
        return undo(cluster, change, status=status, stdin=stdin)


def test_an_undo_changes_nothing_until_it_is_confirmed(cluster, sql):
    change = mistake(sql, "DELETE FROM t WHERE id >= 50")
    assert re.search(rf"^{change} +[-\d]+ [:\d]+  DELETE FROM `t` WHERE `id` >= \?\n +by root@localhost, 150 rows in d\.t$", undo(cluster), re.M)
    assert "would change 150 rows" in undo(cluster, change, "--dry-run", "--yes")
    assert "again with --yes" in undo(cluster, change, status=1)
    assert "Nothing was changed" in answered(cluster, change, "", status=1)
    assert sql("SELECT COUNT(*) FROM t") == ((50,),)
    assert "is undone: 150 rows" in answered(cluster, change, "yes", status=0)
    assert sql("SELECT COUNT(*) FROM t") == ((ROWS,),)


def test_changes_are_listed_again_once_the_history_is_back_on(sql):
    sql("SET GLOBAL tessera_history_seconds = 0")
    sql("UPDATE t SET n = 1")
    sql("SET GLOBAL tessera_history_seconds = DEFAULT")

    def is_listed():
        sql("UPDATE t SET n = n - 1")
        return any("`n` - ?" in str(row) for row in sql("SELECT * FROM tessera.recent_changes"))
    assert wait_until(is_listed)


def test_a_conflict_is_named_and_can_be_skipped(cluster, sql):
    change = mistake(sql, "UPDATE t SET n = 1")
    sql("UPDATE t SET n = 5 WHERE id = 177")
    output = undo(cluster, change, "--yes", status=1)
    assert "177" in output and "--skip-conflicts" in output
    assert sql("SELECT SUM(n) FROM t") == ((ROWS + 4,),)
    output = undo(cluster, change, "--yes", "--skip-conflicts")
    assert "Warning" in output and f"is undone: {ROWS - 1} rows" in output
    assert sql("SELECT id, n FROM t WHERE n <> 0") == ((177, 5),)


def test_a_long_undo_shows_its_progress_and_an_interrupted_one_changes_nothing(cluster, sql):
    change = mistake(sql, "UPDATE t SET n = 1")
    sql("BEGIN")
    sql("SELECT * FROM t WHERE id = 100 FOR UPDATE")
    with started(cluster, change, "--yes") as process:
        assert any(re.match(rf"  \d+ s: .*, \d+ of {ROWS} rows", line) for line in process.stdout)
        process.send_signal(signal.SIGINT)
        process.wait(30)
    sql("ROLLBACK")
    assert wait_until(lambda: not sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'FLASHBACK%'"))
    assert sql("SELECT SUM(n) FROM t FOR UPDATE") == ((ROWS,),)


def test_a_drop_is_undone_unless_the_name_was_dropped_again(cluster, sql):
    first = mistake(sql, "DROP TABLE t")
    assert "FLASHBACK TABLE `d`.`t`" in undo(cluster, first, "--dry-run") and sql("SHOW TABLES") == ()
    undo(cluster, first, "--yes")
    second = mistake(sql, "TRUNCATE TABLE t")
    sql("INSERT INTO t VALUES (1, 1)")
    assert "AS OF TIMESTAMP" in undo(cluster, first, "--yes", status=1)
    assert "--as NAME" in undo(cluster, second, "--yes", status=1)
    undo(cluster, second, "--yes", "--as", "old`t")
    assert sql("SELECT COUNT(*) FROM `old``t`") == ((ROWS,),)


def test_the_tables_of_one_drop_come_back_with_the_parent_first(cluster, sql):
    sql("CREATE TABLE `c; d` (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id)) SELECT id FROM t")
    change = mistake(sql, "DROP TABLE `c; d`, t")
    assert "needs a change of one table" in undo(cluster, change, "--yes", "--as", "u", status=1)
    undo(cluster, change, "--yes")
    undo(cluster, mistake(sql, "DROP DATABASE d"), "--yes", "--as", "e")
    assert sql("SELECT COUNT(*) FROM e.`c; d` JOIN e.t USING (id)") == ((ROWS,),)


def test_bad_input_is_refused(cluster, sql):
    assert "AS OF TIMESTAMP '" in undo(cluster, mistake(sql, "ALTER TABLE t DROP COLUMN n"), "--yes", status=1)
    assert "--as is only for" in undo(cluster, mistake(sql, "DELETE FROM t"), "--yes", "--as", "u", status=1)
    assert "no change 999999" in undo(cluster, "999999", "--yes", status=1)
    assert "is not the ID" in undo(cluster, "1 OR 1", "--yes", status=1)
    assert "name the ID" in undo(cluster, "--yes", status=1)
    assert sql("SELECT COUNT(*) FROM t") == ((0,),)


def test_names_stay_text_and_a_reader_sees_no_change_of_others(cluster, sql, tmp_path):
    sql("RENAME TABLE t TO `a\x1b[2Jb`")
    change = mistake(sql, "DELETE FROM `a\x1b[2Jb`")
    output = undo(cluster)
    assert "a\\x1b[2Jb" in output and "\x1b" not in output
    sql("CREATE USER reader IDENTIFIED BY 'secret'")
    sql("GRANT SELECT ON d.* TO reader")
    (tmp_path / "password").write_text("secret\n")
    os.chmod(tmp_path / "password", 0o600)
    account = ("--user", "reader", "--password-file", str(tmp_path / "password"))
    assert "has no risky change" in undo(cluster, *account)
    assert f"no change {change}" in undo(cluster, change, "--yes", *account, status=1)
    query = f"SELECT row_count FROM tessera.recent_changes WHERE id = {change}"
    assert Console(cluster.console_url()).log_in("reader", "secret").rows(query) == []
    assert Console(cluster.console_url()).log_in().rows(query) == [[str(ROWS)]]


def test_status_metrics_and_console_show_the_reach_and_the_size(cluster, sql):
    sql("DROP TABLE t")
    assert wait_until(lambda: (found := history_of(cluster))["reach_seconds"] >= 2 and found["bytes"] > 0)
    history = history_of(cluster)
    assert history["window_seconds"] == 86400 and history["points"] > 1
    assert re.search(r"^history: reaches back \w+ of 1d00h, and takes about [\d.]+[KM] ", cluster.tool("status"), re.M)
    samples = scrape(target_of(cluster))
    assert min(samples.values("tessera_history_age_seconds")) >= history["reach_seconds"]
    assert min(samples.values("tessera_history_points")) > 1 and samples.sum("tessera_history_size_bytes") > 0
    assert Console(cluster.console_url()).log_in().health()["history"]["reach_seconds"] >= 1
    sql("PURGE HISTORY")
    assert wait_until(lambda: "is still erasing" in cluster.tool("status"))
    sql("SET GLOBAL tessera_history_seconds = 1")
    assert history_of(cluster)["reach_seconds"] <= 1
    sql("SET GLOBAL tessera_history_seconds = 0")
    assert wait_until(lambda: not any(history_of(cluster).values()))
    assert "history: off" in cluster.tool("status")
    sql("SET GLOBAL tessera_history_seconds = DEFAULT")
