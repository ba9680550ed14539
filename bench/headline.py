"""The figures that the README repeats. Each function returns one item of its list."""
from figures import Figures
from tables import SINGLE, keyed


def slow_server(figures: Figures) -> str:
    ours, central = (figures.ours("servers", f"one is slow: {limiter}") for limiter in ("ceilings", "central bucket"))
    return f"When one of five servers gets slow, {ours} of all requests are still answered in time. Behind one central bucket, {central} are."


def many_keys(figures: Figures) -> str:
    rate, quota = ([f"{line.ratio:.1f}" for line in keyed(figures, limit, SINGLE)] for limit in ("100/m", "10,000 a day"))
    return (f"With `100/m` for each of a million customers, three replicated nodes together use {rate[0]} times the CPU of one Redis with an\n"
            f"  equivalent Lua script when clients send each key to its owner, as Brigade's do. With any other client it is {rate[1]} times.\n"
            f"  For a daily quota, which also stores each key's use, the figures are {quota[0]} and {quota[1]}.")


def utilisation(figures: Figures) -> str:
    calm, crashes = (min(figures.line("utilisation", f"{case}: util*").ours for case in figures.cases("utilisation", f"(.*{faults}):"))
                     for faults in ("no faults", "crashes"))
    return (f"On two recorded production traces, five unevenly loaded nodes admit at least {calm:.1f} % of what one ideal central bucket would, "
            f"and {crashes:.1f} % when\n  nodes crash. [Burstier traffic gets less](docs/performance.md#utilisation).")


ITEMS = [slow_server, many_keys, utilisation]
