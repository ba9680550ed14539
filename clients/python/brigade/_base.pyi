import dataclasses
import decimal
import fractions
import ssl
from collections.abc import Iterable, Mapping
from typing import Literal, NamedTuple

from ._gate import Gate

type Cost = float | decimal.Decimal | fractions.Fraction
type Fate = Literal["admit", "refuse"]

class RequestError(Exception):
    code: str
    def __init__(self, answer: object) -> None: ...

@dataclasses.dataclass(frozen=True)
class Decision:
    decided: bool
    admitted: bool
    remaining: int = 0
    retry_after_ms: int = -1
    reset_after_ms: int = -1
    source: str = "none"
    reservation: str | None = None
    node: str | None = None
    wants_report: bool = False
    reason: str | None = None
    reserved: Cost | None = None
    repeated: bool = False
    call: str | None = None
    wants_first_byte: bool = False
    refundable: object = None

@dataclasses.dataclass(frozen=True)
class Decisions:
    decided: bool
    admitted: bool
    retry_after_ms: int = -1
    refused_by: str | None = None
    reason: str | None = None
    results: tuple[Decision, ...] = ()
    headers: dict[str, str] = ...

@dataclasses.dataclass(frozen=True)
class Settlement:
    settled: bool
    refunded: int = 0
    overdraft: int = 0

class Counts(NamedTuple):
    undecided: int
    failovers: int
    unsettled: int

class BaseClient:
    overload_statuses: frozenset[int]
    def __init__(self, nodes: str | Iterable[str], *, timeout_ms: float = 80, undecided: Fate = "admit", token: str | None = None,
                 tls: ssl.SSLContext | None = None, route_keys: bool = True, reasons: bool = False, overload_statuses: Iterable[int] = ...,
                 fallback: str | Iterable[str] | None = None, local_rates: Mapping[str, str] | None = None,
                 fallback_tls: ssl.SSLContext | None = None) -> None: ...
    def gate(self, limit: str, size: int, *, name: str = "gate") -> Gate: ...
    def undecided(self) -> Decision: ...
    @property
    def counts(self) -> Counts: ...
