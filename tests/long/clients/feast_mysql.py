#!/usr/bin/env python3
"""feast_mysql.py [SECONDS]: Feast's unmodified MySQL online store works against a cluster.

The account has the privileges that docs/interfaces/feature-serving.md grants. SECONDS is ignored.

    FEAST_DIRECTORY=DIR   use this installation of Feast and PyMySQL, instead of one that micromamba makes
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import PROGRAMS, Cases, Cluster, Skipped, conda_installation, output_of  # noqa: E402
from redis_programs import FEAST_PACKAGES  # noqa: E402


def serves_features():
    feast = conda_installation("FEAST_DIRECTORY", "feast", *FEAST_PACKAGES)
    if not feast:
        raise Skipped("install micromamba, or set FEAST_DIRECTORY to a directory that has bin/feast")
    with Cluster("--shards", "4", "--sql", "2", "--memory", "1G") as cluster:
        cluster.mysql("CREATE DATABASE feast; CREATE USER feast IDENTIFIED BY 'secret'; GRANT ALL ON feast.* TO feast")
        output_of([f"{feast}/bin/python", f"{PROGRAMS}/feast_store.py", "mysql", str(cluster.port), "feast", "secret"], cwd=cluster.directory)


if __name__ == "__main__":
    cases = Cases()
    cases.run("Feast creates, fills, reads and drops its tables", serves_features)
    cases.end()
