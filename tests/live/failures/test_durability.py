"""Tests that with `--durability sync` no commit is acknowledged before its sync has returned.

strace records the system calls of the daemons while one client writes. Between the arrival of a
commit and its OK packet, each storage daemon must write its redo log and then sync it. Each
statement waits until the redo logs are quiet, so that the trace shows no other activity. Reading
statements serve as a control, because they must cause no sync.
"""
import os
import re
import subprocess
import tempfile
import time

import pymysql
import pytest

from live import EMBEDDED, REPLICATED, Cluster

CALLS = "recvfrom,read,readv,recvmsg,sendto,write,writev,sendmsg,pwrite64,pwritev,fdatasync,io_uring_enter"
STATEMENTS = [
    ("INSERT INTO t VALUES (%(n)d, 1)",),
    ("UPDATE t SET v = v + 1 WHERE id = %(n)d",),
    ("INSERT INTO t VALUES (%(n)d + 100000, 1), (%(n)d + 200000, 2), (%(n)d + 300000, 3), (%(n)d + 400000, 4)",),
    ("BEGIN", "UPDATE t SET v = 7 WHERE id = %(n)d", "INSERT INTO t VALUES (%(n)d + 500000, 1)", "COMMIT"),
    ("DELETE FROM t WHERE id = %(n)d",),
]
REST_SECONDS = 0.13  # Every 0.1 s a SQL daemon tells the shards which transactions have ended.
LINE = re.compile(r"^(\d+) +(.*)$")
CALL = re.compile(r"^(\w+)\((\d+)<((?:->|[^>])*)>")
RESUMED = re.compile(r"^<\.\.\. (\w+) resumed>")


def events_of(trace):
    """Yields (thread, system call, file or socket) for each call in the trace. A call that sends
    counts when it starts, and any other call counts when it returns."""
    pending = {}
    for line in trace:
        match = LINE.match(line)
        if not match:
            continue
        thread, text = match.groups()
        call = CALL.match(text)
        if call:
            name, target = call.group(1), call.group(3)
            if name == "io_uring_enter":  # Only the redo log has a ring. One call starts a synced write, and the next takes its end.
                name, target = "fdatasync" if "GETEVENTS" in text else "pwrite64", "/redo/"
            goes_out = name in ("sendto", "write", "writev", "sendmsg")
            if "<unfinished" in text and not goes_out:
                pending[thread] = (name, target)
                continue
            yield int(thread), name, target
        elif RESUMED.match(text) and thread in pending:
            yield (int(thread), *pending.pop(thread))


def process_of(thread):
    with open(f"/proc/{thread}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("Tgid"))


class Watch:
    """A context manager that traces the processes `pids` with strace."""

    def __init__(self, pids):
        self.pids = pids
        self.path = tempfile.mktemp(prefix="tessera-trace-")
        self.seen = 0

    def __enter__(self):
        command = ["strace", "-f", "-yy", "-s", "0", "-e", f"trace={CALLS}", "-o", self.path]
        for pid in self.pids:
            command += ["-p", str(pid)]
        self.strace = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
        for _ in self.pids:
            self.strace.stderr.readline()  # strace prints one line for each process that it attaches to.
        time.sleep(0.3)
        return self

    def __exit__(self, *_):
        self.processes = {}
        for pid in self.pids:
            for thread in os.listdir(f"/proc/{pid}/task"):
                self.processes[int(thread)] = pid
        self.strace.terminate()
        self.strace.wait(30)
        with open(self.path) as trace:
            self.events = list(events_of(trace))
        os.unlink(self.path)

    def logs_are_used(self):
        """Returns whether a redo log was accessed since the last call."""
        with open(self.path) as trace:
            trace.seek(self.seen)
            new = trace.read()
            self.seen = trace.tell()
        return "/redo/" in new or "io_uring_enter" in new

    def wait_for_rest(self, seconds):
        until = time.monotonic() + 60
        while True:
            time.sleep(seconds)
            if not self.logs_are_used():
                return
            assert time.monotonic() < until, "the logs never rest"

    def spans(self, client_port):
        """Returns, for each request of the client, the redo log calls between the request and its
        answer."""
        span, spans = None, []
        for thread, call, target in self.events:
            is_client = f":{client_port}]" in target
            if is_client and call in ("recvfrom", "read", "recvmsg", "readv") and span is None:
                span = []
            elif is_client and call in ("sendto", "write", "sendmsg", "writev") and span is not None:
                spans.append(span)
                span = None
            elif span is not None and "/redo/" in target:
                span.append((self.processes.get(thread), call))
        return spans


def is_synced(span, pid):
    calls = [call for process, call in span if process == pid]
    writes = [i for i, call in enumerate(calls) if call.startswith("pwrite")]
    return bool(writes) and "fdatasync" in calls[writes[0]:]  # Records that need no sync may follow.


def write_all(connection, watch, rounds):
    """Runs the statements with a reading statement before each group. Returns the kind of each:
    control, commit, or inside a transaction."""
    commits = []
    cursor = connection.cursor()
    for n in range(1, rounds + 1):
        for group in STATEMENTS:
            for text in ("SELECT COUNT(*) FROM t WHERE id < 3",) + group:
                watch.wait_for_rest(REST_SECONDS if text.startswith("SELECT") else 0.03)
                cursor.execute(text % {"n": n})
                cursor.fetchall()
                commits.append("control" if text.startswith("SELECT") else
                               "commit" if len(group) == 1 or text == "COMMIT" else "inside")
    return commits


@pytest.mark.parametrize("layout, stores", [(EMBEDDED, ["sql1"]), (REPLICATED, ["store1", "store2"])], ids=["embedded", "replicated"])
def test_a_commit_is_acknowledged_after_its_sync(layout, stores):
    with Cluster(*layout, "--durability", "sync") as cluster:
        pids = {node: cluster.pid(node) for node in stores}
        cluster.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY, v INT)")
        connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", database="d", autocommit=True)
        port = connection._sock.getsockname()[1]
        with Watch(sorted({*pids.values(), cluster.pid("sql1")})) as watch:
            commits = write_all(connection, watch, 6)
        spans = watch.spans(port)
        assert len(spans) == len(commits), f"{len(spans)} answers were seen to {len(commits)} statements"
        early = [(i, node) for i, kind in enumerate(commits) if kind == "commit"
                 for node, pid in pids.items() if not is_synced(spans[i], pid)]
        assert not early, f"answered before it was synced: {early[:5]}: {spans[early[0][0]] if early else ''}"
        synced = [i for i, kind in enumerate(commits) if kind == "control" and any(cluster == "fdatasync" for _, cluster in spans[i])]
        assert len(synced) < len(commits) // 10, f"reading statements were seen to sync: {len(synced)}"
