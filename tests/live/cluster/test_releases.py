"""Opens the data directories and restores the backups that each release has written (tests/releases/fixtures.py).

A failure here means that a change has broken a promise of docs/operating/upgrading.md. Do not write the fixtures again.
"""
import contextlib
import json
import pathlib
import tarfile

import pytest

from live import Cluster, import_from, timeout_options, wait_until
from queries import run
from releases import FORMAT_LEVEL
from replica import connect

[fixtures] = import_from("releases", "fixtures")
ARCHIVES = sorted(fixtures.FOLDER.glob("*/*.tar.xz"))
ER_NO_SUCH_TABLE = 1146
NEW_COLLATIONS = ["DO 'a' COLLATE utf8mb4_ja_0900_as_cs", "SET collation_server = 308",
                  "CREATE PROCEDURE shop.sorts() BEGIN DECLARE a TEXT CHARSET utf8mb4 COLLATE utf8mb4_zh_0900_as_cs; END"]
NEW_OBJECTS = ["CREATE TABLE shop.sites (spot POINT SRID 2154)", "CREATE VIEW shop.discs AS SELECT st_buffer(POINT(0, 0), 1)",
               "CREATE FUNCTION shop.cell(spot POINT) RETURNS TEXT DETERMINISTIC RETURN ST_GeoHash(spot, 5)",
               "CREATE TABLE shop.stops (spot POINT, spots MULTIPOINT AS (CAST(spot AS MULTIPOINT)))",
               "CREATE TABLE shop.tastes (v VECTOR(3))", "CREATE PROCEDURE shop.taste(v VECTOR) DO 1"]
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


def check_collation_versions(answer):
    """Release 0.9 takes w for v in Swedish, and MySQL does not."""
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


@each_archive
def test_a_directory_of_a_release_opens(archive):
    cluster = Cluster()
    with contextlib.ExitStack() as stack:
        level = start(cluster, archive, stack)
        session = stack.enter_context(fixtures.Session(cluster))
        session.check(archive.parent / "answers.txt")
        assert session.answer("XA RECOVER") == ["1|9|0|undecided"]
        assert session.answer("SELECT COUNT(*) FROM shop.latest") == ["1"]
        if level > 17:
            assert session.answer("SELECT id FROM shop.seats WHERE id = 4500 FOR SHARE NOWAIT") == ["ERROR 3572"]
        assert session.answer("XA COMMIT 'undecided'") == []
        assert session.answer("SELECT COUNT(*) FROM shop.latest") == ["9"]
        uuid, number = pathlib.Path(cluster.directory, "until").read_text().split(":")
        assert wait_until(lambda: session.answer(f"SELECT GTID_SUBSET('{uuid}:1-{int(number) + 3}', @@gtid_executed)") == ["1"])
        assert json.loads(cluster.tool("status", "--json"))["format_level"] == level, "the release could not be put back"
        assert [session.answer(text) for text in NEW_COLLATIONS] == [["ERROR 1235"] * (level == 17)] * len(NEW_COLLATIONS)
        refused = NEW_OBJECTS * (level == 17)
        assert [session.answer(text) for text in refused] == [["ERROR 1235"]] * len(refused)
        assert session.answer("CREATE TABLE shop.fields (spot POINT SRID 25832, x DOUBLE AS (ST_X(spot)))") == []
        assert session.answer("CREATE TABLE shop.drinks (name TEXT, FULLTEXT (name)) SELECT 'thé' AS name") == []
        assert session.answer("SELECT name FROM shop.drinks WHERE MATCH (name) AGAINST ('thé')") == ["thé"] * (level > 17)
        assert session.answer(f"CREATE TABLE shop.earlier {SWEDISH}") == []
        assert session.answer("CREATE FUNCTION shop.is_v(c CHAR CHARSET utf8mb4 COLLATE utf8mb4_sv_0900_ai_ci) RETURNS INT NO SQL RETURN c = 'v'") == []
        assert session.answer("SELECT shop.is_v('w')") == ["1" if level == 17 else "0"]
        assert session.answer("CREATE TABLE shop.codes (c CHAR CHARSET gb18030)") == []
        assert session.answer("INSERT INTO shop.codes VALUES (_gb18030 X'FD308130')") == ["ERROR 1366"] * (level == 17)
        assert session.answer("CREATE TABLE shop.bays (id INT PRIMARY KEY) SELECT 1 AS id, 'wik' AS name") == []
        assert session.answer("ALTER TABLE shop.bays ADD is_vik INT AS (name COLLATE utf8mb4_sv_0900_ai_ci = 'vik') STORED") == []
        assert session.answer("SELECT is_vik FROM shop.bays") == [str(int(level == 17))]
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: json.loads(cluster.tool("status", "--json"))["format_level"] == FORMAT_LEVEL)
        assert wait_until(lambda: session.answer(NEW_COLLATIONS[0]) == [])
        assert [session.answer(text) for text in NEW_OBJECTS] == [[]] * len(NEW_OBJECTS)
        if level == 17:
            check_collation_versions(session.answer)
            assert "outdated" in session.answer("CHECK TABLE shop.bays FOR UPGRADE")[0]
            assert session.answer("REPAIR TABLE shop.bays EXTENDED") == ["shop.bays|repair|status|OK"]
            assert session.answer("SELECT is_vik FROM shop.bays") == ["0"]


@each_archive
def test_a_backup_of_a_release_is_restored_to_a_moment(archive, tmp_path):
    unpack(archive, tmp_path)
    cluster = Cluster("--storage", "2", "--shards", "3", "--memory", "512M", "--no-console")
    cluster.options += ("--redis-port", str(fixtures.redis_port(cluster)))
    with cluster:
        cluster.tool("restore", f"{tmp_path}/backup", "--until", (tmp_path / "until").read_text(), *fixtures.key_options(tmp_path))
        with fixtures.Session(cluster) as session:
            session.check(archive.parent / "answers.txt")
            assert session.answer("SELECT * FROM shop.latest") == [f"ERROR {ER_NO_SUCH_TABLE}"]


def test_newer_definitions_are_restored_only_after_the_upgrade(tmp_path):
    newer = {"sorted": "CREATE TABLE t (a TEXT COLLATE utf8mb4_0900_as_cs)", "hashed": "CREATE TABLE t (a INT) PARTITION BY HASH (a)",
             "ring": "CREATE TABLE t (ring_idx INT PRIMARY KEY) COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK=2'",
             "searched": "CREATE TABLE t (a TEXT, FULLTEXT (a))", "swedish": "ALTER DATABASE COLLATE utf8mb4_sv_0900_ai_ci",
             "embedded": "CREATE TABLE t (v VECTOR(3))", "measured": "CREATE TABLE t (v BLOB, KEY ((1 + DISTANCE(v, v, 'DOT'))))",
             "checked": "CREATE TABLE t (v BLOB, CHECK (VECTOR_DIM(v) = 3))", "preset": "CREATE TABLE t (v BLOB DEFAULT (TO_VECTOR('[1]')))",
             "located": "CREATE TABLE t (spot POINT, cell TEXT AS (ST_GeoHash(spot, 5)))"}
    with Cluster() as source:
        for name, text in {**newer, "plain": "CREATE TABLE t (a TEXT, distance INT AS (LENGTH(a)), CHECK (distance > 0))"}.items():
            source.mysql(f"CREATE DATABASE {name}; USE {name}; {text}")
        source.tool("backup", str(tmp_path))
    with contextlib.ExitStack() as stack:
        cluster = Cluster()
        start(cluster, fixtures.FOLDER / "0.9.0/encrypted.tar.xz", stack)
        restore = ("restore", str(tmp_path), "--master-key", "none", "--database")
        cluster.tool(*restore, "plain")
        with fixtures.Session(cluster) as session:
            assert session.answer("ALTER TABLE plain.t COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK=2'") == ["ERROR 1235"]
        for name in newer:
            assert "before the upgrade is finished" in cluster.tool(*restore, name, check=False)
        cluster.tool("upgrade", "--finish")
        session = stack.enter_context(fixtures.Session(cluster))
        assert wait_until(lambda: session.answer(NEW_COLLATIONS[0]) == [])
        for name in newer:
            cluster.tool(*restore, name)


def test_only_a_stored_function_computes_a_distance_before_the_upgrade_is_finished():
    """The shards of release 0.9 lack the instruction, and its SQL daemons lack the functions."""
    call = "distance(v, v, 'DOT')"
    refused = (f"SELECT * FROM spots ORDER BY {call} LIMIT 1", "CREATE VIEW sizes AS SELECT VECTOR_DIM(v) FROM spots",
               *(f"CREATE TABLE early (v BLOB, d DOUBLE {use} ({call} < 1))" for use in ("AS", "DEFAULT", ", CHECK")))
    with contextlib.ExitStack() as stack:
        cluster = Cluster()
        start(cluster, fixtures.FOLDER / "0.9.0/encrypted.tar.xz", stack)
        answer = stack.enter_context(fixtures.Session(cluster)).answer
        assert answer("USE shop") == answer("CREATE TABLE spots (v BLOB) SELECT x'0000803F' AS v") == []
        assert [answer(text) for text in refused] == [["ERROR 1235"]] * len(refused)
        assert answer("CREATE FUNCTION distance(a BLOB, b BLOB, unit TEXT) RETURNS INT NO SQL RETURN 7") == []
        assert answer(f"SELECT {call} FROM spots") == ["7"]
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: answer(f"SELECT {call} = -1, distance(1, 2, 'km') FROM spots") == ["1|7"])


def test_only_new_ujis_columns_lose_the_full_width_backslash():
    columns = "(code CHAR(1) PRIMARY KEY, member ENUM('＼')) CHARSET ujis SELECT '＼' AS code, '＼' AS member"
    with contextlib.ExitStack() as stack:
        cluster = Cluster()
        start(cluster, fixtures.FOLDER / "0.9.0/encrypted.tar.xz", stack)
        connection = stack.enter_context(connect(cluster.port))
        run(connection, f"CREATE TABLE shop.early {columns}")
        cluster.tool("upgrade", "--finish")
        assert wait_until(lambda: run(connection, "SELECT HEX(CONVERT('＼' USING ujis))") == (("3F",),))
        run(connection, f"CREATE TABLE shop.late {columns}")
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
