"""Makes the files of this folder: python make.py, with pyarrow 26, pandas 3 and duckdb 2.

Spark writes as pyarrow's flavor "spark" does: times of 96 bits, decimals in fixed bytes.
"""

import datetime as dt
import decimal
import uuid

import duckdb
import pandas
import pyarrow as pa
import pyarrow.parquet as pq

decimal.getcontext().prec = 50
UTC = dt.timezone.utc
N = 5


def column(make):
    return [make(i) for i in range(N)]


TABLE = pa.table({
    "skipped": pa.array(column(lambda i: {"a": [i]}), pa.struct([("a", pa.list_(pa.int32()))])),
    "id": pa.array(column(lambda i: 2 ** 40 + i), pa.int64()),
    "small": pa.array(column(lambda i: -i), pa.int8()),
    "big": pa.array(column(lambda i: 2 ** 64 - 1 - i), pa.uint64()),
    "note": pa.array(column(lambda i: None if i % 2 else f"nöte {i % 3}"), pa.string()),
    "state": pa.array(column(lambda i: ["NEW", "PAID", "SENT"][i % 3]), pa.dictionary(pa.int8(), pa.string())),
    "raw": pa.array(column(lambda i: bytes([i, 255])), pa.binary()),
    "d9": pa.array(column(lambda i: decimal.Decimal(-12345 - i).scaleb(-2)), pa.decimal128(9, 2)),
    "d18": pa.array(column(lambda i: decimal.Decimal(10 ** 17 + i).scaleb(-4)), pa.decimal128(18, 4)),
    "d38": pa.array(column(lambda i: decimal.Decimal(-(10 ** 30) - i).scaleb(-10)), pa.decimal128(38, 10)),
    "day": pa.array(column(lambda i: dt.date(1969, 12, 31)), pa.date32()),
    "clock": pa.array(column(lambda i: dt.time(23, 59, 58, 123000)), pa.time32("ms")),
    "at": pa.array(column(lambda i: dt.datetime(2026, 1, 2, 3, 4, 5, 678901, UTC)), pa.timestamp("us", "UTC")),
    "wall": pa.array(column(lambda i: None if i == 1 else dt.datetime(1960, 7, 1, 12, 0, 0, 250000)), pa.timestamp("us")),
    "ratio": pa.array(column(lambda i: 0.5), pa.float32()),
    "score": pa.array(column(lambda i: -1e300), pa.float64()),
    "paid": pa.array(column(lambda i: i % 2 == 0), pa.bool_()),
    "lines": pa.array(column(lambda i: [[], [{"sku": "p", "n": 1}], None, [{"sku": "q", "n": None}, None], [{"sku": "r", "n": 2}] * 3][i]),
                      pa.list_(pa.struct([("sku", pa.string()), ("n", pa.int32())]))),
    "deep": pa.array(column(lambda i: [[[1, 2], []], [], [[3]], [None, [None, 4]], None][i]), pa.list_(pa.list_(pa.int16()))),
    "tags": pa.array(column(lambda i: [("k", i)] if i % 2 else []), pa.map_(pa.string(), pa.int64())),
    "parent": pa.array(column(lambda i: {"n": 9} if i == 1 else None), pa.struct([("n", pa.int32())])),
})

for codec in ["none", "snappy", "gzip", "zstd", "lz4", "brotli"]:
    pq.write_table(TABLE, f"orders-{codec}.parquet", compression=codec, row_group_size=2)
pq.write_table(TABLE, "orders-spark.parquet", flavor="spark", store_decimal_as_integer=False, use_deprecated_int96_timestamps=True,
               data_page_version="1.0", use_compliant_nested_type=False, row_group_size=3)
pq.write_table(TABLE, "orders-v2.parquet", data_page_version="2.0", store_decimal_as_integer=True, use_dictionary=False, data_page_size=16,
               column_encoding={"id": "DELTA_BINARY_PACKED", "note": "DELTA_BYTE_ARRAY", "score": "BYTE_STREAM_SPLIT"})

frame = pandas.DataFrame({"city": ["Bergen", None, "Oslo"], "n": [1, 2, 3], "at": pandas.to_datetime(["2026-01-01", "2026-01-02 03:04:05.000000006", None], format="ISO8601")})
frame.index = ["x", "y", "z"]
frame.to_parquet("pandas.parquet")

duckdb.sql(f"""COPY (SELECT 'Bergen' AS city, 12::UTINYINT AS n, '{uuid.UUID(int=7)}'::UUID AS id, TIMESTAMPTZ '2026-01-01 00:00:00+00' AS at,
    TIME '12:30:00' AS clock, 1.5::DECIMAL(4,1) AS price, [1, NULL] AS l, MAP {{'a': 1}} AS m, {{'x': 1, 'y': 'b'}} AS s)
    TO 'duckdb.parquet' (FORMAT parquet)""")

NULLS = pa.table({
    "id": [1, 2, 3],
    "none": pa.nulls(3),
    "ints": pa.nulls(3, pa.int32()),
    "items": pa.array([[None], [], None], pa.list_(pa.null())),
    "parent": pa.array([{"n": None}, None, {"n": None}], pa.struct([("n", pa.null())])),
    "half": pa.array([1.5, None, -0.25], pa.float32()).cast(pa.float16()),
})
pq.write_table(NULLS, "nulls.parquet", store_schema=False)
pq.write_table(NULLS, "nulls-v2.parquet", store_schema=False, data_page_version="2.0", use_dictionary=False)
pq.write_table(pa.table({"m": ["x" * 100_000] * 100}), "repeated.parquet", compression="zstd", store_schema=False, write_statistics=False)

pandas.DataFrame({"s": ["a", "b", "c"]}, index=pandas.RangeIndex(10, 15, 2, name="id")).to_parquet("range-index.parquet", row_group_size=2)
