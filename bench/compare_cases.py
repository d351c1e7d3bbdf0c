"""The measurements of bench/compare, and Tessera's aims for them."""
from typing import NamedTuple

TITLES = {"tessera8": "Tessera", "tessera1": "Tessera, 1 shard", "mysql": "MySQL", "mariadb": "MariaDB", "redis": "Redis",
          "duckdb": "DuckDB", "group": "Group Replication", "semisync": "Semi-synchronous", "galera": "Galera"}
OWN = "tessera8"
SQL, MYSQL, MARIADB, REDIS = (("tessera1", *names) for names in (["mysql", "mariadb"], ["mysql"], ["mariadb"], ["redis"]))
PEERS = ("group", "semisync", "galera")
QUERIES = [f"q{number}" for number in range(1, 23)]


class Case(NamedTuple):
    title: str
    mix: str
    others: tuple  # The servers that run it besides OWN.
    clients: int = 0  # 0 is the benchmark's default.
    aims: dict = {}  # The ratio that Tessera wants to reach against each server.


class Part(NamedTuple):
    """Cases that share their servers and their data."""
    benchmark: str
    api: str
    scale: float
    cases: list


TWICE = dict.fromkeys(PEERS, 2)
TPCH = Case("tpch", "all", (*MYSQL, "duckdb"), aims={"mysql": 8})
QUERY_AIMS = {"q18": {"mysql": 4}}

# Each of these loads a million rows or more.
SINGLE_PARTS = {
    "sysbench": Part("sysbench", "prepared", 25, [
        Case("sysbench, point_select", "point_select", SQL),
        Case("sysbench, point_select, 1 client", "point_select", MYSQL, 1, {"mysql": 1.3}),
        Case("sysbench, read_write", "read_write", SQL),
        Case("sysbench, write_only", "write_only", SQL),
        Case("sysbench, write_only, 1 client", "write_only", MYSQL, 1, {"mysql": 1})]),
    "unflushed": Part("sysbench", "prepared", 25, [
        Case("sysbench, read_write, no flush at commit", "read_write", MARIADB, 8, {"mariadb": 1.2}),
        Case("sysbench, write_only, no flush at commit", "write_only", MARIADB, 8, {"mariadb": 1})]),
    "tpcc": Part("tpcc", "prepared", 2, [Case("tpcc", "standard", SQL)]),
    "hopsfs": Part("hopsfs", "prepared", 10, [
        Case("hopsfs, spotify", "spotify", SQL),
        Case("hopsfs, write_heavy", "write_heavy", SQL)]),
    "keys": Part("keys", "library", 10, [
        Case("keys, 100 reads by libtessera", "read", SQL),
        Case("keys, 100 upserts by libtessera", "write", SQL)]),
    "strings": Part("keys", "redis", 10, [
        Case("keys, 100 pipelined GET", "read", REDIS),
        Case("keys, 100 pipelined SET", "write", REDIS, aims={"redis": 0.5})]),
    "features": Part("features", "text", 4, [Case("features, 5 x 100 rows as SQL text", "lookup", MYSQL)]),
    "hashes": Part("features", "redis-hash", 4, [Case("features, 5 x 100 pipelined HMGET", "lookup", REDIS)]),
    "tpch": Part("tpch", "text", 0.2, [TPCH]),
}
# These have less data, because one machine must load eleven copies of it.
PEER_PARTS = {
    "loopback": Part("sysbench", "prepared", 2.5, [
        Case("loopback, write_only, 1 client", "write_only", PEERS, 1),
        Case("loopback, write_only, 64 clients", "write_only", PEERS, 64, TWICE)]),
    "network": Part("sysbench", "prepared", 2.5, [
        Case("1 ms, point_select, 1 client", "point_select", PEERS, 1),
        Case("1 ms, write_only, 1 client", "write_only", PEERS, 1),
        Case("1 ms, read_write, 64 clients", "read_write", PEERS, 64, TWICE),
        Case("1 ms, write_only, 64 clients", "write_only", PEERS, 64, TWICE)]),
}
WORKLOAD_PARTS = SINGLE_PARTS | PEER_PARTS
FAULTS = {"killed": Case("failover, killed process", "", PEERS, aims=dict.fromkeys(PEERS, 1)),
          "silent": Case("failover, silent host", "", PEERS, aims=dict.fromkeys(PEERS, 1))}
PART_NAMES = [*WORKLOAD_PARTS, *FAULTS]
