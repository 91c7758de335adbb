"""flinkpeer.py PROGRAM INPUT OUTPUT: a Python program in PyFlink, with one task and without checkpoints.

Functions run in the JVM's process (thread mode), which is PyFlink's fastest. The models are pandas functions, which require a separate one.
"""

import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from pyflink.common import Configuration, Row, Types
from pyflink.datastream import KeyedProcessFunction, RuntimeContext, StreamExecutionEnvironment
from pyflink.datastream.state import MapStateDescriptor, ValueStateDescriptor
from pyflink.table import StreamTableEnvironment
from pyflink.table.udf import udf, udtf

HERE = Path(__file__).parent.absolute()
GAP_MS = 30 * 60_000
FEATURES = ("id BIGINT, features ARRAY<DOUBLE>", "id BIGINT, score DOUBLE")
# The input and output columns.
COLUMNS = {
    "logs": ("line STRING, context STRING", "ip STRING, route STRING, status BIGINT, size BIGINT, browser STRING, visitor STRING, region STRING, db_ms BIGINT, message STRING"),
    "campaigns": ("url STRING, cookie STRING", "host STRING, path STRING, campaign STRING, term STRING, account STRING"),
    "keywords": ("text STRING", "words BIGINT, keywords STRING"),
    "sessions": ("`user` STRING, page STRING, `at` TIMESTAMP_LTZ(3), WATERMARK FOR `at` AS `at`", "`user` STRING, clicks BIGINT, pages BIGINT, top STRING, path STRING"),
    "trees": FEATURES,
    "network": FEATURES,
}  # fmt: skip


class Sessions(KeyedProcessFunction):
    def open(self, context: RuntimeContext) -> None:
        self.session = context.get_state(ValueStateDescriptor("open", Types.PICKLED_BYTE_ARRAY()))
        self.counts = context.get_map_state(MapStateDescriptor("counts", Types.STRING(), Types.LONG()))

    def process_element(self, click: Row, ctx: Any) -> Iterator[Row]:
        at, (end, clicks, recent) = ctx.timestamp(), self.session.value() or (None, 0, [])
        if end is not None:
            ctx.timer_service().delete_event_time_timer(end + GAP_MS)
            if at - end >= GAP_MS:
                yield from self.on_timer(at, ctx)
                clicks, recent = 0, []
        self.session.update((at, clicks + 1, recent[-9:] + [click[1]]))
        self.counts.put(click[1], (self.counts.get(click[1]) or 0) + 1)
        ctx.timer_service().register_event_time_timer(at + GAP_MS)

    def on_timer(self, _: int, ctx: Any) -> Iterator[Row]:
        (_, clicks, recent), pages = self.session.value(), sorted(self.counts.items())
        yield Row(ctx.get_current_key(), clicks, len(pages), max(pages, key=lambda page: page[1])[0], ">".join(recent))
        self.counts.clear()
        self.session.clear()


def scorer(program: str, directory: str) -> Callable[[Any], Any]:
    loaded: list[Callable[[Any], Any]] = []

    def score(features: Any) -> Any:
        import numpy as np
        import pandas as pd
        import plainmodels

        if not loaded:
            loaded.append(plainmodels.predictor(program, Path(directory)))
        return pd.Series(loaded[0](np.stack(features.to_numpy()).astype(np.float32)), dtype=float)

    return score


def query(tables: StreamTableEnvironment, program: str) -> str:
    if program == "sessions":
        row = Types.ROW([Types.STRING(), Types.LONG(), Types.LONG(), Types.STRING(), Types.STRING()])
        clicks = tables.to_data_stream(tables.sql_query("SELECT `user`, page, `at` FROM records")).key_by(lambda click: click[0], Types.STRING())
        tables.create_temporary_view("sessions", clicks.process(Sessions(), row))
        return "SELECT * FROM sessions"
    if COLUMNS[program] == FEATURES:
        tables.create_temporary_function("f", udf(scorer(program, os.getcwd()), result_type="DOUBLE", func_type="pandas"))
        return "SELECT id, f(features) FROM records"
    import logic

    function = getattr(logic, {"logs": "enrich", "campaigns": "attribute"}.get(program, program))
    arguments, results = ([column.split() for column in columns.split(",")] for columns in COLUMNS[program])
    tables.create_temporary_function("f", udtf(lambda *row: [function(*row)], result_types=[kind for _, kind in results]))
    return f"SELECT t.* FROM records, LATERAL TABLE(f({','.join(name for name, _ in arguments)})) AS t({','.join(name for name, _ in results)})"


def main(program: str, source: str, target: str) -> None:
    sys.path.append(str(HERE / "testdata/python"))
    os.environ["PYTHONPATH"] = f"{HERE}:{sys.path[-1]}"
    config = Configuration().set_string("python.execution-mode", "process" if COLUMNS[program] == FEATURES else "thread")
    config.set_string("python.executable", sys.executable).set_string("python.client.executable", sys.executable)
    config.set_string("python.pythonpath", os.environ["PYTHONPATH"]).set_string("parallelism.default", "1")
    tables = StreamTableEnvironment.create(StreamExecutionEnvironment.get_execution_environment(config))
    with tempfile.TemporaryDirectory() as directory, open(target, "wb") as out:
        for name, columns, path in zip(("records", "results"), COLUMNS[program], (source, directory), strict=True):
            options = f"'connector' = 'filesystem', 'path' = '{path}', 'format' = 'json', 'json.timestamp-format.standard' = 'ISO-8601'"
            tables.execute_sql(f"CREATE TABLE {name} ({columns}) WITH ({options})")
        tables.execute_sql(f"INSERT INTO results {query(tables, program)}").wait()
        for part in Path(directory).glob("part-*"):
            with open(part, "rb") as lines:
                shutil.copyfileobj(lines, out)


if __name__ == "__main__":
    main(*sys.argv[1:])
