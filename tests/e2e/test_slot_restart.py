"""What a stop or a crash of all nodes leaves of a limit's slots."""

import signal

from lib.decisions import decided, peek
from lib.nodes import Node, ask, cluster, until

LIMITS = "limits: [{name: jobs, per: key, in_flight: 1, hold: 10m}]"


def acquire(node: Node, key: str) -> dict:
    return decided(node, {"limit": "jobs", "key": key})[2]


def restart(nodes: list[Node], how: signal.Signals) -> None:
    for node in nodes:
        node.end(how)
    for node in nodes:
        node.start()
    for node in nodes:
        node.await_ready()


def listens(node: Node) -> bool:
    try:
        node.get("/healthz")
    except OSError:
        return False
    return True


def test_only_open_slots_stay_taken() -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as nodes:
        # The second node stops without a quorum, so no shard is handed over.
        last = nodes[-1]
        assert acquire(last, "open")["admitted"]
        assert ask(last, {"reservation": acquire(last, "idle")["reservation"]}, "/v1/settle")[0] == 200
        restart(nodes, signal.SIGTERM)
        until(lambda: peek(last, "jobs", "idle")[0], "the idle key has its slot")
        assert acquire(last, "idle")["admitted"]
        assert acquire(last, "open")["reason"] == "no_slot"

        # The list of the clean stop lacks the slot that was just taken, and must not be used again.
        restart(nodes, signal.SIGKILL)

        def wait_ms() -> int:
            refusal = acquire(last, "idle")
            assert refusal.get("reason") == "no_slot", refusal
            return refusal["retry_after_ms"]

        until(lambda: wait_ms() > 60_000, "a long wait")


def test_a_node_that_has_just_started_does_not_deny_a_slot() -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as (first, last):
        slot = {"reservation": acquire(last, "open")["reservation"]}
        first.end()
        last.end()
        last.start()
        until(lambda: listens(last), "the node listens")
        assert ask(last, slot, "/v1/settle")[0] == 503  # so its client tries again
        first.start()
        until(lambda: ask(last, slot, "/v1/settle")[0] != 503, "the owner answers")
        until(lambda: peek(last, "jobs", "open")[0], "the slot is free")
