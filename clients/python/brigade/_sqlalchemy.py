"""Puts a gate before the pool of a SQLAlchemy engine."""

import functools
import math
from collections.abc import Sequence
from typing import Any

from ._gate import Gate, Leave


def guard(client: Any, limits: Sequence[str], engine: Any, name: str) -> None:
    """`engine` is an Engine, an AsyncEngine or a pool. One that has a gate keeps it."""
    pool = getattr(engine, "pool", engine)
    if getattr(pool, "_max_overflow", -1) < 0 or not pool.size():  # only a QueuePool has it
        raise TypeError(f"brigade: expected a SQLAlchemy engine whose pool has a bound, not this {type(pool).__name__}: "
                        "use client.gate() for anything else")
    if "_brigade_gate" not in vars(pool):
        _attach(Gate(client, limits, pool.size() + pool._max_overflow, name), pool)


def _attach(gate: Gate, pool: Any) -> Any:
    """A pool has no event before a checkout. Its event `checkin` comes too early, and misses connections that are detached."""
    from sqlalchemy import exc, util
    connect, take_back, recreate = pool.connect, pool._do_return_conn, pool.recreate
    places: dict[object, Leave] = {}  # by the record of a connection that is checked out
    wait_for = getattr(util, "await_", None) or util.await_only  # its name before SQLAlchemy 2.1
    timeout = math.inf if pool.timeout() is None else pool.timeout()
    error = functools.partial(exc.TimeoutError, f"QueuePool limit of size {pool.size()} overflow {pool._max_overflow} reached, "
                                                f"connection timed out, timeout {timeout:.2f}", code="3o7r")

    def enter_and_connect() -> Any:
        leave = wait_for(gate._enter_async(timeout, error)) if pool._is_asyncio else gate._enter(timeout, error)
        try:
            connection = connect()
            places[connection._connection_record] = leave
        except BaseException:
            leave()
            raise
        return connection

    def take_back_and_leave(record: object) -> None:
        leave = places.pop(record, None)
        try:
            take_back(record)
        finally:
            if leave:
                leave()

    pool._brigade_gate, pool.connect, pool._do_return_conn = gate, enter_and_connect, take_back_and_leave
    pool.recreate = lambda: _attach(gate, recreate())  # for engine.dispose()
    return pool
