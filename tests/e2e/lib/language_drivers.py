"""Builds and starts the programs of client_drivers/, which let a test use the client package of each language."""

import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import sys

from lib import java_programs
from lib.skips import skip_part

ROOT = pathlib.Path(__file__).resolve().parents[3]
HERE = pathlib.Path(__file__).resolve().parents[1] / "client_drivers"
GO_DRIVER = ROOT / "build/go_client_driver"


class Driver:
    """A program that does with one language's client what it is told, a JSON object a line."""

    def __init__(self, name, command, log=None, **environment):
        self.name = name
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                                        env={**os.environ, **environment})

    def do(self, call, **words):
        self.process.stdin.write(json.dumps({"do": call, **words}) + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        assert line, f"{self.name}: ended with {self.process.wait()} at {call} {words}"
        return json.loads(line)

    def end(self):
        self.process.stdin.close()
        self.process.wait(timeout=60)


DRIVERS = {
    "python": [sys.executable, HERE / "driver.py", "sync"],
    "asyncio": [sys.executable, HERE / "driver.py", "asyncio"],
    "node": ["node", HERE / "driver.js"],
    "go": [GO_DRIVER],
    "java": ["java", *java_programs.QUICK, "-cp", java_programs.CLASS_PATH, "Driver"],
}


def is_installed(name):
    return java_programs.is_installed() if name == "java" else bool(shutil.which("go" if name == "go" else DRIVERS[name][0]))


def build():
    """Go asks no proxy for modules or compilers."""
    if is_installed("java"):
        java_programs.build()
    if is_installed("go"):
        environment = {**os.environ, "GOPROXY": "off", "GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false"}
        GO_DRIVER.parent.mkdir(exist_ok=True)
        with open(f"{GO_DRIVER}.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            subprocess.run(["go", "build", "-o", GO_DRIVER, "."], cwd=HERE, check=True, env=environment)
            subprocess.run(["go", "build", "./..."], cwd=ROOT / "clients/go", check=True, env=environment)


def start(name, log=None):
    return Driver(name, DRIVERS[name], log, PYTHONPATH=str(ROOT / "clients/python"), PYTHONDONTWRITEBYTECODE="1")


def drivers():
    found = []
    for name in DRIVERS:
        if is_installed(name):
            found.append(start(name))
        else:
            skip_part(f"the {name} client", f"{name} is not installed")
    return found
