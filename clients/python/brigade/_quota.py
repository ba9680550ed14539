"""Maps a library's "amount per window" onto the numbers that CL.THROTTLE accepts. No socket."""

import math

TOKENS_MAX = 2**60 // 1_000_000 - 2  # the largest burst, count or quantity of CL.THROTTLE
PERIOD_MAX = 100 * 366 * 86_400  # its longest period, in seconds


class Quota:
    """Requires: amount >= 1, seconds >= 1. An amount above TOKENS_MAX is counted in units of several."""

    def __init__(self, amount: int, seconds: int) -> None:
        self.unit = -(-amount // TOKENS_MAX)
        self.tokens = amount // self.unit
        self.period = min(seconds, PERIOD_MAX)
        self.count = max(1, self.tokens * self.period // seconds)

    def quantity(self, cost: float) -> int:
        """Whole tokens, rounded up. Requires: 0 <= cost <= amount."""
        return min(-(-math.ceil(cost) // self.unit), self.tokens)

    def seconds_for(self, tokens: int) -> float:
        return tokens * self.period / self.count
