"""Tests the command-line programs of the MariaDB client package against an embedded server: mysql,
mysqladmin, mysqlshow, mysqlcheck, mysqlslap, mysqlimport and mysqldump."""
import os
import subprocess

import pytest

from commands import at, fails, sql, succeeds
from live import PROGRAMS, ROOT, wait_until

TABLES = """
CREATE DATABASE tools; USE tools; SET GLOBAL local_infile = ON;
CREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(20)); INSERT INTO t VALUES (1, 'one');
CREATE TABLE kinds (id INT AUTO_INCREMENT PRIMARY KEY, b BLOB, d DECIMAL(10,3), t TIMESTAMP NULL, j JSON, e ENUM('x', 'y'));
INSERT INTO kinds VALUES (1, 0x00FF27, 1.5, '2024-02-29 12:00:00', '{}', 'y'), (7, NULL, NULL, NULL, NULL, NULL);
CREATE TABLE trees (id INT PRIMARY KEY, up INT, h INT CHECK (h > 0), FOREIGN KEY (up) REFERENCES trees (id));
CREATE TABLE apples (id INT PRIMARY KEY, tree INT, FOREIGN KEY (tree) REFERENCES trees (id) ON DELETE CASCADE);
INSERT INTO trees VALUES (2, NULL, 5); INSERT INTO trees VALUES (1, 2, NULL); INSERT INTO apples VALUES (1, 1), (2, 2), (3, NULL)
"""


@pytest.fixture(scope="module")
def port(cluster):
    cluster.mysql(TABLES)
    return cluster.port


@pytest.fixture(scope="module")
def mysql(port):
    return ["mysql", *at(port), "--default-character-set=utf8mb4"]


# ---- mysql ----

OUTPUTS = {
    "status": (["-e", "status"], r"^Server version:.*8\.4"),
    "character sets": (["-e", r"\s"], "^Client characterset:.*utf8mb4"),
    "batch": (["-B", "-N", "-e", r"SELECT 'a\tb\n', NULL"], r"^a\\tb\\n\tNULL$"),
    "table": (["--table", "-e", "SELECT 1"], r"^\| *1 \|$"),
    "vertical": (["-E", "-e", "SELECT 1 AS one"], "^one: 1$"),
    "xml": (["--xml", "-e", "SELECT 1 AS one"], '<field name="one">1</field>'),
    "warnings": (["--show-warnings", "-e", "SELECT CAST('x' AS SIGNED)"], r"^Warning \(Code 1292\)"),
    "delimiter": (["-N", "-B", "-e", "delimiter //\nSELECT /* one */ 2 //"], "^2$"),
    "init-command": (["--compress", "--init-command=SET @x = 7", "-N", "-e", "SELECT @x"], "^7$"),
}


@pytest.mark.parametrize("options, pattern", OUTPUTS.values(), ids=OUTPUTS)
def test_mysql_output(mysql, options, pattern):
    succeeds(*mysql, *options, saying=pattern)


def test_mysql_reads_names_for_completion(mysql):
    succeeds(*mysql, "--auto-rehash", "-N", "-B", input="use mysql\nselect 1;\n", saying="^1$")


def test_mysql_runs_a_source_file(mysql, port, tmp_path):
    script = tmp_path / "source.sql"
    script.write_text('CREATE DATABASE sourced;\nUSE sourced;\nCREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(20));\n'
                      'INSERT INTO t VALUES (1, "one");\n')
    succeeds(*mysql, "-e", f"source {script}")
    assert sql(port, "SELECT * FROM sourced.t") == "1\tone"


def test_mysql_shows_the_number_and_state_of_an_error(mysql):
    fails(*mysql, "-e", "SELECT * FROM tools.nowhere", saying=r"^ERROR 1146 \(42S02\)")


def test_mysql_safe_updates(mysql):
    fails(*mysql, "--safe-updates", "-e", "UPDATE tools.t SET b = 1", saying="ERROR 1175")


def test_the_sample_of_quickstart_loads(mysql, port):
    succeeds(*mysql, "-e", f"source {ROOT}/etc/sample.sql")
    counts = ", ".join(f"(SELECT COUNT(*) FROM {table})" for table in ("customers", "products", "orders"))
    assert sql(port, f"SELECT {counts}, COUNT(*) FROM order_lines", "sample") == "10\t8\t200\t500"


# ---- mysqladmin, mysqlshow, mysqlcheck, mysqlslap ----

@pytest.mark.parametrize("command, pattern", [
    ("mysqladmin ping", "is alive"),
    ("mysqladmin status", "^Uptime: [0-9]+  Threads: [0-9]+  Questions: [0-9]+"),
    ("mysqladmin version", "^Server version"),
    ("mysqladmin processlist", "root.*localhost"),
    ("mysqladmin extended-status", "Threads_connected"),
    ("mysqladmin variables", "max_connections"),
    ("mysqladmin flush-tables flush-logs flush-hosts flush-status flush-privileges", ""),
    ("mysqladmin reload refresh", ""),
    ("mysqlshow", r"^\| tools "),
    ("mysqlshow tools", r"^\| t "),
    ("mysqlshow tools t", r"^\| b .*varchar\(20\)"),
    ("mysqlshow --count tools", r"^\| t "),
    ("mysqlshow -k tools t", "PRIMARY"),
    ("mysqlshow -i tools", "InnoDB"),
    ("mysqlcheck tools", r"^tools\.t +OK$"),
    ("mysqlcheck --analyze tools", r"^tools\.t"),
    ("mysqlcheck --optimize tools", r"^tools\.t"),
    ("mysqlslap --concurrency=4 --iterations=2 --auto-generate-sql --auto-generate-sql-load-type=mixed --number-of-queries=100",
     "Average number of seconds"),
])
def test_command(port, command, pattern):
    program, *arguments = command.split()
    succeeds(program, *at(port), *arguments, saying=pattern)


def test_mysqladmin_creates_and_drops_a_database(port):
    succeeds("mysqladmin", *at(port), "create", "made")
    succeeds("mysqladmin", *at(port), "--force", "drop", "made")


def test_mysqladmin_kills_a_connection(mysql, port):
    find = "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP%'"
    with subprocess.Popen([*mysql, "-e", "SELECT SLEEP(100)"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as sleeper:
        assert wait_until(lambda: sql(port, find))
        succeeds("mysqladmin", *at(port), "kill", sql(port, find))
        sleeper.wait(60)


def test_the_password_change_of_mysqladmin(port):
    """MariaDB's mysqladmin sends a statement that MySQL does not know, so the test sends the one of MySQL's mysqladmin."""
    sql(port, "CREATE USER clerk@localhost IDENTIFIED BY 'old'; GRANT ALL ON *.* TO clerk@localhost")
    succeeds("mysql", *at(port, "clerk"), "-pold", "-e", "ALTER USER USER() IDENTIFIED BY 'new'")
    succeeds("mysqladmin", *at(port, "clerk"), "-pnew", "ping", saying="is alive")
    fails("mysql", *at(port, "clerk"), "-pold", "-e", "SELECT 1", saying="Access denied")


# ---- LOAD DATA LOCAL and mysqlimport ----

NUMBERS = "".join(f'{i},"row {i}",{i % 7}\n' for i in range(1, 100001)).encode()
INTO_NUMBERS = """INTO TABLE numbers FIELDS TERMINATED BY ',' ENCLOSED BY '"' (id, name, @r) SET rest = @r, twice = id * 2"""


@pytest.fixture(scope="module")
def load(mysql, tmp_path_factory):
    """Returns a function that loads bytes with LOAD DATA LOCAL INFILE, and returns the output of the client."""
    def run(contents, clauses):
        path = tmp_path_factory.mktemp("load") / "rows.txt"
        path.write_bytes(contents)
        return succeeds(*mysql, "--local-infile=1", "-vvv", "tools", "-e", f"LOAD DATA LOCAL INFILE '{path}' {clauses}")
    return run


def summary(records, skipped, warnings):
    return f"\nRecords: {records}  Deleted: 0  Skipped: {skipped}  Warnings: {warnings}\n"


@pytest.fixture(scope="module")
def numbers(port, load):
    sql(port, "CREATE TABLE tools.numbers (id INT PRIMARY KEY, name VARCHAR(40), rest INT, twice INT, KEY (rest))")
    return load(NUMBERS, INTO_NUMBERS)


@pytest.fixture(scope="module")
def odd(port, load):
    sql(port, "CREATE TABLE tools.odd (a INT PRIMARY KEY, b VARCHAR(40), c INT DEFAULT 9)")
    return load(b'head\n1;x\\ty;\\N\n2;"quoted; ""twice""";5;more\n\n3\n',
                """INTO TABLE odd FIELDS TERMINATED BY ';' OPTIONALLY ENCLOSED BY '"' IGNORE 1 LINES""")


@pytest.fixture(scope="module")
def latin(port, load):
    sql(port, "CREATE TABLE tools.latin (a VARCHAR(10))")
    return load("été\n".encode("latin1"), "INTO TABLE latin CHARACTER SET latin1")


def test_local_files_are_refused_by_default(mysql, port):
    sql(port, "SET GLOBAL local_infile = DEFAULT")
    try:
        fails(*mysql, "--local-infile=1", "-e", "LOAD DATA LOCAL INFILE '/dev/null' INTO TABLE tools.t", saying="ERROR (3948|1148|4166)")
    finally:
        sql(port, "SET GLOBAL local_infile = ON")


def test_a_client_that_does_not_offer_files_is_refused(mysql):
    fails(*mysql, "--local-infile=0", "-e", "LOAD DATA LOCAL INFILE '/dev/null' INTO TABLE tools.t", saying="ERROR (3948|1148|2000|4166)")


def test_load_100000_rows(port, numbers):
    assert summary(100000, 0, 0) in numbers
    sums = "SELECT COUNT(*), SUM(id), SUM(twice), SUM(rest) FROM tools.numbers WHERE name = CONCAT('row ', id)"
    assert sql(port, sums) == "100000\t5000050000\t10000100000\t300000"


def test_load_skips_duplicates_with_a_warning_each(numbers, load):
    assert summary(100000, 100000, 100000) in load(NUMBERS, INTO_NUMBERS)


def test_load_escapes_quotes_nulls_and_irregular_lines(port, odd):
    assert "\nRecords: 4 " in odd
    assert sql(port, "SELECT * FROM tools.odd ORDER BY a") == '0\tNULL\t0\n1\tx\\ty\tNULL\n2\tquoted; "twice"\t5\n3\tNULL\t0'


@pytest.mark.parametrize("line, error, adjusted", [
    ("1\t999\tab", 1264, "1\t127\tab"), ("1\t5\tabc", 1406, "1\t5\tab"), ("1\t5", 1261, "1\t5\t"),
    ("1\t5\tab\tmore", 1262, "1\t5\tab"), ("1\tx\tab", 1366, "1\t0\tab")])
def test_a_load_with_replace_adjusts_a_bad_line_only_outside_strict_mode(mysql, port, tmp_path, line, error, adjusted):
    sql(port, """DROP TABLE IF EXISTS tools.kept; CREATE TABLE tools.kept (id INT PRIMARY KEY, v TINYINT NOT NULL, c CHAR(2) NOT NULL);
                 INSERT INTO tools.kept VALUES (1, 1, 'a')""")
    (tmp_path / "rows").write_text(f"{line}\n" + "1\t2\tb\n" * 50000)
    replace = f"LOAD DATA LOCAL INFILE '{tmp_path}/rows' REPLACE INTO TABLE tools.kept"
    fails(*mysql, "--local-infile=1", "-e", replace, saying=f"ERROR {error}")
    assert sql(port, "SELECT * FROM tools.kept") == "1\t1\ta"
    (tmp_path / "rows").write_text(f"{line}\n")
    succeeds(*mysql, "--local-infile=1", "-e", f"SET sql_mode = ''; {replace}")
    assert sql(port, "SELECT * FROM tools.kept") == adjusted


def test_a_missing_field_is_zero_and_not_the_default(port, load):
    sql(port, """CREATE TABLE tools.short (id INT, a CHAR(9) DEFAULT 'é', b INT NOT NULL DEFAULT 5, c ENUM('x') DEFAULT 'x',
                 d DATETIME DEFAULT NOW(), e YEAR DEFAULT 2001, f JSON NOT NULL, g TIMESTAMP NOT NULL DEFAULT '2001-01-01')""")
    load(b"1\n", "INTO TABLE short CHARACTER SET latin1")
    assert sql(port, "SELECT id, a, b, c, d, e, f, YEAR(g) > 2001 FROM tools.short") == "1\t\t0\t\tNULL\t0000\tnull\t1"


def test_a_subquery_of_a_load_must_not_read_the_target(mysql, port):
    sql(port, "CREATE TABLE own (a INT, b INT); CREATE VIEW own_view AS SELECT * FROM own", "tools")
    for source in ("own", "own_view"):
        fails(*mysql, "--local-infile=1", "tools", "-e",
              f"LOAD DATA LOCAL INFILE '/dev/null' INTO TABLE own (a) SET b = (SELECT COUNT(*) FROM {source})", saying="ERROR 1093")


def test_load_accepts_a_line_that_ends_with_the_field_terminator(port, load):
    sql(port, "CREATE TABLE tools.ends (a INT, b INT)")
    assert summary(2, 0, 1) in load(b"7,70,\n8,80,x\n", "INTO TABLE ends FIELDS TERMINATED BY ','")


def test_load_into_a_view_with_check_option(port, load):
    sql(port, "CREATE TABLE base (a INT PRIMARY KEY, b INT, c INT DEFAULT 7);"
              "CREATE VIEW shown AS SELECT b AS n, a AS id FROM base WHERE b < 1000 WITH CHECK OPTION", "tools")
    assert summary(3, 1, 1) in load(b"1,10\n2,2000\n3,30\n", "INTO TABLE shown FIELDS TERMINATED BY ',' (id, n)")
    assert sql(port, "SELECT * FROM tools.base ORDER BY a") == "1\t10\t7\n3\t30\t7"


def test_load_without_a_column_list_fills_the_visible_columns(port, load):
    sql(port, "CREATE TABLE tools.seen (a INT, hidden INT DEFAULT 5 INVISIBLE, b INT)")
    assert summary(1, 0, 0) in load(b"1,2\n", "INTO TABLE seen FIELDS TERMINATED BY ','")
    assert sql(port, "SELECT a, hidden, b FROM tools.seen") == "1\t5\t2"


@pytest.mark.parametrize("setup, clauses, expected", [
    ("DO 0", "INTO TABLE lined (line)", "1 10000 333383335000 NULL 16384"),
    ("DO 0", "REPLACE INTO TABLE lined (line)", "1 10000 333383335000 NULL 16384"),
    ("SET auto_increment_increment = 7, auto_increment_offset = 3", "INTO TABLE lined (line)", "3 69996 2333483325000 NULL 114684"),
    ("SET insert_id = 500", "INTO TABLE lined (line)", "500 10499 358335830000 NULL 10500"),
    ("DO LAST_INSERT_ID(77)", "INTO TABLE lined (line) SET n = LAST_INSERT_ID()", "1 10000 333383335000 770000 16384"),
    ("DO 0", "INTO TABLE lined (line) SET n = FLOOR(RAND(3) * 1000)", "1 10000 333383335000 4974194 16384"),
    ("ALTER TABLE lined ENGINE = MyISAM", "INTO TABLE lined (line)", "1 10000 333383335000 NULL 10001"),
    ("ALTER TABLE lined PARTITION BY HASH (id) PARTITIONS 3", "INTO TABLE lined (line)", "1 10000 333383335000 NULL 10001"),
    ("ALTER TABLE lined ADD UNIQUE (n)", "INTO TABLE lined (id) SET n = 1", "0 1 NULL 1 2")])
def test_a_long_load_is_one_statement(mysql, tmp_path, setup, clauses, expected):
    """The answers are those of MySQL 8.4."""
    (tmp_path / "rows").write_text("".join(f"{i}\n" for i in range(1, 10001)))
    said = succeeds(*mysql, "--local-infile=1", "-N", "tools", "-e", f"""
        CREATE TABLE lined (id INT AUTO_INCREMENT PRIMARY KEY, line INT, n INT); {setup}; SELECT 1 INTO @one;
        LOAD DATA LOCAL INFILE '{tmp_path}/rows' {clauses};
        SELECT FOUND_ROWS(), LAST_INSERT_ID(), MAX(id), SUM(id * line), SUM(n) FROM lined;
        INSERT INTO lined VALUES (); SELECT LAST_INSERT_ID(); DROP TABLE lined""")
    assert said.split() == ["1", *expected.split()]


def test_load_reserves_at_most_65535_ids_at_once(port, load):
    sql(port, "CREATE TABLE tools.many (id INT AUTO_INCREMENT PRIMARY KEY)")
    load(b"0\n" * 140000, "INTO TABLE many")
    assert sql(port, "INSERT INTO many VALUES (); SELECT LAST_INSERT_ID()", "tools") == "196606"


def test_load_converts_the_character_set(port, latin):
    assert sql(port, "SELECT a FROM tools.latin") == "été"


@pytest.mark.parametrize("charset, text", [("binary", "C3A9"), ("latin1", "C3A9"), ("gbk", "3F")])
def test_load_keeps_the_bytes_of_the_file(port, load, charset, text):
    sql(port, f"CREATE TABLE tools.raw_{charset} (a BLOB, b BIT(16), c BLOB, d TEXT CHARSET latin1)")
    load(b"\xe9\xe9\t" * 3 + b"\xc3\xa9\n", f"INTO TABLE raw_{charset} CHARACTER SET {charset} (a, b, @c, @d) SET c = TRIM(@c), d = @d")
    assert sql(port, f"SELECT HEX(a), HEX(b), HEX(c), HEX(d) FROM tools.raw_{charset}") == "E9E9\t" * 3 + text


def test_the_variables_of_a_load_have_the_collation_of_the_database(mysql, tmp_path):
    (tmp_path / "rows").write_text("A\n")
    said = succeeds(*mysql, "--local-infile=1", "-N", "-e", f"""
        CREATE DATABASE collated COLLATE utf8mb4_unicode_ci; USE collated;
        CREATE TABLE p (id INT, name TEXT); INSERT INTO p VALUES (7, 'a'); CREATE TABLE c (id INT);
        LOAD DATA LOCAL INFILE '{tmp_path}/rows' INTO TABLE c (@name) SET id = (SELECT id FROM p WHERE name = @name);
        SELECT id FROM c; DROP DATABASE collated""")
    assert said.split() == ["7"]


def test_mysqlimport(port, tmp_path):
    rows = tmp_path / "t.txt"
    rows.write_text("4\tfour\n5\tfive\n")
    succeeds("mysqlimport", *at(port), "--local", "tools", rows, saying=r"tools\.t: Records: 2  Deleted: 0  Skipped: 0  Warnings: 0")
    rows.write_text("4\tfour again\n5\tfive again\n")
    succeeds("mysqlimport", *at(port), "--local", "--replace", "--lock-tables", "tools", rows, saying=r"tools\.t: Records: 2  Deleted: 2")


# ---- session tracking ----

TRACKED = {
    "variables": (["SET session_track_state_change=1", "SET time_zone='+01:00'"], "0=time_zone 0=.01:00 2=1"),
    "transaction state": (["SET session_track_transaction_info='STATE'", "BEGIN", "INSERT INTO tools.t VALUES (9, NULL)", "ROLLBACK"],
                          r"^INSERT INTO tools.t VALUES \(9, NULL\): .*5=T___W___"),
    "transaction characteristics": (["SET session_track_transaction_info='CHARACTERISTICS'", "START TRANSACTION READ ONLY", "COMMIT"],
                                    "^START TRANSACTION READ ONLY: 4=START TRANSACTION READ ONLY; 5=T"),
    "access mode": (["SET session_track_transaction_info='CHARACTERISTICS'", "SET TRANSACTION READ WRITE", "BEGIN", "COMMIT"],
                    "^BEGIN: 4=START TRANSACTION READ WRITE; 5=T"),
}


@pytest.fixture(scope="module")
def track(tmp_path_factory):
    program = tmp_path_factory.mktemp("track") / "track"
    succeeds("cc", "-o", program, os.path.join(PROGRAMS, "track.c"), *succeeds("mariadb_config", "--cflags", "--libs").split())
    return program


@pytest.mark.parametrize("statements, pattern", TRACKED.values(), ids=TRACKED)
def test_session_tracking(port, track, statements, pattern):
    succeeds(track, port, *statements, saying=pattern)


# ---- mysqldump ----

@pytest.mark.usefixtures("numbers", "odd", "latin")
@pytest.mark.parametrize("options", ["--single-transaction", "--lock-tables", "--lock-all-tables",
                                     "--single-transaction --routines --triggers --events --hex-blob --complete-insert"])
def test_a_dump_restores_the_same_tables(port, options):
    dump = succeeds("mysqldump", *at(port), *options.split(), "tools")
    sql(port, "DROP DATABASE IF EXISTS copy; CREATE DATABASE copy")
    sql(port, dump, "copy")
    for table in ("t", "odd", "kinds", "numbers", "latin", "apples", "trees"):
        contents = f"SELECT * FROM {table} ORDER BY 1; SHOW CREATE TABLE {table}"
        is_same = sql(port, contents, "tools") == sql(port, contents, "copy")
        assert is_same, f"{table} differs"


def test_a_dump_of_all_databases(port):
    succeeds("mysqldump", *at(port), "--no-data", "--all-databases")


# This is what MySQL's mysql_tzinfo_to_sql prints for a zone. Debian has only MariaDB's program, which prints another dialect.
ZONE = """TRUNCATE TABLE time_zone; TRUNCATE TABLE time_zone_name; START TRANSACTION;
INSERT INTO time_zone (Use_leap_seconds) VALUES ('N'); SET @time_zone_id= LAST_INSERT_ID();
INSERT INTO time_zone_name (Name, Time_zone_id) VALUES ('{}', @time_zone_id);
INSERT INTO time_zone_transition (Time_zone_id, Transition_time, Transition_type_id) VALUES (@time_zone_id, -1830383032, 1);
COMMIT;"""


def test_loading_the_time_zone_tables_succeeds_if_the_server_has_the_zones(cluster):
    count = "SELECT COUNT(*) FROM mysql.time_zone_name"
    before = cluster.mysql(count)
    assert cluster.mysql(ZONE.format("Africa/Abidjan"), "--show-warnings", "mysql").count("need no loading") == 5
    assert "ERROR 1298" in cluster.mysql(ZONE.format("Mars/Olympus"), "mysql", check=False)
    assert "ERROR 1288" in cluster.mysql("DELETE FROM time_zone_name", "mysql", check=False)
    assert cluster.mysql(count) == before


def test_a_dump_has_the_stored_table_that_hides_a_system_table(cluster):
    cluster.mysql("CREATE TABLE time_zone (n INT); INSERT INTO time_zone (n) VALUES (7)", "mysql")
    dump = succeeds("mysqldump", *at(cluster.port), "--complete-insert", "mysql")
    assert "time_zone_name" not in dump
    cluster.mysql("DROP TABLE time_zone;" + dump, "mysql")
    assert cluster.mysql("SELECT * FROM time_zone; DROP TABLE time_zone", "-N", "mysql") == "7\n"
