"""What a stop or a crash of all nodes leaves of a limit's slots."""

import signal

from nodes import Node, ask, cluster, until

LIMITS = "limits: [{name: jobs, per: key, in_flight: 1, hold: 10m}]"


def acquire(node: Node, key: str) -> dict:
    """Returns the first answer that is a decision."""

    def decided() -> dict | None:
        status, _, answer = ask(node, {"limit": "jobs", "key": key})
        return answer if status in (200, 429) else None

    return until(decided, "a leader decides")


def restart(nodes: list[Node], how: signal.Signals) -> None:
    for node in nodes:
        node.end(how)
    for node in nodes:
        node.start()
    for node in nodes:
        node.await_ready()


def test_only_open_slots_stay_taken() -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as nodes:
        # The second node stops without a quorum, so no shard is handed over.
        last = nodes[-1]
        assert acquire(last, "open")["admitted"]
        assert ask(last, {"reservation": acquire(last, "idle")["reservation"]}, "/v1/settle")[0] == 200
        restart(nodes, signal.SIGTERM)
        until(lambda: acquire(last, "idle")["admitted"], "the idle key has its slot")
        assert acquire(last, "open")["reason"] == "no_slot"

        # The list of the clean stop lacks the slot that was just taken, and must not be used again.
        restart(nodes, signal.SIGKILL)
        refusal = until(lambda: (one := acquire(last, "idle"))["retry_after_ms"] > 60_000 and one, "a long wait")
        assert refusal["reason"] == "no_slot"
