"""Starts Flask-Limiter's in-memory fallback when no node decides.

Flask-Limiter tells neither a storage nor a strategy whether it has a fallback, so this module reads its private attributes.
"""

import sys
from typing import Any


def extension_with_fallback(storage: object) -> Any:
    """The current app's Limiter that uses `storage`, if it has an in-memory fallback; otherwise None."""
    flask = sys.modules.get("flask")
    if flask is None or not flask.has_request_context():
        return None
    found = flask.current_app.extensions.get("limiter", ())
    for extension in found if isinstance(found, (set, tuple)) else [found]:
        if getattr(extension, "_storage", None) is storage and getattr(extension, "_fallback_limiter", None):
            return extension
    return None


def starts_over_on_error(extension: Any, method: str, item: object) -> bool:
    """Whether an exception now makes the extension check the request again, against its fallback limits.

    At any other time it would answer 500: once another thread has started the fallback, or after the view has run."""
    if extension._storage_dead or not extension._in_memory_fallback or method == "get_window_stats":
        return False
    return method == "test" or all(limit.limit is not item for limit in extension.context.conditional_deductions)


def start_fallback(extension: Any) -> Any:
    """Returns the in-memory strategy. The extension goes back to Brigade when the storage's check() succeeds."""
    if not extension._storage_dead:
        extension.logger.warning("No Brigade node decides - falling back to in-memory storage")
        extension._storage_dead = True
    return extension._fallback_limiter
