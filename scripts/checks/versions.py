"""Every package and every command in the docs has the version of CMakeLists.txt, which is newer than the last release's once the product
has changed. The program, the Debian package and the archives read it there. With --write, this copies it to all other places."""

import re
import sys

from common import LAST_RELEASE, ROOT, git, report
from new_files import all_files

NUMBER = r"\d+\.\d+\.\d+"
# What comes before the version. Go has none but a git tag. The chart's appVersion is the image's tag.
MANIFESTS = {
    "package.json": ['^  "version": "'],
    "clients/node/package.json": ['^  "version": "'],
    "clients/python/pyproject.toml": ['^version = "'],
    "clients/java/pom.xml": ["^  <version>"],
    "deploy/chart/Chart.yaml": ["^version: ", "^appVersion: "],
    "deploy/sidecar.yaml": ["/brigade:"],
}
# A package's file, an image's tag, or a Maven dependency.
IN_PAGES = r"\bbrigade(?:[-_]client|-chart|-sidecar)?(?:[-_:]|</artifactId><version>)"
HISTORY = ("CHANGELOG.md", "docs/reference/operations.md")
PRODUCT = ("src", "sim", "schema", "clients", "deploy")


def project_version(cmake_lists: str) -> str:
    found = re.search(rf"^project\(brigade VERSION ({NUMBER})", cmake_lists, re.MULTILINE)
    if not found:
        sys.exit("versions: CMakeLists.txt has no `project(brigade VERSION X.Y.Z`")
    return found[1]


def is_newer(version: str, than: str) -> bool:
    return [int(part) for part in version.split(".")] > [int(part) for part in than.split(".")]


def file_violations(name: str, version: str, writes: bool) -> list[str]:
    text = wanted = (ROOT / name).read_text()
    found = []
    for before in MANIFESTS.get(name, [IN_PAGES]):
        wanted, count = re.subn(f"({before}){NUMBER}", rf"\g<1>{version}", wanted, flags=re.MULTILINE)
        if name in MANIFESTS and count != 1:
            found.append(f"{name}: expected one version after {before}")
    if wanted != text and writes:
        (ROOT / name).write_text(wanted)
    elif wanted != text:
        found.append(f"{name} has another version than {version}: run python3 scripts/checks/versions.py --write")
    return found


def violations(writes: bool) -> list[str]:
    version = project_version((ROOT / "CMakeLists.txt").read_text())
    found = []
    for name in all_files():
        if name in MANIFESTS or (name.endswith(".md") and name not in HISTORY):
            found += file_violations(name, version, writes)
    if re.findall(r"^## (.*)", (ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)[:1] != [version]:
        found.append(f"CHANGELOG.md does not begin with the section {version}")
    released = git("show", f"{LAST_RELEASE}:CMakeLists.txt")
    if released and git("diff", "--name-only", LAST_RELEASE, "--", *PRODUCT) and not is_newer(version, project_version(released)):
        found.append(f"the product has changed since release {LAST_RELEASE}: raise the version in CMakeLists.txt")
    return found


if __name__ == "__main__":
    report("versions", violations(writes="--write" in sys.argv))
