"""A data directory whose dictionary is still in meta.sqlite (CLUSTER_FORMAT 1).

old_directory.tar.xz holds the files of an embedded server that ran STATEMENTS, and was killed while
a schema change waited for a running statement. To write the archive again, run this file with the
build directory of a release that has that format.
"""
import contextlib
import os
import re
import signal
import sys
import tarfile
import threading

import pymysql

from live import EMBEDDED, Cluster, wait_until

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "old_directory.tar.xz")
STATEMENTS = (
    "CREATE DATABASE d",
    "CREATE TABLE d.parent (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20), UNIQUE (name))",
    "CREATE TABLE d.child (id INT PRIMARY KEY, parent INT, CHECK (id > 0), "
    "FOREIGN KEY (parent) REFERENCES d.parent (id) ON DELETE CASCADE)",
    "CREATE TABLE d.parts (id INT PRIMARY KEY, n INT) PARTITION BY HASH (id) PARTITIONS 3",
    "CREATE TABLE d.changing (id INT PRIMARY KEY, n INT)",
    "CREATE TABLE d.rest (n INT)",
    "INSERT INTO d.parent (name) VALUES ('ann'), ('bob')",
    "INSERT INTO d.child VALUES (1, 1), (2, 2)",
    "INSERT INTO d.parts VALUES (1, 1), (2, 2), (3, 3)",
    "INSERT INTO d.changing VALUES (1, 30), (2, 20), (3, 10)",
    "CREATE VIEW d.names AS SELECT name FROM d.parent",
    f"CREATE FUNCTION d.long_text() RETURNS INT DETERMINISTIC RETURN LENGTH('{'x' * 20000}')",
    "CREATE PROCEDURE d.count_parts() SELECT COUNT(*) FROM d.parts",
    "CREATE TRIGGER d.doubles BEFORE INSERT ON d.parts FOR EACH ROW SET NEW.n = 2 * NEW.n",
    "CREATE ROLE reader", "GRANT SELECT ON d.names TO reader",
    "CREATE USER ann IDENTIFIED BY 'secret' DEFAULT ROLE reader",
    "SET PERSIST max_connections = 77",
    "CREATE TABLE mysql.event_ruX (event JSON, due TINYINT PRIMARY KEY, started POINT, daemon BIT, token TINYINT)",
    "CREATE EVENT d.once ON SCHEDULE AT CURRENT_TIMESTAMP ON COMPLETION PRESERVE DO INSERT INTO d.rest VALUES (1)",
    "CREATE EVENT d.often ON SCHEDULE EVERY 1 SECOND DO DO 1",
)


def old_cluster():
    """Returns a Cluster with a copy of the old directory. It is not started yet."""
    return unpack(ARCHIVE, Cluster(*EMBEDDED))


def unpack(archive_path, cluster):
    """Fills the directory of a cluster that is not started yet from an archive, and returns the cluster."""
    with tarfile.open(archive_path) as archive:
        for member in archive:
            path = os.path.join(cluster.data, member.name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            contents = archive.extractfile(member).read()
            if member.name == "cluster.conf":
                contents = re.sub(rb"(?m)^(ports = )\d+", lambda found: found[1] + b"%d" % cluster.port, contents)
            with open(path, "wb") as file:
                file.write(contents)
    return cluster


def run(cluster, statement):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        cursor = connection.cursor()
        cursor.execute(statement)
        return cursor.fetchall()


def run_until_killed(cluster, statement):
    with contextlib.suppress(pymysql.MySQLError):
        run(cluster, statement)


def pack(cluster, archive_path):
    with tarfile.open(archive_path, "w:xz") as archive:
        for folder, _, names in os.walk(cluster.data):
            for name in filter(re.compile(r"cluster\.conf|meta\.sqlite(-wal)?|checkpoint-.*|.*\.redo").fullmatch, names):
                path = os.path.join(folder, name)
                member = tarfile.TarInfo(os.path.relpath(path, cluster.data))
                member.size = os.path.getsize(path)
                with open(path, "rb") as file:
                    archive.addfile(member, file)


def write_archive(build):
    with Cluster(*EMBEDDED, "--memory", "256M", build=build) as cluster:
        for statement in STATEMENTS:
            run(cluster, statement)
        once = "SELECT status FROM information_schema.events WHERE event_name = 'once'"
        assert wait_until(lambda: run(cluster, once) == (("DISABLED",),))
        for statement in ("SELECT SLEEP(600) FROM d.parent", "ALTER TABLE d.changing ADD INDEX by_n (n)"):
            threading.Thread(target=run_until_killed, args=(cluster, statement), daemon=True).start()
            assert wait_until(lambda: (statement,) in run(cluster, "SELECT info FROM information_schema.processlist"))
        assert wait_until(lambda: '"schema_change":true' in cluster.tool("status", "--json").replace(" ", ""))
        os.kill(cluster.pid("sql1"), signal.SIGSTOP)
        pack(cluster, ARCHIVE)
        os.kill(cluster.pid("sql1"), signal.SIGKILL)


if __name__ == "__main__":
    write_archive(sys.argv[1])
