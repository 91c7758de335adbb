"""The part of weir.testing.Application that replays a workflow's handler against its journal."""

from __future__ import annotations

import copy
import dataclasses
import functools
import json
from datetime import datetime
from typing import Any

from . import _host
from ._harness import Failed, Harness
from ._outcome import split_response
from ._stateful import Address, Received

MAX_PROGRESS_BYTES = 64 << 10

_SUMMARIES = {"call": "call to {type}/{id}", "signal": "signal {typename}", "sleep": "sleep", "request": "request to {endpoint}"}


@dataclasses.dataclass(eq=False)
class Step:
    """A call, a sleep, a signal wait or a request."""

    request: bytes
    pending: bool = True
    due: datetime | None = None
    token: str = ""  # of a call: the caller ID that the callee sees
    response: tuple[dict[str, Any], bytes] | None = None  # of a request
    rejects: Step | None = None  # the wait whose signal was invalid

    @functools.cached_property
    def head(self) -> dict[str, Any]:
        return dict(split_response(self.request)[0])

    @property
    def body(self) -> bytes:
        return self.request.partition(b"\n")[2]

    @property
    def kind(self) -> str:
        return str(self.head.get("step", "request"))

    @property
    def is_wait(self) -> bool:
        return self.kind in ("sleep", "signal")

    @property
    def callee(self) -> Address:
        return Address(self.head["type"], self.head["id"])

    def __str__(self) -> str:
        return _SUMMARIES[self.kind].format(**self.head)


@dataclasses.dataclass
class Run:
    """A handler that has started, with its journal."""

    message: Received
    clock: datetime
    progress: bytes | None = None  # the request that published it
    read_only: bool = False
    steps: list[Step] = dataclasses.field(default_factory=list)
    completions: list[tuple[Step, dict[str, Any], bytes]] = dataclasses.field(default_factory=list)
    delivered: int = 0  # completions
    sent: list[Any] = dataclasses.field(default_factory=list)
    suspended: bool = False
    canceled: bool = False
    successor: Received | None = None  # the message with which it continues as new

    @property
    def pending(self) -> list[Step]:
        return [s for s in self.steps if s.pending]

    @property
    def behind(self) -> bool:
        """Whether the handler has something to react to."""
        return not self.suspended or self.delivered < len(self.completions)


class WorkflowHarness(Harness):
    """Serves the requests of a workflow's handler."""

    def replay(self, run: Run) -> list[Any]:
        """Runs a handler from its start, and returns the output rows that it has not emitted before."""
        state, logs, metrics = self._state, list(self.logs), dict(self.metrics)
        previous, _host.current = _host.current, self
        self._run, self._omitted, self._emitted = run, list(run.steps), []
        self._indexed: list[Step] = []
        self._withdrawn: set[Step] = set()
        self._state, self._key, self.clock = copy.deepcopy(state), run.message.id, run.clock
        run.suspended, run.delivered = False, 0
        try:
            self._call(self.function.handlers[0], run.message, None)
        except Exception:
            self._state = state
            raise
        finally:
            _host.current = previous
        if run.suspended:
            self.logs, self.metrics = logs, metrics
        if run.suspended or run.read_only:
            self._state = state
        rows = [row for _, row, _, _ in self._emitted]
        for row in run.sent:
            if row in rows:
                rows.remove(row)
        run.sent += rows
        if self._omitted or len(run.sent) != len(self._emitted):
            raise Failed(f"{self.function.name} diverged on replay: it did not repeat its earlier steps and messages")
        return rows

    def emit(self, output: int, row: Any, at: datetime | None, kind: int, /) -> None:
        if not self._run.suspended:
            super().emit(output, row, at, kind)

    def request(self, encoded: bytes, /) -> bytes | None:
        run, (head, body) = self._run, split_response(encoded)
        if run.suspended:
            return None
        match head.get("step"):
            case "progress" if run.read_only:
                return run.progress or b'{"typename":""}\n'
            case "progress":
                raise Failed("only a read-only handler can read the progress")
            case _ if run.read_only:
                raise Failed("a read-only handler cannot start steps, publish progress or continue as new")
            case "next":
                return self._next()
            case "withdraw":
                self._indexed[head["index"]].pending = False
                self._withdrawn.add(self._indexed[head["index"]])
            case "continue":
                run.successor = dataclasses.replace(run.message, typename=head["typename"], value=body)
            case "publish" if len(body) > MAX_PROGRESS_BYTES:
                raise Failed(f"the progress is {len(body)} bytes long, but the limit is {MAX_PROGRESS_BYTES}")
            case "publish":
                run.progress = encoded
            case _:
                self._indexed.append(self._repeat(encoded) or self._add(Step(encoded)))
        return b"{}\n"

    def _repeat(self, encoded: bytes) -> Step | None:
        for i, step in enumerate(self._omitted):
            if step.request == encoded:
                return self._omitted.pop(i)
        return None

    def _add(self, step: Step) -> Step:
        if step.kind == "request" and (response := super().request(step.request)):
            step.response = split_response(response)
        if "invalid" in step.head:
            step.rejects = self._indexed[step.head["index"]]
        self._run.steps.append(step)
        return step

    def _next(self) -> bytes | None:
        run = self._run
        while run.delivered < len(run.completions):
            step, head, body = run.completions[run.delivered]
            if step in self._omitted:
                break
            run.delivered += 1
            if step not in self._withdrawn:
                return json.dumps(head | {"index": self._indexed.index(step)}).encode() + b"\n" + body
        run.suspended = True
        return None
