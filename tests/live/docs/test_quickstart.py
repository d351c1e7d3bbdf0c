"""Runs the real ./quickstart on the built tree, and then the README's first session."""
import os
import shutil
import subprocess

import pytest

from live import BUILD, ROOT, free_port, output_of


@pytest.fixture
def run(tmp_path):
    """Runs a command in a second root of the tree, so that a developer's own cluster stays untouched."""
    shutil.copy(f"{ROOT}/quickstart", tmp_path)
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


def test_a_new_cluster_names_that_of_a_moved_tree(run, tmp_path):
    earlier = tmp_path / ".local/state/tessera/0123abcd"
    earlier.mkdir(parents=True)
    (earlier / "cluster.conf").touch()
    assert f"--data {earlier}" in run("./quickstart", "--embedded", "--port", str(free_port()))
    assert str(earlier) not in run("./quickstart")
