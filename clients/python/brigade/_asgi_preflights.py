"""Lets a preflight pass Starlette's middlewares uncounted, and counts it if a router is about to give it to a handler."""

import functools
import sys
from collections.abc import Awaitable, Callable
from typing import Any

WAITING = "brigade.waiting"  # in the scope of a preflight: the guards that have not counted it

Guard = Callable[..., Awaitable[None]]  # is given the application that it guards, and then that one's arguments


def defer(app: Any, scope: dict[str, Any], guard: Guard) -> bool:
    """Returns False if `app` may run a handler without notice, so that the preflight must be counted at once."""
    if not _watch(app):
        return False
    scope[WAITING] = (*scope.get(WAITING, ()), guard)
    return True


def _watch(app: Any) -> bool:
    """Follows the middlewares to one that answers all preflights, or to a router."""
    from starlette.middleware.cors import CORSMiddleware
    from starlette.routing import Router
    while app is not None and not isinstance(app, (CORSMiddleware, Router)):
        app = getattr(app, "router", None) or getattr(app, "app", None)
    if isinstance(app, Router) and hasattr(app, "middleware_stack"):
        if not isinstance(app.middleware_stack, _Dispatch):
            app.middleware_stack = _Dispatch(app)
        return True
    return isinstance(app, CORSMiddleware)


class _Dispatch:
    def __init__(self, router: Any) -> None:
        self._router, self._app = router, router.middleware_stack

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        app = self._app
        if WAITING in scope and self._runs_handler(scope):
            for guard in reversed(scope.pop(WAITING)):
                app = functools.partial(guard, app)
        await app(scope, receive, send)

    def _runs_handler(self, scope: dict[str, Any]) -> bool:
        """A function for OPTIONS alone is the application's CORS layer. An unknown path may have a handler for 404."""
        from starlette.routing import Host, Match, Mount
        flatten = getattr(sys.modules.get("fastapi.routing"), "iter_route_contexts", iter)  # newer versions nest included routers
        routes, is_known = list(flatten(self._router.routes)), False
        for route in routes:
            match, _ = route.matches(scope)
            if match == Match.FULL:
                if isinstance(getattr(route, "original_route", route), (Host, Mount)):
                    return not _watch(route.app)
                endpoint = getattr(route, "endpoint", None)
                return any(getattr(one, "methods", None) != {"OPTIONS"} for one in routes if getattr(one, "endpoint", None) == endpoint)
            is_known = is_known or match == Match.PARTIAL
        return not is_known
