"""In a container, hactl reads a time in the installation's zone, and shows what it understood."""
import datetime
import re
import zoneinfo

from cases_open import now, typed
from harness import check, scenario

ZONE = "Asia/Kolkata"
CONTAINER = {"TZ": "Etc/UTC", "HACTL_TZ": ZONE}
SHOWN = r"\d IST \(UTC\+05:30\), (\d+ (minute|second)s? )+ago"


@scenario
def a_restore_shows_its_time_in_the_recorded_zone_and_how_long_ago(run):
    n1 = run.backed_up(nodes=1).nodes[0]
    n1.sql("CREATE DATABASE shop")
    n1.sql("CREATE TABLE orders AS SELECT 1 AS n", database="shop")
    moment = datetime.datetime.fromisoformat(now(n1)).astimezone(zoneinfo.ZoneInfo(ZONE))
    n1.sql("DELETE FROM orders", database="shop")
    for words, rows in (f"--time {moment:%H:%M:%S.%f}", "1"), ("--undo", "0"):
        said = typed(n1, f"hactl app restore shop {words}", **CONTAINER)
        check(re.search(SHOWN, said), f"{words} does not show the time: {said}")
        check(n1.sql("SELECT count(*) FROM orders", database="shop") == rows, f"{words}: {said}")
