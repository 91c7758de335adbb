"""Runs a function in the test's process, in virtual time, with the same state semantics as on a server.

def test_ann_is_counted() -> None:
    h = weir.testing.Harness(counter)
    h.send(Click("ann", "/"))
    assert h.rows() == [Count("ann", 1)]
"""

from __future__ import annotations

import json
from binascii import b2a_base64
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from ._harness import BEGIN, END, NO_RESPONSE, Failed, Harness, Request
from ._replay_harness import WorkflowHarness
from ._stateful import ANSWER, CANCEL, SEND, Address, Asked, Given, Received, Stateful, encode, name_of
from ._workflow_harness import CALL, Instance, Workflows

__all__ = ["BEGIN", "END", "NO_RESPONSE", "Application", "Failed", "Harness", "Request"]


class Application:
    """Runs stateful functions that exchange messages, in virtual time.

    app = weir.testing.Application(counter)
    app.send(counter.at("ann"), Add(5))
    assert app.state(counter.at("ann"), "total") == Total(5)

    endpoints answers the requests of workflows, as in Harness. An exception in a handler reaches the test, unless the
    message is a call from a workflow, which then raises weir.StepError.
    """

    def __init__(
        self, *functions: Stateful[..., Any], config: str = "{}", endpoints: Mapping[str, Callable[[Request], Any]] | None = None
    ) -> None:
        self.clock = BEGIN
        self.outside: list[tuple[Address, Any]] = []
        """Messages to function types that are not in the application, such as replies to the test."""
        self.requests: list[Asked] = []
        self._asking: list[Address] = []
        self._given: list[tuple[str, str, Any]] = []
        self._waiting: list[tuple[datetime, Address, Any]] = []
        self._queue: list[tuple[Address, Received]] = []
        self._runs = {f.type: (WorkflowHarness if f.workflow else Harness)(f, config=config, endpoints=endpoints) for f in functions}
        self._workflows = Workflows(lambda: self.clock, self._emit, lambda to, message: self._queue.append((to, message)))
        self.invalid_signals = self._workflows.invalid_signals
        """The signals that would become dead letters, each as an address and a reason."""

    def send(self, to: Address, message: Any, *, caller: Address | None = None) -> None:
        """Delivers a message and all messages that result from it."""
        kind, by = (caller.type, caller.id) if caller else (None, None)
        self._deliver(to, Received(to.id, kind, by, name_of(type(message)), encode(message)))

    def advance_clock(self, by: timedelta) -> None:
        """Advances the clock through the delayed messages, sleeps and timeouts that are due."""
        until = self.clock + by
        while True:
            timers: list[Any] = [*self._waiting, *self._workflows.timeouts()]
            first = min(timers, key=lambda w: w[0], default=None)
            if first is None or first[0] > until:
                break
            self.clock, to, what = first
            if isinstance(to, Address):
                self._waiting.remove(first)
                self._queue.append((to, what))
            else:
                to.expire(what)
            self._settle()
        self.clock = until

    def awaiting(self, of: Address) -> list[str]:
        """Describes the pending steps of an address: "sleep", "signal TYPENAME", "call to ADDRESS" or "request to ENDPOINT"."""
        instance = self._workflows.instances.get(of)
        return [str(step) for step in instance.pending] if instance else []

    def cancel(self, of: Address) -> None:
        """Cancels the suspended handler of an address, like weir function workflow cancel."""
        try:
            if instance := self._workflows.instances.get(of):
                instance.cancel()
        finally:  # child workflows are also canceled if the handler raises
            self._settle()

    def egress(self, name: str) -> list[tuple[str, Any]]:
        """Returns the keys and messages that were sent to an egress. JSON is decoded to a dict."""
        return [(key, value) for egress, key, value in self._given if egress == name]

    def answer(self, status: int = 200, body: bytes = b"", *, error: str = "") -> None:
        """Answers the oldest pending HTTP request."""
        request, to = self.requests.pop(0), self._asking.pop(0)
        sent = {"handler": request.handler, "status": status, "headers": {}, "error": error}
        texts = {name: b2a_base64(data or b"", newline=False).decode() for name, data in (("body", body), ("payload", request.payload))}
        self._deliver(to, Received(to.id, None, None, ANSWER, json.dumps(sent | texts).encode()))

    def state(self, of: Address, name: str) -> Any:
        """Returns the state of an address, or None if it has only default values."""
        return self._runs[of.type].state(name, of.id)

    def _deliver(self, to: Address, message: Received) -> None:
        self._queue = [(to, message)]
        self._settle()

    def _settle(self) -> None:
        while self._queue:
            self._receive(*self._queue.pop(0))

    def _receive(self, at: Address, message: Received) -> None:
        run, workflows = self._runs.get(at.type), self._workflows
        if at.type == CALL and at.id.startswith("w/"):
            workflows.reply(at.id, message)
        elif run is None:
            self.outside.append((at, _plain(message.typename, message.value)))
        elif isinstance(run, WorkflowHarness):
            workflows.instances.setdefault(at, Instance(at, run, workflows)).receive(message)
        else:
            before, run.clock = len(run._emitted), self.clock
            workflows.attempt(message, lambda: run.send(message))
            self._emit(at, [row for _, row, _, _ in run._emitted[before:]])

    def _emit(self, at: Address, rows: list[Any]) -> None:
        for row in rows:
            if isinstance(row, Given):
                self._given.append((row.egress, (row.key or b"").decode(), _plain(row.typename, row.value)))
            elif isinstance(row, Asked):
                self.requests.append(row)
                self._asking.append(at)
            elif row.op == SEND:
                self._queue.append((Address(row.type, row.id), Received(row.id, at.type, at.id, row.typename, row.value)))
            else:
                self._wait(at, row)

    def _wait(self, sender: Address, row: Any) -> None:
        if row.token is not None:
            self._waiting = [w for w in self._waiting if getattr(w[2], "token", None) != (sender, row.token)]
        if row.op != CANCEL:
            later = _Later(row.id, sender.type, sender.id, row.typename, row.value)
            later.token = (sender, row.token) if row.token is not None else None
            self._waiting.append((self.clock + timedelta(milliseconds=row.delay_ms), Address(row.type, row.id), later))


class _Later(Received):
    """A pending message, with its sender's token."""

    token: tuple[Address, str] | None


def _plain(typename: str, value: bytes | None) -> Any:
    if typename == "io.weir/bytes" or value is None:
        return value
    return value.decode() if typename == "io.weir/text" else json.loads(value)
