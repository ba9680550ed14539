"""What an operator sees of shares and loans on three nodes: the causes of failed transfers, circuit breakers, resizes,
and the page."""

import contextlib
import re
import signal
import threading
from pathlib import Path

import pytest
from lib.browser import CHROMIUM, browser
from lib.nodes import ask, cluster, until


def declare(node, name, more=""):
    node.cli("limit", "apply", "-", stdin=f"limits: [{{name: {name}, rate: 90/s, burst: 90, spread: true, {more}}}]")
    until(lambda: len([one for one in node.get(f"/v1/buckets/{name}")["buckets"] if one["size"] > 0]) == 3,
          f"all nodes have a share of {name}")


def override(node, limit, member, *settings):
    node.cli("override", "set", limit, "--node", member, *settings, "--reason", "a test")


def transfer(node, limit, lender="n3", to="n1", tokens=5):
    """Why it failed; empty if it did not."""
    code, _, complaint = node.run("transfer", limit, "--from", lender, "--to", to, "--tokens", str(tokens))
    assert code == (1 if complaint else 0), (code, complaint)
    return complaint


def fails_with(cause, *arguments, **options):
    until(lambda: transfer(*arguments, **options) == f"brigade: {cause}\n", f"a transfer fails because {cause}")


def shares(node, limit):
    return {share["node"]: share for share in node.get(f"/v1/explain/{limit}")["shares"]}


def metric(node, name, peer):
    return float(re.search(rf'^{name}{{peer="{peer}"}} (\S+)$', node.get("/metrics"), re.MULTILINE)[1])


@contextlib.contextmanager
def load(node, limit):
    """Asks for up to 60 tokens a second."""
    stopped = threading.Event()

    def run():
        while not stopped.wait(0.05):
            ask(node, {"limit": limit, "cost": 3})

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def test_a_failed_transfer_names_its_cause():
    with cluster(3, "--shards", "2") as (n1, n2, n3):
        declare(n1, "kept", "lend: {enabled: false}")
        fails_with("kept has `lend.enabled: false`, so no node lends its tokens", n2, "kept")
        declare(n1, "reserved", "lend: {reserve: 90}")
        fails_with("n3 has no tokens of reserved above `lend.reserve`", n2, "reserved")

        declare(n1, "api")
        # The first transfer takes all that n3 has, for 2 s.
        fails_with("n3 has no tokens of api to spare", n2, "api", tokens=90)
        override(n1, "api", "n3", "--no-lend")
        fails_with("n3 has an override with --no-lend for api", n2, "api")
        override(n1, "api", "n3", "--pin", "0")
        fails_with("n3 has no share of api", n2, "api")
        n3.cli("drain")
        fails_with("n3 is drained, and lends nothing", n2, "api")
        fails_with("n3 is drained, and takes no tokens", n2, "api", lender="n1", to="n3")


def test_a_breaker_opens_and_closes_in_plain_sight():
    with cluster(3, "--shards", "2", "--breaker-failures", "1", "--breaker-open", "2s") as (n1, n2, n3):
        declare(n1, "api")
        until(lambda: not transfer(n1, "api", lender="n2")
              and re.search(r"^n1 +n2 +[\d.]+ +\d", n2.cli("buckets", "api"), re.MULTILINE), "a loan shows while it lasts")

        n3.process.send_signal(signal.SIGSTOP)
        try:
            assert transfer(n1, "api") == "brigade: n3 did not answer\n"
            until(lambda: re.search(r"^n1 +n3 +- +[1-9]\d* +open", n2.cli("buckets", "api"), re.MULTILINE),
                  "another node shows the open breaker")
            until(lambda: metric(n1, "brigade_breaker_state", "n3") == 2, "the metric shows it")
            assert metric(n2, "brigade_breaker_state", "n3") == 0
            until(lambda: "the circuit breaker for n3 has opened" in Path(n1.log).read_text(), "n1 logs it")
            code, _, complaint = n1.run("transfer", "api", "--from", "n1", "--to", "n3", "--tokens", "1")
            assert (code, complaint) == (2, "brigade: n3, which was to get the tokens, did not answer\n")
        finally:
            n3.process.send_signal(signal.SIGCONT)

        def closed():
            transfer(n1, "api", tokens=1)  # the probe
            return metric(n1, "brigade_breaker_state", "n3") == 0

        until(closed, "the breaker closes")
        until(lambda: "the circuit breaker for n3 is closed again" in Path(n1.log).read_text(), "n1 logs that")
        assert metric(n1, "brigade_breaker_opened_total", "n3") >= 1
        opened = n1.get("/v1/status")["breakers"]["opened"]
        assert ("n1", "n3", "closed") in [(one["node"], one["peer"], one["state"]) for one in opened], opened


def test_explain_tells_which_threshold_a_share_crossed(shared_nodes):
    n1, n2, _ = shared_nodes
    # The thresholds are low, so that a busy machine's load crosses them too. The max keeps the rest from one node.
    declare(n1, "sized", "bucket: {min: 10, max: 50, threshold_high: 0.3, threshold_low: 0.2}")

    resizes = {}  # by reason

    def resized():
        now = shares(n2, "sized")
        resizes.update({share["last_resize"]["reason"]: share["last_resize"] for share in now.values() if share["last_resize"]})
        return {"threshold_high", "threshold_low"} <= resizes.keys() and now

    smallest = min(shares(n2, "sized").values(), key=lambda share: share["size"])["node"]
    with load(next(node for node in shared_nodes if node.name == smallest), "sized"):
        seen = until(resized, "one share grows, and another shrinks")
    grown, shrunk = resizes["threshold_high"], resizes["threshold_low"]
    assert grown["from"] < grown["to"] and "above 30% of its rate" in grown["why"], grown
    assert shrunk["from"] > shrunk["to"] and "below 20% of its rate" in shrunk["why"], shrunk
    for share in seen.values():
        assert share["forecast"] is None
        assert "is at the limit's" not in share["why"] or round(share["size"], 1) in (10, 50), share
    until(lambda: all((share["load"] or {}).get("memory_bytes") for share in shares(n2, "sized").values()), "all loads are known")
    text = n1.cli("explain", "sized")
    assert re.search(r"^NODE .* DEMAND/S +FORECAST/S +CPU +MEMORY +NETWORK +REQUEST TIME", text, re.MULTILINE), text
    assert re.search(r"^    Resized from [\d.]+ to [\d.]+, \w+ ago: ", text, re.MULTILINE), text


def test_explain_tells_the_size_that_a_factor_gave(shared_nodes):
    n1, n2, _ = shared_nodes
    # No estimate of the load exceeds this limit, so the thresholds apply, and not `fairness`.
    n1.cli("limit", "apply", "-", stdin="limits: [{name: roomy, rate: 900/s, bucket: {threshold_high: 0.03, threshold_low: 0.02, growth: 1.3, shrink: 0.8}}]")
    resizes = {}  # by reason

    def resized():
        resizes.update({one["reason"]: one for share in shares(n2, "roomy").values() if (one := share["last_resize"]) and one["wanted"]})
        return {"threshold_high", "threshold_low"} <= resizes.keys()

    until(lambda: len(shares(n2, "roomy")) == 3, "each node has a share")
    with load(n1, "roomy"):
        until(resized, "one share grows, and another shrinks")
    grown, shrunk = resizes["threshold_high"], resizes["threshold_low"]
    assert grown["wanted"] > grown["from"] and "x 1.3 (bucket.growth)" in grown["why_wanted"], grown
    assert shrunk["wanted"] < shrunk["from"] and "x 0.8 (bucket.shrink)" in shrunk["why_wanted"], shrunk


def test_a_resize_is_remembered_after_its_leader_has_handed_over():
    with cluster(3, "--shards", "1", "--bms-term", "2s") as (n1, n2, _):
        declare(n1, "api")
        override(n1, "api", "n2", "--pin", "7")

        def pinned():
            answer = n2.get("/v1/explain/api")
            resize = next((share["last_resize"] for share in answer["shares"] if share["node"] == "n2"), None)
            return resize and (resize["to"], resize["reason"]) == (7, "pinned") and answer["decided_by"]["leader"]

        first = until(pinned, "the pin is the last resize")
        until(lambda: (leader := pinned()) and leader != first, "it still is under the next leader")


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_the_page_shows_shares_and_loans(shared_nodes):
    n1, n2, _ = shared_nodes
    declare(n1, "shown")
    for member, size in (("n1", "9"), ("n2", "27"), ("n3", "54")):
        override(n1, "shown", member, "--pin", size)
    with load(n1, "shown"), browser() as page:
        page.open(f"http://{n2.http}/#limit=shown")
        page.shows("Shares and loans", "n3 → n1", "n1 10 ", "n2 30 ", "n3 60 ")
        assert page.run("document.getElementById('spread').value") == "shown"
        # Where the upper edge of each band ends, from the top.
        edges = ("[...document.querySelectorAll('#shares .band')]"
                 ".map(({points}) => Math.round(points[points.length / 2 - 1].y))")
        until(lambda: page.run(edges) == [0, 10, 40], "the chart ends with the pinned shares")
        page.fits()
        assert not page.errors, page.errors


@pytest.mark.skipif(CHROMIUM is None, reason="chromium is not installed")
def test_the_page_shows_an_open_breaker():
    with cluster(3, "--shards", "2", "--breaker-failures", "1", "--breaker-open", "1h") as (n1, n2, n3), browser() as page:
        declare(n1, "api")
        n3.process.send_signal(signal.SIGSTOP)
        assert transfer(n1, "api") == "brigade: n3 did not answer\n"
        n3.end(signal.SIGKILL)
        page.open(f"http://{n2.http}/")
        page.shows("n3 → n1 breaker open")
        page.fits()
        assert not page.errors, page.errors
