"""The logic that the sandbox, plain CPython and PyFlink share."""

import base64
import hashlib
import json
import re
from collections import Counter
from urllib.parse import parse_qsl, urlsplit

ACCESS = re.compile(r'^(\S+) \S+ \S+ \[([^\]]+)\] "(\w+) ([^ ?"]+)[^"]*" (\d{3}) (\d+) "[^"]*" "([^"]*)"$')
NUMBER = re.compile(r"/\d+")
BROWSER = re.compile(r"(Firefox|Chrome|Safari|curl)/(\d+)")
EMAIL = re.compile(r"[\w.+-]+@[\w-]+\.[\w.]+")
REGIONS = {"DE": "emea", "US": "amer", "BR": "amer", "JP": "apac"}
STOP_WORDS = {"the", "and", "was", "with"}


def enrich(line: str, context: str) -> tuple[str, str, int, int, str, str, str, int, str]:
    m = ACCESS.match(line)
    if not m:
        raise ValueError("not an access log line")
    ip, _, method, path, status, size, agent = m.groups()
    c, browser = json.loads(context), BROWSER.search(agent)
    return (
        ip, method + " " + NUMBER.sub("/:id", path), int(status), int(size), browser[1] if browser else "other",
        hashlib.sha256(c["user"]["id"].encode()).hexdigest()[:16], REGIONS.get(c["user"]["geo"]["country"], "other"),
        sum(s["ms"] for s in c["spans"] if s["name"] == "db"), EMAIL.sub("<email>", c["message"]),
    )  # fmt: skip


def attribute(url: str, cookie: str) -> tuple[str, str, str, str, str]:
    """Reads the campaign from a URL, and the account from a cookie that contains JSON in Base64."""
    parts = urlsplit(url)
    query = dict(parse_qsl(parts.query))
    return parts.hostname or "", parts.path, query.get("utm_campaign", ""), query.get("q", ""), json.loads(base64.b64decode(cookie))["account"]


def keywords(text: str) -> tuple[int, str]:
    """Returns the number of words of a text, and the three most frequent."""
    words = text.lower().split()
    counts = Counter(word for word in (w.strip(".,!") for w in words) if word not in STOP_WORDS)
    return len(words), " ".join(sorted(counts, key=lambda word: (-counts[word], word))[:3])
