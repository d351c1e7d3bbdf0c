#!/usr/bin/python3
"""keep.py: what ends starts again, unless somebody said that it shall end.

Each daemon of a pool is killed in turn while a client writes; every acknowledged row is there afterwards. Then what a person
does to a node that will not start, to keepers, and to `tessera up` in the foreground."""
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
from live import BUILD, Cases, Cluster, expect  # noqa: E402

NODES = ["meta1", "store1", "store2", "sql1"]
TOOL = os.path.join(BUILD, "server", "tessera")


def within(seconds, condition, text):
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        if condition():
            return
        time.sleep(0.02)
    raise AssertionError(f"not within {seconds} s: {text() if callable(text) else text}")


def state(c, node):
    return next(n for n in c.status() if n["name"] == node)


def serves(c, node, not_pid=0):
    found = state(c, node)
    return found["state"] == "serving" and found["pid"] != not_pid


def all_serve(c):
    return all(node["state"] == "serving" for node in c.status())


def log_of(c, node):
    with open(os.path.join(c.data, node, "log"), encoding="utf8") as log:
        return log.read()


def run(c, *arguments):
    command = [TOOL, *arguments, "--data", c.data]
    return subprocess.run(command, capture_output=True, text=True, timeout=100, check=False, stdin=subprocess.DEVNULL)


class Writer(threading.Thread):
    """Inserts one row after the other and remembers which were acknowledged."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.acknowledged, self.stops = port, [], False

    def run(self):
        connection, number = None, 0
        while not self.stops:
            number += 1
            try:
                if connection is None:
                    connection = pymysql.connect(host="127.0.0.1", port=self.port, user="root", autocommit=True,
                                                 connect_timeout=5, read_timeout=30)
                connection.cursor().execute(f"INSERT INTO d.t VALUES ({number})")
                self.acknowledged.append(number)
            except (pymysql.err.MySQLError, OSError):
                connection = None
                time.sleep(0.02)


def killed_in_turn(c):
    c.mysql("CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
    writer = Writer(c.port)
    writer.start()
    for node in NODES:
        pid, before = c.pid(node), len(writer.acknowledged)
        os.kill(pid, signal.SIGKILL)
        within(20, lambda: serves(c, node, pid), lambda: f"{node} is back: {c.tool('status')}")
        within(20, lambda: all_serve(c), lambda: f"all serve: {c.tool('status')}")
        within(40, lambda: len(writer.acknowledged) > before + 25, f"writes after the end of {node}")
        expect("was ended by signal 9 (Killed)" in log_of(c, node), f"the log of {node} says why it ended")
    writer.stops = True
    writer.join(40)
    found = {int(line) for line in c.mysql("SELECT id FROM d.t").split()[1:]}
    missing = set(writer.acknowledged) - found
    expect(not missing, f"{len(missing)} of {len(writer.acknowledged)} rows are missing")


def told_to_end(c):
    for command in ("stop", "kill"):
        c.tool(command, "store2")
        time.sleep(0.5)
        expect(state(c, "store2")["state"] == "down", f"{command} is undone: {c.tool('status')}")
        c.tool("start", "store2")
        expect(serves(c, "store2"), "start brings it back")
    c.tool("stop", "store2")
    c.tool("stop", "sql1")
    started = c.tool("start")
    expect("store2 serves" in started and "sql1 serves" in started, f"start without a name: {started}")
    within(20, lambda: all_serve(c), "all serve")


def will_not_start(c):
    """Its socket's place is taken, so the daemon ends at once, again and again."""
    place, pid = os.path.join(c.data, "store2", "peer.sock"), c.pid("store2")
    os.unlink(place)
    os.mkdir(place, 0o700)
    os.kill(pid, signal.SIGKILL)
    within(20, lambda: "4 times in a row" in c.tool("status"), lambda: c.tool("status"))
    status = c.tool("status")
    pause = re.search(r"store2 ended with status 2, \d+ times in a row; it starts again after ([\d.]+) s", status)
    expect(pause and float(pause[1]) >= 0.8, f"the pause grows: {status}")
    failed = run(c, "start", "store2")
    expect(failed.returncode == 1 and "store2 ended before it served" in failed.stderr, f"start tells: {failed.stderr}")
    expect(state(c, "store2")["state"] == "down", "what a person could not start is left alone")
    os.rmdir(place)
    c.tool("start", "store2")
    within(20, lambda: all_serve(c), "all serve")


def keeper_killed(c):
    pid = c.pid("store2")
    with open(os.path.join(c.data, "store2", "keeper"), encoding="utf8") as file:
        keeper = int(file.readline())
    second = run(c, "keep", "store2")
    expect(second.returncode == 1 and "kept already" in second.stderr, f"a second keeper: {second.stderr}")
    os.kill(keeper, signal.SIGKILL)
    within(5, lambda: "not started again" in c.tool("status"), lambda: c.tool("status"))
    expect(c.pid("store2") == pid, "the daemon goes on without its keeper")
    c.tool("start")
    expect(c.pid("store2") == pid, "a new keeper takes it as it is")
    os.kill(pid, signal.SIGKILL)
    within(20, lambda: serves(c, "store2", pid), lambda: c.tool("status"))
    within(20, lambda: all_serve(c), "all serve")


def started_by_many(c):
    c.tool("stop", "store2")
    starts = [subprocess.Popen([TOOL, "start", "store2", "--data", c.data], stdout=subprocess.PIPE, text=True) for _ in range(4)]
    said = {start.communicate(timeout=60)[0] for start in starts}
    expect(len(said) == 1 and all(start.returncode == 0 for start in starts), f"all start the same daemon: {said}")


def disk_without_sync(c):
    """A keeper of which the storage daemon ends as it does after a failed fdatasync."""
    c.tool("stop", "store2")
    with tempfile.TemporaryDirectory() as programs:
        shutil.copy(TOOL, programs)
        with open(os.path.join(programs, "tessera-stored"), "w", encoding="utf8") as stored:
            stored.write("#!/bin/sh\nexit 4\n")
        os.chmod(stored.name, 0o755)
        keep = subprocess.run([os.path.join(programs, "tessera"), "keep", "store2", "--data", c.data], timeout=20,
                              capture_output=True, text=True, check=False)
    expect(keep.returncode == 1, f"its keeper gives up: {keep}")
    expect("store2 ended because its disk does not take what is written" in c.tool("status"), c.tool("status"))
    c.tool("start", "store2")
    within(20, lambda: all_serve(c), "all serve")


def waits_for_newest(c):
    """store1 lacks what was written while it was away; alone it must wait."""
    c.tool("stop", "store1")
    c.mysql("INSERT INTO d.t VALUES (-1)")
    c.tool("stop", "store2")
    with subprocess.Popen([TOOL, "start", "store1", "--data", c.data], stdout=subprocess.PIPE, text=True) as start:
        said = ""
        while "store1 waits for store2, which has the newest rows" not in said:
            line = start.stdout.readline()
            expect(line, f"it ended and said: {said}")
            said += line
        c.tool("start", "store2")
        expect(start.wait(30) == 0, "store1 serves once store2 is there")
    expect("-1" in c.mysql("SELECT MIN(id) FROM d.t"), "with what was written last")


def in_the_foreground(c):
    c.tool("down")
    with subprocess.Popen([TOOL, "up", "--data", c.data], stdout=subprocess.PIPE, text=True) as up:
        said = ""
        while "serves MySQL clients" not in said:
            line = up.stdout.readline()
            expect(line, f"it ended and said: {said}")
            said += line
        pid = c.pid("store1")
        os.kill(pid, signal.SIGKILL)
        while "store1 was ended by signal 9" not in said:
            said += up.stdout.readline()
        within(20, lambda: serves(c, "store1", pid), lambda: c.tool("status"))
        up.send_signal(signal.SIGINT)
        up.stdout.read()
        expect(up.wait(30) == 0, "Ctrl-C ends it")
    expect(all(node["state"] == "down" for node in c.status()), f"Ctrl-C ends everything: {c.tool('status')}")


def main():
    cases = Cases()
    with Cluster("--memory", "512M") as c:
        cases.run("each daemon is killed and comes back, and no acknowledged row is lost", killed_in_turn, c)
        cases.run("what was told to end stays down until it is started", told_to_end, c)
        cases.run("a daemon that ends at once is started less and less often", will_not_start, c)
        cases.run("a killed keeper changes nothing, and the next start gives a new one", keeper_killed, c)
        cases.run("who starts a node that is being started waits for it", started_by_many, c)
        cases.run("after a failed sync only a person starts it", disk_without_sync, c)
        cases.run("a node says for whom it waits", waits_for_newest, c)
        cases.run("in the foreground, until Ctrl-C", in_the_foreground, c)
    cases.end()


if __name__ == "__main__":
    main()
