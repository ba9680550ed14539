import dataclasses
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Any, Literal, NamedTuple, TypedDict, Unpack

from ._base import BaseClient, Cost, Decision, Decisions, RequestError
from ._calls import Call
from ._gated_requests import GatedRequest

type OfRequest = Callable[[Any], object]
type _Skip = str | OfRequest | Iterable[str | OfRequest]

@dataclasses.dataclass(frozen=True)
class Limit:
    name: str
    key: OfRequest | None = None
    cost: Cost | Callable[[Any], Cost | Awaitable[Cost]] = 1
    priority: str | OfRequest | None = None
    used: Callable[[Any], Cost | None] | None = None
    skip: _Skip = ()
    reserve: bool = False
    suffix: str | None = None
    headers: bool = True

class Options(TypedDict, total=False):
    limits: Iterable[Limit] | None
    skip: _Skip
    headers: bool
    x_ratelimit: bool | Literal["unix"]
    refusal: Callable[[Any, Decisions], object] | None
    serverless: bool
    route: OfRequest | None
    pools: list[Any] | tuple[Any, ...]
    customer: OfRequest | None

class Verdict(NamedTuple):
    headers: dict[str, str]
    calls: Sequence[Call] = ()
    status: int | None = None
    body: bytes = b""
    content_type: str = ...
    page: Any = None
    error: Exception | None = None
    def own_response(self) -> Any: ...

class HttpLimit:
    client: Any
    limit: str | None
    key: OfRequest | None
    limits: list[Limit]
    _serverless: bool
    _is_beside_route: bool
    _follows_login: bool
    def __init__(self, client: BaseClient, limit: str | None = None, key: OfRequest | None = None, **options: Unpack[Options]) -> None: ...
    def _note_failed_page(self, error: Exception) -> None: ...
    def key_of(self, request: Any) -> object: ...
    def undecided(self, error: RequestError) -> Decision: ...
    def _guard_pool(self, limits: Sequence[str], pool: Any, name: str) -> None: ...
    def _expect(self, gated: GatedRequest, request: Any, *paths: str) -> Any: ...
    def _judge(self, request: Any, *paths: str) -> Verdict: ...
