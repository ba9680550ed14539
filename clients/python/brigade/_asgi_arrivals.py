"""Finds the route of a Starlette request before its router does, and its wait before the first middleware."""

import asyncio
import re
import sys
import time
from typing import Any

from ._arrivals import UNMATCHED, Wait, guessed_route, since_received, since_stamp
from ._loop_lag import lag_of, recent_lags_of

WAIT = "brigade.wait"  # in a request's scope
ROUTES_KEPT = 10.0  # seconds after which the routes are read again, since an included router may have got more
BUFFERED = 32 << 10  # bytes of a body that surely fit into the kernel's buffer


class _Entrance:
    """Stands before all of an application's middlewares, whose time is no queue."""

    def __init__(self, app: Any) -> None:
        self.app = app

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        if scope["type"] == "http" and WAIT not in scope:
            scope[WAIT] = _measure(scope, receive)
        await self.app(scope, receive, send)


def asgi_wait(scope: dict[str, Any], receive: Any) -> Wait:
    if WAIT not in scope:
        stack = getattr(scope.get("app"), "middleware_stack", None)
        if stack is not None and not isinstance(stack, _Entrance):
            scope["app"].middleware_stack = _Entrance(stack)  # for later requests
        scope[WAIT] = _measure(scope, receive) if stack is None else Wait()
    wait: Wait = scope[WAIT]
    return wait


def _measure(scope: dict[str, Any], receive: Any) -> Wait:
    transport = getattr(getattr(receive, "__self__", None), "transport", None)  # uvicorn's
    about = getattr(transport, "get_extra_info", None)
    if about and not about("sslcontext"):
        lags = recent_lags_of(asyncio.get_running_loop())  # every request keeps the loop watched
        if (received := since_received(about("socket"), lags if _is_upload(scope) else 0.0)) is not None:
            return Wait(received)
    stamps = b",".join(value for name, value in scope["headers"] if name == b"x-request-start")
    return Wait(lag_of(asyncio.get_running_loop()), since_stamp(stamps.decode("latin-1")))


def _is_upload(scope: dict[str, Any]) -> bool:
    """The kernel dates a request's last byte. That of a large body arrives only once the server reads."""
    return any(name == b"transfer-encoding" or (name == b"content-length" and value.isdigit() and float(value) > BUFFERED)
               for name, value in scope["headers"])


def asgi_route(app: Any, scope: dict[str, Any], path: str) -> str:
    """`app` is what the middleware wraps."""
    try:
        route = _matched_route(app, scope)
    except Exception:  # noqa: BLE001 (another framework's `routes`, or a converter that fails)
        route = None
    return route or guessed_route(scope.get("method", "GET"), path)


def _matched_route(app: Any, scope: dict[str, Any]) -> str | None:
    pattern = ""
    while app is not None:
        if not hasattr(app, "routes"):
            app = getattr(app, "app", None)
            continue
        path = scope["path"]
        for route in _TABLES.of(app):
            if route.text in path:
                match, inner = route.matches(scope)
                if match.name == "FULL":
                    break
        else:
            return UNMATCHED
        pattern += route.path
        if route.inner_app is None:
            return f"{scope.get('method', 'GET')} {pattern}"
        app, scope = route.inner_app, {**scope, **inner}
    return None


class _Route:
    def __init__(self, route: Any) -> None:
        from starlette.routing import Host, Mount
        original = getattr(route, "original_route", route)
        self.matches = route.matches
        self.path: str = getattr(route, "path", None) or ""
        self.inner_app = route.app if isinstance(original, (Host, Mount)) else None
        text, regex = self.path.partition("{")[0], getattr(route, "path_regex", None)
        is_usual = regex and regex.flags == re.UNICODE and regex.pattern.startswith("^" + re.escape(text))
        # Each path that it matches contains this, unless the application has its own way to match.
        self.text = text if is_usual and original.matches.__module__ in ("starlette.routing", "fastapi.routing") else ""


class _Tables:
    """The routes of each router. Asking all of them would cost a large application more than the rest of a refusal."""

    def __init__(self) -> None:
        self._tables: dict[tuple[int, int], tuple[object, list[_Route]]] = {}  # by id, since a router has no hash
        self._expires = 0.0

    def of(self, router: Any) -> list[_Route]:
        if (now := time.monotonic()) >= self._expires:
            self._tables, self._expires = {}, now + ROUTES_KEPT
        found = self._tables.get(name := (id(router), len(router.routes)))
        if not found:
            flatten = getattr(sys.modules.get("fastapi.routing"), "iter_route_contexts", iter)  # newer versions nest included routers
            found = self._tables[name] = router, [_Route(route) for route in flatten(router.routes)]
        return found[1]


_TABLES = _Tables()
