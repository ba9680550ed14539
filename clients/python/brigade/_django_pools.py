"""Puts a gate before the psycopg pool of one of Django's databases."""

import functools
import importlib
from collections.abc import Sequence
from typing import Any

from ._gate import Gate
from ._gate_lock import LOCK

_gates: dict[str, Gate] = {}  # by the database's alias


def guard_database(client: Any, limits: Sequence[str], alias: str, name: str) -> None:
    """One that has a gate keeps it."""
    connections = importlib.import_module("django.db").connections
    backend: Any = type(connections[alias]) if alias in connections else None
    if not (hasattr(backend, "pool") and backend.vendor == "postgresql" and connections[alias].settings_dict["OPTIONS"].get("pool")):
        raise TypeError(f"brigade: expected `pools` in BRIGADE to name a PostgreSQL database with \"pool\" in its OPTIONS, not {alias!r}: "
                        "use client.gate() for anything else")
    if alias not in _gates:
        _gates[alias] = Gate(client, limits, 1, name)  # the pool will tell its size
    _watch_pools(backend)


@functools.cache
def _watch_pools(backend: Any) -> None:
    """Django makes a pool when it needs one, and another after close_pool()."""
    find = backend.pool.__get__

    def find_guarded(database: Any) -> Any:
        pool = find(database)
        with LOCK:
            if pool and database.alias in _gates and "_brigade_gate" not in vars(pool):
                _attach(_gates[database.alias], pool)
        return pool

    backend.pool = property(find_guarded)


def _attach(gate: Gate, pool: Any) -> None:
    timed_out = importlib.import_module("psycopg_pool").PoolTimeout
    getconn, putconn, resize = pool.getconn, pool.putconn, pool.resize

    def enter_and_get(timeout: float | None = None) -> Any:
        seconds = pool.timeout if timeout is None else timeout
        leave = gate._enter(seconds, lambda: timed_out(f"couldn't get a connection after {seconds:.2f} sec"))
        try:
            connection = getconn(timeout)
            connection._brigade_leave = leave
        except BaseException:
            leave()
            raise
        return connection

    def put_and_leave(conn: Any) -> None:
        leave = vars(conn).pop("_brigade_leave", None) if getattr(conn, "_pool", None) is pool else None  # it rejects another pool's
        try:
            putconn(conn)
        finally:
            if leave:
                leave()

    def resize_both(min_size: int, max_size: int | None = None) -> None:
        resize(min_size, max_size)
        gate._resize(pool.max_size)

    pool._brigade_gate, pool.getconn, pool.putconn, pool.resize = gate, enter_and_get, put_and_leave, resize_both
    gate._resize(pool.max_size)
