"""Finds figures among the measured lines, and formats them."""
import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from measure import CannotRun, Line


class NotMeasured(Exception):
    """Its argument is the name of a row that has no results."""


@dataclass
class Figures:
    lines: dict[str, list[Line]]  # by the name of their row

    def of(self, row: str) -> list[Line]:
        if not self.lines[row]:
            raise NotMeasured(row)
        return self.lines[row]

    def line(self, row: str, what: str) -> Line:
        """`what` may have wildcards."""
        found = [line for line in self.of(row) if fnmatchcase(line.what, what)]
        if len(found) != 1:
            raise CannotRun(f"the page needs one line {what!r} of row {row}, which has {len(found)}")
        return found[0]

    def cases(self, row: str, pattern: str) -> list[str]:
        """Returns what the pattern's group matches at the start of the row's lines, in their order and once each."""
        found = [match[1] for line in self.of(row) if (match := re.match(pattern, line.what))]
        if not found:
            raise CannotRun(f"the page needs a line {pattern!r} of row {row}")
        return list(dict.fromkeys(found))

    def ours(self, row: str, what: str) -> str:
        line = self.line(row, what)
        return amount(line.ours, line.unit)

    def theirs(self, row: str, what: str) -> str:
        line = self.line(row, what)
        return amount(baseline(line), line.unit)


def baseline(line: Line) -> float:
    if line.theirs is None:
        raise CannotRun(f"the line {line.what!r} has no baseline")
    return line.theirs


def amount(value: float, unit: str = "") -> str:
    """Three significant digits, and two below ten. Counts, which are whole and have no unit, stay exact."""
    exact = not unit and value == int(value)
    rounded = value if exact else float(f"{value:.{3 if abs(value) >= 10 else 2}g}")
    return f"{rounded:,.10g} {unit}".replace(" 1/s", "/s").strip()


def table(head: Sequence[str], rows: Iterable[Sequence[str]], texts: Sequence[int] = (0,)) -> str:
    """The columns `texts` are aligned left, and the others right."""
    def line(cells: Sequence[str]) -> str:
        return "|" + "".join(f" {cell} |" if cell else " |" for cell in cells)

    return "\n".join([line(head), "|" + "".join("---|" if i in texts else "--:|" for i in range(len(head))), *map(line, rows)])
