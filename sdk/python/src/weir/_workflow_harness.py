"""The part of weir.testing.Application that starts and completes the steps of workflows."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

from ._harness import Failed
from ._host import EPOCH, MICROSECOND
from ._replay_harness import Run, Step, WorkflowHarness
from ._stateful import Address, Received

CALL = "io.weir/call"  # the type of the caller that the callee of a workflow sees
CANCEL_CALL = "io.weir/cancel-call"  # the type name of the message that cancels a child workflow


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
        if message.typename == CANCEL_CALL:
            self.mailbox = [m for m in self.mailbox if m.caller_id != message.caller_id]
            if self.run and self.run.message.caller_id == message.caller_id:
                self.cancel()
        elif message.typename in declared["read_only"]:
            self._replay(Run(message, self.workflows.clock(), self.run.progress if self.run else None, read_only=True))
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

    def complete(self, step: Step, *, value: bytes | None = None, error: str = "", **fields: str) -> None:
        self._record(step, {**fields, "error": error and f"{step}: {error}"}, value or b"")

    def _record(self, step: Step, head: dict[str, Any], body: bytes) -> None:
        assert self.run
        time = (self.workflows.clock() - EPOCH) // MICROSECOND
        self.run.completions.append((step, {"typename": "", "time": time, "code": "", "status": 0, "headers": {}} | head, body))
        step.pending = False

    def expire(self, step: Step) -> None:
        if step.kind == "sleep":
            self.complete(step)
        else:
            self.complete(step, code="timeout", error="timed out")
        self.resume()

    def cancel(self) -> None:
        if not self.run or self.run.canceled:  # a compensation must not be interrupted
            return
        self.run.canceled = True
        for step in self.pending:
            if step.is_wait:
                self.complete(step, code="canceled", error="the workflow was canceled")
                continue
            self.complete(step, code="canceled", error="the workflow was canceled (effect: unknown)", effect="unknown")
            if step.kind == "call" and step.callee in self.workflows.instances:
                self.workflows.post(step.callee, Received(step.callee.id, CALL, step.token, CANCEL_CALL, None))
        self.resume()

    def resume(self) -> None:
        """Runs handlers until one must wait or the mailbox is empty."""
        while self.run or self.mailbox:
            run = self.run = self.run or Run(self.mailbox.pop(0), self.workflows.clock())
            if not run.behind:
                self._offer(run)
            if not run.behind:
                return
            self.run = None
            try:
                self.run = self._take_turn(run)
            finally:
                if self.run is not run:
                    for step in run.steps:
                        step.pending = False

    def _offer(self, run: Run) -> None:
        """Completes a step with the oldest signal that any step awaits, or else the requests that have responses."""
        for signal in self.signals:
            for step in run.pending:
                if step.kind == "signal" and step.head["typename"] == signal.typename:
                    self.signals.remove(signal)
                    self.complete(step, typename=signal.typename, value=signal.value)
                    return
        for step in run.pending:
            if step.response:
                self._record(step, *step.response)

    def _take_turn(self, run: Run) -> Run | None:
        """Replays a handler and starts its new steps. Returns the handler that the address has afterward."""
        known = len(run.steps)
        if not self._replay(run):
            return None
        for step in run.steps[known:]:
            self.workflows.start(self, step)
        if not run.suspended:
            return Run(run.successor, self.workflows.clock(), run.progress) if run.successor else None
        if not run.pending:
            raise Failed(f"{self.address.type} is waiting, but none of its steps is pending")
        return run

    def _replay(self, run: Run) -> bool:
        return self.workflows.attempt(run.message, lambda: self.workflows.emit(self.address, self.harness.replay(run)))


class Workflows:
    """All addresses of an application's workflows. The callbacks connect them to the application."""

    def __init__(
        self, clock: Callable[[], datetime], emit: Callable[[Address, list[Any]], None], post: Callable[[Address, Received], None]
    ) -> None:
        self.clock, self.emit, self.post = clock, emit, post
        self.instances: dict[Address, Instance] = {}
        self.invalid_signals: list[tuple[Address, str]] = []
        self._calls: dict[str, tuple[Instance, Step]] = {}  # by the caller ID that the callee sees

    def start(self, instance: Instance, step: Step) -> None:
        head = step.head
        if step.rejects:
            step.due = step.rejects.due
            self.invalid_signals.append((instance.address, head["invalid"]))
        elif "ms" in head:
            step.due = self.clock() + timedelta(milliseconds=max(head["ms"], 0))
        elif "until" in head:
            step.due = max(self.clock(), EPOCH + head["until"] * MICROSECOND)
        if step.kind == "call":
            step.token = f"w/{len(self._calls)}"
            self._calls[step.token] = instance, step
            self.post(step.callee, Received(head["id"], CALL, step.token, head["typename"], step.body))

    def call_of(self, type: str | None, id: str | None) -> tuple[Instance, Step] | tuple[None, None]:
        """Returns the pending call that a caller's address stands for."""
        call = self._calls.get(id or "") if type == CALL else None
        return call if call and call[1].pending else (None, None)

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
