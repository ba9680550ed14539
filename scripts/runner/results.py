"""Counts what stages passed, failed and skipped, and remembers passes for --full."""

import dataclasses
import hashlib
import json
import re
import sys
from pathlib import Path

from manifest import ROOT, Stage

sys.path.append(str(ROOT / "scripts/checks"))

EXIT_SKIPPED = 77
# ctest says how many tests it ran, and tests/conftest.py says it of pytest.
COUNTS = re.compile(r"^(?:.* tests passed,|pytest:) (\d+) tests failed out of (\d+)$", re.MULTILINE)
SKIP = re.compile(r"^SKIPPED: (.*)$", re.MULTILINE)


@dataclasses.dataclass
class Result:
    passed: int
    failed: int
    skips: list[str]


def result_of(code: int, output: str) -> Result:
    if code == EXIT_SKIPPED:
        return Result(0, 0, [output.strip().rpartition("\n")[2]])
    failed, tests = map(int, (COUNTS.findall(output) or [(0, 1)])[-1])
    failed = max(failed, int(code != 0))
    return Result(max(0, tests - failed), failed, sorted(set(SKIP.findall(output))))


class Passes:
    """The stages that have passed with exactly the present contents of the project's files."""

    def __init__(self) -> None:
        from new_files import all_files

        tree = hashlib.sha256()
        for name in all_files():
            tree.update(name.encode() + hashlib.sha256(Path(name).read_bytes()).digest())
        self._file = Path(f"build/test-passes/{tree.hexdigest()}.json")
        self._file.parent.mkdir(parents=True, exist_ok=True)
        self._results = json.loads(self._file.read_text()) if self._file.exists() else {}

    def get(self, stage: Stage) -> Result | None:
        return Result(**self._results[stage.name]) if stage.name in self._results else None

    def add(self, stage: Stage, result: Result) -> None:
        self._results[stage.name] = dataclasses.asdict(result)
        partial = self._file.with_suffix(".partial")
        partial.write_text(json.dumps(self._results))
        partial.replace(self._file)

    def forget(self) -> None:
        self._file.unlink(missing_ok=True)
