"""deploy/hawser and the stack files, without an engine. Each check yields what is wrong."""
import pytest

import collect

MODULES = collect.modules(__file__, "*.py")
# The others deploy on the model, which takes minutes in all.
OF_FILES = ("env_py", "first_hour", "mistakes", "plans", "spellings", "stack_files", "tables")
# Of these slow files, CI runs only so many checks, from the start of CHECKS. The rest are wide.
N_IN_CI = {"app_secrets": 2, "defaults": 2, "encryption": 1, "gateway_services": 2, "growth": 1,
           "image_updates": 3, "installed_command": 3, "local_gateways": 1, "major_upgrades": 1,
           "migrations": 2, "removed_variables": 1, "rollbacks": 3, "staging_copies": 0}


def in_their_tiers(module):
    n_regular = N_IN_CI.get(module.__name__, len(module.CHECKS))
    regular = pytest.mark.default if module.__name__ in OF_FILES else pytest.mark.ci
    for position, check in enumerate(module.CHECKS):
        parameter = collect.parameter(check)
        tier = regular if position < n_regular else pytest.mark.wide
        yield pytest.param(check, id=parameter.id, marks=parameter.marks or tier)


@pytest.mark.parametrize("scenario", [one for module in MODULES for one in in_their_tiers(module)])
def test(scenario):
    found = list(scenario())
    assert not found, "\n".join(found)
