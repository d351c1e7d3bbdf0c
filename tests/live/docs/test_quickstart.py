"""Runs the real ./quickstart on the built tree, the README's first session, and the example application."""
import importlib
import os
import re
import shutil
import socket
import subprocess

import pymysql
import pytest

from live import BUILD, ROOT, free_port, output_of


@pytest.fixture
def run(tmp_path):
    """Runs a command in a second root of the tree, so that a developer's own cluster stays untouched."""
    shutil.copy(f"{ROOT}/quickstart", tmp_path)
    shutil.copytree(f"{ROOT}/examples", tmp_path / "examples")
    for name in ("README.md", "etc", "tests"):
        (tmp_path / name).symlink_to(f"{ROOT}/{name}")
    (tmp_path / "build").symlink_to(BUILD)
    place = {"cwd": tmp_path, "env": {"PATH": os.environ["PATH"], "HOME": str(tmp_path)}}
    yield lambda *command: output_of(command, **place)
    subprocess.run(["./quickstart", "stop"], check=False, **place)


def test_the_first_session_works_and_a_second_start_keeps_its_changes(run):
    port = str(free_port())
    output = run("./quickstart", "--port", port)
    for fact in ("== building", "mysql --host", "https://", "no password", "tessera sql"):
        assert output.count(fact) == 1, output
    run("tests/live/first_session.py", port)
    run("./quickstart", "stop")
    client = next(line.split()[1:] for line in run("./quickstart").splitlines() if line.startswith("  mysql "))
    assert run(*client, "-Ne", "SELECT stock FROM sample.products WHERE code = 'GLOB'").split()[-1] == "13"


def test_the_payments_example_survives_its_kill_and_its_audit_finds_each_loss(run, monkeypatch):
    port = free_port()
    run("./quickstart", "--port", str(port), "--timeout-scale", "10")
    output = run("examples/payments/run", "--payments", "60")
    assert re.search(r"store\d is killed +60 +\d+( +[\d.]+){3}\n", output) and "all 180 payments are booked" in output, output
    assert re.search(r"Declined [6-9] of 9 payments with stolen cards, and [0-3] of 171", output), output

    monkeypatch.syspath_prepend(f"{ROOT}/examples/payments")
    demo = importlib.import_module("demo")
    with pymysql.connect(host="127.0.0.1", port=port, user="root", database="example_payments") as connection, connection.cursor() as cursor:
        assert cursor.execute("SELECT 1 FROM tessera.shards WHERE term > 1")
        demo.load(cursor)
        payments = [demo.invent(demo.SETTLED_PAYMENTS + i)._replace(card=7) for i in range(demo.KEPT_EVENTS + 2)]
        answers = [demo.Answer(payment, *demo.authorize(connection, payment), 0) for payment in payments]
        # A client that has lost its connection repeats a payment which has committed.
        connection._sock.shutdown(socket.SHUT_RDWR)
        assert demo.authorize(connection, payments[1])[0] == answers[1].is_approved
        assert demo.audit(cursor, answers) == []
        for loss in (f"DELETE FROM payments WHERE id = {payments[3].id}", "DELETE FROM events LIMIT 1", "UPDATE cards SET spent_cents = 0"):
            cursor.execute(loss)
            assert len(demo.audit(cursor, answers)) == 1, loss
            connection.rollback()


def test_a_new_cluster_names_that_of_a_moved_tree(run, tmp_path):
    earlier = tmp_path / ".local/state/tessera/0123abcd"
    earlier.mkdir(parents=True)
    (earlier / "cluster.conf").touch()
    assert f"--data {earlier}" in run("./quickstart", "--embedded", "--port", str(free_port()))
    assert str(earlier) not in run("./quickstart")
