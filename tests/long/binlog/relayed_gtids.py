#!/usr/bin/env python3
"""relayed_gtids.py: transactions keep their GTIDs on the way from MySQL through two clusters to MySQL (A2, S9).

    first MySQL --> east --> west --> last MySQL, which later moves to the primary after each switchover

The last line is "N passed, M failed".
"""
import concurrent.futures
import os
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import TOOL, Cases, Cluster, expect, import_from, output_of, wait_until  # noqa: E402
from queries import error_of, run  # noqa: E402
from replica import CHANGES, catch_up, connect, expect_equal, run_all, value  # noqa: E402

(launch,) = import_from("differential/isolation", "launch")

MYSQL_OPTIONS = ("--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--character-set-server=utf8mb4")
CLUSTER_OPTIONS = ("--storage", "1", "--replicas", "1", "--shards", "4", "--sql", "2", "--binlog")
# Twenty small events change more bytes than the journal of a batch holds.
WIDE = ("CREATE TABLE wide (id INT PRIMARY KEY, n INT, b LONGBLOB)\nINSERT INTO wide VALUES (1, 0, REPEAT('x', 500000))\n"
        + "UPDATE wide SET n = n + 1\n" * 20)
CASCADES = "\n".join(f"UPDATE parent SET id = {new} WHERE id = {old}\nUPDATE child SET id = id + 100 WHERE parent = {new}"
                     for old, new in ((1, 7), (7, 8)))


def follow(replica, source):
    run_all(replica, f"STOP REPLICA\nCHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {source.port}, "
                     "SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1\nSTART REPLICA")


def logged_gtids(server):
    """Returns the server id and the GTID of each transaction in the binlog."""
    return [(row[3], row[5]) for file, *_ in run(server, "SHOW BINARY LOGS") for row in run(server, f"SHOW BINLOG EVENTS IN '{file}'")
            if row[2].startswith("Gtid")]


def pass_along(servers, database, settings):
    with connect(servers[0].port) as session:
        run_all(session, f"SET {settings}\nCREATE DATABASE {database}\nUSE {database}\n{CHANGES}\n{CASCADES}\n{WIDE}ANALYZE TABLE wide")
    for source, replica in zip(servers, servers[1:]):  # Each has a backlog, and so applies batches.
        follow(replica, source)
        catch_up(source, replica)
        run(replica, "STOP REPLICA")
        expect_equal(source, replica, database)
        expect(logged_gtids(replica) == logged_gtids(source), f"port {replica.port} has {value(replica, 'SELECT @@gtid_executed')}")


def load_through_mysqlbinlog(source):
    def client(name, port, *arguments, text=None):
        command = [os.path.join(launch.mysql_directory(), "bin", name), "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uroot", *arguments]
        return subprocess.run(command, input=text, stdout=subprocess.PIPE, check=True).stdout

    text = client("mysqlbinlog", source.port, "--read-from-remote-server", value(source, "SHOW BINARY LOG STATUS"))
    with Cluster("--embedded", "--binlog") as cluster, connect(cluster.port) as target:
        for _ in range(2):  # The second time, every transaction is skipped.
            client("mysql", cluster.port, "--binary-mode", text=text)
            expect_equal(source, target, "tagged")
            expect([gtid for _, gtid in logged_gtids(target)] == [gtid for _, gtid in logged_gtids(source)],
                   f"the cluster has {value(target, 'SELECT @@gtid_executed')}")


def move_with_the_primary(east, west, consumer):
    def write():
        connections = [connect(east.port), connect(west.port)]
        while not stops.wait(0.002):
            acknowledged.extend(each.port for each in connections if error_of(each, "INSERT INTO moving.t VALUES (1)") is None)

    stops, acknowledged = threading.Event(), []
    run_all(east, "RESET REPLICA ALL\nCREATE DATABASE moving\nCREATE TABLE moving.t (n INT)")
    run_all(west, "SET GLOBAL super_read_only = ON\nSTART REPLICA")
    follow(consumer, east)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(write) for _ in range(4)]
        try:
            for old, new in ((east, west), (west, east)):
                expect(wait_until(lambda: acknowledged[-200:] == [old.port] * 200), "the primary takes no writes")
                output_of([TOOL, "switchover", f"127.0.0.1:{old.port}", f"127.0.0.1:{new.port}"])
                follow(consumer, new)
        finally:
            stops.set()
        for writer in writers:
            writer.result()
    catch_up(east, consumer)
    count = value(consumer, "SELECT COUNT(*) FROM moving.t")
    expect(count == len(acknowledged), f"MySQL has {count} of {len(acknowledged)} rows")
    expect(logged_gtids(consumer) == logged_gtids(east), "MySQL has other transactions than the primary")


def main():
    cases = Cases()
    with launch.private_mysql("--server-id=1", *MYSQL_OPTIONS) as first, launch.private_mysql("--server-id=2", *MYSQL_OPTIONS) as last, \
            Cluster(*CLUSTER_OPTIONS) as east, Cluster(*CLUSTER_OPTIONS) as west:
        servers = [connect(port) for port in (first, east.port, west.port, last)]
        for mysql in (servers[0], servers[-1]):
            run(mysql, "RESET BINARY LOGS AND GTIDS")
        cases.run("a chain has the same transactions everywhere", pass_along, servers, "plain", "binlog_row_image = FULL")
        cases.run("so it has with tags and minimal images", pass_along, servers, "tagged",
                  "binlog_row_image = MINIMAL, gtid_next = 'AUTOMATIC:blue'")
        cases.run("so has a cluster that loads the output of mysqlbinlog", load_through_mysqlbinlog, servers[0])
        cases.run("MySQL moves to the new primary, and back", move_with_the_primary, *servers[1:])
    cases.end()


if __name__ == "__main__":
    main()
