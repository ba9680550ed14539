"""What a limit, or a key, still has after it was declared otherwise: the least that users are promised (protocol 6.4),
and the most that the bound permits (2.4). In tokens, without what is minted meanwhile."""

from dataclasses import replace

SPREAD_FROM = 100  # tokens of burst
SPREAD_FILLS_IN = 120  # seconds


def spread(kind):
    """Every node has a share of it, so that nobody knows how much of it is spent."""
    if kind.by_key or kind.strict or not kind.amount:
        return False
    return kind.burst >= SPREAD_FROM and kind.time_for(kind.burst) <= SPREAD_FILLS_IN


def deleted(kind):
    return replace(kind, burst=0)


def blocked(kind):
    return replace(kind, amount=0)


def other_limit(kind):
    """The same name, or key, for another limit; CL.THROTTLE's are told apart by their numbers."""
    return replace(kind, amount=2 * kind.amount) if kind.throttle else replace(kind, keyed=not kind.keyed)


def burst_for(first, now):
    """Of the bucket that was declared as `first`, while its limit is declared as `now`."""
    same = first.keyed == now.keyed and not (first.throttle and first != now)
    return now.burst if now.amount and same else 0


class Terms:
    """What one bucket can have while its burst is changed. A lowering takes the room without tokens first and remembers
    how much that was; a raise brings no tokens for as much."""

    def __init__(self, burst, level):
        self.burst, self.level, self.owed = burst, level, 0

    def change(self, burst):
        if burst < self.burst:
            self.owed += min(self.burst - burst, self.burst - self.level)
            self.level = min(self.level, burst)
        else:
            brought = burst - self.burst
            self.level += max(0, brought - self.owed)
            self.owed = max(0, self.owed - brought)
        self.burst = burst


def least_of_shares(bursts, spent):
    """A lowering leaves what there is. A raise may bring room only, once the limit was lowered."""
    level, raised, lowered = bursts[0] - spent, False, False
    for before, now in zip(bursts, bursts[1:]):
        raised, lowered = raised or now > before, lowered or now < before
        level = min(level, now) if lowered else level + now - before
    return min(level, max(0, bursts[-1] - spent)) if raised else level


def left_after(kinds, spent):
    """The least and the most that is there when a limit was declared as each of `kinds` in turn, and so much of the
    first was spent."""
    first, last = kinds[0], kinds[-1]
    bursts = [burst_for(first, kind) for kind in kinds]
    if not bursts[-1]:
        return last.burst, last.burst  # another limit
    terms = Terms(first.burst, first.burst - spent)
    for burst in bursts[1:]:
        terms.change(burst)
    if any(burst and spread(kind) for burst, kind in zip(bursts, kinds)):
        return least_of_shares(bursts, spent), terms.level
    return max(0, last.burst - spent), terms.level
