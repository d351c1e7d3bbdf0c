"""Tests REQUIRE X509, ISSUER, SUBJECT and CIPHER with every protocol through which an account logs in."""
import base64
import contextlib
import http.client
import os
import pathlib
import shutil
import ssl

import pymysql
import pytest

import libtessera
import resp
from console import Console
from live import Cluster, free_port, output_of
from queries import run

CIPHER = "TLS_AES_256_GCM_SHA384"
CERTIFICATES = (None, "ann", "bob", "slash", "partner", "forged", "expired", "server", "cluster")
TRUSTED = {"ann", "bob", "slash", "partner"}
ADMITTED = {
    "SSL": set(CERTIFICATES),
    "X509": TRUSTED,
    "ISSUER '/CN=Staff'": {"ann", "bob", "slash"},
    "SUBJECT '/O=Shop/CN=ann'": {"ann", "partner"},
    "SUBJECT '/O=Shop'": set(),
    f"SUBJECT '/O=Shop/CN=ann' ISSUER '/CN=Staff' CIPHER '{CIPHER}'": {"ann"},
    f"CIPHER '{CIPHER}'": TRUSTED,
    "CIPHER 'TLS_AES_128_GCM_SHA256'": set(),
}
# Each file has a key and its certificate. $0 is the cluster's folder `tls`.
MAKE_FILES = r"""
new() { name=$1 subject=$2; shift 2
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $name -subj "$subject" "$@" >$name.crt
        cat $name.crt >>$name; }
new staff /CN=Staff; new partners /CN=Partners; new forger /CN=Staff
new ann /O=Shop/CN=ann -CA staff; new bob /O=Shop/CN=bob -CA staff; new slash '/O=Shop\/CN=ann' -CA staff
new partner /O=Shop/CN=ann -CA partners; new forged /O=Shop/CN=ann -CA forger
new server /O=Shop/CN=ann -CA staff -addext extendedKeyUsage=serverAuth
new cluster /O=Shop/CN=ann -CA $0/ca.pem -CAkey $0/ca-key.pem
printf '[c]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nserial=serial\npolicy=p\n[p]\nO=supplied\nCN=supplied\n' >conf; touch index
ca() { openssl ca -batch -config conf -name c -md sha256 -cert staff -keyfile staff "$@"; }
openssl req -new -key ann -subj /O=Shop/CN=ann >request
(openssl pkey -in ann; ca -in request -notext -startdate 20200101000000Z -enddate 20200102000000Z) >expired
ca -revoke bob; ca -gencrl -crldays 9 >revoked
cat staff.crt partners.crt >authorities
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    redis, rest = free_port(), free_port()
    with Cluster("--sql", "2", "--redis-port", str(redis), "--http-port", str(rest), "--share-http-port") as running:
        running.redis, running.rest, running.files = redis, rest, tmp_path_factory.mktemp("certificates")
        output_of(["sh", "-ec", MAKE_FILES, f"{running.data}/tls"], cwd=running.files)
        running.mysql("CREATE USER app IDENTIFIED BY 'word', guest, keyed; CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY);"
                      "INSERT INTO d.t VALUES (1); GRANT SELECT ON d.* TO app")
        yield running


@pytest.fixture
def root(cluster):
    with pymysql.connect(host="127.0.0.1", port=cluster.port, user="root", autocommit=True) as connection:
        shutil.copyfile(cluster.files / "authorities", f"{cluster.data}/tls/client-ca.pem")
        run(connection, "ALTER INSTANCE RELOAD TLS")
        run(connection, "ALTER USER app, keyed REQUIRE X509")
        yield connection


def context_of(cluster, name):
    context = ssl.create_default_context(cafile=f"{cluster.data}/tls/ca.pem")
    if name:
        context.load_cert_chain(cluster.files / name)
    return context


def admits(action):
    try:
        action()
    except (pymysql.OperationalError, libtessera.Failure) as error:
        assert "Access denied" in str(error)
        return False
    return True


def by_mysql(cluster, name, **options):
    options = {"host": "127.0.0.1", "port": cluster.port, "user": "app", "password": "word", "ssl": context_of(cluster, name), **options}
    return admits(lambda: pymysql.connect(**options).close())


def by_change_user(cluster, name):
    connection = pymysql.connect(host="127.0.0.1", port=cluster.port, user="guest", ssl=context_of(cluster, name))
    with contextlib.closing(connection):
        connection._execute_command(pymysql.constants.COMMAND.COM_CHANGE_USER, b"keyed\0\0\0\x2d\0caching_sha2_password\0\0")
        assert connection._read_packet().is_auth_switch_request()
        connection.write_packet(b"")
        return admits(connection._read_ok_packet)


def by_redis(cluster, name):
    with resp.Client(cluster.redis, context_of(cluster, name)) as client:
        return client("AUTH", "app", "word") == "OK"


def rest_client(cluster, name):
    return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", cluster.rest, context=context_of(cluster, name)))


def reads(client):
    client.request("POST", "/0.1.0/d/t/pk-read", b'{"filters": [{"column": "id", "value": 1}]}',
                   {"Authorization": b"Basic " + base64.b64encode(b"app:word")})
    reply = client.getresponse()
    reply.read()
    return {200: True, 401: False}[reply.status]


def by_rest(cluster, name):
    with rest_client(cluster, name) as client:
        return reads(client)


def by_library(cluster, name):
    options = {"tls_certificate": str(cluster.files / name)} if name else {}
    return admits(lambda: libtessera.Connection(f"127.0.0.1:{cluster.port}", "app", password="word", **options).__exit__())


@pytest.mark.parametrize("clause", ADMITTED)
def test_every_protocol_admits_only_the_required_certificates(cluster, root, clause):
    run(root, f"ALTER USER app, keyed REQUIRE {clause}")
    assert f" REQUIRE {clause} " in run(root, "SHOW CREATE USER keyed")[0][0]
    for login in (by_mysql, by_change_user, by_redis, by_rest, by_library):
        assert {name for name in CERTIFICATES if login(cluster, name)} == ADMITTED[clause], login.__name__


def test_a_certificate_and_a_cached_password_do_not_replace_each_other(cluster, root):
    for port in cluster.sql_ports():
        assert by_mysql(cluster, "ann", port=port)
        assert not by_mysql(cluster, "ann", port=port, password="wrong")
        assert not by_mysql(cluster, None, port=port, ssl=None, ssl_disabled=True)
    assert not by_mysql(cluster, None, unix_socket=run(root, "SELECT @@socket")[0][0], ssl=None, ssl_disabled=True)
    assert Console(cluster.console_url()).try_login("app", "word").status == 401
    with rest_client(cluster, "bob") as client:
        assert reads(client)
        run(root, "ALTER USER app REQUIRE SUBJECT '/O=Shop/CN=ann'")
        assert not reads(client)


def test_revoked_certificates_and_removed_authorities_admit_no_client(cluster, root):
    def admitted():
        first, second = ({name for name in ("ann", "bob", "cluster") if by_mysql(cluster, name, port=port)} for port in ports)
        assert first == second
        return first

    ports, revocations = cluster.sql_ports(), pathlib.Path(f"{cluster.data}/tls/client-crl.pem")
    revocations.write_text("no list")
    with pytest.raises(pymysql.MySQLError, match="3888.*client-crl.pem"):
        run(root, "ALTER INSTANCE RELOAD TLS")
    assert admitted() == {"ann", "bob"}
    shutil.copyfile(cluster.files / "revoked", revocations)
    run(root, "ALTER INSTANCE RELOAD TLS")
    assert admitted() == {"ann"}
    revocations.unlink()
    os.unlink(f"{cluster.data}/tls/client-ca.pem")
    run(root, "ALTER INSTANCE RELOAD TLS")
    assert admitted() == set()
