"""What a release publishes for Kubernetes, and the workflows that make it."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).resolve().parents[2]
WORKFLOWS = {path.stem: yaml.safe_load(path.read_text()) for path in (ROOT / ".github/workflows").iterdir()}
VERSION = re.findall(r"project\(brigade VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[0]


def pack(folder, image):
    return subprocess.run([ROOT / "scripts/kubernetes_packages", folder], env=os.environ | {"IMAGE": image}, capture_output=True, text=True, check=False)


def step_of_publishing(word):
    (step,) = (step for step in WORKFLOWS["release"]["jobs"]["publish"]["steps"] if word in step.get("run", "") + step.get("uses", ""))
    return step


def test_the_chart_and_the_sidecar_name_the_image_that_the_workflow_pushes(tmp_path):
    if not shutil.which("helm"):
        pytest.skip("helm is not installed: run scripts/setup helm")
    image = WORKFLOWS["release"]["env"]["IMAGE"].replace("${{ github.repository }}", "Owner/Brigade")
    (tag,) = re.findall(r"--push --tag (\S+)", step_of_publishing("--push")["run"])
    pushed = subprocess.check_output(["bash", "-c", f"printf %s {tag}"], env={"IMAGE": image, "GITHUB_REF_NAME": f"v{VERSION}"}, text=True)
    assert pushed == f"ghcr.io/owner/brigade:{VERSION}"

    assert pack(tmp_path, image).returncode == 0
    chart = subprocess.check_output([shutil.which("helm"), "template", tmp_path / f"brigade-chart-{VERSION}.tgz", "--set=secret=keys"],
                                    text=True, env={"HOME": str(tmp_path), "KUBECONFIG": str(tmp_path / "none")})
    assert re.findall(r'image: "(.*)"', chart) == [pushed, pushed], "the nodes and the upgrade check"
    sidecar = yaml.safe_load((tmp_path / f"brigade-sidecar-{VERSION}.yaml").read_text())
    assert sidecar["spec"]["template"]["spec"]["initContainers"][0]["image"] == pushed


@pytest.mark.parametrize(("image", "code"), [("", 0), ("localhost:5000/a/b", 0), ("brigade:1", 2), ("a/b@sha256:0", 2), ("https://a/b", 2)])
def test_an_image_is_a_repository_without_a_tag(tmp_path, image, code):
    done = pack(tmp_path, image)
    assert (done.returncode, "without a tag" in done.stderr, len(list(tmp_path.iterdir()))) == ((2, True, 0) if code else (0, False, 2))


def test_a_private_repository_attests_nothing():
    """GitHub refuses that on most plans, which would end the job before it publishes."""
    assert step_of_publishing("attest")["if"] == "github.event.repository.visibility == 'public'"


def test_every_action_is_pinned_to_one_commit():
    used = {step["uses"] for workflow in WORKFLOWS.values() for job in workflow["jobs"].values() for step in job["steps"] if "uses" in step}
    assert [one for one in used if not re.search(r"@[0-9a-f]{40}$", one)] == []
    assert len({one.partition("@")[0] for one in used}) == len(used)
