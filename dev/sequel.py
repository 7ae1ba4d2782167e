"""What the first run of pytest leaves to the second, which runs in the Debian 13.

Each thing is a file in the directory of the run, which both systems see.
"""
import json
import os
from pathlib import Path
from typing import Any, Literal

# The ids of the tests that are left, the results so far, and how many tests --resume has found due.
Thing = Literal["tests", "results", "n_due"]


def leave(room: str | Path, thing: Thing, value: Any) -> None:
    """Every process of xdist leaves the same tests, so each one renames a file of its own."""
    own = Path(room, f"sequel-{thing}.{os.getpid()}")
    own.write_text(json.dumps(value))
    own.replace(own.with_suffix(".json"))


def take(room: str | Path, thing: Thing) -> Any:
    path = Path(room, f"sequel-{thing}.json")
    return json.loads(path.read_text()) if path.exists() else None
