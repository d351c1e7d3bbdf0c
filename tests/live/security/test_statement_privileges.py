"""Runs every kind of statement and protocol command as an account without privileges.

The kinds are read from the server's sources, so a new kind fails this test until it has an
expectation here. Each statement runs against a database that exists and against one that does not,
as text and prepared. The answers must not tell the two apart, and must not contain a name that the
statement did not supply.
"""
import glob
import os
import re
import socket
import struct
import subprocess
import threading

import pymysql
import pytest

from live import ROOT, Cluster, wait_until
from queries import error_of, run

OK = None
DATABASE_DENIED, ACCOUNT_DENIED, TABLE_DENIED, PRIVILEGE_DENIED, ROUTINE_DENIED = 1044, 1045, 1142, 1227, 1370
KILL_DENIED, UNSUPPORTED, UNKNOWN_STATEMENT, DOES_NOT_EXIST, UNKNOWN_XID, XA_STATE = 1095, 1235, 1243, 1305, 1397, 1399

# Every name that an answer could give away contains "hidden".
SETUP = """CREATE DATABASE there; CREATE TABLE there.t (id INT PRIMARY KEY, hidden_column INT, KEY hidden_key (hidden_column));
CREATE TABLE there.hidden_table (id INT PRIMARY KEY); INSERT INTO there.t VALUES (1, 2);
CREATE VIEW there.v AS SELECT id AS hidden_alias FROM there.hidden_table;
CREATE PROCEDURE there.p(hidden_parameter INT) SELECT 'hidden'; CREATE FUNCTION there.f(a INT) RETURNS TEXT RETURN 'hidden';
CREATE TRIGGER there.g BEFORE INSERT ON there.hidden_table FOR EACH ROW SET @hidden = 1;
CREATE EVENT there.e ON SCHEDULE EVERY 1 DAY DISABLE DO SET @hidden = 1;
CREATE TABLESPACE there; CREATE USER stranger, there, hidden_user"""

# In the texts, $ is the name of a database or an account, and ROOT is the id of root's connection.
STATEMENTS = {
    "EMPTY": {"/*!99999 nothing */": OK},
    "SELECT": {"SELECT 1": OK, "SELECT * FROM $.t GROUP BY id + 1": TABLE_DENIED, "SELECT nothing FROM $.v": TABLE_DENIED,
               "TABLE $.t": TABLE_DENIED, "SELECT * FROM (SELECT * FROM $.t a, $.t b) d": TABLE_DENIED,
               "WITH c AS (SELECT * FROM $.t FORCE INDEX (k)) SELECT * FROM c": TABLE_DENIED,
               "SELECT 1 FROM $.t PARTITION (p0)": TABLE_DENIED, "SELECT $.f()": ROUTINE_DENIED,
               "SELECT * FROM $.t AS OF TIMESTAMP NOW()": TABLE_DENIED,
               "SELECT * FROM mysql.user": TABLE_DENIED, "SELECT 1 INTO OUTFILE 'file'": PRIVILEGE_DENIED},
    "INSERT": {"INSERT INTO $.t VALUES (1)": TABLE_DENIED, "INSERT INTO $.v (a) SELECT 1": TABLE_DENIED},
    "REPLACE": {"REPLACE INTO $.t VALUES (1)": TABLE_DENIED},
    "UPDATE": {"UPDATE $.t SET nothing = 1": TABLE_DENIED, "UPDATE $.t JOIN $.v USING (a) SET b = 1": TABLE_DENIED},
    "DELETE": {"DELETE FROM $.t WHERE nothing": TABLE_DENIED, "DELETE $.t FROM $.t, $.v": TABLE_DENIED},
    "LOAD": {"LOAD DATA INFILE 'file' INTO TABLE $.t": ACCOUNT_DENIED,
             "LOAD DATA LOCAL INFILE 'file' INTO TABLE $.t (nothing)": TABLE_DENIED},
    "CREATE_TABLE": {"CREATE TABLE $.t (a INT)": TABLE_DENIED, "CREATE TABLE $.n LIKE $.t": TABLE_DENIED,
                     "CREATE TABLE $.n SELECT * FROM $.t": TABLE_DENIED, "CREATE TEMPORARY TABLE $.n LIKE $.t": DATABASE_DENIED},
    "ALTER_TABLE": {"ALTER TABLE $.t": TABLE_DENIED, "ALTER TABLE $.t DROP nothing": TABLE_DENIED,
                    "ALTER TABLE $.t RENAME TO $.n": TABLE_DENIED, "ALTER TABLE $.t ANALYZE PARTITION p0": TABLE_DENIED,
                    "ALTER TABLE $.t TRUNCATE PARTITION ALL": TABLE_DENIED, "ALTER TABLE $.t DROP PARTITION p0": TABLE_DENIED,
                    "ALTER TABLE $.t EXCHANGE PARTITION p0 WITH TABLE $.n": TABLE_DENIED},
    "DROP_TABLE": {"DROP TABLE IF EXISTS $.t": TABLE_DENIED, "DROP TEMPORARY TABLE $.t": 1051},
    "RENAME_TABLE": {"RENAME TABLE $.t TO $.n": TABLE_DENIED},
    "TRUNCATE": {"TRUNCATE $.t": TABLE_DENIED},
    "CREATE_INDEX": {"CREATE INDEX k ON $.t (nothing)": TABLE_DENIED},
    "DROP_INDEX": {"DROP INDEX k ON $.t": TABLE_DENIED},
    "CREATE_VIEW": {"CREATE VIEW $.v AS SELECT 1": TABLE_DENIED},
    "ALTER_VIEW": {"ALTER VIEW $.v AS SELECT 1": TABLE_DENIED},
    "DROP_VIEW": {"DROP VIEW IF EXISTS $.v": TABLE_DENIED},
    "CREATE_PROCEDURE": {"CREATE PROCEDURE $.p() SELECT 1": DATABASE_DENIED},
    "CREATE_FUNCTION": {"CREATE FUNCTION $.f() RETURNS INT RETURN 1": DATABASE_DENIED},
    "CREATE_TRIGGER": {"CREATE TRIGGER $.g BEFORE INSERT ON $.t FOR EACH ROW SET @a = NEW.nothing": TABLE_DENIED},
    "CREATE_EVENT": {"CREATE EVENT $.e ON SCHEDULE EVERY 1 DAY DO SET @a = 1": DATABASE_DENIED},
    "ALTER_PROCEDURE": {"ALTER PROCEDURE $.p COMMENT ''": ROUTINE_DENIED},
    "ALTER_FUNCTION": {"ALTER FUNCTION $.f COMMENT ''": ROUTINE_DENIED},
    "ALTER_EVENT": {"ALTER EVENT $.e ENABLE": DATABASE_DENIED},
    "DROP_PROCEDURE": {"DROP PROCEDURE IF EXISTS $.p": ROUTINE_DENIED},
    "DROP_FUNCTION": {"DROP FUNCTION IF EXISTS $.f": ROUTINE_DENIED},
    "DROP_TRIGGER": {"DROP TRIGGER $.g": TABLE_DENIED},
    "DROP_EVENT": {"DROP EVENT IF EXISTS $.e": DATABASE_DENIED},
    "CLONE": {"CREATE DATABASE mine CLONE $": DATABASE_DENIED, "CREATE TABLE $.n CLONE $.t": TABLE_DENIED},
    "FLASHBACK": {"FLASHBACK DATABASE $": DATABASE_DENIED, "FLASHBACK TABLE $.t": TABLE_DENIED},
    "UNDO": {"FLASHBACK TRANSACTION 2": 1210, "FLASHBACK TRANSACTION 99999 SKIP CONFLICTS": 1210,
             "FLASHBACK TRANSACTION (SELECT id FROM $.t)": TABLE_DENIED},
    "CREATE_DATABASE": {"CREATE DATABASE $": DATABASE_DENIED},
    "ALTER_DATABASE": {"ALTER DATABASE $ CHARACTER SET latin1": DATABASE_DENIED},
    "DROP_DATABASE": {"DROP DATABASE IF EXISTS $": DATABASE_DENIED},
    "CREATE_TABLESPACE": {"CREATE TABLESPACE $": PRIVILEGE_DENIED},
    "ALTER_TABLESPACE": {"ALTER TABLESPACE $ ADD DATAFILE 'file'": PRIVILEGE_DENIED},
    "DROP_TABLESPACE": {"DROP TABLESPACE $": PRIVILEGE_DENIED},
    "CREATE_LOGFILE_GROUP": {"CREATE LOGFILE GROUP $ ADD UNDOFILE 'file'": PRIVILEGE_DENIED},
    "ALTER_LOGFILE_GROUP": {"ALTER LOGFILE GROUP $ ADD UNDOFILE 'file'": PRIVILEGE_DENIED},
    "DROP_LOGFILE_GROUP": {"DROP LOGFILE GROUP $": PRIVILEGE_DENIED},
    "CREATE_USER": {"CREATE USER $": PRIVILEGE_DENIED},
    "ALTER_USER": {"ALTER USER $ IDENTIFIED BY 'x'": PRIVILEGE_DENIED, "ALTER USER stranger IDENTIFIED BY ''": OK,
                   "ALTER USER stranger IDENTIFIED WITH mysql_native_password": PRIVILEGE_DENIED,
                   "ALTER USER stranger PASSWORD HISTORY 0": PRIVILEGE_DENIED},
    "DROP_USER": {"DROP USER IF EXISTS $": PRIVILEGE_DENIED},
    "RENAME_USER": {"RENAME USER $ TO other": PRIVILEGE_DENIED},
    "CREATE_ROLE": {"CREATE ROLE $": PRIVILEGE_DENIED},
    "DROP_ROLE": {"DROP ROLE $": PRIVILEGE_DENIED},
    "GRANT": {"GRANT SELECT ON *.* TO $": ACCOUNT_DENIED, "GRANT SELECT ON $.* TO stranger": DATABASE_DENIED,
              "GRANT SELECT (nothing) ON $.t TO stranger": TABLE_DENIED, "GRANT $ TO stranger": PRIVILEGE_DENIED,
              "GRANT EXECUTE ON PROCEDURE $.p TO stranger": ROUTINE_DENIED, "GRANT PROXY ON $ TO stranger": 1698},
    "REVOKE": {"REVOKE SELECT ON $.t FROM $": TABLE_DENIED, "REVOKE ALL, GRANT OPTION FROM $": PRIVILEGE_DENIED,
               "REVOKE $ FROM stranger": PRIVILEGE_DENIED},
    "SET": {"SET @a = 1, NAMES utf8mb4, sql_mode = ''": OK, "SET @a = (SELECT nothing FROM $.t)": TABLE_DENIED,
            "SET GLOBAL wait_timeout = 1": PRIVILEGE_DENIED, "SET PERSIST wait_timeout = 1": PRIVILEGE_DENIED,
            "SET PERSIST_ONLY wait_timeout = 1": 3630, "SET sql_log_bin = 0": PRIVILEGE_DENIED,
            "SET sql_require_primary_key = 0": PRIVILEGE_DENIED, "SET max_allowed_packet = 1073741824": 1621},
    "SET_PASSWORD": {"SET PASSWORD FOR $ = 'x'": DATABASE_DENIED, "SET PASSWORD = ''": OK},
    "SET_ROLE": {"SET ROLE $": 3530, "SET ROLE ALL": OK},
    "SET_DEFAULT_ROLE": {"SET DEFAULT ROLE NONE TO $": PRIVILEGE_DENIED, "SET DEFAULT ROLE $ TO stranger": 3530},
    "SET_TRANSACTION": {"SET GLOBAL TRANSACTION READ ONLY": PRIVILEGE_DENIED, "SET SESSION TRANSACTION READ ONLY": OK},
    "SHOW": {"SHOW VARIABLES WHERE (SELECT nothing FROM $.t)": TABLE_DENIED},
    "USE": {"USE $": DATABASE_DENIED},
    "DESCRIBE": {"DESCRIBE $.t": TABLE_DENIED},
    "EXPLAIN": {"EXPLAIN SELECT nothing FROM $.v": TABLE_DENIED, "EXPLAIN ANALYZE SELECT * FROM $.t": TABLE_DENIED,
                "EXPLAIN FOR SCHEMA $ SELECT 1": DATABASE_DENIED, "EXPLAIN FOR CONNECTION ROOT": PRIVILEGE_DENIED},
    "KILL": {"KILL ROOT": KILL_DENIED, "KILL QUERY ROOT": KILL_DENIED},
    "FLUSH": {"FLUSH TABLES WITH READ LOCK": PRIVILEGE_DENIED, "FLUSH TABLES $.t WITH READ LOCK": PRIVILEGE_DENIED,
              "FLUSH TABLES $.t FOR EXPORT": PRIVILEGE_DENIED, "FLUSH BINARY LOGS": PRIVILEGE_DENIED},
    "RESET": {"RESET PERSIST": PRIVILEGE_DENIED, "RESET BINARY LOGS AND GTIDS": PRIVILEGE_DENIED},
    "PURGE_HISTORY": {"PURGE HISTORY": PRIVILEGE_DENIED, "PURGE HISTORY BEFORE NOW()": PRIVILEGE_DENIED},
    "PURGE": {"PURGE BINARY LOGS TO 'binlog.000002'": PRIVILEGE_DENIED, "PURGE BINARY LOGS BEFORE NOW()": PRIVILEGE_DENIED},
    "ALTER_INSTANCE": {"ALTER INSTANCE RELOAD TLS": PRIVILEGE_DENIED, "ALTER INSTANCE DISABLE INNODB REDO_LOG": PRIVILEGE_DENIED},
    "ANALYZE_TABLE": {"ANALYZE TABLE $.t": TABLE_DENIED, "ANALYZE TABLE $.t UPDATE HISTOGRAM ON a": TABLE_DENIED},
    "CACHE_INDEX": {"CACHE INDEX $.t IN default": TABLE_DENIED},
    "LOAD_INDEX": {"LOAD INDEX INTO CACHE $.t": TABLE_DENIED},
    "CHECK_TABLE": {"CHECK TABLE $.t": TABLE_DENIED},
    "OPTIMIZE_TABLE": {"OPTIMIZE TABLE $.t": TABLE_DENIED},
    "REPAIR_TABLE": {"REPAIR TABLE $.t": TABLE_DENIED},
    "CHECKSUM_TABLE": {"CHECKSUM TABLE $.t": TABLE_DENIED},
    "LOCK_TABLES": {"LOCK TABLES $.t READ": DATABASE_DENIED, "LOCK TABLES $.v WRITE": DATABASE_DENIED},
    "UNLOCK_TABLES": {"UNLOCK TABLES": OK},
    "LOCK_INSTANCE": {"LOCK INSTANCE FOR BACKUP": PRIVILEGE_DENIED},
    "UNLOCK_INSTANCE": {"UNLOCK INSTANCE": PRIVILEGE_DENIED},
    "BEGIN": {"BEGIN": OK},
    "COMMIT": {"COMMIT": OK},
    "ROLLBACK": {"ROLLBACK": OK},
    "SAVEPOINT": {"SAVEPOINT s": OK},
    "RELEASE_SAVEPOINT": {"RELEASE SAVEPOINT s": DOES_NOT_EXIST},
    "ROLLBACK_TO": {"ROLLBACK TO s": DOES_NOT_EXIST},
    "XA": {"XA RECOVER CONVERT XID": 1401},
    "PREPARE": {"PREPARE s FROM 'SELECT nothing FROM $.t'": TABLE_DENIED, "PREPARE s FROM 'CALL $.p()'": ROUTINE_DENIED},
    "EXECUTE": {"EXECUTE s": UNKNOWN_STATEMENT},
    "DEALLOCATE": {"DEALLOCATE PREPARE s": UNKNOWN_STATEMENT},
    "DO": {"DO 1": OK, "DO $.f(1, 2)": ROUTINE_DENIED},
    "CALL": {"CALL $.p()": ROUTINE_DENIED},
    "SIGNAL": {"SIGNAL SQLSTATE '45000'": 1644},
    "RESIGNAL": {"RESIGNAL": 1645},
    "GET_DIAGNOSTICS": {"GET DIAGNOSTICS @a = NUMBER": OK},
    "HANDLER": {"HANDLER $.t OPEN": TABLE_DENIED, "HANDLER t READ FIRST": 1109},
    "HELP": {"HELP 'select'": OK},
    "CHANGE_SOURCE": {"CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'a'": PRIVILEGE_DENIED},
    "CHANGE_FILTER": {"CHANGE REPLICATION FILTER REPLICATE_DO_DB = ($)": PRIVILEGE_DENIED},
    "START_REPLICA": {"START REPLICA": PRIVILEGE_DENIED},
    "STOP_REPLICA": {"STOP REPLICA FOR CHANNEL 'a'": PRIVILEGE_DENIED},
    "RESET_REPLICA": {"RESET REPLICA ALL": PRIVILEGE_DENIED},
    "BINLOG": {"BINLOG ''": PRIVILEGE_DENIED, "RESET BINLOG PROGRESS 'a'": PRIVILEGE_DENIED},
    "SHUTDOWN": {"SHUTDOWN": PRIVILEGE_DENIED},
    "RESTART": {"RESTART": PRIVILEGE_DENIED},
    "UNSUPPORTED": {"INSTALL PLUGIN a SONAME 'a'": UNSUPPORTED},
}

SHOWS = {
    "TABLES": {"SHOW TABLES FROM $": DATABASE_DENIED},
    "COLUMNS": {"SHOW COLUMNS FROM $.t": TABLE_DENIED, "SHOW COLUMNS FROM t FROM $": TABLE_DENIED},
    "INDEX": {"SHOW INDEX FROM $.t": TABLE_DENIED},
    "TABLE_STATUS": {"SHOW TABLE STATUS FROM $": DATABASE_DENIED},
    "OPEN_TABLES": {"SHOW OPEN TABLES FROM $": OK},
    "TRIGGERS": {"SHOW TRIGGERS FROM $": DATABASE_DENIED},
    "EVENTS": {"SHOW EVENTS FROM $": DATABASE_DENIED},
    "COUNT_WARNINGS": {"SHOW COUNT(*) WARNINGS": OK},
    "COUNT_ERRORS": {"SHOW COUNT(*) ERRORS": OK},
    "ENGINE": {"SHOW ENGINE INNODB STATUS": PRIVILEGE_DENIED},
    "GRANTS": {"SHOW GRANTS": OK, "SHOW GRANTS FOR $": TABLE_DENIED},
    "CREATE_TABLE": {"SHOW CREATE TABLE $.t": TABLE_DENIED, "SHOW CREATE TABLE $.v": TABLE_DENIED},
    "CREATE_VIEW": {"SHOW CREATE VIEW $.v": TABLE_DENIED},
    "CREATE_DATABASE": {"SHOW CREATE DATABASE $": DATABASE_DENIED},
    "CREATE_PROCEDURE": {"SHOW CREATE PROCEDURE $.p": DOES_NOT_EXIST},
    "CREATE_FUNCTION": {"SHOW CREATE FUNCTION $.f": DOES_NOT_EXIST},
    "CREATE_TRIGGER": {"SHOW CREATE TRIGGER $.g": PRIVILEGE_DENIED},
    "CREATE_EVENT": {"SHOW CREATE EVENT $.e": DATABASE_DENIED},
    "CREATE_USER": {"SHOW CREATE USER $": DATABASE_DENIED, "SHOW CREATE USER CURRENT_USER": OK},
    "PROCEDURE_CODE": {"SHOW PROCEDURE CODE $.p": PRIVILEGE_DENIED},
    "FUNCTION_CODE": {"SHOW FUNCTION CODE $.f": PRIVILEGE_DENIED},
    "PROFILE": {"SHOW PROFILE": UNSUPPORTED},
    "PARSE_TREE": {"SHOW PARSE_TREE SELECT 1": UNSUPPORTED},
    **{kind: {"SHOW " + kind.replace("_", " "): PRIVILEGE_DENIED}
       for kind in ("BINARY_LOGS", "BINARY_LOG_STATUS", "BINLOG_EVENTS", "RELAYLOG_EVENTS", "REPLICAS", "REPLICA_STATUS")},
    **{kind: {"SHOW " + kind.replace("_", " "): OK}
       for kind in ("DATABASES", "STATUS", "VARIABLES", "WARNINGS", "ERRORS", "PROCESSLIST", "ENGINES", "COLLATION", "CHARSET",
                    "PRIVILEGES", "PLUGINS", "PROCEDURE_STATUS", "FUNCTION_STATUS", "PROFILES")},
}

XA = {"START": {"XA START 'x'": OK}, "END": {"XA END 'x'": XA_STATE}, "PREPARE": {"XA PREPARE 'x'": XA_STATE},
      "COMMIT": {"XA COMMIT 'x'": UNKNOWN_XID}, "ROLLBACK": {"XA ROLLBACK 'x'": UNKNOWN_XID}, "RECOVER": {"XA RECOVER": 1401}}

FLUSHES = {option: {f"FLUSH {option}": PRIVILEGE_DENIED}
           for option in ("PRIVILEGES", "STATUS", "HOSTS", "LOGS", "ERROR LOGS", "GENERAL LOGS", "SLOW LOGS", "ENGINE LOGS", "TABLES",
                          "BINARY LOGS", "TABLE", "USER_RESOURCES", "OPTIMIZER_COSTS", "RELAY LOGS")}

# The payload of each protocol command, and its answer. None marks a command that has no answer.
STATEMENT_ID = struct.pack("<I", 77)
RESET_CONNECTION = 31
COMMANDS = {
    "QUIT": None, "STMT_SEND_LONG_DATA": None, "STMT_CLOSE": None,
    "INIT_DB": (b"there", DATABASE_DENIED), "QUERY": (b"TABLE there.t", TABLE_DENIED), "FIELD_LIST": (b"t\0", 1046),
    "REFRESH": (b"\x04", PRIVILEGE_DENIED), "SHUTDOWN": (b"\0", UNSUPPORTED), "DEBUG": (b"", UNSUPPORTED), "STATISTICS": (b"", OK),
    "PROCESS_INFO": (b"", OK), "PROCESS_KILL": (b"ROOT", KILL_DENIED), "PING": (b"", OK), "SET_OPTION": (b"\0\0", OK),
    "CHANGE_USER": (b"stranger\0\0there\0\x2d\0caching_sha2_password\0\0", OK), "RESET_CONNECTION": (b"", OK),
    "REGISTER_REPLICA": (bytes(17), PRIVILEGE_DENIED), "BINLOG_DUMP": (bytes(10), PRIVILEGE_DENIED),
    "BINLOG_DUMP_GTID": (bytes(22), PRIVILEGE_DENIED),
    "STMT_PREPARE": (b"SELECT nothing FROM there.t", TABLE_DENIED), "STMT_RESET": (STATEMENT_ID, UNKNOWN_STATEMENT),
    "STMT_EXECUTE": (STATEMENT_ID + b"\0\x01\0\0\0", UNKNOWN_STATEMENT), "STMT_FETCH": (STATEMENT_ID + b"\x01\0\0\0", UNKNOWN_STATEMENT),
}


def source_between(path, start, end):
    with open(os.path.join(ROOT, path)) as file:
        text = file.read()
    text = text[text.index(start):]
    return text[:text.index(end)]


def command_codes():
    """Returns the commands that a client can send, whose code is one byte."""
    enum = source_between("protocol/mysql/protocol.h", "COMMAND_QUIT = ", "};")
    return {name: int(code) for name, code in re.findall(r"COMMAND_(\w+) = (\d+)", enum) if int(code) < 256}


def test_every_kind_has_an_expectation():
    header = "sql/parse/ast_statement.h"
    for expected, kinds in (
            (STATEMENTS, re.findall(r"\bS\((\w+),", source_between(header, "#define AST_STATEMENT_LIST", "AST_STATEMENT_ENUM"))),
            (SHOWS, re.findall(r"\bS\((\w+),", source_between(header, "#define AST_SHOW_LIST", "AST_SHOW_ENUM"))),
            (XA, re.findall(r"AST_XA_(\w+)", source_between(header, "enum ast_xa_kind {", "};"))),
            (FLUSHES, re.findall(r'"([A-Z_ ]+)"', source_between("sql/statement/admin.c", "flush_word(", "};"))),
            (COMMANDS, command_codes())):
        assert set(kinds) == set(expected), f"kinds and expectations differ in {set(kinds) ^ set(expected)}"


def connect(port, user, **options):
    return pymysql.connect(host="127.0.0.1", port=port, user=user, autocommit=True, read_timeout=60, **options)


def send(connection, code, payload):
    """Returns the error number of the command's first packet, or OK."""
    try:
        connection._execute_command(code, payload)
        connection._read_packet()
    except pymysql.err.Error as error:
        return error.args[0]
    return OK


def answer(connection, sql, way):
    """Returns the error number and all that the session was told. The session is reset first."""
    assert send(connection, RESET_CONNECTION, b"") is OK, "the session cannot be reset"
    number, told = OK, ""
    try:
        if way == "prepared":
            run(connection, "PREPARE walked FROM " + connection.escape(sql))
        told = repr(run(connection, "EXECUTE walked" if way == "prepared" else sql))
    except pymysql.err.Error as error:
        number, told = error.args[0], error.args[1]
    return number, told + repr(run(connection, "SHOW WARNINGS"))


@pytest.fixture(scope="module")
def cluster():
    with Cluster("--sql", "2") as cluster:
        cluster.mysql(SETUP)
        yield cluster


@pytest.fixture(scope="module")
def root(ports):
    return connect(ports[0], "root")


@pytest.fixture(scope="module")
def stranger(ports):
    return connect(ports[0], "stranger")


EXPECTED = [item for table in (STATEMENTS, SHOWS, XA, FLUSHES) for kind in table.values() for item in kind.items()]


@pytest.mark.parametrize("sql, expected", EXPECTED)
def test_statement(root, stranger, sql, expected, check):
    text = sql.replace("ROOT", str(root.thread_id()))
    for way in ("text", "prepared"):
        number, told = answer(stranger, text.replace("$", "there"), way)
        if way == "prepared" and number == 1295:  # ER_UNSUPPORTED_PS
            continue
        check(f"as {way}, it gives {expected}", number == expected and "hidden" not in told, f"{number} {told[:200]}")
        if "$" in sql:
            absent = answer(stranger, text.replace("$", "absent"), way)
            check(f"as {way}, it does not reveal what exists", absent == (number, told.replace("there", "absent")), absent)


@pytest.mark.parametrize("name", [name for name, case in COMMANDS.items() if case is not None])
def test_protocol_command(ports, root, name):
    payload, expected = COMMANDS[name]
    with connect(ports[0], "stranger") as stranger:
        assert send(stranger, command_codes()[name], payload.replace(b"ROOT", struct.pack("<I", root.thread_id()))) == expected


def test_field_list_needs_the_table(cluster):
    cluster.mysql("CREATE USER caller; GRANT EXECUTE ON there.* TO caller")
    caller = connect(cluster.port, "caller", database="there")
    numbers = [send(caller, command_codes()["FIELD_LIST"], name + b"\0") for name in (b"t", b"v", b"absent")]
    assert numbers == [TABLE_DENIED] * 3, numbers


def test_information_schema_shows_nothing(root, stranger):
    for (table,) in run(root, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'information_schema'"):
        told = answer(stranger, f"SELECT * FROM information_schema.{table}", "text")[1]
        assert "hidden" not in told and "'there'" not in told, f"{table}: {told[:300]}"


def test_process_list_hides_passwords(cluster):
    """The statements wait for a named lock, so that both daemons can be asked while they run."""
    ports = cluster.sql_ports()
    viewers = [connect(port, "root") for port in ports]
    run(viewers[0], "DO GET_LOCK('walk', 0)")
    texts = ["DO GET_LOCK('walk', 60); CREATE USER a IDENTIFIED BY 'hidden'", "DO GET_LOCK('walk', 60); set\npassword for a = 'hidden'",
             "SET @a = GET_LOCK('walk', 60), @b = 'ALTER USER a IDENTIFIED/**/BY ''hidden'''"]
    for text in texts:
        client = connect(ports[0], "root", client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS)
        thread = threading.Thread(target=error_of, args=(client, text))
        thread.start()
        shown = f"SELECT info FROM information_schema.processlist WHERE id = {client.thread_id()} AND info IS NOT NULL"
        wait_until(lambda: run(viewers[0], shown))
        seen = [run(viewer, shown) for viewer in viewers]
        run(viewers[0], f"KILL {client.thread_id()}")
        thread.join()
        assert all(rows and rows[0][0].endswith("<secret>") and "hidden" not in rows[0][0] for rows in seen), seen
    told = answer(viewers[1], "CREATE USR a IDENTIFIED BY 'hidden'", "text")
    assert told[0] == 1064 and "hidden" not in told[1], told
    for directory, _, names in os.walk(cluster.data):
        for name in (name for name in names if name == "log" or name.endswith(".log")):
            with open(os.path.join(directory, name), "rb") as file:
                assert b"'hidden'" not in file.read(), f"{name} holds a password"


def test_kill_respects_system_user(cluster):
    cluster.mysql("CREATE USER operator; GRANT CONNECTION_ADMIN ON *.* TO operator")
    operator = connect(cluster.port, "operator")
    for port in cluster.sql_ports():
        root, stranger = connect(port, "root"), connect(port, "stranger")
        assert error_of(operator, f"KILL {root.thread_id()}") == KILL_DENIED, "a system session was killed"
        assert error_of(operator, f"KILL {stranger.thread_id()}") is OK, "a regular session was not killed"


def test_longest_password_logs_in(cluster):
    cluster.mysql(f"CREATE USER lengthy IDENTIFIED BY '{'a' * 256}'")
    connection = connect(cluster.port, "lengthy", password="a" * 256, ssl={"check_hostname": False})
    assert error_of(connection, f"SET PASSWORD = '{'a' * 257}'") == 1396, "a longer password was accepted"


def test_a_grant_and_a_revoke_apply_at_once_to_open_sessions(root, ports):
    run(root, "CREATE USER granted")
    run(root, "GRANT SELECT ON there.t TO granted")
    sessions = [connect(port, "granted") for port in ports]
    for session in sessions:
        run(session, "PREPARE s FROM 'TABLE there.t'")
    for change, expected in [("REVOKE SELECT ON there.t FROM granted", TABLE_DENIED), ("GRANT SELECT ON there.t TO granted", OK)] * 3:
        run(root, change)
        assert [error_of(session, sql) for session in reversed(sessions) for sql in ("EXECUTE s", "TABLE there.t")] == [expected] * 4


def test_not_even_root_reaches_the_servers_files(root, tmp_path):
    (tmp_path / "in").write_text("7\t7\n")
    for sql in (f"SELECT 1 INTO OUTFILE '{tmp_path}/out'", f"SELECT 1 INTO DUMPFILE '{tmp_path}/out'",
                f"LOAD DATA INFILE '{tmp_path}/in' INTO TABLE there.t", "INSTALL PLUGIN a SONAME 'libm.so.6'",
                "INSTALL COMPONENT 'file://libm'", "CREATE FUNCTION there.cbrt RETURNS REAL SONAME 'libm.so.6'"):
        assert error_of(root, sql) is not OK, sql
    assert run(root, f"SELECT LOAD_FILE('{tmp_path}/in'), COUNT(*) FROM there.t") == ((None, 1),)
    assert os.listdir(tmp_path) == ["in"]


def test_no_file_has_a_password_and_no_log_a_statement(cluster, root):
    for sql in ("CREATE USER stored_name IDENTIFIED BY 'zq7password'", "SELECT 'zq7literal'", "SELECT 'zq7literal' FROM there.absent",
                "zq7literal", "CREATE TABLE there.commented (a INT COMMENT 'zq7literal')"):
        error_of(root, sql)
    with pytest.raises(pymysql.err.OperationalError):
        connect(cluster.port, "stored_name", password="zq7password, mistyped", ssl={"check_hostname": False})

    def files_with(text):
        return subprocess.run(["grep", "-rlF", "--devices=skip", text, cluster.data], capture_output=True, text=True).stdout.split()

    assert files_with("stored_name") and not files_with("zq7password")
    logs = set(glob.glob(f"{cluster.data}/*/tessera.log"))
    assert logs and not logs & set(files_with("zq7literal"))


def test_a_statement_in_place_of_the_login_is_not_run(root, ports):
    packet = b"\x03CREATE DATABASE before_the_login_of_a_stranger"
    for sequence in (0, 1):
        with socket.create_connection(("127.0.0.1", ports[0]), 60) as client:
            client.recv(4096)
            client.sendall(len(packet).to_bytes(3, "little") + bytes([sequence]) + packet)
            assert client.recv(4096)[4:5] in (b"", b"\xff")
    assert not run(root, "SHOW DATABASES LIKE 'before%'")
