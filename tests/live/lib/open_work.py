"""Sessions that keep transactions and locks open across a planned change, which must harm none of them."""
import itertools

from queries import error_of, run

NUMBERS = itertools.count()


class OpenWork:
    """`connect` returns a new connection with autocommit. The constructor opens the work. Each `finish` method checks
    that its part is intact, and ends it. It does nothing if it is called again."""

    def __init__(self, connect):
        self.connect, self.name = connect, f"work{next(NUMBERS)}"
        with connect() as setup:
            run(setup, f"CREATE DATABASE {self.name}")
            for table in ("changed", "seen", "locked", "branch"):
                run(setup, f"CREATE TABLE {self.name}.{table} (id INT PRIMARY KEY, n INT)")
                run(setup, f"INSERT INTO {self.name}.{table} VALUES " + ", ".join(f"({i}, 0)" for i in range(0, 200, 10)))
        self.reader = self.session("START TRANSACTION WITH CONSISTENT SNAPSHOT")
        self.writer = self.session(f"DO GET_LOCK('{self.name}', 0)", "BEGIN",
                                   "SELECT * FROM changed WHERE id >= 100 FOR UPDATE", "UPDATE changed SET n = 1 WHERE id < 50",
                                   "SAVEPOINT s", "UPDATE changed SET n = 2 WHERE id < 80")
        self.locker = self.session("LOCK TABLES locked WRITE")
        self.session("UPDATE seen SET n = 1", f"XA START '{self.name}'", "UPDATE branch SET n = 1", f"XA END '{self.name}'",
                     f"XA PREPARE '{self.name}'").close()

    def session(self, *statements):
        connection = self.connect()
        for sql in (f"USE {self.name}", "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1", *statements):
            run(connection, sql)
        return connection

    def finish_snapshot(self):
        if self.reader.open:
            assert run(self.reader, "SELECT SUM(n) FROM seen") == ((0,),), "the snapshot has changed"
            self.reader.close()

    def finish_locks(self):
        if not self.writer.open:
            return
        with self.session() as other:
            assert error_of(other, "SELECT * FROM changed WHERE id = 110 FOR SHARE NOWAIT") == 3572, "a row lock is lost"
            assert error_of(other, "INSERT INTO changed VALUES (115, 0)") == 1205, "a gap lock is lost"
            assert error_of(other, "SELECT * FROM locked") == 1205, "a table lock is lost"
            assert run(other, f"SELECT GET_LOCK('{self.name}', 0)") == ((0,),), "a named lock is lost"
        run(self.locker, "UPDATE locked SET n = 1")
        run(self.writer, "ROLLBACK TO SAVEPOINT s")
        run(self.writer, "COMMIT")
        self.writer.close()
        self.locker.close()

    def finish_named(self, line):
        """Finishes the work whose connection a line of the tool's output names."""
        def is_named(connection):
            return f"waiting for connection {connection.thread_id()} " in line

        if is_named(self.reader):
            self.finish_snapshot()
        if is_named(self.writer) or is_named(self.locker):
            self.finish_locks()

    def finish(self):
        self.finish_snapshot()
        self.finish_locks()
        with self.session(f"XA COMMIT '{self.name}'") as last:
            assert run(last, "SELECT SUM(n) FROM changed") == ((5,),), "a write or a savepoint is lost"
            assert run(last, "SELECT SUM(n) FROM branch") == ((20,),), "the prepared branch is lost"
            run(last, f"DROP DATABASE {self.name}")
