"""A real control plane of Kubernetes, with a stand-in for the nodes.

The API server, the controller manager and the scheduler are the real programs. This file plays the kubelet: it runs each
scheduled pod with podman as its specification says, runs its probes and its preStop hook, and reports its readiness. Each
pod gets a new test host, and so a new address. A shared /etc/hosts stands for the DNS names of a headless service.
"""
import base64
import contextlib
import json
import os
import re
import ssl
import subprocess
import threading
import time
import urllib.request

from containers import Container, folder, podman, program
from etcd import Etcd
from live import expect, output_of, wait_until

NAMESPACE, ZONE, SERVER = "databases", "topology.kubernetes.io/zone", "https://127.0.0.1:6443"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = "statefulset,disruption,serviceaccount,endpointslice,persistentvolume-binder,pvc-protection"


class Pod(threading.Thread):
    """The life of one pod. `record` is its latest state in the API server, or None after a forced deletion."""

    def __init__(self, kubernetes, record, host):
        super().__init__(daemon=True, name=record["metadata"]["name"])
        self.kubernetes, self.record, self.host, self.metadata, self.spec = kubernetes, record, host, record["metadata"], record["spec"]
        [self.main] = self.spec["containers"]
        self.path, self.container, self.is_ready, self.log = f"{CORE}/pods/{self.name}", None, False, ""

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.kubernetes.call(f"{CORE}/secrets/{name}")["data"].items()}

    def environment(self):
        fields = {"metadata.name": self.name, "status.podIP": self.host.address,
                  **{f"metadata.labels['{key}']": value for key, value in self.metadata["labels"].items()}}
        variables = {key: value for source in self.main.get("envFrom", ()) for key, value in self.secret(source["secretRef"]["name"]).items()}
        for item in self.main["env"]:
            variables[item["name"]] = item["value"] if "value" in item else fields.get(item["valueFrom"]["fieldRef"]["fieldPath"], "")
        return variables

    def volume(self, volume):
        """Returns a volume's directory, with the owners, modes and links that the kubelet gives it."""
        call, group = self.kubernetes.call, self.spec["securityContext"]["fsGroup"]
        if "emptyDir" in volume:
            return folder(self.host.directory, mode=0o777)
        if "persistentVolumeClaim" in volume:
            claim = call(f"{CORE}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            path = call(f"/api/v1/persistentvolumes/{claim['spec']['volumeName']}")["spec"]["hostPath"]["path"]
            output_of(["sh", "-ec", f"chgrp -R {group} .; chmod -R g+rwX .; find . -type d -exec chmod g+s {{}} +"], cwd=path)
            return path
        source, path = volume.get("secret") or volume["configMap"], folder(self.host.directory, mode=0o3777)
        files = self.secret(source["secretName"]) if "secret" in volume else call(f"{CORE}/configmaps/{source['name']}")["data"]
        folder(path, files).rename(path / "..data")
        for name in files:
            (path / name).symlink_to(f"..data/{name}")
            (path / name).chmod(source["defaultMode"])
            os.chown(path / name, 0, group)
        return path

    def start_container(self):
        user, rights, variables = self.spec["securityContext"], self.main["securityContext"], self.environment()
        volumes = {volume["name"]: self.volume(volume) for volume in self.spec["volumes"]}
        options = [f"--hostname={self.name}", f"--user={user['runAsUser']}:{user['runAsGroup']}", f"--group-add={user['fsGroup']}",
                   f"--read-only={rights['readOnlyRootFilesystem']}", "--read-only-tmpfs=false", "--no-healthcheck", "--dns=127.0.0.1",
                   f"--cap-drop={','.join(rights['capabilities']['drop'])}", "--security-opt=no-new-privileges",
                   f"--memory={self.main['resources']['limits']['memory'].rstrip('i')}", f"--volume={self.kubernetes.names}:/etc/hosts:ro",
                   *(f"--volume={volumes[mount['name']]}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}"
                     for mount in self.main["volumeMounts"])]
        arguments = [re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], argument) for argument in self.main["args"]]
        return Container(self.host, variables, options, arguments, self.main["image"])

    def report(self, is_ready):
        self.is_ready = is_ready
        condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        self.kubernetes.call(f"{self.path}/status", "PATCH", {"metadata": {"uid": self.metadata["uid"]}, "status": {
            "phase": "Running", "podIP": self.host.address, "podIPs": [{"ip": self.host.address}], "conditions": [condition]}}, check=False)

    def probe_until_deleted(self):
        due, failures = ({"livenessProbe": 0, "readinessProbe": 0} for _ in range(2))
        while (record := self.record) and "deletionTimestamp" not in record["metadata"]:
            for kind in (kind for kind in due if due[kind] <= time.monotonic()):
                probe = self.main[kind]
                has_passed = self.container.passes("timeout", str(probe["timeoutSeconds"]), *probe["exec"]["command"])
                due[kind], failures[kind] = time.monotonic() + probe["periodSeconds"], 0 if has_passed else failures[kind] + 1
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "livenessProbe":
                    expect(not has_failed, "the liveness probe has failed")
                elif has_failed if self.is_ready else has_passed:
                    self.report(has_passed)
            time.sleep(0.2)

    def run(self):
        try:
            with self.start_container() as self.container:
                self.report(False)
                self.probe_until_deleted()
                if self.record:
                    self.container.run(*self.main["lifecycle"]["preStop"]["exec"]["command"])
                    self.container.stop(self.spec["terminationGracePeriodSeconds"])
                self.log = self.container.log()
                self.host.hosts.router.ip(f"link delete {self.host.name}")
            self.kubernetes.call(self.path, "DELETE", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}}, check=False)
        except Exception as error:
            self.kubernetes.errors.append(f"{self.name}: {error!r}")


class Kubernetes(contextlib.ExitStack):
    """Enter it in the network of hosts[1]. The other hosts are for pods. `zones` has the zone of each node."""

    def __init__(self, hosts, zones):
        super().__init__()
        self.hosts, self.zones, self.token = hosts, zones, os.urandom(16).hex()
        self.work = folder(hosts.directory, {"tokens": f"{self.token},admin,1,system:masters\n", "hosts": ""})
        self.names, self.configuration = self.work / "hosts", f"--kubeconfig={self.work}/kubeconfig"
        self.history, self.pods, self.endpoints, self.errors, self.stops = {}, {}, [], [], False
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))

    def call(self, path, method="GET", body=None, check=True):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{'merge-patch+' * (method == 'PATCH')}json"}
        try:
            with self.opener.open(urllib.request.Request(SERVER + path, body and json.dumps(body).encode(), headers, method=method)) as reply:
                return json.load(reply)
        except urllib.error.HTTPError as error:
            status = json.load(error)
            expect(not check, f"{method} {path}: {status}")
            return status

    def create(self, path, name, labels=None, **fields):
        return self.call(path, "POST", {"metadata": {"name": name, "labels": labels}, **fields})

    def helm(self, *arguments):
        return output_of([program("helm"), self.configuration, f"--namespace={NAMESPACE}", *arguments])

    def spawn(self, name, *options):
        with open(self.work / f"{name}.log", "w") as log:
            self.callback(self.enter_context(subprocess.Popen([program(name), *options], stdout=log, stderr=log)).kill)

    def answers(self):
        with contextlib.suppress(OSError):
            return self.call("/api/v1/namespaces/default/services/kubernetes", check=False)["kind"] == "Service"

    def start(self):
        key = self.work / "key.pem"
        output_of(["openssl", "genrsa", "-out", key])
        (self.work / "kubeconfig").touch(0o600)
        (self.work / "kubeconfig").write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "insecure-skip-tls-verify": True}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}], "current-context": "test"}))
        self.spawn("kube-apiserver", f"--etcd-servers={self.enter_context(Etcd()).urls[0]}", f"--cert-dir={self.work}",
                   f"--token-auth-file={self.work}/tokens", f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                   f"--service-account-issuer={SERVER}", "--service-cluster-ip-range=10.96.0.0/16",
                   "--disable-admission-plugins=TaintNodesByCondition", "--feature-gates=PodTopologyLabelsAdmission=true")
        expect(wait_until(self.answers, 300), (self.work / "kube-apiserver.log").read_text()[-2000:])
        self.spawn("kube-controller-manager", self.configuration, "--leader-elect=false", "--secure-port=0", f"--controllers={CONTROLLERS}")
        self.spawn("kube-scheduler", self.configuration, "--leader-elect=false", "--secure-port=0")
        self.create("/api/v1/namespaces", NAMESPACE, {"pod-security.kubernetes.io/enforce": "restricted"})
        for number, zone in enumerate(self.zones):
            self.create("/api/v1/nodes", f"node{number}", {"kubernetes.io/hostname": f"node{number}", ZONE: zone},
                        status={"capacity": {"cpu": "64", "memory": "256Gi", "pods": "100"}})
        for host in self.hosts:
            self.create("/api/v1/persistentvolumes", host.name, spec={
                "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": str(folder(self.work))}})
        kubelet = threading.Thread(target=self.run_kubelet, daemon=True)
        kubelet.start()
        self.callback(self.stop_kubelet, kubelet)

    def follow_pods(self):
        records = {record["metadata"]["uid"]: record for record in self.call(f"{CORE}/pods")["items"] if "nodeName" in record["spec"]}
        for uid, pod in self.history.items():
            pod.record = records.pop(uid, None)
        for uid, record in records.items():
            pod = Pod(self, record, self.hosts[len(self.history) + 2])
            self.history[uid] = self.pods[pod.name] = pod
            pod.start()

    def follow_services(self):
        slices = self.call(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices")["items"]
        self.endpoints = [(item["metadata"]["labels"]["kubernetes.io/service-name"], endpoint.get("hostname"), endpoint["addresses"][0])
                          for item in slices for endpoint in item["endpoints"] or () if endpoint["conditions"]["ready"]]
        text = "127.0.0.1 localhost\n" + "".join(f"{address} {name}.{service}.{NAMESPACE}.svc.cluster.local\n"
                                                 for service, name, address in self.endpoints if name)
        if text != self.names.read_text():
            self.names.write_text(text)

    def run_kubelet(self):
        try:
            while not self.stops:
                self.follow_pods()
                self.follow_services()
                time.sleep(1)
        except Exception as error:
            self.errors.append(repr(error))

    def stop_kubelet(self, kubelet):
        self.stops = True
        kubelet.join()
        for pod in self.history.values():
            pod.record = None
            if pod.container:
                podman("stop", "--ignore", "--time=0", pod.container.name)  # It ends a preStop hook.
            pod.join()

    def wait(self, what, condition, seconds=300):
        end = time.monotonic() + seconds
        while not self.errors and not condition():
            expect(time.monotonic() < end, f"timed out waiting until {what}")
            time.sleep(1)
        expect(not self.errors, self.errors)
