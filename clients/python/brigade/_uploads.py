"""Reads the rest of an upload that a busy gunicorn has refused.

gunicorn closes a connection with unread data, which resets it. A balancer that is still sending then loses the 503, and tries no other server.
"""

import contextlib
import socket
import threading
from collections.abc import Mapping
from typing import Any

DISCARDING = 2.0  # seconds at most
CHUNK, CHUNKS_MAX = 64 << 10, 1024


def has_body(environ: Mapping[str, Any]) -> bool:
    return environ.get("CONTENT_LENGTH", "") not in ("", "0") or "HTTP_TRANSFER_ENCODING" in environ


def discard_upload(environ: Mapping[str, Any]) -> None:
    """Call it once the response is sent. A balancer that has read that hangs up, which ends this early."""
    if not ("gunicorn.socket" in environ and has_body(environ) and environ["SERVER_PROTOCOL"].startswith("HTTP/1")):
        return

    def hang_up() -> None:
        with contextlib.suppress(OSError):
            environ["gunicorn.socket"].shutdown(socket.SHUT_RDWR)

    deadline = threading.Timer(DISCARDING, hang_up)  # a socket's timeout would start anew with each byte
    try:
        deadline.start()
        if all(environ["wsgi.input"].read(CHUNK) for _ in range(CHUNKS_MAX)):
            hang_up()
    except Exception:  # noqa: BLE001 (gunicorn has many for a broken body, whose rest must not be taken for a request)
        hang_up()
    finally:
        deadline.cancel()
