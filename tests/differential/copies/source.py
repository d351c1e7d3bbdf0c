"""Plays a batch of scenes on one server, act by act, and records which scene made which transactions."""
import contextlib
import re
from typing import NamedTuple

import pymysql

import live
import state
from session import Refused, quoted

WARNING = "a MySQL replica cannot"


class Moment(NamedTuple):
    """The source after all scenes have played the act with this index."""
    index: int
    gtid_number: int
    state: dict


class Source:
    def __init__(self, server, scenes, verdicts):
        """The first scene is the bystander."""
        self.server, self.scenes, self.verdicts = server, scenes, verdicts
        self.sessions = {scene: {} for scene in scenes}
        self.uuid, self.moments = None, []
        self.turns = []  # For each act that was played, this has the number of its last GTID, and its scene.
        self.act_count = max(len(scene.acts) for scene in scenes)
        if server.kind == "tessera":  # Short runs of ids spread even a small table over all shards.
            server.run("SET GLOBAL tessera_shard_run_length = 2, GLOBAL tessera_expiry_allowance_ms = 0")

    def fail(self, scene, text):
        self.verdicts.fail(scene, f"{self.server.kind} as the source", text)

    def session_of(self, scene, name):
        sessions = self.sessions[scene]
        if name not in sessions:
            session = sessions[name] = self.server.session(len(sessions), scene.logins.get(name, ()))
            # One thread plays all connections, so a statement that waits for a lock can only time out.
            for sql in ("SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 2", f"USE {scene.database}"):
                with contextlib.suppress(Refused):
                    session.run(sql)
        return sessions[name]

    def play_step(self, scene, step):
        try:
            session = self.session_of(scene, step.connection)
            session.run(step.sql)
            self.verdicts.counts["statements"] += 1
            if session.has_warnings and WARNING in str(session.run("SHOW WARNINGS")):
                self.verdicts.warned.setdefault(scene, step.sql)
        except Refused as error:
            self.verdicts.counts["refused statements"] += 1
            if not step.may_fail:
                self.fail(scene, f"{step.sql:.200}: {error}")
        except pymysql.Error as error:
            self.sessions[scene].pop(step.connection, None)
            self.fail(scene, f"{step.sql:.200}: {error}")

    def last_gtid_number(self):
        self.uuid, number = re.fullmatch(r"([-\w]+):(?:\d+-)?(\d+)", self.server.run("SELECT @@GLOBAL.gtid_executed")[0][0]).groups()
        return int(number)

    def await_purge(self):
        """Waits until no expired row is stored, because a MySQL replica shows such a row until the purge deletes it."""
        tables = self.server.run("SELECT table_schema, table_name FROM information_schema.tables WHERE table_comment LIKE '%TTL=%@%'")
        counts = "SELECT 0" + "".join(f", (SELECT COUNT(*) FROM {quoted(*table)})" for table in tables)
        live.wait_until(lambda: self.server.run(counts) == self.server.run("SET tessera_show_expired_rows = ON", counts))

    def play_act(self, index):
        for scene in (scene for scene in self.scenes if index < len(scene.acts)):
            if index == 0:
                self.server.run(f"CREATE DATABASE {scene.database}")
            for step in scene.acts[index]:
                self.play_step(scene, step)
            if index == len(scene.acts) - 1:
                while self.sessions[scene]:
                    self.sessions[scene].popitem()[1].close()
            self.turns.append((self.last_gtid_number(), scene))
        if self.server.kind == "tessera":
            self.await_purge()
        self.moments.append(Moment(index, self.last_gtid_number(), state.of_server(self.server, self.scenes)))
        return self.moments[-1]

    def turn_of(self, gtid_number):
        return next((turn for turn in self.turns if gtid_number <= turn[0]), (gtid_number, self.scenes[0]))

    def scene_by_prefix(self, name):
        return max((scene for scene in self.scenes if name.startswith(scene.database)), key=lambda scene: len(scene.database), default=None)

    def owner_of(self, name):
        """Returns the scene that has made a database, or an account whose name is USER@HOST."""
        word = name.strip("@").split("@")[0]
        creation = re.compile(rf"(CREATE|RENAME) (DATABASE|SCHEMA|USER|ROLE)\b.*(?<!\w){re.escape(word)}(?!\w)", re.IGNORECASE)
        return self.scene_by_prefix(word) or next((scene for scene in self.scenes for step in scene.steps() if creation.match(step.sql)), self.scenes[0])

    def scenes_named_in(self, message):
        by_gtid = {self.turn_of(int(number))[1] for number in re.findall(rf"{self.uuid}:(\d+)\b(?!-)", message)}
        return set(filter(None, map(self.scene_by_prefix, re.findall(r"\w+", message)))) or by_gtid
