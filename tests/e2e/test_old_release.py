"""What users of old releases rely on: retired settings, node overrides and transfers of slow limits, and advice on upgrading."""

import contextlib
import json
import pathlib
import socket

from lib.decisions import decided
from lib.frames import greeting
from lib.nodes import HOST, PATIENCE, Node, free_ports, running, until

EXCHANGE, REFUSAL = 3, 2  # a connection's purpose, and a kind of frame
ADVICE = "Stop all nodes, then start the new program on each"


def declare(node: Node, limit: str) -> None:
    code, _, warnings = node.run("limit", "apply", "-", stdin=f"limits: [{{{limit}}}]")
    assert (code, warnings) == (0, "")


def is_spread(node: Node, limit: str) -> bool:
    return node.get(f"/v1/buckets/{limit}")["spread"]


def test_a_file_with_retired_settings_applies_without_a_warning(shared_nodes: list[Node]) -> None:
    declare(shared_nodes[0], "name: retired, rate: 100/s, fairness: karma, on_isolated: keep, lend: {max_share: 0.25}")
    limit = shared_nodes[0].get("/v1/limits/retired")
    assert limit["fairness"] == "maxmin" and "on_isolated" not in limit and "max_share" not in limit["lend"]


def test_an_override_spreads_a_limit(shared_nodes: list[Node]) -> None:
    node, pinned = shared_nodes[0], "name: pinned, rate: 1000/h, burst: 1000"
    declare(node, pinned)
    declared = node.cli("limit", "get")
    assert not is_spread(node, "pinned")
    node.cli("override", "set", "pinned", "--node", "n2", "--pin", "100", "--reason", "a test", "--author", "ann")
    until(lambda: all(is_spread(one, "pinned") for one in shared_nodes), "the limit is spread")
    declare(node, pinned)
    assert node.cli("limit", "get") == declared
    assert is_spread(node, "pinned")
    assert [one["pin"] for one in node.get("/v1/overrides")["overrides"] if one["limit"] == "pinned"] == [100]
    node.cli("limit", "apply", "-", stdin=f"limits: [{{{pinned}, spread: false}}]")
    until(lambda: not is_spread(node, "pinned"), "the limit has one bucket again")


def test_a_transfer_spreads_a_limit(shared_nodes: list[Node]) -> None:
    node = shared_nodes[0]
    declare(node, "name: moved, rate: 1000/h, burst: 1000")
    assert decided(node, {"limit": "moved", "cost": 300})[0] == 200  # makes room for the transfer
    moved = json.loads(node.cli("transfer", "moved", "--from", "n1", "--to", "n2", "--tokens", "5", "--json"))
    assert 0 < moved["tokens"] <= 5, moved
    assert is_spread(node, "moved")


def refusal_of_version_13(node: Node) -> str:
    """Empty until the node listens."""
    with contextlib.suppress(ConnectionRefusedError), socket.create_connection((HOST, node.ports["peer"]), PATIENCE) as peer:
        peer.sendall(greeting(EXCHANGE, None, 1, b"old", newest=13))
        with peer.makefile("rb") as answers:
            answer = answers.read()
        assert answer[4] == REFUSAL, answer
        return answer.decode(errors="replace")
    return ""


def test_a_peer_of_version_13_is_refused_with_advice_and_the_node_goes_on(tmp_path: pathlib.Path) -> None:
    """Once the cluster has a higher version, stopping all nodes would not help."""
    ports = free_ports(6)
    node, other = (Node(tmp_path, f"n{i}", f"{HOST}:{ports[0]},{HOST}:{ports[1]}", ports[i::2], "--shards", "1") for i in range(2))
    node.start()
    with node.process, contextlib.ExitStack() as stack:
        stack.callback(node.process.kill)
        assert ADVICE in until(lambda: refusal_of_version_13(node), "the node listens")
        until(lambda: any("[warning]" in line and ADVICE in line for line in node.said().splitlines()), "the node warns")
        until(lambda: refusal_of_version_13(node) and ADVICE in node.run("health")[2], "`health` gives the advice")
        with running([other]):
            node.await_ready()
            declare(node, "name: served, mode: strict, rate: 1000/h")
            assert "the program of old is too old" in refusal_of_version_13(node)
            assert decided(node, {"limit": "served", "id": "after"})[0] == 200
