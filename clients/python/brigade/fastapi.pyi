from typing import Any, Unpack

from starlette.requests import HTTPConnection
from starlette.types import ASGIApp, Receive, Scope, Send

from ._base import BaseClient
from ._http import HttpLimit, OfRequest, Options

RESPONSES: dict[int | str, dict[str, Any]]

class RateLimit(HttpLimit):
    app: ASGIApp
    def __init__(self, app: ASGIApp, client: BaseClient, limit: str | None = None, key: OfRequest | None = None,
                 **options: Unpack[Options]) -> None: ...
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None: ...

class RouteLimits:
    app: ASGIApp
    def __init__(self, app: ASGIApp) -> None: ...
    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None: ...

class RouteLimit(HttpLimit):
    async def __call__(self, request: HTTPConnection, **keys: object) -> None: ...
