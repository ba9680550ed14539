"""Which stages scripts/test runs, and how it counts them. It runs from a copy, in which setup and cmake only note their calls."""

import os
import pathlib
import shutil
import subprocess

import pytest
from lib.nodes import PATIENCE, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOTES_ITS_CALL = """#!/bin/sh
echo "${0##*/} $*" >>"$CALLS"
[ "${0##*/} $*" != "$FAILS" ]
"""
MIXED = """
import pytest
from lib.skips import skip_part, skip_test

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
"""
PIECES = """
default = [{name = "last", run = "note last", alone = true},
           {name = "built", run = "note built", build = "release one"},
           {name = "static", run = "note static", needs = "lint"}]
other = [{name = "spin", run = "note spin", needs = "spin"}]
"""
PYTEST_FILE = 'default = [{files = "test_new.py"}]'
RELEASED_STAGES = """static asan unit binaries short_simulation simulations sockets transcripts compat e2e attack demo bench
asan_simulations tidy spin docs tests/e2e/docs test_runner test_runner.py tests/e2e/test_runner tests/e2e/test_runner.py"""


class Copy:
    def __init__(self, folder):
        self.folder = folder
        for name in ("bin/cmake", "bin/note", "scripts/setup"):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(NOTES_ITS_CALL)
            (folder / name).chmod(0o755)
        shutil.copytree(ROOT / "scripts", folder / "scripts", dirs_exist_ok=True, ignore=shutil.ignore_patterns("setup"))
        for path in ("tests/e2e/lib", "build"):
            (folder / path).mkdir(parents=True)
        for name in ("conftest", "e2e/lib/__init__", "e2e/lib/skips", "e2e/lib/termination"):
            shutil.copy(ROOT / f"tests/{name}.py", folder / f"tests/{name}.py")
        self.write(PIECES)

    def write(self, pieces, test=""):
        (self.folder / "tests/pieces.toml").write_text(pieces)
        (self.folder / "tests/e2e/test_new.py").write_text(test)

    def start(self, *words, fails=""):
        calls = self.folder / "build/calls"
        calls.write_text("")
        environment = {**os.environ, "PATH": f"{self.folder}/bin:{os.environ['PATH']}", "CALLS": str(calls), "FAILS": fails}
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
        return (self.folder / "build/calls").read_text().splitlines()


@pytest.fixture
def copy(tmp_path):
    return Copy(tmp_path)


def test_released_names_choose_stages():
    for name in [*RELEASED_STAGES.split(), "--quick", "--full"]:
        assert subprocess.check_output([ROOT / "scripts/test", "--list", name]).strip()


@pytest.mark.parametrize("words", [["nosuch"], ["static", "nosuch"], ["--full", "static"], ["static spin"]])
def test_a_wrong_name_runs_nothing(copy, words):
    said, code = copy.run(*words)
    assert (code, copy.calls()) == (2, [])
    assert "--full" in words or "default: built last static" in said


def test_the_default_goes_on_after_a_failure(copy):
    said, code = copy.run(fails="note static")
    assert (said[-1], code) == ("4 passed, 1 failed, 0 skipped", 1)
    calls = copy.calls()
    assert 0 < calls.index("note static") < calls.index("note built")
    calls.remove("note static")
    assert calls == ["setup build lint", "cmake --preset release", "cmake --build --preset release -t one", "note built", "note last"]


def test_only_the_default_says_what_it_left_out(copy):
    assert any("scripts/test ci " in line for line in copy.run()[0])
    assert not any("left out" in line for line in copy.run("default", "other")[0])


def test_the_default_needs_no_other_language_or_tool():
    assert subprocess.check_output([ROOT / "scripts/test", "--needs"], text=True).split() == ["build", "e2e", "network"]


def test_a_stage_that_needs_no_build_runs_beside_it(copy):
    os.mkfifo(copy.folder / "pipe")
    (copy.folder / "bin/cmake").write_text('#!/bin/sh\n[ "$1" != --build ] || timeout 60 cat pipe\n')
    copy.write('default = [{name = "one", run = "true", build = "release one"}, {name = "two", run = "timeout 60 tee pipe"}]')
    assert copy.run()[0][-1] == "4 passed, 0 failed, 0 skipped"


def test_a_background_stage_runs_beside_later_pieces_and_counts(copy):
    os.mkfifo(copy.folder / "pipe")
    copy.write("""first = [{name = "one", run = "timeout 60 cat pipe; nice; false", build = "release one"}]
                  second = [{name = "two", run = "timeout 60 tee pipe", alone = true}]""")
    said, code = copy.run("--background", "one", "first", "second")
    assert (said[-2:], code) == (["19", "3 passed, 1 failed, 0 skipped"], 1)


def test_a_signal_ends_a_background_stage(copy):
    copy.write("""first = [{name = "one", run = "echo $$ >pid; sleep 600"}]
                  second = [{name = "two", run = "until [ -s pid ]; do sleep 0.1; done; kill $PPID; sleep 600"}]""")
    assert copy.run("--background", "one", "first", "second")[1] == 143
    assert not os.path.exists(f"/proc/{(copy.folder / 'pid').read_text().strip()}")


def test_a_stage_installs_only_what_it_needs(copy):
    assert copy.run("spin")[1] == 0 and copy.calls() == ["setup spin", "note spin"]
    assert copy.run("--needs") == (["build lint"], 0) and copy.calls() == []


def test_a_failed_build_ends_its_piece(copy):
    assert copy.run("--full", fails="cmake --preset release")[1] == 1
    assert [call for call in copy.calls() if call.startswith("note")] == ["note static", "note spin"]


def test_full_goes_on_where_it_stopped_until_a_file_changes(copy):
    assert copy.run("--full", fails="note spin")[1] == 1
    copy.write(PIECES, "changed")
    assert copy.run("--full", fails="note spin")[1] == 1 and "note static" in copy.calls()
    assert copy.run("--full")[1] == 0 and copy.calls() == ["setup spin", "note spin"]
    assert copy.run("--full")[1] == 0 and "note static" in copy.calls()


def test_stages_run_beside_each_other(copy):
    os.mkfifo(copy.folder / "pipe")
    copy.write('default = [{name = "one", run = "timeout 60 cat pipe"}, {name = "two", run = "timeout 60 tee pipe"}]')
    assert copy.run()[0][-1] == "2 passed, 0 failed, 0 skipped"


def test_strict_fails_on_skips_that_are_not_listed(copy):
    copy.write("""default = [{name = "one", run = "echo SKIPPED: listed; echo SKIPPED: new"}, {name = "two", run = "exit 77"}]
                  skips = {"one: listed" = "A reason."}""")
    assert copy.run()[0][-1] == "1 passed, 0 failed, 3 skipped"
    said, code = copy.run("--strict")
    assert (said[-1], code) == ("1 passed, 2 failed, 1 skipped", 1)


# Setup and the build are two of those that pass.
@pytest.mark.parametrize(("text", "counted"), [
    (MIXED, "3 passed, 3 failed, 4 skipped"),
    ("from lib import skips\nskips.skip_test('it cannot run')", "2 passed, 0 failed, 1 skipped"),
    ("import nosuch", "2 passed, 1 failed, 0 skipped"),
    ("", "2 passed, 1 failed, 0 skipped"),
], ids=["mixed", "all skipped", "broken", "empty"])
def test_each_test_of_a_pytest_file_counts_once(copy, text, counted):
    copy.write(PYTEST_FILE, text)
    said, code = copy.run("test_new")
    assert (said[-1], code) == (counted, 0 if " 0 failed" in counted else 1)


def test_a_signal_ends_all_processes_and_no_test_begins(copy):
    copy.write(PYTEST_FILE, """import subprocess, time
from lib import termination
termination.stop_cleanly_at_signals()
def test_one(): subprocess.Popen("exec flock held sh -c 'touch first; sleep 600'", shell=True); time.sleep(600)
def test_two(): open('second', 'w')""")
    process = copy.start("test_new")
    try:
        until((copy.folder / "first").exists, "the first test runs")
    finally:
        process.terminate()
        process.communicate(timeout=PATIENCE)
    assert process.returncode == 143 and not (copy.folder / "second").exists()
    subprocess.run(["flock", copy.folder / "held", "true"], check=True, timeout=PATIENCE)
