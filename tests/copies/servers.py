"""Starts the sources and targets, and connects to them without any conversion of values."""
import contextlib
import pathlib
import re
import subprocess

import pymysql
from pymysql.constants import CR

import live

(launch,) = live.import_from("isolation", "launch")

UNREPLICATED = ("--storage", "1", "--replicas", "1", "--durability", "replicated")
SOURCE = (*UNREPLICATED, "--shards", "3", "--sql", "2", "--binlog")
TARGET = (*UNREPLICATED, "--shards", "2")
STANDBY = (*TARGET, "--binlog")
MYSQL_OPTIONS = ("--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--character-set-server=utf8mb4", "--performance-schema=0",
                 "--default-time-zone=+00:00", "--replica-parallel-workers=0", "--mysql-native-password=ON", "--innodb-doublewrite=0")
# An event that ran would change a server while it is being compared.
SETTINGS = "SET GLOBAL event_scheduler = OFF, GLOBAL max_connections = 2000"
PATIENCE_SECONDS = 300


class Refused(Exception):
    """The server has answered with an error. The arguments are its number and its message."""


def quoted(*names):
    return ".".join("`" + name.replace("`", "``") + "`" for name in names)


def literal(text):
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


class Session(contextlib.AbstractContextManager):
    """A connection whose values are None or strings. Bytes that are not UTF-8 become surrogates, so nothing is lost."""

    def __init__(self, port, user="root", password=""):
        self.connection = pymysql.connect(host="127.0.0.1", port=port, user=user, password=password, autocommit=True, conv={},
                                          use_unicode=False, read_timeout=PATIENCE_SECONDS, max_allowed_packet=1 << 30)
        self.connection.encoding = "latin1"  # PyMySQL decodes the names of columns, which may be in any character set.
        self.names, self.has_warnings = [], False

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.connection.open:
            self.connection.close()

    def run(self, sql):
        """Returns the rows of the first result. Raises Refused, or PyMySQL's error if the connection is lost."""
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(sql.encode("utf-8", "surrogateescape"))
                rows, self.names = cursor.fetchall(), [column[0] for column in cursor.description or ()]
        except pymysql.DatabaseError as error:
            if error.args[0] in (CR.CR_SERVER_GONE_ERROR, CR.CR_SERVER_LOST):
                raise
            raise Refused(*error.args) from None
        self.has_warnings = bool(self.connection._result.warning_count)
        return [tuple(None if cell is None else cell.decode("utf-8", "surrogateescape") for cell in row) for row in rows]

    def value(self, sql):
        return self.run(sql)[0][0]

    def records(self, sql):
        return [dict(zip(self.names, row)) for row in self.run(sql)]


class Server:
    """A Tessera cluster, or a MySQL server if `cluster` is None."""

    def __init__(self, ports, cluster=None):
        self.ports, self.cluster, self.kind = ports, cluster, "tessera" if cluster else "mysql"
        self.run(SETTINGS)

    def session(self, daemon_index=0, login=()):
        port = self.ports[daemon_index % len(self.ports)]
        try:
            return Session(port, *login)
        except pymysql.OperationalError as error:
            if error.args[0] not in (CR.CR_CONN_HOST_ERROR, CR.CR_SERVER_LOST):
                raise Refused(*error.args) from None
        live.wait_until(lambda: launch.accepts_logins(port))  # The supervisor restarts a daemon that a scene has crashed.
        return Session(port, *login)

    def run(self, *statements):
        with self.session() as session:
            return [session.run(sql) for sql in statements][-1]

    def failure_of(self, *arguments):
        """Runs a `tessera` command. Returns its output if it fails, and None otherwise."""
        done = subprocess.run([live.TOOL, *arguments, "--data", self.cluster.data], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, errors="replace", timeout=3 * PATIENCE_SECONDS, check=False)
        return f"`tessera {arguments[0]}` exits with {done.returncode}:\n{done.stdout.strip()}" if done.returncode else None


@contextlib.contextmanager
def tessera(options, on_crash):
    """Yields a new cluster. A supervisor would hide a crash, so on_crash(report) is called for each one in the logs."""
    with live.Cluster(*options) as cluster:
        try:
            yield Server(cluster.sql_ports(), cluster)
        finally:
            for log in pathlib.Path(cluster.data).glob("*/tessera.log"):
                if report := re.search(r"(broken invariant|has crashed with|runtime error|AddressSanitizer)(.*\n){1,12}", log.read_text(errors="replace")):
                    on_crash(f"{log.parent.name} has crashed: {report[0]}")


@contextlib.contextmanager
def mysql():
    with launch.private_mysql(*MYSQL_OPTIONS) as port:
        server = Server([port])
        server.run(f"SET GLOBAL server_id = {port}")
        yield server
