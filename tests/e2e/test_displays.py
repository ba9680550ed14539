"""What real nodes show of a server's load, of their first seconds of traffic, and of a regional key."""

import re
import time

import pytest
from lib.browser import CHROMIUM, browser
from lib.decisions import peek
from lib.nodes import Node, ask, cluster, until
from test_regions import regions

LIMITS = "limits: [{name: shop, rate: 1000/s, adapt: {per: node}}]"


def serve(node: Node) -> None:
    if ask(node, {"limit": "shop"})[0] == 200:
        ask(node, {"limit": "shop", "outcomes": [{"outcome": "ok", "latency_ms": 700}]}, "/v1/report")


def test_every_view_has_the_request_time_of_another_nodes_server() -> None:
    with cluster(2, "--shards", "1", limits=LIMITS) as (asked, serving):
        def shows(*words: str) -> bool:
            serve(serving)
            text = asked.cli(*words)
            return bool(re.search(r"CPU +MEMORY +NETWORK +REQUEST TIME", text) and re.search(r"^n2 .* \d+% +\d+% +\S+ .bit/s +(6[5-9]|7[0-4])\d ms", text, re.MULTILINE))

        for words in (["members"], ["status"], ["top", "--once"], ["explain", "shop"]):
            until(lambda words=words: shows(*words), f"{words} shows it")
        if CHROMIUM is None:
            pytest.skip("chromium is not installed")
        with browser() as page:
            page.open(f"http://{asked.http}/")
            page.shows("Shares and loans")
            for table in ("members", "shares-now"):
                until(lambda table=table: serve(serving) or re.search(r"n2.*\s(6[5-9]|7[0-4])\d\b", page.run(f"document.getElementById('{table}').innerText")), table)
            page.fits()
            assert not page.errors, page.errors
        until(lambda: not any(one["load"]["server_request_ms"] for one in asked.get("/v1/members")["members"]), "an idle server has no request time")


def test_a_watched_chart_has_points_shorter_than_a_minute() -> None:
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        def spans() -> list[int]:
            ask(node, {"limit": "shop"})
            node.get("/v1/status")
            return [point["until_ms"] - point["from_ms"] for point in node.get("/v1/history/shop")["points"] if point["admitted_per_s"]]

        until(lambda: sum(span < 10_000 for span in spans()) >= 3, "three short points")


def test_the_page_marks_the_time_in_which_nobody_watched() -> None:
    if CHROMIUM is None:
        pytest.skip("chromium is not installed")
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,), browser() as page:
        node.get("/v1/status")
        time.sleep(6)
        until(lambda: ask(node, {"limit": "shop"})[0] == 200, "a request is admitted")
        page.open(f"http://{node.http}/")
        page.shows("not sampled each second")
        assert page.run("document.querySelectorAll('#traffic-chart svg .gap').length") >= 1 and not page.errors, page.errors


def test_a_regional_key_counts_what_other_regions_hold() -> None:
    with regions(("us", "eu", "ap"), 0, "--shards", "1") as (nodes, _):
        nodes[0].cli("limit", "apply", "-", stdin="limits: [{name: slow, per: key, rate: 100/m, regional: true}]")
        for node in nodes:
            until(lambda node=node: peek(node, "slow", "other")[0], f"{node.name} serves")
        told = [ask(node, {"limit": "slow", "key": "ann"})[2].get("remaining") for node in nodes for _ in range(2)]
        assert all(one is None or 90 <= one < 100 for one in told) and any(told), told
