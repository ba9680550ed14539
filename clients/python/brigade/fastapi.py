"""Middleware for FastAPI, and for Starlette alone. `client` is an AsyncClient; `key` is given the request and says who is
limited, for a limit with `per: key`. It may be async, and read the body.

    app.add_middleware(RateLimit, client=client, limit="web", key=lambda request: address_key(request.client.host))
"""

import asyncio
import collections

from ._base import BaseClient
from ._exemptions import CORS_BODY_MAX
from ._http import HttpLimit

DISCARDED_MAX = 64 * 1024  # bytes of a withheld stream, before it is stopped


class _Replayed:
    """Keeps what the key function reads of a request, so that the handler gets all of it."""

    def __init__(self, receive):
        self._receive = receive
        self.messages = ()

    async def record(self):
        message = await self._receive()
        self.messages = self.messages or collections.deque()
        self.messages.append(message)
        return message

    async def replay(self):
        return self.messages.popleft() if self.messages else await self._receive()


class RateLimit(HttpLimit):
    __doc__ = HttpLimit.__doc__

    def __init__(self, app, client, limit=None, key=None, **options):
        super().__init__(client, limit, key, **options)
        self.app = app

    async def __call__(self, scope, receive, send):
        if scope["type"] == "lifespan" and isinstance(self.client, BaseClient):
            send = _draining(self.client, send)
        if scope["type"] != "http":
            return await self.app(scope, receive, send)
        from starlette.requests import ClientDisconnect, Request
        from starlette.responses import Response
        body = _Replayed(receive)
        scope.setdefault("state", {})  # `used` must see the handler's, also if another middleware copies the scope
        try:
            verdict = await self._judge_async(Request(scope, body.record), scope["path"], _routed_path(scope))
        except ClientDisconnect:  # there is nobody to answer
            return None
        if body.messages:
            receive = body.replay
        if verdict.status:
            return await Response(verdict.body, verdict.status, verdict.headers, verdict.content_type)(scope, receive, send)
        if verdict.headers:
            send = _adding(verdict.headers, send)
        if verdict.note_answer:
            send = _without_body(send, verdict.note_answer)
        return await (self._serve(verdict.calls, scope, receive, send) if verdict.calls else self.app(scope, receive, send))

    async def _serve(self, calls, scope, receive, send):
        """The calls end with the response's last byte, before any background task. If the visitor leaves, they end when the
        handler does."""
        from starlette.requests import ClientDisconnect
        has_begun = False

        def tell(name, value):
            for call in calls:
                setattr(call, name, value)

        def end(error=None):
            for call in calls:
                call.end(error)

        async def watched_receive():
            message = await receive()
            if message["type"] == "http.disconnect":
                tell("outcome", "left")
            return message

        async def watched_send(message):
            nonlocal has_begun
            if message["type"] == "http.response.start":
                has_begun = True
                tell("status", message["status"])
            try:
                await send(message)
            except OSError:
                tell("outcome", "left")
                raise
            if message["type"] in ("http.response.body", "http.response.pathsend") and not message.get("more_body"):
                end()

        tell("status", 500)  # what the server sends for a handler that ends without a response
        try:
            await self.app(scope, watched_receive, watched_send)
        except BaseException as error:
            if isinstance(error, ClientDisconnect) and not has_begun:
                tell("status", 400)  # as FastAPI answers when it reads the body itself
            end(error)
            raise
        finally:
            end()
            for call in calls:
                await call.ended()


def _routed_path(scope):
    """Without the server's --root-path, and the path at which the application is mounted."""
    path, root = scope["path"], scope.get("root_path", "")
    return path[len(root):] if path.startswith(root + "/") else path


def _without_body(send, note_answer):
    status, headers, size = 500, [], 0

    async def send_head(message):
        nonlocal status, headers, size
        is_start = message["type"] == "http.response.start"
        if is_start:
            status, headers = message["status"], [line for line in message.get("headers", ()) if line[0].lower() != b"content-length"]
        size += len(message.get("body", b""))
        note_answer(status, [(name.decode("latin-1"), value.decode("latin-1")) for name, value in headers],
                    size > CORS_BODY_MAX or message["type"] == "http.response.pathsend")
        if is_start:
            await send({**message, "headers": headers, "trailers": False})
            await send({"type": "http.response.body"})
        elif size > DISCARDED_MAX and message.get("more_body"):
            raise BrokenPipeError("brigade: the answer to a preflight has no body")

    return send_head


def _draining(client, send):
    """uvicorn ends by its signal, which leaves out atexit."""
    async def drain_and_send(message):
        if message["type"].startswith("lifespan.shutdown.") and not (courier := client._own_courier()).is_idle():
            await asyncio.to_thread(courier.drain)
        await send(message)

    return drain_and_send


def _adding(headers, send):
    lines = [(name.lower().encode(), value.encode()) for name, value in headers.items()]

    async def send_with_headers(message):
        is_start = message["type"] == "http.response.start"
        await send({**message, "headers": [*message.get("headers", ()), *lines]} if is_start else message)

    return send_with_headers
