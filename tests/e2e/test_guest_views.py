"""What `status`, `top`, the metrics and the page say of real guests, and of a node without users."""

import signal
from pathlib import Path

import pytest
from lib.browser import CHROMIUM, browser
from lib.nodes import HOST, Node, cluster, free_ports, running, until

LIMITS = "limits: [{name: api, rate: 1000/s, burst: 1000, adapt: {per: node}}]"


def joining(folder: Path, name: str, seed: Node, *flags: str) -> Node:
    return Node(folder, name, f"{HOST}:{seed.ports['peer']}", free_ports(3), *flags)


def await_text(node: Node, words: list[str], *parts: str) -> str:
    said: str = until(lambda: (text := node.cli(*words)) and all(part in text for part in parts) and text, f"{words} says {parts}")
    return said


def test_guests_are_counted_and_named_only_in_trouble(tmp_path: Path) -> None:
    with (cluster(1, "--shards", "1", limits=LIMITS) as (node,),
          running([joining(tmp_path, name, node, "--guest") for name in ("calm", "drained", "killed")]) as (calm, drained, killed)):
        killed.end(signal.SIGKILL)
        drained.cli("drain")
        until(lambda: "\nbrigade_guests 2\n" in node.get("/metrics"), "the killed guest has left")
        assert "killed" not in await_text(node, ["status"], "\nhealthy: 1 node is up", "  2 guests are up\n", "note: drained is draining")
        assert "killed" not in await_text(node, ["top", "--once"], "1 node alive, 2 guests, ", "\ndrained ")
        assert [one["name"] for one in node.get("/v1/members")["members"] if not one["guest"]] == ["n1"]
        assert "\nbrigade_guest 1\n" in calm.get("/metrics") and "\nbrigade_guest 0\n" in node.get("/metrics")
        assert "brigade_lend_peer_tokens{" not in node.get("/metrics")

        def is_counted() -> bool:
            for _ in range(3):
                calm.run("acquire", "misspelt")
            return 'brigade_guests_troubled{trouble="unknown_limits"} 1\n' in node.get("/metrics")

        until(is_counted, "the lasting node exports the guest's trouble")
        if CHROMIUM is None:
            pytest.skip("chromium is not installed")
        with browser() as page:
            page.open(f"http://{node.http}/")
            page.shows("1 node is up", "2 guests are up", "drained is draining", "show all 4")
            assert "killed" not in page.run("document.getElementById('members').textContent")
            page.fits()
            assert not page.errors, page.errors


def test_status_names_a_node_without_users_in_a_cluster_with_users(tmp_path: Path) -> None:
    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    with (cluster(1, "--shards", "1", "--users", str(users)) as (node,),
          running([joining(tmp_path, "plain", node), joining(tmp_path, "visitor", node, "--guest")]) as (plain, _)):
        for asked in (node, plain):
            assert "n1 has no" not in await_text(asked, ["status"], "\ndegraded: ", "  plain has no --users", "  visitor has no --users")
