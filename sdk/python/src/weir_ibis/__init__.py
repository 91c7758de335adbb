"""An Ibis backend for Weir. Connect with ibis.weir.connect()."""

from __future__ import annotations

import itertools
import re
import ssl
import uuid
import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from typing import Any

import ibis
import ibis.expr.operations as ops
import pyarrow as pa
from ibis.backends import NoExampleLoader, NoUrl
from ibis.backends.sql import SQLBackend
from ibis.common.exceptions import IbisError, IbisInputError, TableNotFound, UnsupportedOperationError
from ibis.formats.pandas import PandasData

from weir.client import Record

from ._compiler import WeirCompiler, identifier, string
from ._connection import Connection
from ._types import decoder, encode, parse_type

__all__ = ["Backend"]

# A table without options stores its rows in a topic with such a name, which is deleted with the table.
_OWN_TOPIC = re.compile(r"ibis-[0-9a-f]{32}")
# The rows and the Arrow bytes per request. Both leave room for JSON's overhead within the limits of a batch.
_MAX_PUBLISH_ROWS, _MAX_PUBLISH_BYTES = 2_000, 512 << 10


class Backend(SQLBackend, NoUrl, NoExampleLoader):
    """Runs expressions as ad hoc queries, and deploys them as materialized views and pipelines."""

    name = "weir"
    compiler = WeirCompiler()
    _top_level_methods = ()

    def do_connect(
        self,
        url: str | None = None,
        *,
        token: str | None = None,
        namespace: str | None = None,
        timeout: float = 600,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        """Connects to a namespace of a server. The arguments are those of weir.client.Client."""
        self.con = Connection(url, token=token, namespace=namespace, timeout=timeout, tls=tls)

    @property
    def version(self) -> str:
        return str(self.con.rpc("SystemService/GetVersion")["version"])

    def list_tables(self, *, like: str | None = None, database: tuple[str, str] | str | None = None) -> list[str]:
        _reject(database=database)
        names = {row[0] for kind in ("TABLES", "VIEWS") for row in self.con.rows(f"SHOW {kind}")}
        return list(self._filter_with_like([n for n in names if not _OWN_TOPIC.fullmatch(n)], like))

    def get_schema(self, table_name: str, *, catalog: str | None = None, database: str | None = None) -> ibis.Schema:
        _reject(catalog=catalog, database=database)
        if table_name not in self.list_tables():
            raise TableNotFound(table_name)
        return self._get_schema_using_query(f"SELECT * FROM {identifier(table_name)}")

    def _get_schema_using_query(self, query: str) -> ibis.Schema:
        columns = self.con.sql(f"SELECT * FROM (\n{query}\n) LIMIT 0").columns
        return ibis.Schema.from_tuples((c.name, parse_type(c.type)) for c in columns)

    def to_pyarrow_batches(
        self,
        expr: ibis.Expr,
        /,
        *,
        params: Mapping[ibis.Scalar, Any] | None = None,
        limit: int | str | None = None,
        chunk_size: int = 1_000_000,
        **_: Any,
    ) -> pa.RecordBatchReader:
        self._run_pre_execute_hooks(expr)
        table = expr.as_table()
        sql, schema = self.compile(table, params=params, limit=limit), table.schema().to_pyarrow()
        decoders = [decoder(t) for t in table.schema().types]

        def batches() -> Iterator[pa.RecordBatch]:
            with closing(self.con.rows(sql)) as rows:
                while chunk := list(itertools.islice(rows, chunk_size)):
                    columns = zip(decoders, zip(*chunk, strict=True), schema.types, strict=True)
                    yield pa.record_batch([pa.array(map(decode, values), type=t) for decode, values, t in columns], schema=schema)

        return pa.RecordBatchReader.from_batches(schema, batches())

    def execute(
        self, expr: ibis.Expr, /, *, params: Mapping[ibis.Scalar, Any] | None = None, limit: int | str | None = None, **kwargs: Any
    ) -> Any:
        import pandas as pd

        table = self.to_pyarrow_batches(expr, params=params, limit=limit, **kwargs).read_all()
        # to_pandas would turn lists into NumPy arrays, and the integers within them into floats.
        columns = {
            name: pd.Series(c.to_pylist(), dtype=object) if pa.types.is_nested(c.type) else c.to_pandas()
            for name, c in zip(table.column_names, table.columns, strict=True)
        }
        return expr.__pandas_result__(PandasData.convert_table(pd.DataFrame(columns), expr.as_table().schema()))

    def create_table(
        self,
        name: str,
        /,
        obj: Any = None,
        *,
        schema: Any = None,
        database: str | None = None,
        temp: bool = False,
        overwrite: bool = False,
        options: Mapping[str, str] | None = None,
        watermark: Any = None,
        primary_key: Sequence[str] = (),
    ) -> ibis.Table:
        """Creates a persistent table.

        options is the table's WITH clause. Without it, the table gets a topic of its own, which receives the rows of obj.
        watermark is the result of ibis.watermark.
        """
        _reject(database=database, temp=temp)
        if obj is None and schema is None:
            raise IbisInputError("create_table requires obj or schema")
        if obj is not None and options:
            raise IbisInputError("a table with options cannot be created from obj: write to it with start_pipeline")
        if obj is not None and not isinstance(obj, ibis.Table):
            obj = ibis.memtable(obj, schema=schema)
        schema = obj.schema() if schema is None else ibis.schema(schema)
        rows = None if obj is None else self._rows(obj, schema)  # before the table that obj may read is replaced
        parts = [f"{identifier(c)} {self.compiler.type_mapper.to_string(t)}{'' if t.nullable else ' NOT NULL'}" for c, t in schema.items()]
        if primary_key:
            parts.append(f"PRIMARY KEY ({', '.join(map(identifier, primary_key))}) NOT ENFORCED")
        if watermark is not None:
            column, delay = identifier(watermark.time_col), watermark.allowed_delay.op()
            interval = self.compiler.visit_Literal(delay, value=delay.value, dtype=delay.dtype).sql(self.dialect)
            parts.append(f"WATERMARK FOR {column} AS {column} - {interval}")
        replaced, topic = self._unused_topic(name) if overwrite else None, None
        if not options:
            topic = f"ibis-{uuid.uuid4().hex}"
            self.con.rpc("TopicService/CreateTopic", name=topic, partitions=1)
            options = {"connector": "topic", "topic": topic, "format": "json"}
        settings = ", ".join(f"{string(k)} = {string(v)}" for k, v in options.items())
        try:
            if topic and rows is not None:
                self._publish(topic, rows)
            self._define(f"CREATE {'OR REPLACE ' if overwrite else ''}TABLE {identifier(name)} ({', '.join(parts)}) WITH ({settings})")
        except Exception:
            if self._own_topic(name) != topic:  # the definition can have succeeded despite the error
                self._delete_topic(topic)
            raise
        if replaced != options.get("topic"):
            self._delete_topic(replaced)
        return self.table(name)

    def insert(self, name: str, /, obj: Any, *, database: str | None = None, overwrite: bool = False) -> None:
        """Appends rows to a table that was created without options."""
        _reject(database=database, overwrite=overwrite)
        schema, topic = self.get_schema(name), self._own_topic(name)
        if topic is None:
            raise UnsupportedOperationError(f"table {name} has its own connector options: write to it with start_pipeline")
        self._publish(topic, self._rows(obj if isinstance(obj, ibis.Table) else ibis.memtable(obj), schema))

    def drop_table(self, name: str, /, *, database: tuple[str, str] | str | None = None, force: bool = False) -> None:
        _reject(database=database)
        topic = self._unused_topic(name)
        self._define(f"DROP TABLE {'IF EXISTS ' if force else ''}{identifier(name)}")
        self._delete_topic(topic)

    def rename_table(self, old_name: str, new_name: str) -> None:
        self._define(f"ALTER TABLE {identifier(old_name)} RENAME TO {identifier(new_name)}")

    def create_view(self, name: str, /, obj: ibis.Table, *, database: str | None = None, overwrite: bool = False) -> ibis.Table:
        _reject(database=database)
        self._define(f"CREATE {'OR REPLACE ' if overwrite else ''}VIEW {identifier(name)} AS {self.compile(obj)}")
        return self.table(name)

    def drop_view(self, name: str, /, *, database: str | None = None, force: bool = False) -> None:
        _reject(database=database)
        self._define(f"DROP VIEW {'IF EXISTS ' if force else ''}{identifier(name)}")

    def create_materialized_view(self, name: str, /, obj: ibis.Table) -> ibis.Table:
        """Deploys or updates a pipeline of the same name, which keeps the result of an expression up to date."""
        self._deploy(name, f"CREATE MATERIALIZED VIEW {identifier(name)} AS {self.compile(obj)}")
        return self.table(name)

    def start_pipeline(self, name: str, /, obj: ibis.Table, *, into: str | ibis.Table) -> None:
        """Deploys or updates a pipeline that continuously writes the result of an expression to a table."""
        if not isinstance(into, str):
            if not isinstance(into.op(), ops.DatabaseTable) or into.op().source != self:
                raise IbisInputError("into must be a table of this connection or its name, not an expression")
            into = str(into.op().name)
        self._deploy(name, f"INSERT INTO {identifier(into)} ({', '.join(map(identifier, obj.columns))}) {self.compile(obj)}")

    def _deploy(self, pipeline: str, statement: str) -> None:
        applied = self.con.rpc("PipelineService/ApplyPipeline", file=f"SET 'pipeline.name' = {string(pipeline)};\n{statement};")
        for warning in applied.get("warnings", ()):
            warnings.warn(warning["message"], stacklevel=3)

    def _define(self, statement: str) -> None:
        self.con.rpc("QueryService/DefineTables", sql=statement)

    def _own_topic(self, table: str) -> str | None:
        """Returns the topic that create_table created for a table, if any."""
        if table not in self.list_tables():
            return None
        ((statement,),) = self.con.rows(f"SHOW CREATE TABLE {identifier(table)}")
        found = re.search(rf"'topic' = '({_OWN_TOPIC.pattern})'", statement)
        return found[1] if found else None

    def _unused_topic(self, table: str) -> str | None:
        """Like _own_topic for a topic that is about to be deleted. Raises an error if a pipeline uses it."""
        topic = self._own_topic(table)
        info = self.con.rpc("TopicService/GetTopic", name=topic) if topic else {}
        if users := sorted({*info.get("readBy", ()), *info.get("writtenBy", ())}):
            raise IbisError(f"table {table} is used by pipeline {', '.join(users)}: stop and delete the pipeline with weir pipeline first")
        return topic

    def _delete_topic(self, topic: str | None) -> None:
        if topic:
            self.con.rpc("TopicService/DeleteTopic", name=topic)

    def _rows(self, obj: ibis.Table, schema: ibis.Schema) -> pa.Table:
        """Returns the rows of an expression with the columns and types of a schema."""
        if set(obj.columns) != set(schema.names):
            raise IbisError(f"expected the columns {list(schema.names)}, got {list(obj.columns)}")
        op = obj.op()
        rows = op.data.to_pyarrow(op.schema) if isinstance(op, ops.InMemoryTable) else self.to_pyarrow(obj)
        return rows.select(list(schema.names)).cast(schema.to_pyarrow())

    def _publish(self, topic: str, rows: pa.Table) -> None:
        size = max(1, min(_MAX_PUBLISH_ROWS, _MAX_PUBLISH_BYTES * len(rows) // max(1, rows.nbytes)))
        for start in range(0, len(rows), size):
            chunk = rows.slice(start, size).to_pylist(maps_as_pydicts="strict")
            self.con.publish_batch(topic, [Record(encode(row)) for row in chunk])

    def _register_in_memory_table(self, op: ops.InMemoryTable) -> None:
        """Does nothing, because the compiler inlines the rows."""

    def _make_memtable_finalizer(self, name: str) -> None:
        return None

    def _safe_raw_sql(self, query: Any) -> Any:
        raise UnsupportedOperationError("the Weir backend does not support this operation")


def _reject(**arguments: Any) -> None:
    for name, value in arguments.items():
        if value:
            raise UnsupportedOperationError(f"the Weir backend does not support the argument {name}")
