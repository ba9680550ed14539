"""Flask-Sock shakes hands before it calls its handler, and takes no decorator above its own. So a RouteLimit has to move there."""

import contextlib
import functools
import sys
from collections.abc import Callable
from typing import Any

MOVED = "brigade.moved"  # in a socket's environ: the limited handlers whose limits were asked before the handshake
TRY_AGAIN_LATER = 1013

View = Callable[..., Any]


def offer_to_sock(limited: Any, limit: Callable[[View], View]) -> None:
    """`limit` has made `limited` of a view, which may turn out to be a socket's handler."""
    if "flask_sock" in sys.modules:
        from flask import request_started
        limited.brigade_limit = limited, limit  # functools.wraps copies it, and the first item tells the original
        with contextlib.suppress(RuntimeError):  # Flask before 2.3 may have no signals
            request_started.connect(_move_limits)


def close_socket(arguments: tuple[Any, ...]) -> bool:
    """Refuses after the handshake, if these are the arguments of a socket's handler. Returns whether they are."""
    sockets: Any = sys.modules.get("simple_websocket")
    if not (sockets and arguments and isinstance(arguments[0], sockets.Server)):
        return False
    arguments[0].close(TRY_AGAIN_LATER)
    return True


def _move_limits(app: Any, **_: object) -> None:
    """Only those right below Flask-Sock's decorator. Any other decorator may be the login that a key depends on."""
    from flask import request
    route = app.view_functions.get(request.endpoint)
    if getattr(route, "__globals__", {}).get("__name__") != "flask_sock":
        return
    handler, moved = route.__wrapped__, []
    while getattr(handler, "brigade_limit", [None])[0] is handler:
        moved.append(handler)
        handler = handler.__wrapped__
    if not moved:
        return

    @functools.wraps(route)
    def shake_hands(*args: Any, **kwargs: Any) -> Any:
        request.environ[MOVED] = moved
        return route(*args, **kwargs)

    view: View = shake_hands
    for one in reversed(moved):
        view = one.brigade_limit[1](view)
    app.view_functions[request.endpoint] = view
