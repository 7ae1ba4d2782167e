"""What the runs with --full have found: a line of JSON for each result, in a file of ./test's."""
import contextlib
import json
import time

from harness import read


class History:
    """Without the results of this run, so that all its processes choose the same tests."""

    def __init__(self, options):
        self.options = options
        self.last = {}
        for line in read(options.history).splitlines():
            with contextlib.suppress(ValueError):  # a full disk has cut the line
                result = json.loads(line)
                if result["run"] != options.began:
                    self.last[result["test"], result["in_debian_13"]] = result

    def of(self, nodeid, in_debian_13):
        return self.last.get((nodeid, in_debian_13), {"run": 0, "commit": "", "outcome": ""})

    def due(self, items, in_debian_13):
        """{test: when it ran last}, of those that have failed, or have not run on this commit."""
        results = {item: self.of(item.nodeid, in_debian_13) for item in items}
        return {item: result["run"] for item, result in results.items()
                if result["commit"] != self.options.commit or result["outcome"] == "failed"}

    def add(self, nodeid, in_debian_13, outcome):
        result = {"test": nodeid, "in_debian_13": in_debian_13, "outcome": outcome,
                  "commit": self.options.commit, "run": self.options.began}
        with open(self.options.history, "a", encoding="utf-8") as f:
            f.write(f"\n{json.dumps(result)}")


def is_time_up(options):
    return bool(options.minutes) and time.time() > options.began + 60 * options.minutes
