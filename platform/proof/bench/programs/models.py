"""Compares the CPU time per row of ML_PREDICT and of predict with LightGBM and numpy in plain Python and PyFlink, on JSON lines.

A figure is the difference between a large and a small run, so it excludes startup. The exit status is 1 if the scores differ.
"""

import argparse
import itertools
import json
import os
import pathlib
import shutil
import sys
import tempfile

import lightgbm
import measure
import numpy as np
import onnx
import onnxmltools
from onnx import helper, numpy_helper
from onnxmltools.convert.common.data_types import FloatTensorType

HERE = pathlib.Path(__file__).parent.absolute()
FEATURES, LAYERS = 20, (128, 64, 1)
# The output column of each model, and the score in it.
OUTPUTS = {"trees": ("probabilities ARRAY<FLOAT>", "probabilities[2]"), "network": ("y FLOAT", "y")}
SCRIPT = """CREATE TABLE payments (id BIGINT, features ARRAY<DOUBLE>) WITH ('connector' = 'topic', 'topic' = 'payments');
CREATE MODEL m INPUT (features ARRAY<FLOAT>) OUTPUT ({1}) WITH ('provider' = 'onnx', 'model' = '{0}.onnx');
SELECT id, {2} AS score FROM ML_PREDICT(TABLE payments, MODEL m, DESCRIPTOR(features));"""
# A function in the sandbox that computes the score of one row at a time with the given expression.
PYTHON = """import dataclasses, weir
Payment = dataclasses.make_dataclass("Payment", [("id", int), ("features", list[float])])
Scored = dataclasses.make_dataclass("Scored", [("id", int), ("score", float)])
model = weir.Model("{0}")
@weir.map
def score(p: Payment) -> Scored:
    return Scored(p.id, {1})
"""
TYPESCRIPT = """import {{ map, model }} from "weir"
const m = model("{0}")
export const score = map({{ in: {{ id: "int64", features: ["float64"] }}, out: {{ id: "int64", score: "float64" }} }}, (p) => ({{ id: p.id, score: {1} }}))
"""
# The text of each function, with and without a prediction.
FUNCTIONS = {
    "predict.py": (PYTHON, "model.predict(p.features)[-1]"),
    "empty.py": (PYTHON, "p.features[0]"),
    "predict.ts": (TYPESCRIPT, "m.predict(p.features).at(-1)"),
    "empty.ts": (TYPESCRIPT, "p.features[0]"),
}
PIPELINE = """pipeline: scores
module: {0}
sources: {{payments: {{topic: payments, format: json, columns: "id:int64,features:list<float64>"}}}}
operators: {{score: {{function: score, input: payments}}}}
sinks: {{scores: {{topic: scores, input: score, format: json}}}}
"""


def prepare(rows: int) -> None:
    """Writes the inputs, 100 trees with 31 leaves each, and a dense network."""
    rng = np.random.default_rng(1)
    x = rng.normal(size=(rows, FEATURES)).round(3)
    lines = [json.dumps({"id": i, "features": row}, separators=(",", ":")) + "\n" for i, row in enumerate(x.tolist())]
    pathlib.Path("large.jsonl").write_text("".join(lines))
    pathlib.Path("tiny.jsonl").write_text(lines[0])
    pathlib.Path("small.jsonl").write_text("".join(lines[: rows // 10]))
    y = x[:, 0] * x[:, 1] + np.sin(x[:, 2:9]).sum(axis=1) + rng.normal(size=rows) > 1
    booster = lightgbm.train({"objective": "binary", "verbose": -1, "num_threads": 1}, lightgbm.Dataset(x[:20_000], y[:20_000]), 100)
    booster.save_model("trees.txt")
    onnx.save(onnxmltools.convert_lightgbm(booster, initial_types=[("x", FloatTensorType([None, FEATURES]))], zipmap=False), "trees.onnx")
    nodes, weights, previous = [], {}, "x"
    for i, (inputs, outputs) in enumerate(itertools.pairwise((FEATURES, *LAYERS))):
        weights[f"w{i}"] = (rng.normal(size=(inputs, outputs)) / inputs**0.5).astype(np.float32)
        weights[f"b{i}"] = (rng.normal(size=outputs) / 10).astype(np.float32)
        nodes.append(helper.make_node("Gemm", [previous, f"w{i}", f"b{i}"], [f"sum{i}"]))
        previous = "y" if outputs == 1 else f"layer{i}"
        nodes.append(helper.make_node("Sigmoid" if outputs == 1 else "Relu", [f"sum{i}"], [previous]))
    np.savez("network.npz", *weights.values())
    features = helper.make_tensor_value_info("x", onnx.TensorProto.FLOAT, [None, FEATURES])
    constants = [numpy_helper.from_array(value, name) for name, value in weights.items()]
    onnx.save(helper.make_model(helper.make_graph(nodes, "network", [features], [helper.make_empty_tensor_value_info("y")], constants)), "network.onnx")
    for case, output in OUTPUTS.items():
        pathlib.Path(f"{case}.sql").write_text(SCRIPT.format(case, *output))
        pathlib.Path("assets").mkdir(exist_ok=True)
        shutil.copy(f"{case}.onnx", "assets")
        for name, (text, score) in FUNCTIONS.items():
            pathlib.Path(f"{case}_{name}").write_text(text.format(f"{case}.onnx#{output[0].split()[0]}", score))
            pathlib.Path(f"{case}_{name}.yaml").write_text(PIPELINE.format(f"{case}_{name}"))


def scores(name: str) -> list[float]:
    rows = sorted(map(json.loads, measure.output_of(name).read_text().splitlines()), key=lambda row: row["id"])
    return [row["score"] for row in rows]


def compare(args: argparse.Namespace, case: str) -> bool:
    def weir(file: str) -> measure.Command:
        return lambda source, target: [args.weir, "run", "-q", file, "--input", source, "--output", target]

    def python(executable: str, script: str) -> measure.Command:
        return lambda source, target: [executable, HERE / script, case, source, target]

    commands = {"sql": weir(f"{case}.sql")} | {name: weir(f"{case}_{name}.yaml") for name in FUNCTIONS}
    commands["plain"] = python(sys.executable, "plainmodels.py")
    if args.pyflink:
        commands["pyflink"] = python(args.pyflink, "flinkpeer.py")
    for name in FUNCTIONS:  # fills the compilation cache
        measure.cpu_seconds(commands[name](pathlib.Path("tiny.jsonl"), measure.output_of(name)))
    measure.compare(case, commands, pathlib.Path("small.jsonl").absolute(), pathlib.Path("large.jsonl").absolute(), args.rounds)
    # The export rounds the thresholds of the trees to float32, which can move a value that is almost equal to one.
    return all(np.isclose(scores(name), scores("plain"), atol=1e-5).mean() > 0.99 for name in commands if not name.startswith("empty"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("weir", nargs="?", default="bin/weir", type=os.path.abspath)
    parser.add_argument("--pyflink", type=os.path.abspath, help="a Python that has apache-flink and lightgbm")
    parser.add_argument("--rows", type=int, default=300_000)
    parser.add_argument("--rounds", type=int, default=5)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        prepare(args.rows)
        sys.exit(0 if all([compare(args, case) for case in OUTPUTS]) else 1)


if __name__ == "__main__":
    main()
