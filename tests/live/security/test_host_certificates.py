"""Tests the certificates of hosts, with several hosts on the loopback interface."""
import contextlib
import socket
import ssl
import subprocess

import pymysql
import pytest

from cluster.test_join import Machine
from live import TOOL, wait_until

pytestmark = pytest.mark.real_timeouts


@pytest.fixture(scope="module")
def machines():
    with Machine("first") as first, Machine("second") as second:
        second.join(first.found().invite(), "--sql", "1")
        yield first, second


def log_of(machine, node):
    with open(f"{machine.data}/{node}/tessera.log") as log:
        return log.read()


def knock(machine, folder):
    """Connects to the machine's controller with the certificate in `folder`, and waits until it hangs up."""
    context = ssl.create_default_context(cafile=f"{machine.data}/certificates/ca.pem")
    context.load_cert_chain(f"{folder}/host-cert.pem", f"{folder}/host-key.pem")
    with socket.create_connection(("127.0.0.1", machine.cluster_port), 30) as plain, \
            context.wrap_socket(plain, server_hostname="127.0.0.1") as secure, contextlib.suppress(ConnectionResetError):
        assert secure.recv(1) == b""


def make_certificate(folder, *options):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a",
                    "-keyout", folder / "host-key.pem", "-out", folder / "host-cert.pem", *options], check=True, capture_output=True)


def test_one_ca_verifies_the_name_of_every_host_for_clients(machines):
    context = ssl.create_default_context(cafile=f"{machines[0].data}/tls/ca.pem")
    for machine, name in zip(machines, ("first", "second")):
        with pymysql.connect(host="127.0.0.1", port=machine.port, user="root", ssl=context) as connection:
            assert ("DNS", name) in connection._sock.getpeercert()["subjectAltName"]


def test_a_certificate_from_another_ca_is_refused(machines, tmp_path):
    make_certificate(tmp_path)
    knock(machines[0], tmp_path)
    assert wait_until(lambda: "it has no certificate from this cluster's CA" in log_of(machines[0], "meta1"))


def test_the_key_of_the_ca_admits_no_new_key(machines, tmp_path):
    folder = f"{machines[1].data}/certificates"
    make_certificate(tmp_path, "-CA", f"{folder}/ca.pem", "-CAkey", f"{folder}/ca-key.pem")
    knock(machines[0], tmp_path)
    assert wait_until(lambda: "its key belongs to no host that this daemon knows" in log_of(machines[0], "meta1"))


def test_a_removed_host_is_locked_out_although_it_has_all_its_files(machines):
    first = machines[0]
    with Machine("stolen") as stolen:
        stolen.join(first.invite(), "--sql", "1")
        stolen.tool("down")
        first.tool("leave", "stolen", timeout=300)
        log = stolen.log_mark("sql3")
        stolen.tool("up", "--background", "--timeout", "3", check=False)
        assert wait_until(lambda: "This host may have been removed" in log.text())
        assert "ready to serve" not in log.text()
        status = [TOOL, "status", "--meta", f"127.0.0.1:{first.cluster_port}", "--secret-file", f"{stolen.data}/secret"]
        assert "refuses this host's certificate" in subprocess.run(status, capture_output=True, text=True).stderr
    assert wait_until(lambda: "its host has been removed from the cluster" in log_of(first, "meta1"))
