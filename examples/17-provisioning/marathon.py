#!/usr/bin/env python3
"""Runs each worker as a Marathon application, for weir worker provision.

Usage: marathon.py MARATHON_URL TEMPLATE list | start ID SLOTS | stop ID

TEMPLATE is an application definition in JSON, whose "id" is the group of the workers. MARATHON_AUTHORIZATION is sent as
the Authorization header, and WORKER_TOKEN becomes the workers' WEIR_TOKEN.
"""

import json
import os
import sys
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

TIMEOUT_SECONDS = 60
MAX_ERROR_BYTES = 1000


def send(method: str, url: str, body: object = None) -> bytes:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    if authorization := os.environ.get("MARATHON_AUTHORIZATION"):
        request.add_unredirected_header("Authorization", authorization)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return bytes(response.read())
    except urllib.error.HTTPError as error:
        if method == "DELETE" and error.code == 404:
            return b""
        sys.exit(f"{method} {url}: {error}: {error.read(MAX_ERROR_BYTES).decode(errors='replace')}")
    except OSError as error:
        sys.exit(f"{method} {url}: {error}")


def main(marathon: str, template: str, action: list[str]) -> None:
    app = json.loads(Path(template).read_text())
    apps = marathon.rstrip("/") + "/v2/apps"
    group = "/" + app["id"].strip("/")
    match action:
        case ["list"]:
            for found in json.loads(send("GET", f"{apps}?id={urllib.parse.quote(group)}"))["apps"]:
                parent, _, worker = found["id"].rpartition("/")
                if parent == group and worker.startswith("weir-"):  # Marathon's filter matches substrings
                    print(worker)
        case ["start", worker, slots]:
            env = app.get("env", {}) | {"WORKER_ID": worker, "WORKER_SLOTS": slots}
            if token := os.environ.get("WORKER_TOKEN"):
                env["WEIR_TOKEN"] = token
            send("POST", apps, app | {"id": f"{group}/{worker}", "instances": 1, "env": env})
        case ["stop", worker]:
            # Without force, Marathon does not delete an application that is still waiting for resources.
            send("DELETE", f"{apps}{group}/{urllib.parse.quote(worker, safe='')}?force=true")
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2], sys.argv[3:])
