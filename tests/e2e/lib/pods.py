"""Runs a rendered Helm chart without Kubernetes: a network namespace for each pod, a DNS server for the headless Service, and
folders in place of volumes. The bridge between them leads nowhere else, and ends with this process."""

import contextlib
import http.client
import itertools
import json
import pathlib
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import threading
import time

from lib.nodes import BRIGADE, ENDS_WITHIN, PATIENCE, READY_WITHIN, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "attack"))
from network import CLIENTS, Network, NotPermitted, command, enter_namespaces

__all__ = ["Kubernetes", "Network", "NotPermitted", "StatefulSet", "enter_namespaces", "only"]

UPSTREAM = "upstream.test"  # the search domain that a pod inherits from its machine
CLIENTS_IPV6 = "fd77::100"
RECORD_TYPES = {socket.AF_INET: 1, socket.AF_INET6: 28}


def only(objects, kind, name=None):
    [found] = [one for one in objects if one["kind"] == kind and name in (None, one["metadata"]["name"])]
    return found


class Dns:
    """Answers from `records`, a name's address, and remembers the names that were `asked`."""

    def __init__(self):
        self.records, self.asked = {}, []
        self.listen(socket.AF_INET, CLIENTS)

    def listen(self, family, address):
        server = socket.socket(family, socket.SOCK_DGRAM)
        server.bind((address, 53))
        threading.Thread(target=self.serve, args=[server], daemon=True).start()

    def serve(self, server):
        while True:
            query, sender = server.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode())
                at += 1 + query[at]
            self.asked.append(".".join(labels))
            address = self.records.get(self.asked[-1])
            family = socket.AF_INET6 if ":" in (address or "") else socket.AF_INET
            answer = b""
            if address and query[at + 2] == RECORD_TYPES[family]:
                data = socket.inet_pton(family, address)
                answer = struct.pack(">HHHIH", 0xC00C, RECORD_TYPES[family], 1, 5, len(data)) + data
            header = struct.pack(">HHHHH", 0x8580 if address else 0x8583, 1, bool(answer), 0, 0)
            server.sendto(query[:2] + header + query[12:at + 5] + answer, sender)


class Pod:
    def __init__(self, folder, ordinal, is_ipv6):
        self.number = ordinal + 1
        self.folder = folder / f"pod{ordinal}"
        self.folder.mkdir()
        self.ipv4, self.ipv6 = Network.address(self.number), f"fd77::{self.number}"
        self.address = self.ipv6 if is_ipv6 else self.ipv4  # the one that Kubernetes knows
        self.name = self.host = self.container = self.process = None
        self.labels = {}

    def start(self, name, container):
        self.name, self.container = name, container
        fields = {"metadata.name": name, "status.podIP": self.address} | {f"metadata.labels['{label}']": value for label, value in self.labels.items()}
        arguments = container["args"]
        for variable in container["env"]:
            value = fields.get(variable["valueFrom"]["fieldRef"]["fieldPath"], "")
            arguments = [one.replace(f"$({variable['name']})", value) for one in arguments]
        for mount in container["volumeMounts"]:
            arguments = [one.replace(f"={mount['mountPath']}", f"={self.folder / mount['name']}") for one in arguments]
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen([*Network.within(self.number), BRIGADE, *arguments], stderr=log)

    def mount(self, volume, files):
        """As the kubelet does: the files are links into a hidden folder, which is exchanged in one step."""
        folder = self.folder / volume
        version = next(path for i in itertools.count() if not (path := folder / f"..{i}").exists())
        version.mkdir(parents=True)
        for name, text in files.items():
            (version / name).write_text(text)
            (version / name).chmod(0o440)
        (folder / "..data_tmp").symlink_to(version.name)
        (folder / "..data_tmp").rename(folder / "..data")
        for name in files:
            if not (folder / name).is_symlink():
                (folder / name).symlink_to(f"..data/{name}")

    def disable_ipv6(self, disabled=True):
        setting = "/proc/sys/net/ipv6/conf/all/disable_ipv6"
        command(*Network.within(self.number), "sh", "-c", f"[ ! -e {setting} ] || echo {int(disabled)} >{setting}")

    def port(self, name):
        return next(port["containerPort"] for port in self.container["ports"] if port["name"] == name)

    def request(self, port, path, body=None, *, address=None, headers=None, scheme="HTTP"):
        """The status and the text of the answer."""
        to = (address or self.address, self.port(port))
        if scheme == "HTTPS":  # the kubelet checks no certificate
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(*to, timeout=PATIENCE, context=context)
        else:
            connection = http.client.HTTPConnection(*to, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request("POST" if body else "GET", path, body, headers or {})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def passes(self, probe):
        assert self.process.poll() is None, f"{self.name} ended with {self.process.returncode}"
        get = self.container[probe]["httpGet"]
        with contextlib.suppress(OSError):
            return self.request(get["port"], get["path"], scheme=get["scheme"])[0] == 200
        return False

    def is_ready(self):
        return all(self.passes(probe) for probe in ("startupProbe", "livenessProbe", "readinessProbe"))

    def await_ready(self):
        until(self.is_ready, f"{self.name} is ready", READY_WITHIN)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(timeout=ENDS_WITHIN) == 0


class Kubernetes:
    """One namespace of a cluster with room for five pods. Requires: enter_namespaces()."""

    def __init__(self, folder, namespace, domain):
        self.folder, self.suffix = pathlib.Path(folder), f"{namespace}.svc.{domain}"
        Network(5)
        self.dns = Dns()
        resolver = f"nameserver {CLIENTS}\nsearch {self.suffix} svc.{domain} {domain} {UPSTREAM}\noptions ndots:5\n"
        for name, text in (("resolv.conf", resolver), ("nsswitch.conf", "hosts: files dns\n")):
            (self.folder / name).write_text(text)
            command("mount", "--bind", str(self.folder / name), f"/etc/{name}")
        self.installations = itertools.count()
        self.is_ipv6 = False

    def add_ipv6(self):
        """From now on, pods are known by IPv6 addresses. Raises NotPermitted on a machine without IPv6."""
        command("ip", "addr", "add", f"{CLIENTS_IPV6}/64", "dev", "hosts", "nodad")
        self.dns.listen(socket.AF_INET6, CLIENTS_IPV6)
        self.dns.records.clear()
        self.dns.asked.clear()
        resolver = self.folder / "resolv.conf"
        resolver.write_text(resolver.read_text().replace(CLIENTS, CLIENTS_IPV6))
        self.is_ipv6 = True
        with self.pods(5) as pods:
            for pod in pods:
                pod.disable_ipv6(False)
                command("ip", "-n", f"n{pod.number}", "addr", "add", f"{pod.ipv6}/64", "dev", "eth0", "nodad")

    def remove_ipv4(self):
        with self.pods(5) as pods:
            for pod in pods:
                command("ip", "-4", "-n", f"n{pod.number}", "addr", "flush", "dev", "eth0")

    @contextlib.contextmanager
    def pods(self, count=3):
        """Pods with empty disks, not yet started."""
        folder = self.folder / f"installation{next(self.installations)}"
        folder.mkdir()
        pods = [Pod(folder, ordinal, self.is_ipv6) for ordinal in range(count)]
        try:
            yield pods
        except BaseException:
            for log in sorted(folder.glob("*/log")):
                sys.stderr.write(f"--- {log.parent.name}\n{log.read_text(errors='replace')[-3000:]}\n")
            raise
        finally:
            for pod in pods:
                if pod.process:
                    pod.process.kill()
                    pod.process.wait()

    def mount(self, pod, objects):
        for volume in only(objects, "StatefulSet")["spec"]["template"]["spec"].get("volumes", []):
            if "configMap" in volume:
                pod.mount(volume["name"], only(objects, "ConfigMap", volume["configMap"]["name"])["data"])
            else:
                pod.mount(volume["name"], only(objects, "Secret", volume["secret"]["secretName"])["stringData"])

    def start(self, pod, objects):
        stateful_set = only(objects, "StatefulSet")
        name = f"{stateful_set['metadata']['name']}-{pod.number - 1}"
        pod.host = f"{name}.{stateful_set['spec']['serviceName']}.{self.suffix}"
        self.dns.records[pod.host] = pod.address
        self.mount(pod, objects)
        pod.start(name, *stateful_set["spec"]["template"]["spec"]["containers"])

    @staticmethod
    def objection(objects):
        """Runs the hook that Helm runs before an upgrade. What it printed if it failed, and else None."""
        job = only(objects, "Job")
        assert "pre-upgrade" in job["metadata"]["annotations"]["helm.sh/hook"].split(",")
        [container] = job["spec"]["template"]["spec"]["containers"]
        done = subprocess.run([BRIGADE, *container["args"]], capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        return done.stdout + done.stderr if done.returncode else None

    def install(self, pods, objects):
        for pod in pods:
            self.start(pod, objects)
        for pod in pods:
            pod.await_ready()

    def upgrade(self, pods, objects):
        for pod in reversed(pods):
            pod.stop()
            self.start(pod, objects)
            pod.await_ready()


class StatefulSet:
    """What the StatefulSet controller does with `podManagementPolicy: Parallel`, with the kubelets and the disruption budget.
    It probes without a pause, so it is as hasty as Kubernetes can be. It asserts that no pod that it stops costs a majority."""

    def __init__(self, kubernetes, pods):
        self.kubernetes, self.pods = kubernetes, pods
        self.objects = None
        self.templates = {}  # of the pods that exist
        self.kill_at = {}  # of those that are terminating
        self.unschedulable = set()  # these stay Pending
        self.local_volumes = False  # a pod that is deleted loses its volume

    @property
    def spec(self):
        return only(self.objects, "StatefulSet")["spec"]

    @property
    def wanted(self):
        return self.pods[:self.spec["replicas"]]

    def runs(self, pod):
        return pod in self.templates and pod.process is not None and pod.process.poll() is None

    def is_available(self, pod):
        return self.runs(pod) and pod not in self.kill_at and pod.is_ready()

    def helm_upgrade(self, objects):
        """The hook's objection, if it has one. Nothing changes then."""
        objection = self.kubernetes.objection(objects)
        if objection is None:
            self.objects = objects
            assert self.spec["podManagementPolicy"] == "Parallel" and "updateStrategy" not in self.spec
        return objection

    def delete(self, pod):
        others = [one for one in self.pods if one is not pod and self.runs(one) and one not in self.kill_at]
        if self.runs(pod):
            pod.process.terminate()
            if self.wanted:
                self.assert_majorities(others)
        self.kill_at[pod] = time.monotonic() + self.spec["template"]["spec"]["terminationGracePeriodSeconds"]

    @staticmethod
    def assert_majorities(pods):
        names = {pod.name for pod in pods}
        for shard in json.loads(pods[0].request("http", "/v1/shards")[1])["shards"]:
            assert 2 * len(names & set(shard["voters"])) > len(shard["voters"]), (names, shard)

    def evict(self, pod):
        """As `kubectl drain`: asks until the budget allows it."""
        allowed = only(self.objects, "PodDisruptionBudget")["spec"]["maxUnavailable"]
        self.run_until(lambda: sum(not self.is_available(one) for one in self.wanted) < allowed, f"{pod.name} may be evicted")
        self.delete(pod)

    def reap(self, pod):
        if self.runs(pod) and time.monotonic() >= self.kill_at[pod]:
            pod.process.kill()
        if not self.runs(pod):
            del self.kill_at[pod], self.templates[pod]
            self.kubernetes.dns.records.pop(pod.host, None)
            pod.process = None
            if self.local_volumes:
                shutil.rmtree(pod.folder / "data")

    def reconcile(self):
        for pod in list(self.kill_at):
            self.reap(pod)
        for pod in self.wanted:
            if pod not in self.templates and pod not in self.unschedulable:
                self.templates[pod] = self.spec["template"]
                self.kubernetes.start(pod, self.objects)
        for pod in self.templates.keys() - self.wanted - self.kill_at.keys():
            self.delete(pod)
        for pod in reversed(self.wanted):
            if self.templates.get(pod, self.spec["template"]) != self.spec["template"] and pod not in self.kill_at:
                self.delete(pod)
            if not self.is_available(pod):
                break

    def run_until(self, condition, what):
        until(lambda: self.reconcile() or condition(), what, 3 * READY_WITHIN)

    def settle(self):
        def is_settled():
            return self.templates == dict.fromkeys(self.wanted, self.spec["template"]) and all(map(self.is_available, self.wanted))
        self.run_until(is_settled, "all pods are up to date and ready")
