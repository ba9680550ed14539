"""The figures that the README repeats. Each function returns one item of its list."""
from figures import Figures, amount
from tables import PIPELINED, SINGLE, goodputs, keyed, quota_key_bytes


def many_keys(figures: Figures) -> str:
    rate, quota = ([f"{line.ratio:.1f}" for line in keyed(figures, limit, SINGLE)] for limit in ("100/m", "10,000 a day"))
    return (f"With `100/m` for each of a million customers, three replicated nodes together use {rate[0]} times the CPU of one Redis with an\n"
            f"  equivalent Lua script when clients send each key to its owner, as Brigade's do. With any other client it is {rate[1]} times.\n"
            f"  For a daily quota, which also stores each key's use, the figures are {quota[0]} and {quota[1]}.")


def paid(figures: Figures) -> str:
    single, pipelined = (figures.line("paid", f"*{how}: CPU, beside durable Redis").ratio for how in (SINGLE, PIPELINED))
    return (f"A paid request asks a rate and a strict quota. It costs {single:.1f} times the CPU of a Redis that is as durable, and\n"
            f"  {pipelined:.1f} times when pipelined.")


def hot_key(figures: Figures) -> str:
    return (f"One node answers {amount(figures.line('hot-key', '*throughput').ours, 'pipelined requests')} a second for one hot key, "
            f"with {100 / figures.line('hot-key', '*per million').ratio:.0f} % of the script's CPU for each.")


def sizes(figures: Figures) -> str:
    return (f"A decision from a node's own share takes {figures.ours('in-process', 'acquire, shared limit, *')} in the process. "
            f"Millions of keys take {figures.ours('rate-memory', 'the same*')} each, or {quota_key_bytes(figures)[1]:.0f} in a quota.")


def adaptive(figures: Figures) -> str:
    kept = goodputs(figures, "workers change, 2.5x demand")
    return (f"When an overloaded service loses half its workers, an adaptive limit keeps {kept['adaptive slots']} of the possible answers in time. "
            f"Envoy's adaptive\n  concurrency keeps {kept['Envoy']}, and a fixed rate {kept['fixed rate']}.")


def utilisation(figures: Figures) -> str:
    calm, crashes = (min(figures.line("utilisation", f"{case}: util*").ours for case in figures.cases("utilisation", f"(.*{faults}):"))
                     for faults in ("no faults", "crashes"))
    return (f"On two recorded production traces, five unevenly loaded nodes admit at least {calm:.1f} % of what one ideal central bucket would, "
            f"and {crashes:.1f} % when\n  nodes crash. [Burstier traffic gets less](docs/performance.md#utilisation).")


def regions(figures: Figures) -> str:
    return (f"With regions 100 ms apart, {figures.ours('regions', '* 100/m *')} of the requests of steady customers are decided within 50 ms, "
            f"against {figures.theirs('regions', '* 100/m *')} without `regional`.")


ITEMS = [many_keys, paid, hot_key, sizes, adaptive, utilisation, regions]
