"""Keeps the measured lines of the page's rows, so that a run goes on where it stopped and never mixes commits or machines."""
import json
import os
import pathlib
import re
import subprocess
from dataclasses import dataclass

from measure import CannotRun, Line
from program_rows import output
from servers import BUILD, ROOT, program, tool

# The program may be of an earlier commit if only these have changed since.
NOT_BUILT = ["*.md", "docs", "tests", "bench/*.py", "bench/*.js", "bench/run", "bench/setup"]


@dataclass(frozen=True)
class Setting:
    commit: str
    build: str
    machine: str
    redis: str


def first(pattern: str, text: str) -> str:
    found = re.search(pattern, text, re.MULTILINE)
    return found[1] if found else "unknown"


def this_setting() -> Setting:
    cpus = pathlib.Path("/proc/cpuinfo").read_text()
    model = re.sub(r"\((R|TM)\)| Processor", "", first(r"^model name\s*: (.*)", cpus))
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    cores = "virtual CPUs" if " hypervisor" in cpus else "CPUs"
    return Setting(commit=first(r"\((\S+), \d{4}-", output(program("brigade"), "--version")), build=BUILD.name,
                   machine=f"{len(os.sched_getaffinity(0))} {cores} ({model}) and {gib:.0f} GiB of memory",
                   redis=first(r" v=(\S+)", output(tool("redis-server", "redis-server"), "--version")))


def check_commit(setting: Setting, written: list[str]) -> None:
    """Raises unless the tree is clean, but for the files `written`, and the program is built from it."""
    git = ["git", "-C", str(ROOT)]
    if changes := output(*git, "status", "--porcelain", "--", *(f":!{path}" for path in written)):
        raise CannotRun(f"the figures must be of one commit, so commit these changes first:\n{changes.rstrip()}")
    differs = subprocess.run([*git, "diff", "--quiet", setting.commit, "HEAD", "--", *(f":!{path}" for path in NOT_BUILT)],
                             capture_output=True, check=False)
    if differs.returncode != 0:
        raise CannotRun(f"the program in {BUILD} is of {setting.commit}, not of this commit: build it again")


class Results:
    """A file for each row. It counts only if it has this setting and the row's present flags."""

    def __init__(self, folder: pathlib.Path, setting: Setting) -> None:
        self.setting = setting
        self.folder = folder / f"{setting.commit}-{setting.build}"
        self.folder.mkdir(parents=True, exist_ok=True)

    def save(self, name: str, flags: str, lines: list[Line]) -> None:
        unfinished = self.folder / f"{name}.new"
        unfinished.write_text(json.dumps({"setting": vars(self.setting), "flags": flags, "lines": [line.json() for line in lines]}))
        unfinished.replace(self.folder / f"{name}.json")

    def load(self, name: str, flags: str) -> list[Line]:
        path = self.folder / f"{name}.json"
        saved = json.loads(path.read_text()) if path.exists() else {}
        if (saved.get("setting"), saved.get("flags")) != (vars(self.setting), flags):
            return []
        return [Line(**line) for line in saved["lines"]]
