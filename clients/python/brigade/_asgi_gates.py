"""Makes an ASGI request known to gates, and turns its failure into a 503 if one has refused it."""

import sys
from typing import Any

from ._gated_requests import GatedRequest, entered, refusing_limit
from ._threads import anyio_threads


class Entrance:
    """Stands before `app`, in which `limiter` is."""

    def __init__(self, limiter: Any, app: Any) -> None:
        self._limiter, self.app = limiter, app

    async def __call__(self, scope: dict[str, Any], receive: Any, send: Any) -> None:
        from starlette.requests import Request
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        with entered(scope, anyio_threads()) as gated:
            await self._limiter._follow_async(self._limiter._expect(gated, Request(scope), *self._limiter._paths_of(scope)))
            await serve_gated(gated, self.app, scope, receive, send)


def add_entrance(limiter: Any, app: Any) -> bool:
    """Before all middlewares of a Starlette application, of which one may be a login. Not if the limiter has only some of its routes."""
    is_listed = any(getattr(one, "cls", None) is type(limiter) for one in getattr(app, "user_middleware", ()))
    if not (is_listed and getattr(app, "middleware_stack", None)):
        return False
    app.middleware_stack = Entrance(limiter, app.middleware_stack)
    return True


async def serve_gated(gated: GatedRequest, app: Any, scope: dict[str, Any], receive: Any, send: Any) -> None:
    has_begun = is_replaced = False

    async def send_or_refuse(message: dict[str, Any]) -> None:
        nonlocal has_begun, is_replaced
        if message["type"] == "http.response.start":
            gated.note_error(sys.exc_info()[1])  # Starlette sends an error's response while it handles the error
            has_begun, is_replaced = True, gated.answer(message["status"])
            if is_replaced:
                await _refuse(gated, scope, message.get("headers", ()), send)
        if not is_replaced:
            await send(message)

    try:
        await app(scope, receive, send_or_refuse)
    except Exception as error:
        gated.note_error(error)
        if not has_begun and (is_replaced := gated.answer(500)):
            await _refuse(gated, scope, (), send)
        if not (is_replaced and refusing_limit(error)):
            raise


async def _refuse(gated: GatedRequest, scope: dict[str, Any], headers: Any, send: Any) -> None:
    from starlette.requests import Request

    from ._asgi_refusal import response_of, send_with
    own = response_of(await gated.refusal(Request(scope), is_async=True))
    names = {b"content-encoding", b"content-length", b"transfer-encoding", *(name for name, _ in own.raw_headers)}
    lines = [line for line in headers if line[0].lower() not in names] + own.raw_headers
    await send_with(own, lines, scope, send)
