"""What the checks share: the source files and how a violation is told."""
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("src", "tests", "bench", "fuzz")
# For each check that compiles: scripts/check is for people who wait. scripts/test gives it more.
SECONDS = float(os.environ.get("CHECK_SECONDS", 15))


def sources(suffixes=(".h", ".cc"), folders=FOLDERS, root=ROOT):
    for folder in folders:
        for path in sorted((root / folder).rglob("*")):
            if path.suffix in suffixes and path.is_file():
                yield path


def git(*words):
    if shutil.which("git") is None:
        return None
    done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else None


def changed(*patterns):
    """Files that match and changed since CHECK_BASE, else since the merge base with origin/main, else in the last 20 commits;
    None when git does not know."""
    base = os.environ.get("CHECK_BASE") or git("merge-base", "HEAD", "origin/main")
    if not base or base == git("rev-parse", "HEAD"):
        base = "HEAD~20"
    names = git("diff", "--name-only", "--diff-filter=d", base, "--", *patterns)
    return None if names is None else names.split()


def report(rule, violations):
    for violation in violations:
        print(f"{rule}: {violation}")
    if violations:
        sys.exit(1)


def skipped(rule, reason):
    """Reports work that was not done, in the form that scripts/test counts."""
    print(f"SKIPPED: {rule}: {reason}")
