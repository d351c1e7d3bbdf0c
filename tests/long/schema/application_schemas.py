#!/usr/bin/python3
"""application_schemas.py SECONDS: loads the schemas of large applications into Tessera and MariaDB, and compares the contents.

The test downloads the applications' Debian packages and unpacks them without installing them. Kea has the most
stored code (about 60 triggers and procedures), so the test also runs that code on both servers. Zabbix has the most
tables and rows. The test ignores SECONDS and takes some minutes.
"""
import glob
import gzip
import os
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
from live import Cases, Cluster, expect, mariadb, output_of  # noqa: E402
from database_contents import Server, expect_same  # noqa: E402

SCHEMAS = {  # The SQL files of each package, in the order in which they are loaded.
    "kea-admin": ["usr/share/kea/scripts/mysql/dhcpdb_create.mysql"],
    "zabbix-server-mysql": [f"usr/share/zabbix-server-mysql/{name}.sql.gz" for name in ("schema", "images", "data")],
    "bacula-director-mysql": ["usr/share/dbconfig-common/data/bacula-director-mysql/install/mysql"],
    "pdns-backend-mysql": ["usr/share/pdns-backend-mysql/schema/schema.mysql.sql"],
    "roundcube-core": ["usr/share/roundcube/SQL/mysql.initial.sql"],
    "tt-rss": ["usr/share/dbconfig-common/data/tt-rss/install/mysql"],
}
ALIKE = "SET GLOBAL log_bin_trust_function_creators = 1; SET timestamp = 1700000000, time_zone = '+00:00';\n"
LEASES = """
    SET timestamp = 1700000000;
    CALL createAuditRevisionDHCP4('2024-01-01', 'all', 'a change', 0);
    INSERT INTO dhcp4_subnet (subnet_id, subnet_prefix, modification_ts, valid_lifetime) VALUES (1, '192.0.2.0/24', '2024-01-01', 3600);
    INSERT INTO dhcp4_subnet_server VALUES (1, 1, '2024-01-01');
    INSERT INTO dhcp4_pool (start_address, end_address, subnet_id, modification_ts) VALUES (1, 100, 1, '2024-01-01');
    UPDATE dhcp4_subnet SET valid_lifetime = 7200, modification_ts = '2024-01-02' WHERE subnet_id = 1;
    INSERT INTO lease4 (address, hwaddr, valid_lifetime, expire, subnet_id, state)
        WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 900)
        SELECT i, UNHEX(LPAD(HEX(i), 12, '0')), 3600, '2030-01-01', 1, i % 3 FROM n;
    UPDATE lease4 SET state = 1 WHERE address % 5 = 0;
    DELETE FROM lease4 WHERE address % 7 = 0;
    SELECT * FROM lease4_stat; CALL lease4DumpHeader(); CALL lease4DumpData();
    DELETE FROM dhcp4_subnet WHERE subnet_id = 1;
    SELECT object_type, object_id, modification_type FROM dhcp4_audit ORDER BY id;
"""


def unpack(package, directory):
    target = os.path.join(directory, package)
    os.makedirs(target)
    output_of(["apt-get", "download", package], cwd=target, timeout=300)
    output_of(["dpkg", "-x", *glob.glob(f"{target}/*.deb"), target])
    text = ""
    for name in SCHEMAS[package]:
        opens = gzip.open if name.endswith(".gz") else open
        with opens(os.path.join(target, name), "rt", encoding="utf-8") as file:
            text += file.read()
    return text


def compared(server, name):
    """Returns the contents of the database without the parts in which MariaDB differs from MySQL. MariaDB shows
    literals in stored programs without backslashes, and it treats REFERENCES in a column definition as a foreign
    key."""
    found = server.contents(name)
    for part in ("routines", "triggers"):
        found[part] = [row.replace("\\", "") for row in found[part]]
    del found["foreign keys"]
    return found


def load(package, servers, directory):
    name, text = package.split("-")[0], unpack(package, directory)
    for server in servers:
        server.make(name)
        server.sql(ALIKE + text, name, timeout=1200)
    expect_same(*(compared(server, name) for server in servers))


def lease(servers):
    said = [server.sql(LEASES, "kea") for server in servers]
    expect(said[0] == said[1], f"one says\n{said[0][:1000]}\nand the other\n{said[1][:1000]}")
    expect_same(*(compared(server, "kea") for server in servers))


def main():
    cases = Cases()
    with tempfile.TemporaryDirectory() as directory, mariadb() as port, Cluster("--storage", "2", "--replicas", "2") as cluster:
        servers = (Server(port), Server(cluster.port))
        for package in SCHEMAS:
            cases.run(package, load, package, servers, directory)
        cases.run("Kea's triggers and procedures at work", lease, servers)
    cases.end()


if __name__ == "__main__":
    main()
