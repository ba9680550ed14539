"""Logs a trouble that may come with every request."""

import logging
import math
import time

SAID_AGAIN_AFTER = 60.0  # seconds


class RareWarning:
    def __init__(self) -> None:
        self._said = -math.inf

    def say(self, text: str, *, always: bool = False) -> None:
        if always or time.monotonic() - self._said > SAID_AGAIN_AFTER:
            self._said = time.monotonic()
            logging.getLogger("brigade").warning("brigade: %s", text)
