"""Runs the commands of docs/tour.md on real nodes. Each must print the lines that the page shows, with any numbers.
What the page says about those numbers is in CLAIMS. tests/e2e/readme checks the demo.
The rehearsal of docs/troubleshooting.md runs here too."""

import re

from lib.walkthrough import (
    ROOT,
    by_node,
    column,
    keeps_important_requests,
    n1_has_borrowed_from_both,
    sections,
    shares_are_equal_and_full,
    terminal,
)

TOUR = "docs/tour.md"
ELSEWHERE = ("The demo",)


def gives_way_and_recovers(text):
    before, during, after = ([int(size) for size in line.split()[-3:]] for line in text.splitlines()[-3:])
    return during[1] < min(before[1], after[1]) and during[0] + during[2] > before[0] + before[2]


def beats_fixed_buckets(text):
    ours, fixed = (int(re.search(rf"^{row} +(\d+)", text, re.MULTILINE)[1]) for row in ("admitted", "static parts admit"))
    return ours > fixed


def is_bounded_and_largest_at_n2(text):
    sizes = by_node(text, "SIZE")
    return max(sizes, key=sizes.get) == "n2" and all(50 <= size <= 150 for size in sizes.values())


def serves_quiet_nodes_first(text):
    offered, admitted = column(text, "node", "offered"), column(text, "node", "admitted")
    return (admitted["n2"] + admitted["n3"]) / (offered["n2"] + offered["n3"]) > 1.5 * admitted["n1"] / offered["n1"]


def has_waited(text):
    first, _, last = re.findall(r"^\d\d:\d\d:\d\d$", text, re.MULTILINE)
    return first != last


def follows_the_workers(text):
    slots = column(text, "second", "slots")
    return min(slots[second] for second in "678") < min(slots["4"], slots["12"])


def has_leaders_at_several_nodes(text):
    return len(set(re.findall(r"^ +\d+  (n\d) ", text, re.MULTILINE))) > 1


CLAIMS = {
    "Initial buckets": [("brigade buckets", shares_are_equal_and_full)],
    "Borrowing tokens": [("brigade buckets", n1_has_borrowed_from_both)],
    "Sizing by demand": [("brigade buckets", lambda text: by_node(text, "SIZE")["n1"] > 150)],
    "Sizing by a server's load": [("scripts/one_slow_server", gives_way_and_recovers)],
    "The sizing rule": [("brigade explain", is_bounded_and_largest_at_n2)],
    "Circuit breakers": [("brigade replay", beats_fixed_buckets)],
    "Manual rules and transfers": [("brigade buckets", lambda text: by_node(text, "SIZE")["n3"] == 120 and by_node(text, "LEVEL")["n3"] >= 10),
                                   ("brigade transfer", lambda text: text == "moved 10 tokens\n")],
    "Fairness": [("scripts/workload", serves_quiet_nodes_first)],
    "Weighted tokens": [("scripts/batch_flood", lambda text: column(text, "class", "passed")["important"] > 90)],
    "Queue and refill": [("for ", has_waited)],
    "Predictive scaling": [("brigade explain", lambda text: by_node(text, "FORECAST/S")["n1"] > 100)],
    "A limit that follows a service": [("scripts/slow_service", follows_the_workers)],
    "Management service and token store": [("brigade shards", has_leaders_at_several_nodes),
                                           ("brigade acquire", lambda text: "remaining 600," in text),
                                           ("brigade status", lambda text: "2 of 3 nodes" in text and "n2 is dead" in text),
                                           ("brigade acquire", lambda text: "remaining 200," in text)],
    "Rotating leaders": [("for ", lambda text: len(set(re.findall(r"given by (n\d)", text))) > 1)],
    "Regions": [("brigade buckets", lambda text: set(by_node(text, "SIZE").values()) == set(by_node(text, "LEVEL").values()) == {100}),
                ("brigade buckets", lambda text: by_node(text, "LENT")["n3"] >= 50),
                ("for ", lambda text: min(map(int, re.findall(r"remaining (\d+)", text))) >= 96)],
}


def test_the_table_has_each_section_in_order_and_names_folders_that_exist():
    rows = re.findall(r"^\| \[(.*?)\]\(#.*\| (`.*`) \|$", (ROOT / TOUR).read_text().split("\n## ")[0], re.MULTILINE)
    assert [title for title, _ in rows] == [title for title in sections(TOUR) if title not in ELSEWHERE]
    for _, folders in rows:
        assert all((ROOT / "src" / folder).is_dir() for folder in re.findall(r"`(.*?)`", folders)), folders


def test_the_scene_of_the_main_path_keeps_important_requests():
    with terminal() as shell:
        shell.follow("""
    $ export PATH=$PWD/build/release:$PATH
    $ scripts/cluster up 3 --fresh
    $ echo 'limits: [{name: site, adapt: {per: node}, priorities: {batch: 0.5}}]' | brigade limit apply -
    $ scripts/slow_server site 127.0.0.{1,2,3}:7421
""", [("scripts/slow_server", keeps_important_requests)])


def test_the_commands_do_what_the_tour_says():
    assert set(CLAIMS) <= set(sections(TOUR))
    with terminal() as shell:
        for title, text in sections(TOUR).items():
            if title not in ELSEWHERE:
                assert shell.follow(text, CLAIMS.get(title, ())) > 0, title


def test_a_lost_shard_is_recovered_as_troubleshooting_shows():
    with terminal(exact=re.compile("brigade acquire")) as shell:
        shell.follow("    $ export PATH=$PWD/build/release:$PATH\n")
        both_are_dead = ("brigade members", lambda text: len(re.findall(r"^n[23] +dead ", text, re.MULTILINE)) == 2)
        assert shell.follow(sections("docs/troubleshooting.md")["A lost shard"], [both_are_dead]) >= 8
