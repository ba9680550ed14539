"""The setter by which a handler tells what its request has cost so far."""

from typing import Any

from ._costs import is_cost
from ._route_limits import admissions_of
from ._warnings import RareWarning

_warning = RareWarning()


def set_used(request: Any, limit: str, cost: object) -> None:
    """Tells the request's total cost so far to a limit of a middleware or route that has `reserve`, `used` or slots. Any thread may
    call it, many times. Renewals carry the latest cost, and it is settled when the request ends, unless `used` returns another."""
    if not is_cost(cost):
        _warning.say(f"limit {limit}: set_used() ignores what is no cost from 0 to 1e12: {cost!r}")
        return
    for verdict in admissions_of(request):
        for call in verdict.calls:
            if call._limit == limit and call._takes_reports():
                call.cost = cost
