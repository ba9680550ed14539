"""The figures that the README repeats: those of its first screen, and the items of a list."""
from figures import Figures, amount, baseline
from modest_rows import ANY, OWNER
from tables import SINGLE, keyed
from web_rows import BUSY, LATENCY, QUIET, SERVERS, WHOLE


def many_keys(figures: Figures) -> str:
    rate, quota, shared = ([f"{line.ratio:.1f}" for line in keyed(figures, limit, SINGLE)]
                           for limit in ("100/m", "10,000 a day", "shared 10,000 a day"))
    return (f"**At full load,** with `100/m` for each of a million keys, three nodes together use {rate[0]} times the CPU of one unreplicated Redis\n"
            f"  with a Lua script. That is with Brigade's clients; with others it is {rate[1]} times. "
            f"A daily quota, which is exact, takes {quota[0]} times, or {shared[0]} with `mode: shared`.")


def modest_rate(figures: Figures) -> str:
    owner, anywhere = (figures.line("modest-rate", f"100/m, {where}: CPU").ratio for where in (OWNER, ANY))
    median = ("modest-rate", f"100/m, {OWNER}: p50")
    return (f"**At 2,000 requests a second,** the nodes use {owner:.1f} times the CPU of Redis, or {anywhere:.1f} with other clients.\n"
            f"  The median decision takes {figures.ours(*median)} (Redis: {figures.theirs(*median)}).")


def paid(figures: Figures) -> str:
    durable, plain = (figures.line("paid", f"a paid request, {SINGLE}: CPU, beside {kind} Redis").ratio for kind in ("durable", "plain"))
    median = ("modest-rate", f"a paid request*, {OWNER}: p50")
    return (f"**An exactly billed request** takes {durable:.1f} times the CPU of durable Redis at full load, and {plain:.1f} times that of plain Redis.\n"
            f"  At 2,000 a second, its median is {figures.ours(*median)} (durable Redis: {figures.theirs(*median)}).")


def traces(figures: Figures) -> str:
    calm, crashes = ([figures.line("utilisation", f"{case}: util*") for case in figures.cases("utilisation", f"(.*{faults}):")]
                     for faults in ("no faults", "crashes"))
    return (f"On two production traces, five unevenly loaded nodes admit at least {min(line.ours for line in calm):.1f} % "
            f"of what one ideal central bucket would, and {min(line.ours for line in crashes):.1f} % when nodes crash.\n"
            f"Five fixed buckets admit at most {max(map(baseline, calm + crashes)):.1f} %. "
            "[Burstier traffic gets less](docs/reference/benchmarks.md#utilisation).")


def web(figures: Figures) -> str:
    def at(rate: int) -> str:
        servers, whole, latency = (figures.line("web", f"100/m, {rate} a second, FastAPI: {what}") for what in (SERVERS, WHOLE, LATENCY))
        return (f"three nodes use {amount(servers.ours, '%')} of a core, {amount(servers.ratio)} times as much as Redis.\n"
                f"  Counting the application on both sides, it is {whole.ratio:.1f} times. The median request takes {amount(latency.ours, 'ms')} longer "
                f"than without a limiter (Redis: {amount(baseline(latency), 'ms')}).")

    return (f"* **At {QUIET} requests a second** to a FastAPI application with `100/m`, {at(QUIET)}\n"
            f"* **At {BUSY} a second,** {at(BUSY)}")


ITEMS = [many_keys, modest_rate, paid]
# By the name of their mark. Each needs one row, so `--write ROW` can renew it alone.
BLOCKS = {"traces": traces, "web-headline": web}
