"""Writes numbers as the Redis protocol needs them, rounded as POST /v1/acquire rounds them."""

import decimal
import math
import numbers
import re
from typing import Any

MICRO = 1_000_000  # a node counts in millionths of a token
MICRO_MAX = 2**60
COST_MAX = 1e12
EXACT = re.compile(r"\d+(\.\d{1,6})?")


def cost_word(cost: object) -> object:
    """Rounds up to a millionth. What is no valid cost is passed on, for the node to refuse with its usual message."""
    if isinstance(cost, int) or not isinstance(cost, (numbers.Real, decimal.Decimal)):
        return cost
    if isinstance(cost, decimal.Decimal) and EXACT.fullmatch(str(cost)):
        return cost
    exact = float(cost) * MICRO
    if not 0 <= exact <= MICRO_MAX:
        return f"{float(cost):e}"
    # 0.1 * 1e6 may come out a hair above 100000, which is not a finer amount.
    micro = round(exact) if abs(exact - round(exact)) < 1e-3 else math.ceil(exact)
    return f"{micro // MICRO}.{micro % MICRO:06}"


def whole_word(number: object) -> object:
    """60.0, as timedelta.total_seconds() returns it, is 60."""
    return int(number) if isinstance(number, float) and number.is_integer() else number


def cost_number(cost: Any) -> float:
    """Infinite for what is no valid cost, so that no bucket admits it."""
    try:
        return float(cost) if float(cost) >= 0 else math.inf
    except (TypeError, ValueError, OverflowError):
        return math.inf


def is_cost(cost: Any) -> bool:
    return isinstance(cost, (int, numbers.Number)) and not isinstance(cost, bool) and cost_number(cost) <= COST_MAX
