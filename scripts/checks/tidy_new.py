"""Runs clang-tidy on the new C++ files that changed since the last release, or with --all on every new one. Most of its time goes
into the standard library's headers, so the files of a room are checked as one unit, and small rooms share one.
Needs no build. Results are cached by the contents of the files and of the project headers that they include."""

import concurrent.futures
import hashlib
import os
import re
from pathlib import Path

from common import ROOT, only_changed, report
from linters import CACHE, ToolError, output_of, run
from new_files import new_files

TOOL = "clang-tidy-22"
GENERATED = "build/checks/generated"  # relative, so that a result serves every clone
UNITS = ROOT / "build/checks/units"
RESULTS = CACHE / "compiled"
SMALL_ROOM = 10  # files
# The build's include paths and definitions, for all targets together.
FLAGS = ["-xc++", "-std=c++23", "-Isrc", "-I.", "-isystem", GENERATED,
         "-DASIO_STANDALONE", "-DASIO_SEPARATE_COMPILATION", "-DFMT_HEADER_ONLY=1", "-DSPDLOG_FMT_EXTERNAL",
         '-DBRIGADE_VERSION="0"', '-DBRIGADE_PROCESSOR="any"', '-DOLD_DIRECTORIES="."', '-DBRIGADE_ZONEINFO="."',
         "-Wno-pragma-once-outside-header"]
CAPNP = re.compile(rb"#\s*include\s+<(capnp|kj)/")
INCLUDE = re.compile(rb'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)
FINDING = re.compile(r"(?:(\S+):\d+:\d+: )?(?:fatal error|error|warning): ")


def generate_schema_headers() -> None:
    (ROOT / GENERATED).mkdir(parents=True, exist_ok=True)
    if schemas := sorted(path.relative_to(ROOT) for path in ROOT.glob("schema/**/*.capnp")):
        output_of("capnp", "compile", f"-oc++:{GENERATED}", *schemas)


def inputs(source: Path) -> list[Path]:
    """Returns the file and every project header that it includes, directly or not."""
    found = [source]
    for path in found:
        for name in INCLUDE.findall(path.read_bytes()):
            candidates = (folder / name.decode() for folder in (path.parent, ROOT / "src", ROOT, ROOT / GENERATED))
            header = next((one.resolve() for one in candidates if one.is_file()), None)
            if header and header not in found:
                found.append(header)
    return found


def result_file(*key: object) -> Path:
    RESULTS.mkdir(parents=True, exist_ok=True)
    return RESULTS / hashlib.sha256(repr(key).encode()).hexdigest()


def tidy(name: str, version: str) -> list[str]:
    contents = [path.read_bytes() for path in inputs(ROOT / name)]
    command = [TOOL, "--quiet", "--config-file=.clang-tidy", "--header-filter=.*", name, "--", *FLAGS]
    if any(CAPNP.search(text) for text in contents):
        command += ["-include", "cmake/kj_for_clang.h"]
    result = result_file(version, command, (ROOT / ".clang-tidy").read_text(), contents)
    if result.exists():
        return result.read_text().splitlines()
    done = run(*command)
    lines = [line.removeprefix(f"{ROOT}/") for line in done.stdout.splitlines() if FINDING.match(line)]
    if done.returncode not in (0, 1) or (done.returncode and not lines):
        raise ToolError(f"{TOOL} failed on {name} with exit code {done.returncode}:\n{done.stdout}")
    # A compile error may come from a missing library, which can be installed without changing any input.
    if not any("[clang-diagnostic-error]" in line for line in lines):
        partial = result.with_suffix(f".{os.getpid()}")
        partial.write_text("\n".join(lines))
        partial.replace(result)
    return lines


def tidy_together(names: list[str], version: str) -> list[str]:
    unit = UNITS / (hashlib.sha256(repr(names).encode()).hexdigest()[:16] + ".cc")
    unit.write_text("".join(f'#include "{name}"\n' for name in names))
    lines = tidy(os.path.relpath(unit, ROOT), version)
    if any("[clang-diagnostic-error]" in line for line in lines):  # perhaps only because two files use the same private name
        for depth in (2, 3):
            if len(rooms := rooms_of(names, depth)) > 1:
                return [line for room in rooms for line in tidy_together(room, version)]
        return [line for name in names for line in tidy(name, version)]
    return lines


def rooms_of(names: list[str], depth: int = 2) -> list[list[str]]:
    rooms: dict[tuple[str, ...], list[str]] = {}
    for name in names:
        rooms.setdefault(Path(name).parent.parts[:depth], []).append(name)
    return sorted(rooms.values(), key=len, reverse=True)


def units_of(names: list[str]) -> list[list[str]]:
    """Joins the small rooms of src/, those of sim/, and those of tests/. The largest unit comes first."""
    units: dict[str, list[str]] = {}
    for room in rooms_of(names):
        top = Path(room[0]).parts[0]
        joined = len(room) < SMALL_ROOM and top in ("src", "sim", "tests") and not room[0].startswith("tests/e2e/")
        units.setdefault(top if joined else room[0], []).extend(room)
    return sorted(units.values(), key=len, reverse=True)


def counts(line: str, names: list[str]) -> bool:
    """Findings in old headers do not count, unless they stop the new file from compiling."""
    place = FINDING.match(line)
    if place is None or place[1] is None or "[clang-diagnostic-error]" in line:
        return True
    return os.path.relpath(ROOT / place[1], ROOT) in names


def violations(names: list[str]) -> list[str]:
    if not names:
        return []
    try:
        version = output_of(TOOL, "--version")
        generate_schema_headers()
        UNITS.mkdir(exist_ok=True)
        with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
            jobs = [pool.submit(tidy_together, unit, version) for unit in units_of(names)]
            results = [job.result() for job in jobs]
    except ToolError as error:
        return [str(error)]
    return sorted({line.removeprefix("./") for lines in results for line in lines if counts(line, names)})


if __name__ == "__main__":
    report("tidy_new", violations(only_changed(new_files("c++"))))
