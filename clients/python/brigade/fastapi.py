"""Middleware for FastAPI, and for Starlette alone. `client` is an AsyncClient; `key` is given the request and says who is
limited, for a limit with `per: key`. It may be async.

    app.add_middleware(RateLimit, client=client, limit="web", key=lambda request: request.client.host)
"""

from ._base import RequestError
from ._http import HttpLimit, refusal
from ._keys import is_pending


class RateLimit(HttpLimit):
    def __init__(self, app, client, limit, key=None):
        super().__init__(client, limit, key)
        self.app = app

    async def __call__(self, scope, receive, send):
        app = self.app
        if scope["type"] == "http":
            from starlette.requests import Request
            from starlette.responses import PlainTextResponse
            key = self.key_of(Request(scope))
            key = self._sent_key(await key if is_pending(key) else key)
            try:
                decision = await self.client.acquire(self.limit, key)
            except RequestError as error:
                decision = self.undecided(error)
            refused = refusal(decision)
            if refused:
                app = PlainTextResponse(*refused)
        await app(scope, receive, send)
