from collections.abc import Callable
from typing import Any, ParamSpec

from flask import Blueprint, Flask
from typing_extensions import Unpack

from ._http import HttpLimit, OfRequest, Options
from .client import Client

_Arguments = ParamSpec("_Arguments")

class RateLimit(HttpLimit):
    def __init__(self, app: Flask | Blueprint, client: Client, limit: str | None = None, key: OfRequest | None = None,
                 **options: Unpack[Options]) -> None: ...

class RouteLimit(HttpLimit):
    def __call__(self, view: Callable[_Arguments, object]) -> Callable[_Arguments, Any]: ...
