"""Installs and runs the linters. Those from PyPI, npm and Maven are pinned in linters/ and go into the user's cache.
The others are Debian packages (scripts/setup lint)."""

import os
import shutil
import subprocess
from pathlib import Path

from common import ROOT
from tool_cache import COPY_JARS, HOME, NPM, PIP, QUICK_JAVA, Tool, ToolError, texts

SETTINGS = ROOT / "scripts/checks/linters"
CACHE = HOME / "checks"
PYTHON_LINTERS = Tool("python-linters", "ruff and mypy from PyPI", [*PIP, "-r", "requirements.txt"],
                      texts(SETTINGS, "requirements.txt"))
NODE_LINTERS = Tool("node-linters", "eslint and tsc from npm", [*NPM, "ci"], texts(SETTINGS, "package.json", "package-lock.json"))
JAVA_LINTERS = Tool("java-linters", "Checkstyle, with Maven", COPY_JARS, texts(SETTINGS, "pom.xml"))
NODE_MODULES = NODE_LINTERS.folder / "node_modules"
ENVIRONMENT = {**os.environ, "NODE_PATH": str(NODE_MODULES), "PYTHONPATH": str(PYTHON_LINTERS.folder), "NO_COLOR": "1",
               "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}


def run(*command: str | Path, folder: Path = ROOT) -> subprocess.CompletedProcess[str]:
    """Runs a tool without a time limit. Its stdout and stderr are both in the result's stdout."""
    if shutil.which(command[0]) is None:
        raise ToolError(f"{command[0]} is not installed: run scripts/setup lint tidy")
    return subprocess.run(command, cwd=folder, env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)


def output_of(*command: str | Path, folder: Path = ROOT) -> str:
    done = run(*command, folder=folder)
    if done.returncode:
        raise ToolError(f"`{' '.join(map(str, command))}` failed:\n{done.stdout}")
    return done.stdout


def python_tool(name: str) -> list[str | Path]:
    return [PYTHON_LINTERS.install() / "bin" / name]


def node_tool(name: str) -> list[str | Path]:
    return ["node", NODE_LINTERS.install() / "node_modules/.bin" / name]


def java_tool(main_class: str) -> list[str | Path]:
    return ["java", *QUICK_JAVA, "-cp", JAVA_LINTERS.install() / "jars/*", main_class]
