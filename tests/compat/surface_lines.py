"""The form of a surface: one line of text for each thing that a release offers, and for each argument that it requires."""

from collections.abc import Iterator
from typing import Any

from three_nodes import RedisError

REQUIRES = " requires "  # in a line of the surface: CALLABLE requires ARGUMENT
NOT_OFFERED = " -> "  # WHAT WAS TRIED -> WHAT CAME INSTEAD: never recorded


def shape(value: Any, path: str = "", depth: int = 9) -> Iterator[str]:
    """Every field, and its type. A whole number may not become a fraction: typed readers refuse that."""
    if isinstance(value, dict):
        for name, inner in value.items():
            yield f"{path}.{name}"
            if depth > 1:
                yield from shape(inner, f"{path}.{name}", depth - 1)
    elif isinstance(value, list):
        yield f"{path} is a list"
        for inner in value:
            yield from shape(inner, f"{path}[]", depth)
    elif value is not None:
        kinds = {bool: ["boolean"], int: ["number", "whole number"], float: ["number"], str: ["string"]}[type(value)]
        yield from (f"{path} is a {kind}" for kind in kinds)


def redis_shape(reply: Any) -> str:
    if isinstance(reply, RedisError):
        return "-" + reply.split()[0]
    if isinstance(reply, list):
        return "[" + " ".join(map(redis_shape, reply)) + "]"
    return {int: "integer", str: "string", dict: "map", type(None): "nil"}[type(reply)]
