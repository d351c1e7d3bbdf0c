"""Tests ALTER INSTANCE RELOAD TLS, on two SQL daemons of one machine."""
import os
import ssl
import subprocess

import pymysql
import pytest

from live import Cluster


def connect(port, authority):
    """Connects with TLS, and verifies the server's certificate and address."""
    context = ssl.create_default_context(cafile=authority)
    return pymysql.connect(host="127.0.0.1", port=port, user="root", ssl=context, read_timeout=60)


def test_all_daemons_change_their_certificate_and_keep_their_sessions(tmp_path):
    with Cluster("--sql", "2") as cluster:
        key, certificate, generated = (f"{cluster.data}/tls/{name}.pem" for name in ("server-key", "server-cert", "ca"))
        ports = cluster.sql_ports()
        cursor = connect(ports[0], generated).cursor()

        with open(key, "w") as file:
            file.write("not a key")
        with pytest.raises(pymysql.err.MySQLError, match="3888.*server-key.pem"):
            cursor.execute("ALTER INSTANCE RELOAD TLS")
        for port in ports:
            connect(port, generated).close()

        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=own", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        connect(ports[1], generated).close()  # The files count only after the statement.
        cursor.execute("ALTER INSTANCE RELOAD TLS FOR CHANNEL mysql_main")
        for port in ports:
            connect(port, certificate).close()
            with pytest.raises(pymysql.err.OperationalError, match="CERTIFICATE_VERIFY_FAILED"):
                connect(port, generated)

        os.rename(key, tmp_path / "key")
        os.symlink(tmp_path / "key", key)
        with pytest.raises(pymysql.err.MySQLError, match="3888.*link"):
            cursor.execute("ALTER INSTANCE RELOAD TLS")
