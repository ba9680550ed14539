"""Starts the in-memory fallback of Flask-Limiter or slowapi when no node decides.

They tell neither a storage nor a strategy whether they have a fallback, so this module reads their private attributes.
"""

import inspect
import sys
from collections.abc import Iterator
from typing import Any


def extension_with_fallback(storage: object) -> Any:
    """The current app's Limiter that uses `storage`, if it has an in-memory fallback; otherwise None."""
    for extension in _extensions():
        if getattr(extension, "_storage", None) is storage and getattr(extension, "_fallback_limiter", None):
            return extension
    return None


def swallows_errors(storage: object) -> bool:
    """Whether an exception from `storage` would let the current request pass."""
    return any(getattr(one, "_storage", None) is storage and getattr(one, "_swallow_errors", False) for one in _extensions())


def _extensions() -> Iterator[object]:
    flask = sys.modules.get("flask")
    if flask is not None and flask.has_request_context():
        found = flask.current_app.extensions.get("limiter", ())
        yield from found if isinstance(found, (set, tuple)) else [found]
    frame = inspect.currentframe() if "slowapi" in sys.modules else None
    while frame := frame and frame.f_back:  # slowapi has no current app, but its Limiter is among the callers
        if frame.f_globals.get("__name__") == "slowapi.extension":
            yield frame.f_locals.get("self")


def starts_over_on_error(extension: Any, method: str, item: object) -> bool:
    """Whether an exception now makes the extension check the request again, against its fallback limits.

    At any other time it would answer 500: once another thread has started the fallback, or after the view has run."""
    if extension._storage_dead or not extension._in_memory_fallback or method == "get_window_stats":
        return False
    deductions = extension.context.conditional_deductions if hasattr(extension, "context") else ()  # slowapi has none
    return method == "test" or all(limit.limit is not item for limit in deductions)


def start_fallback(extension: Any) -> Any:
    """Returns the in-memory strategy. The extension goes back to Brigade when the storage's check() succeeds."""
    if not extension._storage_dead:
        extension.logger.warning("No Brigade node decides - falling back to in-memory storage")
        extension._storage_dead = True
    return extension._fallback_limiter
