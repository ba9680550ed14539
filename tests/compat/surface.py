"""Records and checks surface.json, which only the last release has. A later program may offer more and require less."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

from client_surface import client_surface
from program_surface import help_surface, limits_surface
from serving_surface import serving_surface
from surface_lines import NOT_OFFERED, REQUIRES
from three_nodes import cluster_of


def recorded_surface(release: Path) -> set[str]:
    changed = release / "changed.json"  # beginnings of the lines that the changelog overrules
    overruled = tuple(json.loads(changed.read_text())) if changed.exists() else ()
    return {line for line in json.loads((release / "surface.json").read_text()) if not line.startswith(overruled)}


def surface(program: Path, clients: Path, expected: set[str]) -> set[str]:
    """Where a reply depends on the moment, this waits for the expected lines."""
    with cluster_of(program) as cluster:
        return {*help_surface(cluster), *limits_surface(cluster), *serving_surface(cluster, expected), *client_surface(clients)}


def record_surface(program: Path, clients: Path, release: Path) -> None:
    (former,) = release.parent.glob("*/surface.json")
    earlier = recorded_surface(former.parent)
    lines = surface(program, clients, earlier) & surface(program, clients, earlier)  # drops what was there by chance
    lines = {line for line in lines if not re.search(r"\.lent_to\b", line)}  # no example is sure to cause a loan
    left_out = {line for line in lines if NOT_OFFERED in line}
    (release / "surface.json").write_text(json.dumps(sorted(lines - left_out), indent=1) + "\n")
    former.unlink()
    former.with_name("changed.json").unlink(missing_ok=True)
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
