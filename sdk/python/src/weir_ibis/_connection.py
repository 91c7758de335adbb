"""The requests that the backend makes in addition to those of the client."""

from __future__ import annotations

import json
import warnings
from collections.abc import Generator
from contextlib import closing
from decimal import Decimal
from typing import Any

from weir.client import Client, WeirError, _decode_error, _lines


class Connection(Client):
    def rpc(self, method: str, **request: Any) -> Any:
        """Calls a method of the Connect API, such as "TopicService/CreateTopic"."""
        body = json.dumps(request | ({"namespace": self._namespace} if self._namespace and request else {}))
        with closing(self._connect(self._timeout)) as connection:
            connection.request("POST", f"{self._url.path.rstrip('/')}/weir.v1.{method}", body, self._headers)
            response = connection.getresponse()
            text = response.read().decode(errors="replace")
        if response.status == 200:
            return json.loads(text)
        try:
            error = _decode_error(json.loads(text))
        except (ValueError, KeyError, TypeError):  # not from Weir, for example from a proxy
            error = WeirError("unavailable", f"HTTP {response.status}: {text[:200]}")
        raise error

    def rows(self, query: str) -> Generator[list[Any]]:
        """Yields the rows of a query as they arrive, so that the result can have any size."""
        with closing(self._connect(self._timeout)) as connection:
            for line in _lines(self._send(connection, "sql", {"format": "ndjson"}, {"sql": query}, {})):
                event = json.loads(line, parse_float=Decimal)
                if "error" in event:
                    raise _decode_error(event["error"])
                if "end" in event:
                    if skipped := event["end"].get("skipped"):
                        warnings.warn(f"{skipped} input records could not be decoded: {event['end']['reason']}", stacklevel=2)
                    return
                if event.get("op", "insert") != "insert":
                    raise WeirError("invalid_argument", "the query returns a changelog", "use create_materialized_view")
                if "row" in event:
                    yield event["row"]
        raise WeirError("unavailable", "the connection was closed before the end of the result")
