"""The test's connections to MySQL and to Tessera, and the queries that tell whether statements are blocked."""
import contextlib
import os
import select
import time
import zlib

from case import GENERATED_ID_FIRST, Wait, rows_text
from client import Connection, SqlError
from launch import variants

CONNECTIONS = "ABCDE"  # Generated cases use A to D. The rules use E to delay statements.
# How long to wait for InnoDB to break a cycle. Its deadlock detector follows only one blocker of each waiter, so it misses
# some cycles until another lock holder has ended.
CYCLE_SECONDS = 3


class Server:
    """One server under test. The object owns a private database, the connections that play the cases, and a
    monitor connection for each port."""
    has_small_batches = False
    reports_row_waits = True
    has_brief_metadata_waits = False

    def __init__(self, ports):
        self.ports, self.database = ports, f"isolation_{os.getpid()}_{ports[0]}"
        self.monitors = [Connection(port) for port in ports]
        self.monitors[0].query(f"DROP DATABASE IF EXISTS {self.database}; CREATE DATABASE {self.database}; USE {self.database}")
        self.schema = self.level = None
        self.variants = self.settings = ()
        self.connections = {}
        self.connect()

    def connect(self):
        self.connections = {name: Connection(self.ports[i % len(self.ports)]) for i, name in enumerate(CONNECTIONS)}
        for connection in self.connections.values():
            connection.query(f"USE {self.database}")
        self.level = None

    def disconnect(self):
        """Closes the connections, and ends the statements, transactions and prepared XA branches that a case
        has left."""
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
        """Returns the SQL with XA names that are unique to this run, because XA names are global and runs may share
        a server."""
        return sql.replace("'xid", f"'{self.database}")

    def create(self, case):
        self.monitors[0].query("; ".join([f"DROP DATABASE {self.database}", f"CREATE DATABASE {self.database}", f"USE {self.database}",
                                          *self.declared(case.schema)]))
        for sql in case.variants:
            try:
                self.monitors[0].query(sql)
            except SqlError as error:
                # MySQL refuses to partition a table with such a key, under the general ER_NOT_SUPPORTED_YET (1235).
                if error.number not in variants.REFUSALS and "generated invisible primary key" not in str(error):
                    raise

    def prepare(self, case):
        emptying = self.emptying(case.tables) if (case.schema, case.variants) == (self.schema, self.variants) else []
        self.schema = None
        if not emptying:
            self.create(case)
        self.monitors[0].query("; ".join([*emptying, *case.rows]) or "DO 0")
        if not any(step.is_ddl for step in case.steps):
            self.schema, self.variants = case.schema, case.variants
        for name in {step.connection for step in self.settings}:
            self.connections[name].query(variants.reset_settings())
        self.settings = case.settings
        for step in case.settings:
            self.connections[step.connection].query(step.sql)
        if case.level != self.level:
            for connection in self.connections.values():
                connection.query(f"SET SESSION TRANSACTION ISOLATION LEVEL {case.level}")
            self.level = case.level

    def declared(self, schema):
        """Returns the statements with which this server creates the schema."""
        return schema

    def final_rows(self, case):
        names = {row[0] for row in self.monitors[0].query("SHOW TABLES")} if self.schema is None else case.tables
        sources = {table: table if table in names else "renamed" for table in case.tables} | {name: name for name in {"copied"} & set(names)}
        return {table: rows_text(self.monitors[0].query(f"SELECT * FROM {source}"), False) for table, source in sources.items()}


class MySQL(Server):
    name = "MySQL"
    cycle_since = None
    # Finds a transaction's thread through its table locks. A row lock would not do, because it names the thread that created
    # or moved the lock, which may belong to another transaction.
    THREAD = "(SELECT MIN(thread_id) FROM performance_schema.data_locks WHERE engine_transaction_id = {} AND lock_type = 'TABLE')"
    ROW_WAITS = f"""
        SELECT {THREAD.format("w.requesting_engine_transaction_id")}, r.object_name, r.index_name, r.lock_mode, r.lock_data,
               b.lock_mode, {THREAD.format("w.blocking_engine_transaction_id")}
        FROM performance_schema.data_lock_waits w
        JOIN performance_schema.data_locks r ON r.engine_lock_id = w.requesting_engine_lock_id AND r.engine = w.engine
        JOIN performance_schema.data_locks b ON b.engine_lock_id = w.blocking_engine_lock_id AND b.engine = w.engine"""
    # A metadata lock stays PENDING until its thread wakes up, so it counts as a wait only while another thread holds the table.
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
        """Returns statements that empty the tables. DELETE would not do on MySQL, because it leaves delete-marked
        records, which take part in locking until the purge thread removes them."""
        return ["SET foreign_key_checks = 0", *(f"TRUNCATE {table}" for table in tables), "SET foreign_key_checks = 1",
                *(f"ALTER TABLE {table} AUTO_INCREMENT = {GENERATED_ID_FIRST}" for table, sql in zip(tables, self.schema)
                  if "AUTO_INCREMENT" in sql)]

    def waits(self, running, has_ddl):
        """Returns the lock waits of the running steps if all of them are blocked, and None otherwise. `running` maps
        connection names to step numbers."""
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
            return None  # InnoDB is about to pick a deadlock victim.
        return list(dict.fromkeys(waits))


def has_cycle(edges):
    while edges:
        waiters = {waiter for waiter, _ in edges}
        remaining = {edge for edge in edges if edge[1] in waiters}
        if remaining == edges:
            return True
        edges = remaining
    return False


RUN_LENGTHS = (1, 4, 16)


class Tessera(Server):
    name = "Tessera"
    has_brief_metadata_waits = True

    def __init__(self, ports):
        super().__init__(ports)
        self.reports_row_waits = self.shows_a_wait()

    def create(self, case):
        """Gives the tables short runs of ids, because each would otherwise be in one shard. The length follows from the
        schema, so that a case repeats."""
        length = RUN_LENGTHS[zlib.crc32(" ".join(case.schema).encode()) % len(RUN_LENGTHS)]
        for connection in (self.monitors[0], *self.connections.values()):
            connection.query(f"SET tessera_shard_run_length = {length}")
        super().create(case)

    def declared(self, schema):
        """Makes the index `k` GLOBAL in half of the schemas, which must not change any lock."""
        if zlib.crc32(" ".join(schema).encode()) >> 8 & 1:
            return schema
        return [sql.replace("KEY k (k)", "KEY k (k) /*T![global_index] GLOBAL */") for sql in schema]

    def shows_a_wait(self):
        """Returns whether the process list shows a statement that waits for a row lock. An old build of Tessera does
        not, and the player then uses time-outs instead."""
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
        """Returns statements that empty the tables. The child table goes before its parent, and the table `log` goes
        last because triggers append to it."""
        return [f"DELETE FROM {table}" for table in sorted(reversed(tables), key=lambda table: table == "log")]

    def waits(self, running, has_ddl):
        """Returns an empty list if all running steps wait for locks, and None otherwise.

        A SQL daemon answers ROLLBACK before the shards have released the locks. SHOW PROCESSLIST reaches the shards
        after that release only if it goes through the same daemon, so every daemon has to report the waits.
        """
        wanted = {self.connections[name].id for name in running}
        states = ["Waiting for row lock"] + ["Waiting for table metadata lock"] * has_ddl
        for monitor in self.monitors:
            if not wanted <= {int(row[0]) for row in monitor.query("SHOW PROCESSLIST") if row[6] in states}:
                return None
        return []
