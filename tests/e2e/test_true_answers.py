"""`explain`, `top`, `events` and other commands state only causes that their own figures bear out."""

import itertools
import json
import re
import subprocess
from pathlib import Path

import pytest
from lib.decisions import decided
from lib.nodes import BRIGADE, Node, cluster, until


def declare(node: Node, *limits: str) -> None:
    node.cli("limit", "apply", "-", stdin=f"limits: [{', '.join(limits)}]")


def test_explain_names_the_key_that_refused_and_folds_untouched_limits() -> None:
    with cluster(1, "--shards", "1") as (node,):
        declare(node, "{name: org, per: key, rate: 100/h}", "{name: apikey, per: key, rate: 1/h}", "{name: bill, per: key, window: month, burst: 9}",
                "{name: private, per: key, window: month, burst: 1, keep_keys: false}")
        for limit, customer in (("apikey", "acme"), ("private", "globex")):
            both = {"all": [{"limit": "org", "key": customer}, {"limit": limit, "key": "k-7731"}]}
            assert [decided(node, both)[0] for _ in range(2)] == [200, 429]
        text = node.cli("explain", "--key", "acme")
        assert "by apikey, key k-7731, in the same request: too few tokens" in text
        assert text.endswith("no refusal in: apikey, bill, private\n") and "apikey, key acme" not in text
        assert "by private in the same request" in node.cli("explain", "org", "--key", "globex")


def test_a_refusal_names_its_priority(shared_nodes: list[Node]) -> None:
    node = shared_nodes[0]
    declare(node, "{name: ranked, rate: 500/h, burst: 500, priorities: {batch: 0.5}}")
    cause = "the cost is more than the priority batch may take"
    assert cause in node.run("acquire", "ranked", "--cost", "260", "--priority", "batch")[1]
    assert cause in node.cli("explain", "ranked")


def test_signups_and_imports_neither_erase_the_audit_log_nor_create_limits() -> None:
    with cluster(1, "--shards", "1") as (node,):
        declare(node, *(f"{{name: l{i}, per: key, rate: 5/m, plans: {{pro: {{rate: 50/m}}}}}}" for i in range(7)))
        for customer in range(8):
            node.cli("plan", "set", f"c{customer}", "pro")
        assert any(one["limit"] == "l0" and not one.get("key") for one in json.loads(node.cli("events", "--json"))["events"])
        node.cli("plan", "import", "-", stdin="key,plan\nacme,pro\nglobex,pro\n")
        assert "plans set for 2 keys" in node.cli("top", "--once")
        assert "from          a plan set" in node.cli("explain", "l0", "--key", "acme")
        with subprocess.Popen([BRIGADE, "events", "--node", node.http], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as piped:
            piped.stdout.close()
            assert piped.stderr.read() == b""


def test_a_second_token_is_not_called_a_user(tmp_path: Path) -> None:
    def new(*flags: str) -> str:
        return subprocess.run([BRIGADE, "user", "new", "shop", tmp_path / "users.yaml", *flags], capture_output=True, text=True, check=True).stderr

    assert new("--may", "decide").startswith("Added the user shop")
    assert new().startswith("Added a token of the user shop")


@pytest.mark.parametrize("kind", ["rate: 1/h, burst: 1", "rate: 1/h, burst: 1, mode: strict", "rate: 1/h, window: sliding", "rate: 1/10s, keep_in_memory: true",
                                  "window: year, burst: 1", "window: year, burst: 1, mode: shared"])
def test_only_a_clients_reservation_shortens_the_wait_of_several_limits(shared_nodes: list[Node], kind: str) -> None:
    name = "held-" + re.sub(r"\W", "", kind)
    declare(shared_nodes[0], f"{{name: {name}, per: key, {kind}}}", "{name: rate, per: key, rate: 1000/h}",
            "{name: quota, per: key, window: year, burst: 1000}")
    for node, beside, is_joint, reserves in itertools.product(shared_nodes, ("rate", "quota"), (False, True), (False, True)):
        key = f"{node.name}-{beside}-{is_joint}-{reserves}"
        both = {"all": [{"limit": name, "key": key, "reserve": reserves}, {"limit": beside, "key": key if is_joint else "all"}]}
        until(lambda node=node, both=both: decided(node, both)[0] == 200, "the limits are known")
        status, headers, _ = decided(node, both)
        assert status == 429 and (int(headers["Retry-After"]) <= 2) == reserves, (key, headers["Retry-After"])
