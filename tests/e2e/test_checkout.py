"""What a build gets from a checkout: the same bytes on Windows, one version in all packages, and the commit in an image."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "scripts/checks"))

from common import LAST_RELEASE  # noqa: E402
from new_files import all_files  # noqa: E402


def git(folder: Path, *words: str | Path) -> str:
    settings = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false", "-c", "tag.gpgsign=false"]
    return subprocess.run(["git", *settings, *words], cwd=folder, check=True, capture_output=True, text=True).stdout.strip()


def repository(folder: Path, names: list[str]) -> Path:
    """Commits these files of the project, which may have come as an archive."""
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, folder / name)
    git(folder, "init")
    git(folder, "add", ".")
    git(folder, "commit", "-m", "The project")
    return folder


def test_a_windows_clone_has_the_same_bytes(tmp_path: Path) -> None:
    names = all_files()
    git(tmp_path, "clone", "-c", "core.autocrlf=true", repository(tmp_path / "origin", names), "clone")
    assert [name for name in names if (tmp_path / "clone" / name).read_bytes() != (ROOT / name).read_bytes()] == []


def test_a_new_version_must_reach_every_package(tmp_path: Path) -> None:
    tree = repository(tmp_path, [name for name in all_files() if not name.startswith(("src/", "sim/", "tests/"))])

    def check(*words: str) -> str:
        done = subprocess.run([sys.executable, "scripts/checks/versions.py", *words], cwd=tree, capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (int(done.stdout != ""), "")
        return done.stdout

    assert check() == ""
    git(tree, "tag", LAST_RELEASE)
    (tree / "deploy/node.conf").write_text("")
    assert "raise the version" in check()

    old = re.findall(r"project\(brigade VERSION (\S+)", (tree / "CMakeLists.txt").read_text())[0]
    (tree / "CMakeLists.txt").write_text("project(brigade VERSION 100.0.0)\n")
    assert {"clients/python/pyproject.toml", "deploy/chart/Chart.yaml", "docs/install.md", "CHANGELOG.md"} <= set(check().split())
    (tree / "CHANGELOG.md").write_text("## 100.0.0\n")
    assert check("--write") == check() == ""
    left = git(tree, "grep", "-lwF", old, "--", "package.json", "clients", "deploy", "docs", "README.md")
    assert left == "docs/reference/operations.md"  # it says what that release changed


@pytest.mark.parametrize("command", ["status", "pack-refs --all", "checkout --detach"])
def test_an_image_knows_its_commit(tmp_path: Path, command: str) -> None:
    clone = repository(tmp_path / "clone", ["cmake/commit.cmake"])
    git(clone, *command.split())
    commit = git(clone, "rev-parse", "HEAD")
    context = tmp_path / "context"  # what `docker build` gets of .git
    for name in re.findall(r"^!(\.git/.*)", (ROOT / ".dockerignore").read_text(), re.MULTILINE):
        (context / name).parent.mkdir(parents=True, exist_ok=True)
        if (clone / name).exists():
            (clone / name).rename(context / name)
    subprocess.run(["cmake", "-D", f"SOURCE={context}", "-D", "OUTPUT=commit.h", "-P", clone / "cmake/commit.cmake"], cwd=tmp_path, check=True)
    assert f'"{commit[:10]}, ' in (tmp_path / "commit.h").read_text()
