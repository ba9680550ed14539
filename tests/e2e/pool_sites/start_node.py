"""Starts app.js."""

import pathlib


def command(name: str, port: int, _folder: pathlib.Path) -> list[str]:
    return ["node", str(pathlib.Path(__file__).with_name("app.js")), name, str(port)]
