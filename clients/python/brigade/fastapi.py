"""Middleware for FastAPI, and for Starlette alone. `client` is an AsyncClient; `key` is given the request and says who is
limited, for a limit with `per: key`. It may be async, and read the body.

    app.add_middleware(RateLimit, client=client, limit="web", key=lambda request: address_key(request.client.host))
"""

import collections

from ._base import RequestError
from ._http import HttpLimit, refusal
from ._keys import is_pending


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
    def __init__(self, app, client, limit, key=None):
        super().__init__(client, limit, key)
        self.app = app

    async def __call__(self, scope, receive, send):
        app = self.app
        if scope["type"] == "http":
            from starlette.requests import ClientDisconnect, Request
            from starlette.responses import PlainTextResponse
            body = _Replayed(receive)
            key = self.key_of(Request(scope, body.record))
            try:
                key = self._sent_key(await key if is_pending(key) else key)
            except ClientDisconnect:  # there is nobody to answer
                return
            if body.messages:
                receive = body.replay
            try:
                decision = await self.client.acquire(self.limit, key)
            except RequestError as error:
                decision = self.undecided(error)
            refused = refusal(decision)
            if refused:
                app = PlainTextResponse(*refused)
            elif call := self._call_of(decision):
                return await self._serve(call, scope, receive, send)
        await app(scope, receive, send)

    async def _serve(self, call, scope, receive, send):
        """The call ends with the response's last byte, before any background task. If the visitor leaves, it ends when the
        handler does."""
        def left():
            call.outcome = "left"

        async def watched_receive():
            message = await receive()
            if message["type"] == "http.disconnect":
                left()
            return message

        async def watched_send(message):
            if message["type"] == "http.response.start":
                call.status = message["status"]
            try:
                await send(message)
            except OSError:
                left()
                raise
            if message["type"] in ("http.response.body", "http.response.pathsend") and not message.get("more_body"):
                call.end()

        call.status = 500  # what the server sends for a handler that ends without a response
        try:
            await self.app(scope, watched_receive, watched_send)
        except BaseException as error:
            call.end(error)
            raise
        finally:
            await call.ended()
