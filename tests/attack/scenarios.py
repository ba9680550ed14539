"""Attacks that are the same every time, each on one weakness that clusters like this tend to have."""

import time
from dataclasses import replace

from clients import ADMITTED, Clients
from cluster import Cluster
from expectations import ANSWERS_AFTER_CUT
from findings import Finding
from limits import ALL, Limit, limits_file
from referee import SECOND

CUTS = (2, 4, 7, 9, 12)
QUIET = 3.0  # seconds without an error after which none is expected any more
# One of each way to decide, asked without a rest.
STEADY_NAMES = ("shared", "few", "keyed", "strict", "throttle-slow")
STEADY = [replace(limit, idle=0) for limit in ALL if limit.name in STEADY_NAMES]
# Four nodes ask for 1.5 times of it.
BUSY = Limit("busy", 1000, 200, idle=0, clients=8, pauses=(0.021, 0.021, 0.021))
LEADERS_KILLED = 3
AFTER_KILL = 6.0


def heal(_options, folder, say):
    """Cuts one of three nodes off, for 2 to 12 s: how long do requests meet errors afterwards?"""
    with Cluster(folder, 3) as cluster:
        cluster.declare(limits_file(STEADY))
        time.sleep(2)
        clients = Clients(cluster.hosts, STEADY)
        for length in CUTS:
            say(f"n1 is cut off for {length} s")
            cluster.network.cut({(1, 2), (1, 3), (2, 1), (3, 1)})
            time.sleep(length)
            cluster.network.cut(())
            healed = time.monotonic_ns()
            last = last_error(clients.calls, healed)
            after = (last.sent - healed) / SECOND if last else 0
            yield Finding(f"cut of {length} s", after <= ANSWERS_AFTER_CUT,
                          f"errors for {after:.1f} s more; the last: {last.limit} at {last.node}: {last.result}" if last
                          else "no error afterwards").unless_stalled(cluster.stalls, (healed / SECOND, healed / SECOND + after))
        clients.finish()


def last_error(calls, since, within=30.0):
    """The last failed call that was sent after that, once none has failed for a while."""
    last = None
    while time.monotonic_ns() < since + within * SECOND:
        last = max((call for call in calls[:] if call.failed() and call.sent >= since), key=lambda call: call.sent,
                   default=None)
        if time.monotonic_ns() > (last.sent if last else since) + QUIET * SECOND:
            break
        time.sleep(0.2)
    return last


def leader(_options, folder, say):
    """Kills the leader of a limit that is asked for 1.5 times of what it has: do the other nodes go on answering?"""
    with Cluster(folder, 5) as cluster:
        cluster.declare(limits_file([BUSY]))
        time.sleep(2)
        clients = Clients(cluster.hosts, [BUSY])
        time.sleep(3)
        for _ in range(LEADERS_KILLED):
            victim = cluster.leader_of(BUSY.name)
            say(f"{victim.name} leads the limit and is killed")
            killed = time.monotonic_ns()
            victim.kill()
            time.sleep(AFTER_KILL)
            calls = [call for call in clients.calls[:] if call.sent >= killed and call.node != victim.name]
            errors = [call for call in calls if call.failed()]
            admitted = sum(call.result == ADMITTED for call in calls) / (BUSY.rate * AFTER_KILL)
            text = f"{len(errors)} errors in {len(calls)} requests at the others, {admitted:.0%} of the rate admitted"
            if errors:
                text += (f"; from {(errors[0].sent - killed) / SECOND:.1f} to "
                         f"{(errors[-1].sent - killed) / SECOND:.1f} s after the kill: {errors[-1].result}")
            during = killed / SECOND, time.monotonic()
            yield Finding(f"kill of {victim.name}", not errors, text).unless_stalled(cluster.stalls, during)
            victim.start()
            cluster.seconds_until_ready()
            time.sleep(2)
        clients.finish()
