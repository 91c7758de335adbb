"""The part of weir.testing.Application that suspends and replays the handlers of workflows."""

from __future__ import annotations

import copy
import dataclasses
import json
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

from . import _host
from ._harness import Failed, Harness
from ._outcome import EPOCH
from ._stateful import Address, Received

CALL = "io.weir/call"  # the type of the caller that the callee of a workflow sees


@dataclasses.dataclass(eq=False)
class Step:
    """A call, a sleep, a signal or a request."""

    request: bytes
    response: bytes | None = None
    due: datetime | None = None

    @property
    def head(self) -> dict[str, Any]:
        return dict(json.loads(self.request.partition(b"\n")[0]))

    def __str__(self) -> str:
        head = self.head
        return {"call": "call to {type}/{id}", "signal": "signal {typename}", "sleep": "sleep"}[head["step"]].format(**head)


@dataclasses.dataclass
class Run:
    """A handler that has started."""

    message: Received
    clock: datetime
    steps: list[Step] = dataclasses.field(default_factory=list)
    sent: list[Any] = dataclasses.field(default_factory=list)

    @property
    def pending(self) -> list[Step]:
        return [s for s in self.steps if s.response is None]


class WorkflowHarness(Harness):
    """Replays handlers against their steps. Endpoints respond immediately."""

    def replay(self, run: Run, read_only: bool) -> list[Any]:
        """Runs a handler from its start, and returns the output rows that it has not emitted before."""
        state, logs, metrics = self._state, list(self.logs), dict(self.metrics)
        previous, _host.current = _host.current, self
        self._run, self._omitted, self._emitted = run, list(run.steps), []
        self._state, self._key, self.clock = copy.deepcopy(state), run.message.id, run.clock
        try:
            self._call(self.function.handlers[0], run.message, None)
        except Exception:
            self._state = state
            raise
        finally:
            _host.current = previous
        if run.pending:
            self.logs, self.metrics = logs, metrics
        if run.pending or read_only:
            self._state = state
        rows = [row for _, row, _, _ in self._emitted]
        for row in run.sent:
            if row in rows:
                rows.remove(row)
        run.sent += rows
        if self._omitted or len(run.sent) != len(self._emitted):
            raise Failed(f"{self.function.name} diverged on replay: it did not repeat its earlier steps and messages")
        if len(run.pending) > 1 and any(s.head["step"] != "call" for s in run.pending):
            raise Failed(f"{self.function.name} awaits a sleep or a signal concurrently with another step")
        return rows

    def request(self, encoded: bytes, /) -> bytes | None:
        step = next((s for s in self._omitted if s.request == encoded), None)
        if step:
            self._omitted.remove(step)
        else:
            step = Step(encoded)
            self._run.steps.append(step)
            if "step" not in step.head:
                step.response = super().request(encoded)
        return step.response


class Instance:
    """One address of a workflow."""

    def __init__(self, address: Address, harness: WorkflowHarness, workflows: Workflows) -> None:
        self.address, self.harness, self.workflows = address, harness, workflows
        self.run: Run | None = None
        self.mailbox: list[Received] = []
        self.signals: list[Received] = []

    @property
    def pending(self) -> list[Step]:
        return self.run.pending if self.run else []

    def receive(self, message: Received) -> None:
        declared = self.harness.function.workflow or {}
        if message.typename in declared["read_only"]:
            self._replay(Run(message, self.workflows.clock()), read_only=True)
        elif message.typename in declared["signals"]:
            self.signals.append(message)
            self.resume()
        elif self._awaits(message):
            self.workflows.reject(message, f"call cycle: {self.address.type}/{self.address.id} is suspended until this call returns")
        else:
            self.mailbox.append(message)
            self.resume()

    def _awaits(self, message: Received) -> bool:
        """Whether one of the address's own pending calls has led to a message."""
        caller, _ = self.workflows.call_of(message.caller_type, message.caller_id)
        return caller is not None and caller.run is not None and (caller is self or self._awaits(caller.run.message))

    def complete(self, step: Step, *, typename: str = "", value: bytes | None = None, code: str = "", error: str = "") -> None:
        time = 0 if step.head["step"] == "call" else (self.workflows.clock() - EPOCH) // timedelta(microseconds=1)
        head = {"typename": typename, "time": time, "code": code, "error": error and f"{step}: {error}"}
        step.response = json.dumps(head).encode() + b"\n" + (value or b"")

    def expire(self, step: Step) -> None:
        if step.head["step"] == "sleep":
            self.complete(step)
        else:
            self.complete(step, code="timeout", error="timed out")
        self.resume()

    def cancel(self) -> None:
        for step in self.pending:
            self.complete(step, code="canceled", error="the workflow was canceled")
        self.resume()

    def resume(self) -> None:
        """Runs handlers until one is suspended or the mailbox is empty."""
        while self.run or self.mailbox:
            run = self.run = self.run or Run(self.mailbox.pop(0), self.workflows.clock())
            for step in run.pending:
                signal = next((m for m in self.signals if str(step) == f"signal {m.typename}"), None)
                if signal is None:
                    return
                self.signals.remove(signal)
                self.complete(step, typename=signal.typename, value=signal.value)
            self.run = None
            if self._replay(run, read_only=False) and run.pending:
                self.run = run
                for step in run.pending:
                    self.workflows.start(self, step)

    def _replay(self, run: Run, read_only: bool) -> bool:
        return self.workflows.attempt(run.message, lambda: self.workflows.emit(self.address, self.harness.replay(run, read_only)))


class Workflows:
    """All addresses of an application's workflows. The callbacks connect them to the application."""

    def __init__(
        self, clock: Callable[[], datetime], emit: Callable[[Address, list[Any]], None], post: Callable[[Address, Received], None]
    ) -> None:
        self.clock, self.emit, self.post = clock, emit, post
        self.instances: dict[Address, Instance] = {}
        self._calls: dict[str, tuple[Instance, Step]] = {}  # by the caller ID that the callee sees

    def start(self, instance: Instance, step: Step) -> None:
        head = step.head
        if "ms" in head:
            step.due = self.clock() + timedelta(milliseconds=max(head["ms"], 0))
        if head["step"] == "call":
            token = f"w/{len(self._calls)}"
            self._calls[token] = instance, step
            self.post(
                Address(head["type"], head["id"]), Received(head["id"], CALL, token, head["typename"], step.request.partition(b"\n")[2])
            )

    def call_of(self, type: str | None, id: str | None) -> tuple[Instance, Step] | tuple[None, None]:
        """Returns the pending call that a caller's address stands for."""
        call = self._calls.get(id or "") if type == CALL else None
        return call if call and call[1].response is None else (None, None)

    def reply(self, token: str, message: Received) -> None:
        """Completes a call with its first reply. A message without a sender is a rejection."""
        instance, step = self.call_of(CALL, token)
        if instance and step:
            if message.caller_type:
                instance.complete(step, typename=message.typename, value=message.value)
            else:
                instance.complete(step, code="failed", error=(message.value or b"").decode())
            instance.resume()

    def reject(self, message: Received, reason: str) -> None:
        self.post(Address(CALL, message.caller_id or ""), Received("", None, None, "", reason.encode()))

    def attempt(self, message: Received, handle: Callable[[], None]) -> bool:
        """Handles a message. If it is a workflow's call, an exception goes to that workflow instead of the test."""
        try:
            handle()
        except Exception as e:
            if message.caller_type != CALL or isinstance(e, AssertionError):
                raise
            self.reject(message, f"{type(e).__name__}: {e}")
            return False
        return True

    def timeouts(self) -> list[tuple[datetime, Instance, Step]]:
        return [(step.due, instance, step) for instance in self.instances.values() for step in instance.pending if step.due]
