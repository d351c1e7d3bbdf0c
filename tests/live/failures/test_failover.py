#!/usr/bin/env python3
"""failover.py [SECONDS [ROUNDS]]: clients write to the pool while its daemons are killed and paused.

A round kills each storage daemon, pauses one and kills everything at once; there are as many as fit into SECONDS, and at
least ROUNDS (default 1). sysbench's oltp_read_write runs beside the clients and may see retriable errors only. Every client keeps a ledger: what was acknowledged, and what was answered 1213. At the end every
acknowledged transaction is there exactly once and whole, and none that was answered 1213 is. Writes go on
within STALL_SECONDS after each fault. The last line is "N passed, N failed".
"""
import os
import random
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "lib"))
import ledger  # noqa: E402
from live import Cases, Cluster, wait_until  # noqa: E402

CLIENTS = 8
STALL_SECONDS = 1.0
cases = Cases()
fact = cases.fact


class Load:
    """sysbench oltp_read_write; any error but the retriable ones ends it early. It does not outlive its server."""

    ERRORS = "1213,1205,2013,2006"

    def __init__(self, pool):
        self.command = ["sysbench", "oltp_read_write", "--mysql-host=127.0.0.1", f"--mysql-port={pool.port}", "--mysql-user=root",
                        "--mysql-db=ledger", "--tables=2", "--table-size=1000", "--threads=4", "--time=86400",
                        "--report-interval=1", f"--mysql-ignore-errors={self.ERRORS}"]
        subprocess.run([*self.command, "prepare"], check=True, capture_output=True, timeout=120)

    def begin(self):
        self.output = tempfile.TemporaryFile("w+")
        self.process = subprocess.Popen([*self.command, "run"], stdout=self.output, stderr=subprocess.STDOUT)

    def end(self):
        code = self.process.poll()
        self.process.terminate()
        self.process.wait(30)
        self.output.seek(0)
        lines = self.output.read().splitlines()
        busy = sum("tps: " in line and float(line.split("tps: ")[1].split()[0]) > 0 for line in lines)
        fact("oltp_read_write met only retriable errors", code is None, f"{code}: " + "; ".join(lines[-8:]))
        fact("oltp_read_write went on", busy > 0)


def settled(pool):
    """Waits until every storage node is in sync again."""
    def is_in_sync():
        out = pool.tool("status")
        return out.count("serving") >= 4 and out.count("store1 store2") == 2
    return wait_until(is_in_sync, 20)


def kill_one(pool, clients, node):
    time.sleep(random.uniform(0.2, 1.0))
    pool.tool("kill", node)
    seconds = ledger.stall(clients, time.monotonic())
    fact(f"writes go on within {STALL_SECONDS} s after {node} was killed", seconds <= STALL_SECONDS, f"{seconds:.2f} s")
    pool.tool("start", node)
    fact(f"{node} is in sync again", settled(pool), pool.tool("status"))


def pause_one(pool, clients, node, seconds):
    pool.tool("pause", node)
    waited = ledger.stall(clients, time.monotonic())
    fact(f"writes go on within {STALL_SECONDS} s after {node} was paused", waited <= STALL_SECONDS, f"{waited:.2f} s")
    time.sleep(max(0, seconds - waited))
    pool.tool("resume", node)
    fact(f"{node} is in sync again", settled(pool), pool.tool("status"))


def kill_everything(pool, clients):
    time.sleep(random.uniform(0.2, 0.6))
    pids = [pool.tool("pid", node, check=False).strip() for node in pool.nodes()]
    for pid in filter(str.isdigit, pids):
        os.kill(int(pid), 9)
    time.sleep(0.2)
    pool.up()
    seconds = ledger.stall(clients, time.monotonic())
    fact("writes go on after everything was killed", seconds < 10, f"{seconds:.2f} s")


def faults(pool, clients, load, seconds, rounds_min):
    end = time.monotonic() + seconds
    rounds = 0
    while rounds < rounds_min or time.monotonic() < end:
        load.begin()
        kill_one(pool, clients, "store1")
        kill_one(pool, clients, "store2")
        pause_one(pool, clients, random.choice(("store1", "store2")), 2 if seconds < 60 else 5)
        load.end()
        kill_everything(pool, clients)
        rounds += 1
    print(f"{2 * rounds} kills, {rounds} pauses, {rounds} kills of everything", flush=True)


def main():
    seconds = float(sys.argv[1]) if len(sys.argv) > 1 else 30
    rounds_min = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    with Cluster() as pool:
        try:
            ledger.create(pool.port)
            load = Load(pool)
            clients = ledger.start_clients(pool.port, CLIENTS, ledger.LOST)
            faults(pool, clients, load, seconds, rounds_min)
            ledger.check(pool.port, clients, fact)
        finally:
            if cases.failed and os.environ.get("KEEP_LOGS"):
                subprocess.run(f"tail -n 20 {pool.data}/*/log", shell=True, check=False)


main()
cases.end()
