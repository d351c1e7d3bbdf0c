"""Tests that daemons report their slow steps, and that `tessera start` waits for one during a recovery."""
import pathlib
import subprocess

import pytest

from live import ROOT, Cluster, wait_until
from prometheus import scrape, target_of


@pytest.fixture
def preload(tmp_path, monkeypatch):
    """Returns a function that sets a variable of slow_step.c for the daemons that start afterwards."""
    library = str(tmp_path / "slow_step.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, f"{ROOT}/tests/live/programs/slow_step.c"], check=True)
    monkeypatch.setenv("LD_PRELOAD", library)
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    return monkeypatch.setenv


def test_slow_steps_are_named_in_the_status_the_log_and_the_metrics(preload):
    preload("CPU_CLOCK_FACTOR", "10000")
    with Cluster() as cluster:
        cluster.mysql("DO BENCHMARK(200000, MD5(RAND()))")
        kinds = {node["name"]: node["detail"]["slow_steps"]["kinds"] for node in cluster.status()}
        assert kinds["sql1"]["statement do"]["max_us"] > 50000
        assert all(any(kind.startswith("message ") for kind in kinds[name]) for name in ("meta1", "store1"))
        assert wait_until(lambda: "slow step: statement do took" in pathlib.Path(cluster.data, "sql1/tessera.log").read_text())
        assert wait_until(lambda: scrape(target_of(cluster)).sum("tessera_daemon_slow_steps_total", cause="statement") > 0)


@pytest.mark.real_timeouts
def test_start_waits_for_a_silent_daemon_only_while_it_works(preload):
    with Cluster() as cluster:
        for work_ms, cpu_s, phrases in (("20", "0", ("store2 is recovering, and is too busy", "store2 is ready")),
                                        ("20", "1000", ("store2 is recovering, and is too busy", "is not ready yet")),
                                        ("0", "0", ("store2 is starting, and has not answered", "is not ready yet"))):
            cluster.tool("kill", "store2")
            preload("FIRST_STEP_WORK_MS", work_ms)
            preload("OTHERS_CPU_S", cpu_s)
            said = cluster.tool("start", "store2", "--timeout=4", check=False)
            assert all(phrase in said for phrase in phrases), said
        cluster.tool("kill", "store2")
