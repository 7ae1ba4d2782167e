"""The table of HTTP routes: each has a role, and a place in the reference."""
import pathlib
import re
import subprocess

import pytest

from harness import ROOT

TABLE = "trust/requests/routes.def"


@pytest.mark.parametrize("row, compiles", [
    ('ROUTE(GET, "/new", OBSERVER, serve_new)', True),
    ('ROUTE(GET, "/new", serve_new)', False),
    ('ROUTE(GET, "/new", , serve_new)', False),
    ('PAGE(GET, "/new", 0, new_json)', False)])
def test_a_route_without_a_role_does_not_compile(tmp_path, row, compiles):
    (tmp_path / TABLE).parent.mkdir(parents=True)
    (tmp_path / TABLE).write_text(row)
    done = subprocess.run(["cc", "-fsyntax-only", f"-I{tmp_path}", f"-I{ROOT}",
                           f"{ROOT}/trust/requests/http_access.c"], capture_output=True)
    assert (done.returncode == 0) == compiles, done.stderr


def test_the_reference_names_every_route():
    pages = "".join(pathlib.Path(ROOT, f"docs/reference/{name}-api.md").read_text()
                    for name in ("http", "patroni"))
    paths = re.findall(r'^[A-Z]+\([A-Z]+, "([^"*]+)"', pathlib.Path(ROOT, TABLE).read_text(), re.M)
    assert len(paths) > 40 and [path for path in paths if path not in pages] == []
