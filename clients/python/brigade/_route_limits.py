"""How a limit beside its route works with the limits that have already admitted the request. Does no I/O."""

import re
from collections.abc import MutableMapping
from typing import Any

from ._limit_headers import STANDARD, names_of_set, suffixes_in

ADMISSIONS = "brigade.admissions"  # in a request's environ or scope: the Verdict of each limiter that it has passed
QUOTA_SECONDS = 3590  # a limit that takes about an hour or more to refill is a quota


def is_quota(name: object, policy: object) -> bool | None:
    """By the header RateLimit-Policy, which may be a mock's. None: that does not show the limit."""
    shown = re.search(rf'"{re.escape(str(name))}";q=\d+(?:;w=(\d+))?', str(policy))
    return int(shown[1] or 0) >= QUOTA_SECONDS if shown else None


def require_view(view: object, instead: str) -> None:
    """A decorator that is given a group of routes, or a view's class, would wrap it and limit nothing."""
    if not callable(view) or hasattr(view, "view_functions") or (isinstance(view, type) and hasattr(view, "as_view")):
        raise TypeError(f"brigade: a RouteLimit decorates a view function, not a {type(view).__name__}: {instead}")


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
    for suffix in suffixes_in(verdict.headers) if verdict.status else ():  # a refusal's set stands, however few another limiter has left
        for outer in admissions:
            for name in names_of_set(suffix):
                outer.headers.pop(name, None)
    for outer in admissions if beside_route else ():
        for name in STANDARD:
            if name in outer.headers and name in verdict.headers:
                outer.headers[name] += f", {verdict.headers.pop(name)}"
        for call in outer.calls if verdict.status else ():
            call._call_off()
    admissions.append(verdict)
