"""The response to a refusal, and the exception by which a FastAPI dependency answers with it as the middleware does."""

import inspect
import os
from typing import Any

import anyio
from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.responses import FileResponse, JSONResponse, PlainTextResponse, Response
from starlette.types import Message, Send

from ._limit_headers import with_asgi_sets
from ._refusal_pages import is_response


class Refusal(HTTPException):
    """The application's own handler for its status comes first."""

    def __init__(self, scope: dict[str, Any], verdict: Any) -> None:
        super().__init__(verdict.status, headers=verdict.headers)
        self._verdict, self._scope = verdict, scope
        handlers = scope.get("starlette.exception_handlers")
        if handlers:  # an older Starlette writes its usual body
            handlers[0].setdefault(Refusal, _respond)
        self._may_change_status = not handlers or verdict.status in handlers[1] or verdict.error is not None
        self._is_replaced = False

    async def insist(self, message: Message, send: Send) -> None:
        """Sends a message of whatever has caught this exception. A handler may drop its headers, and a layer may turn it into another."""
        if message["type"].endswith("http.response.start"):
            if self._verdict.error is not None and message["status"] == 200:
                message = {**message, "status": self.status_code}
            self._is_replaced = message["status"] != self.status_code and not self._may_change_status
            own = await _respond(None, self)
            lines = [line for line in message.get("headers", ()) if not (self._is_replaced and line[0].lower().startswith(b"content-"))]
            present = {name.lower() for name, _ in lines}
            lines += [line for line in own.raw_headers if line[0] not in present and (self._is_replaced or not line[0].startswith(b"content-"))]
            lines = with_asgi_sets(lines, self._verdict)
            await (send_with(own, lines, self._scope, send) if self._is_replaced else send({**message, "headers": lines}))
        elif not self._is_replaced:
            await send(message)


async def _respond(_request: object, refusal: Refusal) -> Response:
    return response_of(refusal._verdict)


def response_of(verdict: Any) -> Response:
    return verdict.own_response() or Response(verdict.body, verdict.status, verdict.headers, verdict.content_type)


def page_of(value: Any) -> Any:
    """A response, or else what FastAPI would give to JSON."""
    if isinstance(value, FileResponse):
        os.stat(value.path)  # a missing file would fail only when it is sent
    if is_response(value):
        return value
    try:
        from fastapi.encoders import jsonable_encoder
    except ImportError:  # Starlette alone
        return value
    return jsonable_encoder(value)


async def page_for_error(request: Any, error: Exception, behind: Any) -> Any:
    """`behind`: the application behind a middleware, which must call the handlers itself. None for a route's limit."""
    app = request.scope.get("app", behind)
    while not hasattr(app, "exception_handlers") and hasattr(app, "app"):
        app = app.app
    handlers = getattr(app, "exception_handlers", {})
    keys = [*([error.status_code] if isinstance(error, HTTPException) else []), *type(error).__mro__]
    handler = next((handlers[key] for key in keys if key in handlers and key not in (500, Exception)), None)
    if handler and behind is None:
        return error
    if handler:
        page = handler(request, error) if inspect.iscoroutinefunction(handler) else await run_in_threadpool(handler, request, error)
        return await page if inspect.isawaitable(page) else page
    if not isinstance(error, HTTPException):
        raise error
    return (PlainTextResponse if isinstance(error.detail, str) else JSONResponse)(error.detail, error.status_code, error.headers)


async def send_with(response: Response, lines: list[tuple[bytes, bytes]], scope: dict[str, Any], send: Send) -> None:
    """With these headers in place of its own. A stream must not read the request, which the handler may still do."""
    response.raw_headers[:] = lines
    await response(scope, anyio.sleep_forever, send)
