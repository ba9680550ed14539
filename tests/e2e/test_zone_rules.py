"""The build embeds the zones that the machine has now, with their old names and their date."""

import calendar
import os
import pathlib
import re
import shutil
import subprocess
import urllib.request
from typing import Any

import pytest
from lib.nodes import PATIENCE

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 3.20)
project(only_zones NONE)
function(brigade_room)
  add_custom_command(OUTPUT compiled COMMAND cp embedded_zones.cc compiled DEPENDS embedded_zones.cc)
  add_custom_target(zones ALL DEPENDS compiled)
endfunction()
add_subdirectory({root}/src/zones zones)
"""


def install(folder: pathlib.Path, version: str, date: tuple[int, int, int], links: str = "") -> None:
    (folder / "Europe").mkdir(parents=True, exist_ok=True)
    shutil.copy("/usr/share/zoneinfo/Europe/Kyiv", folder / "Europe/Kyiv")
    (folder / "tzdata.zi").write_text(f"# version {version}\nZ Europe/Kyiv 2 - EET\n{links}")
    os.utime(folder / "tzdata.zi", (seconds(date), seconds(date)))


def seconds(date: tuple[int, int, int]) -> int:
    return calendar.timegm((*date, 0, 0, 0))


def embed(folder: pathlib.Path) -> tuple[str, str]:
    done = subprocess.run([ROOT / "scripts/embed_zones", folder, folder / "zones.cc"], capture_output=True, text=True, check=True)
    return (folder / "zones.cc").read_text(), done.stderr


def test_old_names_without_a_file_have_the_rules_of_their_zone(tmp_path: pathlib.Path) -> None:
    install(tmp_path, "2020a", (2020, 5, 1), "L Europe/Kyiv Europe/Kiev\nL Europe/Kiev Older\nZ CET 1 - CET\n")
    source, said = embed(tmp_path)
    assert re.findall(r'\{"(\S+)", kRules0\}', source) == ["Europe/Kiev", "Europe/Kyiv", "Older"]
    assert "lacks the zone CET" in said


@pytest.mark.parametrize(("dated", "released"), [((2020, 5, 1), (2020, 5, 1)), ((2024, 1, 9), (2020, 12, 31)),
                                                ((1970, 1, 1), (2020, 1, 1))])
def test_a_fresh_copy_of_old_rules_is_old(tmp_path: pathlib.Path, dated: tuple[int, int, int],
                                          released: tuple[int, int, int]) -> None:
    install(tmp_path, "2020a", dated)
    assert f"embedded_day() {{ return {seconds(released) // 86400}; }}" in embed(tmp_path)[0]


def test_a_build_follows_an_upgrade_that_is_dated_before_it(tmp_path: pathlib.Path) -> None:
    (tmp_path / "CMakeLists.txt").write_text(PROJECT.format(root=ROOT))
    (tmp_path / "scripts").symlink_to(ROOT / "scripts")
    zoneinfo, compiled = tmp_path / "zoneinfo", tmp_path / "build/zones/compiled"
    install(zoneinfo, "2020a", (2020, 5, 1))
    subprocess.run(["cmake", "-GNinja", "-S", tmp_path, "-B", tmp_path / "build", f"-DBRIGADE_ZONEINFO={zoneinfo}"], check=True)

    def build() -> int:
        subprocess.run(["cmake", "--build", tmp_path / "build"], check=True)
        return compiled.stat().st_mtime_ns

    assert build() == build(), "unchanged rules are not compiled again"
    install(zoneinfo, "2020b", (2020, 10, 7))
    build()
    assert '"2020b"' in compiled.read_text()


@pytest.mark.parametrize(("candidate", "apt_works", "code", "installs"),
                         [("2020a-1", True, 0, False), ("2020b-1", True, 0, True), ("2020a-1", False, 0, False), ("2020b-1", False, 1, True)])
def test_newer_rules_are_installed(tmp_path: pathlib.Path, candidate: str, apt_works: bool, code: int, installs: bool) -> None:
    """The real apt would need a network, and would change this machine."""
    for name, body in (("apt-cache", f'[ "$2" != tzdata ] || printf "  Installed: 2020a-1\\n  Candidate: {candidate}\\n"'),
                       ("apt-get", f'echo "$@" >>{tmp_path}/asked; exit {0 if apt_works else 100}'),
                       ("id", "echo 0")):
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    done = subprocess.run([ROOT / "scripts/update_zones"], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, check=False)
    assert (done.returncode, bool(done.stderr)) == (code, not apt_works)
    asked = (tmp_path / "asked").read_text()
    assert asked.startswith("update") and asked.endswith(" tzdata\n") == installs


def test_a_node_warns_if_and_only_if_its_rules_are_over_a_year_old(shared_nodes: Any) -> None:
    node = shared_nodes[0]
    with urllib.request.urlopen(f"http://{node.http}/metrics", timeout=PATIENCE) as reply:
        (age,) = re.findall(r"^brigade_tzdata_age_seconds (\S+)$", reply.read().decode(), re.MULTILINE)
    assert ("over a year old" in pathlib.Path(node.log).read_text()) == (float(age) > 366 * 86400)
