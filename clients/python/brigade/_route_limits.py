"""How a limit beside its route works with the limits that have already admitted the request. Does no I/O."""

import re
from collections.abc import MutableMapping
from typing import Any

ADMISSIONS = "brigade.admissions"  # in a request's environ or scope: the Verdict of each limiter that it has passed
QUOTA_SECONDS = 3590  # a limit that takes about an hour or more to refill is a quota
REMAINING = "X-RateLimit-Remaining"
X_RATELIMIT = ("X-RateLimit-Limit", REMAINING, "X-RateLimit-Reset")


def is_quota(name: object, policy: object) -> bool | None:
    """By the header RateLimit-Policy, which may be a mock's. None: that does not show the limit."""
    shown = re.search(rf'"{re.escape(str(name))}";q=\d+(?:;w=(\d+))?', str(policy))
    return int(shown[1] or 0) >= QUOTA_SECONDS if shown else None


def require_view(view: object, instead: str) -> None:
    """A decorator that is given a group of routes, or a view's class, would wrap it and limit nothing."""
    if not callable(view) or hasattr(view, "view_functions") or (isinstance(view, type) and hasattr(view, "as_view")):
        raise TypeError(f"brigade: a RouteLimit decorates a view function, not a {type(view).__name__}: {instead}")


def x_ratelimit_headers(decisions: Any) -> dict[str, str]:
    """Of the limit that refuses, or else the one with the fewest tokens. A limit with only slots has no `t`, and is left out."""
    items = zip(*(str(decisions.headers.get(name, "")).split(", ") for name in ("RateLimit-Policy", "RateLimit")), strict=False)
    shown = [one for item in items if (one := re.match(r'"(.+)";q=(\d+);w=.*;r=(\d+);t=(\d+)', "".join(item)))]
    if not shown:
        return {}
    name, burst, remaining, reset = min(shown, key=lambda one: (one[1] != decisions.refused_by, int(one[3]))).groups()
    if name == decisions.refused_by and decisions.retry_after_ms >= 0:
        reset = retry_after(decisions)
    return dict(zip(X_RATELIMIT, (burst, remaining, reset), strict=True))


def retry_after(decisions: Any) -> str:
    return str(max(1, -(-decisions.retry_after_ms // 1000)))


class Reserving:
    """Which of a middleware's limits must be able to refund a request. Short rates are spared that, since it costs a settlement."""

    is_on = False  # this process has a route's limit

    def __init__(self) -> None:
        self._quotas: dict[object, bool] = {}

    def applies_to(self, name: object) -> bool:
        return self.is_on and self._quotas.get(name, True)

    def note_admission(self, name: object, policy: object) -> None:
        if not self._quotas.get(name) and (shown := is_quota(name, policy)) is not None:
            self._quotas[name] = shown


def note_verdict(notes: MutableMapping[str, Any], verdict: Any, *, beside_route: bool) -> None:
    """A route's limit moves its RateLimit headers to the outer limiter's, and its refusal makes the request free."""
    admissions = notes.setdefault(ADMISSIONS, [])
    for outer in admissions:  # a response has room for the X-RateLimit headers of one limit
        if REMAINING in outer.headers and REMAINING in verdict.headers:
            own = {name: verdict.headers.pop(name) for name in X_RATELIMIT}
            if verdict.status or int(own[REMAINING]) < int(outer.headers[REMAINING]):
                outer.headers.update(own)
    for outer in admissions if beside_route else ():
        for name in ("RateLimit-Policy", "RateLimit"):
            if name in outer.headers and name in verdict.headers:
                outer.headers[name] += f", {verdict.headers.pop(name)}"
        for call in outer.calls if verdict.status else ():
            call._call_off()
    admissions.append(verdict)
