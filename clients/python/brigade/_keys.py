"""Turns what a program passes as a key into the bytes that name its bucket."""

import asyncio
import datetime
import hashlib
import numbers
import re
from collections.abc import Awaitable, Callable

KEY_MAX = 64 * 1024  # bytes of one argument that a node accepts
KEPT_PREFIX = 256  # bytes of a longer key that stay readable, so that a user's `keys: ["eu:*"]` still matches
PLAIN = frozenset((type(None), bool, int, str, bytes))  # spares them the slow test for an abstract class
VALUES = (str, bytes, bytearray, type(None), numbers.Number, datetime.date, datetime.time, datetime.timedelta)
FIELD = re.compile(r"\b(\w+)=")
MAPPING_OR_PLACE = re.compile(r"\{[^{:]*:| at 0x[0-9a-fA-F]+>")


def key_bytes(key: object) -> bytes:
    """Bytes as they are, anything else by its text. A key that is too long for a node ends in its SHA-256."""
    if type(key) is str and key.isascii():
        data = key.encode()
    else:
        data = bytes(key) if isinstance(key, (bytes, bytearray, memoryview)) else _utf8(key_text(key))
    if len(data) <= KEY_MAX:
        return data
    return data[:KEPT_PREFIX] + b"#" + hashlib.sha256(data).hexdigest().encode()


def key_text(key: object) -> str:
    """Raises TypeError for an object without a text of its own, or whose text lists its fields."""
    if isinstance(key, (bytes, bytearray, memoryview)):
        return bytes(key).decode(errors="surrogateescape")
    _require_key(key)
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


def _require_key(key: object) -> None:
    """A record would get a new bucket whenever a field changes, and show its fields in bills. The error must not show them either."""
    parts: list[tuple[object, Callable[[object], str]]] = [(key, str)]
    seen = set()
    while parts:
        part, text_of = parts.pop()
        kind = part.__class__
        if issubclass(kind, VALUES) or id(part) in seen:
            continue
        seen.add(id(part))
        if isinstance(part, (tuple, list)) and kind in (tuple, list):
            parts += [(one, repr) for one in part]
        elif is_pending(part):
            raise TypeError(f"brigade: a {kind.__name__} is not a key: await it first")
        elif not _defines(kind, "__str__") or _shows_insides(part, text_of(part)):
            raise TypeError(f"brigade: a {kind.__name__} object is not a key: pass a str, bytes or a number, such as its id")


def _shows_insides(part: object, text: str) -> bool:
    return bool(MAPPING_OR_PLACE.search(text)) or any(hasattr(part, name) for name in FIELD.findall(text))


def _utf8(text: str) -> bytes:
    """A visitor can send text that UTF-8 cannot hold: undecodable bytes, or half a surrogate pair in JSON."""
    try:
        return text.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return text.encode(errors="surrogatepass")
