"""deploy/hawser and the stack files, without an engine. Each check yields what is wrong."""
import pytest

import collect

CHECKS = [check for module in collect.modules(__file__, "*.py") for check in module.CHECKS]


@pytest.mark.default
@pytest.mark.parametrize("scenario", map(collect.parameter, CHECKS))
def test(scenario):
    found = list(scenario())
    assert not found, "\n".join(found)
