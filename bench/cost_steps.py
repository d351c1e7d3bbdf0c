"""The parts from which bench/cost_cases.py builds its cases.

A step is a SQL statement, or a function of the target and the size that returns its answer. In every text, {n} stands for the
size. In a repeated text, {i} counts from 1, and {k} is a number from 1 to n that is scattered but the same on every server.
"""
import concurrent.futures
import contextlib
import dataclasses
import enum
import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from cost_target import DATABASE, PASSWORD, USER, Target
from raw_client import Parameter
from servers import Failure, Tessera

Action = Callable[[Target, int], object]
Step = str | Action
SIZE = 0  # As the count of a repetition, it stands for the size of the case.


class Peer(enum.Enum):
    SQL = enum.auto()  # MySQL if an installation is given, and otherwise MariaDB
    MYSQL = enum.auto()  # MariaDB lacks the feature, or gives another answer.
    REDIS = enum.auto()
    NONE = enum.auto()


@dataclasses.dataclass(frozen=True)
class Case:
    """`work` runs at the size and at ten times the size, each time after `setup` in an empty database."""
    name: str
    size: int
    setup: Sequence[Step]
    work: Sequence[Step]
    peer: Peer = Peer.SQL
    is_flat: bool = False  # The size is only that of the data, so the cost should not grow with it.
    layout: str = "plain"  # A key of LAYOUTS in bench/costs


def perform(steps: Sequence[Step], target: Target, n: int) -> list[object]:
    return [target.sql(step.format(n=n)) if isinstance(step, str) else step(target, n) for step in steps]


def numbers(count: int, n: int) -> Iterator[dict[str, int]]:
    return ({"n": n, "i": i, "k": 1 + i * 7919 % n} for i in range(1, (count or n) + 1))


def unchecked(step: Step) -> Action:
    """Drops an answer in which the servers may differ."""
    def action(target: Target, n: int) -> None:
        perform([step], target, n)
    return action


# ---- SQL ----

def repeat(count: int, *texts: str) -> Action:
    return lambda target, n: [target.sql(text.format(**names)) for names in numbers(count, n) for text in texts]


def in_sessions(session_count: int, *texts: str) -> Action:
    """Divides n repetitions among sessions that run at once."""
    def action(target: Target, n: int) -> None:
        def run(index: int) -> None:
            with contextlib.closing(target.connect()) as connection:
                for names in list(numbers(SIZE, n))[index::session_count]:
                    for text in texts:
                        connection.query(text.format(**names))
        with concurrent.futures.ThreadPoolExecutor(session_count) as pool:
            list(pool.map(run, range(session_count)))
    return action


def rows_of(head: str, row: str, tail: str = "") -> Action:
    """Sends n rows in statements of 250."""
    def action(target: Target, n: int) -> None:
        rows = [f"({row.format(**names)})" for names in numbers(SIZE, n)]
        for start in range(0, n, 250):
            target.sql(f"{head} VALUES {', '.join(rows[start:start + 250])} {tail}")
    return action


def executions(count: int, text: str) -> Action:
    """Prepares a statement in the binary protocol, and gives {k} to each of its parameters."""
    def action(target: Target, n: int) -> object:
        client = target.binary()
        client.query(f"USE {DATABASE}")
        statement = client.prepare(text.format(n=n))
        return [client.execute(statement, [Parameter(8, names["k"].to_bytes(8, "little"))] * text.count("?")) for names in numbers(count, n)]
    return action


def logins(**options: object) -> Action:
    def action(target: Target, n: int) -> None:
        for _ in range(n):
            with contextlib.closing(target.connect(user=USER, password=PASSWORD, **options)) as connection:
                connection.query("SET NAMES utf8mb4")
    return action


def scratch(target: Target, name: str) -> str:
    return os.path.join(target.server.directory, f"{target.server.name}-{name}")


def write_csv(target: Target, n: int) -> None:
    with open(scratch(target, "rows.csv"), "w", encoding="utf8") as file:
        file.writelines(f'{names["i"]},{names["k"]},{names["i"] % 50},"note {names["k"]}, of {n}"\n' for names in numbers(SIZE, n))


def load_csv(target: Target, _: int) -> object:
    return target.sql("LOAD DATA LOCAL INFILE %s INTO TABLE t FIELDS TERMINATED BY ',' ENCLOSED BY '\"'", [scratch(target, "rows.csv")])


# ---- the other interfaces ----

def commands(count: int, *texts: str) -> Action:
    """Sends Redis commands one by one. An underscore in an argument stands for a space."""
    return lambda target, n: [target.redis().execute_command(*words_of(text, names)) for names in numbers(count, n) for text in texts]


def pipelined(*texts: str) -> Action:
    """Sends n repetitions in pipelines of 500."""
    def action(target: Target, n: int) -> object:
        pipeline, answers = target.redis().pipeline(transaction=False), []
        for names in numbers(SIZE, n):
            for text in texts:
                pipeline.execute_command(*words_of(text, names))
            if names["i"] % 500 == 0 or names["i"] == n:
                answers += pipeline.execute()
        return answers
    return action


def words_of(text: str, names: dict[str, int]) -> list[str]:
    return [word.replace("_", " ") for word in text.format(**names).split()]


def scan_keys(pattern: str) -> Action:
    return lambda target, _: sorted(set(target.redis().scan_iter(match=pattern, count=200)))


def requests(path: str, body_of: Callable[[int], object]) -> Action:
    return lambda target, n: [target.post(path, body_of(names["i"])) for names in numbers(SIZE, n)]


def library_batches(add: Callable[[Any, Any, int], object]) -> Action:
    """Runs n batches on the table t. `add` gets the batch, the table and the batch's number."""
    def action(target: Target, n: int) -> None:
        connection = target.library()
        table = connection.table("t")
        for i in range(n):
            batch = connection.batch()
            add(batch, table, i)
            if failures := [result for result in batch.run() if result != "OK"]:
                raise Failure(f"an operation of libtessera gave {failures[0]}")
    return action


def tessera(*arguments: str) -> Action:
    """Runs the `tessera` command. An argument that starts with @ names a scratch file."""
    def action(target: Target, _: int) -> None:
        assert isinstance(target.server, Tessera)
        words = [scratch(target, word[1:]) if word.startswith("@") else word for word in arguments]
        target.run_tool([os.path.join(target.server.build, "bin", "tessera"), *words, "--data", target.server.data])
    return action


def remove_backups(target: Target, _: int) -> None:
    shutil.rmtree(scratch(target, "backups"), ignore_errors=True)


def dump(target: Target, _: int) -> None:
    target.run_tool(["mariadb-dump", "--no-defaults", "-h127.0.0.1", f"-P{target.server.port}", "-uroot", "--single-transaction",
                     f"--result-file={scratch(target, 'dump.sql')}", DATABASE])
