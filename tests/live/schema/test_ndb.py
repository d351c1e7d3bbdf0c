"""Definitions for NDB on a cluster of several shards: their routing, and their way through dumps, backups and the binlog.

tests/sql/tables/ndb.test has the rules of the statements, and tests/long/schema/hopsfs_schema.py loads a real schema.
"""
import random
import subprocess

import pymysql
import pytest

from bucket_mover import BucketMover
from database_contents import Server, definitions, expect_same
from live import EMBEDDED, TOOL, Cluster, output_of, wait_until
from queries import run

SHARDS = 4
SCRIPT = """CREATE DATABASE fs; USE fs;
DELIMITER $$
CREATE PROCEDURE provide()
BEGIN
    IF (SELECT COUNT(*) FROM information_schema.FILES WHERE LOGFILE_GROUP_NAME = 'lg') = 0 THEN
        CREATE LOGFILE GROUP lg ADD UNDOFILE 'undo.log' INITIAL_SIZE = 16M ENGINE ndbcluster;
        CREATE TABLESPACE ts ADD DATAFILE 'first.dat' USE LOGFILE GROUP lg INITIAL_SIZE = 32M ENGINE ndbcluster;
    END IF;
END$$
CALL provide$$
CALL provide$$
DELIMITER ;
ALTER TABLESPACE ts ADD DATAFILE 'second.dat' INITIAL_SIZE = 64M ENGINE NDB;
CREATE TABLE owners (site INT, name VARCHAR(20), id INT AUTO_INCREMENT, kind ENUM('usér', 'group') DEFAULT 'usér',
    PRIMARY KEY (site, name) USING HASH, UNIQUE KEY (id) USING HASH)
    ENGINE=ndbcluster DEFAULT CHARSET=latin1 COLLATE=latin1_general_cs COMMENT='NDB_TABLE=READ_BACKUP=1'
    /*!50100 PARTITION BY KEY (name) */;
CREATE TABLE files (id INT, owner INT, size BIGINT COLUMN_FORMAT FIXED, data VARBINARY(99) STORAGE DISK,
    PRIMARY KEY (id, owner), FOREIGN KEY (owner) REFERENCES owners (id) ON DELETE CASCADE)
    TABLESPACE ts STORAGE DISK ENGINE NDB PARTITION BY KEY (owner) PARTITIONS 8;
SET default_storage_engine = NDB;
CREATE TABLE retries (client INT, serial INT, PRIMARY KEY (client, serial)) ROW_FORMAT=FIXED MAX_ROWS=1000000;
INSERT INTO owners (site, name, id) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 40)
    SELECT i % 3, CONCAT('é', i), i FROM n;
INSERT INTO files SELECT a.id, b.id, a.id * b.id, MD5(a.id) FROM owners a, owners b WHERE a.id <= 5;
INSERT INTO retries SELECT id, owner FROM files;
ALTER TABLE retries ADD (epoch BIGINT NOT NULL DEFAULT 0);
UPDATE retries SET epoch = serial % 7;
ALTER TABLE retries DROP PRIMARY KEY;
ALTER TABLE retries ADD PRIMARY KEY (client, serial, epoch) PARTITION BY KEY (epoch);
DELETE FROM owners WHERE name = 'é7';
"""
FILES = "SELECT file_name, tablespace_name, logfile_group_name, initial_size, extra FROM information_schema.FILES ORDER BY 1"


def connect(cluster, database="fs"):
    return pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database=database, autocommit=True, read_timeout=120)


def requests(connection, sql):
    """Runs the statement, and returns how many requests to shards it has made."""
    status = "SHOW SESSION STATUS LIKE 'Tessera_shard_requests'"
    before = int(run(connection, status)[0][1])
    run(connection, sql)
    return int(run(connection, status)[0][1]) - before


def state_of(cluster):
    server = Server(cluster.port)
    return {**server.contents("fs"), "definitions": definitions(server, "fs"), "FILES": server.sql(FILES).splitlines()}


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--shards", str(SHARDS), "--sql", "2", "--binlog", "--durability", "replicated") as cluster:
        Server(cluster.port).sql(SCRIPT)
        yield cluster


@pytest.fixture
def target():
    with Cluster(*EMBEDDED) as target:
        yield target


def test_a_statement_that_fixes_the_shard_key_asks_one_shard(cluster):
    with connect(cluster) as connection:
        for sql in ("SELECT * FROM retries WHERE epoch = 3", "SELECT COUNT(*) FROM retries WHERE client > 2 AND epoch = 3",
                    "SELECT * FROM retries WHERE (client, serial, epoch) = (1, 3, 3)", "SELECT * FROM owners WHERE name = 'é9'",
                    "DELETE FROM retries WHERE epoch = 99"):
            assert requests(connection, sql) == 1, sql
        assert requests(connection, "SELECT * FROM retries WHERE client = 1") == SHARDS
        assert run(connection, "SELECT COUNT(*), SUM(owner = 7) FROM files") == ((195, 0),)


def test_a_dump_loads_again(cluster, target):
    server = Server(cluster.port)
    dump = subprocess.run(["mariadb-dump", *server.options, "--routines", "--databases", "fs"], capture_output=True, check=True)
    Server(target.port).sql(dump.stdout)
    expect_same(state_of(cluster), state_of(target))
    target.restart()
    expect_same(state_of(cluster), state_of(target))


def test_a_backup_is_restored(cluster, target, tmp_path):
    output_of([TOOL, "backup", tmp_path / "store", "--data", cluster.data])
    output_of([TOOL, "restore", tmp_path / "store", "--data", target.data])
    expect_same(state_of(cluster), state_of(target))


def test_a_replica_gets_the_same_definitions(cluster, target):
    target.mysql(f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {cluster.port}, SOURCE_USER = 'root',"
                 " SOURCE_AUTO_POSITION = 1; START REPLICA")
    executed = cluster.mysql("SELECT @@GLOBAL.gtid_executed", "-N").strip()
    has_caught_up = f"SELECT GTID_SUBSET('{executed}', @@GLOBAL.gtid_executed)"
    assert wait_until(lambda: target.mysql(has_caught_up, "-N") == "1\n"), target.mysql("SHOW REPLICA STATUS\\G")
    expect_same(state_of(cluster), state_of(target))


PLAIN_COMMENTS = {"expiring": "TTL=0@ends", "ring": "MAX_ROWS_PER_PK=1", "everywhere": "FULLY_REPLICATED=1", "unknown": "COLOUR=red"}


def test_a_plain_comment_stays_plain_in_every_copy(target, tmp_path):
    """NDB-COMMENT-4"""
    def check_and_drop():
        for name, option in PLAIN_COMMENTS.items():
            assert f"PLAIN_COMMENT=1 */ COMMENT='NDB_TABLE={option}'" in target.mysql(f"SHOW CREATE TABLE d.{name}")
            assert target.mysql(f"SELECT COUNT(*) FROM d.{name}", "-N") == "2\n"
        target.mysql("DROP DATABASE d")

    with Cluster("--storage", "1", "--replicas", "1", "--shards", "1", "--binlog") as source:
        source.mysql("CREATE DATABASE d")
        for name, option in PLAIN_COMMENTS.items():
            source.mysql(f"""USE d; CREATE TABLE model (ring_idx INT PRIMARY KEY, ends DATETIME) COMMENT 'NDB_TABLE={option}' PLAIN_COMMENT=1;
                CREATE TABLE {name} LIKE model; DROP TABLE model; TRUNCATE {name};
                INSERT INTO {name} VALUES (1, '2001-01-01'), (5, '2001-01-01');
                ALTER TABLE {name} MODIFY ring_idx BIGINT; ALTER TABLE {name} ENGINE=NDB, ALGORITHM=COPY; ALTER TABLE {name} ENGINE=InnoDB""")
        dump = tmp_path / "dump.sql"
        dump.write_text(output_of(["mariadb-dump", *Server(source.port).options, "--databases", "d"]))
        Server(target.port).sql(dump.read_text())  # This client removes ordinary comments.
        check_and_drop()
        target.tool("import", str(dump))
        check_and_drop()
        source.tool("backup", str(tmp_path / "store"))
        target.tool("restore", str(tmp_path / "store"), "--database", "d")
        check_and_drop()
        target.tool("import", f"mysql://root@127.0.0.1:{source.port}")
        check_and_drop()


def random_statement(chance):
    a, b, v = chance.randrange(6), chance.randrange(6), chance.randrange(50)
    name, other = (chance.choice(("ann", "ANN", "bob", "cy", "x" * 700 + "1", "x" * 700 + "2")) for _ in range(2))
    where = chance.choice((f"name = '{name}'", f"name IN ('{name}', '{other}') AND b = {b}", f"b = {b}", f"a = {a}", f"u = {v}",
                           f"a = {a} AND b = {b} AND name = '{name}'", f"a > {a} AND name = '{name}' AND b IN ({a}, {b})",
                           f"v < {v} AND name = '{name}' AND b = {b}", f"u = {v} AND name = '{name}' AND b = {b}"))
    return chance.choice((
        f"INSERT INTO t VALUES ({a}, '{name}', {b}, {v}, NULL), ({b}, '{other}', {a}, {a}, NULL) ON DUPLICATE KEY UPDATE v = v + 1",
        f"REPLACE INTO t VALUES ({a}, '{name}', {b}, {v}, {v})",
        f"INSERT IGNORE INTO child SELECT {v}, a, name, b FROM t WHERE {where}",
        f"UPDATE t SET v = v + 1 WHERE {where}",
        f"UPDATE IGNORE t SET name = '{other}', b = {a} WHERE {where} ORDER BY a, name, b",
        f"DELETE FROM t WHERE {where} ORDER BY a, name, b LIMIT 1",
        f"SELECT * FROM t WHERE {where} ORDER BY a, name, b",
        f"SELECT COUNT(*), SUM(v) FROM t WHERE {where} FOR UPDATE",
        f"SELECT n, v FROM child JOIN t USING (a, name, b) WHERE {where} ORDER BY n, a, name, b"))


def outcome_of(connection, sql):
    try:
        with connection.cursor() as cursor:
            return cursor.execute(sql), cursor.fetchall()
    except pymysql.IntegrityError as error:
        return error.args[0]


def test_the_shard_key_changes_no_result_while_buckets_move(cluster):
    """The same statements run on NDB tables, whose shard keys skip parts of the primary key, and on ordinary ones."""
    chance = random.Random(28)
    for database, clause in ("plain", ""), ("keyed", "ENGINE=NDB PARTITION BY KEY (b, name)"):
        cluster.mysql(f"""CREATE DATABASE {database}; USE {database};
            CREATE TABLE t (a INT, name VARCHAR(710), b INT, v INT, u INT, PRIMARY KEY (a, name, b DESC), UNIQUE (u), KEY (v)) {clause};
            CREATE TABLE child (n INT, a INT, name VARCHAR(710), b INT, PRIMARY KEY (n, name, a, b),
                FOREIGN KEY (a, name, b) REFERENCES t (a, name, b) ON DELETE CASCADE ON UPDATE CASCADE) {clause}""")
    changes = {100: "ALTER TABLE t MODIFY v BIGINT", 200: "ALTER TABLE t ADD KEY (b) GLOBAL", 300: "ALTER TABLE t FORCE, ALGORITHM=COPY"}
    with connect(cluster, "plain") as plain, connect(cluster, "keyed") as keyed:
        with BucketMover(cluster, SHARDS):
            for number in range(400):
                sql = changes.get(number) or random_statement(chance)
                assert outcome_of(keyed, sql) == outcome_of(plain, sql), sql
        expect_same(*({table: run(connection, f"SELECT * FROM {table}") for table in ("t", "child")} for connection in (plain, keyed)))
        assert run(keyed, "SELECT COUNT(*) > 9 FROM child") == ((1,),)
        assert {row[3] for row in run(keyed, "CHECK TABLE t, child")} == {"OK"}
