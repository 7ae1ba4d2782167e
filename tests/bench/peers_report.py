"""Makes the tables and the picture of tests/bench/peers from what it has measured.

A result has the keys `sync`, `timing`, `notes` and `seen`: for each cluster and event, one record
for each run.
"""
import math
import os
import re
import statistics
import textwrap

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
EVENTS = {"switchover": "planned switchover", "crash": "PostgreSQL is killed",
          "power": "the node loses power", "cut": "the node is cut off",
          "kill": "the agent is killed", "freeze": "the agent freezes"}
COLOURS = ("#0b6e99", "#c2570c", "#6b7280")
LEAST_S, MOST_S = 0.1, 100  # of the picture's axis
LEFT, WIDTH, BAR = 160, 520, 14


def events_of(result):
    return [event for event in EVENTS if result["seen"]["Hawser"].get(event)]


def times(runs, client):
    """Of the runs in which there was a failover; None for one in which the client missed it."""
    return [run[client] for run in runs if not run["stays"]]


def spread(runs, client):
    """The least, the median and the most. A run that is stuck counts as infinitely long."""
    found = [math.inf if seconds is None else seconds for seconds in times(runs, client)]
    return (min(found), statistics.median(found), max(found)) if found else None


def outage(runs, client, has_range=True):
    if not (found := spread(runs, client)):
        return "no failover"
    digits = 2 if found[1] < 1 else 1
    least, median, most = ("stuck" if math.isinf(s) else f"{s:.{digits}f}" for s in found)
    return f"{median} ({least} to {most})" if has_range and least != "stuck" else median


def markdown(head, rows):
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *rows))


def outage_table(result, client):
    seen = result["seen"]
    return markdown([f"the {client} client", *seen], [
        [EVENTS[event], *(outage(runs[event], client) for runs in seen.values())]
        for event in events_of(result)])


def error_table(result):
    seen = result["seen"]
    return markdown(["errors at the usual client, median", *seen], [
        [EVENTS[event], *(f"{statistics.median_high(run['errors'] for run in runs[event]):,}"
                          for runs in seen.values())]
        for event in events_of(result)])


def harm_table(result):
    """"" if nothing went wrong."""
    def harm(runs):
        found = {"lost": sum(run["lost"] for run in runs),
                 "on a second primary": sum(run["late"] for run in runs),
                 "stuck": times(runs, "usual").count(None)}
        return ", ".join(f"{n:,} {what}" for what, n in found.items() if n) or "none"
    rows = [[EVENTS[event], *(harm(runs[event]) for runs in result["seen"].values())]
            for event in events_of(result)]
    rows = [row for row in rows if set(row[1:]) != {"none"}]
    return markdown(["harm to writes", *result["seen"]], rows) if rows else ""


def text(result):
    no_harm = "No system lost a confirmed write in these tests, and none ever had two primaries.\n"
    return "\n".join((outage_table(result, "usual"), outage_table(result, "direct"),
                      error_table(result), harm_table(result) or no_harm,
                      *(textwrap.fill(note, 120) + "\n" for note in result["notes"].split("\n"))))


def x_of(seconds):
    share = math.log(max(seconds, LEAST_S) / LEAST_S) / math.log(MOST_S / LEAST_S)
    return round(LEFT + WIDTH * share, 1)


def bar(runs, colour, y):
    found = spread(runs, "usual")
    label = outage(runs, "usual", has_range=False)
    if not found or math.isinf(found[1]):
        return [f'<text x="{LEFT + 4}" y="{y + 11}" fill="{colour}">{label}</text>']
    least, median, most = (x_of(min(seconds, MOST_S)) for seconds in found)
    return [f'<rect x="{LEFT}" y="{y}" width="{median - LEFT:.1f}" '
            f'height="{BAR - 2}" fill="{colour}"/>',
            f'<path d="M{least} {y + 6}H{most}" stroke="#111"/>',
            f'<text x="{most + 5:.1f}" y="{y + 11}">{label}</text>']


def picture(result):
    seen, events = result["seen"], events_of(result)
    step = BAR * (len(seen) + 1)
    bottom = 40 + step * len(events)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 {bottom + 40}" '
             'font-family="sans-serif" font-size="12">',
             '<rect width="100%" height="100%" fill="#fff"/>',
             f'<text x="{LEFT + WIDTH / 2}" y="{bottom + 32}" text-anchor="middle">seconds without '
             'writes: median and range, on a logarithmic scale</text>']
    for tick in (0.1, 1, 10, 100):
        parts += [f'<path d="M{x_of(tick)} 32V{bottom}" stroke="#ddd"/>',
                  f'<text x="{x_of(tick)}" y="{bottom + 14}" text-anchor="middle">{tick}</text>']
    for i, (name, runs) in enumerate(seen.items()):
        parts += [f'<rect x="{LEFT + 120 * i}" y="10" width="12" height="12" fill="{COLOURS[i]}"/>',
                  f'<text x="{LEFT + 120 * i + 17}" y="20">{name}</text>']
        for k, event in enumerate(events):
            parts += bar(runs[event], COLOURS[i], 40 + step * k + BAR * i)
    parts += [f'<text x="{LEFT - 8}" y="{40 + step * k + BAR + 11}" text-anchor="end">'
              f'{EVENTS[event]}</text>' for k, event in enumerate(events)]
    return "\n".join([*parts, "</svg>\n"])


def replace(page, name, content, program="peers"):
    begin, end = f"<!-- tests/bench/{program} writes this: {name} -->\n", "<!-- end -->\n"
    with open(f"{ROOT}/{page}", encoding="utf-8") as f:
        old = f.read()
    if begin not in old:
        raise SystemExit(f"{page} has no place for the table: {name}")
    with open(f"{ROOT}/{page}", "w", encoding="utf-8") as f:
        f.write(re.sub(f"{begin}.*?{end}", lambda _: f"{begin}\n{content}\n{end}", old, 1, re.S))


def write(result):
    replace("docs/performance.md", "outages", text(result))
    with open(f"{ROOT}/docs/images/outages.svg", "w", encoding="utf-8") as f:
        f.write(picture(result))
