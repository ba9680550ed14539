"""What the checks share: the source files and how a violation is told."""
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FOLDERS = ("src", "sim", "tests", "bench", "fuzz")
LAST_RELEASE = "358eb475"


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
    """Files that match and changed since the commit CHECK_BASE, else since the last release; None when git does not know.
    A file that was only moved has not changed."""
    names = git("diff", "--name-only", "--find-renames=100%", "--diff-filter=dr", os.environ.get("CHECK_BASE") or LAST_RELEASE, "--", *patterns)
    if names is None or git("rev-parse", "--show-toplevel") != str(ROOT):
        return None
    return names.splitlines() + git("ls-files", "--others", "--exclude-standard", "--", *patterns).splitlines()


def only_changed(names):
    """Those of the files that changed. All of them with --all, or when git does not know."""
    known = None if os.environ.get("CHECK_ALL") or "--all" in sys.argv else changed()
    return names if known is None else sorted(set(names) & set(known))


def report(rule, violations):
    for violation in violations:
        print(f"{rule}: {violation}")
    if violations:
        sys.exit(1)


def skipped(rule, reason):
    """Reports work that was not done, in the form that scripts/test counts."""
    print(f"SKIPPED: {rule}: {reason}")
