"""Formats the tables of docs/performance.md, and replaces them on that page."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs" / "performance.md"

Table = list[list[str]]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 9.95 else f"{value:.1f}" if value >= 0.995 else f"{value:.2f}"


def cell(ours: float, peers: float) -> str:
    ratio = ours / peers
    return f"{number(ours)} ({ratio:.{2 if ratio < 0.1 else 1}f}×)"


def table(corner: str, rows: dict[str, dict[str, str]]) -> Table:
    columns = list(next(iter(rows.values())))
    return [[corner, *columns], *([name, *cells.values()] for name, cells in rows.items())]


def markdown(rows: Table) -> str:
    rule = ["---"] + ["---:"] * (len(rows[0]) - 1)
    return "".join(f"| {' | '.join(row)} |\n" for row in [rows[0], rule, *rows[1:]])


def replace_section(page: Path, name: str, text: str) -> None:
    pattern = rf"(?s)(<!-- {name} -->\n).*?(<!-- end -->)"
    updated, count = re.subn(pattern, rf"\1\n{text}\n\2", page.read_text("utf-8"))
    if count != 1:
        raise RuntimeError(f"{page} must have exactly one section from <!-- {name} --> to <!-- end -->")
    page.write_text(updated, "utf-8")
