"""Lints the new files that are not C++, and type-checks those that are not tests.

    python3 scripts/checks/lint.py [PATH...]    only the new files at or under these paths
"""

import functools
import os
import platform
import re
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

from common import ROOT, report, skipped
from linters import CACHE, NODE_MODULES, SETTINGS, ToolError, java_tool, node_tool, output_of, python_tool, run
from new_files import all_files, language, new_files
from tool_cache import PYTHON, digest

TEST = re.compile(r"(^|/)tests?/|[._]test\.\w+$")
# The libraries that an adapter imports are installed by its users, so their types are unknown here.
ABSENT_LIBRARY = re.compile(r"TS2307: Cannot find module '(?!\.|node:)")
SETTING = re.compile(r"^scripts/checks/lint|(^|/)(\.?shellcheckrc|package\.json|go\.(mod|sum))$")
# The programs that are not pinned, and on which the verdict about a language depends.
PROGRAMS = {"python": [PYTHON], "shell": ["shellcheck"], "javascript": ["node"], "go": ["go", "gofmt"], "java": ["java"],
            "ruby": ["rubocop"], "php": ["phpcs"]}
Linter = Callable[[list[str]], list[str]]


def findings(*command: str | Path, folder: Path = ROOT) -> list[str]:
    done = run(*command, folder=folder)
    if done.returncode == 0:
        return []
    return [line for line in done.stdout.splitlines() if line.strip()] or [f"exit code {done.returncode}"]


def without_other_files(lines: list[str], names: list[str], suffix: str) -> list[str]:
    """Drops findings, and their indented continuations, about files that the tool read along with `names`."""
    kept, wanted = [], True
    for line in lines:
        if not line[0].isspace():
            place = re.match(rf"(?:\./)?(\S+{suffix})[(:]\d", line)
            wanted = place is None or place[1] in names
        if wanted:
            kept.append(line)
    return kept


def by_folder(names: list[str]) -> dict[Path, list[str]]:
    folders: dict[Path, list[str]] = {}
    for name in names:
        folders.setdefault(Path(name).parent, []).append(name)
    return folders


def ruff(names: list[str]) -> list[str]:
    return findings(*python_tool("ruff"), "check", "--quiet", "--no-cache", "--output-format=concise", *names)


def mypy(names: list[str]) -> list[str]:
    """Its own cache stays in the clone, since it trusts the sizes and times of files."""
    return findings(*python_tool("mypy"), "--config-file", SETTINGS / "mypy.ini", "--no-error-summary",
                    "--cache-dir", ROOT / "build/mypy" / Path(names[0]).parent, *names)


def shellcheck(names: list[str]) -> list[str]:
    return findings("shellcheck", "--format=gcc", "--external-sources", "--source-path=SCRIPTDIR",
                    "--enable=quote-safe-variables", *names)


def rubocop(names: list[str]) -> list[str]:
    return findings("rubocop", "--lint", "--force-default-config", "--enable-pending-cops", "--cache=false", "--format=emacs", *names)


def phpcs(names: list[str]) -> list[str]:
    """A script both declares functions and runs them, which PSR-12 advises against."""
    return findings("phpcs", "--standard=PSR12", "--exclude=PSR1.Files.SideEffects", "--report=emacs", *names)


def eslint(names: list[str]) -> list[str]:
    return findings(*node_tool("eslint"), "--config", SETTINGS / "eslint.config.cjs", "--max-warnings=0", *names)


def tsc(names: list[str]) -> list[str]:
    options = ["--allowJs", "--checkJs", "--noEmit", "--strict", "--target", "es2026", "--module", "node20",
               "--types", "node", "--typeRoots", str(NODE_MODULES / "@types"), "--pretty", "false"]
    found = [f"{name}: tsc cannot read a file without an extension: name it {name}.js" for name in names if not Path(name).suffix]
    if with_suffix := [name for name in names if Path(name).suffix]:
        lines = [line for line in findings(*node_tool("tsc"), *options, *with_suffix) if not ABSENT_LIBRARY.search(line)]
        found += without_other_files(lines, with_suffix, r"\.[cm]?[jt]s")
    return found


def gofmt(names: list[str]) -> list[str]:
    return [f"{name}: run gofmt -w on it" for name in output_of("gofmt", "-l", *names).splitlines()]


def go_vet(names: list[str]) -> list[str]:
    """Vets each file with its package, or alone where it has none: outside a module, or excluded by a build tag."""
    found = []
    for folder, files in by_folder(names).items():
        own = [Path(name).name for name in files]
        package = run("go", "list", "-f", "{{.GoFiles}} {{.CgoFiles}} {{.TestGoFiles}} {{.XTestGoFiles}}", folder=ROOT / folder)
        members = re.findall(r"[^][\s]+", package.stdout) if package.returncode == 0 else []
        for target in sorted({"." if name in members else name for name in own}):
            lines = [line for line in findings("go", "vet", target, folder=ROOT / folder) if not line.startswith("#")]
            # Depending on the version, paths are relative to the package or to the module.
            lines = [re.sub(r"^\S*/(?=[^/\s]+\.go:\d)", "", line) for line in lines]
            found += [f"{folder}: {line}" for line in without_other_files(lines, own, r"\.go")]
    return found


def checkstyle(names: list[str]) -> list[str]:
    lines = findings(*java_tool("com.puppycrawl.tools.checkstyle.Main"), "-c", SETTINGS / "checkstyle.xml", *names)
    return [line for line in lines if not line.startswith(("Starting audit", "Audit done", "Checkstyle ends"))]


def javac(names: list[str]) -> list[str]:
    """Compiles the whole client, with warnings as errors."""
    return findings(ROOT / "scripts/java_client") if any(name.startswith("clients/java/") for name in names) else []


# The tool, the languages that it reads, and whether it reads tests too.
TOOLS: list[tuple[Linter, tuple[str, ...], bool]] = [
    (ruff, ("python",), True),
    (shellcheck, ("shell",), True),
    (rubocop, ("ruby",), True),
    (phpcs, ("php",), True),
    (eslint, ("javascript",), True),
    (gofmt, ("go",), True),
    (go_vet, ("go",), True),
    (checkstyle, ("java",), True),
    (javac, ("java",), False),
    (mypy, ("python",), False),
    (tsc, ("javascript", "typescript"), False),
]


@functools.cache
def languages_of_files() -> dict[str, str | None]:
    return {name: language(name) for name in all_files()}


def unless_passed(tool: Linter, names: list[str], languages: tuple[str, ...], below: str = "") -> list[str]:
    """Remembers a pass until a setting or program changes, or a file of these languages whose path begins with `below`."""
    read = [name for name, own in languages_of_files().items() if own in languages and name.startswith(below) or SETTING.search(name)]
    programs = [(os.path.getsize(path), os.path.getmtime(path)) for path in map(shutil.which, PROGRAMS[languages[0]]) if path]

    def record() -> Path:
        return CACHE / "lint" / digest(tool.__name__, names, programs, [(name, (ROOT / name).read_bytes()) for name in read])

    if (passed := record()).exists():
        return []
    found = tool(names)
    if not found and record() == passed:  # nothing was edited meanwhile
        passed.parent.mkdir(parents=True, exist_ok=True)
        passed.touch()
    return found


def check(tool: Linter, names: list[str], languages: tuple[str, ...]) -> list[str]:
    if tool in (ruff, javac):  # ruff is as quick as a look-up, and scripts/java_client has a cache
        return tool(names)
    if tool is mypy:  # one folder at a time, since scripts in different folders may have the same module name
        return [line for folder, files in by_folder(names).items()
                for line in unless_passed(tool, files, languages, below="".join(folder.parts[:1]))]
    return unless_passed(tool, names, languages)


def violations(paths: list[Path]) -> list[str]:
    found = []
    new = [name for name in new_files(*PROGRAMS, "typescript") if any((ROOT / name).is_relative_to(path) for path in paths)]
    for tool, languages, reads_tests in TOOLS:
        names = [name for name in new if language(name) in languages and (reads_tests or not TEST.search(name))]
        if names and tool is phpcs and not shutil.which("phpcs") and platform.freedesktop_os_release().get("VERSION_CODENAME") == "trixie":
            skipped("lint", "Debian 13 has no phpcs")
            continue
        try:
            found += [f"{tool.__name__}: {line}" for line in (check(tool, names, languages) if names else [])]
        except ToolError as error:
            found.append(f"{tool.__name__}: {error}")
    return found


if __name__ == "__main__":
    chosen = [Path(word).resolve(strict=True) for word in sys.argv[1:]]
    report("lint", violations(chosen or [ROOT]))
