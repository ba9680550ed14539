"""Draws the two SVG charts of docs/reference/benchmarks.md."""
import html
import math

WIDTH = 720
OURS, BASELINE = ("#0072b2", "#e69f00", "#009e73", "#cc79a7"), "#777"  # the last series of a chart is its baseline
Series = dict[str, list[float]]


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{html.escape(words)}</text>'


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{height:.0f}" fill="{colour}"/>'


def colours(series: Series) -> list[str]:
    return [*OURS[:len(series) - 1], BASELINE]


def image(title: str, series: Series, height: int, parts: list[str]) -> str:
    """Adds the title and the legend, which take the first 56 pixels."""
    head, x = [box(0, 0, WIDTH, height, "#fff"), f'<g font-weight="bold">{text(12, 20, title)}</g>'], 12
    for name, colour in zip(series, colours(series), strict=True):
        head += [box(x, 33, 10, 10, colour), text(x + 15, 42, name)]
        x += 35 + 6 * len(name)
    svg = (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
           'font-family="sans-serif" font-size="12" fill="#222">')
    return "\n".join([svg, *head, *parts, "</svg>\n"])


def bars(title: str, groups: list[str], series: Series) -> str:
    """Each group has a bar of each series."""
    left, thick = 170, 13
    scale = (WIDTH - left - 50) / max(map(max, series.values()))
    parts, y = [], 60
    for i, group in enumerate(groups):
        parts.append(text(left - 8, y + thick * len(series) / 2 + 4, group, "end"))
        for values, colour in zip(series.values(), colours(series), strict=True):
            parts += [box(left, y, scale * values[i], thick - 1, colour), text(left + scale * values[i] + 4, y + 10, f"{values[i]:.1f}")]
            y += thick
        y += 10
    return image(title, series, y, parts)


def curves(title: str, steps: list[str], panels: dict[str, Series]) -> str:
    """Panels side by side, with one logarithmic axis: equal slopes are equal ratios. Values below 1 lie on its floor."""
    top, bottom, left = 80, 270, 50
    values = [max(1, value) for series in panels.values() for curve in series.values() for value in curve]
    marks = [digit * 10**power for power in range(9) for digit in (1, 2, 5)]
    low, high = max(mark for mark in marks if mark <= min(values)), min(mark for mark in marks if mark > max(values))
    width = (WIDTH - left) / len(panels)

    def y_of(value: float) -> float:
        return bottom - (bottom - top) * math.log(max(1, value) / low) / math.log(high / low)

    marks = [mark for mark in marks if low <= mark <= high]
    parts = [text(left - 8, y_of(mark) + 4, f"{mark:,}", "end") for mark in marks]
    for i, (name, series) in enumerate(panels.items()):
        start, span = left + i * width, width - 20
        xs = [start + span * (step + 0.5) / len(steps) for step in range(len(steps))]
        parts += [box(start, y_of(mark), span, 1, "#ddd") for mark in marks]
        parts += [text(start + span / 2, top - 10, name, "middle"), *(text(x, bottom + 18, step, "middle") for x, step in zip(xs, steps, strict=True))]
        for curve, colour in zip(series.values(), colours(series), strict=True):
            points = " ".join(f"{x:.0f},{y_of(value):.0f}" for x, value in zip(xs, curve, strict=True))
            parts.append(f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2.5"/>')
    return image(title, next(iter(panels.values())), bottom + 30, parts)
