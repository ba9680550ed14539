"""Starts app.py."""

import pathlib
import sys


def command(name: str, port: int, _folder: pathlib.Path) -> list[str]:
    return [sys.executable, str(pathlib.Path(__file__).with_name("app.py")), name, str(port)]
