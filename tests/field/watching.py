"""What the agent sees of its server, and what it does not need a session for."""
from files import sweep
from frame import row
from harness import check


def sockets_swept_declared(case):
    """The primary's sockets and shared memory are removed, and nobody may take over."""
    sweep(case.primary)
    case.says("shared memory was removed: hactl restart", 40)
    case.hactl("restart", case.primary.ip)
    case.ask(case.primary, "SELECT 1")
    yield


def fence_off(case):
    """HA_FENCE=off: the module is loaded for its pulse page, and fences nothing."""
    said = case.ask(case.primary, "SHOW ha_fence.status")
    check(said.startswith("not active"), said)
    yield


row(sockets_swept_declared, 4, full=True, failover="declared")
row(fence_off, 0, full=True, env={"HA_FENCE": "off"})
