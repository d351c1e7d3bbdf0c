"""Tests the web console's server without a browser: its process and port, SQL, and the Health page's documents.
security/test_console_access.py tests who may use it."""
import contextlib
import json
import os
import re
import signal
import socket

import pytest

from cluster.test_join import Machine
from console import Console
from live import EMBEDDED, ROOT, Cluster, free_port, wait_until
from prometheus import scrape, target_of

SLEEPERS = "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP%'"


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2", "--shards", "4") as running:
        running.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY); INSERT INTO d.t VALUES (1), (2), (3)")
        yield running


@pytest.fixture
def console(cluster):
    return Console(cluster.console_url(), ca_file=f"{cluster.data}/tls/ca.pem").log_in()


def test_up_and_status_print_the_address(cluster):
    url = cluster.console_url()
    assert url.startswith("https://127.0.0.1:")
    assert url in cluster.tool("status") and url in cluster.tool("up", "--background")


def test_every_file_of_the_pages_is_served(console):
    folder = os.path.join(ROOT, "tool/console/pages")
    assert "<script" in console.ok("/")
    for name in os.listdir(folder):
        if name.endswith((".js", ".css")):
            with open(os.path.join(folder, name)) as file:
                assert console.ok(f"/{name}") == file.read()
    assert console.request("/main.js").headers["Content-Type"].startswith("text/javascript")
    for path in ("/meson.build", "/../cluster.conf", "/%2e%2e/secret", "//etc/passwd", "/api/nothing"):
        assert console.request(path).status == 404


def test_metrics_need_neither_a_login_nor_tls(cluster):
    stranger = Console(cluster.console_url())
    assert "tessera_" in stranger.ok("/metrics", plain=True) and "tessera_" in stranger.ok("/metrics")


def test_a_result_has_columns_rows_and_warnings(console):
    result = console.sql("SELECT id, NULL AS n, '', 'é\"\\n<', x'00ff', 1 / 0 FROM t WHERE id = 2", database="d")
    assert result["rows"] == [["2", None, "", 'é"\n<', "0x00FF", None]]
    console.rows("CREATE TABLE d.bytes AS SELECT BINARY 'user:é' AS a, BINARY '0x1' AS b, BINARY 'a\\n' AS c")
    console.rows("ALTER TABLE d.bytes ADD d BIT(8) DEFAULT 65")
    assert console.rows("SELECT * FROM d.bytes") == [["user:é", "0x307831", "0x610A", "0x41"]]
    assert result["columns"][0] == {"name": "id", "type": "integer", "is_number": True}
    assert [warning["code"] for warning in result["warnings"]] == [1365] and not result["is_truncated"]
    assert console.sql("SELECT * FROM d.missing") == {"error": {"code": 1146, "message": "Table 'd.missing' doesn't exist"}}
    assert console.sql("SELECT 1; SELECT 2")["error"]["code"] == 1064
    assert console.request("/api/sql", {"sql": "SELECT 1", "database": "missing"}).body["error"]["code"] == 1049


def test_a_batch_shares_a_connection_that_no_later_request_sees(console):
    statements = ["SET @a = 7", "BEGIN", "DELETE FROM d.t", "wrong", "SELECT @a"]
    results = console.ok("/api/sql", {"statements": statements})["results"]
    assert results[2]["affected_rows"] == 3 and "error" in results[3] and results[4]["rows"] == [["7"]]
    assert len(console.ok("/api/sql", {"statements": statements, "stops_at_error": True})["results"]) == 4
    assert console.rows("SELECT @a, COUNT(*) FROM d.t FOR UPDATE") == [[None, "3"]]


def test_a_procedure_runs_to_its_end_although_its_result_is_cut(console):
    console.rows("CREATE PROCEDURE d.p() BEGIN SELECT * FROM d.t; SELECT 2; DO SLEEP(0.1); CREATE TABLE d.done (a INT); END")
    assert console.sql("CALL d.p()", rows_max=1, runs_stored_code=True)["is_truncated"]
    assert console.rows("SELECT * FROM d.done") == []


def test_results_are_bounded(console):
    endless = "SELECT a.id FROM " + ", ".join(f"d.t {name}" for name in "abcdefghijklmnopqrstuvwxyz")
    result = console.sql(endless)
    assert len(result["rows"]) == 1000 and result["is_truncated"]
    assert not console.sql("SELECT * FROM d.t", rows_max=3)["is_truncated"]
    cut, after = console.ok("/api/sql", {"statements": ["SELECT REPEAT('x', 1500000) FROM d.t", "SELECT 5"]})["results"]
    assert len(cut["rows"]) == 2 and cut["is_truncated"] and after["rows"] == [["5"]]
    assert "error" in console.sql("SELECT REPEAT('x', 40000000)")


@pytest.mark.parametrize("body", [b"", b"[1]", b"{", b"[" * 100000, {}, {"sql": 1}, {"statements": ["DO 1"] * 17}, {"statements": [None]},
                                  {"sql": "DO 1", "rows_max": 10001}, {"sql": "DO 1", "timeout_s": -1}], ids=lambda body: str(body)[:24])
def test_a_malformed_body_is_refused(console, body):
    assert console.request("/api/sql", body).status == 400


def test_statements_are_limited_and_cancelled_while_other_requests_go_on(cluster, console):
    watcher = Console(console.url).log_in()
    sleepers = [console.send("/api/sql", {"sql": "SELECT SLEEP(200)", "timeout_s": 200}) for _ in range(5)]
    assert wait_until(lambda: watcher.rows(SLEEPERS) == [["5"]])
    assert console.request("/api/sql", {"sql": "SELECT 1"}).status == 429
    assert console.health()["nodes"]
    sleepers.pop().close()
    assert wait_until(lambda: watcher.rows(SLEEPERS) == [["4"]])
    console.ok("/api/logout", {})
    assert wait_until(lambda: watcher.rows(SLEEPERS) == [["0"]])
    reply = watcher.request("/api/sql", {"sql": "SELECT SLEEP(200)", "timeout_s": 1})
    assert reply.status in (503, 504)  # On a busy machine, the time may be up before the login.
    assert wait_until(lambda: watcher.rows(SLEEPERS) == [["0"]])


def test_health_and_history_show_the_cluster_and_its_load(cluster, console):
    def has_load():
        cluster.mysql("SELECT 1; SELECT missing", "--force", check=False)
        console.health()
        names = ("statements", "errors", "p99_us", "short_delay_p99_us", "memory_used", "disk_used")
        return any(all(sample[name] for name in names) for sample in console.history("samples"))

    assert wait_until(has_load)
    health = console.health()
    nodes = {node["name"]: node for node in health["nodes"]}
    assert (health["health"], health["reason"], health["is_reduced"]) == ("healthy", "all rows have 2 copies", False)
    assert sorted(nodes) == ["meta1", "sql1", "sql2", "store1", "store2"]
    assert {"version", "uptime_seconds", "cpu_percent", "memory_used", "row_cache", "disk_free_bytes", "compaction_backlog_bytes",
            "rows", "lag"} <= set(nodes["store1"])
    assert [shard["copies"] for shard in health["shards"]] == [2] * 4
    assert sorted(nodes["store1"]["primary_of"] + nodes["store2"]["primary_of"]) == [shard["shard"] for shard in health["shards"]]


@pytest.mark.real_timeouts
def test_health_works_through_a_failover_and_an_outage():
    with Cluster("--sql", "2") as cluster:
        console, stranger = Console(cluster.console_url()).log_in(), Console(cluster.console_url())
        assert stranger.request("/api/health").status == stranger.request("/api/history", {"query": "samples"}).status == 401

        cluster.tool("kill", "sql1")
        cluster.tool("kill", "store1")
        assert wait_until(lambda: console.health() and "store1 is down" in console.events())
        assert wait_until(lambda: console.request("/api/sql", {"sql": "SELECT 1"}).status == 200)
        assert console.health()["next"] == f"tessera start --data {cluster.data}"

        for node in ("meta1", "store2", "sql2"):
            cluster.tool("kill", node)
        assert wait_until(lambda: stranger.request("/api/health").status == 200)
        reduced = stranger.health()
        assert reduced["health"] == "unavailable" and reduced["is_reduced"] and not reduced["can_log_in"]
        assert cluster.directory not in json.dumps(reduced) and "127.0.0.1" not in json.dumps(reduced)
        assert stranger.history("samples") and "tessera_" in stranger.ok("/metrics")
        assert stranger.try_login().status == 503 and stranger.request("/api/sql", {"sql": "SELECT 1"}).status == 401
        assert console.request("/api/sql", {"sql": "SELECT 1"}).status == 503 and not console.health()["is_reduced"]

        cluster.tool("start")
        assert console.rows("SELECT 1") == [["1"]]
        assert wait_until(lambda: stranger.request("/api/health").status == 401)


def test_the_console_is_supervised_and_keeps_its_port():
    """The console must not have the default port, because another test's cluster could take that during the restart."""
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):
            stack.enter_context(socket.create_server(("127.0.0.1", 3380)))
        cluster = stack.enter_context(Cluster(*EMBEDDED))
        url, pid = cluster.console_url(), cluster.pid("console")
        os.kill(pid, signal.SIGKILL)
        assert wait_until(lambda: cluster.tool("pid", "console", check=False).strip() != str(pid) and "console is at" in cluster.tool("status"))
        assert cluster.console_url() in (url, "https://127.0.0.1:3380")
        Console(cluster.console_url()).log_in()


def test_options_move_the_console_and_a_taken_port_stops_nothing():
    port = free_port()
    with socket.create_server(("127.0.0.9", port)) as taken, Cluster(*EMBEDDED, "--bind-address", "127.0.0.9", "--console-port", str(port)) as cluster:
        daemon = cluster.pid("sql1")
        assert re.search(f"console cannot listen on 127.0.0.9:{port}, which is in use", cluster.tool("status"))
        cluster.tool("start")
        taken.close()
        assert wait_until(lambda: f"https://127.0.0.9:{port}" in cluster.tool("status"))
        assert Console(cluster.console_url()).log_in().health()["nodes"][0]["role"] == "embedded"

        assert f"https://127.0.0.9:{port + 1}" in cluster.tool("up", "--background", "--console-port", str(port + 1))
        assert "console" not in cluster.tool("up", "--background", "--no-console")
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.9", port + 1))
        assert f"https://127.0.0.9:{port + 1}" in cluster.tool("up", "--background", "--no-console=off")
        assert cluster.pid("sql1") == daemon


def test_down_leaves_no_console_after_a_command_that_does_not_wait_for_it():
    with Cluster(*EMBEDDED) as cluster:
        cluster.tool("scale", "--storage", "2")
        assert "stopping console" in cluster.tool("down")


def test_a_host_that_joins_has_a_console_even_without_a_sql_daemon():
    with Machine("first") as first, Machine("witness") as witness:
        assert "the web console is at https://" in witness.join(first.found().invite(), "--witness")
        console = Console(witness.console_url())
        assert wait_until(lambda: [host["state"] for host in console.health()["hosts"]] == ["up", "up"])
        assert console.health()["is_reduced"] and 'node="meta2"' in console.ok("/metrics")
        assert "console of another host" in console.try_login().body["error"]["message"]


@pytest.mark.slow
def test_health_has_the_last_backup_and_the_lag_of_a_channel():
    with Cluster(*EMBEDDED, "--binlog") as source, Cluster("--sql", "2") as cluster:
        cluster.mysql(f"CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {source.port}, SOURCE_USER = 'root' FOR CHANNEL 'east';"
                      "START REPLICA; CREATE USER plain")
        cluster.tool("backup", "schedule", f"{cluster.directory}/backups", "--upload-every", "1s")
        console = Console(cluster.console_url()).log_in()
        assert wait_until(lambda: "last_backup_age_seconds" in console.health()["backups"])
        assert wait_until(lambda: [(one["channel"], "lag_seconds" in one) for one in console.health()["followers"]] == [("east", True)])
        assert cluster.directory in console.health()["backups"]["location"]
        assert cluster.directory not in json.dumps(Console(console.url).log_in("plain").health())


@pytest.mark.slow
@pytest.mark.real_timeouts
def test_a_first_visitor_sees_health_while_etcd_and_all_storage_are_down():
    with Machine("first") as first, Machine("second") as second, Machine("third") as third:
        invitation = first.found().invite()
        for host in (second, third):
            host.join(invitation, "--sql", "1")
        for host in (first, second, third):
            for node in host.nodes():
                if node.startswith(("etcd", "store")):
                    host.tool("kill", node)
        third.tool("restart", "console")
        visitor = Console(third.console_url())
        assert wait_until(lambda: visitor.request("/api/health").status == 200)
        health = visitor.health()
        assert health["health"] == "unavailable" and len(health["hosts"]) == 3
        assert len([node for node in health["nodes"] if node["role"] == "storage" and node["state"] != "serving"]) == 4
        targets = [target_of(host) for host in (first, second, third)]
        assert wait_until(lambda: all(scrape(target).values("tessera_controller_has_leader") == [0] for target in targets), 60)
        for target in targets:
            samples = scrape(target)
            assert samples.values("tessera_daemon_up", role="meta") == [1] and samples.sum("tessera_daemon_up", role="storage") == 0
