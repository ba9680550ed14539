"""Fixtures for the pytest files of this folder (docs/internals/testing.md)."""

import pytest
from lib.nodes import cluster


@pytest.fixture(scope="session")
def shared_nodes():
    """Three nodes for tests that harm none. Each test uses limit names of its own."""
    with cluster(3) as nodes:
        yield nodes
