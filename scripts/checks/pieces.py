"""Every test, fuzzer and static rule is run by some piece of tests/pieces.toml."""

import collections
import os
import re
import sys
from pathlib import Path

from common import ROOT, report
from new_files import all_files

sys.path.append(str(ROOT / "scripts/runner"))

NO_TESTS = {"tests/compat/record", "tests/legacy/record_history"}


def words(text: str) -> set[str]:
    return set(re.findall(r"[\w./-]+", re.sub(r"(^|\s)#.*", "", text)))


def is_built(path: Path) -> bool:
    """Whether a chain of CMake files leads to this file or folder. The pieces run all that ctest knows."""
    return path == ROOT or any(
        str(path.relative_to(folder)) in words((folder / "CMakeLists.txt").read_text()) and is_built(folder)
        for folder in path.parents if folder.is_relative_to(ROOT) and (folder / "CMakeLists.txt").exists())


def violations() -> list[str]:
    from manifest import Manifest

    stages = [stage for piece in Manifest().pieces.values() for stage in piece]
    run = words("\n".join(stage.run for stage in stages))
    found = [f"{stage.file} does not exist" for stage in stages if stage.file and not (ROOT / stage.file).is_file()]
    found += [f"two stages are named {name}" for name, count in collections.Counter(one.name for one in stages).items() if count > 1]
    for name in all_files():
        path = ROOT / name
        if name.startswith("tests/") and name not in NO_TESTS:
            is_test = os.access(path, os.X_OK) or re.fullmatch(r"test_.*\.py|.*_test\.cc", path.name)
            if is_test and name not in run and not is_built(path):
                found.append(f"{name} belongs to no piece: add it to tests/pieces.toml, or to its folder's CMakeLists.txt")
        elif name.startswith("fuzz/") and b"LLVMFuzzerTestOneInput" in path.read_bytes():
            if path.stem not in words((ROOT / "scripts/fuzz").read_text()):
                found.append(f"{name} belongs to no piece: add it to scripts/fuzz")
        elif name.startswith("scripts/checks/") and f'report("{path.stem}"'.encode() in path.read_bytes() and path.stem not in run:
            found.append(f"{name} belongs to no piece: add it to tests/pieces.toml")
    return found


if __name__ == "__main__":
    report("pieces", violations())
