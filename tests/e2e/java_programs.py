"""Builds the Java client, and fetches the libraries of the tests' Java programs into the build's own Maven repository."""

import fcntl
import os
import pathlib
import shutil
import subprocess
import tempfile

from shown_commands import parts, shown_file

ROOT = pathlib.Path(__file__).resolve().parents[2]
DRIVERS = ROOT / "tests/e2e/client_drivers"
HOME = ROOT / "build/libraries/java"
CLASS_PATH = f"{HOME}:{HOME}/*"
# A program that runs for seconds needs no optimising compiler.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
MAVEN = {"MAVEN_OPTS": " ".join([f"-Dmaven.repo.local={ROOT}/build/libraries/maven", *QUICK])}


def maven(folder, *words):
    subprocess.run(["mvn", "-B", "-q", *words], cwd=folder, env={**os.environ, **MAVEN}, check=True, stdout=2)


def is_installed():
    return all(map(shutil.which, ("javac", "mvn")))


def build():
    """Does only what is out of date. The first time, Maven needs its registry."""
    HOME.mkdir(parents=True, exist_ok=True)
    with open(HOME / "built", "a+") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        sources = sorted([*(ROOT / "clients/java/src").rglob("*.java"), *DRIVERS.glob("*.java"), DRIVERS / "pom.xml"])
        wanted = "".join(path.read_text() for path in sources)
        stamp.seek(0)
        if stamp.read() == wanted:
            return
        stamp.truncate(0)
        for old in HOME.glob("*.jar"):
            old.unlink()
        subprocess.run([ROOT / "scripts/java_client", HOME], check=True, stdout=2)
        shutil.copy(DRIVERS / "pom.xml", HOME)
        maven(HOME, "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies", f"-DoutputDirectory={HOME}")
        subprocess.run(["javac", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", CLASS_PATH, "-d", HOME, *DRIVERS.glob("*.java")], check=True)
        stamp.write(wanted)


def write_spring_example(folder, change=lambda text: text):
    for _, text, *_ in parts((ROOT / "clients/java/README.md").read_text()):
        if (name := shown_file(text)) and (name == "pom.xml" or name.startswith("src/")):
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(change(text))


def fetch_spring():
    """So that no test waits for the registry."""
    with tempfile.TemporaryDirectory() as folder:
        write_spring_example(pathlib.Path(folder))
        maven(folder, "spring-boot:run", "-Dspring-boot.run.skip")
