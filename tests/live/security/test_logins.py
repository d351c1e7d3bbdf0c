"""Tests logins with all authentication plugins over TCP, TLS and the Unix socket, and the limits of accounts.

The client is the command-line program, so a real client library performs each exchange.
"""
import subprocess

import pytest

from commands import at, attempt, sql, succeeds
from live import EMBEDDED, Cluster, wait_until

WHO = "SELECT CURRENT_USER()"
DENIED = "ERROR 1045 (28000)"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(*EMBEDDED, own_rsa_pair=True) as embedded:
        yield embedded


@pytest.fixture(scope="module")
def port(cluster):
    cluster.mysql("CREATE USER ada@'%' IDENTIFIED BY 'lovelace';"
                  "CREATE USER nat@localhost IDENTIFIED WITH mysql_native_password BY 'turner'")
    return cluster.port


def output(port, user, *options, text=WHO):
    """With -e the client sends no statement of its own, so the hourly limits count only `text`."""
    return attempt("mariadb", *at(port, user), "-N", "-B", *options, "-e", text).stdout.strip()


@pytest.mark.parametrize("option", ["--skip-ssl", "--ssl", "--compress"])
def test_root_logs_in_over_tcp(port, option):
    assert output(port, "root", option) == "root@localhost"


@pytest.mark.parametrize("options, account", [(["-uroot"], "root@localhost"), (["-uada", "-plovelace"], "ada@%")])
def test_a_login_over_the_unix_socket(cluster, port, options, account):
    succeeds("mariadb", "--no-defaults", "-S", f"{cluster.data}/sql1/mysql.sock", "-N", *options, "-e", WHO, saying=account)


def test_the_server_sends_its_certificate_authority(port):
    """Without it, the client of Debian 13 refuses every login with a password."""
    chain = attempt("openssl", "s_client", "-starttls", "mysql", "-showcerts", "-connect", f"127.0.0.1:{port}").stdout
    assert chain.count("BEGIN CERTIFICATE") == 2
    succeeds("mariadb", "--no-defaults", "-h127.0.0.1", f"-P{port}", "-uada", "-plovelace", "-e", WHO, saying="ada@%")


@pytest.mark.parametrize("option", ["skip-ssl", "ssl"])
def test_caching_sha2_password(port, option, check):
    sql(port, f"CREATE USER '{option}' IDENTIFIED BY 'secret'")
    for exchange in ("full", "cached"):
        said = output(port, option, "-psecret", f"--{option}")
        check(f"the {exchange} exchange succeeds", said == f"{option}@%", said)


@pytest.mark.parametrize("options", [["--skip-ssl"], ["--ssl"], ["--skip-ssl", "--default-auth=sha256_password"]])
def test_sha256_password(port, options):
    made_by_mysql = ("0x2435244C4A5B53010A4456252B46365C3B333A58656725246E6F51536A586361526E5071704E2E62444D346A5A332F"
                     "7A6C5536583031446C534A7953526A344A4B7532")
    sql(port, f"CREATE USER IF NOT EXISTS moved IDENTIFIED WITH sha256_password AS {made_by_mysql},"
              "made IDENTIFIED WITH sha256_password BY 'plum', blank IDENTIFIED WITH sha256_password")
    for user in "moved", "made":
        assert output(port, user, "-pplum", *options) == f"{user}@%"
        assert DENIED in output(port, user, "-ppear", *options)
        assert DENIED in output(port, user, *options)
    assert output(port, "blank", *options) == "blank@%"
    assert DENIED in output(port, "blank", "-pplum", *options)


def test_mysql_native_password(port):
    assert output(port, "nat", "-pturner") == "nat@localhost"


@pytest.mark.parametrize("options, version", [([], "TLSv1.3"), (["--tls-version=TLSv1.2"], "TLSv1.2")])
def test_tls_version(port, options, version):
    assert version in output(port, "root", "--ssl", *options, text="SHOW STATUS LIKE 'Ssl_version'")


@pytest.mark.parametrize("user, options", [("ada", ["-pbyron"]), ("ada", []), ("nat", ["-pbyron"]), ("nobody", ["-pbyron"])],
                         ids=["wrong password", "no password", "wrong native password", "unknown user"])
def test_a_login_is_denied(port, user, options):
    assert DENIED in output(port, user, *options)


def test_an_unknown_database_is_refused(port):
    assert "ERROR 1049 (42000)" in output(port, "root", "nosuch")


def test_a_changed_password_applies_at_once(port):
    sql(port, "CREATE USER eve IDENTIFIED BY 'first'")
    assert output(port, "eve", "-pfirst") == "eve@%"  # The server now has the password in its cache.
    sql(port, "ALTER USER eve IDENTIFIED BY 'second'")
    assert DENIED in output(port, "eve", "-pfirst")
    assert output(port, "eve", "-psecond") == "eve@%"


def test_an_anonymous_account_does_not_hide_local_accounts(port):
    sql(port, "CREATE USER ''@'%'")
    assert output(port, "root") == "root@localhost"
    sql(port, "DROP USER ''@'%'")


def exceeded(user, resource, value):
    return f"User '{user}' has exceeded the '{resource}' resource (current value: {value})"


def test_max_queries_per_hour(port):
    sql(port, "CREATE USER reader WITH MAX_QUERIES_PER_HOUR 3")
    assert exceeded("reader", "max_questions", 3) in output(port, "reader", text="SELECT 1; SELECT 2; SELECT 3; SELECT 4")
    sql(port, "FLUSH USER_RESOURCES")
    assert output(port, "reader", text="SELECT 1; SELECT 2; SELECT 3") == "1\n2\n3"


def test_max_updates_per_hour(port):
    sql(port, "CREATE DATABASE test; CREATE TABLE test.t (a INT);"
              "CREATE USER writer WITH MAX_UPDATES_PER_HOUR 2; GRANT ALL ON test.* TO writer")
    updates = "INSERT INTO test.t VALUES (1); SELECT 1; DELETE FROM test.t; UPDATE test.t SET a = 1"
    assert exceeded("writer", "max_updates", 2) in output(port, "writer", text=updates)
    assert output(port, "writer", text="SELECT 1") == "1"


def test_max_connections_per_hour(port):
    sql(port, "CREATE USER visitor WITH MAX_CONNECTIONS_PER_HOUR 2")
    assert [output(port, "visitor") for _ in range(2)] == ["visitor@%"] * 2
    assert exceeded("visitor", "max_connections_per_hour", 2) in output(port, "visitor")


def test_max_user_connections(port):
    sql(port, "CREATE USER single WITH MAX_USER_CONNECTIONS 1")
    second_client = f"\\! mariadb {' '.join(at(port, 'single'))} -e 'SELECT 1'"
    assert exceeded("single", "max_user_connections", 1) in output(port, "single", text=second_client)


def test_consecutive_failed_logins_lock_the_account(port):
    sql(port, "CREATE USER careless IDENTIFIED BY 'right' FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 3")
    locked = "Account is blocked for 3 day(s) (3 day(s) remaining) due to 2 consecutive failed logins."
    for password, answer in (("wrong", DENIED), ("right", "careless@%"), ("wrong", DENIED), ("wrong", locked), ("right", locked)):
        assert answer in output(port, "careless", f"-p{password}")
    sql(port, "ALTER USER careless ACCOUNT UNLOCK")
    assert output(port, "careless", "-pright") == "careless@%"


def test_an_expired_password_allows_only_its_change(port):
    sql(port, "CREATE USER old IDENTIFIED BY 'old' PASSWORD EXPIRE")
    assert "ERROR 1820 (HY000)" in output(port, "old", "-pold", "--connect-expired-password")
    assert output(port, "old", "-pold", "--connect-expired-password", text=f"SET PASSWORD = 'new'; {WHO}") == "old@%"
    assert output(port, "old", "-pnew") == "old@%"


def test_the_client_of_a_killed_statement_gets_its_error(port):
    find = "SELECT id FROM information_schema.processlist WHERE info LIKE 'SELECT SLEEP(100)%'"
    command = ["mariadb", *at(port), "-e", "SELECT SLEEP(100) FROM information_schema.schemata"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as client:
        assert wait_until(lambda: sql(port, find))
        sql(port, f"KILL QUERY {sql(port, find)}")
        assert "1317" in client.communicate()[0]
