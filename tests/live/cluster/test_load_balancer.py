"""Runs HAProxy with the configuration that docs/operating/load-balancers.md shows."""
import contextlib
import csv
import pathlib
import re
import socket
import subprocess

import pytest

from commands import sql
from live import ROOT, Cluster, free_port, wait_until

pytestmark = pytest.mark.real_timeouts


def test_haproxy_sends_clients_only_to_ready_daemons(tmp_path_factory):
    port, home = free_port(), tmp_path_factory.mktemp("haproxy")
    page = pathlib.Path(ROOT, "docs/operating/load-balancers.md").read_text()

    def states():
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as statistics:
            statistics.connect(f"{home}/socket")
            statistics.sendall(b"show stat\n")
            return [(row["status"], row["check_code"]) for row in csv.DictReader(statistics.makefile()) if row["svname"].startswith("sql")]
        return None

    with Cluster("--sql", "2", "--memory", "512M", "--http-port", str(port + 1)) as cluster:
        text = re.search(r"```haproxy\n(.*?)```", page, re.DOTALL)[1].replace("10.0.0.100:3306", f"127.0.0.1:{port}")
        for i, sql_port in enumerate(cluster.sql_ports(), 1):
            sql(sql_port, "DO 1")  # A login waits until the daemons have generated their keys.
            text = text.replace(f"10.0.0.{i}:3306 check port 8306", f"127.0.0.1:{sql_port} check port {port + i}")
        (home / "haproxy.cfg").write_text(f"global\n    maxconn 50\n    stats socket {home}/socket\n{text}")
        with subprocess.Popen(["/usr/sbin/haproxy", "-db", "-f", home / "haproxy.cfg"]) as haproxy:
            try:
                assert wait_until(lambda: states() == [("UP", "200")] * 2), states()
                cluster.tool("pause", "sql1")  # Its port still accepts connections, so a TCP check would pass.
                assert wait_until(lambda: [state for state, _ in states()] == ["DOWN", "UP"], 60), states()
                assert all(sql(port, "SELECT 1") == "1" for _ in range(4))
                cluster.tool("resume", "sql1")
                cluster.tool("kill", "store1")
                cluster.tool("kill", "store2")
                assert wait_until(lambda: states() == [("DOWN", "503")] * 2, 60), states()
                cluster.tool("start")
                assert wait_until(lambda: states() == [("UP", "200")] * 2, 60), states()
            finally:
                haproxy.kill()
