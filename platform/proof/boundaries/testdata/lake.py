"""Reads and writes Parquet files and Iceberg tables for lake_test.go. Requests and responses are JSON lines.

Types and rows have the JSON form of package model.
"""

import datetime
import decimal
import json
import pathlib
import random
import sys
import traceback
import uuid
from fractions import Fraction

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.catalog.noop import NoopCatalog
from pyiceberg.conversions import from_bytes
from pyiceberg.io import load_file_io
from pyiceberg.manifest import (
    DataFile, DataFileContent, FileFormat, ManifestContent, ManifestEntry, ManifestEntryStatus, ManifestWriterV2, write_manifest_list)
from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC, PartitionField, PartitionSpec
from pyiceberg.schema import Schema, assign_fresh_schema_ids
from pyiceberg.serializers import ToOutputFile
from pyiceberg.table import CommitTableResponse, StaticTable, Table
from pyiceberg.table.metadata import new_table_metadata
from pyiceberg.table.snapshots import Operation, Snapshot, Summary
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.table.update import AddSchemaUpdate, AddSnapshotUpdate, SetCurrentSchemaUpdate, SetSnapshotRefUpdate, update_table_metadata
from pyiceberg.transforms import IdentityTransform
from pyiceberg.typedef import Record

decimal.getcontext().prec = 100
EPOCH = datetime.datetime(1970, 1, 1)
MICROSECOND = datetime.timedelta(microseconds=1)
SCALARS = {
    "BOOLEAN": pa.bool_(), "TINYINT": pa.int8(), "SMALLINT": pa.int16(), "INT": pa.int32(), "BIGINT": pa.int64(),
    "FLOAT": pa.float32(), "DOUBLE": pa.float64(), "BYTES": pa.binary(), "DATE": pa.date32(), "TIME": pa.time64("us"),
    "TIMESTAMP": pa.timestamp("us"), "TIMESTAMP_LTZ": pa.timestamp("us", "UTC"),
}


def arrow_type(t, nullable):
    kind, parts = t["Kind"], [arrow_type(part, nullable) for part in t.get("Fields", [])]
    if kind == "DECIMAL":
        return pa.decimal128(t["Precision"], t.get("Scale", 0))
    if kind == "ARRAY":
        return pa.list_(pa.field("element", parts[0], nullable))
    if kind in ("MAP", "MULTISET"):
        return pa.map_(parts[0], pa.field("value", parts[1] if kind == "MAP" else pa.int32(), nullable and kind == "MAP"))
    if kind == "ROW":
        return pa.struct([pa.field(f"f{i}", part, nullable) for i, part in enumerate(parts)])
    return SCALARS.get(kind, pa.string())


def to_python(t, v, repeat_keys):
    if v is None:
        return None
    if pa.types.is_map(t):
        entries = [(to_python(t.key_type, key, repeat_keys), to_python(t.item_type, item, repeat_keys)) for key, item in v["map"]]
        return [(entries[1][0], entries[0][1])] + entries if repeat_keys and len(entries) > 1 else entries
    if pa.types.is_list(t):
        return [to_python(t.value_type, item, repeat_keys) for item in v]
    if pa.types.is_struct(t):
        return {field.name: to_python(field.type, item, repeat_keys) for field, item in zip(t, v)}
    if pa.types.is_decimal(t):
        number = Fraction(v["decimal"])
        return decimal.Decimal(number.numerator) / number.denominator
    if pa.types.is_floating(t):
        return float(v["float"])
    return bytes.fromhex(v["bytes"]) if pa.types.is_binary(t) else v


def to_model(t, v):
    if v is None:
        return None
    if pa.types.is_map(t):
        return {"map": [[to_model(t.key_type, key), to_model(t.item_type, item)] for key, item in v]}
    if isinstance(v, list):
        return [to_model(t.value_type, item) for item in v]
    if isinstance(v, dict):
        return [to_model(field.type, v[field.name]) for field in t]
    if isinstance(v, decimal.Decimal):
        return {"decimal": str(Fraction(v))}
    if isinstance(v, float):
        return {"float": repr(v)}
    return {"bytes": v.hex()} if isinstance(v, bytes) else ordinal(v)


def ordinal(v):
    """Returns the days of a date or the microseconds of a time. Other values are returned unchanged."""
    if isinstance(v, datetime.datetime):
        return (v.replace(tzinfo=None) - EPOCH) // MICROSECOND
    if isinstance(v, datetime.date):
        return (v - EPOCH.date()).days
    return ordinal(datetime.datetime.combine(EPOCH, v)) if isinstance(v, datetime.time) else v


def arrow_table(request, repeat_keys):
    nullable = request["nullable"]
    schema = pa.schema([pa.field(f"c{i}", arrow_type(t, nullable), nullable and i > 0) for i, t in enumerate(request["types"])])
    columns = [pa.array([to_python(field.type, row[i], repeat_keys) for row in request["rows"]], field.type) for i, field in enumerate(schema)]
    return pa.Table.from_arrays(columns, schema=schema)


def model_rows(table):
    return [[to_model(field.type, row[field.name]) for field in table.schema] for row in table.to_pylist()]


def write_parquet(request):
    pick = random.Random(request["seed"]).choice
    table = arrow_table(request, pick([False, True]))
    t = table.schema[1].type
    options = {
        "compression": pick(["none", "snappy", "gzip", "brotli", "lz4", "zstd"]), "data_page_version": pick(["1.0", "2.0"]),
        "row_group_size": pick([5, 1000]), "data_page_size": pick([32, 1 << 20]), "write_batch_size": pick([3, 1024]),
        "use_dictionary": pick([False, True]), "store_decimal_as_integer": pick([False, True]), "store_schema": pick([False, True]),
        "use_compliant_nested_type": pick([False, True]), "use_deprecated_int96_timestamps": pick([False, False, True]),
    }
    if pa.types.is_timestamp(t) and request["types"][1].get("Precision", 0) <= 3:
        options["coerce_timestamps"] = pick(["ms", "us"])
    encodings = ["PLAIN"]
    if pa.types.is_integer(t):
        encodings += ["DELTA_BINARY_PACKED", "BYTE_STREAM_SPLIT"]
    elif pa.types.is_floating(t):
        encodings += ["BYTE_STREAM_SPLIT"]
    elif pa.types.is_string(t) or pa.types.is_binary(t):
        encodings += ["DELTA_BYTE_ARRAY", "DELTA_LENGTH_BYTE_ARRAY"]
    if not options["use_dictionary"]:
        options["column_encoding"] = {"c1": pick(encodings)}
    pq.write_table(table, request["path"], **options)


def arrow_columns():
    """Returns arrays of two values, each with the values that Weir must read."""
    def same(t, *values):
        return pa.array(values, t), list(values)
    ids = [uuid.UUID(int=1), uuid.UUID(int=(1 << 128) - 2)]
    cents = [decimal.Decimal("-0.01"), decimal.Decimal("9999999.99")]
    return [same(t, 0, (1 << t.bit_width) - 1) for t in (pa.uint8(), pa.uint16(), pa.uint32())] + [
        (pa.array([1, (1 << 64) - 1], pa.uint64()), [decimal.Decimal(1), decimal.Decimal((1 << 64) - 1)]),
        (pa.array([-65504.0, 2.0**-24], pa.float32()).cast(pa.float16()), [-65504.0, 2.0**-24]),
        (pa.array([-1, 1999], pa.timestamp("ns")), [-1, 1]), (pa.array([-1, 1], pa.timestamp("s", "Europe/Oslo")), [-10**6, 10**6]),
        (pa.array([0, 86399], pa.time32("s")), [0, 86399 * 10**6]), (pa.array([999, 86399999999999], pa.time64("ns")), [0, 86399999999]),
        (pa.array([-86400000, 0], pa.date64()), [-1, 0]), (pa.array([-1, 5], pa.duration("ns")), [-1, 5]),
        (pa.array([u.bytes for u in ids], pa.uuid()), [str(u) for u in ids]), (pa.array(["b", "a"]).dictionary_encode(), ["b", "a"]),
        same(pa.null(), None, None), same(pa.list_(pa.null()), [], [None]), same(pa.large_string(), "", "é"), same(pa.json_(), "{}", "1"),
        same(pa.binary(2), b"\0\0", b"\xff "), same(pa.decimal256(20, 2), *cents), same(pa.decimal32(9, 2), *cents),
        same(pa.large_list(pa.int8()), [], [None, -128]), same(pa.list_(pa.int32(), 2), [1, 2], [None, 3]),
    ]


def write_arrow_types(request):
    """Writes two files and returns their rows. Each row ends with the pandas index, which only the metadata contains."""
    rng, rows = random.Random(request["seed"]), []
    columns = rng.sample(arrow_columns(), 4)
    for name in ("1-older", "2-newer"):
        arrays, values = {}, []
        for i, (array, expected) in enumerate(columns):
            change = rng.choice(["none", "upper case", "missing", "null type", "other type"]) if i and name == "1-older" else "none"
            if change in ("null type", "other type"):
                array = pa.nulls(2, pa.null() if change == "null type" else pa.float64())
            if change != "missing":
                arrays[f"C{i}" if change == "upper case" else f"c{i}"] = array
            values.append(expected if change in ("none", "upper case") else [None, None])
        start, step, length = rng.randrange(-5, 5), rng.choice([1, 3, -2]), rng.choice([2, 2, 5])  # a filter leaves a wrong length
        index = {"kind": "range", "name": "position", "start": start, "stop": start + step * length, "step": step}
        values.append([start, start + step] if length == 2 else [None, None])
        table = pa.table(arrays).replace_schema_metadata({"pandas": json.dumps({"index_columns": [index]})})
        with pq.ParquetWriter(f"{request['path']}{name}", table.schema, data_page_version=rng.choice(["1.0", "2.0"])) as writer:
            for part in rng.choice([[table], [table[:0], table[:1], table[:0], table[1:]]]):
                writer.write_table(part)
        rows += [[to_model(pa.list_(pa.null()), v) for v in row] for row in zip(*values)]
    return rows


def read_parquet(request):
    return model_rows(pq.ParquetFile(request["path"]).read())


class DirectoryCatalog(NoopCatalog):
    """Commits the first version of a table in a directory."""

    def commit_table(self, table, requirements, updates):
        metadata = update_table_metadata(table.metadata, updates)
        location = f"{metadata.location}/metadata/v1.metadata.json"
        ToOutputFile.table_metadata(metadata, table.io.new_output(location))
        pathlib.Path(metadata.location, "metadata/version-hint.text").write_text("1")
        return CommitTableResponse(metadata=metadata, metadata_location=location)


def write_iceberg(request):
    rows, catalog = arrow_table(request, False), DirectoryCatalog("directory")
    schema = catalog._convert_schema_if_needed(rows.schema)
    metadata = new_table_metadata(schema, UNPARTITIONED_PARTITION_SPEC, UNSORTED_SORT_ORDER, request["path"], {})
    Table(("test", "rows"), metadata, "", load_file_io({}, request["path"]), catalog).append(rows)


def append_files(metadata, io, content, files):
    """Returns the metadata after a commit of data files or equality deletes, each given as a table with one row."""
    number, schema, spec = metadata.last_sequence_number + 1, metadata.schema(), metadata.spec()
    path = f"{metadata.location}/metadata/{number}"

    class Writer(ManifestWriterV2):
        def content(self):
            return ManifestContent.DATA if content == DataFileContent.DATA else ManifestContent.DELETES

        @property
        def _meta(self):
            return {**super()._meta, "content": self.content().name.lower()}

    with Writer(spec, schema, io.new_output(f"{path}.avro"), number, "null") as manifest:
        for i, row in enumerate(files):
            pq.write_table(row.cast(schema.as_arrow()), f"{path}-{i}.parquet")
            file = DataFile.from_args(
                content=content, file_path=f"{path}-{i}.parquet", file_format=FileFormat.PARQUET, partition=Record(row["c1"][0].as_py()), record_count=1,
                file_size_in_bytes=pathlib.Path(f"{path}-{i}.parquet").stat().st_size, equality_ids=None if content == DataFileContent.DATA else [1])
            manifest.add(ManifestEntry.from_args(status=ManifestEntryStatus.ADDED, snapshot_id=number, data_file=file))
    parent = metadata.current_snapshot()
    with write_manifest_list(2, io.new_output(f"{path}-list.avro"), number, metadata.current_snapshot_id, number, "null") as manifests:
        manifests.add_manifests([manifest.to_manifest_file()] + (parent.manifests(io) if parent else []))
    snapshot = Snapshot(snapshot_id=number, parent_snapshot_id=metadata.current_snapshot_id, sequence_number=number, manifest_list=f"{path}-list.avro",
                        summary=Summary(Operation.OVERWRITE), schema_id=schema.schema_id)
    return update_table_metadata(metadata, (AddSnapshotUpdate(snapshot=snapshot), SetSnapshotRefUpdate(ref_name="main", type="branch", snapshot_id=number)))


def write_promoted_iceberg(request):
    """Inserts rows and deletes some, and returns the others. At some point, the partition column gets the third of the types."""
    rng, wider = random.Random(request["seed"]), arrow_type(request["types"].pop(), True)
    rows, catalog, io = arrow_table(request, False), DirectoryCatalog("directory"), load_file_io({}, request["path"])
    schema = assign_fresh_schema_ids(catalog._convert_schema_if_needed(rows.schema))
    spec = PartitionSpec(PartitionField(source_id=2, field_id=1000, transform=IdentityTransform(), name="c1"))
    metadata = new_table_metadata(schema, spec, UNSORTED_SORT_ORDER, request["path"], {})
    promoted = assign_fresh_schema_ids(catalog._convert_schema_if_needed(rows.schema.set(1, pa.field("c1", wider))))
    steps: list[tuple | None] = [(DataFileContent.DATA, range(len(rows))), (DataFileContent.EQUALITY_DELETES, [0]), (DataFileContent.EQUALITY_DELETES, [1, 2])]
    steps.insert(rng.randrange(len(steps) + 1), None)
    for step in steps:
        if step is None:
            update = AddSchemaUpdate(schema_=Schema(*promoted.fields, schema_id=1))
            metadata = update_table_metadata(metadata, (update, SetCurrentSchemaUpdate(schema_id=-1)))
        else:
            metadata = append_files(metadata, io, step[0], [rows.slice(i, 1) for i in step[1]])
    catalog.commit_table(Table(("test", "rows"), metadata, "", io, catalog), (), ())
    return model_rows(rows.slice(3))


def summary_error(table, manifest, file):
    """Returns why a query for the partition of a file would skip its manifest, or None."""
    for position, field in enumerate(table.spec().partition_type(table.schema()).fields):
        value, summary = ordinal(file.partition[position]), manifest.partitions[position]
        bounds = [None if b is None else ordinal(from_bytes(field.field_type, b)) for b in (summary.lower_bound, summary.upper_bound)]
        if not (summary.contains_null if value is None else None not in bounds and bounds[0] <= value <= bounds[1]):
            return f"the partition {value!r} is outside the bounds {bounds!r} of its manifest"
    return None


def pruning_error(table, file, field, value):
    """Returns why a query for a value would skip the file that contains it, or None."""
    for position, partition in enumerate(table.spec().fields):
        expected = partition.transform.transform(field.field_type)(value)
        if partition.source_id == field.field_id and ordinal(file.partition[position]) != ordinal(expected):
            return f"{partition.transform} is {file.partition[position]!r}, expected {expected!r}"
    lower, upper = (bounds.get(field.field_id) for bounds in (file.lower_bounds or {}, file.upper_bounds or {}))
    if lower is not None and value < from_bytes(field.field_type, lower) or upper is not None and value > from_bytes(field.field_type, upper):
        return f"outside the bounds {lower!r} and {upper!r}"
    return None


def read_iceberg(request):
    """Returns the rows of a table. A value that contradicts the metadata of its file is replaced by the reason."""
    table, rows = StaticTable.from_metadata(request["path"]), []
    manifests = {entry.data_file.file_path: m for m in table.current_snapshot().manifests(table.io) for entry in m.fetch_manifest_entry(table.io)}
    for task in table.scan().plan_files():
        skipped = summary_error(table, manifests[task.file.file_path], task.file)
        data = pq.ParquetFile(task.file.file_path.removeprefix("file://")).read()
        for values, row in zip(data.to_pylist(), model_rows(data)):
            for i, field in enumerate(table.schema().fields[1:], 1):
                if row[i] is not None and field.field_type.is_primitive:
                    row[i] = skipped or pruning_error(table, task.file, field, ordinal(values[field.name])) or row[i]
            rows.append(row)
    return rows


for line in sys.stdin:
    request = json.loads(line)
    try:
        response = {"Rows": globals()[request["function"]](request)}
    except Exception:
        response = {"Error": traceback.format_exc(limit=-3)}
    print(json.dumps(response), flush=True)
