"""Installs and runs the linters. Those from PyPI, npm and Maven are pinned in linters/ and go into build/linters, or into the
folder that BRIGADE_LINTERS names. The others are Debian packages (scripts/setup --test)."""

import fcntl
import os
import shutil
import subprocess
import sys
from pathlib import Path

from common import ROOT

SETTINGS = ROOT / "scripts/checks/linters"
HOME = Path(os.environ.get("BRIGADE_LINTERS") or ROOT / "build/linters").resolve()
CACHE = ROOT / "build/check-cache"
NODE_MODULES = HOME / "node_modules"
ENVIRONMENT = {**os.environ, "NODE_PATH": str(NODE_MODULES), "NO_COLOR": "1", "GOTOOLCHAIN": "local",
               "GOFLAGS": "-buildvcs=false"}


class ToolError(Exception):
    """A tool is missing or could not do its work, so the files that it checks do not pass."""


def run(*command: str | Path, folder: Path = ROOT) -> subprocess.CompletedProcess[str]:
    """Runs a tool without a time limit. Its stdout and stderr are both in the result's stdout."""
    if shutil.which(command[0]) is None:
        raise ToolError(f"{command[0]} is not installed: run scripts/setup --test")
    return subprocess.run(command, cwd=folder, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)


def output_of(*command: str | Path, folder: Path = ROOT) -> str:
    done = run(*command, folder=folder)
    if done.returncode:
        raise ToolError(f"`{' '.join(map(str, command))}` failed:\n{done.stdout}")
    return done.stdout


def install(pins: list[str], *commands: list[str | Path]) -> None:
    """Runs the commands in HOME, unless these files of pinned versions were already installed there."""
    HOME.mkdir(parents=True, exist_ok=True)
    wanted = "".join((SETTINGS / name).read_text() for name in pins)
    with open(HOME / f"{pins[0]}.installed", "a+") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        stamp.seek(0)
        if stamp.read() == wanted:
            return
        stamp.truncate(0)
        for name in pins:
            shutil.copyfile(SETTINGS / name, HOME / name)
        for command in commands:
            output_of(*command, folder=HOME)
        stamp.write(wanted)


def python_tool(name: str) -> list[str | Path]:
    python = HOME / "venv/bin/python"
    install(["requirements.txt"], [sys.executable, "-m", "venv", "--clear", "venv"],
            [python, "-m", "pip", "install", "--quiet", "-r", "requirements.txt"])
    return [python, "-m", name]


def node_tool(name: str) -> list[str | Path]:
    install(["package.json", "package-lock.json"], ["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts"])
    return ["node", NODE_MODULES / ".bin" / name]


def java_tool(main_class: str) -> list[str | Path]:
    install(["pom.xml"], ["rm", "-rf", "jars"],
            ["mvn", "-B", "-q", f"-Dmaven.repo.local={HOME}/maven", "-DoutputDirectory=jars",
             "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"])
    return ["java", "-cp", HOME / "jars/*", main_class]
