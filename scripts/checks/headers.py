"""Every header compiles alone: those that changed since the last release, or with --all all of them. A build does not prove
it, since it compiles the sources of a folder together. Passes are cached, as in tidy_new.py."""
import concurrent.futures
import os

from common import ROOT, only_changed, report, sources
from linters import output_of, run
from tidy_new import GENERATED, generate_schema_headers, inputs, result_file


def compile_alone(header, version):
    """What is wrong; nothing: it compiles."""
    command = ["g++", "-std=c++20", "-fsyntax-only", "-x", "c++", "-DASIO_STANDALONE", "-DASIO_SEPARATE_COMPILATION",
               "-Isrc", "-I.", "-isystem", GENERATED, "-include", header, "/dev/null"]
    passed = result_file(version, command, [path.read_bytes() for path in inputs(ROOT / header)])
    if not passed.exists():
        done = run(*command)
        if done.returncode:
            return next((line for line in done.stdout.splitlines() if "error" in line), "does not compile")
        passed.touch()
    return ""


def main():
    headers = only_changed([str(h.relative_to(ROOT)) for h in sources(suffixes=(".h",), folders=("src",))])
    generate_schema_headers()
    version = output_of("g++", "--version")
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        wrong = list(pool.map(lambda header: compile_alone(header, version), headers))
    report("headers", [f"{header}: {what}" for header, what in zip(headers, wrong) if what])


if __name__ == "__main__":
    main()
