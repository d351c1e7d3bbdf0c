"""Sends invented payments to scoring.py, kills a storage daemon meanwhile, and audits the books."""
import argparse
import json
import math
import os
import random
import subprocess
import sys
import time
from collections import Counter, namedtuple
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pymysql

from scoring import Payment, authorize

CARDS, STOLEN_CARDS, SETTLED_PAYMENTS, KEPT_EVENTS, CLIENTS = 1000, 5, 2000, 20, 3
Answer = namedtuple("Answer", "payment is_approved retries seconds")


def invent(number):
    """Every 20th payment is made with a stolen card. Thieves spend more, far away and at night."""
    draw = random.Random(number)
    if number % 20 == 0:
        card, cents, km, hour = draw.randrange(STOLEN_CARDS), 20000, 300, 3
    else:
        card, cents, km, hour = draw.randrange(STOLEN_CARDS, CARDS), 3000, 5, 14
    return Payment(card, number, math.ceil(cents * draw.lognormvariate(0, 1)),
                   km * draw.lognormvariate(0, 1.5), draw.gauss(hour, 4) % 24)


def load(cursor):
    for statement in Path(__file__).with_name("schema.sql").read_text().split(";")[:-1]:
        cursor.execute(statement)
    cursor.executemany("INSERT INTO cards (card, usual_cents) VALUES (%s, %s)",
                       [(card, 3000 + 5 * card) for card in range(CARDS)])
    rows = [cursor.mogrify("(%s, %s, %s, STRING_TO_VECTOR(%s), TRUE, %s)",
                           [old.card, old.id, old.cents, old.embedding(), old.card < STOLEN_CARDS])
            for old in map(invent, range(SETTLED_PAYMENTS))]
    cursor.execute("INSERT INTO payments VALUES " + ", ".join(rows))


def run_client(connect, numbers):
    answers = []
    with connect(database="example_payments") as connection:
        for payment in map(invent, numbers):
            start = time.monotonic()
            is_approved, retries = authorize(connection, payment)
            answers.append(Answer(payment, is_approved, retries, time.monotonic() - start))
    return answers


def run_phase(title, connect, numbers, meanwhile=lambda: None):
    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(run_client, connect, numbers[i::CLIENTS]) for i in range(CLIENTS)]
        time.sleep(0.1)  # The clients are then in the middle of their transactions.
        meanwhile()
        answers = [answer for client in clients for answer in client.result()]
    seconds = sorted(answer.seconds for answer in answers)
    p50, p99, worst = (1000 * seconds[math.ceil(len(seconds) * q) - 1] for q in (0.5, 0.99, 1))
    retries = sum(answer.retries for answer in answers)
    print(f"{title:<20}{len(answers):>9}{retries:>9}{p50:>9.1f}{p99:>9.1f}{worst:>9.1f}")
    return answers


def audit(cursor, answers):
    """Returns the queries whose rows disagree with the answers that the clients have received."""
    counts, spent = Counter(), Counter()
    for answer in answers:
        counts[answer.payment.card] += 1
        spent[answer.payment.card] += answer.payment.cents if answer.is_approved else 0
    expected = {
        "SELECT id, cents, is_approved FROM payments WHERE was_fraud IS NULL":
            [(answer.payment.id, answer.payment.cents, answer.is_approved) for answer in answers],
        "SELECT card, spent_cents FROM cards": [(card, spent[card]) for card in range(CARDS)],
        "SELECT card, MAX(ring_idx), COUNT(*) FROM events GROUP BY card":
            [(card, count, min(count, KEPT_EVENTS)) for card, count in counts.items()]}
    wrong = []
    for query, rows in expected.items():
        cursor.execute(query)
        if sorted(cursor) != sorted(rows):
            wrong.append(query)
    return wrong


def tessera(*arguments, check=True):
    return subprocess.run(["tessera", *arguments], stdout=subprocess.PIPE, check=check).stdout


def demonstrate(connect, cursor, count):
    cursor.execute("SELECT MIN(primary_node), MIN(replicas_in_sync) FROM tessera.shards")
    victim, copies = cursor.fetchone()
    if copies < 2:
        sys.exit("Some rows have only one copy, so no daemon may be killed. See `tessera status`.")
    load(cursor)
    numbers = range(SETTLED_PAYMENTS, SETTLED_PAYMENTS + 3 * count)
    print(f"{'':<20} payments  retries   p50 ms   p99 ms   max ms")
    answers = run_phase("all daemons run", connect, numbers[0::3])
    try:
        kill = partial(tessera, "kill", victim)
        answers += run_phase(f"{victim} is killed", connect, numbers[1::3], meanwhile=kill)
        answers += run_phase(f"{victim} is down", connect, numbers[2::3])
        if wrong := audit(cursor, answers):
            sys.exit(f"These queries disagree with what the clients were told: {wrong}")
    finally:
        tessera("start", victim)
    frauds = [answer.is_approved for answer in answers if answer.payment.card < STOLEN_CARDS]
    others = [answer.is_approved for answer in answers if answer.payment.card >= STOLEN_CARDS]
    print(f"Declined {frauds.count(False)} of {len(frauds)} payments with stolen cards, "
          f"and {others.count(False)} of {len(others)} others.")
    print(f"Nothing was lost: all {len(answers)} payments are booked exactly once.")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--payments", type=int, default=1000, help="in each of the three phases")
    count = parser.parse_args().payments
    if count < 1:
        parser.error("--payments must be positive")
    status = tessera("status", "--json", check=False)  # A degraded cluster has an address too.
    if not status:
        sys.exit("Set TESSERA_DATA to the directory of a running cluster.")
    host, port = json.loads(status)["clients"].rsplit(":", 1)
    connect = partial(pymysql.connect, host=host, port=int(port), user="root",
                      password=os.environ.get("MYSQL_PWD", ""))
    with connect(autocommit=True) as connection:
        demonstrate(connect, connection.cursor(), count)


if __name__ == "__main__":
    main()
