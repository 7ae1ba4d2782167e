"""Draws each table of a state machine as SVG, so that the site needs no script from another host.

The states stand in a column. A move to a later state is an arc on the right, and a move back an arc
on the left.
"""
import html
import re

TABLE = re.compile(r"^\| state \| may move to \|.*\n.*\n((?:\|.*\n?)+)", re.M)
ROW, BOX_WIDTH, BOX_HEIGHT, REACH = 44, 170, 30, 22


def moves_of(rows: str) -> dict[str, list[str]]:
    """A state with many moves has several rows."""
    moves: dict[str, list[str]] = {}
    for row in rows.splitlines():
        state, targets = (cell.strip() for cell in row.split("|")[1:3])
        moves.setdefault(state, []).extend(filter(None, targets.split(", ")))
    return moves


def arrow(start: int, end: int) -> str:
    side = 1 if end > start else -1
    x = side * BOX_WIDTH // 2
    bend = x + side * REACH * (abs(end - start) + 1)
    y1, y2 = start * ROW + side * 7, end * ROW - side * 7
    return (f'<path class="move" d="M{x} {y1}C{bend} {y1} {bend} {y2} {x + side * 8} {y2}"/>'
            f'<path d="M{x} {y2}l{side * 9} -4v8z"/>')


def drawing(moves: dict[str, list[str]]) -> str:
    states = list(moves)
    width = BOX_WIDTH + 2 * REACH * len(states)
    parts = []
    for i, state in enumerate(states):
        parts.append(f'<rect x="{-BOX_WIDTH // 2}" y="{i * ROW - BOX_HEIGHT // 2}" rx="6" '
                     f'width="{BOX_WIDTH}" height="{BOX_HEIGHT}"/>'
                     f'<text y="{i * ROW + 5}">{html.escape(state)}</text>')
        parts += [arrow(i, states.index(target)) for target in moves[state]]
    return (f'<div><svg class="machine" role="img" aria-label="The moves of the table" '
            f'width="{width}" viewBox="{-width // 2} {-ROW // 2} {width} {ROW * len(states)}">'
            f'{"".join(parts)}</svg></div>')


def with_drawings(markdown: str) -> str:
    return TABLE.sub(lambda table: f"{table[0]}\n\n{drawing(moves_of(table[1]))}\n", markdown)
