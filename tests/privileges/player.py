"""The player: sends the steps of a case to one server, each as its account, and records the outcomes."""
import re
import time

from case import ADMIN, DATABASES, LOST, NO_SUCH_TABLE, OBJECT_NAME, OK, RECONNECT, ROLES, SPARE_ACCOUNTS, SPARE_DATABASE, USERS
from shared import Connection, SqlError

EVENT_SECONDS_MAX = 60
CHANGES_GLOBAL_PRIVILEGES = re.compile(r"(GRANT|REVOKE) .*(ON \*\.\*|GRANT OPTION FROM)")
# Plans, checksums and the layout of definitions are no matter of privileges, so only these columns of such results count.
COLUMNS_COMPARED = {"EXPLAIN": (), "ANALYZE": (), "OPTIMIZE": (), "CHECK": (), "SHOW CREATE FUNCTION": (0, 2), "SHOW CREATE PROCEDURE": (0, 2),
                    "SHOW CREATE": (), "SHOW COLUMNS": (0,), "SHOW INDEX": (2, 4), "SHOW TRIGGERS": (0, 2), "SHOW EVENTS": (1, 2)}


def outcome_of_rows(rows, sql):
    columns = next((columns for start, columns in COLUMNS_COMPARED.items() if sql.startswith(start)), None)
    if columns == ():
        return OK
    texts = ("|".join("NULL" if row[i] is None else " ".join(row[i].split()) for i in columns or range(len(row))) for row in rows)
    return "rows " + " ; ".join(sorted(texts)) if rows else "no rows"


def outcome_of_error(error, sql):
    """The name of a missing table is left out, because it reveals no object."""
    revealed = set() if error.number == NO_SUCH_TABLE else set(OBJECT_NAME.findall(str(error))) - set(OBJECT_NAME.findall(sql))
    return " ".join([f"error {error.number}", *sorted(revealed)])


class Server:
    """The sessions of a case on one server. The administrator uses the first port, and the other accounts alternate, starting
    with the last one. So most changes of privileges must reach another SQL daemon before the next step."""

    def __init__(self, ports):
        self.ports, self.sessions, self.case_name = ports, {}, None
        self.root = Connection(ports[0])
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

    def play(self, case):
        """Returns an outcome for each step. The list ends early with LOST if the server closes a connection or hangs."""
        try:
            self.reset()
        except SqlError as error:
            raise RuntimeError(f"root cannot remove the accounts and databases of case {self.case_name}") from error
        self.case_name = case.name
        outcomes = []
        try:
            for step in case.steps:
                outcomes.append(self.play_step(step))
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
        try:
            answer = self.sessions[step.account].query(step.sql)
        except SqlError as error:
            return outcome_of_error(error, step.sql)
        finally:
            self.disconnect(self.stale_sessions(step))
        if "AT CURRENT_TIMESTAMP" in step.sql and not self.await_events():
            return "the event never ends"
        return outcome_of_rows(answer, step.sql) if isinstance(answer, list) else OK

    @staticmethod
    def stale_sessions(step):
        """A session of MySQL keeps a copy of its global privileges and of those on its current database, while Tessera applies
        each change at once (`privileges-at-once` in docs/reference/mysql-privileges.md). The player ends the sessions whose copy may be stale."""
        if CHANGES_GLOBAL_PRIVILEGES.match(step.sql):
            return re.findall(r"\w+", step.sql)
        return [step.account] if step.sql.startswith("USE") else []

    def await_events(self):
        """An event that runs once is dropped after its run."""
        deadline = time.monotonic() + EVENT_SECONDS_MAX
        while self.root.query("SELECT 1 FROM information_schema.EVENTS WHERE EVENT_TYPE = 'ONE TIME'"):
            if time.monotonic() > deadline:
                return False
            time.sleep(0.02)
        return True


class MySQL(Server):
    def __init__(self, ports):
        """With a binary log, MySQL would otherwise demand SUPER for functions and triggers. Tessera has no binary log."""
        super().__init__(ports)
        self.root.query("SET GLOBAL log_bin_trust_function_creators = ON")
