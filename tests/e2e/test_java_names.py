"""The Java client tries every address of a name. Its resolver, unlike those of the other languages, takes a hosts file of the test's."""

import contextlib
import pathlib
import socket

import pytest
from lib import language_drivers
from lib.nodes import HOST, PATIENCE, Node, until

DOWN = "127.0.0.2"


@pytest.mark.parametrize("first", ["refuses", "is silent"])
def test_a_name_whose_first_address_is_down(shared_nodes: list[Node], tmp_path: pathlib.Path, first: str) -> None:
    if not language_drivers.is_installed("java"):
        pytest.skip("java is not installed")
    language_drivers.build()
    port = shared_nodes[0].ports["redis"]
    (tmp_path / "hosts").write_text(f"{DOWN} nodes.test\n{HOST} nodes.test\n")
    java, *words = language_drivers.DRIVERS["java"]
    with contextlib.ExitStack() as stack:
        if first == "is silent":  # the system ignores further connections while the backlog is full
            stack.enter_context(socket.create_server((DOWN, port), backlog=0))
            stack.enter_context(socket.create_connection((DOWN, port), PATIENCE))
        client = language_drivers.Driver("java", [java, f"-Djdk.net.hosts.file={tmp_path}/hosts", *words])
        stack.callback(client.end)
        request = {"key": first, "max_burst": 9, "count": 1, "period": 1}
        client.do("open", nodes=[f"nodes.test:{port}"])
        until(lambda: client.do("throttle", **request)["decided"], "the second address decides")
        client.do("open", nodes=[f"unknown.test:{port}"])
        assert not client.do("throttle", **request)["decided"]
