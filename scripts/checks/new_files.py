"""Finds the files that are new since release c03eb78. Needs no git history: the old files are listed in old_files.txt,
and code that was moved out of them is declared in moved_files.txt. Run as a program, it verifies both lists."""

import os
import re
from pathlib import Path

from common import ROOT, git, report, skipped

RELEASE = "c03eb78"
LISTS = ROOT / "scripts/checks"
# Only for a tree without git, where .gitignore cannot be applied.
GENERATED_FOLDERS = {".git", ".cluster", "build", "brigade-data", "node_modules", "__pycache__", "target"}
LANGUAGE_OF_SUFFIX = {
    ".py": "python", ".pyi": "python", ".sh": "shell", ".bash": "shell", ".go": "go", ".java": "java",
    ".rb": "ruby", ".ru": "ruby", ".php": "php",
    ".js": "javascript", ".cjs": "javascript", ".mjs": "javascript",
    ".ts": "typescript", ".cts": "typescript", ".mts": "typescript",
    ".cc": "c++", ".cpp": "c++", ".h": "c++", ".hpp": "c++",
}
LANGUAGE_OF_INTERPRETER = {r"python[\d.]*": "python", r"(ba|da|k)?sh": "shell", r"node(js)?": "javascript"}


def all_files() -> list[str]:
    """Lists the project's files, including those not yet added to git."""
    in_git = git("rev-parse", "--show-toplevel") == str(ROOT)
    listing = git("ls-files", "-z", "--cached", "--others", "--exclude-standard") if in_git else None
    if listing is not None:
        return sorted({name for name in listing.split("\0") if (ROOT / name).is_file()})
    names = []
    for folder, children, files in os.walk(ROOT):
        children[:] = set(children) - GENERATED_FOLDERS
        names += [str(Path(folder, file).relative_to(ROOT)) for file in files if Path(folder, file).is_file()]
    return sorted(names)


def language(name: str) -> str | None:
    if known := LANGUAGE_OF_SUFFIX.get(Path(name).suffix):
        return known
    with open(ROOT / name, errors="replace") as file:
        shebang = file.readline(200)
    for interpreter, known in LANGUAGE_OF_INTERPRETER.items():
        if re.match(rf"#!(.*[/ ])?{interpreter}(\s|$)", shebang):
            return known
    return None


def rows(list_name: str) -> list[list[str]]:
    lines = (LISTS / list_name).read_text().splitlines()
    return [line.split() for line in lines if line.strip() and not line.startswith("#")]


def present_name(released: str) -> str:
    """old_files.txt has the names of the release, whose simulator was in src/."""
    return re.sub(r"^src/sim/", "sim/", released)


def new_files(*languages: str) -> list[str]:
    old = {present_name(row[0]) for row in rows("old_files.txt") + rows("moved_files.txt")}
    return [name for name in all_files() if name not in old and language(name) in languages]


def code_lines(text: str) -> list[str]:
    """Returns the lines that identify code: no comments, includes or lone brackets."""
    lines = (line.strip() for line in text.splitlines())
    return [line for line in lines if re.search(r"\w", line) and not line.startswith(("//", "#"))]


def is_moved(name: str, origins: list[str]) -> bool:
    released = {line for origin in origins for line in code_lines(git("show", f"{RELEASE}:{origin}") or "")}
    lines = code_lines((ROOT / name).read_text())
    return 3 * sum(line in released for line in lines) >= len(lines)


def violations() -> list[str]:
    old = {row[0] for row in rows("old_files.txt")}
    moved = rows("moved_files.txt")
    released = git("ls-tree", "-r", "--name-only", RELEASE)
    found = []
    if released:
        found += [f"old_files.txt: {name} is not in {RELEASE}" for name in sorted(old - set(released.splitlines()))]
    elif moved:
        skipped("new_files", f"git does not have {RELEASE}, so moved_files.txt was not compared with it")
    for name, *origins in moved:
        if not (ROOT / name).is_file():
            found.append(f"moved_files.txt: {name} does not exist")
        elif not origins or not old.issuperset(origins):
            found.append(f"moved_files.txt: {name} must be followed by the files of old_files.txt that it came from")
        elif released and not is_moved(name, origins):
            found.append(f"moved_files.txt: {name} is mostly new code: remove its line, so that it is linted")
    return found


if __name__ == "__main__":
    report("new_files", violations())
