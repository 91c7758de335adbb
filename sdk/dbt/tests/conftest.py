"""Runs one server for all tests. Each test class has its own namespace."""

import os
import subprocess
from collections.abc import Iterator

import pytest

pytest_plugins = ["dbt.tests.fixtures.project"]
os.environ["DO_NOT_TRACK"] = "1"


@pytest.fixture(scope="session")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    command = [os.environ["WEIR_BINARY"], "server", "--data-dir", str(tmp_path_factory.mktemp("data")), "--listen", "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield next(line.split("ready at ")[1].strip() for line in process.stdout if "ready at " in line)
        finally:
            process.terminate()


@pytest.fixture(scope="class")
def dbt_profile_target(server: str) -> dict[str, object]:
    return {"type": "weir", "url": server, "threads": 2, "timeout": 120}
