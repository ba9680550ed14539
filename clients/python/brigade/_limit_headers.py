"""The headers that tell a visitor about its limits. Does no I/O."""

import math
import re
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

STANDARD = ("RateLimit-Policy", "RateLimit")
PREFIX, REMAINING = "X-RateLimit-", "X-RateLimit-Remaining"
SUFFIX = re.compile(r"-[A-Za-z0-9-]{1,32}")
NUMBER = re.compile(r"\s*[0-9]+(\.[0-9]+)?\s*")
ITEM = re.compile(r'"(.+)";q=(\d+);w=.*;r=(\d+);t=(\d+)')  # a limit's items of both headers, joined

type Line = tuple[str, str]


class LimitHeaders:
    def __init__(self, limits: Iterable[Any], *, standard: bool, x_ratelimit: object) -> None:
        if isinstance(x_ratelimit, str) and x_ratelimit != "unix":
            raise ValueError(f'brigade: expected x_ratelimit to be True, False or "unix": {x_ratelimit!r}')
        self._standard, self._is_unix = standard, x_ratelimit == "unix"
        self._plain = "" if x_ratelimit else None  # the suffix of a limit without one; None: it has no set
        self._suffixes: dict[str, str] = {}
        self._hidden: tuple[str, ...] = ()  # the beginnings of their items
        for limit in limits:
            if limit.suffix is not None:
                if not SUFFIX.fullmatch(str(limit.suffix)):
                    raise ValueError(f'brigade: limit {limit.name}: expected a suffix of "-" and 1 to 32 letters, digits or "-": {limit.suffix!r}')
                self._suffixes[str(limit.name)] = limit.suffix.lower()
            if not limit.headers:
                self._hidden += (f'"{limit.name}";',)

    def of(self, decisions: Any) -> dict[str, str]:
        told = self._shown(decisions.headers) if self._hidden else decisions.headers
        headers = dict(told) if self._standard else {}
        if self._plain is not None or self._suffixes:
            headers.update(self._sets(told, decisions))
        return headers

    def _shown(self, told: Mapping[str, str]) -> dict[str, str]:
        shown = {name: ", ".join(item for item in value.split(", ") if not item.startswith(self._hidden)) for name, value in told.items()}
        return {name: value for name, value in shown.items() if value}

    def _sets(self, told: Mapping[str, str], decisions: Any) -> dict[str, str]:
        """Each has the limit that refuses, or else the one with the fewest tokens. A limit with only slots has no `t`, and is left out."""
        items = zip(*(str(told.get(name, "")).split(", ") for name in STANDARD), strict=False)
        shown = [one.groups() for item in items if (one := ITEM.match("".join(item)))]
        now, headers = math.ceil(time.time()) if self._is_unix else 0, dict[str, str]()
        for name, burst, remaining, reset in sorted(shown, key=lambda one: (one[0] != decisions.refused_by, int(one[2]))):
            if (suffix := self._suffixes.get(name, self._plain)) is not None and REMAINING + suffix not in headers:
                seconds = retry_after(decisions) if name == decisions.refused_by and decisions.retry_after_ms >= 0 else reset
                headers.update(zip(names_of_set(suffix), (burst, remaining, str(now + int(seconds))), strict=True))
        return headers


def retry_after(decisions: Any) -> str:
    return str(max(1, -(-decisions.retry_after_ms // 1000)))


def names_of_set(suffix: str) -> tuple[str, str, str]:
    return f"{PREFIX}Limit{suffix}", REMAINING + suffix, f"{PREFIX}Reset{suffix}"


def suffixes_in(headers: Mapping[str, str]) -> list[str]:
    return [name.removeprefix(REMAINING) for name in headers if name.startswith(REMAINING)]


def without_sets(headers: Mapping[str, str]) -> list[Line]:
    return [(name, value) for name, value in headers.items() if not name.startswith(PREFIX)]


def with_sets(lines: Sequence[Line], verdict: Any) -> Sequence[Line]:
    """A response's headers with the verdict's X-RateLimit sets. Where it has such a set already, the one with the fewest left stays,
    unless the verdict is a refusal."""
    for suffix in suffixes_in(verdict.headers):
        names = names_of_set(suffix)
        present: dict[str, list[str]] = {name.lower(): [] for name in names}
        for name, value in lines:
            present.get(name.lower(), []).append(value)
        fewest, at = min(((float(value), at) for at, value in enumerate(present[names[1].lower()]) if NUMBER.fullmatch(value)), default=(math.inf, 0))
        kept = [(name, verdict.headers[name]) for name in names]
        if not verdict.status and fewest < int(verdict.headers[names[1]]):
            kept = [(name, value) for name in names for value in present[name.lower()][at:at + 1]]
        lines = [*(line for line in lines if line[0].lower() not in present), *kept]
    return lines


def with_asgi_sets(lines: list[tuple[bytes, bytes]], verdict: Any) -> list[tuple[bytes, bytes]]:
    if not suffixes_in(verdict.headers):
        return lines
    texts = with_sets([(name.decode("latin-1"), value.decode("latin-1")) for name, value in lines], verdict)
    return [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in texts]


def put_sets(headers: Any, verdict: Any) -> None:
    """Into the headers of a response of Flask or Django."""
    if suffixes := suffixes_in(verdict.headers):
        names = {name.lower() for suffix in suffixes for name in names_of_set(suffix)}
        kept = with_sets([line for line in headers.items() if line[0].lower() in names], verdict)
        for name in names:
            del headers[name]
        for name, value in kept:
            headers[name] = value
