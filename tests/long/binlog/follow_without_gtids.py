#!/usr/bin/env python3
"""follow_without_gtids.py: a cluster follows and imports a MySQL 8.4 that has no GTIDs (A1). The last line is "N passed, M failed"."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import TOOL, Cases, Cluster, expect, import_from, output_of  # noqa: E402
from queries import error_of, run  # noqa: E402
from replica import CHANGES, catch_up, connect, expect_equal, run_all, status, stopped_status, value  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")


def client(name, port, *options, **more):
    program = os.path.join(launch.mysql_directory(), "bin", name)
    return subprocess.run([program, "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", *options], stdout=subprocess.PIPE, check=True, **more).stdout


class Pair:
    def __init__(self, cluster, port):
        self.mysql, self.tessera = connect(port), connect(cluster.sql_ports()[0])

    def position(self):
        return run(self.mysql, "SHOW BINARY LOG STATUS")[0][:2]

    def make(self, script):
        with connect(self.mysql.port, database="shop") as session:
            run_all(session, script)
        expect(value(self.tessera, f"SELECT SOURCE_POS_WAIT{(*self.position(), 60)}") == 0, str(status(self.tessera)))
        expect_equal(self.mysql, self.tessera, "shop")

    def starts_from_a_dump(self):
        run_all(self.mysql, "CREATE DATABASE shop\nUSE shop\nCREATE TABLE t (a INT)\nINSERT INTO t VALUES (1)")
        client("mysql", self.tessera.port, input=client("mysqldump", self.mysql.port, "--single-transaction", "--source-data", "-B", "shop"))
        run_all(self.tessera, f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {self.mysql.port}, SOURCE_USER = 'root'\n"
                              "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ('percona.%')\nSTART REPLICA")
        self.make(f"SET binlog_transaction_compression = ON\nFLUSH LOGS\n{CHANGES}\nFLUSH LOGS")

    def stops_at_a_position(self):
        run(self.tessera, "STOP REPLICA")
        run(self.mysql, "INSERT INTO t VALUES (2)")
        file, offset = self.position()
        run_all(self.mysql, f"INSERT INTO t VALUES (3)\nPURGE BINARY LOGS TO '{file}'")
        run(self.tessera, f"START REPLICA UNTIL SOURCE_LOG_FILE = '{file}', SOURCE_LOG_POS = {offset}")
        expect(stopped_status(self.tessera)["Exec_Source_Log_Pos"] == offset, str(status(self.tessera)))
        expect(value(self.tessera, "SELECT MAX(a) FROM shop.t") == 2, "the rows are not those of the position")

    def skips_one_transaction(self):
        run_all(self.tessera, "INSERT INTO shop.t VALUES (3)\nSET GLOBAL sql_replica_skip_counter = 1\nSTART REPLICA")
        self.make("INSERT INTO t VALUES (4)")

    def skips_filtered_statements(self):
        self.make("CREATE DATABASE percona\nCREATE TABLE percona.sums (a SERIAL, b DOUBLE)\nSET binlog_format = STATEMENT\n"
                  "REPLACE INTO percona.sums (b) SELECT RAND() FROM t\nUPDATE percona.sums s JOIN t USING (a) SET s.b = 1")
        run_all(self.mysql, "SET binlog_format = STATEMENT\nDELETE FROM t WHERE a = 0\nSET binlog_format = ROW")
        expect(stopped_status(self.tessera)["Last_SQL_Errno"] == 1235, str(status(self.tessera)))
        run_all(self.tessera, "SET GLOBAL sql_replica_skip_counter = 1\nSTART REPLICA")

    def enforces_partial_revokes(self):
        self.make("SET GLOBAL partial_revokes = ON\nCREATE USER most, heir\nGRANT SELECT ON *.* TO most WITH GRANT OPTION\n"
                  "REVOKE SELECT ON shop.* FROM most\nGRANT SELECT ON *.* TO heir AS most")
        with connect(self.tessera.port, user="heir") as heir:
            expect(error_of(heir, "SELECT * FROM shop.t") == 1142, "the restriction does not hold")
            run(heir, "SELECT * FROM mysql.user")
        self.make("DROP USER most, heir")

    def imports(self):
        self.make("CREATE DATABASE moved\nCREATE TABLE moved.t (a INT)\nINSERT INTO moved.t VALUES (1)")
        with Cluster() as cluster, connect(cluster.port) as new:
            command = [TOOL, "import", f"mysql://root@127.0.0.1:{self.mysql.port}/moved", "--data", cluster.data]
            output_of(command)
            self.make("FLUSH LOGS\nINSERT INTO moved.t VALUES (2)")
            output_of([*command, "--cut-over"])
            expect_equal(self.mysql, new, "moved")
        run(self.mysql, "SET GLOBAL read_only = OFF")

    def moves_to_gtids(self):
        for mode in ("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"):
            self.make(f"SET GLOBAL enforce_gtid_consistency = ON\nSET GLOBAL gtid_mode = {mode}\nINSERT INTO t VALUES (5)")
        for automatic in (1, 0):
            run_all(self.tessera, f"STOP REPLICA\nCHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = {automatic}\nSTART REPLICA")
            self.make("INSERT INTO t VALUES (6)")
            catch_up(self.mysql, self.tessera)


def main():
    cases = Cases()
    with launch.private_mysql() as port, Cluster("--sql", "2") as cluster:
        pair = Pair(cluster, port)
        for stage in (pair.starts_from_a_dump, pair.stops_at_a_position, pair.skips_one_transaction, pair.skips_filtered_statements,
                      pair.enforces_partial_revokes, pair.imports, pair.moves_to_gtids):
            cases.run(stage.__name__.replace("_", " "), stage)
    cases.end()


if __name__ == "__main__":
    main()
