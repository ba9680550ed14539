"""Tells which requests a middleware does not count. No socket."""

import logging
from collections.abc import Iterable
from typing import Any

PATHS_MAX = 32  # once so many have served a preflight, all paths count theirs
PATH_KEPT = 256  # characters
CORS_BODY_MAX = 2  # some CORS layers say "OK"


def skips(rule: str, method: str, path: str) -> bool:
    if not rule.startswith("/"):
        return rule.upper() == method
    if rule.endswith("/**") and path == rule[:-3]:
        return True
    # Something behind the middleware may resolve the dots.
    return path.startswith(rule.rstrip("*")) and ".." not in path if rule.endswith("*") else path == rule


def is_preflight(request: Any) -> bool:
    """Whether it looks like a browser's CORS preflight, which anybody can imitate."""
    if getattr(request, "method", None) != "OPTIONS":
        return False
    header = request.headers.get
    has_more = header("content-length") not in (None, "", "0") or any(map(header, ("transfer-encoding", "authorization", "cookie")))
    return bool(header("origin") and header("access-control-request-method") and not has_more)


class Preflights:
    """Learns at which paths a preflight reaches a handler. There it is counted as any request."""

    def __init__(self) -> None:
        self._served: set[str] = set()

    def exempts(self, request: Any, path: str) -> bool:
        return is_preflight(request) and self._trusts(path)

    def note(self, path: str, status: int, headers: Iterable[tuple[str, str]], has_body: bool) -> None:
        """For the answer to one that was exempt. `has_body`: more than CORS_BODY_MAX bytes."""
        lines = [(name.lower(), value.lower()) for name, value in headers]
        has_cors = any(name == "access-control-allow-origin" or (name == "vary" and "origin" in value) for name, value in lines)
        is_for_options = status < 300 and ((has_cors and not has_body) or any(name == "allow" for name, _ in lines))
        if status < 400 and not is_for_options and self._trusts(path):
            self._served.add(path[:PATH_KEPT])
            logging.getLogger("brigade").warning("a handler has served a preflight for %r, so the next ones are counted: "
                                                 "answer them before the limiter", path[:PATH_KEPT])

    def _trusts(self, path: str) -> bool:
        return len(self._served) < PATHS_MAX and path[:PATH_KEPT] not in self._served
