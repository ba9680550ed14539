"""Reads tests/pieces.toml, which describes its own fields."""

import dataclasses
import re
import tomllib
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
E2E = "tests/e2e/"
PYTEST = "python3 -m pytest -q -p no:cacheprovider --confcutdir tests"


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    run: str
    needs: str = ""
    build: str = ""
    alone: bool = False
    file: str = ""

    def names(self) -> set[str]:
        """Returns the words that choose this stage."""
        names = {self.name.split()[0]}
        if self.file:
            names |= {self.file, self.file.removesuffix(".py"), Path(self.file).name}
        return names | ({"e2e"} if self.file.startswith(E2E) else set())


def stages_of(entry: dict[str, Any]) -> list[Stage]:
    if "files" not in entry:
        return [Stage(**entry)]
    fields = {"build": "release brigade", **entry, "needs": f"e2e {entry.get('needs', '')}"}
    files = [name if "/" in name else E2E + name for name in fields.pop("files").split()]
    arguments = fields.pop("arguments", "")
    return [Stage(name=f"{Path(file).stem} {arguments}".strip(), file=file,
                  run=f"{PYTEST if file.endswith('.py') else ''} {file} {arguments}".strip(), **fields) for file in files]


def needs_of(stages: list[Stage]) -> list[str]:
    return sorted({need for stage in stages for need in stage.needs.split() + (["build"] if stage.build else [])})


def builds_of(stages: list[Stage]) -> list[Stage]:
    """Returns one stage for each preset, which builds all that these stages use."""
    targets: dict[str, set[str]] = {}
    for stage in stages:
        for preset, *names in (build.split() for build in stage.build.split(",") if build):
            targets.setdefault(preset, set()).update(names)
    return [Stage(f"build {preset}", f"cmake --preset {preset} && cmake --build --preset {preset} -t {' '.join(sorted(names))}")
            for preset, names in targets.items()]


class Manifest:
    def __init__(self) -> None:
        tables = tomllib.loads((ROOT / "tests/pieces.toml").read_text())
        self._skips: dict[str, str] = tables.pop("skips", {})
        self.pieces = {piece: [stage for entry in entries for stage in stages_of(entry)] for piece, entries in tables.items()}

    def names(self) -> set[str]:
        return set(self.pieces).union(*(stage.names() for stages in self.pieces.values() for stage in stages))

    def choose(self, names: set[str]) -> dict[str, list[Stage]]:
        """Returns the named pieces and stages, by piece. A name may be that of both."""
        chosen = {piece: [stage for stage in stages if piece in names or stage.names() & names]
                  for piece, stages in self.pieces.items()}
        return {piece: stages for piece, stages in chosen.items() if stages}

    def allows(self, skip: str) -> bool:
        return any(reason and re.search(pattern, skip) for pattern, reason in self._skips.items())
