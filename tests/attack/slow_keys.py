"""Busy keys of slow limits. An owner answers these before it has logged them, so a successor must deduct what may be
missing. Each key is spent from full to empty, one token at a time: whatever a crash forgot is then admitted on top."""

import asyncio
import itertools
import random
import time
from dataclasses import dataclass
from fractions import Fraction

from connection import Connection, Failure
from findings import Finding
from lib.nodes import wall_time
from referee import Admission, Terms, worst_interval

DAY = 86_400
KEYS_AT_ONCE = 6  # of each limit
PAUSE = 0.03  # seconds between two requests for one key, on average
REFUSALS = 10  # after so many a key counts as empty


@dataclass(frozen=True)
class SlowLimit:
    name: str
    fields: str
    rate: Fraction  # tokens a second; 0: a daily window
    burst: int

    def declaration(self):
        return f"{{name: {self.name}, per: key, {self.fields}, burst: {self.burst}}}"


# The bursts are large enough for an allowance of several tokens, and small enough to be spent in seconds.
LIMITS = [SlowLimit("minute-keys", "rate: 100/m", Fraction(100, 60), 100),
          SlowLimit("hour-keys", "rate: 1000/h", Fraction(1000, 3600), 100),
          SlowLimit("day-keys", "mode: shared, window: day", Fraction(0), 400)]
DECLARATIONS = [limit.declaration() for limit in LIMITS]


class SlowKeyClient:
    """Empties one key after the other, at any node. `admissions` has them by key."""

    def __init__(self, hosts, limit, seed, number):
        self.hosts, self.limit, self.number = hosts, limit, number
        self.dice = random.Random(f"{seed} {limit.name} {number}")
        self.admissions = {}
        self.days = {}  # by key: how many calendar days it was asked on
        self.emptied = 0

    async def run(self, load):
        connections = [Connection(host.redis) for host in self.hosts]
        for count in itertools.takewhile(lambda _: not load.over(), itertools.count()):
            key, first_day = f"client{self.number}-{count}", wall_time() // DAY
            self.admissions[key] = []
            await self.empty(key, connections, load)
            self.days[key] = int(wall_time() // DAY - first_day) + 1
        for connection in connections:
            connection.close()

    async def empty(self, key, connections, load):
        """Stays with a node while it answers, so that the key is as busy during faults as it can be."""
        refusals, connection = 0, self.dice.choice(connections)
        while refusals < REFUSALS and not load.over():
            sent = time.monotonic_ns()
            answer = await connection.ask("BRIGADE.ACQUIRE", self.limit.name, "KEY", key, within=0.3)
            if isinstance(answer, Failure):
                connection = self.dice.choice(connections)
            elif answer[0] == 1:
                self.admissions[key].append(Admission(sent, time.monotonic_ns(), 1))
            else:
                refusals += 1
            await asyncio.sleep(2 * PAUSE * self.dice.random())
        self.emptied += refusals == REFUSALS

    def excesses(self):
        """For each key that got anything: the tokens beyond its limit in its worst interval, and its name."""
        for key, admissions in self.admissions.items():
            burst = self.limit.burst * (1 if self.limit.rate else self.days[key])
            if worst := worst_interval(admissions, [Terms(self.limit.rate, burst)]):
                yield float(worst.excess), key


def clients(hosts, seed):
    return [SlowKeyClient(hosts, limit, seed, number) for limit in LIMITS for number in range(KEYS_AT_ONCE)]


def judged(all_clients):
    """One finding for each limit, about its worst key."""
    for limit in LIMITS:
        mine = [client for client in all_clients if client.limit == limit]
        excesses = [found for client in mine for found in client.excesses()]
        if not excesses:
            yield Finding(f"bound of {limit.name}", True, "nothing admitted")
            continue
        excess, key = max(excesses)
        yield Finding(f"bound of {limit.name}", excess <= 0,
                      f"{excess:+.3f} tokens of {key}; {sum(client.emptied for client in mine)} of {len(excesses)} keys emptied")
