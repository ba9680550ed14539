from collections.abc import Callable
from typing import Any, Unpack

from flask import Blueprint, Flask

from ._http import HttpLimit, OfRequest, Options
from .client import Client

class RateLimit(HttpLimit):
    def __init__(self, app: Flask | Blueprint, client: Client, limit: str | None = None, key: OfRequest | None = None,
                 **options: Unpack[Options]) -> None: ...

class RouteLimit(HttpLimit):
    def __call__[**Arguments](self, view: Callable[Arguments, object]) -> Callable[Arguments, Any]: ...
