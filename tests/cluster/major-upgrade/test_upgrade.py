"""Major upgrades: real agents, two real versions of PostgreSQL, in network namespaces."""
import collect

test = collect.test_of(collect.scenarios(__file__, "cases_*.py"))
