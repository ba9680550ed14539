"""Records and checks surface.json. A later program may offer more and require less."""

import json
from collections.abc import Iterator
from pathlib import Path

from client_surface import client_surface
from program_surface import program_surface
from surface_lines import NOT_OFFERED, REQUIRES
from three_nodes import Trouble

ATTEMPTS = 3


def surface(program: Path, clients: Path) -> set[str]:
    """Release b7c2029 had no client packages."""
    return program_surface(program) | (client_surface(clients) if clients.is_dir() else set())


def record_surface(program: Path, clients: Path, release: Path) -> None:
    lines = surface(program, clients) & surface(program, clients)  # drops what was there by chance
    left_out = {line for line in lines if NOT_OFFERED in line}
    (release / "surface.json").write_text(json.dumps(sorted(lines - left_out), indent=1) + "\n")
    for line in sorted(left_out):
        print(f"surface: left out: {line}")
    print(f"surface: {len(lines - left_out)} lines")


def breaks(recorded: set[str], found: set[str]) -> Iterator[str]:
    gone = sorted(line for line in recorded - found if REQUIRES not in line)
    for line in sorted(line for line in found if NOT_OFFERED in line):
        tried = line.split(NOT_OFFERED)[0] + ": "
        if any(one.startswith(tried) for one in gone):
            gone = [one for one in gone if not one.startswith(tried)]
            yield f"fails: {line}"
    for line in gone:  # of what is gone, not its parts as well
        if not any(line.startswith(tuple(other + then for then in (" is ", ".", "[]", ": "))) for other in gone):
            yield f"gone: {line}"
    for line in sorted(found - recorded):
        if REQUIRES in line and line.split(REQUIRES)[0] in recorded:
            yield f"new: {line}"


def check_surface(program: Path, clients: Path, release: Path, found: set[str]) -> list[str]:
    """Some lines depend on the moment, such as the fields of a shard that has a leader. What any attempt finds is offered.
    `found` collects that, also for the next release."""
    recorded = set(json.loads((release / "surface.json").read_text()))
    if (changed := release / "changed.json").exists():  # beginnings of the lines that a later release overruled
        overruled = tuple(json.loads(changed.read_text()))
        recorded = {line for line in recorded if not line.startswith(overruled)}
    if found and not any(breaks(recorded, found)):
        return []
    for _ in range(ATTEMPTS):
        try:
            found |= surface(program, clients)
            broken = list(breaks(recorded, found))
        except (Trouble, ConnectionError, LookupError, TypeError) as trouble:  # or a reply of another shape
            broken = [f"{trouble!r}; nothing more was checked"]
        if not broken:
            break
    return broken
