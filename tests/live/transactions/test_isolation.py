#!/usr/bin/env python3
"""isolation.py: plays the recorded sample of concurrent transactions against MySQL's traces (tests/isolation/README.md).

It also checks the process list state on which the player relies, and that the comparison rejects wrong histories."""
import copy
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "isolation"))
import launch  # noqa: E402
import sample  # noqa: E402
from case import DEADLOCK, Event, parse  # noqa: E402
from compare import judge  # noqa: E402
from live import Cases, expect, wait_until  # noqa: E402
from player import play  # noqa: E402
from rules import RULES  # noqa: E402
from servers import Tessera  # noqa: E402

# MySQL makes B wait for A's gap lock, which the rule no-gap-locks excuses.
EXCUSED = """case excused
level REPEATABLE READ
schema CREATE TABLE t (id INT PRIMARY KEY, v INT)
rows INSERT INTO t VALUES (10, 1), (20, 1)
A: BEGIN
A: UPDATE t SET v = v + 1 WHERE id BETWEEN 10 AND 12
B: INSERT INTO t VALUES (15, 1)
A: COMMIT
sent 0|0=ok 0
sent 1|1=ok 1
sent 2
wait 2|t|PRIMARY|X,GAP,INSERT_INTENTION|20|A|X,GAP
sent 3|3=ok 0|2=ok 1
final t (10,2)(15,1)(20,1)
"""


def process_list_shows_waits(server):
    expect(server.reports_row_waits, "a blocked DELETE never shows as waiting")
    holder, waiter, sleeper = (server.connections[name] for name in "ABC")
    holder.query("CREATE TABLE w (id INT PRIMARY KEY); BEGIN; SELECT * FROM w WHERE id BETWEEN 1 AND 50 FOR UPDATE")
    waiter.send(f"INSERT INTO w VALUES {', '.join(f'({i})' for i in range(20, 70))}")
    sleeper.send("DO SLEEP(100)")

    def states():
        rows = dict(server.monitors[0].query("SELECT id, state FROM information_schema.processlist"))
        return [rows[str(connection.id)] for connection in (holder, waiter, sleeper)]

    expect(wait_until(lambda: states() == ["", "Waiting for row lock", "executing"]), states())
    holder.query(f"COMMIT; KILL QUERY {sleeper.id}")
    expect(waiter.wait() == 50, "the insert is incomplete")
    expect(wait_until(lambda: states() == ["", "", ""]), states())
    server.disconnect()
    server.connect()


def a_rule_excuses_no_fault(server):
    (case, recorded), = parse(EXCUSED)
    trace = play(server, case, recorded)
    verdict = judge(server, case, recorded, trace)
    expect((verdict.rule, verdict.fault) == ("no-gap-locks", ""), verdict.report())
    lost_update, deadlock = copy.deepcopy(trace), copy.deepcopy(trace)
    lost_update.final_rows["t"] = "(10,1)(15,1)(20,1)"
    deadlock.events[2] = Event(2, {2: DEADLOCK})
    expect(judge(server, case, recorded, lost_update).fault == "not serializable", "a lost update is accepted")
    expect(judge(server, case, recorded, deadlock).fault == "deadlock only on Tessera", "a deadlock is accepted")


def rules_are_documented():
    with open(os.path.join(launch.live.ROOT, "docs", "reference", "mysql-locking.md")) as file:
        text = file.read()
    expect(not (missing := [name for name in RULES if f"| `{name}` |" not in text]), f"docs/reference/mysql-locking.md lacks {missing}")


def main():
    cases, recorded = Cases(), sample.load()
    cases.run("each rule has a line in the compatibility page", rules_are_documented)
    for deployment in launch.DEPLOYMENTS:
        with launch.tessera(Tessera, deployment) as server:
            cases.run(f"{deployment}: the process list shows lock waits", process_list_shows_waits, server)
            cases.run(f"{deployment}: a rule excuses no lost update and no deadlock", a_rule_excuses_no_fault, server)
            for case, trace in recorded:
                verdict = sample.check(server, case, trace)
                cases.fact(f"{deployment}: case {case.name}", not verdict.fault, "\n" + verdict.report())
    cases.end()


if __name__ == "__main__":
    main()
