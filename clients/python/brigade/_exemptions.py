"""Tells which requests a middleware does not count. No socket."""

from typing import Any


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
