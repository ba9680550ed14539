"""Builds the Java client, and the tests' programs that use it."""

import fcntl
import os
import pathlib
import shutil
import subprocess

from lib.nodes import LIBRARIES
from lib.shown_commands import parts, shown_file

ROOT = pathlib.Path(__file__).resolve().parents[3]
DRIVERS = ROOT / "tests/e2e/client_drivers"
HOME = ROOT / "build/java"
CLASS_PATH = f"{HOME}:{HOME}/*:{LIBRARIES}/jars/*"
# A program that runs for seconds needs no optimising compiler.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def is_installed():
    return all(map(shutil.which, ("javac", "mvn"))) and (LIBRARIES / "jars").exists()


def build():
    """Does only what is out of date."""
    HOME.mkdir(parents=True, exist_ok=True)
    with open(HOME / "built", "a+") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        sources = [*(ROOT / "clients/java/src").rglob("*.*"), ROOT / "clients/java/pom.xml", *DRIVERS.glob("*.java"), DRIVERS / "pom.xml"]
        wanted = "".join(path.read_text() for path in sorted(sources))
        stamp.seek(0)
        if stamp.read() == wanted:
            return
        stamp.truncate(0)
        for old in HOME.glob("*.jar"):
            old.unlink()
        subprocess.run([ROOT / "scripts/java_client", HOME], check=True, stdout=2)
        subprocess.run(["javac", *(f"-J{option}" for option in QUICK), "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", CLASS_PATH,
                        "-d", HOME, *DRIVERS.glob("*.java")], check=True)
        stamp.write(wanted)


def write_spring_example(folder, change=lambda text: text):
    for _, text, *_ in parts((ROOT / "clients/java/README.md").read_text()):
        if (name := shown_file(text)) and (name == "pom.xml" or name.startswith("src/")):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(change(text))


def own_repository(folder):
    """Returns the variables for a Maven repository in `folder`. It links to the cache's downloads, and keeps an installed client to itself."""
    (folder / "maven").mkdir(exist_ok=True)
    for group in LIBRARIES.glob("maven/[!.]*"):
        if not (folder / "maven" / group.name).exists():
            (folder / "maven" / group.name).symlink_to(group)
    return {"MAVEN_OPTS": " ".join([os.environ.get("MAVEN_OPTS", ""), f"-Dmaven.repo.local={folder}/maven", *QUICK])}
