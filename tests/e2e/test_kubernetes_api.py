"""Every manifest that we ship, at a real kube-apiserver on the loopback. It has no kubelet, so no pod runs: `chart` runs them."""

import contextlib
import http.client
import json
import os
import secrets
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from lib.nodes import HOST, PATIENCE, READY_WITHIN, free_ports, until

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
APPS = "/apis/apps/v1/namespaces/default"
CORE = "/api/v1/namespaces/default"
PODS = f"{CORE}/pods?dryRun=All&fieldValidation=Strict"
SIDECAR = yaml.safe_load((DEPLOY / "sidecar.yaml").read_text())
EVERY_OPTION = """
limits: [{name: api, rate: 9/s, burst: 9}]
settings: {tls: optional}
envoy: {rules: {edge.yaml: {domain: edge}}}
zoneSpread: required
hostSpread: required
ipFamilyPolicy: PreferDualStack
storage: {className: fast}
imagePullSecrets: [{name: registry}]
podAnnotations: {prometheus.io/port: 7422}
nodeSelector: {disk: ssd}
tolerations: [{key: limiter, operator: Exists}]
"""


class ApiServer:
    def __init__(self, folder: Path) -> None:
        self.folder, self.token = folder, secrets.token_hex()
        self.port, etcd_port, peer_port = free_ports(3)
        self.certificate, key = folder / "certificate", folder / "key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext",
                        f"subjectAltName=IP:{HOST}", "-keyout", key, "-out", self.certificate], capture_output=True, check=True)
        (folder / "tokens").write_text(f"{self.token},test,1,system:masters\n")
        server, etcd = f"https://{HOST}:{self.port}", f"http://{HOST}:{etcd_port}"
        (folder / "kubeconfig").write_text(json.dumps({
            "current-context": "test", "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": server, "certificate-authority": str(self.certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}]}))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "KUBECONFIG": str(folder / "kubeconfig")}
        self.commands = [
            ["etcd", f"--data-dir={folder}/etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}",
             f"--listen-peer-urls=http://{HOST}:{peer_port}"],
            ["kube-apiserver", f"--etcd-servers={etcd}", f"--bind-address={HOST}", f"--advertise-address={HOST}",
             f"--secure-port={self.port}", "--endpoint-reconciler-type=none", f"--token-auth-file={folder}/tokens",
             f"--tls-cert-file={self.certificate}", f"--tls-private-key-file={key}", f"--service-account-issuer={server}",
             f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
             "--service-cluster-ip-range=10.96.0.0/24,fd00:96::/112", "--disable-admission-plugins=ServiceAccount"]]

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, dict[str, Any]]:
        """The status, and the answer with the server's warnings under `warning`."""
        trust = ssl.create_default_context(cafile=self.certificate)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with contextlib.closing(http.client.HTTPSConnection(HOST, self.port, timeout=PATIENCE, context=trust)) as connection:
            connection.request(method, path, json.dumps(body), {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
            reply = connection.getresponse()
            answer = json.load(reply) if reply.headers.get_content_subtype() == "json" else {}
            return reply.status, {**answer, "warning": reply.headers["Warning"]}

    def is_ready(self) -> bool:
        with contextlib.suppress(OSError):
            return all(self.ask("GET", path)[0] == 200 for path in ("/readyz", CORE))
        return False

    def helm(self, command: str, *flags: str, name: str = "brigade", values: str = "",
             secret: str = "keys") -> subprocess.CompletedProcess[str]:
        """Runs no hook, which would wait for its pod."""
        hooks = [] if command == "template" else ["--no-hooks"]
        return subprocess.run(["helm", command, name, DEPLOY / "chart", "--values=-", f"--set=secret={secret}", *hooks, *flags],
                              env=self.environment, input=values, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)

    def admit(self, manifest: dict[str, Any]) -> dict[str, Any]:
        """The pod that the manifest's controller would make, if it has one. Nothing is stored."""
        version = manifest["apiVersion"]
        path = f"/{'apis' if '/' in version else 'api'}/{version}/namespaces/default/{manifest['kind'].lower()}s"
        status, stored = self.ask("POST", f"{path}?dryRun=All&fieldValidation=Strict", manifest)
        assert status == 201 and not stored["warning"], stored
        pod = stored.get("spec", {}).get("template")
        if pod is None:
            return {}
        pod["metadata"]["name"] = "pod"
        for claim in stored["spec"].get("volumeClaimTemplates", []):
            pod["spec"].setdefault("volumes", []).append({"name": claim["metadata"]["name"], "persistentVolumeClaim": {"claimName": "claim"}})
        status, pod = self.ask("POST", PODS, pod)
        assert status == 201 and not pod["warning"], pod
        return pod

    def pods_of_chart(self, values: str) -> list[dict[str, Any]]:
        done = self.helm("template", name="other", values=values)
        assert done.returncode == 0, done.stderr
        return [pod for manifest in yaml.safe_load_all(done.stdout) if manifest and (pod := self.admit(manifest))]


def ports_outside_istio(pod: dict[str, Any]) -> list[str | None]:
    return [pod["metadata"].get("annotations", {}).get(f"traffic.sidecar.istio.io/exclude{way}boundPorts") for way in ("In", "Out")]


def bare_pod(name: str, **container: object) -> dict[str, Any]:
    """It meets the strictest Pod Security Standard, and nothing else."""
    rights = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}, "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
    return {"metadata": {"name": name}, "spec": {"containers": [{"name": name, "image": name, "securityContext": rights, **container}]}}


@pytest.fixture(scope="module")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """Its namespace `default` has the chart, and admits only pods that meet the strictest Pod Security Standard and a quota."""
    if not all(map(shutil.which, ("etcd", "kube-apiserver", "helm"))):
        pytest.skip("etcd, kube-apiserver or helm is not installed: run scripts/setup kubernetes")
    server = ApiServer(tmp_path_factory.mktemp("kubernetes"))
    with contextlib.ExitStack() as stack:
        for command in server.commands:
            stack.callback(stack.enter_context(subprocess.Popen(command, env=server.environment)).kill)
        until(server.is_ready, "the API server is ready", 2 * READY_WITHIN)
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        assert server.ask("PATCH", CORE, {"metadata": {"labels": labels}})[0] == 200
        lax = {"metadata": {"name": "lax"}, "spec": {"containers": [{"name": "lax", "image": "lax"}]}}
        until(lambda: server.ask("POST", PODS, lax)[0] == 403, "the standard is enforced")
        hard = {f"{kind}.{resource}": "1000G" for kind in ("requests", "limits") for resource in ("cpu", "memory")}
        assert server.ask("POST", f"{CORE}/resourcequotas", {"metadata": {"name": "team"}, "spec": {"hard": hard}})[0] == 201
        counted = {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}  # the work of a controller
        assert server.ask("PATCH", f"{CORE}/resourcequotas/team/status", counted)[0] == 200
        until(lambda: "must specify limits.cpu" in server.ask("POST", PODS, bare_pod("bare"))[1].get("message", ""), "the quota is enforced")
        installed = server.helm("install")
        assert installed.returncode == 0 and "PodSecurity" not in installed.stderr, installed.stderr
        yield server


def test_the_sidecar_is_admitted_and_its_pod_does_not_wait_for_brigade(api: ApiServer) -> None:
    pod = api.admit(SIDECAR)
    (guest,), (application,) = pod["spec"]["initContainers"], pod["spec"]["containers"]
    assert guest["restartPolicy"] == "Always"
    assert not guest.keys() & {"startupProbe", "readinessProbe", "livenessProbe", "lifecycle"}
    assert "volumeMounts" not in application, "it must not see the cluster key"


@pytest.mark.parametrize("values", [
    "", EVERY_OPTION, "envoy: {existingConfigMap: mine}", "envoy: {enabled: true}",
    (DEPLOY.parent / "docs/reference/kubernetes.md").read_text().split("```yaml")[1].split("```")[0],
], ids=["defaults", "every option", "own rules", "no rules", "regions"])
def test_the_chart_and_its_hook_are_admitted(api: ApiServer, values: str) -> None:
    assert [pod["spec"]["containers"][0]["name"] for pod in api.pods_of_chart(values)] == ["brigade", "check"]


@pytest.mark.parametrize(("asked", "limit"), [("1500m", "2"), ("2500m", "2500m"), (4, "4")])
def test_the_cpu_limit_is_at_least_the_request(api: ApiServer, asked: object, limit: str) -> None:
    node, _ = api.pods_of_chart(f"resources: {{requests: {{cpu: {asked}}}}}")
    assert node["spec"]["containers"][0]["resources"]["limits"] == {"cpu": limit, "memory": "1Gi"}


def test_the_manifests_for_envoy_gateway_are_admitted(api: ApiServer) -> None:
    """Envoy Gateway gives its container a security context, and no limits."""
    gateway, service, more = yaml.safe_load_all((DEPLOY / "envoy/gateway.yaml").read_text())
    api.admit(service | {"metadata": {"name": service["metadata"]["name"]}})
    settings = gateway["provider"]["kubernetes"]["rateLimitDeployment"]
    patch = settings["patch"]["value"]["spec"]["template"]["spec"]
    pod = bare_pod("ratelimit")
    pod["spec"] = patch | {"containers": [pod["spec"]["containers"][0] | settings["container"] | patch["containers"][0] | more]}
    status, answer = api.ask("POST", PODS, pod)
    assert status == 201, answer


def test_only_the_pods_group_can_read_a_mounted_secret(api: ApiServer) -> None:
    """A node refuses a keys file with Kubernetes' default mode, which everybody can read."""
    for pod in (api.admit(SIDECAR), api.pods_of_chart("")[0]):
        assert [volume["secret"]["defaultMode"] for volume in pod["spec"]["volumes"] if "secret" in volume] == [0o440]
        assert pod["spec"]["securityContext"]["fsGroup"]


def test_an_upgrade_does_not_close_an_open_cluster(api: ApiServer) -> None:
    assert "--set secret=open" in api.helm("install", name="open", secret="").stderr
    assert api.helm("install", name="open", secret="", values="insecure: true").returncode == 0
    before = api.ask("GET", f"{APPS}/statefulsets/open")[1]["spec"]
    refused = api.helm("upgrade", name="open")
    assert refused.returncode != 0 and "insecure: true" in refused.stderr
    assert api.helm("upgrade", "--reuse-values", name="open", secret="").returncode == 0
    assert api.ask("GET", f"{APPS}/statefulsets/open")[1]["spec"] == before


def test_the_peer_port_bypasses_istio(api: ApiServer) -> None:
    assert ports_outside_istio(api.admit(SIDECAR)) == ["7420", "7420"]
    for given, wanted in ((None, "7420"), (5432, "5432,7420"), ("7420, 5432", "7420,5432"), ("", "")):
        annotations = {} if given is None else {"traffic.sidecar.istio.io/excludeOutboundPorts": given}
        node, _ = api.pods_of_chart(json.dumps({"podAnnotations": annotations}))
        assert ports_outside_istio(node) == ["7420", wanted]


def test_an_upgrade_leaves_the_peer_port_in_a_mesh_that_carries_it(api: ApiServer) -> None:
    """A pod that bypasses the mesh could not talk to those that have not restarted yet."""
    def upgraded(annotations: dict[str, str], values: str = "") -> list[str | None]:
        assert api.ask("PATCH", f"{CORE}/pods/brigade-0", {"metadata": {"annotations": annotations}})[0] == 200
        done = api.helm("upgrade", "--dry-run=server", "--output=json", values=values)
        assert done.returncode == 0, done.stderr
        (nodes,) = (one for one in yaml.safe_load_all(json.loads(done.stdout)["manifest"]) if one["kind"] == "StatefulSet")
        return ports_outside_istio(nodes["spec"]["template"])

    assert api.ask("POST", f"{CORE}/pods", bare_pod("brigade-0", resources={"limits": {"cpu": 1, "memory": "1Gi"}}))[0] == 201
    excluded = {f"traffic.sidecar.istio.io/exclude{way}boundPorts": "7420" for way in ("In", "Out")}
    assert upgraded({}) == ["7420", "7420"]
    assert upgraded({"sidecar.istio.io/status": "{}"}) == [None, None]
    assert upgraded({}, json.dumps({"podAnnotations": excluded})) == ["7420", "7420"]
    assert upgraded(excluded) == ["7420", "7420"]


def test_helm_takes_replicas_back_after_kubectl_scale(api: ApiServer) -> None:
    """By the flag of docs/reference/kubernetes.md. The request is that of `kubectl scale`."""
    nodes = f"{APPS}/statefulsets/brigade"
    assert api.ask("PATCH", f"{nodes}/scale?fieldManager=kubectl", {"spec": {"replicas": 4}})[0] == 200
    refused = api.helm("upgrade", "--set", "replicas=5")
    if refused.returncode == 0:
        pytest.skip("this Helm is older than 4, and knows no conflicts")
    assert 'conflict with "kubectl"' in refused.stderr
    for replicas, flags in ((5, ["--force-conflicts"]), (6, [])):
        done = api.helm("upgrade", "--set", f"replicas={replicas}", *flags)
        assert done.returncode == 0, done.stderr
        assert api.ask("GET", nodes)[1]["spec"]["replicas"] == replicas
