"""The figures that the README repeats: those of its first screen, and the table beside Redis."""
from figures import Figures, amount, baseline, table
from measure import Line
from modest_rows import OWNER
from tables import SINGLE, keyed
from web_rows import LATENCY, QUIET, SERVERS


def traces(figures: Figures) -> str:
    calm, crashes = ([figures.line("utilisation", f"{case}: util*") for case in figures.cases("utilisation", f"(.*{faults}):")]
                     for faults in ("no faults", "crashes"))
    return (f"On two production traces, five unevenly loaded nodes admit at least {min(line.ours for line in calm):.1f} % "
            f"of what one ideal central bucket would, and {min(line.ours for line in crashes):.1f} % when nodes crash.\n"
            f"Five fixed buckets admit at most {max(map(baseline, calm + crashes)):.1f} %. "
            "[Burstier traffic gets less](docs/reference/benchmarks.md#utilisation).")


def beside_redis(figures: Figures) -> str:
    def both(line: Line) -> list[str]:
        return [amount(line.ours, line.unit), amount(baseline(line), line.unit)]

    def web(what: str) -> list[str]:
        return both(figures.line("web", f"100/m, {QUIET} a second, FastAPI: {what}"))

    def modest(case: str) -> list[str]:
        return [cell for what in ("CPU", "p50") for cell in both(figures.line("modest-rate", f"{case}, {OWNER}: {what}"))]

    return table(["load", "CPU", "Redis's CPU", "median latency", "Redis's latency"],
                 [[f"`100/m` in FastAPI, {QUIET} requests/s", *web(SERVERS), *web(LATENCY)],
                  ["`100/m`, 2,000 requests/s", *modest("100/m")],
                  ["`100/m`, full load", *both(keyed(figures, "100/m", SINGLE)[0]), "", ""],
                  ["An exact quota, 2,000 requests/s", *modest("10,000 a day")],
                  ["With a rate too, beside durable Redis", *modest("a paid request*")]])


# By the name of their mark.
BLOCKS = {"traces": traces, "headline": beside_redis}
