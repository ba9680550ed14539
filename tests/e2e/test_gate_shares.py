"""A full gate shrinks its server's share. This needs spare CPU: on a saturated machine every node is busy, and none is preferred."""

from lib.nodes import Node, until
from test_ceilings import ADAPT, ceiling, full_gate, servers, traffic


def test_a_full_gate_shrinks_the_share_of_its_server() -> None:
    def share(node: Node) -> float:
        return next(one["rate_per_s"] for one in n1.get("/v1/buckets/scarce")["buckets"] if one["node"] == node.name)

    with servers(2) as [(n1, _), (n2, _)]:
        n1.cli("limit", "apply", "-", stdin=f"limits: [{{name: scarce, rate: 20/s, burst: 20, spread: true, {ADAPT}}}]")
        until(lambda: ceiling(n1, "scarce") and ceiling(n2, "scarce"), "both nodes serve the limit")
        with traffic(n1, {"limit": "scarce"}), traffic(n2, {"limit": "scarce"}), full_gate(n2, "scarce"):
            until(lambda: 0 < 2 * share(n2) < share(n1), "the other server gets most of the rate")
