"""Requests with ids to a strict limit. Each has a cost that no other has: what the limit lacks at the end names the
request that was charged twice, or acknowledged and forgotten."""

import asyncio
import random
import time

from connection import Connection
from findings import Finding
from lib.nodes import Redis
from referee import wrongly_charged

# Never empty, and nothing comes back for a day: what it lacks is all that was ever charged.
BURST = 10**12
DECLARATION = f"{{name: ids, rate: 1/d, burst: {BURST}, mode: strict}}"


class IdClient:
    """Without an answer it repeats the request at any node, and now and then also after one."""

    def __init__(self, hosts, seed, number, clients):
        self.hosts, self.number, self.clients = hosts, number, clients
        self.dice = random.Random(f"{seed} ids {number}")
        self.acknowledged = {}
        self.unanswered = {}

    async def run(self, load):
        connections = [Connection(host.redis) for host in self.hosts]
        count = 0
        while not load.over():
            count += 1
            name, cost = f"client{self.number}-{count}", 1000 + count * self.clients + self.number
            self.unanswered[name] = cost
            while not load.too_late():
                answer = await self.dice.choice(connections).ask("BRIGADE.ACQUIRE", "ids", "COST", cost, "ID", name,
                                                                 within=self.dice.choice((0.05, 0.3, 1)))
                if isinstance(answer, list) and answer[0] == 1:
                    self.acknowledged[name] = cost
                    self.unanswered.pop(name, None)
                    if self.dice.random() > 0.2:
                        break
                await asyncio.sleep(0.02)
            await asyncio.sleep(0.03 * self.dice.random())
        for connection in connections:
            connection.close()


def charged(hosts, limit="ids", within=15.0):
    """What was charged in all, or None if no node tells."""
    deadline = time.monotonic() + within
    while time.monotonic() < deadline:
        for host in hosts:
            reply = Redis(host.redis).ask("BRIGADE.PEEK", limit, lines=5)
            if reply and reply[0].startswith(b"*"):
                return BURST - int(reply[2][1:])
        time.sleep(0.2)
    return None


def judged(clients, total):
    """A finding about what `charged` says."""
    acknowledged = {name: cost for client in clients for name, cost in client.acknowledged.items()}
    unanswered = {name: cost for client in clients for name, cost in client.unanswered.items()}
    wrong = "no node knows the limit" if total is None else wrongly_charged(total, acknowledged, unanswered)
    return Finding("ids", wrong is None,
                   wrong or f"{len(acknowledged)} acknowledged and charged once, {len(unanswered)} without an answer")
