"""How a limit beside its route works with the limits that have already admitted the request. Does no I/O."""

from collections.abc import MutableMapping, Sequence
from typing import Any

from ._limit_headers import STANDARD, names_of_set, suffixes_in
from ._limits import Traits

ADMISSIONS = "brigade.admissions"  # in a request's environ or scope: the Verdict of each limiter that it has passed


def admissions_of(request: Any) -> Sequence[Any]:
    """For a request of Django, Flask or Starlette."""
    notes = getattr(request, "META", None) or getattr(request, "environ", None) or getattr(request, "scope", None)
    admissions: Sequence[Any] = notes.get(ADMISSIONS, ()) if notes else ()
    return admissions


def require_view(view: object, instead: str) -> None:
    """A decorator that is given a group of routes, or a view's class, would wrap it and limit nothing."""
    if not callable(view) or hasattr(view, "view_functions") or (isinstance(view, type) and hasattr(view, "as_view")):
        raise TypeError(f"brigade: a RouteLimit decorates a view function, not a {type(view).__name__}: {instead}")


class Reserving:
    """Which of a middleware's limits must be able to refund a request. Short rates are spared that, since it costs a settlement."""

    is_on = False  # this process has a route's limit or a gate, whose refusals are refunded

    @classmethod
    def applies_to(cls, traits: Traits | None, has_slow_keys: bool) -> bool:
        """A quota also refunds a request that fails, unless it is regional: its reservations must go to a far owner."""
        if traits is None or (traits.is_quota and traits.mode != "regional"):
            return True
        return cls.is_on and (traits.kind == "sliding" or traits.refills_slowly or traits.is_blocked or has_slow_keys)


def call_off(admissions: Sequence[Any]) -> None:
    """Makes a request free for the limiters that have admitted it."""
    for verdict in admissions:
        for call in verdict.calls:
            call._call_off()


def note_verdict(notes: MutableMapping[str, Any], verdict: Any, *, beside_route: bool) -> None:
    """A route's limit moves its RateLimit headers to the outer limiter's."""
    admissions = notes.setdefault(ADMISSIONS, [])
    for suffix in suffixes_in(verdict.headers) if verdict.status else ():  # a refusal's set stands, however few another limiter has left
        for outer in admissions:
            for name in names_of_set(suffix):
                outer.headers.pop(name, None)
    for outer in admissions if beside_route else ():
        for name in STANDARD:
            if name in outer.headers and name in verdict.headers:
                outer.headers[name] += f", {verdict.headers.pop(name)}"
    admissions.append(verdict)
