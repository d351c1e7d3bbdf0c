"""Tests that `tessera up` waits for a recovery that takes longer than its timeout, and shows the progress."""
import glob
import os
import re
import shutil

import pytest

from commands import succeeds
from live import TOOL, Cluster

pytestmark = pytest.mark.real_timeouts

TIMEOUT_SECONDS = 6


def test_up_waits_as_long_as_the_recovery_advances(tmp_path_factory):
    """The tool runs the daemons beside it, and there a script lets strace delay each read by half a second."""
    programs = tmp_path_factory.mktemp("programs")
    shutil.copy(TOOL, programs)
    (programs / "tessera-sqld").write_text(
        f'#!/bin/sh\nexec strace -D -f --seccomp-bpf -o /dev/null -e trace=pread64 -e inject=pread64:delay_enter=500000 $READS {TOOL}-sqld "$@"\n')
    (programs / "tessera-sqld").chmod(0o700)
    with Cluster("--embedded", "--memory", "1G") as cluster:
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT AUTO_INCREMENT PRIMARY KEY, b BLOB) SHARD_RUN_LENGTH = 1;" +
                      ("INSERT INTO d.t (b) VALUES " + ", ".join(["(RANDOM_BYTES(1000))"] * 200) + ";") * 80)
        cluster.tool("down")
        files = glob.glob(f"{cluster.data}/sql1/store/redo/*") + glob.glob(f"{cluster.data}/sql1/store/checkpoint*")
        said = succeeds(programs / "tessera", "up", "--background", f"--timeout={TIMEOUT_SECONDS}", "--data", cluster.data,
                        env={**os.environ, "READS": " ".join(f"-P {path}" for path in files)})
        assert len(set(re.findall(r"sql1 is recovering .* has read (\S+) of at most", said))) > 1, said
        assert cluster.mysql("SELECT COUNT(*) FROM d.t", "-N") == "16000\n"
