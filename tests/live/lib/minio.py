"""A private MinIO with one bucket, and signed requests to it that share no code with Tessera's.

MINIO_DIRECTORY names an installation, which has bin/minio. Without it, micromamba installs one from conda-forge.
"""
import contextlib
import hashlib
import hmac
import http.client
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse

from live import conda_installation, expect, free_port, wait_until

PACKAGE = "minio-server=2025.01.20.14.49.07"
ACCESS_KEY, SECRET_KEY, BUCKET = "tessera", "a/secret+of=the-test", "bucket"


def program():
    directory = conda_installation("MINIO_DIRECTORY", "minio", PACKAGE)
    if directory is None:
        sys.exit("This test needs MinIO. Install micromamba, or set MINIO_DIRECTORY to a directory that has bin/minio.")
    return f"{directory}/bin/minio"


class Minio:
    def __init__(self, host="127.0.0.1"):
        self.host = host
        self.directory, self.port, self.process = tempfile.mkdtemp(prefix="tessera-minio-"), free_port(), None

    def location(self, prefix):
        return f"s3://{BUCKET}/{prefix}?endpoint=http://{self.host}:{self.port}"

    def request(self, method, key="", query="", body=b""):
        """Returns the reply's status and body. The query must be sorted and percent-encoded."""
        path, moment = urllib.parse.quote(f"/{BUCKET}/{key}"), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": f"{self.host}:{self.port}", "x-amz-content-sha256": hashlib.sha256(body).hexdigest(), "x-amz-date": moment}
        scope, names = f"{moment[:8]}/us-east-1/s3/aws4_request", ";".join(headers)
        canonical = "\n".join((method, path, query, *map(":".join, headers.items()), "", names, headers["x-amz-content-sha256"]))
        signature = f"AWS4{SECRET_KEY}".encode()
        for step in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{moment}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            signature = hmac.digest(signature, step.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope},SignedHeaders={names},Signature={signature.hex()}"
        with contextlib.closing(http.client.HTTPConnection(self.host, self.port, timeout=60)) as connection:
            connection.request(method, f"{path}?{query}", body, headers)
            reply = connection.getresponse()
            return reply.status, reply.read()

    def sizes(self, prefix):
        """Returns the sizes of the first thousand objects below a prefix, by their keys."""
        _, page = self.request("GET", query=f"list-type=2&prefix={urllib.parse.quote(prefix, safe='')}")
        return {key: int(size) for key, size in re.findall(r"<Key>(.*?)</Key>.*?<Size>(\d+)</Size>", page.decode())}

    def has_bucket(self):
        with contextlib.suppress(OSError):
            return self.request("PUT")[0] in (200, 409)
        return False

    def start(self):
        environment = {**os.environ, "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_BROWSER": "off",
                       "MINIO_UPDATE": "off", "HOME": self.directory}
        self.process = subprocess.Popen([program(), "server", "--address", f"{self.host}:{self.port}", f"{self.directory}/data"],
                                        env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        expect(wait_until(self.has_bucket, 120), "MinIO did not start")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)
