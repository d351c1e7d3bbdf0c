"""A private etcd cluster on the loopback interface. It does not use the system's etcd service."""
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import urllib.request

import pytest

from live import free_port, wait_until

needs_etcd = pytest.mark.skipif(shutil.which("etcd") is None, reason="etcd is not installed (Debian: etcd-server)")


def make_certificates(directory):
    """Creates a CA, and a certificate for 127.0.0.1 that servers and clients share. Returns the
    paths of the CA's certificate, the other certificate and its key."""
    ca, ca_key, cert, key = (os.path.join(directory, f"{name}.pem") for name in ("ca", "ca-key", "cert", "key"))
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    subprocess.run([*new, "-subj", "/CN=CA", "-keyout", ca_key, "-out", ca], check=True, capture_output=True)
    subprocess.run([*new, "-subj", "/CN=etcd", "-keyout", key, "-out", cert, "-CA", ca, "-CAkey", ca_key,
                    "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "extendedKeyUsage=serverAuth,clientAuth"],
                   check=True, capture_output=True)
    return ca, cert, key


class Etcd:
    """`with Etcd(count) as etcd:` runs that many members. With `tls`, clients need a certificate."""

    def __init__(self, count=1, tls=False, address="127.0.0.1"):
        self.directory, self.port = tempfile.mkdtemp(prefix="tessera-etcd-"), free_port()
        self.urls = [f"http{'s' * tls}://{address}:{self.port + 2 * i}" for i in range(count)]
        self.peers = [f"http://127.0.0.1:{self.port + 2 * i + 1}" for i in range(count)]
        self.files = make_certificates(self.directory) if tls else ()
        self.processes = [None] * count

    def start(self, i):
        command = ["etcd", f"--name=m{i}", f"--data-dir={self.directory}/m{i}", "--enable-grpc-gateway", "--pre-vote",
                   "--heartbeat-interval=30", "--election-timeout=300",
                   f"--listen-client-urls={self.urls[i]}", f"--advertise-client-urls={self.urls[i]}",
                   f"--listen-peer-urls={self.peers[i]}", f"--initial-advertise-peer-urls={self.peers[i]}",
                   "--initial-cluster=" + ",".join(f"m{k}={peer}" for k, peer in enumerate(self.peers))]
        if self.files:
            command += ["--client-cert-auth", *(f"--{name}-file={path}" for name, path in zip(("trusted-ca", "cert", "key"), self.files))]
        self.processes[i] = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                                             env={**os.environ, "ETCD_UNSUPPORTED_ARCH": "arm64"})

    def kill(self, i):
        if self.processes[i] is not None:
            self.processes[i].kill()
            self.processes[i].wait()

    def call(self, path, body, member=0):
        """Returns the member's reply, which may describe an error. Returns {} if there is none."""
        context = None
        if self.files:
            context = ssl.create_default_context(cafile=self.files[0])
            context.load_cert_chain(*self.files[1:])
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        try:
            with opener.open(f"{self.urls[member]}/v3/{path}", json.dumps(body).encode(), timeout=5) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            return json.load(error)
        except OSError:
            return {}

    def leader(self):
        """Returns the index of the leading member, or None."""
        replies = [self.call("maintenance/status", {}, i) for i in range(len(self.urls))]
        return next((i for i, reply in enumerate(replies) if reply.get("leader", 0) == reply.get("header", {}).get("member_id")), None)

    def options(self):
        """Returns the options with which Tessera uses this etcd."""
        return ["--etcd", ",".join(self.urls), *(f"--etcd-{name}={path}" for name, path in zip(("ca", "cert", "key"), self.files))]

    def __enter__(self):
        for i in range(len(self.urls)):
            self.start(i)
        if not wait_until(lambda: all("header" in self.call("kv/range", {"key": "AA=="}, i) for i in range(len(self.urls))), 60):
            self.__exit__()
            raise RuntimeError("etcd did not start")
        return self

    def __exit__(self, *_):
        for i in range(len(self.urls)):
            self.kill(i)
        shutil.rmtree(self.directory, ignore_errors=True)
