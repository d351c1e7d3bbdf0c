#!/usr/bin/python3
"""helm_chart.py SECONDS: installs the Helm chart on a real control plane, and replaces its pods under a ledger load.

The containers get their arguments, probes and hooks from the API server (lib/kubernetes.py). The test ignores SECONDS.
"""
import json
import os
import random
import subprocess
import sys
import time

import pymysql

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "live", "lib"))
import ledger  # noqa: E402
import minio  # noqa: E402
from containers import IMAGE, built_image, program  # noqa: E402
from hosts import Hosts  # noqa: E402
from kubernetes import CORE, NAMESPACE, Kubernetes  # noqa: E402
from live import ROOT, Cases, expect, output_of  # noqa: E402

CHART, RELEASE, NAME = f"{ROOT}/etc/helm/tessera", "shop", "shop-tessera"
PODS = [f"{NAME}-{index}" for index in range(3)]
SCHEMA = "CREATE TABLE pair (id BIGINT PRIMARY KEY, first BIGINT NOT NULL)"
CLIENTS = [{"podSelector": {"matchLabels": {"app": "shop"}}}]
HTTP_CREATED, HTTP_TOO_MANY_REQUESTS = 201, 429
ER_SERVER_SHUTDOWN = 1053


def lint():
    for values in ("hosts=3", "hosts=1,onePodPerNode=false,auth.existingSecret=own,metrics.podMonitor=true,persistence.storageClass=fast",
                   "networkPolicy.enabled=false,backup.store=/backups,backup.keySecret=own"):
        output_of([program("helm"), "lint", "--strict", CHART, f"--set={values}"])
    refusal = subprocess.run([program("helm"), "template", CHART, "--set=hosts=2"], capture_output=True, text=True)
    expect("1 or at least 3" in refusal.stderr, "two hosts are accepted")
    refusal = subprocess.run([program("helm"), "template", CHART, "--set=backup.keySecret=a,encryption.masterKeySecret=b"], capture_output=True, text=True)
    expect("omit backup.keySecret" in refusal.stderr, "two keys for the backups are accepted")


class Release:
    def __init__(self, kubernetes, store):
        self.kubernetes, self.pods, self.store, self.password, self.clients = kubernetes, kubernetes.pods, store, None, []

    def addresses(self):
        return [address for service, _, address in self.kubernetes.endpoints if service == NAME]

    def connect(self):
        """Connects to one of the service's endpoints, as kube-proxy would."""
        return pymysql.connect(host=random.choice(self.addresses() or ["127.0.0.1"]), user="app", password=self.password,
                               database="ledger", autocommit=True, connect_timeout=5, read_timeout=30)

    def tool(self, name, *arguments):
        return self.pods[name].container.run("tessera", *arguments)

    def await_pods(self, *replaced):
        self.kubernetes.wait("all pods are ready", lambda: len(self.addresses()) == len(PODS) and all(
            pod.is_ready and pod not in replaced for pod in self.pods.values()), 300 * max(1, len(replaced)))
        self.kubernetes.wait("the cluster is healthy", lambda: self.pods[PODS[0]].container.passes("tessera", "status"))
        expect(not self.clients or ledger.stall(self.clients) < 60, "no client commits")

    def install(self):
        create, (repository, tag) = self.kubernetes.create, IMAGE.split(":")
        create(f"{CORE}/configmaps", "schema", data={"schema.sql": SCHEMA})
        create(f"{CORE}/secrets", "s3", stringData={"AWS_ACCESS_KEY_ID": minio.ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": minio.SECRET_KEY})
        create(f"{CORE}/secrets", "master", stringData={"key": os.urandom(32).hex()})
        values = {"image": {"repository": repository, "tag": tag}, "auth": {"database": "ledger", "user": "app"}, "initConfigMap": "schema",
                  "resources": {"requests": {"memory": "1Gi"}, "limits": {"memory": "1Gi"}},
                  "backup": {"store": self.store, "credentialsSecret": "s3"}, "encryption": {"masterKeySecret": "master"},
                  "networkPolicy": {"clientsFrom": CLIENTS, "extraClientPorts": [6379]}}
        self.kubernetes.helm("install", RELEASE, CHART, f"--set-json={json.dumps(values)}")
        self.await_pods()
        self.password = self.pods[PODS[0]].secret(NAME)["password"]
        self.clients = [ledger.Client(self.connect, number, {*ledger.LOST, ER_SERVER_SHUTDOWN}, pause=0.05) for number in range(1, 5)]
        for client in self.clients:
            client.start()
        expect(ledger.stall(self.clients) < 60, "no client commits")

    def check_zones_and_metrics(self):
        hosts = json.loads(self.tool(PODS[0], "status", "--json"))["hosts"]
        expect(sorted(host["zone"] for host in hosts) == ["a", "b", "c"], hosts)
        for pod in self.pods.values():
            with self.kubernetes.opener.open(f"http://{pod.host.address}:{pod.metadata['annotations']['prometheus.io/port']}/metrics") as reply:
                expect(b"tessera_daemon_up" in reply.read(), f"{pod.name} has no metrics")

    def check_protection(self):
        policy = self.kubernetes.call(f"/apis/networking.k8s.io/v1/namespaces/{NAMESPACE}/networkpolicies/{NAME}")["spec"]
        rules = [(rule.get("from"), [port["port"] for port in rule.get("ports", ())]) for rule in policy["ingress"]]
        expect(rules == [([{"podSelector": policy["podSelector"]}], []), (CLIENTS, [3306, 6379]), (None, [3380])], rules)
        for pod in self.pods.values():
            expect(policy["podSelector"]["matchLabels"].items() <= pod.metadata["labels"].items(), f"the policy omits {pod.name}")
            expect("is encrypted at rest" in pod.container.run("sh", "-c", "tessera status || true"), f"{pod.name} is not encrypted")

    def delete_with_volume(self, name):
        pod = self.pods[name]
        self.tool(name, "health", "stoppable", "--wait=300")
        self.kubernetes.call(f"{CORE}/persistentvolumeclaims/data-{name}", "DELETE")
        self.kubernetes.call(pod.path, "DELETE", {"gracePeriodSeconds": 0})
        self.await_pods(pod)
        log = self.pods[name].container.log()
        expect("starting privately" in log and "creating a cluster" not in log, "the pod was not rebuilt from an empty volume")

    def upgrade(self):
        old = list(self.pods.values())
        self.kubernetes.helm("upgrade", RELEASE, CHART, "--reuse-values", "--set=extraArgs={--wait-timeout=777}")
        self.await_pods(*old)
        with self.connect() as connection, connection.cursor() as cursor:
            cursor.execute("SELECT @@wait_timeout")
            expect(cursor.fetchone() == (777,), "the new option does not apply")

    def evict(self, name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": NAMESPACE}}
        return self.kubernetes.call(f"{CORE}/pods/{name}/eviction", "POST", eviction, check=False)["code"]

    def evict_while_needed(self):
        """Without its member of etcd, the second pod is ready, but the cluster cannot spare the first one."""
        pod, other = self.pods[PODS[0]], PODS[1]
        [member] = (name for name in self.pods[other].container.run("sh", "-c", "ls $TESSERA_DATA").split() if name[:-1] == "etcd")
        self.tool(other, "stop", member)
        self.kubernetes.wait("the pod is needed", lambda: not pod.container.passes("tessera", "health", "stoppable"))
        self.kubernetes.wait("the eviction is accepted", lambda: self.evict(pod.name) == HTTP_CREATED)
        expect(self.evict(PODS[2]) == HTTP_TOO_MANY_REQUESTS, "the disruption budget allows two evictions")
        time.sleep(15)
        expect(pod.container.passes("tessera-ready", "--wait=30"), "the pod has stopped although it is needed")
        self.tool(other, "start", member)
        self.await_pods(pod)

    def check_backups(self):
        for pod in self.pods.values():
            self.kubernetes.wait(f"{pod.name} has a schedule without warnings", lambda: pod.container.passes("tessera", "backup", "schedule"))
        self.tool(PODS[0], "backup", "verify", self.store, "--master-key=/etc/tessera/master/key")


def main():
    cases = Cases()
    cases.run("helm lint", lint)
    minio.program()  # A test host cannot download it.
    with built_image(), Hosts(12) as hosts, hosts[1].network(), minio.Minio(hosts[1].address) as s3, \
            Kubernetes(hosts, "aaaabc") as kubernetes:
        kubernetes.start()
        release = Release(kubernetes, s3.location("shop"))
        for step in (("three pods start at once", release.install),
                     ("they know their zones, and serve metrics", release.check_zones_and_metrics),
                     ("they are encrypted, and have a network policy", release.check_protection),
                     *((f"{name} is deleted with its volume", release.delete_with_volume, name) for name in PODS),
                     ("helm upgrade restarts them one by one", release.upgrade),
                     ("an evicted pod stays while it is needed", release.evict_while_needed),
                     ("the scheduled backup is intact", release.check_backups),
                     ("nothing is lost", lambda: ledger.verify(release.connect, release.clients, cases.fact))):
            if not cases.failed:
                cases.run(*step)
    cases.fact("one pod has initialized the cluster", sum("initializing the cluster" in pod.log for pod in kubernetes.history.values()) == 1)
    for pod in kubernetes.history.values() if cases.failed else ():
        print("".join(f"{pod.name} {pod.host.address}: {line}" for line in pod.log.splitlines(True)[-500:]))
    cases.end()


if __name__ == "__main__":
    main()
