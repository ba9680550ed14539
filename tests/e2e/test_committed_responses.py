"""In a serverless function, a Go handler or a servlet commits its response by the same steps as elsewhere, although its end is held."""

import http.client
import itertools
import pathlib
import re

import pytest
from lib.faulty_relay import Relays
from lib.nodes import PATIENCE, Node, until
from test_billing_shops import KEYS, exchange, folder, node, open_shop

__all__ = ["folder", "node"]  # fixtures

EVERYWHERE = ["flush,header,201", "204,flush,header,200", "204,flush,throw", "length,write,header,201", "length,write,flush,throw"]
GO = ["length,write,write", "length,copy,copy,copy", "length,copy", "empty,flush,header,201,write", "304,write"]
COMMITS = ["redirect", "print,redirect", "error", "print,closeWriter", "204,closeWriter", "length,print", "forward"]
AFTERWARDS = ["print,flush", "header,201", "redirect", "error", "reset", "resetBuffer", "forward", "contextForward"]
SERVLET = [*map(",".join, itertools.product(COMMITS, AFTERWARDS)), "write,close,header,201", "204,close,throw", "redirect,throw",
           "include,write,header", "length,reset,write,write", "write,resetBuffer,length,header,write", "print,forward", "print,contextForward",
           "write,length,header", "write,length,header,write", "print,length,print", "write,length", "forward,throw"]
STEPS = {"go": GO, "tomcat": [*SERVLET, "write,write,length"], "jetty": [*SERVLET, "utf8,length,accents,header"]}


def observe(shop: tuple[int, Relays], log: pathlib.Path, method: str, path: str) -> tuple[object, str]:
    """What the visitor and the handler see. The text of an error page is the container's."""
    key = next(KEYS)
    answer: object
    try:
        _, reply, text = exchange(shop, method, f"{path}&name={key}", {"X-Api-Key": key})
        answer = (reply.status, reply.status < 400 and text, *map(reply.getheader, ("Location", "X-Late", "Set-Cookie")))
    except (http.client.HTTPException, ConnectionError):
        answer = "broken"
    return answer, until(lambda: re.search(rf"saw {key} (.*)\.\n", log.read_text()), "the handler has ended")[1]


@pytest.mark.parametrize("folder", ["go", "tomcat", "jetty"], indirect=True)
def test_a_held_response_behaves_as_a_sent_one(folder: pathlib.Path, node: Node) -> None:
    paths = [f"/steps?do={steps}" for steps in EVERYWHERE + STEPS[folder.name]]
    if folder.name != "go":
        paths += [f"/dispatched{path}" for path in paths]

    def observations(**environment: str) -> dict[tuple[str, str], tuple[object, str]]:
        with open_shop(folder, [node], int(1000 * PATIENCE), **environment) as shop:
            return {case: observe(shop, folder / "log", *case) for case in itertools.product(("GET", "HEAD"), paths)}

    sent, held = observations(), observations(AWS_LAMBDA_FUNCTION_NAME="shop")
    differences = [f"{case}: {held[case]}, not {sent[case]}" for case in sent if held[case] != sent[case]]
    assert not differences, "\n".join(differences)
