"""The response to a refusal, and the exception by which a FastAPI dependency answers with it as the middleware does."""

from typing import Any

import anyio
from starlette.exceptions import HTTPException
from starlette.responses import Response
from starlette.types import Message, Send


class Refusal(HTTPException):
    """The application's own handler for its status comes first."""

    def __init__(self, scope: dict[str, Any], verdict: Any) -> None:
        super().__init__(verdict.status, headers=verdict.headers)
        self._verdict, self._scope = verdict, scope
        handlers = scope.get("starlette.exception_handlers")
        if handlers:  # an older Starlette writes its usual body
            handlers[0].setdefault(Refusal, _respond)
        self._may_change_status = not handlers or verdict.status in handlers[1]
        self._is_replaced = False

    async def insist(self, message: Message, send: Send) -> None:
        """Sends a message of whatever has caught this exception. A handler may drop its headers, and a layer may turn it into another."""
        if message["type"].endswith("http.response.start"):
            self._is_replaced = message["status"] != self.status_code and not self._may_change_status
            own = await _respond(None, self)
            lines = [line for line in message.get("headers", ()) if not (self._is_replaced and line[0].lower().startswith(b"content-"))]
            present = {name.lower() for name, _ in lines}
            lines += [line for line in own.raw_headers if line[0] not in present and (self._is_replaced or not line[0].startswith(b"content-"))]
            await (send_with(own, lines, self._scope, send) if self._is_replaced else send({**message, "headers": lines}))
        elif not self._is_replaced:
            await send(message)


async def _respond(_request: object, refusal: Refusal) -> Response:
    return response_of(refusal._verdict)


def response_of(verdict: Any) -> Response:
    return verdict.own_response() or Response(verdict.body, verdict.status, verdict.headers, verdict.content_type)


async def send_with(response: Response, lines: list[tuple[bytes, bytes]], scope: dict[str, Any], send: Send) -> None:
    """With these headers in place of its own. A stream must not read the request, which the handler may still do."""
    response.raw_headers[:] = lines
    await response(scope, anyio.sleep_forever, send)
