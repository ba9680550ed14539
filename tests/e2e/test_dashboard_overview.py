"""The top of the dashboard, in a browser: health marks, the chart, and customers' quotas."""

import signal
from collections.abc import Iterator
from pathlib import Path

import pytest
from lib.browser import CHROMIUM, Page, browser
from lib.decisions import decided
from lib.nodes import Node, ask, cluster, until
from test_bad_nodes import await_safe, three
from test_ceilings import servers
from test_overload import flood
from test_waiting_views import waiters

MARKUP = '<img src=x onerror="alert(1)">' + "x" * 100
LIMITS = """limits:
  - {name: calls, per: key, mode: shared, window: year, burst: 1000, keys: {acme: {burst: 100000}}}
  - {name: exports, per: key, window: year, burst: 10, overage: 2, mode: strict}
  - {name: whole, window: year, burst: 200, mode: strict}
"""
SOONER_THAN_A_MINUTE = 40  # the page must notice a change of the cluster, and not wait for its turn


@pytest.fixture(scope="module")
def page() -> Iterator[Page]:
    if CHROMIUM is None:
        pytest.skip("chromium is not installed")
    with browser() as tab:
        yield tab
        assert not tab.errors, tab.errors


def spend(node: Node, limit: str, key: str, cost: int, status: int = 200) -> None:
    body = {"limit": limit, "cost": cost} | ({"key": key} if key else {})
    assert decided(node, body)[0] == status, body


def each(page: Page, selector: str, field: str) -> list[str]:
    return page.run(f"[...document.querySelectorAll('{selector}')].map((one) => one.{field})")


def test_the_overview_and_quotas_that_a_recovery_withholds(page: Page) -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as (node, lost):
        for number in range(9):
            spend(node, "calls", f"small-{number}", 1)
        spend(node, "calls", "acme", 5000)
        spend(node, "calls", MARKUP, 850)
        node.cli("credit", "exports", "--key", "bob", "--add", "3", "--id", "order-1")
        spend(node, "exports", "bob", 15)
        spend(node, "whole", "", 58)
        page.open(f"http://{node.http}/")
        page.shows("2 nodes are up",
                   "bob exports · 3 from credit, 2 overage 150 15 10 used up",
                   f"{MARKUP} calls 85 850 1,000", "all requests whole 29 58 200", "acme calls 5 ")
        until(lambda: "are not checked" not in page.text(), "the quotas are checked")
        assert "lost quota" not in page.text()
        bars = each(page, ".track div", "style.width")
        assert bars == ["100%", "85%", "29%", "5%"] + ["0.1%"] * 4
        assert not page.run("document.images.length")
        page.fits()

        spend(node, "exports", "bob", 3, 429)
        page.shows("1 limit refuses exports", "admitted (13 in all)")
        page.run("{const choice = document.getElementById('charted'); choice.value = 'exports';"
                 "choice.dispatchEvent(new Event('change'))}")
        page.shows("admitted (1 in all) refused (1 in all)")

        lost.end(signal.SIGKILL)
        page.shows("1 of 2 nodes is up n2 down", "Requests get no answer", "Quotas are not checked")
        until(lambda: node.run("recover", "--all", "--withhold", "10", "--yes")[0] == 0, "recovery")
        page.shows("Customers have lost quota", "up to 10 % of their quota in ", "Requests get answers",
                   within=SOONER_THAN_A_MINUTE)
        assert sorted(each(page, ".health.warn a", "text")) == ["calls", "exports", "whole"]
        page.fits()


def test_the_page_says_which_quotas_it_left_out(page: Page) -> None:
    limits = "".join(f"  - {{name: q{i}, per: key, window: year, burst: 9}}\n" for i in range(53))
    with cluster(1, "--shards", "1", limits="limits:\n" + limits) as (node,):
        spend(node, "q52", "acme", 3)
        page.open(f"http://{node.http}/")
        page.shows("3 quotas were not checked", "Only 10 busy quotas", "acme q52 33 3 9")
        asked = page.run("performance.getEntriesByType('resource').map(({name}) => name)")
        assert sum("/v1/usage/" in path and "top=" in path for path in asked) == 10


def test_the_page_names_a_slow_disk_and_a_wrong_clock(page: Page, tmp_path: Path) -> None:
    with three(tmp_path) as (first, second, third):
        first.cli("limit", "apply", "-", stdin=LIMITS)
        await_safe(first)
        second.slow.touch()
        third.clock.set("2027-02-10T13:00:00")
        for i in range(20):
            spend(first, "exports", f"customer-{i}", 1)
        page.open(f"http://{first.http}/")
        page.shows("2 nodes need attention", "n2 has a slow disk", "n3 has a clock that is", "s ahead")


def test_the_page_names_an_overloaded_node_until_the_flood_ends(page: Page) -> None:
    with cluster(1, "--shards", "2", limits="limits: [{name: calls, per: key, window: year, burst: 1000000, mode: strict}]") as (node,):
        page.open(f"http://{node.http}/")
        page.shows("Requests get answers")
        assert "needs attention" not in page.text()
        with flood.Flood([node.ports["redis"]], flood.redis("BRIGADE.ACQUIRE calls KEY {key}"), 90, 500) as clients:

            def is_marked() -> bool:
                clients.offer(1e12, 0.5)
                return "1 node needs attention n1 is overloaded" in page.text()

            until(is_marked, "the page marks the node")
        until(lambda: "needs attention" not in page.text(), "the mark goes")


def test_the_page_shows_waiting_requests_and_a_pause(page: Page) -> None:
    limits = "limits: [{name: partner, rate: 100/s, burst: 100, max_pause: 1h, queue: {max_wait: 1h}}]"
    with cluster(1, limits=limits) as nodes:
        until(lambda: ask(nodes[0], {"limit": "partner", "for_ms": 1_800_000}, "/v1/pause")[0] == 200, "the limit is paused")
        with waiters(nodes, "partner", 3):
            page.open(f"http://{nodes[0].http}/")
            page.shows(", 3 waiting, the longest for")
            page.shows("burst 100, paused until")
            page.run("document.querySelector('#limits summary').click()")
            page.shows("the whole limit")


@pytest.mark.parametrize(("terms", "kind"), [("", "ceilings only"), ("rate: 100000/s, burst: 100000,", "spread")], ids=["no rate", "a rate"])
def test_the_page_plots_each_server_and_its_ceiling(page: Page, terms: str, kind: str) -> None:
    name = "a-long-name-" * 8
    with servers(2) as [(healthy, _), (full, server)]:
        healthy.cli("limit", "apply", "-", stdin=f"limits: [{{name: {name}, {terms} adapt: {{per: node, watch: app}}}}]")
        server.trouble = "memory"
        page.open(f"http://{healthy.http}/")

        def is_plotted() -> bool:
            for node in (healthy, full):
                ask(node, {"limit": name})
            admitted = each(page, "#servers polyline.admitted", "getBBox().y < 100")
            return admitted == [True, True] and bool(each(page, "#servers polyline.ceiling", "tagName"))

        until(is_plotted, "both servers admit, and one has a ceiling")
        page.shows("n1 no ceiling", "n2 ceiling ", f"{name} {kind} adapts at each node", "Shares and loans")
        page.fits()
        page.click("#limits summary")
        page.shows("Ceilings")
        assert not any(word in page.text() for word in ("NaN", "undefined", "null"))
        page.fits()
        page.open("about:blank")


def test_a_starting_node_says_what_it_lacks_and_who_is_absent(page: Page) -> None:
    with cluster(2, "--shards", "2", limits=LIMITS) as (node, other):
        for one in (other, node):
            one.end(signal.SIGKILL)
        node.start()
        until(lambda: node.run("status")[0] == 0, "it answers")
        page.open(f"http://{node.http}/#limit=calls")
        page.shows("This node does not know all limits yet", "1 of 2 nodes is up", "n2 is gone")
        assert "No limit is declared" not in page.text()
        other.start()
        page.shows("2 nodes are up", "calls slow per key")
        until(lambda: "know all limits" not in page.text(), "the warning goes")
        until(lambda: ask(node, {"limit": "<b>cals"}) and "do not exist, such as ?b?cals" in page.text(), "the unknown limit is named")
        page.open("about:blank")
