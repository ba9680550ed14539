"""Clients of all nodes at once, in one thread beside the attack. They write down when each call was sent and its answer
received."""

import asyncio
import random
import threading
import time
from dataclasses import dataclass

from connection import Connection, Failure
from ids import IdClient
from unrepeated import UnrepeatedClient

ADMITTED = "admitted"
REFUSED = "refused"
LAST_CALLS_WITHIN = 10.0
SETTLE_TRIES = 6


@dataclass(slots=True)
class Call:
    limit: str
    node: str
    sent: int  # nanoseconds
    received: int
    cost: int  # of a reservation that was settled: what was used, or more
    result: str  # ADMITTED, REFUSED, or why there was no decision
    low: bool = False  # of the class that may not have everything

    def failed(self):
        return self.result not in (ADMITTED, REFUSED)


class Clients(threading.Thread):
    """They spend `limits` at every node from now on until `finish`; `ids` more of them send requests with ids, and
    one a node, if wanted, requests that nobody repeats. `others` have a `run` of their own."""

    def __init__(self, hosts, limits, seed=0, ids=0, unrepeated=False, others=()):
        super().__init__(daemon=True)
        self.hosts, self.limits, self.seed = hosts, limits, seed
        self.calls = []
        self.refunded_too_much = []
        self.ids = [IdClient(hosts, seed, number, ids) for number in range(ids)]
        self.unrepeated = [UnrepeatedClient(host, seed) for host in hosts if unrepeated]
        self.others = list(others)
        self.finished_at = None
        self.crash = None
        self.start()

    def run(self):
        try:
            asyncio.run(self._all())
        except Exception as crash:  # a mistake in here must not pass for quiet clients
            self.crash = crash

    def finish(self):
        """Returns when every call has its end."""
        self.finished_at = time.monotonic()
        self.join(timeout=3 * LAST_CALLS_WITHIN)
        if self.crash or self.is_alive():
            raise RuntimeError("the clients did not come to an end") from self.crash

    def over(self):
        return self.finished_at is not None

    def too_late(self):
        """Whether even calls that were never answered are given up."""
        return self.over() and time.monotonic() > self.finished_at + LAST_CALLS_WITHIN

    async def _all(self):
        async with asyncio.TaskGroup() as group:
            for limit in self.limits:
                for host in self.hosts:
                    for number in range(limit.clients):
                        dice = random.Random(f"{self.seed} {limit.name} {host.name} {number}")
                        group.create_task(self._spend(group, limit, host, dice))
            for client in self.ids + self.unrepeated + self.others:
                group.create_task(client.run(self))

    async def _spend(self, group, limit, host, dice):
        """In waves, so that the bucket is full at the begin of each, and empty at its end."""
        connection = Connection(host.redis)
        begun = time.monotonic()
        while not self.over():
            wave, phase = divmod(time.monotonic() - begun, limit.busy + limit.idle)
            if phase > limit.busy:
                await asyncio.sleep(min(0.5, limit.busy + limit.idle - phase))
                continue
            low = limit.low_class and wave % 2 == 0
            cost = dice.choice(limit.costs)
            sent = time.monotonic_ns()
            answer = await connection.ask(*limit.words(cost, low), within=limit.wait + 5)
            call = Call(limit.name, host.name, sent, time.monotonic_ns(), cost, result(limit, answer), low)
            self.calls.append(call)
            if limit.reserve and call.result == ADMITTED and answer[4] and dice.random() < 0.7:
                group.create_task(self._settle(Connection(host.redis), call, answer[4], dice))
            pause = limit.pauses[2 if call.failed() else 1 if call.result == REFUSED else 0]
            await asyncio.sleep(pause * (0.5 + dice.random()))
        connection.close()

    async def _settle(self, connection, call, reservation, dice):
        """As a client that is not sure repeats it; one in five does so even after an answer."""
        reserved, used, refunded = call.cost, dice.randrange(call.cost + 1), 0
        repeats = dice.random() < 0.2
        await asyncio.sleep(dice.choice((0, 0.1, 0.5, 2)))
        for _ in range(SETTLE_TRIES):
            answer = await connection.ask("BRIGADE.SETTLE", reservation, used, within=1.5)
            if not isinstance(answer, Failure):
                refunded += answer[0]
                # Answers are rounded down: nearly one token more may have come back. If none did, a leader may have
                # given all back whose answer was lost, and the next one knows nothing of it.
                back = answer[0] + 1 if answer[0] > 0 else reserved
                call.cost = min(call.cost, max(used, reserved - back))
                if not repeats:
                    break
            elif answer.startswith("CONFLICT"):
                if refunded == 0:
                    call.cost = used  # some settlement before, of which no answer came
                break
            elif not answer.startswith("ERR"):
                call.cost = used  # perhaps the rest came back
            await asyncio.sleep(0.2)
        connection.close()
        if refunded > reserved - used:
            self.refunded_too_much.append(f"{reservation} of {call.limit}: reserved {reserved}, used {used}, "
                                          f"refunded {refunded}")


def result(limit, answer):
    if isinstance(answer, Failure):
        return str(answer)
    return ADMITTED if answer[0] == limit.admitted else REFUSED
