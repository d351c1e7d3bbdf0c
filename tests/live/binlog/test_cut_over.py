"""The statements with which gh-ost swaps two tables lose no write. tests/long/schema/gh_ost.py runs the real program."""
from concurrent.futures import ThreadPoolExecutor

from ledger_writers import Writers, connect
from live import Cluster, wait_until
from queries import run


def test_the_rename_goes_before_the_waiting_writers():
    with Cluster("--binlog", "--sql", "2") as cluster, ThreadPoolExecutor() as pool:
        with Writers(cluster.sql_ports(), "d", row_count=40) as writers:
            locker, renamer = (connect(port, "d") for port in cluster.sql_ports())
            applier = connect(cluster.port, "d")
            run(applier, "CREATE TABLE _t_gho LIKE t")
            run(locker, "SELECT GET_LOCK('gh-ost.lock', 0)")
            run(applier, "CREATE TABLE _t_del (id INT AUTO_INCREMENT PRIMARY KEY) COMMENT 'ghost-cut-over-sentry'")
            run(locker, "LOCK TABLES t WRITE, _t_del WRITE")
            run(applier, "INSERT INTO _t_gho VALUES " + ",".join(map(str, run(locker, "SELECT * FROM t"))))
            rename = pool.submit(run, renamer, "RENAME /* gh-ost */ TABLE t TO _t_del, _t_gho TO t")
            assert wait_until(lambda: run(applier, "SELECT id FROM information_schema.processlist WHERE id <> CONNECTION_ID()"
                                                   " AND state LIKE '%metadata lock%' AND info LIKE '%rename%'"))
            assert run(applier, "SELECT IS_USED_LOCK('gh-ost.lock')") == run(locker, "SELECT CONNECTION_ID()")
            run(locker, "DROP TABLE IF EXISTS _t_del")
            run(locker, "UNLOCK TABLES")
            rename.result(30)
        assert dict(run(applier, "SELECT * FROM t")) == writers.rows
