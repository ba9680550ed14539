"""The tables and charts of docs/reference/benchmarks.md."""
from collections.abc import Callable

import charts
from balancer_rows import LIMITERS
from figures import Figures, amount, baseline, table
from goodput_rows import LOADS
from measure import Line
from modest_rows import ANY, OWNER
from web_rows import LATENCY, SERVERS, WHOLE

CPU_CHART, OVERLOAD_CHART = "performance-cpu.svg", "performance-overload.svg"
FLOODS = {"throttle": "CL.THROTTLE", "paid": "a rate and a strict quota", "slots": "slots, each settled"}
SHAPES = ("pipelines", "connections")
SINGLE, PIPELINED = "not pipelined", "pipelined 16"


def keyed(figures: Figures, limit: str, how: str) -> tuple[Line, Line]:
    """The CPU for a decision at the owner, and at any node."""
    what = f"{limit}, uniform, {how}: CPU"
    return (figures.line("many-keys", f"{what} with each key sent to its owner, beside the script"),
            figures.line("many-keys", f"{what}, beside the script"))


def keyed_cpu(figures: Figures, limit: str, how: str) -> list[float]:
    owner, anywhere = keyed(figures, limit, how)
    return [owner.ours, anywhere.ours, baseline(owner)]


def cpu_chart(figures: Figures) -> str:
    groups = {f"{limit}{suffix}": keyed_cpu(figures, limit, how) for suffix, how in (("", SINGLE), (", pipelined", PIPELINED))
              for limit in ("100/m", "shared 10,000 a day")}
    sides = ("three nodes, at the owner", "three nodes, at any node", "one Redis with the script")
    return charts.bars("CPU for one decision, in microseconds", list(groups),
                       {side: [cpu[i] for cpu in groups.values()] for i, side in enumerate(sides)})


def many_keys(figures: Figures) -> str:
    rows = [[f"{limit}{suffix}", *(amount(cpu, "us") for cpu in keyed_cpu(figures, limit, how))]
            for suffix, how in (("", SINGLE), (", pipelined", PIPELINED)) for limit in figures.cases("many-keys", f"(.*), uniform, {how}")]
    single, pipelined = (figures.theirs("many-keys", f"100/m, uniform, {how}: * AOF *") for how in (SINGLE, PIPELINED))
    return (f"![CPU for one decision, beside Redis with the script]({CPU_CHART})\n\n"
            + table(["limit", "at the owner", "at any node", "script"], rows)
            + f"\n\nWith AOF and a replica, the script takes {single} for 100/m, or {pipelined} pipelined.")


def paid(figures: Figures) -> str:
    rows = []
    for suffix, how in (("", SINGLE), (", pipelined", PIPELINED)):
        what = f"a paid request, {how}: "
        cpu, disk = what + "CPU, beside durable Redis", what + "written to disk"
        rows += [[f"CPU{suffix}", figures.ours("paid", cpu), figures.theirs("paid", cpu), figures.theirs("paid", what + "* plain Redis")],
                 [f"written to disk{suffix}", figures.ours("paid", disk), figures.ours("paid", disk + " by durable Redis"), ""]]
    rows += [[f"{name}: a single call; 48 callers; pipelined",
              "; ".join(figures.ours("paid", f"*{how}: {name}") for how in ("a single call", SINGLE, PIPELINED)), "", ""]
             for name in ("log entries", "messages between nodes")]
    return table(["for each request, over all servers", "Brigade", "durable Redis", "plain Redis"], rows)


def modest_rate(figures: Figures) -> str:
    def cells(case: str, what: str) -> list[str]:
        is_forwarded = case in figures.cases("modest-rate", f"(.*), {ANY}")
        return [figures.ours("modest-rate", f"{case}, {OWNER}: {what}"),
                figures.ours("modest-rate", f"{case}, {ANY}: {what}") if is_forwarded else "",
                figures.theirs("modest-rate", f"{case}, {OWNER}: {what}")]

    cases = figures.cases("modest-rate", f"(.*), {OWNER}")
    latencies = ([case, *(p50 and f"{p50}; {p99}" for p50, p99 in zip(cells(case, "p50"), cells(case, "p99"), strict=True))] for case in cases)
    return (table(["CPU for a decision", OWNER, ANY, "Redis"], ([case, *cells(case, "CPU")] for case in cases))
            + "\n\n" + table(["latency: p50; p99", OWNER, ANY, "Redis"], latencies))


def web(figures: Figures) -> str:
    cells = {line.what: f"{amount(line.ours, line.unit)} / {amount(baseline(line), line.unit)} = {line.ratio:.1f}" for line in figures.of("web")}
    columns = [SERVERS, WHOLE, LATENCY]
    return table(["Brigade / Redis", *columns],
                 ([case, *(cells.get(f"{case}: {column}", "") for column in columns)] for case in figures.cases("web", "(.*):")))


def one_node(figures: Figures) -> str:
    compared = [("hot key: throughput", "hot-key", "*throughput", "script"), ("hot key: p99", "hot-key", "*p99", "script"),
                ("hot key: server CPU for a million decisions", "hot-key", "*per million", "script"),
                ("the same with TLS", "tls", "*per million", "without TLS"),
                ("in the process: a spread limit", "in-process", "acquire, shared limit, *", "compare-and-swap and a clock reading")]
    alone = [("in the process: an in-memory key", "acquire, own key, *"), ("in the process: a slow key", "* of a slow limit")]
    return table(["figure", "Brigade", "baseline"],
                 [*([name, figures.ours(row, what), f"{other}: {figures.theirs(row, what)}"] for name, row, what, other in compared),
                  *([name, figures.ours("in-process", what), ""] for name, what in alone)], texts=(0, 2))


def floods(figures: Figures, shape: str, steps: list[str]) -> charts.Series:
    """Thousands of decisions a second."""
    lines = {FLOODS[name]: [figures.line("overload", f"{name}, {shape}: {step}") for step in steps]
             for name in figures.cases("overload", r"(\w+), ")}
    return {**{name: [line.ours / 1000 for line in curve] for name, curve in lines.items()},
            "Redis with the script": [baseline(line) / 1000 for line in lines[FLOODS["throttle"]]]}


def overload_chart(figures: Figures) -> str:
    steps = [f"{load:g}x" for load in LOADS]
    return charts.curves("Thousands of decisions a second, by the offered load as a multiple of the capacity", steps,
                         {shape: floods(figures, shape, [f"at {step}" for step in steps]) for shape in SHAPES})


def overload(figures: Figures) -> str:
    pipelines, connections = (floods(figures, shape, ["capacity", "at 10x"]) for shape in SHAPES)

    def worst(pick: Callable[[list[float]], float], what: str, unit: str = "") -> str:
        return amount(pick([figures.line("overload", case).ours for case in figures.cases("overload", f"(.*{what})")]), unit)

    modest = [worst(min, f"{shape}: decided for a modest client", "%") for shape in SHAPES]
    return (f"![Decisions a second against the offered load, beside Redis with the script]({OVERLOAD_CHART})\n\n"
            + table(["thousands of decisions a second", "pipelines: capacity", "at ten times", "connections: capacity", "at ten times"],
                    ([name, *map(amount, pipelines[name] + connections[name])] for name in pipelines))
            + f"\n\nIn the worst flood, {worst(max, 'uncertain', '%')} of the requests were `UNCERTAIN`, and the largest node took "
            f"{worst(max, 'largest node', 'MiB')}.\nAt worst, a client with default settings had {modest[0]} of its strict calls "
            f"decided beside pipelines, and {modest[1]} beside connections.")


def quota_key_bytes(figures: Figures) -> tuple[int, float]:
    """The larger number of keys, and the growth for each key from a tenth of it."""
    line = figures.line("quota-memory", "*resident memory*")
    keys = int(line.what.split()[0].replace(",", ""))
    return keys, (line.ours - baseline(line)) * 2**20 / (0.9 * keys)


def memory(figures: Figures) -> str:
    rate_keys = int(figures.cases("rate-memory", r"memory per idle key, (\d+) keys")[0])
    quota_keys, quota_bytes = quota_key_bytes(figures)
    ready = figures.ours("quota-memory", "*ready")
    return table(["part", "memory", "remarks"], [
        ["an idle node", figures.ours("idle", "*memory*"), f"It takes {figures.ours('idle', '*CPU*')}."],
        [f"each of {rate_keys:,} slow keys", figures.ours("rate-memory", "the same*"),
         f"Under load it is {figures.ours('rate-memory', 'memory per*')}. The script takes {figures.theirs('rate-memory', 'the same*')}."],
        [f"each of {quota_keys:,} keys of a quota", amount(quota_bytes, "bytes"),
         f"The node takes {figures.ours('quota-memory', '*resident memory*')}, and is ready {ready} after `kill -9`."],
        ["an idle client connection", figures.ours("tls", "memory of*"), f"TLS adds {figures.ours('tls', 'memory that*')}."]], texts=(0, 2))


def commands(figures: Figures) -> str:
    customers, keys = (int(figures.cases(row, r"(\d+) ")[0]) for row in ("import", "backup"))
    took = {name: figures.ours("backup", f"*beside*: {name}*") for name in (
        "time of the backup", "longest answer", "size", "time of the restore", "peak memory of `brigade restore`", "growth * restore")}
    return table(["command", "time", "slowest other reply", "remarks"], [
        [f"`plan import` of {customers:,} customers", figures.ours("import", "*time to import"), figures.ours("import", "*meanwhile"), ""],
        [f"`backup` of {keys:,} keys", took["time of the backup"], took["longest answer"], f"The file has {took['size']}."],
        ["their `restore` into two idle nodes", took["time of the restore"], "",
         f"The command takes {took['peak memory of `brigade restore`']}, and a node grows by {took['growth * restore']}."]], texts=(0, 3))


def utilisation(figures: Figures) -> str:
    return table(["trace, limit and faults", "utilisation", "static split", "p50", "p99", "undecided"], (
        [case, figures.ours("utilisation", f"{case}: util*"), figures.theirs("utilisation", f"{case}: util*"),
         *(figures.ours("utilisation", f"{case}: {name}") for name in ("p50", "p99", "undecided"))]
        for case in figures.cases("utilisation", "(.*):")))


def goodputs(figures: Figures, case: str) -> dict[str, str]:
    lines = {name: figures.line("adaptive", f"{case}: goodput, {name}, *") for name in ("adaptive slots", "adaptive rate", "fixed rate", "no limiter")}
    return {**{name: f"{line.ours:.0f} %" for name, line in lines.items()}, "Envoy": f"{baseline(lines['fixed rate']):.0f} %"}


def adaptive(figures: Figures) -> str:
    rows = {case: goodputs(figures, case) for case in figures.cases("adaptive", "(.*): goodput")}
    return table(["service", *next(iter(rows.values()))], ([case, *row.values()] for case, row in rows.items()))


def by_case(row: str, head: str, columns: list[str]) -> Callable[[Figures], str]:
    """For a row whose lines are named `CASE: COLUMN`."""
    return lambda figures: table([head, *columns], ([case, *(figures.ours(row, f"{case}: {column}") for column in columns)]
                                                    for case in figures.cases(row, "(.*):")))


def servers(figures: Figures) -> str:
    def cell(scene: str, limiter: str) -> str:
        return " / ".join(f"{figures.line('servers', f'{scene}: {limiter}, {which}').ours:.0f}" for which in ("all", "important"))

    return table(["% in time: all / important", *LIMITERS],
                 ([scene, *(cell(scene, limiter) for limiter in LIMITERS)] for scene in figures.cases("servers", "(.*):")))


def regions(figures: Figures) -> str:
    return table(["limit", "with `regional: true`", "without"], (
        [limit, figures.ours("regions", f"* {limit} *"), figures.theirs("regions", f"* {limit} *")]
        for limit in figures.cases("regions", "decisions of (.*) within")))


def clients(figures: Figures) -> str:
    return table(["client and concurrent callers", "client, off", "client, on", "all nodes, off", "all nodes, on"], (
        [case, *(f"{cpu:.0f} us" for whose in ("client", "nodes") for line in [figures.line("clients", f"{case}: CPU of the {whose}*")]
                 for cpu in (baseline(line), line.ours))]
        for case in figures.cases("clients", "(.*):")))


def partner(figures: Figures) -> str:
    teams = figures.cases("partner", "(.*?):")
    return table(["120 callers", *teams], ([what, *(figures.ours("partner", f"{team}: {what}") for team in teams)]
                                              for what in figures.cases("partner", ".*?: (.*)")))


def waiters(figures: Figures) -> str:
    own, others = ["admitted", "CPU for an admission"], ["p99 of another customer", "its undecided calls"]
    rows = [["nobody waits", "", "", *(figures.ours("waiters", f"nobody waits: {column}") for column in others)]]
    rows += [[case, *(figures.ours("waiters", f"{case}: {column}") for column in own + others)]
             for case in figures.cases("waiters", "(.* waiters):")]
    fast = [[f"{state}: {what}", *(side("waiters", f"* that {state}: {what}, *") for side in (figures.ours, figures.theirs))]
            for state in figures.cases("waiters", "a fast limit that (.*):") for what in own]
    return f"{table(['limit', *own, *others], rows)}\n\n{table(['a fast spread limit', 'with `queue`', 'without'], fast)}"


# By the name of their mark in the page: the rows that they show, and their text.
TABLES: dict[str, tuple[list[str], Callable[[Figures], str]]] = {
    "many-keys": (["many-keys"], many_keys),
    "paid": (["paid"], paid),
    "modest-rate": (["modest-rate"], modest_rate),
    "web": (["web"], web),
    "one-node": (["hot-key", "tls", "in-process"], one_node),
    "overload": (["overload"], overload),
    "memory": (["idle", "rate-memory", "quota-memory", "tls"], memory),
    "commands": (["import", "backup"], commands),
    "utilisation": (["utilisation"], utilisation),
    "servers": (["servers"], servers),
    "adaptive": (["adaptive"], adaptive),
    "random-services": (["random-services"], by_case("random-services", "200 random services", ["mean", "tenth percentile", "worst"])),
    "regions": (["regions"], regions),
    "clients": (["clients"], clients),
    "failover": (["failover"], by_case("failover", "for 3 s", ["calls", "undecided", "median", "slowest"])),
    "partner": (["partner"], partner),
    "waiters": (["waiters"], waiters),
    "traffic": (["traffic"], by_case("traffic", "cluster", ["sent by a node", "sent by the busiest", "time between updates on a peer's load"])),
    "guests": (["guests"], by_case("guests", "with 50 guests", ["median", "worst"])),
}
CHARTS = {CPU_CHART: cpu_chart, OVERLOAD_CHART: overload_chart}
