"""Builds and starts app.go."""

import pathlib
import shutil
import subprocess

from test_billing_shops import ENVIRONMENT

RACE = ["-race"] if shutil.which("gcc") else []  # the race detector needs a C compiler


def command(_name: str, port: int, folder: pathlib.Path) -> list[str]:
    subprocess.run(["go", "build", *RACE, "-o", folder / "site", "."], cwd=pathlib.Path(__file__).parent, env=ENVIRONMENT, check=True)
    return ["env", "GORACE=halt_on_error=1", str(folder / "site"), str(port)]
