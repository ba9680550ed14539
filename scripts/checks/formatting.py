"""Every C++ file, old or new, is formatted as clang-format would."""

import shutil

from common import report, skipped
from linters import run
from new_files import all_files, language, new_files

TOOL = "clang-format-22"


def violations() -> list[str]:
    if shutil.which(TOOL) is None:
        if new_files("c++"):
            return [f"{TOOL} is not installed: run scripts/setup --test"]
        skipped("formatting", f"{TOOL} is not installed")
        return []
    done = run(TOOL, "--dry-run", "-Werror", *(name for name in all_files() if language(name) == "c++"))
    if done.returncode == 0:
        return []
    return [line for line in done.stdout.splitlines() if "error: " in line] or [f"{TOOL} failed: {done.stdout}"]


if __name__ == "__main__":
    report("formatting", violations())
