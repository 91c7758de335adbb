"""plainmodels.py MODEL INPUT OUTPUT: scores batches of JSON lines with LightGBM or numpy."""

import itertools
import json
import sys
from collections.abc import Callable
from pathlib import Path

import numpy as np

BATCH = 256


def predictor(model: str, directory: Path) -> Callable[[np.ndarray], np.ndarray]:
    if model == "trees":
        import lightgbm

        booster = lightgbm.Booster(model_file=directory / "trees.txt")
        return lambda x: np.asarray(booster.predict(x))
    weights = list(np.load(directory / "network.npz").values())

    def network(x: np.ndarray) -> np.ndarray:
        for w, b in itertools.batched(weights, 2):
            x = np.maximum(sums := x @ w + b, 0)
        return 1 / (1 + np.exp(-sums[:, 0]))

    return network


def main(model: str, source: str, target: str) -> None:
    predict = predictor(model, Path())
    with open(source) as lines, open(target, "w") as out:
        for batch in itertools.batched(map(json.loads, lines), BATCH):
            scores = predict(np.array([row["features"] for row in batch], np.float32))
            out.writelines(json.dumps({"id": row["id"], "score": score}) + "\n" for row, score in zip(batch, scores.tolist()))


if __name__ == "__main__":
    main(*sys.argv[1:])
