"""How a benchmark hands its figures to tests/bench/tables. Run alone, it hands over nothing."""
import json
import os
from collections.abc import Iterable

VARIABLE = "HAWSER_FIGURES"


def record(row: str, column: str, values: Iterable[float], digits: int = 2) -> None:
    """One cell of a table, with the value of each run."""
    if VARIABLE in os.environ:
        with open(os.environ[VARIABLE], "a", encoding="utf-8") as f:
            print(json.dumps([row, column, list(values), digits]), file=f)
