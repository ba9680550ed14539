"""Middleware for FastAPI, and for Starlette alone. `client` is an AsyncClient; `key` is given the request and says who is
limited, for a limit with `per: key`. It may be async, and read the body.

    app.add_middleware(RateLimit, client=client, limit="web", key=lambda request: address_key(request.client.host))

    @app.get("/export", dependencies=[Depends(RouteLimit(client, "export", Depends(user_id)))])
"""

import asyncio
import collections
import contextlib
import dataclasses
import functools
import inspect
import logging
import time

from ._base import BaseClient
from ._arrivals import asgi_addresses
from ._asgi_arrivals import asgi_route, asgi_wait
from ._asgi_gates import Entrance, add_entrance, serve_gated
from ._asgi_preflights import defer
from ._calls import is_serverless, must_flush, report_first_byte
from ._exemptions import is_preflight, skips
from ._gated_requests import CURRENT, GATED, GatedRequest
from ._http import HttpLimit
from ._limit_headers import with_asgi_sets, without_sets
from ._outcomes import BUSY
from ._route_limits import ADMISSIONS, Reserving, note_verdict

# For the OpenAPI page: `responses` of the application, a router or a route.
RESPONSES = {429: {"description": "Too Many Requests", "headers": {
    "Retry-After": {"description": "Seconds to wait before a retry. Absent if no wait would help.", "schema": {"type": "integer"}}}}}

_ROUTE_LIMITS = "brigade.route_limits"  # in a request's scope: takes the client and the Verdict of a RouteLimit that admits it
_REFUSALS = "brigade.refusals"  # there too: a list for the Refusal of a RouteLimit
_KEYS = "brigade.keys"  # there too: what the dependencies of a RouteLimit have returned
_TRY_AGAIN_LATER = 1013  # closes a WebSocket
_MAY_HAVE_LEFT_AFTER = 0.15  # seconds; a node takes no quicker request for a timeout


class _Replayed:
    """Keeps what the key function reads of a request, so that the handler gets all of it."""

    def __init__(self, receive):
        self.receive = receive
        self.messages = ()

    async def record(self):
        message = await self.receive()
        self.messages = self.messages or collections.deque()
        self.messages.append(message)
        return message

    async def replay(self):
        return self.messages.popleft() if self.messages else await self.receive()


class _AsgiPages:
    def _page_of(self, request, value, default):
        from ._asgi_refusal import page_of
        return self._page_for_error(request, value) if isinstance(value, Exception) else page_of(value)

    def _page_for_error(self, request, error):
        from ._asgi_refusal import page_for_error
        return page_for_error(request, error, getattr(self, "app", None))


class RateLimit(_AsgiPages, HttpLimit):
    __doc__ = HttpLimit.__doc__

    def __init__(self, app, client, limit=None, key=None, **options):
        super().__init__(client, limit, key, **options)
        self.app = RouteLimits(app) if Reserving.is_on else app
        self._lifespan_recurs = False  # Mangum begins and ends it around every request
        self._told_of_sockets = self._has_entrance = False

    async def __call__(self, scope, receive, send):
        if GatedRequest.is_on and not self._has_entrance:
            self._has_entrance = add_entrance(self, scope.get("app"))  # for later requests
        if GatedRequest.is_on and not (GATED in scope and scope[GATED] is CURRENT.get()):
            return await Entrance(self, self._limit)(scope, receive, send)
        return await self._limit(scope, receive, send)

    def _paths_of(self, scope):
        return scope["path"], _routed_path(scope)

    async def _limit(self, scope, receive, send):
        if scope["type"] == "lifespan" and isinstance(self.client, BaseClient):
            send = _draining(self, [self.client], send)
        if scope["type"] == "websocket" and not self._told_of_sockets:
            send = self._warning_of_socket(scope, send)
        if scope["type"] != "http":
            return await self.app(scope, receive, send)
        from starlette.requests import Request
        self._lifespan_recurs = "aws.event" in scope
        scope.setdefault("state", {})  # `used` must see the handler's, also if another middleware copies the scope
        paths = self._paths_of(scope)
        if scope["method"] == "OPTIONS" and is_preflight(Request(scope)) and defer(self.app, scope, functools.partial(self._guard, paths)):
            return await self.app(scope, receive, send)
        return await self._guard(paths, self.app, scope, receive, send)

    def _warning_of_socket(self, scope, send):
        """Its functions are written for HTTP requests, and an HTTP middleware that signs users in does not see a WebSocket."""
        admissions, paths = scope.setdefault(ADMISSIONS, []), self._paths_of(scope)
        is_skipped = any(skips(rule, "GET", path) for rule in self._skip if isinstance(rule, str) for path in paths)

        async def warn_and_send(message):
            if message["type"] == "websocket.accept" and not (admissions or is_skipped or self._told_of_sockets):
                self._told_of_sockets = True
                logging.getLogger("brigade").warning("limit %s: the middleware does not count a WebSocket: give its route a RouteLimit, or skip its path",
                                                     ", ".join(str(limit.name) for limit in self.limits))
            await send(message)

        return warn_and_send

    def _wait_of(self, request):
        return asgi_wait(request.scope, request.receive.__self__.receive)  # that of a _Replayed

    def _addresses_of(self, request):
        return asgi_addresses(request.scope)

    def _route_of(self, request):
        return asgi_route(self.app, request.scope, _routed_path(request.scope))

    async def _guard(self, paths, app, scope, receive, send):
        from starlette.requests import ClientDisconnect, Request
        body = _Replayed(receive)
        try:
            verdict = await self._judge_async(Request(scope, body.record), *paths)
        except ClientDisconnect:  # there is nobody to answer
            return None
        if body.messages:
            receive = body.replay
        note_verdict(scope, verdict, beside_route=False)
        if verdict.status:
            from ._asgi_refusal import response_of
            return await response_of(verdict)(scope, receive, send)
        if verdict.headers:
            send = _adding([verdict], send)
        app = app if isinstance(app, RouteLimits) else _gated(app, scope)
        return await (_serve(verdict.calls, app, scope, receive, send) if verdict.calls else app(scope, receive, send))


class RouteLimits:
    """Adds the headers of RouteLimit to the response and ends its calls, which a dependency cannot do. RateLimit includes it."""

    def __init__(self, app):
        self.app = app
        self._clients = set()
        self._lifespan_recurs = False

    async def __call__(self, scope, receive, send):
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, _draining(self, self._clients, send) if scope["type"] == "lifespan" else send)
        verdicts, calls, refusals = [], [], []

        def admit(client, verdict):
            if isinstance(client, BaseClient):
                self._clients.add(client)
            verdicts.append(verdict)
            for call in verdict.calls:
                call.status = 500
                calls.append(call)

        def pass_on(message):
            return refusals[0].insist(message, answer) if refusals else answer(message)

        self._lifespan_recurs = "aws.event" in scope
        scope[_ROUTE_LIMITS], scope[_REFUSALS], answer = admit, refusals, _adding(verdicts, send)
        return await _serve(calls, _gated(self.app, scope), scope, receive, pass_on)


class RouteLimit(_AsgiPages, HttpLimit):
    """A dependency with the arguments of RateLimit. A key may also be `Depends(function)`, which then returns it."""

    _is_beside_route = True

    def __init__(self, client, limit=None, key=None, **options):
        from fastapi.params import Depends
        from starlette.requests import HTTPConnection
        super().__init__(client, limit, key, **options)
        Reserving.is_on = True
        parameter = functools.partial(inspect.Parameter, kind=inspect.Parameter.KEYWORD_ONLY)
        parameters = [parameter("request", annotation=HTTPConnection)]
        for index, one in enumerate(self.limits):
            if isinstance(one.key, Depends):
                parameters.append(parameter(name := f"key{index}", default=one.key))
                self.limits[index] = dataclasses.replace(one, key=lambda request, name=name: request.scope[_KEYS][name])
        self.key = key and self.limits[0].key
        self.__signature__ = inspect.Signature(parameters)

    async def __call__(self, request, **keys):
        scope = request.scope
        if _ROUTE_LIMITS not in scope:
            raise RuntimeError("brigade: a RouteLimit needs a middleware: call app.add_middleware(brigade.fastapi.RouteLimits)")
        scope[_KEYS] = keys
        verdict = await self._judge_async(request, scope["path"], _routed_path(scope))
        note_verdict(scope, verdict, beside_route=True)
        if verdict.status and scope["type"] == "websocket" and "websocket.http.response" not in scope.get("extensions", ()):
            from starlette.exceptions import WebSocketException
            raise WebSocketException(_TRY_AGAIN_LATER)  # this server can only answer 403
        if verdict.status:
            from ._asgi_refusal import Refusal
            scope[_REFUSALS].append(refusal := Refusal(scope, verdict))
            raise verdict.error or refusal
        scope[_ROUTE_LIMITS](self.client, verdict)

    def _wait_of(self, request):
        return asgi_wait(request.scope, request.receive)

    def _addresses_of(self, request):
        return asgi_addresses(request.scope)

    def _route_of(self, request):
        return asgi_route(request.app, request.scope, _routed_path(request.scope))


def _gated(app, scope):
    """It stands inside of whatever ends calls, which must first learn of a gate's refusal."""
    return functools.partial(serve_gated, scope[GATED], app) if GATED in scope else app


def _draining(middleware, clients, send):
    """uvicorn ends by its signal, which leaves out atexit."""
    async def drain_and_send(message):
        is_last = message["type"].startswith("lifespan.shutdown.") and not middleware._lifespan_recurs
        for client in list(clients) if is_last else ():
            if not (courier := client._own_courier()).is_idle():
                await asyncio.to_thread(courier.drain)
        await send(message)

    return drain_and_send


async def _serve(calls, app, scope, receive, send):
    """The calls end with the response's last byte, before any background task. If the visitor leaves, they end when the
    handler does. Limits beside the route add to `calls` meanwhile."""
    import anyio
    from starlette.requests import ClientDisconnect
    has_begun, began, receiving, unread = False, time.monotonic(), 0, []
    unflushed = set()
    held = None  # a task that sends the message which completes a serverless response

    def tell(name, value):
        for call in calls:
            setattr(call, name, value)

    def end(error=None):
        unflushed.update(must_flush(calls))
        for call in calls:
            call.end(error)

    async def ended():
        end()
        for call in calls:
            await call.ended()
        while unflushed:
            await unflushed.pop()._flush_async()

    async def watched_receive():
        nonlocal receiving
        receiving += 1
        try:
            message = unread.pop() if unread else await receive()
        finally:
            receiving -= 1
        if message["type"] == "http.disconnect":
            tell("outcome", "left")
        return message

    async def look_for_visitor():
        """A server drops the answer to a visitor who has left, and tells only a handler that reads."""
        with contextlib.suppress(Exception), anyio.CancelScope() as at_once:
            at_once.cancel()
            unread.append(await watched_receive())

    async def send_when_ended(message):
        await ended()
        with contextlib.suppress(OSError):  # the visitor has left
            await send(message)

    async def watched_send(message):
        nonlocal has_begun, held
        if held:
            await asyncio.shield(held)
        is_last = completes = message["type"] in ("http.response.body", "http.response.pathsend") and not message.get("more_body")
        if message["type"] == "http.response.start":
            has_begun = True
            if calls and not receiving and time.monotonic() - began > _MAY_HAVE_LEFT_AFTER:
                await look_for_visitor()
            tell("status", message["status"])
            if message["status"] == 503 and (b"brigade-reason", BUSY.encode()) in message.get("headers", ()):
                tell("outcome", "ignore")
            report_first_byte(calls)
            completes = scope["method"] == "HEAD" or message["status"] in (204, 304)
            if is_serverless(calls) and not completes:  # nor may its last byte
                message = {**message, "headers": [line for line in message.get("headers", ()) if line[0].lower() != b"content-length"]}
        elif not has_begun and scope["type"] == "websocket":
            has_begun = True
            tell("status", message.get("status", 403 if message["type"] == "websocket.close" else 200))
            report_first_byte(calls)
        if completes and is_serverless(calls) and not held:  # the handler goes on: its own timeout must not take the answer back
            end()
            held = asyncio.ensure_future(send_when_ended(message))
            return
        try:
            await send(message)
        except OSError:
            tell("outcome", "left")
            raise
        if is_last:
            end()

    tell("status", 500)  # what the server sends for a handler that ends without a response
    try:
        await app(scope, watched_receive, watched_send)
    except BaseException as error:
        if isinstance(error, ClientDisconnect) and not has_begun:
            tell("status", 400)  # as FastAPI answers when it reads the body itself
        elif isinstance(error, asyncio.CancelledError) and not has_begun:
            tell("status", None)  # the handler has not failed
        end(error)
        raise
    finally:
        await (asyncio.shield(held) if held else ended())


def _routed_path(scope):
    """Without the server's --root-path, and the path at which the application is mounted."""
    path, root = scope["path"], scope.get("root_path", "")
    return path[len(root):] if path.startswith(root + "/") else path


def _adding(verdicts, send):
    async def send_with_headers(message):
        if message["type"] in ("http.response.start", "websocket.accept", "websocket.http.response.start"):
            lines = list(message.get("headers") or ())
            for verdict in verdicts:
                lines = with_asgi_sets(lines, verdict) + [(name.lower().encode(), value.encode()) for name, value in without_sets(verdict.headers)]
            message = {**message, "headers": lines}
        await send(message)

    return send_with_headers
