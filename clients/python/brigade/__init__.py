"""Asks Brigade's nodes for decisions, and goes on when one of them dies."""

from ._addresses import address_key
from ._base import Counts, Decision, Decisions, RequestError, Settlement
from ._calls import Call, Refused
from ._gated_requests import PoolBusy
from ._http import Limit
from ._used import set_used
from .aio import AsyncClient
from .client import Client

__all__ = ["AsyncClient", "Call", "Client", "Counts", "Decision", "Decisions", "Limit", "PoolBusy", "Refused",
           "RequestError", "Settlement", "address_key", "set_used"]
