"""Turns what a program passes as a key into the bytes that name its bucket."""

import asyncio
import hashlib
import inspect
import logging
import numbers
from collections.abc import Awaitable

KEY_MAX = 64 * 1024  # bytes of one argument that a node accepts
KEPT_PREFIX = 256  # bytes of a longer key that stay readable, so that a user's `keys: ["eu:*"]` still matches
PLAIN = frozenset((type(None), bool, int, str, bytes))  # spares them the slow test for an abstract class

_records: set[type] = set()  # that have been warned of


def key_bytes(key: object) -> bytes:
    """Bytes as they are, anything else by its text. A key that is too long for a node ends in its SHA-256."""
    if type(key) is str and key.isascii():
        data = key.encode()
    else:
        data = bytes(key) if isinstance(key, (bytes, bytearray, memoryview)) else _utf8(key_text(key))
        if key.__class__ not in PLAIN:
            _warn_of_record(key)
    if len(data) <= KEY_MAX:
        return data
    return data[:KEPT_PREFIX] + b"#" + hashlib.sha256(data).hexdigest().encode()


def key_text(key: object) -> str:
    """Raises TypeError for an object whose text would be its place in memory."""
    if isinstance(key, (bytes, bytearray, memoryview)):
        return bytes(key).decode(errors="surrogateescape")
    _require_text(key)
    return str(key)


def wait_for(key: Awaitable[object]) -> object:
    """The result of an async key function, for a thread that has no event loop."""
    async def result() -> object:
        return await key
    return asyncio.run(result())


def is_pending(key: object) -> bool:
    """Whether `key` still has to be awaited. A model object that is awaitable but has its own text is a key already."""
    kind = key.__class__  # not type(key): a proxy such as Flask's current_user stands for its target
    return kind not in PLAIN and issubclass(kind, Awaitable) and not _defines(kind, "__str__")


def _defines(kind: type, method: str) -> bool:
    return getattr(kind, method) is not getattr(object, method)


def _require_text(key: object) -> None:
    parts = [key]
    seen = set()
    while parts:
        part = parts.pop()
        kind = part.__class__
        if _defines(kind, "__str__") or id(part) in seen:
            continue
        seen.add(id(part))
        if isinstance(part, dict):
            parts += [*part.keys(), *part.values()]
        elif isinstance(part, (tuple, list, set, frozenset)):
            parts += part
        elif is_pending(part):
            raise TypeError(f"brigade: a {kind.__name__} is not a key: await it first")
        elif not _defines(kind, "__repr__") or inspect.isroutine(part) or f" at {id(part):#x}" in repr(part):
            raise TypeError(f"brigade: a {kind.__name__} object has no text that could be a key: pass a str, bytes or a number")


def _warn_of_record(key: object) -> None:
    """The key stays as it is, since a record that never changes does work."""
    kind = key.__class__
    for part in key if isinstance(key, (tuple, list)) and kind in (tuple, list) else (key,):
        kind = part.__class__
        if kind in PLAIN or kind in (tuple, list) or kind in _records or issubclass(kind, (str, bytearray, memoryview, numbers.Number)):
            continue
        if not _defines(kind, "__str__") or any(sign in str(part) for sign in "={"):
            _records.add(kind)
            logging.getLogger("brigade").error("a %s object is used as a key: return its id instead. Its fields are shown in bills, "
                                               "and it gets a new bucket whenever one of them changes", kind.__name__)


def _utf8(text: str) -> bytes:
    """A visitor can send text that UTF-8 cannot hold: undecodable bytes, or half a surrogate pair in JSON."""
    try:
        return text.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return text.encode(errors="surrogatepass")
