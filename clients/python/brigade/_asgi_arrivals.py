"""Finds the route of a Starlette request before its router does, and its wait before the first middleware."""

import asyncio
import sys
from typing import Any

from ._arrivals import UNMATCHED, Wait, guessed_route, since_received, since_stamp
from ._loop_lag import lag_of

WAIT = "brigade.wait"  # in a request's scope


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
    about = getattr(transport, "get_extra_info", lambda _: None)
    if not about("sslcontext") and (received := since_received(about("socket"))) is not None:
        return Wait(received)
    stamps = b",".join(value for name, value in scope["headers"] if name == b"x-request-start")
    return Wait(lag_of(asyncio.get_running_loop()), since_stamp(stamps.decode("latin-1")))


def asgi_route(app: Any, scope: dict[str, Any], path: str) -> str:
    """`app` is what the middleware wraps."""
    try:
        route = _matched_route(app, scope)
    except Exception:  # noqa: BLE001 (another framework's `routes`, or a converter that fails)
        route = None
    return route or guessed_route(scope["method"], path)


def _matched_route(app: Any, scope: dict[str, Any]) -> str | None:
    from starlette.routing import Host, Match, Mount
    flatten = getattr(sys.modules.get("fastapi.routing"), "iter_route_contexts", iter)  # newer versions nest included routers
    pattern = ""
    while app is not None:
        if not hasattr(app, "routes"):
            app = getattr(app, "app", None)
            continue
        for route in flatten(app.routes):
            match, inner = route.matches(scope)
            if match == Match.FULL:
                break
        else:
            return UNMATCHED
        pattern += getattr(route, "path", None) or ""
        if not isinstance(getattr(route, "original_route", route), (Host, Mount)):
            return f"{scope['method']} {pattern}"
        app, scope = route.app, {**scope, **inner}
    return None
