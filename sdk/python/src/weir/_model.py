"""ONNX models that the host evaluates, as in abi/README.md, section 11."""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from itertools import chain
from typing import Any

from . import _host

_ERROR, _FLOAT, _INTEGER, _BOOLEAN, _TEXT = range(5)

declared: set[str] = set()


class Model:
    """An ONNX file in the assets directory, such as "fraud.onnx". Declare it at module level.

    If the model has several outputs, select one as in "fraud.onnx#probabilities".
    """

    def __init__(self, name: str) -> None:
        declared.add(name)
        self._name = _text(name)

    def predict(self, features: Sequence[float | str | None]) -> list[Any]:
        """Returns the values of the output for one row, whose features fill the inputs in order. None is a missing number."""
        return self._evaluate(1, features)

    def predict_batch(self, rows: Iterable[Sequence[float | str | None]]) -> list[list[Any]]:
        """Returns the values of the output for each row."""
        rows = list(rows)
        if not rows:
            return []
        if len(set(map(len, rows))) > 1:
            raise ValueError("the rows have different lengths")
        values = self._evaluate(len(rows), list(chain.from_iterable(rows)))
        size = len(values) // len(rows)
        return [values[i * size : (i + 1) * size] for i in range(len(rows))]

    def _evaluate(self, rows: int, features: Sequence[Any]) -> list[Any]:
        try:
            request = struct.pack(f"<II{len(features)}d", rows, len(features), *features) + self._name
        except struct.error:
            request = self._mixed_request(rows, features)
        return self._values(_host.current.predict(request))

    def _values(self, response: bytes) -> list[Any]:
        kind, body = response[0], memoryview(response)[8:]
        if kind == _ERROR:
            raise ValueError(str(body, "utf-8", "replace"))
        if kind == _TEXT:
            return _texts(body)
        numbers = body.cast("d").tolist()
        return numbers if kind == _FLOAT else list(map(int if kind == _INTEGER else bool, numbers))

    def _mixed_request(self, rows: int, features: Sequence[Any]) -> bytes:
        is_text = [isinstance(x, str) for x in features]
        if is_text != is_text[: len(features) // rows] * rows:
            raise ValueError("the rows have strings in different positions")
        numbers = [float("nan" if x is None else x) for x in features if not isinstance(x, str)]
        texts = [_text(x) for x in features if isinstance(x, str)]
        return b"".join([struct.pack(f"<II{len(numbers)}d", rows, len(numbers), *numbers), self._name, *texts])


def _text(text: str) -> bytes:
    encoded = text.encode()
    return len(encoded).to_bytes(4, "little") + encoded


def _texts(body: memoryview) -> list[str]:
    texts = []
    while body:
        end = 4 + int.from_bytes(body[:4], "little")
        texts.append(str(body[4:end], "utf-8"))
        body = body[end:]
    return texts
