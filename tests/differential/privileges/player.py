"""The player, which sends the steps of a case to one server, each as its account, and records the outcomes."""
import re
import time

from case import (ADMIN, DATABASES, ENDLESS_EVENT, LOST, NO_ROWS, NO_SUCH_TABLE, OBJECT_NAME, OK, RECONNECT, ROLES, SPARE_ACCOUNTS,
                  SPARE_DATABASE, USERS, states_may_differ)
from shared import Connection, SqlError, launch

EVENT_SECONDS_MAX = 60
CHANGES_GLOBAL_PRIVILEGES = re.compile(r"(GRANT|REVOKE) .*(ON \*\.\*|GRANT OPTION FROM)")
FOLDED_NAME = r"\b(?:app\\?_\d|appx1|bank|[tv]\d)\b|(?<=`)[\w\\]*%\w*(?=`\.)"  # a database, a table, a view or a pattern in a GRANT
# Query plans and the formatting of definitions do not depend on privileges, so only these columns of such results are compared.
COLUMNS_COMPARED = {"EXPLAIN": (), "ANALYZE": (), "OPTIMIZE": (), "CHECK": (), "SHOW CREATE FUNCTION": (0, 2), "SHOW CREATE PROCEDURE": (0, 2),
                    "SHOW CREATE": (), "SHOW COLUMNS": (0,), "SHOW INDEX": (2, 4), "SHOW TRIGGERS": (0, 2), "SHOW EVENTS": (1, 2)}


def outcome_of_rows(rows, sql):
    columns = next((columns for start, columns in COLUMNS_COMPARED.items() if sql.startswith(start)), None)
    if columns == ():
        return OK
    texts = ("|".join("NULL" if row[i] is None else " ".join(row[i].split()) for i in columns or range(len(row))) for row in rows)
    return "rows " + " ; ".join(sorted(texts)) if rows else NO_ROWS


def outcome_of_error(error, message, sql):
    """Returns the error number and the object names that the message reveals. The name of a missing table reveals no object."""
    revealed = set() if error.number == NO_SUCH_TABLE else set(OBJECT_NAME.findall(message)) - set(OBJECT_NAME.findall(sql))
    return " ".join([f"error {error.number}", *sorted(revealed)])


class Server:
    """The sessions of a case on one server. The administrator connects to the first port, and the other accounts are spread over
    all ports. Most changes of privileges must therefore reach another SQL daemon before the next step."""

    def __init__(self, ports):
        self.ports, self.sessions, self.case = ports, {}, None
        self.root = Connection(ports[0])
        self.mixes_case = self.root.query("SELECT @@lower_case_table_names")[0][0] == "1"
        self.root.query(f"SET foreign_key_checks = 0; CREATE USER IF NOT EXISTS {ADMIN}; GRANT ALL ON *.* TO {ADMIN} WITH GRANT OPTION")

    def close(self):
        self.disconnect(list(self.sessions))
        self.root.close()

    def disconnect(self, accounts):
        for account in accounts:
            if session := self.sessions.pop(account, None):
                session.close()

    def reset(self):
        self.disconnect(list(self.sessions))
        self.root.query("".join(f"DROP DATABASE IF EXISTS {name}; " for name in (*DATABASES, SPARE_DATABASE))
                        + f"DROP USER IF EXISTS {', '.join(USERS + ROLES + SPARE_ACCOUNTS)}; "
                        + f"ALTER USER {ADMIN} IDENTIFIED BY ''")  # An INVOKER procedure may have set it.

    def play(self, case, expected=None):
        """Returns an outcome for each step. The list ends early with LOST if the server closes a connection or hangs.
        With MySQL's outcomes in `expected`, it also ends after a step that may have left the servers in different states."""
        try:
            self.reset()
        except SqlError as error:
            raise RuntimeError(f"root cannot remove the accounts and databases of case {self.case and self.case.name}") from error
        self.case = case
        outcomes = []
        try:
            for at, step in enumerate(case.steps):
                outcomes.append(self.play_step(step))
                if expected and states_may_differ(step, expected[at], outcomes[at]):
                    break
        except OSError:
            outcomes.append(LOST)
        return outcomes

    def play_step(self, step):
        if step.sql == RECONNECT:
            self.disconnect([step.account])
            return OK
        try:
            if step.account not in self.sessions:
                place = 0 if step.account == ADMIN else -1 - (USERS + SPARE_ACCOUNTS).index(step.account) % len(self.ports)
                self.sessions[step.account] = Connection(self.ports[place], step.account)
        except SqlError as error:
            return f"login error {error.number}"
        before = self.table_rows() if step.runs_event else None
        try:
            answer = self.sessions[step.account].query(launch.in_mixed_case(step.sql, FOLDED_NAME) if self.mixes_case else step.sql)
        except SqlError as error:
            return outcome_of_error(error, self.folded(str(error)), step.sql)
        finally:
            self.disconnect(self.stale_sessions(step))
        if step.runs_event:
            if not self.await_events():
                return ENDLESS_EVENT
            answer = list(self.table_rows() ^ before)
        return self.folded(outcome_of_rows(answer, step.sql)) if isinstance(answer, list) else OK

    def folded(self, text):
        """The text of a stored program keeps the spelling that was sent, and so do some of MySQL's messages."""
        return re.sub(FOLDED_NAME, lambda match: match[0].lower(), text, flags=re.IGNORECASE) if self.mixes_case else text

    @staticmethod
    def stale_sessions(step):
        """Returns the accounts whose sessions the player must close after the step.

        A MySQL session keeps a copy of its global privileges and of those on its current database, while Tessera applies each
        change at once (`privileges-at-once` in docs/reference/mysql-privileges.md). A new session has a fresh copy."""
        if CHANGES_GLOBAL_PRIVILEGES.match(step.sql):
            return re.findall(r"\w+", step.sql)
        return [step.account] if step.sql.startswith("USE") else []

    def table_rows(self):
        """Returns all rows of all tables. An event reports to no client, so its outcome is the rows that it removed or added."""
        tables = self.root.query(f"SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES "
                                 f"WHERE TABLE_SCHEMA IN {DATABASES} AND TABLE_TYPE = 'BASE TABLE'")
        return {(table, *row) for table, in tables for row in self.root.query(f"SELECT * FROM {table}")}

    def await_events(self):
        """Waits until all one-time events have run, which the server shows by dropping them. Returns False after a timeout."""
        deadline = time.monotonic() + EVENT_SECONDS_MAX
        while self.root.query("SELECT 1 FROM information_schema.EVENTS WHERE EVENT_TYPE = 'ONE TIME'"):
            if time.monotonic() > deadline:
                return False
            time.sleep(0.02)
        return True


class MySQL(Server):
    def __init__(self, ports):
        super().__init__(ports)
        # MySQL would otherwise demand SUPER to create a function or a trigger, because of its binary log. Tessera has no such log.
        self.root.query("SET GLOBAL log_bin_trust_function_creators = ON")
        # With this optimization, MySQL skips the function in a view whose only row the query filters out. Tessera calls it.
        self.root.query("SET GLOBAL optimizer_switch = 'derived_condition_pushdown=off'")
