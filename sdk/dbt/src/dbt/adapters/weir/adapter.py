"""Maps dbt's schemas to namespaces, and its relations to persistent definitions."""

import time
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, ClassVar

import agate
from dbt.adapters.base import BaseRelation, Column, available
from dbt.adapters.contracts.relation import Policy
from dbt.adapters.sql import SQLAdapter
from dbt.adapters.weir.client import Client, identifier, literal
from dbt.adapters.weir.connections import WeirConnectionManager, logger
from dbt.adapters.weir.seeds import number_type, seed_query
from dbt_common.clients.agate_helper import table_from_rows
from dbt_common.exceptions import DbtDatabaseError, DbtRuntimeError

POLL_SECONDS = 0.1

# dbt's relation types for the kinds of SHOW FULL TABLES. A sink has the type "external".
RELATION_TYPES = {"table": "table", "view": "view", "materialized view": "materialized_view"}
DROP_KEYWORDS = {"table": "TABLE", "view": "VIEW", "materialized_view": "MATERIALIZED VIEW", "external": "PIPELINE"}
CATALOG_TEXT_COLUMNS = ["table_database", "table_schema", "table_name", "table_type", "column_name", "column_type"]


@dataclass(frozen=True, eq=False, repr=False)
class WeirRelation(BaseRelation):
    quote_character: str = "`"
    include_policy: Policy = field(default_factory=lambda: Policy(database=False))

    def quoted(self, name: str) -> str:
        return identifier(name)


class WeirColumn(Column):
    TYPE_LABELS: ClassVar[dict[str, str]] = {"TEXT": "STRING", "FLOAT": "DOUBLE"}

    @property
    def quoted(self) -> str:
        return identifier(self.column)

    @property
    def data_type(self) -> str:
        return str(self.dtype)

    def is_string(self) -> bool:
        return self.data_type.startswith(("STRING", "VARCHAR", "CHAR"))


class WeirAdapter(SQLAdapter):
    ConnectionManager = WeirConnectionManager
    Relation = WeirRelation
    Column = WeirColumn

    def _client(self) -> Client:
        client: Client = self.connections.get_thread_connection().handle
        return client

    def _rows(self, sql: str, namespace: str | None = None) -> list[list[Any]]:
        return list(self._client().query(sql, namespace)["rows"])

    @classmethod
    def date_function(cls) -> str:
        return "CURRENT_TIMESTAMP"

    @classmethod
    def is_cancelable(cls) -> bool:
        return False

    @available
    @classmethod
    def quote(cls, name: str) -> str:
        return identifier(name)

    @available
    def string_literal(self, value: object) -> str:
        return literal(value)

    @classmethod
    def convert_number_type(cls, agate_table: agate.Table, col_idx: int) -> str:
        return number_type([Decimal(value) for value in agate_table.columns[col_idx].values_without_nulls()])

    convert_integer_type = convert_number_type

    @classmethod
    def convert_datetime_type(cls, agate_table: agate.Table, col_idx: int) -> str:
        has_offsets = any(value.tzinfo for value in agate_table.columns[col_idx].values_without_nulls())
        return "TIMESTAMP_LTZ(6)" if has_offsets else "TIMESTAMP(6)"

    def list_schemas(self, database: str) -> list[str]:
        return [namespace["name"] for namespace in self._client().rpc("SystemService/ListNamespaces").get("namespaces", [])]

    def check_schema_exists(self, database: str, schema: str) -> bool:
        return schema in self.list_schemas(database)

    def create_schema(self, relation: WeirRelation) -> None:
        if not self.check_schema_exists(relation.database, relation.schema):
            self._client().rpc("SystemService/CreateNamespace", name=relation.schema)

    def drop_schema(self, relation: WeirRelation) -> None:
        """Drops the relations of a namespace. The namespace and its topics remain."""
        for found in self.list_relations_without_caching(relation):
            self.drop_relation(found, cascade=True)
        self.cache.drop_schema(relation.database, relation.schema)

    def drop_relation(self, relation: WeirRelation, cascade: bool = False) -> None:
        behavior = "CASCADE" if cascade and relation.type != "external" else ""
        self._rows(f"DROP {DROP_KEYWORDS[relation.type]} IF EXISTS {relation} {behavior}", relation.schema)
        self.cache_dropped(relation)

    def list_relations_without_caching(self, schema_relation: WeirRelation) -> list[WeirRelation]:
        database, schema = schema_relation.database, schema_relation.schema
        if not self.check_schema_exists(database, schema):
            return []
        of_views = {row[1] for row in self._rows("SHOW MATERIALIZED VIEWS", schema)}
        types = {row[0]: "external" for row in self._rows("SHOW PIPELINES", schema) if row[0] not in of_views}
        types |= {name: RELATION_TYPES[kind] for name, kind in self._rows("SHOW FULL TABLES", schema) if kind in RELATION_TYPES}
        return [self.Relation.create(database=database, schema=schema, identifier=name, type=kind) for name, kind in types.items()]

    def _columns(self, script: str, namespace: str | None = None) -> list[WeirColumn]:
        return [WeirColumn(row[0], row[1].removesuffix(" NOT NULL")) for row in self._rows(script, namespace)]

    def get_columns_in_relation(self, relation: WeirRelation) -> list[WeirColumn]:
        if [relation.identifier] not in self._rows("SHOW TABLES", relation.schema):
            return []
        return self._columns(f"DESCRIBE {relation}", relation.schema)

    @available.parse_list
    def describe_query(self, sql: str, header: str) -> list[WeirColumn]:
        """Returns the columns of a continuous query without running it."""
        mode = "SET 'execution.runtime-mode' = 'streaming';"
        return self._columns(f"{mode}{header}\nCREATE TEMPORARY VIEW dbt_query AS {sql}\n; DESCRIBE dbt_query")

    def _get_one_catalog(self, information_schema: Any, schemas: set[str], used_schemas: frozenset[tuple[str, str]]) -> agate.Table:
        rows = []
        for schema in schemas:
            for r in self.list_relations_without_caching(self.Relation.create(database=information_schema.database, schema=schema)):
                try:
                    columns = self.get_columns_in_relation(r)
                except DbtDatabaseError as error:  # for example, a view of a dropped table
                    logger.warning(f"cannot describe {r}: {error.msg}")
                    continue
                rows += [[r.database, schema, r.identifier, str(r.type), c.name, c.dtype, i] for i, c in enumerate(columns, 1)]
        return table_from_rows(rows, [*CATALOG_TEXT_COLUMNS, "column_index"], text_only_columns=CATALOG_TEXT_COLUMNS)

    @available
    def seed_query(self, table: agate.Table, types: dict[str, str]) -> str:
        return seed_query(table, [types.get(name) or self.convert_type(table, i) for i, name in enumerate(table.column_names)])

    @available
    def await_seed(self, relation: WeirRelation, expected: int) -> None:
        """Waits until the pipeline of a seed has finished, and checks that it has stored every row."""
        deadline = time.monotonic() + self.config.credentials.timeout
        while True:
            views = {name: rest for name, *rest in self._rows("SHOW MATERIALIZED VIEWS")}
            pipeline, state = views.get(relation.identifier, [relation.identifier, "deleted"])
            if state == "finished":
                break
            if state in ("failed", "stopped", "deleted") or time.monotonic() > deadline:
                raise DbtRuntimeError(f"the pipeline of seed {relation.identifier} is {state}; run weir why {pipeline}")
            time.sleep(POLL_SECONDS)
        if (stored := self._rows(f"SELECT COUNT(*) FROM {relation}")[0][0]) != expected:
            raise DbtRuntimeError(f"seed {relation.identifier} has {stored} of {expected} rows; run weir why {pipeline}")
