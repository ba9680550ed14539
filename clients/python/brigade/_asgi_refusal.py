"""The exception by which a FastAPI dependency answers as the middleware does."""

from typing import Any

from starlette.exceptions import HTTPException
from starlette.responses import Response


class Refusal(HTTPException):
    """The application's own handler for its status comes first."""

    def __init__(self, scope: dict[str, Any], verdict: Any) -> None:
        super().__init__(verdict.status, headers=verdict.headers)
        self._verdict = verdict
        if handlers := scope.get("starlette.exception_handlers"):  # an older Starlette writes its usual body
            handlers[0].setdefault(Refusal, _respond)


async def _respond(_request: object, refusal: Refusal) -> Response:
    verdict = refusal._verdict
    return Response(verdict.body, verdict.status, verdict.headers, verdict.content_type)
