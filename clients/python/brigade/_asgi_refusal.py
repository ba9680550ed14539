"""The exception by which a FastAPI dependency answers as the middleware does."""

from typing import Any

from starlette.exceptions import HTTPException
from starlette.responses import Response
from starlette.types import Message, Send


class Refusal(HTTPException):
    """The application's own handler for its status comes first."""

    def __init__(self, scope: dict[str, Any], verdict: Any) -> None:
        super().__init__(verdict.status, headers=verdict.headers)
        self._verdict = verdict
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
            await send({**message, "status": self.status_code if self._is_replaced else message["status"], "headers": lines})
            if self._is_replaced:
                await send({"type": message["type"].replace("start", "body"), "body": own.body})
        elif not self._is_replaced:
            await send(message)


async def _respond(_request: object, refusal: Refusal) -> Response:
    verdict = refusal._verdict
    return Response(verdict.body, verdict.status, verdict.headers, verdict.content_type)
