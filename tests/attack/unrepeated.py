"""Requests that are sent once: whoever is told that nothing was decided must not have paid."""

import asyncio
import random

import ids
from connection import NO_ANSWER, Connection, Failure
from findings import Finding
from lib.decisions import decided_by_redis

LIMIT = "once"
DECLARATION = ids.DECLARATION.replace("name: ids", f"name: {LIMIT}")
PAUSE = 0.1
# Errors that leave open whether the request was charged.
UNCERTAIN = (NO_ANSWER, "UNCERTAIN")


class UnrepeatedClient:
    """Of one node. `undecided` has the errors by id."""

    def __init__(self, host, seed):
        self.host = host
        self.dice = random.Random(f"{seed} once {host.name}")
        self.count = 0
        self.undecided = {}

    async def run(self, load):
        connection = Connection(self.host.redis)
        while not load.over():
            self.count += 1
            name = f"{self.host.name}-{self.count}"
            answer = await connection.ask("BRIGADE.ACQUIRE", LIMIT, "ID", name, within=self.dice.choice((0.3, 5)))
            if isinstance(answer, Failure) and not answer.startswith(UNCERTAIN):
                self.undecided[name] = str(answer)
            await asyncio.sleep(PAUSE * 2 * self.dice.random())
        connection.close()


def judged(clients, hosts):
    """A finding, once the nodes are calm. What was not decided is repeated with the same id: it is charged now, unless
    it was charged before."""
    undecided = {name: error for client in clients for name, error in client.undecided.items()}
    wrong = []
    charged = ids.charged(hosts, LIMIT)
    for name, error in undecided.items():
        decided_by_redis(hosts[0], "BRIGADE.ACQUIRE", LIMIT, "ID", name, lines=1)
        before, charged = charged, ids.charged(hosts, LIMIT)
        if charged == before:
            wrong.append(f"{name} was told {error!r} and had paid")
    count = sum(client.count for client in clients)
    return Finding("errors", not wrong, f"{len(wrong)} requests: {'; '.join(wrong[:3])}" if wrong else
                   f"{len(undecided)} of {count} requests were told that nothing was decided, and did not pay")
