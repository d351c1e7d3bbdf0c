"""Opens the data directories and restores the backups that each release has written (tests/releases/fixtures.py).

A failure here means that a change has broken a promise of docs/operating/upgrading.md. Do not write the fixtures again.
"""
import contextlib
import glob
import json
import os
import pathlib
import shutil
import tarfile

import pytest

from live import Cluster, import_from, timeout_options, wait_until
from queries import run
from releases import FORMAT_LEVEL, RUNNING_LEVEL_MIN
from replica import connect

[fixtures] = import_from("releases", "fixtures")
ARCHIVES = sorted(fixtures.FOLDER.glob("*/*.tar.xz"))
ER_NO_SUCH_TABLE = 1146
# A directory in which release 0.9.0 has run corrected-in-0.10.txt.
CORRECTED = fixtures.FOLDER / "corrected-in-0.10.tar.xz"
# A directory in which release 0.10.0 has run corrected-in-0.11.txt.
QUALIFIED = fixtures.FOLDER / "corrected-in-0.11.tar.xz"
SWEDISH = ("(name VARCHAR(9) COLLATE utf8mb4_sv_0900_ai_ci PRIMARY KEY, city VARCHAR(9), KEY ((city COLLATE utf8mb4_sv_0900_ai_ci))) "
           "SELECT 'wasa' AS name, 'wik' AS city UNION SELECT 'visby', 'ale'")
each_archive = pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: f"{path.parent.name}-{path.name.split('.')[0]}")


def unpack(archive, directory):
    with tarfile.open(archive) as files:
        for member in files:
            path = pathlib.Path(directory, member.name)
            for parent in reversed(path.parents):
                parent.mkdir(0o700, exist_ok=True)
            path.write_bytes(files.extractfile(member).read())
            path.chmod(0o600)


def start(cluster, archive, stack):
    """Starts the archive's directory, and returns the format level that it had before."""
    stack.push(cluster)
    Cluster.running.append(cluster)
    unpack(archive, cluster.directory)
    level = int(pathlib.Path(cluster.data, "sql1/format-level").read_text().split()[0])
    cluster.tool("up", "--background", "--no-console", "--port", str(cluster.port), "--redis-port", str(fixtures.redis_port(cluster)),
                 *timeout_options(), *fixtures.key_options(cluster.directory))
    return level


@pytest.fixture
def corrected():
    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        start(cluster, CORRECTED, stack)
        yield stack.enter_context(fixtures.Session(cluster))


def test_old_columns_keep_their_collation_until_they_are_converted(corrected):
    """Release 0.9 takes w for v in Swedish, and MySQL does not."""
    answer = corrected.answer

    def found(table):
        return answer(f"SELECT name FROM shop.{table} WHERE name = 'vasa'")

    assert answer(f"CREATE TABLE shop.newer {SWEDISH}") == []
    assert answer("SELECT shop.is_v('w')") == ["0"]
    assert (found("earlier"), found("newer")) == (["wasa"], [])
    assert answer("UPDATE shop.newer SET name = 'vasa' WHERE name = 'wasa'") == []
    for tables in "shop.earlier STRAIGHT_JOIN shop.newer", "shop.newer STRAIGHT_JOIN shop.earlier":
        assert answer(f"SELECT COUNT(*) FROM {tables} ON earlier.name = newer.name") == ["2"]
    assert answer("ALTER TABLE shop.newer ADD CONSTRAINT mixed FOREIGN KEY (name) REFERENCES shop.earlier (name)") == []
    assert answer("DELETE FROM shop.earlier WHERE name = 'wasa'") == ["ERROR 1451"]
    convert = "ALTER TABLE shop.earlier MODIFY name VARCHAR(9) COLLATE utf8mb4_sv_0900_ai_ci"
    assert answer(convert) == ["ERROR 1833"]
    for change, warning_count in ("DO 0", 2), ("ALTER TABLE shop.earlier COMMENT 'x'", 1), ("DROP TABLE shop.newer", 1), (convert, 0):
        assert answer(change) == []
        for word, count in ("wik", "1"), ("vik", "0"):
            assert answer(f"SELECT COUNT(*) FROM shop.earlier WHERE city COLLATE utf8mb4_sv_0900_ai_ci = '{word}'") == [count]
        answer("SHOW CREATE TABLE shop.earlier")
        assert len(answer("SHOW WARNINGS")) == warning_count
    assert (found("earlier"), answer("SELECT name FROM shop.earlier ORDER BY name")) == ([], ["visby", "wasa"])


def test_a_rename_never_breaks_an_old_expression_that_names_its_table():
    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        start(cluster, QUALIFIED, stack)
        answer = stack.enter_context(fixtures.Session(cluster)).answer
        assert answer("CREATE DATABASE other") == answer("USE shop") == []
        for table in "checked", "doubled", "defaulted", "indexed", "hashed":
            assert answer(f"RENAME TABLE {table} TO renamed") == answer(f"ALTER TABLE {table} ADD m INT, RENAME TO renamed") == ["ERROR 1235"]
            assert answer(f"INSERT INTO {table} (n) VALUES (1)") == []
        assert answer("RENAME TABLE doubled TO other.doubled") == ["ERROR 1235"]
        for statement in ("RENAME TABLE indexed TO other.indexed", "INSERT INTO other.indexed VALUES (2)",
                          "RENAME TABLE second_name TO first_name", "INSERT INTO first_name VALUES (2)",
                          "ALTER TABLE checked DROP CHECK checked_chk_1, ADD CHECK (checked.n > 0)", "RENAME TABLE checked TO renamed",
                          "INSERT INTO renamed VALUES (2)"):
            assert answer(statement) == [], statement


def test_an_older_database_keeps_its_collation_and_expressions_until_it_is_converted():
    """Up to 0.11, the default collation takes Georgian capitals for small letters, and IF pads a number with zeros."""
    def facts(table):
        return answer(f"SELECT COUNT(*), (SELECT label FROM {table}), (SELECT COUNT(*) FROM {table} WHERE CONCAT(IF(1, 0, price)) = '0') "
                      f"FROM {table} WHERE name = 'Ა' COLLATE utf8mb4_0900_ai_ci")

    def create(table):
        assert answer(f"CREATE TABLE {table} (name VARCHAR(9) CHARSET utf8mb4 PRIMARY KEY, price DECIMAL(8,2), "
                      "label VARCHAR(9) AS (CONCAT(IF(1, 0, price))), KEY (label)) COLLATE utf8mb4_0900_ai_ci") == []
        assert answer(f"INSERT INTO {table} (name, price) VALUES ('ა', 2.50)") == []

    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        start(cluster, QUALIFIED, stack)
        answer = stack.enter_context(fixtures.Session(cluster)).answer
        assert answer("SET NAMES utf8mb4") == []
        create("shop.earlier")
        assert answer("SELECT 'ა' = 'Ა'") == ["1"], "an older shard could get a collation that it lacks"
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: answer("SET NAMES utf8mb4") + answer("SELECT 'ა' = 'Ა'") == ["0"])
        assert answer("CREATE DATABASE fresh") == []
        create("shop.later")
        create("fresh.later")
        assert [facts(table) for table in ("shop.earlier", "shop.later", "fresh.later")] == [["1|0.00|1"], ["1|0.00|1"], ["0|0|1"]]
        assert answer("ALTER DATABASE shop COLLATE utf8mb4_0900_ai_ci") == []
        assert answer("ALTER TABLE shop.earlier CONVERT TO CHARACTER SET utf8mb4") == []
        create("shop.latest")
        assert [facts(table) for table in ("shop.earlier", "shop.later", "shop.latest")] == [["0|0.00|1"], ["1|0.00|1"], ["0|0|1"]]


def test_a_spatial_key_gets_entries_only_by_force_after_the_upgrade():
    def search(table):
        """Returns the key that the search uses, and its rows."""
        select = f"SELECT id FROM {table} FORCE INDEX (place) WHERE MBRIntersects(POINT(30, 40), place)"
        return [answer(f"EXPLAIN {select}")[0].split("|")[6], *answer(select)]

    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        start(cluster, fixtures.FOLDER / "0.11.0/replicated.tar.xz", stack)
        answer = stack.enter_context(fixtures.Session(cluster)).answer
        assert answer("USE shop") == answer("CREATE TABLE early (id INT, place POINT NOT NULL SRID 0, SPATIAL KEY (place))") == []
        assert "|3674|" in answer("SHOW WARNINGS")[0]
        assert answer("INSERT INTO early VALUES (2, POINT(30, 40))") == answer("ALTER TABLE early FORCE") == []
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: answer("SET NAMES utf8mb4") + answer("SELECT 'ა' = 'Ა'") == ["0"])
        for table in "documents", "early":
            assert answer(f"ALTER TABLE {table} COMMENT 'x'") == [] and search(table) == ["NULL", "2"]
            assert answer(f"ALTER TABLE {table} FORCE") == [] and search(table) == ["place", "2"]


def test_an_older_schedule_turns_the_binlog_on_only_after_the_upgrade():
    def backups():
        return json.loads(cluster.tool("status", "--json"))["backups"]

    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        start(cluster, fixtures.FOLDER / "0.11.0/replicated.tar.xz", stack)
        answer = stack.enter_context(fixtures.Session(cluster)).answer
        assert answer("XA COMMIT 'undecided'") == []
        cluster.tool("backup", "schedule", store := f"{cluster.directory}/store", "--upload-every", "1s")
        schedule = pathlib.Path(cluster.data, "archiver/schedule.json")
        text = schedule.read_text()
        cluster.tool("backup", "schedule", "--off")
        cluster.tool("binlog", "off")
        shutil.rmtree(store)
        os.mkdir(store, 0o700)
        schedule.touch(0o600)
        schedule.write_text(text)
        cluster.tool("start")
        assert wait_until(lambda: glob.glob(f"{store}/backups/*/manifest")), backups()
        assert wait_until(lambda: backups()["warnings"] == []), backups()
        assert answer("SELECT @@tessera_binlog_uuid") == [""]
        # The command is refused until the controller has removed the stopped stream daemon.
        assert wait_until(lambda: "is now" in cluster.tool("upgrade", "--finish", check=False))
        assert wait_until(lambda: answer("SELECT @@tessera_binlog_uuid") != [""]), backups()


@each_archive
def test_a_directory_of_a_release_opens(archive):
    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        level = start(cluster, archive, stack)
        session = stack.enter_context(fixtures.Session(cluster))
        session.check(archive.parent / "answers.txt")
        assert session.answer("SELECT @@lower_case_table_names") == [fixtures.name_case(cluster.directory)]
        assert session.answer("XA RECOVER") == ["1|9|0|undecided"]
        assert session.answer("SELECT COUNT(*) FROM shop.latest") == ["1"]
        if level > 17:
            assert session.answer("SELECT id FROM shop.seats WHERE id = 4500 FOR SHARE NOWAIT") == ["ERROR 3572"]
        assert session.answer("XA COMMIT 'undecided'") == []
        assert session.answer("SELECT COUNT(*) FROM shop.latest") == ["9"]
        uuid, number = pathlib.Path(cluster.directory, "until").read_text().split(":")
        assert wait_until(lambda: session.answer(f"SELECT GTID_SUBSET('{uuid}:1-{int(number) + 3}', @@gtid_executed)") == ["1"])
        assert json.loads(cluster.tool("status", "--json"))["format_level"] == max(level, RUNNING_LEVEL_MIN), "the release could not be put back"
        assert session.answer("CREATE TABLE shop.tastes (v VECTOR(3), spot POINT SRID 2154, a TEXT COLLATE utf8mb4_ja_0900_as_cs)") == []
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: json.loads(cluster.tool("status", "--json"))["format_level"] == FORMAT_LEVEL)


def test_old_indexes_and_generated_columns_keep_their_values_until_they_are_rebuilt(corrected):
    answer, search = corrected.answer, "SELECT name FROM shop.drinks WHERE MATCH (name) AGAINST ('thé')"
    assert answer(search) == [] and answer("SELECT is_vik FROM shop.bays") == ["1"]
    assert answer("ALTER TABLE shop.drinks DROP KEY name") == answer("ALTER TABLE shop.drinks ADD FULLTEXT (name)") == []
    assert answer(search) == ["thé"]
    assert "outdated" in answer("CHECK TABLE shop.bays FOR UPGRADE")[0]
    assert answer("REPAIR TABLE shop.bays EXTENDED") == ["shop.bays|repair|status|OK"]
    assert answer("SELECT is_vik FROM shop.bays") == ["0"]


@each_archive
def test_a_backup_of_a_release_is_restored_to_a_moment(archive, tmp_path):
    unpack(archive, tmp_path)
    cluster = Cluster("--storage", "2", "--shards", "3", "--memory", "512M", "--no-console", "--lower-case-table-names", fixtures.name_case(tmp_path))
    cluster.options += ("--redis-port", str(fixtures.redis_port(cluster)))
    with cluster:
        cluster.tool("restore", f"{tmp_path}/backup", "--until", (tmp_path / "until").read_text(), *fixtures.key_options(tmp_path))
        with fixtures.Session(cluster) as session:
            session.check(archive.parent / "answers.txt")
            assert session.answer("SELECT * FROM shop.latest") == [f"ERROR {ER_NO_SUCH_TABLE}"]


def test_a_stored_function_keeps_the_calls_that_its_new_namesake_cannot_take(corrected):
    assert corrected.answer("USE shop") == []
    assert corrected.answer("SELECT distance(x'0000803F', x'0000803F', 'DOT') = -1, distance(1, 2, 'km')") == ["1|7"]


def test_only_new_ujis_columns_lose_the_full_width_backslash(corrected):
    with connect(corrected.cluster.port) as connection:
        run(connection, "CREATE TABLE shop.late (code CHAR(1) PRIMARY KEY, member ENUM('＼')) CHARSET ujis SELECT '＼' AS code, '＼' AS member")
        for table, shown in (("early", "＼"), ("late", "\\")):
            rows = run(connection, f"SELECT code, CAST(code AS CHAR), HEX(code), member FROM shop.{table} WHERE code = '＼'")
            assert rows == ((shown, shown, "A1C0", "＼"),)
        assert run(connection, "SELECT COUNT(*) FROM shop.early JOIN shop.late USING (code)") == ((1,),)


def test_tables_with_names_that_only_0_9_accepts_stay_usable():
    """A statement with a GTID of another server may still create them."""
    with Cluster() as cluster, connect(cluster.port) as connection:
        for text in ("CREATE DATABASE d", "SET gtid_next = '3e11fa47-71ca-11e1-9e33-c80aa9429562:1'",
                     "CREATE TABLE d.t (é INT PRIMARY KEY, É INT, up INT, CONSTRAINT gen_clust_index FOREIGN KEY (up) REFERENCES t (é))",
                     "SET gtid_next = AUTOMATIC", "INSERT INTO d.t VALUES (1, 2, NULL), (2, 1, NULL)", "ALTER TABLE d.t ADD n INT"):
            run(connection, text)
        assert [run(connection, f"SELECT é, É FROM d.t ORDER BY {name} LIMIT 1") for name in "éÉ"] == [((1, 2),), ((2, 1),)]


def test_the_first_release_has_its_fixtures():
    assert {path.name for path in ARCHIVES if path.parent.name == "0.9.0"} == {"replicated.tar.xz", "encrypted.tar.xz"}
