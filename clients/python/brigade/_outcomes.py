"""How a request ended, in the words of BRIGADE.SETTLE and BRIGADE.REPORT. Does no I/O."""

import asyncio
from collections.abc import Collection

OUTCOMES = ("ok", "overload", "ignore", "left")
OVERLOADED = (502, 503, 504, 529)
BUSY = "server_busy"  # the reason of a refusal by the node's ceiling. Its 503 is no outcome, also for a middleware further out.
POOL_BUSY = "pool_busy"  # the reason of a refusal by a gate


def outcome_of_status(status: int, *, outgoing: bool, overloaded: Collection[int]) -> str:
    """A service's own 429 is about one of its visitors. An upstream's 429 is about all of our calls."""
    if status in overloaded or (outgoing and status == 429):
        return "overload"
    return "ok" if 200 <= status < 400 else "ignore"


def outcome_of_error(error: BaseException, *, outgoing: bool, overloaded: Collection[int] = ()) -> str:
    if isinstance(error, (asyncio.CancelledError, GeneratorExit)):
        return "left"
    # urllib wraps a timeout in `reason`. requests and httpx have classes of their own, which are no TimeoutError.
    for cause in (error, getattr(error, "reason", None)):
        if any("Timeout" in kind.__name__ for kind in type(cause).__mro__):
            return "overload"
    status = _status_in(error) if outgoing else None
    return "ignore" if status is None or status < 400 else outcome_of_status(status, outgoing=True, overloaded=overloaded)


def _status_in(error: BaseException) -> int | None:
    """The HTTP status in an error of urllib, requests, httpx, aiohttp, or an SDK that is built on them."""
    for holder in (error, getattr(error, "response", None)):
        for name in ("status_code", "status"):
            if isinstance(status := getattr(holder, name, None), int):
                return status
    return None
