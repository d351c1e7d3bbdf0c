"""`tessera run` on one machine, as the first process of a container."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pymysql
import pytest

from hosts import children_of, needs_hosts
from live import BUILD, TOOL, wait_until

USER = 54321


@pytest.fixture
def place():
    """A directory that USER can reach, with the programs in it."""
    with tempfile.TemporaryDirectory(prefix="tessera-run-") as directory:
        os.chmod(directory, 0o755)
        for name in ("tessera", "tessera-metad", "tessera-stored", "tessera-sqld"):
            shutil.copy(os.path.join(BUILD, "bin", name), directory)
        yield pathlib.Path(directory)


def container(place, *options, **environment):
    with open(place / "output", "w") as output:
        return subprocess.Popen(
            ["unshare", "--pid", "--net", "--fork", "--mount-proc", "sh", "-c", 'ip link set lo up; exec "$@"', "sh",
             "setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", "--pdeathsig=KILL", place / "tessera", "run",
             "--data", place / "volume", "--storage", "1", "--sql", "1", "--memory", "256M", *options],
            stdout=output, stderr=subprocess.PIPE, text=True, cwd=place, env={**os.environ, **environment})


@contextlib.contextmanager
def serving(place, *options, **environment):
    with container(place, *options, **environment) as run:
        try:
            wait_until(lambda: "this host has started" in (place / "output").read_text() or run.poll() is not None, 60)
            assert (place / "output").read_text().count("INFO sql1: ready to serve") == 1
            with pymysql.connect(unix_socket=str(place / "volume/sql1/mysql.sock"), user="root") as connection:
                yield connection.cursor()
            os.kill(*children_of(run.pid), signal.SIGTERM)
            assert run.wait(60) == 0
            assert "sql1: exiting, as requested by a signal" in (place / "output").read_text()
        finally:
            run.kill()
            print((place / "output").read_text(), run.stderr.read())


@needs_hosts
def test_a_volume_and_a_secret_of_kubernetes(place):
    def mount():
        subprocess.run(f"chgrp -R {USER} .; chmod -R g+rwX .; find . -type d -exec chmod g+s {{}} +", shell=True,
                       cwd=place / "volume", check=True)

    (place / "volume/lost+found").mkdir(parents=True)
    (place / "..data").write_text("s" * 32 + "\n")
    os.chown(place / "..data", 0, USER)
    os.chmod(place / "..data", 0o440)
    (place / "secret").symlink_to("..data")
    mount()
    assert "TESSERA_VOLUME" in container(place).communicate(timeout=60)[1]
    for statement in ("CREATE DATABASE kept", "USE kept"):
        with serving(place, "--peers", "127.0.0.1", "--secret-file", place / "secret", TESSERA_VOLUME=str(place / "volume")) as cursor:
            cursor.execute(statement)
        assert (place / "volume/secret").stat().st_mode & 0o077 == 0
        mount()


@needs_hosts
def test_an_own_volume_becomes_private_but_a_planted_file_is_refused(place):
    (place / "volume").mkdir()
    os.chown(place / "volume", USER, USER)
    os.chmod(place / "volume", 0o777)
    (place / "volume/secret").write_text("known to another user")
    os.chown(place / "volume/secret", USER + 1, USER + 1)
    assert "belongs to another user" in container(place).communicate(timeout=60)[1]
    (place / "volume/secret").unlink()
    with serving(place):
        assert (place / "volume").stat().st_mode & 0o777 == 0o700


@needs_hosts
def test_a_single_host_grows_only_to_three_peers(place):
    (place / "volume").mkdir(0o700)
    os.chown(place / "volume", USER, USER)
    (place / "secret").write_text("s" * 32)
    options = ("--address", "127.0.0.1", "--secret-file", place / "secret", "--peers")
    with serving(place, *options, "127.0.0.1"):
        pass
    assert container(place, *options, "127.0.0.1,b,c,d,e").wait(60) == 1
    assert "Start it with three peers" in (place / "output").read_text()
    assert "needs a single host" in container(place, *options, "127.0.0.1,b,c", "--generate-root-password").communicate(timeout=60)[1]


@pytest.mark.parametrize("peers, secret, message", [
    ("a,b", "s" * 32, "one host or at least three"), ("a,b,a", "s" * 32, "names a twice"), ("a,,b", "s" * 32, "each entry of --peers"),
    ("a,b,c", "short", "at least 32 characters"), ("b,c,d", "s" * 32, "this host's entry in --peers"),
    ("a,b,c", "s" * 32, "has the files of daemons, but no cluster.conf")])
def test_a_wrong_declaration_is_refused(tmp_path, peers, secret, message):
    (tmp_path / "secret").write_text(secret)
    (tmp_path / "data/store1").mkdir(0o700, parents=True)
    run = subprocess.run([TOOL, "run", "--data", tmp_path / "data", "--peers", peers, "--address", "a", "--secret-file", tmp_path / "secret"],
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)
    assert run.returncode == 1 and message in run.stdout
