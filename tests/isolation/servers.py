"""Connections to MySQL and to Tessera, and the way in which each of them shows that statements are blocked."""
import contextlib
import hashlib
import os
import select
import time

from case import Wait
from client import Connection, SqlError
from generate import GENERATED_ID_FIRST

CONNECTIONS = "ABCD"
ROWS_SHOWN_MAX = 24
CYCLE_SECONDS = 3  # InnoDB follows one blocker of each waiter, so it misses some cycles until another holder has ended


def rows_text(rows, is_ordered):
    """AUTO_INCREMENT values become '*', because the gaps between them are not specified."""
    def value_text(value):
        return "NULL" if value is None else "*" if int(value) >= GENERATED_ID_FIRST else str(int(value))

    texts = ["(" + ",".join(map(value_text, row)) + ")" for row in rows]
    text = "".join(texts if is_ordered else sorted(texts))
    if len(texts) > ROWS_SHOWN_MAX:
        return f"{len(texts)} rows with digest {hashlib.sha256(text.encode()).hexdigest()[:10]}"
    return text or "no rows"


class Server:
    """A database of its own on a server, the connections of the cases, and a monitor connection for each port."""
    reports_row_waits = reports_metadata_waits = True

    def __init__(self, ports):
        self.ports, self.database = ports, f"isolation_{os.getpid()}_{ports[0]}"
        self.monitors = [Connection(port) for port in ports]
        self.monitors[0].query(f"DROP DATABASE IF EXISTS {self.database}; CREATE DATABASE {self.database}; USE {self.database}")
        self.schema = self.level = None
        self.connections = {}
        self.connect()

    def connect(self):
        self.connections = {name: Connection(self.ports[i % len(self.ports)]) for i, name in enumerate(CONNECTIONS)}
        for connection in self.connections.values():
            connection.query(f"USE {self.database}")
        self.level = None

    def disconnect(self):
        """Ends whatever a case has left behind: running statements, open transactions and prepared XA branches."""
        for connection in self.connections.values():
            with contextlib.suppress(SqlError):
                self.monitors[0].query(f"KILL {connection.id}")
            connection.close()
        for name in CONNECTIONS:
            with contextlib.suppress(SqlError):
                self.monitors[0].query(self.localised(f"XA ROLLBACK 'xid{name}'"))
        self.schema = None

    def close(self):
        with contextlib.suppress(SqlError, OSError):
            self.disconnect()
            self.monitors[0].query(f"DROP DATABASE {self.database}")

    def localised(self, sql):
        """XA names are global, so runs that share a server need their own."""
        return sql.replace("'xid", f"'{self.database}")

    def prepare(self, case):
        if case.schema == self.schema:
            statements = self.emptying(case.tables)
        else:
            statements = [f"DROP DATABASE {self.database}", f"CREATE DATABASE {self.database}", f"USE {self.database}", *case.schema]
        self.schema = None
        self.monitors[0].query("; ".join([*statements, *case.rows]))
        if not any(step.is_ddl for step in case.steps):
            self.schema = case.schema
        if case.level != self.level:
            for connection in self.connections.values():
                connection.query(f"SET SESSION TRANSACTION ISOLATION LEVEL {case.level}")
            self.level = case.level

    def final_rows(self, case):
        names = {row[0] for row in self.monitors[0].query("SHOW TABLES")} if self.schema is None else case.tables
        return {table: rows_text(self.monitors[0].query(f"SELECT * FROM {table if table in names else 'renamed'}"), False)
                for table in case.tables}


class MySQL(Server):
    name = "MySQL"
    cycle_since = None
    # A row lock names the thread that created or moved it, which may be another transaction's. A table lock names its own.
    THREAD = "(SELECT MIN(thread_id) FROM performance_schema.data_locks WHERE engine_transaction_id = {} AND lock_type = 'TABLE')"
    ROW_WAITS = f"""
        SELECT {THREAD.format("w.requesting_engine_transaction_id")}, r.object_name, r.index_name, r.lock_mode, r.lock_data,
               b.lock_mode, {THREAD.format("w.blocking_engine_transaction_id")}
        FROM performance_schema.data_lock_waits w
        JOIN performance_schema.data_locks r ON r.engine_lock_id = w.requesting_engine_lock_id AND r.engine = w.engine
        JOIN performance_schema.data_locks b ON b.engine_lock_id = w.blocking_engine_lock_id AND b.engine = w.engine"""
    # A waiter clears PENDING only when it wakes up, so the wait counts only while another thread holds the table.
    METADATA_WAITS = """
        SELECT w.owner_thread_id, w.object_name, '', 'METADATA', w.lock_type, h.lock_type, h.owner_thread_id
        FROM performance_schema.metadata_locks w JOIN performance_schema.metadata_locks h USING (object_type, object_schema, object_name)
        WHERE object_schema = DATABASE() AND object_type = 'TABLE' AND w.lock_status = 'PENDING' AND h.lock_status = 'GRANTED'
          AND NOT h.owner_thread_id <=> w.owner_thread_id"""

    def prepare(self, case):
        self.cycle_since = None
        super().prepare(case)

    def connect(self):
        super().connect()
        self.names = {connection.query("SELECT PS_CURRENT_THREAD_ID()")[0][0]: name for name, connection in self.connections.items()}

    def emptying(self, tables):
        """DELETE would leave delete-marked records, which take part in locking until the purge thread removes them."""
        return ["SET foreign_key_checks = 0", *(f"TRUNCATE {table}" for table in tables), "SET foreign_key_checks = 1",
                *(f"ALTER TABLE {table} AUTO_INCREMENT = {GENERATED_ID_FIRST}" for table, sql in zip(tables, self.schema)
                  if "AUTO_INCREMENT" in sql)]

    def waits(self, running, has_ddl):
        """Returns the waits of the running steps (by connection) if all of them are blocked, else None."""
        rows = self.monitors[0].query(self.ROW_WAITS + f" UNION ALL {self.METADATA_WAITS}" * has_ddl)
        waits, edges = [], set()
        for thread, *texts, holder_thread in rows:
            waiter, holder = self.names.get(thread), self.names.get(holder_thread, "?")
            if waiter in running:
                table, index, mode, record, holder_mode = (text or "" for text in texts)
                waits.append(Wait(running[waiter], table, index, mode, record, holder, holder_mode))
                if mode != "METADATA":
                    edges.add((waiter, holder))
        if {wait.step for wait in waits} != set(running.values()):
            return None
        if not has_cycle(edges):
            self.cycle_since = None
        elif time.monotonic() - (since := self.cycle_since or time.monotonic()) < CYCLE_SECONDS:
            self.cycle_since = since
            return None  # InnoDB is about to pick a victim
        return list(dict.fromkeys(waits))


def has_cycle(edges):
    while edges:
        waiters = {waiter for waiter, _ in edges}
        remaining = {edge for edge in edges if edge[1] in waiters}
        if remaining == edges:
            return True
        edges = remaining
    return False


class Tessera(Server):
    name = "Tessera"
    reports_metadata_waits = False

    def __init__(self, ports):
        super().__init__(ports)
        self.reports_row_waits = self.shows_a_wait()

    def shows_a_wait(self):
        """Older versions have no such state in their process list. The player falls back on time-outs for them."""
        holder, waiter = self.connections["A"], self.connections["B"]
        holder.query("CREATE TABLE probe (id INT PRIMARY KEY); INSERT INTO probe VALUES (1); BEGIN; DELETE FROM probe")
        waiter.send("DELETE FROM probe")
        deadline = time.monotonic() + 5
        while not (is_shown := self.waits({"B": 0}, False) is not None) and time.monotonic() < deadline:
            select.select([waiter], [], [], 0.02)
        holder.query("ROLLBACK")
        waiter.wait()
        return is_shown

    def emptying(self, tables):
        """Children go first, and the log goes last because triggers append to it."""
        return [f"DELETE FROM {table}" for table in sorted(reversed(tables), key=lambda table: table == "log")]

    def waits(self, running, has_ddl):
        """A SQL daemon answers ROLLBACK before the shards have released the locks. Its question about lock waits follows
        that release on the same links, so every daemon must be asked."""
        wanted = {self.connections[name].id for name in running}
        for monitor in self.monitors:
            if not wanted <= {int(row[0]) for row in monitor.query("SHOW PROCESSLIST") if row[6] == "Waiting for row lock"}:
                return None
        return []
