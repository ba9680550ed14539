"""The sidecar and the chart at a real kube-apiserver on the loopback. It has no kubelet, so no pod runs: `chart` runs them."""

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
PODS = "/api/v1/namespaces/default/pods?dryRun=All&fieldValidation=Strict"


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
             "--service-cluster-ip-range=10.96.0.0/24", "--disable-admission-plugins=ServiceAccount"]]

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
            return all(self.ask("GET", path)[0] == 200 for path in ("/readyz", "/api/v1/namespaces/default"))
        return False

    def helm(self, command: str, *flags: str) -> subprocess.CompletedProcess[str]:
        """Without the hook, which would wait for its pod."""
        return subprocess.run(["helm", command, "brigade", DEPLOY / "chart", "--no-hooks", *flags], env=self.environment,
                              capture_output=True, text=True, timeout=2 * PATIENCE, check=False)


@pytest.fixture(scope="module")
def api(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ApiServer]:
    """Its namespace `default` has the chart, and admits only pods that meet the strictest Pod Security Standard."""
    if not all(map(shutil.which, ("etcd", "kube-apiserver", "helm"))):
        pytest.skip("etcd, kube-apiserver or helm is not installed: run scripts/setup kubernetes")
    server = ApiServer(tmp_path_factory.mktemp("kubernetes"))
    with contextlib.ExitStack() as stack:
        for command in server.commands:
            stack.callback(stack.enter_context(subprocess.Popen(command, env=server.environment)).kill)
        until(server.is_ready, "the API server is ready", 2 * READY_WITHIN)
        labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
        assert server.ask("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": labels}})[0] == 200
        lax = {"metadata": {"name": "lax"}, "spec": {"containers": [{"name": "lax", "image": "lax"}]}}
        until(lambda: server.ask("POST", PODS, lax)[0] == 403, "the standard is enforced")
        installed = server.helm("install")
        assert installed.returncode == 0 and "PodSecurity" not in installed.stderr, installed.stderr
        yield server


def test_the_sidecar_is_admitted_and_its_pod_does_not_wait_for_brigade(api: ApiServer) -> None:
    status, stored = api.ask("POST", f"{APPS}/deployments?fieldValidation=Strict", yaml.safe_load((DEPLOY / "sidecar.yaml").read_text()))
    assert status == 201 and not stored["warning"], stored
    status, pod = api.ask("POST", PODS, {**stored["spec"]["template"], "metadata": {"name": "shop"}})
    assert status == 201 and not pod["warning"], pod
    (guest,), (application,) = pod["spec"]["initContainers"], pod["spec"]["containers"]
    assert guest["restartPolicy"] == "Always"
    assert not guest.keys() & {"startupProbe", "readinessProbe", "livenessProbe", "lifecycle"}
    assert "volumeMounts" not in application, "it must not see the cluster key"


def test_helm_takes_replicas_back_after_kubectl_scale(api: ApiServer) -> None:
    """By the flag of docs/kubernetes.md. The request is that of `kubectl scale`."""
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
