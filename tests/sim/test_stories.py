"""Plays the saved stories of the mixed world with the program that BRIGADE_SIM names.

Each story in stories/ must hold. stories/bugs/NAME.story must hold too, and must fail with the
injected bug NAME as its line "# Fails with:" says, whatever the numbers in that message are.
"""

import os
import re
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
SIM = os.environ.get("BRIGADE_SIM", ROOT / "build/release/brigade-sim")
STORIES = sorted(ROOT.glob("tests/sim/stories/*.story"))
BUG_STORIES = sorted(ROOT.glob("tests/sim/stories/bugs/*.story"))
EXIT_BROKEN = 10

# A change of the protocol gives every seed another history, so a story must not need a lucky one.
SEEDS = range(1, 21)
SEEDS_THAT_MUST_FAIL = 2


def failure_of(story, *flags):
    """Returns what the simulator printed if the story failed, and nothing if it held."""
    command = [SIM, "cluster", "--mix", "--story", "/dev/stdin", *flags]
    run = subprocess.run(
        command, input=story, capture_output=True, text=True, timeout=600, check=False
    )
    assert run.returncode in (0, EXIT_BROKEN), run.stderr
    return run.stdout if run.returncode == EXIT_BROKEN else ""


def with_seed(story, seed):
    seeded, count = re.subn(r"(?m)^0 cluster.*", rf"\g<0> seed={seed}", story)
    assert count == 1, "the story must begin with '0 cluster'"
    return seeded


def without_numbers(message):
    return re.sub(r"-?\d[\d.e+-]*", "N", message).replace("N to N", "N")


@pytest.mark.parametrize("path", STORIES, ids=lambda path: path.stem)
def test_story_holds(path):
    failure = failure_of(path.read_text())
    assert not failure, failure


@pytest.mark.parametrize("path", BUG_STORIES, ids=lambda path: path.stem)
def test_story_catches_its_bug(path):
    story = path.read_text()
    reason = re.search(r"(?m)^# Fails with: (.+)", story)
    assert reason, "the story has no line '# Fails with: MESSAGE'"
    caught = 0
    outcomes = []
    for seed in SEEDS:
        seeded = with_seed(story, seed)
        failure = failure_of(seeded)
        assert not failure, f"seed={seed} fails without the bug: {failure}"
        failure = failure_of(seeded, "--bug", path.stem)
        caught += without_numbers(reason[1]) in without_numbers(failure)
        if caught == SEEDS_THAT_MUST_FAIL:
            return
        outcomes.append(f"seed={seed}: {failure.strip() or 'held'}")
    pytest.fail("\n".join([f"too few seeds fail with '{reason[1]}'", *outcomes]))


def test_every_story_is_played():
    files = {path for path in ROOT.glob("tests/sim/stories/**/*") if path.is_file()}
    assert STORIES
    assert files == {*STORIES, *BUG_STORIES}


def test_every_injected_bug_has_a_story_or_a_test():
    listing = subprocess.run([SIM, "bugs"], capture_output=True, text=True, check=True).stdout
    bugs = {line.split("|")[0] for line in listing.splitlines()}
    stories = {path.stem for path in BUG_STORIES}
    assert bugs > stories

    tests = "".join(path.read_text() for path in ROOT.glob("tests/**/*_test.cc"))
    untested = sorted(
        name
        for name in bugs - stories
        if not re.search(rf'"{name}"|Bug::k{name.title().replace("-", "")}\b', tests)
    )
    assert not untested, f"no story or test names {untested}"
