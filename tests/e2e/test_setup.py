"""scripts/setup installs only what is missing, and its cache serves several clones. The real package managers would change
this machine, so small programs note their calls."""

import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
HARMLESS = ("bash", "dirname", "env", "cat", "grep", "sed", "sort", "mkdir", "touch", "sleep")
MICROMAMBA = 'sleep 0.3; mkdir -p "$4/bin"; echo "$*" >"$4/bin/helm"'


class Machine:
    def __init__(self, folder):
        self.folder, self.path = folder, folder / "bin"
        self.path.mkdir()
        (folder / "calls").touch()
        for name in HARMLESS:
            (self.path / name).symlink_to(shutil.which(name))
        (self.path / "python3").symlink_to(sys.executable)
        self.stub("g++", "echo 'g++ (GCC) 16.1.0'")
        self.stub("cmake", "echo cmake version 4.10.0")
        self.stub("id", "echo 1000")
        self.stub("sudo", '[ "$1" != tee ] || cat')

    def stub(self, name, code):
        (self.path / name).write_text(f'#!/bin/sh\necho "{name} $*" >>{self.folder}/calls\n{code}\n')
        (self.path / name).chmod(0o755)

    def has_packages(self, *names):
        self.stub("dpkg-query", "".join(f"echo installed {name}:amd64\n" for name in ("ca-certificates", *names)))
        for name, code in (("dpkg", "echo amd64"), ("apt-get", ""), ("flock", "")):
            self.stub(name, code)

    def calls(self, *programs):
        return [line for line in (self.folder / "calls").read_text().splitlines() if line.startswith(programs)]

    def clone(self, name):
        if not (root := self.folder / name).exists():
            shutil.copytree(ROOT / "scripts", root / "scripts")
            for part in ("clients", "tests"):
                (root / part).symlink_to(ROOT / part)
        return root

    def setup(self, *words, clone="first", script="setup", **variables):
        done = subprocess.run([self.clone(clone) / "scripts" / script, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False, env={"PATH": str(self.path), "HOME": str(self.folder), **variables})
        return done.returncode, done.stdout


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_without_apt_it_names_the_other_ways(machine):
    code, said = machine.setup()
    assert code == 2 and all(words in said for words in ("docker build .", "BRIGADE_NO_INSTALL=system", "librocksdb-dev"))
    assert machine.setup(BRIGADE_NO_INSTALL="system")[0] == 0
    assert not machine.calls("sudo")


def test_old_toolchains_are_named_before_anything_is_installed(machine):
    machine.has_packages()
    machine.stub("g++", "echo 'g++ (Debian 12.2.0-14) 12.2.0'")
    machine.stub("g++-16", "echo 'g++-16 (GCC) 16.1.0'")
    assert machine.setup(CXX="g++-16", BRIGADE_NO_INSTALL="1")[0] == 0
    assert machine.setup("network", BRIGADE_NO_INSTALL="1")[0] == 0
    for name in ("cmake", "python3"):
        (machine.path / name).unlink()
    machine.stub("python3", '[ "$1" = --version ] && echo Python 3.9.2')
    for script in ("setup", "demo", "test"):
        code, said = machine.setup(script=script)
        assert code == 2 and "scripts/toolchains" in said
        assert [line.strip() for line in said.splitlines() if "found" in line] == [
            "python3 3.15 or later (found: 3.9.2)", "g++ 16 or later (found: 12.2.0)", "cmake 4.4 or later (found: none)"]
    assert not machine.calls("sudo", "apt-get")


def test_looking_changes_nothing(machine):
    machine.has_packages("iproute2", "e2fsprogs")
    machine.stub("micromamba", MICROMAMBA)
    code, said = machine.setup("network", "helm", BRIGADE_NO_INSTALL="1")
    assert code == 0 and "missing: nftables" in said and "missing: kubernetes-helm" in said and "iproute2" not in said
    code, said = machine.setup("--list", "helm")
    assert code == 0 and "kubernetes-helm" in said and f"{machine.folder}/.cache/brigade" in said and "nftables" not in said
    assert machine.setup("network", "nothing")[0] == 2
    assert not machine.calls("sudo", "apt-get", "micromamba")


def test_apt_gets_only_what_is_missing(machine):
    machine.has_packages("iproute2", "e2fsprogs", *machine.setup("--list", "build")[1].rpartition("system:")[2].split())
    assert machine.setup()[0] == 0 and not machine.calls("sudo", "apt-get")
    assert machine.setup("network")[0] == 0
    (call,) = (call for call in machine.calls("sudo") if "apt-get install" in call)
    assert call.endswith("--no-remove --no-install-recommends nftables")
    machine.stub("sudo", "exit 100")
    assert machine.setup("network")[0] != 0


def test_clones_share_a_tool_only_if_their_pins_are_equal(machine):
    machine.has_packages()
    machine.stub("micromamba", MICROMAMBA)
    pins, clones = machine.clone("older") / "scripts/tools", ("first", "second", "older")
    pins.write_text(pins.read_text().replace("kubernetes-helm=", "kubernetes-helm=0."))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert list(pool.map(lambda name: machine.setup("helm", clone=name)[0], clones)) == [0, 0, 0]
    assert len(machine.calls("micromamba")) == 2
    assert ["helm=0." in (machine.clone(name) / "build/tools/bin/helm").read_text() for name in clones] == [False, False, True]


def test_a_failed_install_fails_and_is_not_remembered(machine):
    machine.has_packages()
    helm = machine.clone("first") / "build/tools/bin/helm"
    assert "missing: helm, which needs micromamba" in machine.setup("helm")[1]
    machine.stub("micromamba", f"{MICROMAMBA}; echo no space left; exit 1")
    code, said = machine.setup("helm")
    assert code == 1 and "no space left" in said and not os.path.lexists(helm)
    machine.stub("micromamba", MICROMAMBA)
    assert machine.setup("helm")[0] == 0 and helm.exists()
