"""The outcome of a workflow's step: its time and its errors."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, Literal

from . import _host

if TYPE_CHECKING:
    from ._endpoint import EndpointResponse

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class StepError(Exception):
    """Raised for a call that was rejected. It is also the base class of TimedOut and Canceled."""


class TimedOut(StepError):
    """Raised when the timeout of a call or a signal expires."""


class Canceled(StepError):
    """Raised by the current or next steps after the workflow is canceled."""

    effect: Literal["not_sent", "completed", "unknown"] | None = None
    """What is known about a call or a request."""
    response: EndpointResponse | None = None
    """The response to a request that has completed."""


def apply_outcome(head: dict[str, Any], response: EndpointResponse | None = None) -> None:
    """Advances the handler's clock, and raises the step's error."""
    if micros := head["time"]:
        time = EPOCH + timedelta(microseconds=micros)
        if _host.resumed is None or time > _host.resumed:
            _host.resumed = time
            if "clock" in head:
                _host.current.request(b'{"step":"clock"}\n%d' % micros)
    if head["code"] == "canceled":
        error = Canceled(head["error"])
        error.effect = head.get("effect")
        error.response = response if error.effect == "completed" else None
        raise error
    if head["code"]:
        raise (TimedOut if head["code"] == "timeout" else StepError)(head["error"])
