"""A project from a topic to a sink. The expected rows were calculated by hand."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from typing import Any

import pytest
import requests
from dbt.adapters.weir.client import Client
from dbt.tests.util import run_dbt, write_file

MODELS = {
    "orders.sql": """{{ config(materialized='source') }}
        (city STRING, cents INT) WITH ('connector' = 'topic', 'topic' = 'sales', 'format' = 'json')""",
    "paid.sql": "select * from {{ ref('orders') }} where cents > {{ var('least', 0) }}",
    "revenue.sql": """{{ config(materialized='materialized_view') }}
        select city, sum(cents) as {{ var('column', 'total') }} from {{ ref('paid') }} group by city""",
    "by_country.sql": """{{ config(materialized='materialized_view') }}
        with revenue as (select * from {{ ref('revenue') }})
        select country, sum({{ var('column', 'total') }}) as total from revenue join {{ ref('cities') }} using (city) group by country""",
    "large.sql": """{{ config(materialized='sink', options={'connector': 'topic', 'topic': 'alerts', 'format': 'json'}) }}
        select city, cents from {{ ref('orders') }} where cents >= 100""",
    "mirrored.sql": """{{ config(materialized='sink', primary_key='country', options={'connector': 'blackhole'}) }}
        select * from {{ ref('by_country') }}""",
    "schema.yml": """
models:
  - name: revenue
    columns:
      - name: city
        data_tests:
          - unique
          - not_null
          - accepted_values: {values: [Oslo, Bergen, Rome]}
          - relationships: {to: ref('cities'), field: city}
""",
}
TOTALS = "select * from by_country order by country"


def await_rows(client: Client, sql: str, expected: list[list[object]]) -> None:
    deadline = time.monotonic() + 120
    while (rows := client.query(sql)["rows"]) != expected and time.monotonic() < deadline:
        time.sleep(0.1)
    assert rows == expected


def changed(*arguments: str) -> set[str]:
    return {result.node.name for result in run_dbt(list(arguments)) if not result.message.endswith("is unchanged")}


class TestStreamingProject:
    @pytest.fixture(scope="class")
    def models(self) -> dict[str, str]:
        return MODELS

    @pytest.fixture(scope="class")
    def seeds(self) -> dict[str, str]:
        return {"cities.csv": "city,country\nOslo,Norway\nBergen,Norway\nRome,Italy\n"}

    def test_only_changed_models_are_rebuilt(self, project: Any, server: str) -> None:
        namespace = project.test_schema
        client = Client(server, namespace, None, None, 120)

        def publish(city: str, cents: int) -> None:
            requests.post(f"{server}/v1/topics/sales?namespace={namespace}", json={"city": city, "cents": cents}).raise_for_status()

        for topic in ("sales", "alerts"):
            client.rpc("TopicService/CreateTopic", namespace=namespace, name=topic, partitions=1)
        for city, cents in [("Oslo", 5), ("Oslo", 100), ("Bergen", 20), ("Rome", 30)]:
            publish(city, cents)
        assert len(run_dbt(["build"])) == 11
        await_rows(client, TOTALS, [["Italy", 30], ["Norway", 125]])
        assert changed("run") == changed("seed") == set()

        done = threading.Event()

        def watch() -> None:
            while not done.wait(0.05):
                assert client.query("select sum(total) from revenue")["rows"] in ([[155]], [[150]])

        with ThreadPoolExecutor() as pool:
            reader = pool.submit(watch)
            try:
                assert changed("run", "--vars", "least: 10") == {"paid"}  # revenue follows its view
            finally:
                done.set()
            reader.result()
        await_rows(client, TOTALS, [["Italy", 30], ["Norway", 120]])

        write_file("city,country\nOslo,Norway\nBergen,Vestland\nRome,Italy\n", project.project_root, "seeds", "cities.csv")
        assert changed("seed") == {"cities"}
        await_rows(client, TOTALS, [["Italy", 30], ["Norway", 100], ["Vestland", 20]])

        renamed = ["run", "--vars", "{least: 10, column: amount}"]
        assert any("would break pipeline by_country" in (r.message or "") for r in run_dbt(renamed, expect_pass=False))
        assert changed(*renamed, "--full-refresh") == {"revenue", "by_country"}
        publish("Rome", 200)
        await_rows(client, TOTALS, [["Italy", 230], ["Norway", 100], ["Vestland", 20]])
        await_rows(client, "select cents from alerts order by cents", [[100], [200]])


class TestSeedValues:
    @pytest.fixture(scope="class")
    def seeds(self) -> dict[str, str]:
        return {
            "typed.csv": "id,the name,price,ok,day\n1,it's; $1 ?,0.125,true,2026-01-05\n2,,,,\n",
            "instants.csv": "id,seen\n1,2026-01-02T03:04:05Z\n2,2026-01-02T05:04:05+02:00\n",
            "nothing.csv": "id\n",
            "many.csv": "id,name\n" + "".join(f"{i},name {i}\n" for i in range(5000)),
        }

    def test_values_are_exact(self, project: Any) -> None:
        run_dbt(["seed"])
        assert project.run_sql("select * from typed order by id", fetch="all") == [
            [1, "it's; $1 ?", Decimal("0.125"), True, "2026-01-05"],
            [2, None, None, None, None],
        ]
        assert project.run_sql("select distinct seen from instants", fetch="all") == [["2026-01-02T03:04:05Z"]]
        assert project.run_sql("select * from nothing", fetch="all") == []
        assert project.run_sql("select sum(id) from many", fetch="one") == [4999 * 5000 // 2]


class TestChangedSource:
    @pytest.fixture(scope="class")
    def models(self) -> dict[str, str]:
        return {
            "orders.sql": """{{ config(materialized='source') }}
                ({{ var('column') }} INT) WITH ('connector' = 'datagen', 'number-of-rows' = '3')""",
            "known.sql": "select {{ var('column') }} from {{ ref('orders') }}",
            "counted.sql": "{{ config(materialized='materialized_view') }} select count({{ var('column') }}) as n from {{ ref('known') }}",
        }

    def test_a_renamed_column_requires_a_full_refresh(self, project: Any) -> None:
        run_dbt(["run", "--vars", "column: cents"])
        renamed = ["run", "--vars", "column: amount"]
        assert any("would break view known" in (r.message or "") for r in run_dbt(renamed, expect_pass=False))
        run_dbt([*renamed, "--full-refresh"])
        assert len(project.run_sql("select amount from known", fetch="all")) == 3
