"""Every member comes back by itself: real agents, real PostgreSQL, in network namespaces."""
import collect

test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
