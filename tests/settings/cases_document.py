"""The replicated document itself: versions, history, and members that miss a change."""
from harness import scenario


@scenario
def a_new_cluster_has_declared_nothing(run):
    """The cluster that the other cases share is whole."""
    run.shared()
    run.hactl("status")
