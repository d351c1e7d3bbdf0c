"""Runs the container image with podman on test hosts (hosts.py). It needs root and no registry."""
import contextlib
import json
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import uuid

from hosts import has_namespaces
from live import ROOT, conda_installation, expect, output_of, wait_until
from releases import release_file, skip

IMAGE = "localhost/tessera-test:latest"
PACKAGES = ("kubernetes-helm=4.2", "kubernetes-server=1.34", "docker-compose=5")
# podman's default limits may exceed those of this process, and crun refuses a mixture of cgroups v1 and v2.
CONFIGURATION = """
[containers]
default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""


def program(name):
    """Returns the path of helm, docker-compose, or a server of Kubernetes."""
    directory = conda_installation("KUBERNETES_DIRECTORY", "helm", *PACKAGES)
    if directory is None:
        sys.exit(f"Install micromamba, or set KUBERNETES_DIRECTORY to a directory that has bin/helm and bin/{name}.")
    return f"{directory}/bin/{name}"


def podman(*arguments):
    return output_of(["podman", *map(str, arguments)], timeout=1800)


def folder(parent, files=(), mode=0o755):
    """Returns a new directory. `files` maps the names of its files to text or bytes."""
    path = pathlib.Path(tempfile.mkdtemp(dir=parent))
    path.chmod(mode)
    for name, content in dict(files).items():
        (path / name).write_bytes(content if isinstance(content, bytes) else content.encode())
        (path / name).chmod(0o644)
    return path


def load_release_image(_work):
    loaded = output_of(["sh", "-c", 'zcat "$0" | podman load --quiet', release_file("tessera-*-image-*.tar.gz")], timeout=1800)
    podman("tag", loaded.split()[-1], IMAGE)


def compile_image(work):
    """Builds the image from this tree as its Containerfile says. A minimal Debian from the archive stands in for the base image."""
    base = "localhost/tessera-test-base:latest"
    output_of(["mmdebstrap", "--variant=minbase", "bookworm", f"{work}/base.tar"], timeout=1800)
    podman("import", f"{work}/base.tar", base)
    output_of(["podman", "build", "--format=docker", "--isolation=chroot", "--layers=false", f"--build-arg=BASE={base}", f"--tag={IMAGE}",
               "--file=etc/container/Containerfile", "."], cwd=ROOT, timeout=3600)


@contextlib.contextmanager
def built_image(make=load_release_image):
    """`make` gets a temporary directory, and creates IMAGE."""
    if not has_namespaces():
        skip("containers need root and network namespaces")
    with tempfile.TemporaryDirectory(prefix="tessera-image-") as work:
        os.environ["CONTAINERS_CONF"] = f"{work}/containers.conf"
        pathlib.Path(work, "containers.conf").write_text(CONFIGURATION.format(files=resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        make(work)
        yield


class Container:
    """Starts a container in the network of a test host. `options` are those of `podman run`."""

    def __init__(self, host, environment, options=(), arguments=(), image=IMAGE):
        self.name = f"tessera-test-{uuid.uuid4().hex[:12]}"
        podman("run", "--detach", f"--name={self.name}", f"--network=ns:/proc/{host.namespaces.pid}/ns/net", "--http-proxy=false",
               *(f"--env={name}={value}" for name, value in environment.items()), *options, image, *arguments)

    def __enter__(self):
        return self

    def __exit__(self, error_type, *_):
        if error_type:
            print(podman("logs", "--tail=40", self.name))
        podman("rm", "--force", "--volumes", "--time=0", self.name)

    def run(self, *command):
        return podman("exec", self.name, *command)

    def passes(self, *command):
        return subprocess.run(["podman", "exec", self.name, *command], capture_output=True).returncode == 0

    def log(self):
        return podman("logs", self.name)

    def state(self):
        return json.loads(podman("inspect", "--format={{json .State}}", self.name))

    def await_log(self, text):
        """Follows the log until it has the text."""
        with subprocess.Popen(["timeout", "300", "podman", "logs", "--follow", self.name], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as logs:
            is_found = any(text in line for line in logs.stdout)
            logs.terminate()
        expect(is_found or text in self.log(), f"the log lacks {text!r}")

    def is_healthy(self):
        """Runs the image's own health check."""
        return subprocess.run(["podman", "healthcheck", "run", self.name], capture_output=True).returncode == 0

    def await_health(self):
        self.await_log("MySQL clients at 0.0.0.0:3306")
        expect(wait_until(self.is_healthy, 60), "the health check fails")

    def stop(self, seconds=60):
        podman("stop", f"--time={seconds}", self.name)
        expect(self.state()["ExitCode"] == 0, f"SIGTERM has led to {self.state()}")
