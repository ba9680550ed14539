"""Streams of an hour, on a fast clock, through a rolling restart and the kill of a guest: every kind of limit counts their real cost."""

import csv
import dataclasses
import signal

from lib.nodes import Node
from lib.paced_clock import paced_cluster
from lib.reserving import left, reserve, send
from lib.shifted_clock import unix_time

SIZE = 1_000_000
LIMITS = f"""limits:
  - {{name: month-strict, per: key, window: month, burst: {SIZE}}}
  - {{name: month-shared, per: key, window: month, burst: {SIZE}, mode: shared}}
  - {{name: hour-strict, per: key, window: hour, burst: {SIZE}}}
  - {{name: hour-shared, per: key, window: hour, burst: {SIZE}, mode: shared}}
  - {{name: slow, per: key, rate: 1/d, burst: {SIZE}}}
  - {{name: strict, per: key, rate: 1/d, burst: {SIZE}, mode: strict}}
  - {{name: sliding, per: key, rate: {SIZE}/d, window: sliding}}
"""
MONTHLY, HOURLY, RATES = ("month-strict", "month-shared"), ("hour-strict", "hour-shared"), ("slow", "strict", "sliding")
# Minutes after 12:20.
KILL, RESTARTS, PERIOD_ENDS, EXPORT, END = 5, (15, 25, 45), 40, 50, 60


@dataclasses.dataclass(frozen=True)
class Stream:
    estimate: int
    per_minute: int
    reports: bool = True  # its renewals carry the cost so far
    abandoned_after: int | None = None  # the minute of its last renewal

    @property
    def cost(self) -> int:
        return self.per_minute * (self.abandoned_after or END)


STREAMS = {
    "below": Stream(50_000, 100), "above": Stream(100, 1000), "outgrows": Stream(30_000, 1000),
    "silent-below": Stream(50_000, 100, reports=False), "silent-above": Stream(100, 1000, reports=False),
    "abandoned-below": Stream(50_000, 100, abandoned_after=12), "abandoned-above": Stream(100, 1000, abandoned_after=12),
    "abandoned-before-the-end": Stream(50_000, 100, abandoned_after=PERIOD_ENDS - 1),
    "abandoned-after-the-end": Stream(50_000, 100, abandoned_after=PERIOD_ENDS + 5)}


def export(node: Node, limit: str, period: str) -> str:
    return str(node.cli("usage", limit, "--period", period, "--csv"))


def bills(exported: str) -> dict[str, int]:
    """They must be exact."""
    lines = list(csv.DictReader(exported.splitlines()))
    assert not {line["key"]: line["error"] for line in lines if line["error"] != "0"}
    return {line["key"]: int(line["used"]) for line in lines}


def test_streams_of_an_hour_count_their_real_cost() -> None:
    with paced_cluster("--shards", "2", limits=LIMITS, guests=1, utc="2027-01-13T12:20:00") as cluster:
        hosts, (guest,), begun = cluster.hosts, cluster.guests, unix_time("2027-01-13T12:20:05")
        calls: dict[str, Stream] = {}
        costs: dict[str, int] = {}
        for node in (*hosts, guest):
            for name, stream in STREAMS.items():
                costs[key := f"{node.name}:{name}"] = stream.cost
                calls |= dict.fromkeys(reserve(node, [(limit, key, stream.estimate) for limit in MONTHLY + HOURLY + RATES]), stream)

        for minute in range(1, END + 1):
            cluster.pass_time(begun + 60 * minute - cluster.now())
            node = guest if minute <= KILL else hosts[minute % 3]
            running = {one: stream for one, stream in calls.items() if minute <= (stream.abandoned_after or END - 1)}
            replies = send(node, [("BRIGADE.RENEW", one, *[stream.per_minute * minute] * stream.reports) for one, stream in running.items()])
            assert replies == [540_000] * len(running), minute
            if minute == KILL:
                guest.end(signal.SIGKILL)
            if minute in RESTARTS:
                cluster.restart(hosts[RESTARTS.index(minute)])
            if minute == EXPORT:
                exported = {limit: export(node, limit, "previous") for limit in HOURLY}

        replies = send(hosts[0], [("BRIGADE.SETTLE", one, stream.per_minute * END) for one, stream in calls.items()])
        assert ["CONFLICT" if stream.abandoned_after else 0 for stream in calls.values()] == [
            reply if isinstance(reply, str) else reply[1] for reply in replies]

        for limit in MONTHLY:
            assert bills(export(hosts[1], limit, "current")) == costs, limit
        for limit in HOURLY:
            assert export(hosts[1], limit, "previous") == exported[limit]
            first, second = bills(exported[limit]), bills(export(hosts[1], limit, "current"))
            assert {key: first.get(key, 0) + second.get(key, 0) for key in costs} == costs, limit
            # The renewal of that minute comes 5 s after the end. A call that has outgrown its estimate counts as it reports.
            assert (first["g1:below"], first["g1:above"]) == (100 * PERIOD_ENDS, 1000 * (PERIOD_ENDS - 1))
        for limit in MONTHLY + RATES:
            assert {key: SIZE - tokens for key, tokens in zip(costs, left(hosts[2], limit, *costs), strict=True)} == costs, limit
