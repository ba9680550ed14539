"""The headers and sources that changed since the last release compile alone, as the preset dev needs; with --all, every header.
Other builds compile the sources of a folder together. Passes are cached, as in tidy_new.py."""
import concurrent.futures
import os

from common import ROOT, changed, only_changed, report, sources
from linters import output_of, run
from tidy_new import FLAGS, generate_schema_headers, inputs, result_file


def compile_alone(header, version):
    """What is wrong; nothing: it compiles."""
    command = ["g++", "-fsyntax-only", *FLAGS, "-include", header, "/dev/null"]
    passed = result_file(version, command, [path.read_bytes() for path in inputs(ROOT / header)])
    if not passed.exists():
        done = run(*command)
        if done.returncode:
            return next((line for line in done.stdout.splitlines() if "error" in line), "does not compile")
        passed.touch()
    return ""


def main():
    headers = only_changed([str(h.relative_to(ROOT)) for h in sources(suffixes=(".h",), folders=("src", "sim"))])
    headers += sorted(set(changed("src/*.cc", "sim/*.cc") or ()) - {"src/program/main.cc"})  # which every build compiles alone
    generate_schema_headers()
    version = output_of("g++", "--version")
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        wrong = list(pool.map(lambda header: compile_alone(header, version), headers))
    report("headers", [f"{header}: {what}" for header, what in zip(headers, wrong) if what])


if __name__ == "__main__":
    main()
