"""Makes a refusal of what the application's `refusal` returns or raises. Each framework's middleware adds its own rules. No socket."""

import json
import logging
import math
import time
from collections.abc import Callable, Generator
from typing import Any

from ._keys import is_pending
from ._warnings import SAID_AGAIN_AFTER


class RefusalPages:
    """`default` is always the Verdict that the visitor gets without `refusal`."""

    _refusal: Callable[[Any, Any], object]
    _page_failed_at = -math.inf

    def _page_of(self, request: Any, value: Any, default: Any) -> Any:
        """Returns a response of the framework, a text, or what JSON can hold. `value` is no text. Or as _page_for_error()."""
        return value

    def _page_for_error(self, request: Any, error: Exception) -> Any:
        """Returns the application's response to what `refusal` has raised, or raises. A route's limit may return the error itself,
        which it then raises in the view's place."""
        raise error

    def _with_own_page(self, request: Any, decisions: Any, default: Any) -> Generator[Any, Any, Any]:
        """Yields what has to be awaited, and returns a Verdict."""
        try:
            try:
                page = yield from _awaited(self._refusal(request, decisions))
            except Exception as error:
                page = yield from _awaited(self._page_for_error(request, error))
                if getattr(page, "status_code", None) == 500:  # a handler for all errors
                    raise
                if page is error:
                    return default._replace(error=error)
            if not (page is None or isinstance(page, (str, bytes))):
                page = yield from _awaited(self._page_of(request, page, default))
            return verdict_with(page, default)
        except Exception as error:  # noqa: BLE001 (the application's own code)
            self._note_failed_page(error)
            return default

    def _note_failed_page(self, error: Exception) -> None:
        if time.monotonic() - self._page_failed_at > SAID_AGAIN_AFTER:  # a flood must not fill the log
            self._page_failed_at = time.monotonic()
            logging.getLogger("brigade").error("`refusal` failed, so the default refusal is sent", exc_info=error)


def verdict_with(page: Any, default: Any) -> Any:
    if page is None:
        return default
    if isinstance(page, Exception):
        return default._replace(error=page)
    if is_response(page):
        return default._replace(status=default.status if page.status_code == 200 else page.status_code, page=page)
    if isinstance(page, (str, bytes)):
        return default._replace(body=page.encode() if isinstance(page, str) else page)
    return default._replace(body=json.dumps(page).encode(), content_type="application/json")


def is_response(value: object) -> bool:
    return hasattr(value, "status_code") and hasattr(value, "headers") and not isinstance(value, (dict, list, tuple))


def _awaited(value: Any) -> Generator[Any, Any, Any]:
    """Raises an awaitable's error within the steps, which whoever follows them would not do."""
    async def outcome() -> tuple[Any, Exception | None]:
        try:
            return await value, None
        except Exception as error:  # noqa: BLE001 (it is raised again)
            return None, error

    if not is_pending(value):
        return value
    result, error = yield outcome()
    if error is not None:
        raise error
    return result
