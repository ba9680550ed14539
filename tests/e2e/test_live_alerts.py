"""A real Prometheus with its default intervals watches real clusters, each with one fault. It takes about eight minutes."""

import contextlib
import json
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import pytest
from lib.nodes import BRIGADE, HOST, PATIENCE, ask, cluster, free_ports, until

ALERTS = Path(__file__).resolve().parents[2] / "deploy/alerts.yml"
LIMITS = "limits: [{name: api, per: key, mode: strict, rate: 100/s, burst: 100}]"
EXPECTED = {("lost", "BrigadeNoRights"), ("lost", "BrigadeVoterMissing"), ("gone", "BrigadeClusterGone"),
            ("misspelt", "BrigadeUnknownLimit"), ("stale", "BrigadeTokensRejected")}
# These tell of the machine that runs the test.
OF_THE_MACHINE = {"BrigadePressed", "BrigadeVolumeFills", "BrigadeSlowDisk", "BrigadeNodeSlow", "BrigadeSlowDecisions"}


@contextlib.contextmanager
def prometheus(folder, token):
    """It finds its targets in targets.json, which stands for Kubernetes' discovery. Yields a function that runs a query."""
    job = {"job_name": "brigade", "authorization": {"credentials": token}, "file_sd_configs": [{"files": ["targets.json"]}]}
    (folder / "prometheus.yml").write_text(json.dumps({"rule_files": [str(ALERTS)], "scrape_configs": [job]}))
    address = f"{HOST}:{free_ports(1)[0]}"

    def query(expression):
        with contextlib.suppress(urllib.error.URLError), urllib.request.urlopen(
                f"http://{address}/api/v1/query?query={urllib.parse.quote(expression)}", timeout=PATIENCE) as reply:
            return [one["metric"] for one in json.load(reply)["data"]["result"]]
        return []

    with subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={address}",
                           "--log.level=warn"], cwd=folder) as process:
        try:
            yield query
        finally:
            process.kill()


def discover(folder, clusters):
    groups = [{"targets": [node.http for node in nodes if node.alive()], "labels": {"cluster": name}} for name, nodes in clusters.items()]
    (folder / "targets.new").write_text(json.dumps(groups))
    (folder / "targets.new").rename(folder / "targets.json")


@pytest.fixture
def token(tmp_path):
    return subprocess.check_output([BRIGADE, "user", "new", "prometheus", "--may", "metrics", tmp_path / "users.yaml"], text=True).strip()


def test_each_outage_raises_its_alert_and_a_healthy_cluster_none(tmp_path, token):
    with contextlib.ExitStack() as stack:
        clusters = {name: stack.enter_context(cluster(size, "--shards", "1", limits=LIMITS))
                    for name, size in (("healthy", 1), ("lost", 2), ("gone", 1), ("misspelt", 1))}
        clusters["stale"] = stack.enter_context(cluster(1, "--shards", "1", "--users", tmp_path / "users.yaml"))
        discover(tmp_path, clusters)
        query = stack.enter_context(prometheus(tmp_path, token))
        until(lambda: len(query("up == 1")) == 6, "all nodes are scraped", 3 * PATIENCE)
        clusters["lost"][1].end()
        clusters["gone"][0].end()
        discover(tmp_path, clusters)

        def firing():
            return {(one["cluster"], one["alertname"]) for one in query('ALERTS{alertstate="firing"}')}

        def serve_until_all_fire():
            for name, limit in (("healthy", "api"), ("lost", "api"), ("misspelt", "apy"), ("stale", "api")):
                ask(clusters[name][0], {"limit": limit, "key": "ann"})
            time.sleep(2)
            return firing() >= EXPECTED

        until(serve_until_all_fire, f"these fire: {EXPECTED}", 15 * 60)
        assert {alert for name, alert in firing() if name == "healthy"} <= OF_THE_MACHINE
