"""Builds and starts app.go. PostgreSQL's driver is added only here, so that the linters can check the site without it."""

import pathlib
import shutil
import subprocess

import pytest
from lib.frameworks import REASON
from lib.language_drivers import ROOT
from lib.nodes import LIBRARIES
from test_billing_shops import ENVIRONMENT

RACE = ["-race"] if shutil.which("gcc") else []  # the race detector needs a C compiler
DRIVER = (LIBRARIES / "go-pq").resolve()


def command(_name: str, port: int, folder: pathlib.Path) -> list[str]:
    if not DRIVER.exists():
        pytest.skip(REASON)
    shutil.copy(pathlib.Path(__file__).with_name("app.go"), folder)
    shutil.copy(DRIVER / "go.sum", folder)
    (folder / "go.mod").write_text((DRIVER / "go.mod").read_text() + f'require brigade v0.0.0\nreplace brigade => "{ROOT}/clients/go"\n')
    (folder / "driver.go").write_text('package main\n\nimport _ "github.com/lib/pq"\n')
    subprocess.run(["go", "build", *RACE, "-o", "site", "."], cwd=folder, env={**ENVIRONMENT, "GOMODCACHE": str(DRIVER / "modules")}, check=True)
    return ["env", "GORACE=halt_on_error=1", str(folder / "site"), str(port)]
