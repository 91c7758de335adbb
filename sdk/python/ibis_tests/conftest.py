"""A server and a connection for each test module."""

from collections.abc import Iterator
from typing import Any

import ibis
import pytest
from test_client import Server


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    s = Server(tmp_path_factory.mktemp("weir"))
    yield s
    s.kill()


@pytest.fixture(scope="module")
def con(server: Server) -> Any:
    return ibis.weir.connect(server.address)
