"""A stand-in for a container's memory limit, and a client of another account that must not be disturbed."""
import re
import threading

import pymysql

SMALL_MEMORY = ("--memory", "256M", "--statement-memory", "256M")
BUDGETS = {"store1": 102 << 20, "store2": 102 << 20, "sql1": 256 << 20}  # as `tessera plan` divides SMALL_MEMORY
PERCENT_MAX = 115
BYSTANDER_SCHEMA = (
    "CREATE DATABASE IF NOT EXISTS bystander",
    "CREATE TABLE IF NOT EXISTS bystander.t (id INT PRIMARY KEY, a INT, KEY (a))",
    "CREATE USER IF NOT EXISTS bystander",
    "GRANT ALL ON bystander.* TO bystander",
)


def peak_percent(node, pid):
    """Returns the highest resident memory of a daemon in percent of its budget, or 0 under a sanitizer, which adds its own."""
    with open(f"/proc/{pid}/status") as status, open(f"/proc/{pid}/maps") as maps:
        peak_kib = int(re.search(r"VmHWM:\s+(\d+)", status.read())[1])
        return 0 if re.search("lib[at]san", maps.read()) else peak_kib * 102400 // BUDGETS[node]


class Watchdog:
    """While it is entered, the bystander writes small rows. Afterwards, `faults` lists its errors, and the daemons
    whose resident memory has ever exceeded PERCENT_MAX of their budget. The kernel records that peak."""

    def __init__(self, port, pids):
        self.port, self.pids, self.faults, self.percents = port, pids, [], {}
        self.has_ended, self.thread = threading.Event(), threading.Thread(target=self.write)

    def write(self):
        try:
            with pymysql.connect(host="127.0.0.1", port=self.port, user="bystander", autocommit=True, read_timeout=60) as connection:
                is_last = False
                while not is_last:
                    is_last = self.has_ended.wait(0.02)
                    connection.query("REPLACE INTO bystander.t VALUES (RAND() * 100000, RAND() * 100)")
        except pymysql.Error as error:
            self.faults.append(f"the bystander got {error}")

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.has_ended.set()
        self.thread.join()
        for node in BUDGETS:
            try:
                self.percents[node] = peak_percent(node, self.pids[node])
            except (OSError, TypeError):
                self.faults.append(f"{node} has ended")
                continue
            if self.percents[node] > PERCENT_MAX:
                self.faults.append(f"{node} has taken {self.percents[node]}% of its budget")
