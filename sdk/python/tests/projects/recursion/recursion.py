"""Recurses through the interpreter's C code, with a Python recursion limit that does not protect the stack."""

import ast
import functools
import json
import marshal
import pickle
import re
import sys
from dataclasses import dataclass
from typing import Any

import weir

DEPTH = 50_000


@dataclass
class Case:
    what: str


class Endless:
    def __getattr__(self, name: str) -> Any:
        return getattr(self, name + "")

    def __repr__(self) -> str:
        return f"{self!r}"

    def __reduce__(self) -> Any:
        return pickle.dumps(self)


def nested() -> list[Any]:
    value: list[Any] = []
    for _ in range(DEPTH):
        value = [value]
    return value


def sort(_: int) -> Any:
    return sorted([1, 2], key=sort)


def substitute(_: object) -> str:
    return re.sub("a", substitute, "a")


def generate() -> Any:
    yield sum(generate())


@functools.cache
def cached(n: int) -> int:
    return n and cached(n - 1) + 1


CASES = {
    "json.loads": lambda: json.loads("[" * DEPTH),
    "json.dumps": lambda: json.dumps(nested()),
    "pickle": lambda: pickle.dumps(nested()),
    "reduce": lambda: pickle.dumps(Endless()),
    "marshal": lambda: marshal.dumps(nested()),
    "compare": lambda: nested() == nested(),
    "getattr": lambda: Endless().x,
    "repr": lambda: repr(Endless()),
    "sort": lambda: sort(0),
    "substitute": lambda: substitute(0),
    "generator": lambda: next(generate()),
    "cache": lambda: cached(DEPTH),
    "parse": lambda: ast.parse("-" * DEPTH + "1"),
    "compile": lambda: compile("a" + ".a" * DEPTH, "", "eval"),
    "moderate": lambda: cached(250),
}


@weir.map
def recurse(case: Case) -> Case:
    sys.setrecursionlimit(1_000_000)
    try:
        CASES[case.what]()
    except (RecursionError, MemoryError, ValueError) as e:
        return Case(f"{case.what}: {type(e).__name__}")
    return case
