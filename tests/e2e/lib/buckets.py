"""Buckets of any kind of limit, of which a part is spent, and later all that is left in all nodes together."""

import math
import threading
import time

from lib.nodes import PATIENCE, Redis

ON_THEIR_WAY = 1.0  # tokens between two nodes

here = threading.local()


def connection(node):
    """This thread's own."""
    known = here.__dict__.setdefault("known", {})
    return known.setdefault(node.redis, Redis(node.redis))


class Bucket:
    """One limit, or one key, for one event."""

    def __init__(self, kind, event, index, part):
        self.kinds = [kind]  # as which it was declared, one after the other
        self.event, self.index, self.part = event, index, part
        together = kind.by_key and not event.startswith("another")  # which may give it one bucket for all
        self.limit = f"{kind.name}.{event}".replace(" ", "-") + f".{index}" * (not together)
        self.key = f"{self.limit}.{index}"
        self.least = self.most = 0  # that may be left, without what is minted meanwhile
        self.spent = 0
        self.had = None  # until it was measured
        self.uncertain = 0  # may have been charged besides
        # The first request, the event, the first and the last request after it.
        self.begun = self.changed = self.asked = self.done = 0.0

    @property
    def kind(self):
        return self.kinds[-1]

    def question(self, cost):
        """To the Redis port: its words, the lines that follow an answer's first, and the one that says admitted."""
        kind = self.kind
        if kind.throttle:
            numbers = (kind.burst - 1, kind.amount, kind.seconds, cost)
            return ("CL.THROTTLE", self.key, *map(str, numbers)), 5, b":0\r\n"
        key = ("KEY", self.key) if kind.keyed else ()
        return ("BRIGADE.ACQUIRE", self.limit, *key, "COST", str(cost)), 6, b":1\r\n"

    def decide(self, node, cost):
        """Whether so much is admitted; None: the node cannot decide now."""
        words, lines, admitted = self.question(cost)
        reply = connection(node).ask(*words, lines=lines) or [b"-UNCERTAIN"]
        if reply[0].startswith(b"*"):
            return reply[1] == admitted
        assert reply[0].startswith((b"-UNAVAILABLE", b"-UNCERTAIN")), (words, reply)
        self.uncertain += cost * reply[0].startswith(b"-UNCERTAIN")
        return None

    def take(self, node, cost):
        deadline = time.monotonic() + PATIENCE
        while (admitted := self.decide(node, cost)) is None:
            assert time.monotonic() < deadline, f"{self.limit}: {node.name} decides nothing"
            time.sleep(0.05)
        return admitted

    def collect(self, nodes, most=math.inf):
        """Takes all that the nodes have, in larger and larger parts."""
        had = 0
        for node in nodes:
            cost = 1
            while cost and had < most:
                admitted = self.take(node, cost)
                had += cost * admitted
                cost = cost * 2 if admitted else cost // 2
        return had

    def spend(self, nodes):
        self.begun = time.monotonic()
        cost = int(self.kind.burst * self.part)
        if cost:
            at_once = self.take(nodes[self.index % len(nodes)], cost)
            self.spent = cost if at_once else min(self.kind.burst, self.collect(nodes, cost))

    def measure(self, nodes, at_once=False, within=ON_THEIR_WAY):
        """All that is left, first what is promised in one request. `at_once`: that or nothing. What lacks is asked for
        again until so many seconds have passed."""
        self.asked = time.monotonic()
        node = nodes[self.index % len(nodes)]
        self.had = 0
        while True:
            if not self.had and self.least:
                self.had = self.least * self.take(node, self.least)
            if self.had or not (at_once and self.least):
                self.had += self.collect(nodes)
            self.done = time.monotonic()
            if not self.short or self.done > self.asked + within:
                return
            time.sleep(0.1)

    @property
    def rate(self):
        return max(kind.amount / kind.seconds for kind in self.kinds)

    @property
    def short(self):
        return self.had is None or self.had + self.uncertain < self.least

    @property
    def over(self):
        """More than the bound permits, with all that can have been minted since the first request."""
        if self.had is None:
            return False
        full = min(self.kind.burst, self.most + self.rate * (self.done - self.begun))
        return self.had > full + self.rate * (self.done - self.asked)
