"""Which stages scripts/test runs, in which order, and how it counts pytest files. It runs from a copy, in which every
program that it calls only notes its command line."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest
from nodes import PATIENCE, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
CALLED = ("bin/cmake", "bin/ctest", "bin/traefik", "build/release/brigade-sim", "bench/run", "tests/compat/check",
          "tests/spin/check",
          *(f"scripts/{name}" for name in ("setup", "install", "check", "attack", "workload", "demo")),
          *(f"tests/e2e/{name}" for name in ("client_packages", "client_documents", "chart", "readme", "docs")))
NOTES_ITS_CALL = """#!/bin/sh
echo "${0##*/} $*" >>"$CALLS"
[ "${0##*/} $*" != "$FAILS" ]
"""
MIXED = """
import pytest
from skips import skip_part, skip_test

@pytest.fixture
def bad_end():
    yield
    raise OSError

def test_passes(): skip_part("a part", "no browser")
def test_fails(): assert False
def test_fails_twice(bad_end): assert False
def test_fails_afterwards(bad_end): pass
def test_lacks_a_program(): skip_test("no Envoy")
@pytest.mark.parametrize("number", [1, 2])
def test_skipped(number): pytest.skip("the same reason")
@pytest.mark.alone
def test_by_itself(): pass
"""


class Copy:
    def __init__(self, folder):
        self.folder = folder
        for name in CALLED:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(NOTES_ITS_CALL)
            (folder / name).chmod(0o755)
        for name in ("scripts/test", "scripts/stages.sh",
                     *(f"tests/e2e/{name}.py" for name in ("conftest", "nodes", "skips", "termination"))):
            shutil.copy(ROOT / name, folder / name)
        (folder / "build/libraries/python").mkdir(parents=True)

    def add(self, name, text):
        (self.folder / f"tests/e2e/{name}.py").write_text(text)

    def start(self, *words, fails=""):
        environment = {**os.environ, "PATH": f"{self.folder}/bin:{os.environ['PATH']}", "CALLS": str(self.folder / "calls"),
                       "FAILS": fails, "BRIGADE_TRACES": ""}
        return subprocess.Popen([self.folder / "scripts/test", *words], env=environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True)

    def run(self, *words, fails=""):
        """Returns the lines that it printed, and its exit code."""
        process = self.start(*words, fails=fails)
        try:
            return process.communicate(timeout=5 * PATIENCE)[0].splitlines(), process.returncode
        finally:
            process.terminate()

    def calls(self):
        return (self.folder / "calls").read_text().splitlines()

    def first_calls(self, *beginnings):
        """Returns the position of the first call that begins with each, or None."""
        return [next((i for i, call in enumerate(self.calls()) if call.startswith(one)), None) for one in beginnings]


@pytest.fixture
def copy(tmp_path):
    return Copy(tmp_path)


@pytest.mark.parametrize("words", [["nosuch"], ["static", "nosuch"], ["--quick", "static"], ["nodes"], ["static asan"]])
def test_an_unknown_name_lists_the_stages_and_runs_none(copy, words):
    copy.add("test_new", "")
    said, code = copy.run(*words)
    assert code == 2 and {"static", "compat", "docs", "test_new"} <= set(" ".join(said[1:]).split())
    assert not (copy.folder / "calls").exists()


def test_a_whole_run_has_the_cheap_stages_first_and_goes_on_after_a_failure(copy):
    copy.add("test_new", "def test_one(): pass")
    said, code = copy.run(fails="check layers sizes names citations new_files lint formatting")
    order = copy.first_calls("setup", "check layers", "ctest --test-dir build/asan", "cmake --build --preset release", "check purity",
                             "docs", "attack", "demo", "run --smoke", "check tidy_new headers")
    assert None not in order and order == sorted(order)
    rules = re.search(r"^rules=\((.*)\)$", (ROOT / "scripts/check").read_text(), re.MULTILINE)[1].split()
    assert set(rules) <= {word for call in copy.calls() if call.startswith("check ") for word in call.split()}
    assert any("ok    e2e: test_new.py" in line for line in said)
    assert code == 1 and said[-1].endswith(" passed, 1 failed, 1 skipped")


def test_quick_builds_once_and_starts_no_node(copy):
    said, code = copy.run("--quick")
    assert (said[-1], code) == ("8 passed, 0 failed, 0 skipped", 0)
    assert None not in copy.first_calls("check layers", "ctest --test-dir build/release", "brigade-sim")
    assert copy.first_calls("cmake --preset asan", "docs", "client_documents") == [None] * 3


def test_spin_installs_its_tool_and_builds_nothing(copy):
    said, code = copy.run("spin")
    assert (said[-1], code) == ("3 passed, 0 failed, 0 skipped", 0)
    assert copy.calls() == ["setup --test", "install spin", "check "]


def test_a_failed_build_ends_the_run(copy):
    said, code = copy.run("static", "tests/e2e/docs", fails="cmake --preset release")
    assert (said[-1], code) == ("2 passed, 1 failed, 0 skipped", 1)
    assert copy.first_calls("docs") == [None]


# Setup and the build are two of those that pass.
@pytest.mark.parametrize(("text", "counted"), [
    (MIXED, "4 passed, 3 failed, 4 skipped"),
    ("import pytest\npytestmark = pytest.mark.alone\ndef test_one(): pass", "3 passed, 0 failed, 0 skipped"),
    ("import skips\nskips.skip_test('it cannot run alone')", "2 passed, 0 failed, 1 skipped"),
    ("import nosuch  # alone", "2 passed, 1 failed, 0 skipped"),
    ("", "2 passed, 1 failed, 0 skipped"),
], ids=["mixed", "all alone", "all skipped", "broken", "empty"])
def test_each_test_of_a_pytest_file_counts_once(copy, text, counted):
    copy.add("test_new", text)
    said, code = copy.run("test_new")
    assert (said[-1], code) == (counted, 0 if " 0 failed" in counted else 1)
    assert any("test_new.py, alone" in line for line in said) == ("mark.alone" in text)


def test_no_test_begins_after_a_signal(copy):
    copy.add("test_new", "import time\ndef test_one(): open('first', 'w'); time.sleep(600)\ndef test_two(): open('second', 'w')")
    process = copy.start("test_new")
    try:
        until((copy.folder / "first").exists, "the first test runs")
    finally:
        process.terminate()
        process.communicate(timeout=PATIENCE)
    assert process.returncode == 143 and not (copy.folder / "second").exists()
