"""Tells the caller's mistake from a node whose users or limits are out of date. Does no I/O."""

import time
from typing import Any

from ._requests import LEFT_ALONE, Silence
from ._resp import Failure


class Rejections:
    """Those that one request has met."""

    def __init__(self) -> None:
        self._answers: dict[Any, Failure] = {}  # by node
        self._dead: set[Any] = set()

    def note(self, node: Any, answer: object) -> bool:
        """Returns whether it is a rejection that another node may overrule."""
        if isinstance(answer, Silence) and answer.closed and not answer.sent:
            self._dead.add(node)
        if not (isinstance(answer, Failure) and answer.may_be_outdated):
            return False
        self._answers[node], node.trouble = answer, str(answer)
        return True

    def overrule(self) -> int:
        """A node has answered, so those that rejected the request are asked last for a while. Returns their number."""
        for node in self._answers:
            node.failed_until = time.monotonic() + LEFT_ALONE
        return len(self._answers)

    def mistake(self, listed: int) -> Failure | None:
        """It takes two of the `listed` nodes, or the only one that lives. Sorted by text, a wrong token comes last: any other error
        shows that the token is right."""
        is_sure = len(self._answers) > 1 or len(self._dead | self._answers.keys()) >= listed
        return min(self._answers.values(), default=None) if is_sure else None
