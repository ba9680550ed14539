"""The dashboard, in a browser, shows no zero or "none" for what it did not ask, may not see or failed to get."""

import json
import re
import signal
import subprocess
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lib.browser import CHROMIUM, Page, browser
from lib.decisions import decided
from lib.nodes import BRIGADE, HOST, Node, ask, cluster, until, wall_time
from lib.proxy_recipes import nginx_arguments, proxies

pytestmark = pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")

# Idle limits are listed by name, so those that begin with z are left out of the page's status.
LIMITS = """limits:
  - {name: login, per: key, rate: 1/d, burst: 1, mode: strict}
  - {name: orders, in_flight: 40}
  - {name: pool, rate: 90/s, burst: 90, spread: true}
  - {name: thirds, rate: 200/s, burst: 200, spread: true}
  - {name: z-idle, rate: 2/h, burst: 2}
  - {name: z-quota, per: key, window: year, burst: 5, mode: strict}
  - {name: z-trial, per: key, window: year, burst: 5, mode: strict}
""" + "".join(f"  - {{name: tenant-{i}, per: key, rate: 100/s}}\n" for i in range(300))
STRICT = ("login", "z-quota", "z-trial")
RATED_OVER = 10  # refreshes
COUNT_REFRESHES = """window.refreshes = 0;
new PerformanceObserver((list) => refreshes += list.getEntries().filter(({name}) => /status.top=\\d{1,3}$/.test(name)).length)
    .observe({type: 'resource'});"""


@pytest.fixture(scope="module")
def users(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("users") / "users.yaml"
    file.write_text("anonymous: [operate]\nusers:\n")
    return file


@pytest.fixture(scope="module")
def tokens(users: Path) -> dict[str, str]:
    return {name: subprocess.run([BRIGADE, "user", "new", name, users, "--may", "read", "--keys", keys],
                                 capture_output=True, text=True, check=True).stdout.strip()
            for name, keys in (("support", "acme*"), ("helpdesk", "*"))}


@pytest.fixture(scope="module")
def nodes(users: Path, tokens: dict[str, str]) -> Iterator[list[Node]]:
    assert tokens
    with cluster(3, "--shards", "2", "--users", str(users), limits=LIMITS) as started:
        for i in range(60):
            spend(started[0], f"tenant-{i}", "busy", 10)
        spend(started[0], "z-quota", "acme", 5)
        spend(started[0], "z-trial", "guest-7", 1)
        spend(started[0], "pool", "")  # of many limits, only those in use have a history of their shares
        yield started
        for node in started:
            node.end(signal.SIGKILL)  # a clean stop takes seconds


@pytest.fixture(scope="module")
def tab() -> Iterator[Page]:
    with browser() as one:
        one.tell("Page.addScriptToEvaluateOnNewDocument", source=COUNT_REFRESHES)
        yield one


@pytest.fixture
def page(tab: Page, nodes: list[Node]) -> Iterator[Page]:
    """The first node's page. It stays loaded from one test to the next."""
    tab.look(1280, 900)
    tab.open(f"http://{nodes[0].http}/#")
    tab.shows("live, brigade")
    yield tab
    assert not tab.errors, tab.errors
    assert not re.search("NaN|undefined", tab.text()), tab.text()


def spend(node: Node, limit: str, key: str, cost: int = 1, status: int = 200) -> None:
    once = {"id": str(wall_time())} if limit in STRICT else {}
    assert decided(node, {"limit": limit, "cost": cost} | ({"key": key} if key else {}) | once)[0] == status, (limit, key)


def go(page: Page, **fields: str) -> None:
    page.run(f"location.hash = {json.dumps(urllib.parse.urlencode(fields))}")


def reload(page: Page) -> None:
    page.run("window.isOld = true; location.reload()")
    until(lambda: page.text() and not page.run("window.isOld"), "the page is loaded again")


def texts(page: Page, selector: str) -> list[str]:
    found = page.run(f"[...document.querySelectorAll({json.dumps(selector)})].map((one) => one.innerText)")
    return [" ".join(text.split()) for text in found]


def link(selector: str, text: str) -> str:
    return f"[...document.querySelectorAll('{selector} a')].find((one) => one.textContent === {json.dumps(text)})"


def is_in_view(page: Page, selector: str) -> bool:
    return bool(page.run(f"{{const box = document.querySelector('{selector}')?.getBoundingClientRect();"
                         "box?.height > 0 && box.top > -1 && box.bottom <= innerHeight}"))


def await_refreshes(page: Page, count: int) -> None:
    wanted = page.run("refreshes") + count
    until(lambda: page.run("refreshes") >= wanted, "the page refreshes")


def test_a_lookup_finds_a_quiet_quota_among_300_limits(page: Page) -> None:
    page.shows("acme z-quota")
    page.run(f"{link('#nearest', 'acme')}.click()")
    page.shows("1 of 303 limits with keys refuses this key", "renews ")
    assert page.run("location.hash") == "#limit=z-quota&key=acme"
    assert texts(page, ".card h3 a")[0] == "z-quota"


def test_a_key_is_listed_as_it_is_typed_and_a_lookup_names_a_difference(page: Page, nodes: list[Node]) -> None:
    keys = ["CORP\\alice", "two  spaces", "bob "]
    for key in keys:
        spend(nodes[0], "login", key)
        spend(nodes[0], "login", key, status=429)
    go(page, limit="login")
    until(lambda: set(keys) <= set(page.run("[...document.querySelectorAll('.limit a')].map((one) => one.innerText)")), "the keys are listed")
    assert set(texts(page, ".limit q")) == {"bob"}
    page.type_into("key", "CORP\\\\alice ")
    page.press_enter()
    page.shows("This key has a space at its start or end and a doubled backslash, so it is not the key CORP\\alice.")
    page.click("#customer-spelling a")
    page.shows("1 of 303 limits with keys refuses this key")


def test_the_focus_follows_its_customer_when_a_list_reorders(page: Page, nodes: list[Node]) -> None:
    def refuse(key: str, times: int) -> None:
        for _ in range(times):
            spend(nodes[0], "tenant-1", key, 1000, 429)

    refuse("ann", 2)
    refuse("ben", 1)
    go(page, limit="tenant-1")
    page.shows("Refused most key requests ann 2 ben 1")
    page.run(f"{link('.limit', 'ann')}.focus()")
    refuse("ben", 2)
    page.shows("Refused most key requests ben 3 ann 2")
    assert page.run("document.activeElement.textContent") == "ann"


def test_a_new_limits_chart_begins_when_it_is_declared(page: Page, nodes: list[Node]) -> None:
    declared_ms = 1000 * wall_time()
    nodes[1].cli("limit", "apply", "-", stdin="limits: [{name: z-chart, per: key, rate: 1000/s}]")
    for _ in range(50):
        spend(nodes[1], "z-chart", "acme")
    go(page, chart="z-chart")
    page.shows("admitted (50 in all)")
    first = next(point for point in nodes[0].get("/v1/history/z-chart")["points"] if point["admitted_per_s"])
    assert first["from_ms"] >= declared_ms - 1000, (first, declared_ms)  # no point is shorter than a second


@pytest.mark.parametrize("limit", ["z-new", "z-idle"])
def test_one_burst_of_refusals_is_shown(page: Page, nodes: list[Node], limit: str) -> None:
    until(lambda: page.run("refreshes") > RATED_OVER, "the first status, which has all limits, is no longer used")
    nodes[0].cli("limit", "apply", "-", stdin=f"limits: [{{name: {limit}, rate: 2/h, burst: 2}}]")
    assert [decided(nodes[0], {"limit": limit})[0] for _ in range(8)].count(429) >= 6
    until(lambda: limit in texts(page, ".health.info a"), "the limit is named among those that refuse")


@pytest.mark.parametrize("name", [".", ".."])
def test_a_limit_cannot_have_a_name_that_a_url_drops(nodes: list[Node], name: str) -> None:
    code, _, complaint = nodes[0].run("limit", "apply", "-", stdin=f"limits: [{{name: '{name}', rate: 1/s}}]")
    assert code != 0 and "name: expected one other than . and .." in complaint, complaint


def test_shares_add_up_to_100(page: Page, nodes: list[Node]) -> None:
    for node, size in zip(nodes, (67, 67, 66), strict=True):
        node.cli("override", "set", "thirds", "--node", node.name, "--pin", str(size), "--reason", "a test")
    until(lambda: [one["size"] for one in nodes[0].get("/v1/buckets/thirds")["buckets"]] == [67, 67, 66], "the shares are pinned")
    go(page, shares="thirds")
    until(lambda: texts(page, "#shares-now td:nth-child(2)") == ["34", "33", "33"], "33.5 % is rounded up only once")


def test_the_page_fits_320_pixels(page: Page) -> None:
    page.run("location.hash = 'limit=pool&limit=z-quota&limit=login'")
    page.shows("Largest users", "share of the burst")
    page.fits(320)


def test_a_link_shows_the_same_view(page: Page) -> None:
    page.run("{const menu = document.getElementById('charted'); menu.value = 'tenant-2'; menu.dispatchEvent(new Event('change'))}")
    page.click("#traffic-hour")
    assert page.run("location.hash") == "#chart=tenant-2&span=hour"
    page.run("location.hash += '&limit=tenant-299&search=tenant-29'; history.scrollRestoration = 'manual'")
    reload(page)
    page.shows("acme z-quota", "Largest users", "admitted (1 in all)")
    await_refreshes(page, 1)
    assert is_in_view(page, ".limit[open] summary")
    assert page.run("[document.getElementById('charted').value, document.getElementById('traffic-hour').checked]") == ["tenant-2", True]


@pytest.mark.parametrize("user", ["support", "helpdesk"])
def test_hidden_figures_are_dashes(page: Page, tokens: dict[str, str], user: str) -> None:
    try:
        page.run("sessionStorage.setItem('token', 'wrong')")
        reload(page)
        page.shows("This node asks for a token; brigade user new makes one.")
        page.enter("token", tokens[user])
        page.click("#login button")
        page.shows(f"{user} sign out", "You see only some keys", "tenant-0 in-memory per key 100/s, burst 100 - - -", "-/40 slots")
        assert texts(page, "#members td:nth-last-child(-n+4)") == ["-"] * 12
        assert not re.search("no requests|No limit|Nothing is refused", page.text()), page.text()
    finally:
        page.run("sessionStorage.clear()")
        page.open("about:blank")


def test_the_page_works_over_tls_behind_a_proxy(page: Page, nodes: list[Node], tmp_path: Path) -> None:
    def nginx(folder: Path, _changes: Any, port: int, _own_timeouts: bool) -> Any:
        return nginx_arguments(folder, f"""server {{
            listen {HOST}:{port} ssl; ssl_certificate certificate; ssl_certificate_key key;
            location /brigade/ {{ proxy_pass http://{nodes[0].http}/; proxy_set_header Host $http_host; }}
            location /brigade/v1/explain/login {{ return 502; }}
        }}""")

    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
                    "-keyout", "key", "-out", "certificate"], cwd=tmp_path, capture_output=True, check=True)
    page.tell("Security.setIgnoreCertificateErrors", ignore=True)  # it is self-signed
    with proxies(tmp_path, {}, [nginx]) as ports:
        if not ports:
            pytest.skip("nginx is not installed")
        page.open(f"https://{HOST}:{ports['nginx']}/brigade/#key=guest-7")
        page.shows("3 nodes are up", "acme z-quota", " in all)", "refuses this key, and 1 limit could not tell",
                   "login Not available: HTTP status 502")
        assert texts(page, ".card h3 a")[:2] == ["login", "z-trial"]  # then the quota that the key has used


def test_an_outage_keeps_the_charts_and_a_failed_count_is_repeated(page: Page, nodes: list[Node]) -> None:
    curves = "document.querySelectorAll('#traffic-chart polyline').length && document.querySelectorAll('#shares-chart polygon').length"
    go(page, shares="pool")
    page.shows("acme z-quota", "guest-7 z-trial")
    until(lambda: page.run(curves), "the charts are drawn")
    page.run("scrollTo(0, document.body.scrollHeight)")
    nodes[0].end(signal.SIGKILL)
    try:
        page.shows("This node does not answer", "The page shows the figures of ", "Ask another one: n2 n3")
        assert page.run("scrollY") > 0 and is_in_view(page, "#outage")

        def has_failed() -> bool:
            page.click("#recount")
            return bool(texts(page, "#traffic-chart .alarm") and texts(page, "#shares-chart .alarm") and texts(page, "#nearest p.alarm"))

        until(has_failed, "the charts and the count say that they have failed")
        assert page.run(curves) and "No use was found" not in page.text()
    finally:
        nodes[0].start()
        nodes[0].await_ready()
    page.shows("live, brigade", "acme z-quota", "guest-7 z-trial", within=30)  # sooner than the count of each minute
    until(lambda: nodes[1].run("limit", "delete", "z-trial", "--yes")[0] == 0, "the quota is deleted")
    until(lambda: "guest-7" not in texts(page, "#nearest")[0], "its customer goes", within=30)


def test_a_loan_is_shown_after_its_lender_restarts(page: Page, nodes: list[Node]) -> None:
    def borrowed() -> float:
        return sum(one["borrowed_total"] for one in nodes[0].get("/v1/buckets/pool")["buckets"] if one["node"] == "n3")

    for node in nodes:
        node.cli("override", "set", "pool", "--node", node.name, "--pin", "30", "--reason", "a test", *["--no-lend"] * (node is nodes[0]))
    until(lambda: ask(nodes[2], {"limit": "pool", "cost": 54})[0] == 200 and borrowed() >= 20, "n3 borrows")
    go(page, shares="pool")
    page.shows("n2 → n3")
    nodes[1].end(signal.SIGKILL)
    nodes[1].start()
    nodes[1].await_ready()
    until(lambda: f"unknown → n3 - {borrowed():.0f}" in page.text(), "the page has what n3 has borrowed")
