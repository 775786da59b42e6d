"""Draws goodput against offered load."""

import html

from page_tables import Table

WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM = 760, 360, 56, 210, 48, 52
COLOURS = ("#2a7f62", "#c06a2b")


def text_at(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{html.escape(text)}</text>'


def draw(rows: Table) -> str:
    """Takes the table of goodputs. Its last column is the load after the peak, which is drawn as a ring."""
    offered = [float(heading.partition("×")[0]) for heading in rows[0][2:]]
    curves = {row[0].replace("`", ""): [float(cell) for cell in row[2:]] for row in rows[1:]}
    top = max(1.25, *(max(curve) for curve in curves.values()))
    legend = WIDTH - RIGHT + 24

    def x_of(load: float) -> int:
        return round(LEFT + load / max(offered) * (WIDTH - LEFT - RIGHT))

    def y_of(goodput: float) -> int:
        return round(HEIGHT - BOTTOM - goodput / top * (HEIGHT - TOP - BOTTOM))

    def line(points: list[tuple[float, float]], style: str) -> str:
        return f'<polyline points="{" ".join(f"{x_of(x)},{y_of(y)}" for x, y in points)}" fill="none" {style}/>'

    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" font-family="sans-serif" '
             'font-size="14" fill="#222">', '<rect width="100%" height="100%" fill="white"/>',
             text_at(12, 26, "Goodput of three nodes, relative to their capacity", 'font-weight="bold"'),
             line([(0, top), (0, 0), (max(offered), 0)], 'stroke="#666"'),
             line([(0, 0), (1, 1), (max(offered), 1)], 'stroke="#bbb" stroke-dasharray="4"'),
             *(text_at(x_of(load), y_of(0) + 20, f"{load:g}×", 'text-anchor="middle"') for load in offered[:-1]),
             *(text_at(LEFT - 8, y_of(share) + 5, f"{share:g}", 'text-anchor="end"') for share in (0, 0.5, 1)),
             text_at(x_of(max(offered) / 2), HEIGHT - 10, "offered load", 'text-anchor="middle"'),
             text_at(legend, y_of(0) - 24, "dashed: ideal", 'fill="#666"'),
             text_at(legend, y_of(0), "rings: after the peak", 'fill="#666"')]
    for place, ((name, curve), colour) in enumerate(zip(curves.items(), COLOURS)):
        stroke = f'stroke="{colour}" stroke-width="2"'
        parts += [line([(0, 0), *zip(offered[:-1], curve)], stroke),
                  f'<circle cx="{x_of(offered[-1])}" cy="{y_of(curve[-1])}" r="{5 + 4 * place}" fill="none" {stroke}/>',
                  text_at(legend, TOP + 24 * (place + 1), name, f'fill="{colour}"')]
    return "\n".join([*parts, "</svg>\n"])
