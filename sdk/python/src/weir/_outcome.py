"""The outcome of a workflow's step: its encoding and its errors."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Literal

if TYPE_CHECKING:
    from ._endpoint import EndpointResponse

scan_json = json.JSONDecoder().scan_once  # type: ignore[attr-defined]  # json.loads adds a considerable cost per call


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


def split_response(encoded: bytes) -> tuple[Any, bytes]:
    """Returns the head and the body of a response."""
    line, _, body = encoded.partition(b"\n")
    return scan_json(line.decode(), 0)[0], body


def raise_step_error(head: dict[str, Any], response: EndpointResponse | None = None) -> None:
    """Raises the error of a completion, if it has one."""
    if head["code"] == "canceled":
        error = Canceled(head["error"])
        error.effect = head.get("effect")
        error.response = response if error.effect == "completed" else None
        raise error
    if head["code"]:
        raise (TimedOut if head["code"] == "timeout" else StepError)(head["error"])
