"""clang-tidy on the old sources that changed (CHECK_BASE names the commit since which); as many as fit into CHECK_SECONDS,
45 at most, and says which did not. New files are in tidy_new.py."""
import concurrent.futures
import json
import os
import re
import shutil
import subprocess
import time

from common import ROOT, SECONDS, changed, report, skipped
from new_files import new_files

SECONDS_MAX = 45
TOOL = "clang-tidy-19"
DATABASE = ROOT / "build" / "check-cache" / "compile_commands.json"


def compile_commands():
    """How each source would be compiled by itself: builds compile those of a folder together, as includes of one file."""
    for preset in ("dev", "release", "clang", "debug"):
        path = ROOT / "build" / preset / "compile_commands.json"
        if not path.exists():
            continue
        entries = json.loads(path.read_text())
        if any(not entry["directory"].startswith(f"{ROOT}/") for entry in entries):
            continue  # configured before this folder had its name
        commands = []
        for entry in entries:
            together = entry["file"]
            included = re.findall(r'^#include "(.*)"$', open(together).read(), re.M) if "/Unity/" in together else [together]
            command = re.sub(r" -mstringop-strategy=\w+| --param=\S+", "", entry["command"])  # only GCC knows them
            commands += [{**entry, "file": source, "command": command.replace(together, source)} for source in included]
        return commands
    return None


def tidy(name, deadline):
    left = deadline - time.monotonic()
    if left < 3:
        return None
    try:
        done = subprocess.run([TOOL, "-p", str(DATABASE.parent), "--quiet", "--extra-arg=-Wno-unknown-warning-option", name],
                              cwd=ROOT, capture_output=True, text=True, timeout=left)
    except subprocess.TimeoutExpired:
        return None
    return [line.removeprefix(f"{ROOT}/") for line in done.stdout.splitlines() if ": error: " in line or ": warning: " in line]


def main():
    names = changed("src/*.cc")
    if names is None:
        skipped("tidy", "git does not know which old files have changed")
    names = sorted(set(names or ()) - set(new_files("c++")))
    if not names:
        return
    if shutil.which(TOOL) is None:
        skipped("tidy", f"{TOOL} is not installed")
        return
    commands = compile_commands()
    if commands is None:
        skipped("tidy", "nothing is built that says how old files are compiled")
        return
    DATABASE.parent.mkdir(parents=True, exist_ok=True)
    DATABASE.write_text(json.dumps(commands))
    known = {os.path.realpath(os.path.join(c["directory"], c["file"])) for c in commands}
    names = [name for name in names if os.path.realpath(ROOT / name) in known]
    deadline = time.monotonic() + min(SECONDS, SECONDS_MAX)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(lambda name: tidy(name, deadline), names))
    late = [name for name, found in zip(names, results) if found is None]
    if late:
        skipped("tidy", f"no time for {len(late)} of {len(names)} changed old files: {' '.join(late)}")
    report("tidy", sorted({line for found in results for line in found or []}))


if __name__ == "__main__":
    main()
