"""The cases of client_cases.yaml."""

import pathlib

import yaml

CASES = yaml.safe_load((pathlib.Path(__file__).resolve().parents[1] / "client_cases.yaml").read_text())
