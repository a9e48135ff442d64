"""Draws the charts of bench/README.md from the page's own tables: charts.py [FOLDER]

A chart is drawn from the first table after its picture. The files are written to FOLDER, or else beside the page.
"""

import re
import sys
from dataclasses import dataclass
from pathlib import Path
from xml.sax.saxutils import escape

PAGE = Path(__file__).resolve().with_name("README.md")
# Sizes in pixels. Labels stand above their bars, so that a chart is narrow enough for a phone.
WIDTH, MARGIN, LINE, BAR, GAP, VALUE_WIDTH, LEGEND_WIDTH = 520, 16, 20, 15, 10, 48, 130
# A chart has its own background, since a picture cannot know whether the page around it is light or dark.
BACKGROUND, BORDER, TEXT, TRACK = "#f6f8fa", "#d0d7de", "#1f2328", "#dde2e8"
COLOURS = ["#0969da", "#8c959f"]


@dataclass(frozen=True)
class Chart:
    """A bar chart of some columns of a table. The table's first column has the labels."""

    file: str
    title: str
    columns: list[str]
    # The value that stands for the whole, if the values are shares. It is drawn behind each bar.
    whole: float | None = None


CHARTS = [
    Chart("terraform.svg", "mesostack's time as a share of Terraform's first apply", ["ratio"], whole=1),
    Chart("calls.svg", "Calls to the cloud's API", ["mesostack", "Packer or Terraform"]),
]


def read_rows(page: str, chart: Chart) -> dict[str, list[str]]:
    """Returns the chart's cells by their labels. Rows with an empty cell are left out."""
    table = re.search(rf"\]\({re.escape(chart.file)}\)\n+((?:\|.*\n)+)", page)
    if not table:
        sys.exit(f"{PAGE} has no picture {chart.file} with a table below it: add both, or remove the chart from CHARTS")
    header, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table[1].splitlines())
    cells = {row[0]: [row[header.index(column)] for column in chart.columns] for row in rows}
    return {label: values for label, values in cells.items() if all(values)}


def number(cell: str) -> float:
    return float(cell.replace(",", ""))


def text(x: float, top: int, content: str, weight: str = "normal") -> str:
    return f'<text x="{x:.0f}" y="{top + BAR - 3}" fill="{TEXT}" font-weight="{weight}">{escape(content)}</text>'


def bar(x: int, top: int, length: float, colour: str) -> str:
    return f'<rect x="{x}" y="{top}" width="{length:.1f}" height="{BAR - 1}" fill="{colour}"/>'


def draw(chart: Chart, rows: dict[str, list[str]]) -> str:
    longest = WIDTH - 2 * MARGIN - (0 if chart.whole else VALUE_WIDTH)
    scale = longest / (chart.whole or max(number(cell) for cells in rows.values() for cell in cells))
    shapes = [text(MARGIN, MARGIN, chart.title, weight="bold")]
    top = MARGIN + LINE
    if len(chart.columns) > 1:
        for at, column in enumerate(chart.columns):
            x = MARGIN + at * LEGEND_WIDTH
            shapes += [bar(x, top + 4, BAR, COLOURS[at]), text(x + LINE, top + 4, column)]
        top += LINE + 4
    for label, cells in rows.items():
        shapes.append(text(MARGIN, top + GAP, label))
        top += GAP + LINE
        for at, cell in enumerate(cells):
            if chart.whole:
                shapes.append(bar(MARGIN, top, longest, TRACK))
            length = number(cell) * scale
            shapes += [bar(MARGIN, top, length, COLOURS[at]), text(MARGIN + length + 6, top, cell)]
            top += BAR
    height = top + MARGIN
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" '
        'font-family="sans-serif" font-size="14">',
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="6" fill="{BACKGROUND}" stroke="{BORDER}"/>',
        *shapes,
        "</svg>\n",
    ]
    return "\n".join(lines)


def main(folder: Path) -> None:
    page = PAGE.read_text(encoding="utf-8")
    for chart in CHARTS:
        (folder / chart.file).write_text(draw(chart, read_rows(page, chart)), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) > 2 or not all(Path(folder).is_dir() for folder in sys.argv[1:]):
        sys.exit(__doc__)
    main(Path(sys.argv[1]) if len(sys.argv) == 2 else PAGE.parent)
