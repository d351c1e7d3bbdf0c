"""Attacks a cluster with a copy of the files of a host that has left it."""
import contextlib
import os
import shutil
import socket
import ssl
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pymysql
import pytest

from cluster.test_etcd_members import connection_to, has_whole_etcd
from cluster.test_join import Machine
from etcd import needs_etcd
from frames import WIRE_VERSION, crc32c, sized
from live import TOOL, wait_until
from security.test_guests import ADMIN_REPLY, ask
from security.test_host_certificates import make_certificate

pytestmark = pytest.mark.real_timeouts


def steal(machine, folder):
    """Copies the files with which a host authenticates."""
    shutil.copytree(machine.data, folder, ignore=shutil.ignore_patterns("*.sock", "store*", "etcd[0-9]", "pid", "*.sqlite*"))
    return folder


def run_with(loot, *arguments):
    return subprocess.run([TOOL, *arguments, "--data", loot], capture_output=True, text=True).returncode == 0


def poses_to_client(chain, key, trusted):
    """Returns whether a client that trusts the file `trusted` accepts a server with this certificate."""
    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=trusted)
    server.load_cert_chain(chain, key)
    client.check_hostname = False
    one, other = socket.socketpair()
    with one, other, ThreadPoolExecutor() as pool:
        pool.submit(lambda: server.wrap_socket(one, True).close())
        with contextlib.suppress(ssl.SSLCertVerificationError), client.wrap_socket(other):
            return True
    return False


def check_lock_out(machine, survivor, folder):
    """Removes the machine, and checks that its files have worked until then, and no longer do."""
    loot, anchors = steal(machine, folder), f"{survivor.data}/certificates/hosts.pem"
    old_invitation = machine.invite()
    pinned = [(path, loot / "certificates/host-key.pem") for path in loot.glob("meta*/pinned-cert.pem")]
    shown = [(path, loot / "tls/server-key.pem") for path in loot.glob("tls/server-cert.pem")]
    assert wait_until(lambda: run_with(loot, "invite") and all(connection_to(survivor, 1, *pair) for pair in pinned))
    assert wait_until(lambda: all(poses_to_client(*pair, anchors) for pair in shown))
    survivor.tool("leave", machine.host[-1], timeout=300)

    assert wait_until(lambda: not any(poses_to_client(*pair, anchors) for pair in shown))
    make_certificate(loot, "-CA", loot / "certificates/ca.pem", "-CAkey", loot / "certificates/ca-key.pem")
    forged = (loot / "host-cert.pem", loot / "host-key.pem")
    assert poses_to_client(*forged, f"{survivor.data}/tls/ca.pem") and not poses_to_client(*forged, anchors)
    with pymysql.connect(host="127.0.0.1", port=survivor.port, user="root", ssl=ssl.create_default_context(cafile=anchors)):
        pass
    assert wait_until(lambda: not any(connection_to(survivor, offset, *pair) for offset in (1, 2) for pair in pinned))
    own = (f"{survivor.data}/meta2/pinned-cert.pem", f"{survivor.data}/certificates/host-key.pem")
    assert wait_until(lambda: connection_to(survivor, 1, *own))
    assert not any(connection_to(survivor, offset, *pair) for offset in (1, 2) for pair in (forged, *pinned))
    assert not run_with(loot, "invite")
    with Machine("again") as again:
        assert "revoked" in again.join((f"127.0.0.1:{survivor.cluster_port}", *old_invitation[1:]), check=False)


@needs_etcd
def test_the_files_of_every_kind_of_host_are_useless_after_it_has_left(tmp_path):
    with Machine("first") as first, Machine("second") as second, Machine("witness") as witness, \
            Machine("plain") as plain, Machine("successor") as successor:
        invitation = first.found().invite()
        second.join(invitation, "--sql", "1")
        witness.join(invitation, "--witness")
        has_whole_etcd(second)
        plain.join(invitation, "--sql", "1")
        check_lock_out(plain, second, tmp_path / "plain")
        check_lock_out(witness, second, tmp_path / "witness")
        successor.join(second.invite(), "--sql", "1")
        has_whole_etcd(second)
        first.tool("stop", "meta1")  # A copy of its directory could not reach that leader's socket.
        check_lock_out(first, second, tmp_path / "first")


def forged_grant(request, loot):
    host = struct.pack("<HBHHHHHH", 2, 0, 7400, 2, 13, 1, 202, 1) + bytes(32) + sized(b"new") + sized(b"127.0.0.1")
    authority = b"".join((loot / "certificates" / name).read_bytes() for name in ("ca.pem", "ca-key.pem"))
    grant = host + bytes([0, 2]) + b"".join(map(sized, (b"127.0.0.1:1", host, b"s" * 44, authority, b"", b"", bytes(32))))
    body = bytes([ADMIN_REPLY, WIRE_VERSION]) + bytes(62) + request[72:80] + b"\0" + sized(b"") + sized(grant)
    return struct.pack("<II", len(body) + 8, crc32c(body)) + body


def test_the_key_of_the_ca_gets_neither_a_token_nor_a_joining_host(tmp_path):
    with Machine("first") as first, Machine("new") as new, socket.create_server(("127.0.0.1", 0)) as listener:
        loot, token = steal(first.found(), tmp_path / "loot"), first.invite()[2]
        chain = tmp_path / "chain.pem"
        chain.write_bytes(b"".join((loot / "certificates" / name).read_bytes() for name in ("host-cert.pem", "ca.pem")))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(chain, loot / "certificates/host-key.pem")
        listener.settimeout(60)
        with ThreadPoolExecutor() as pool:
            output = pool.submit(new.join, (f"127.0.0.1:{listener.getsockname()[1]}", "--token", token), check=False)
            with context.wrap_socket(listener.accept()[0], True) as impostor:
                request = impostor.recv(65536)
                impostor.sendall(forged_grant(request, loot))
                assert "only poses as the cluster" in output.result()
        assert not os.path.exists(f"{new.data}/secret")
        assert b"new" in request and bytes.fromhex(token)[:4] not in request
        assert b"does not know this token" in ask(first, request)
