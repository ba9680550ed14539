"""Commands that work on files, without a node."""

import pathlib
import subprocess

import pytest
from lib.nodes import BRIGADE


def run(*words: object, stdin: str | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run([BRIGADE, *map(str, words)], input=stdin, capture_output=True, text=True, check=False)


def test_a_guests_keys_follow_the_clusters_and_sign_nothing(tmp_path: pathlib.Path) -> None:
    keys, copy = tmp_path / "keys", tmp_path / "guest.keys"
    for flags in ((), ("--add",)):
        assert run("keys", "new", *flags, keys).returncode == run("keys", "guest", keys, copy).returncode == 0
        assert copy.read_text().count("\nbrigade-guest-key ") == keys.read_text().count("\nbrigade-key ")
        assert not any(line.split()[3] in copy.read_text() for line in keys.read_text().splitlines()[1:])
    assert "is for guests" in run("keys", "new", "--add", copy).stderr
    assert copy.stat().st_mode & 0o077 == 0 and run("keys", "ca", copy).returncode != 0
    assert run("keys", "guest", copy, keys).returncode != 0 and run("keys", "ca", keys).returncode == 0


@pytest.mark.parametrize(("fields", "warns"), [("rate: 1000/d, spread: true", True), ("rate: 10/s, spread: true", False), ("rate: 1000/d", False)])
def test_a_spread_limit_that_fills_slowly_gets_a_warning(fields: str, warns: bool) -> None:
    done = run("limit", "apply", "-", "--check", stdin=f"limits: [{{name: api, {fields}}}]")
    assert done.returncode == 0 and ("crashed node" in done.stderr) == warns
