"""Installs pinned tools into the user's cache. Each set of pins has its own folder, so clones of any commit can share the cache."""

import dataclasses
import fcntl
import hashlib
import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path

USER_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
HOME = Path(os.environ.get("BRIGADE_CACHE") or USER_CACHE / "brigade").resolve()
MAY_INSTALL = os.environ.get("BRIGADE_NO_INSTALL") != "1"
# The real name has the version, on which wheels depend.
PYTHON = os.path.realpath(sys.executable)
PIP = [PYTHON, "-m", "pip", "install", "--quiet", "--target", "."]
NPM = ["npm", "--no-audit", "--no-fund", "--ignore-scripts"]
# Maven does not lock its repository. This one has only downloads, and never a clone's own jar.
MAVEN = ["flock", f"{HOME}/maven.lock", "mvn", "-B", "-q", f"-Dmaven.repo.local={HOME}/maven"]
COPY_JARS = [*MAVEN, "-DoutputDirectory=jars", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"]
QUICK_JAVA = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


class ToolError(Exception):
    """A tool is missing or could not do its work."""


def digest(*values: object) -> str:
    return hashlib.sha256(repr(values).encode()).hexdigest()[:20]


def texts(folder: Path, *names: str) -> dict[str, str]:
    return {name: (folder / name).read_text() for name in names}


@dataclasses.dataclass
class Tool:
    """`command` installs the tool, in a folder that has only `files`. In its words, `{}` stands for that folder."""

    name: str
    summary: str
    command: list[str]
    files: dict[str, str] = dataclasses.field(default_factory=dict)

    @property
    def folder(self) -> Path:
        return HOME / "tools" / f"{self.name}-{digest(self.command, self.files, platform.machine(), HOME)}"

    def is_installed(self) -> bool:
        return (self.folder / ".installed").exists()

    def install(self) -> Path:
        """Returns the tool's folder, after installing the tool if necessary."""
        if self.is_installed():
            return self.folder
        if not MAY_INSTALL:
            raise ToolError(f"{self.name} is not installed, and BRIGADE_NO_INSTALL is set")
        self.folder.parent.mkdir(parents=True, exist_ok=True)
        with open(f"{self.folder}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not self.is_installed():
                self.run_installer(lock.fileno())
        return self.folder

    def run_installer(self, lock: int) -> None:
        """The installer inherits the lock, since it may outlive this process."""
        command = [word.replace("{}", str(self.folder)) for word in self.command]
        if shutil.which(command[0]) is None:
            raise ToolError(f"{command[0]} is not installed, and {self.name} needs it: see scripts/setup --list")
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir()
        for name, text in self.files.items():
            (self.folder / name).write_text(text)
        options = " ".join([*QUICK_JAVA, os.environ.get("MAVEN_OPTS", "")])
        done = subprocess.run(command, cwd=self.folder, env={**os.environ, "MAVEN_OPTS": options}, pass_fds=[lock],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
        if done.returncode:
            raise ToolError(f"`{' '.join(command)}` failed:\n{done.stdout}")
        (self.folder / ".installed").touch()
