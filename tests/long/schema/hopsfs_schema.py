#!/usr/bin/python3
"""hopsfs_schema.py SECONDS: loads HopsFS's schema and its update scripts unchanged, and dumps and reloads the result.

The environment variable HOPSFS_SCHEMA names the folder `schema` of a checkout of
https://github.com/hopshadoop/hops-metadata-dal-impl-ndb. The test is skipped without it. It ignores SECONDS.
"""
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect  # noqa: E402
from database_contents import Server, definitions, expect_same  # noqa: E402

TABLES_MIN = 50


def scripts_of(folder):
    """Returns schema.sql, and then the update scripts in the order of their versions."""
    updates = sorted(folder.glob("update-schema_*.sql"), key=lambda path: [int(number) for number in re.findall(r"\d+", path.name)])
    return [folder / "schema.sql", *updates]


def check_engines(server):
    engines = server.sql("SELECT engine FROM information_schema.tables WHERE table_schema = 'hops'").split()
    expect(len(engines) >= TABLES_MIN and set(engines) == {"ndbcluster"}, f"the tables have the engines {engines}")


def check_routing(server):
    """HopsFS lists a directory by its partition, and expires retries by a column that ends their primary key."""
    for query in "hdfs_inodes WHERE partition_id = 7 AND parent_id = 7", "hdfs_retry_cache_entry WHERE epoch = 7":
        plan = server.sql(f"EXPLAIN FORMAT=TREE SELECT * FROM {query}", "hops")
        expect("shards: 1 of 4" in plan, plan)


def check_dump(server):
    dump = subprocess.run(["mariadb-dump", *server.options, "--databases", "hops"], capture_output=True, check=True)
    with Cluster("--embedded") as cluster:
        copy = Server(cluster.port)
        copy.sql(dump.stdout, timeout=600)
        expect_same(*({"definitions": definitions(each, "hops")} for each in (server, copy)))


def main():
    cases = Cases()
    if not os.environ.get("HOPSFS_SCHEMA"):
        print("skipped: HOPSFS_SCHEMA does not name the folder with HopsFS's schema.sql")
        cases.end()
    with Cluster("--shards", "4", "--sql", "2") as cluster:
        server = Server(cluster.port)
        server.sql("CREATE DATABASE hops")
        for script in scripts_of(pathlib.Path(os.environ["HOPSFS_SCHEMA"])):
            cases.run(script.name, server.sql, script.read_bytes(), "hops")
        cases.run("all tables are NDB tables", check_engines, server)
        cases.run("the shard keys route statements", check_routing, server)
        cases.run("a dump loads again", check_dump, server)
    cases.end()


if __name__ == "__main__":
    main()
