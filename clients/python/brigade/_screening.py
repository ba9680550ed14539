"""Asks the nodes about the buckets for which calls are held, one at a time and in the background (protocol 16.4). No socket."""

import math
import time
from collections.abc import Generator
from typing import Any

from ._line import Outlook, Place
from ._lines import Lines
from ._requests import Silence, Sleep

GATHERING = 0.01  # seconds before each pass over the lines
RESTING = 0.1  # seconds after no node has answered


def screen(client: Any, lines: Lines) -> Generator[Any, Any, None]:
    try:
        while unscreened := lines.unscreened():
            yield Sleep(GATHERING, lines.new_event())
            for line in unscreened:
                if (place := lines.first_unscreened(line)) and (outlook := (yield from _outlook(client, lines, place))):
                    lines.screen(line, outlook)
    except BaseException:
        lines.is_screening = False
        raise


def _outlook(client: Any, lines: Lines, place: Place) -> Generator[Any, Any, Outlook | None]:
    """Of the first part that lacks tokens."""
    for index, part in enumerate(place.parts):
        silences: list[Silence] = []
        asked = time.monotonic()
        answer = yield from client._peek_queue(part, silences)
        if answer or not any(silence.is_shortage for silence in silences):
            lines.note_round(time.monotonic(), decided=bool(answer))
        if not answer:
            yield Sleep(RESTING, lines.new_event())
            break
        if isinstance(answer, Exception):  # an old node's, or one that the calls will meet themselves
            return Outlook(index, 0, 0, 0, math.inf, 0)
        admitted, wait_ms, pace_ns, max_wait_ms, max_waiting = answer[:5]
        if not part.key and any(other.key for other in place.parts):
            max_waiting = 0  # a tenant's backlog takes no places of a shared limit
        if not admitted:
            return Outlook(index, place.costs[index], asked + wait_ms / 1000, pace_ns / 1e9, max_wait_ms / 1000, max_waiting)
    return None
