"""The cases of client_cases.yaml."""

import pathlib

import yaml

CASES = yaml.safe_load(pathlib.Path(__file__).with_suffix(".yaml").read_text())
