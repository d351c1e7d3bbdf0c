"""Tests `tessera top` in batch mode and on a pseudo-terminal."""
import concurrent.futures
import os
import pty
import re
import select
import subprocess
import termios

import pytest

from live import TOOL, Cluster, wait_until
from queries import error_of, run

pytestmark = pytest.mark.usefixtures("tessera_only")


def parts_of(screen):
    """Returns the lines of the heading, the blockers, the running statements and the digests."""
    return [part.splitlines() for part in screen.strip().split("\n\n")]


def test_a_screen_shows_blockers_waits_and_digests(scene):
    holder, victim, alterer = scene.connect(0), scene.connect(1), scene.connect(1)
    run(holder, "CREATE TABLE t (id INT PRIMARY KEY, v TEXT)")
    run(holder, "INSERT INTO t VALUES (7, '')")
    for number in range(37):
        run((holder, victim)[number % 2], f"SELECT v FROM t WHERE id = {number}")
    run(holder, "BEGIN")
    run(holder, "UPDATE t SET v = 'held' WHERE id = 7")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        try:
            pool.submit(error_of, victim, "UPDATE t\n   SET v = '\x1b[2J\x9b' WHERE id = 7")
            assert wait_until(lambda: run(alterer, "SELECT * FROM tessera.lock_waits"))
            heading, blockers, running, digests = parts_of(scene.cluster.tool("top", "--count", "1", "--sort", "calls", "--rows", "200"))
        finally:
            holder.rollback()
    assert heading[0].endswith("The cluster is healthy: all rows have 2 copies.")
    assert re.fullmatch(r"0 statements/s, 0 errors/s, 0 rows sent/s, 0 changed/s, \d+ connections", heading[1])
    assert re.fullmatch(rf" *{holder.thread_id()}  root +1 +\d+  scene\.t \(7\) +KILL {holder.thread_id()} +UPDATE t SET v = 'held' WHERE id = 7", blockers[2])
    assert re.fullmatch(rf" *{victim.thread_id()}  root  scene +\d+  Waiting for row lock  UPDATE t SET v = '\?\[2J\?' WHERE id = 7", running[2])
    assert len(blockers) == len(running) == 3
    calls = [int(line.split()[0]) for line in digests[2:]]
    assert calls == sorted(calls, reverse=True) and not any("statement_statistics" in line for line in digests)
    assert any(re.match(r" *37 .*SELECT `v` FROM `t` WHERE `id` = \?", line) for line in digests)


def test_another_host_and_an_account_without_privileges(scene):
    def top(*options):
        return subprocess.run([TOOL, "top", "--count", "1", "--host", f"127.0.0.1:{scene.ports[1]}", *options], capture_output=True, text=True)

    run(scene.connect(), "CREATE USER IF NOT EXISTS onlooker")
    root, onlooker, stranger = top(), top("--user", "onlooker"), top("--user", "stranger")
    assert root.returncode == 0 and "every shard has at least 2 of 2 copies" in root.stdout
    assert onlooker.returncode == 1 and "denied" in onlooker.stdout and "Running statements\nnone" in onlooker.stdout
    for grant in ("PROCESS ON *.*", "SELECT ON performance_schema.*", "SELECT ON sys.*", "SELECT ON tessera.*"):
        run(scene.connect(1), f"GRANT {grant} TO onlooker")
    assert top("--user", "onlooker").returncode == 0
    assert stranger.returncode == 1 and "cannot log in: Access denied" in stranger.stderr


def test_keys_sort_and_quit_and_the_terminal_is_restored(scene):
    outer, inner = pty.openpty()
    before, seen = termios.tcgetattr(inner), bytearray()

    def shows(text):
        while select.select([outer], [], [], 0)[0]:
            seen.extend(os.read(outer, 65536))
        return text in seen

    with subprocess.Popen([TOOL, "top", "--data", scene.cluster.data, "--interval", "3600"], stdin=inner, stdout=inner) as top:
        try:
            assert wait_until(lambda: shows(b"by total time"))
            os.write(outer, b"r")
            assert wait_until(lambda: shows(b"by rows examined"))
        finally:
            os.write(outer, b"q")
        assert wait_until(lambda: shows(b"\x1b[?1049l"))
    assert top.returncode == 0 and termios.tcgetattr(inner) == before
    os.close(outer)
    os.close(inner)


@pytest.mark.real_timeouts
def test_an_outage_still_has_a_verdict():
    with Cluster() as cluster:
        cluster.tool("kill", "store1")
        cluster.tool("kill", "store2")
        assert "Blockers (warning: " in cluster.tool("top", "--count", "1")
        cluster.tool("kill", "sql1")
        screen = cluster.tool("top", "--count", "1", check=False)
    assert "The cluster is unavailable" in screen and "Next: tessera" in screen and "no SQL daemon of this host serves" in screen
