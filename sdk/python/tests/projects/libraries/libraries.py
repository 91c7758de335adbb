"""Uses of the standard library whose results in the sandbox are compared with those outside of it."""

import configparser
import email.policy
import email.utils
import gzip
import io
import os
import random
import tarfile
import tomllib
import xml.dom.minidom
import xml.etree.ElementTree as ET
import xml.sax.saxutils
import zipfile
import zlib
import zoneinfo
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

import weir

HERE = Path(__file__).parent
SEEDED = random.Random(7)
DOCUMENT = '<?xml version="1.0" encoding="cp1251"?><a xmlns:n="urn:n"><n:b c="&lt;">ж</n:b></a>'.encode("cp1251")
MESSAGE = b"Subject: =?iso-8859-2?q?=B3=F3d=BC?=\r\nDate: Fri, 2 Jan 2026 03:04:05 +0100\r\n\r\nbody"


def archives() -> object:
    zipped, tarred = io.BytesIO(), io.BytesIO()
    with zipfile.ZipFile(zipped, "w", zipfile.ZIP_DEFLATED) as z:
        z.writestr("a", "zipped")
    with tarfile.open(fileobj=tarred, mode="w:gz") as t:
        t.addfile(tarfile.TarInfo("empty"))
    with tarfile.open(fileobj=io.BytesIO(tarred.getvalue())) as t:
        return zipfile.ZipFile(zipped).read("a"), t.getnames()


def settings() -> object:
    parser = configparser.ConfigParser()
    parser.read_string("[a]\nb = c")
    return parser["a"]["b"], tomllib.loads("at = 2026-01-02")


def mail() -> object:
    message = email.message_from_bytes(MESSAGE, policy=email.policy.default)
    return str(message["subject"]), email.utils.parsedate_to_datetime(message["date"]), email.utils.parseaddr("Ann <a@b.c>")


def files() -> object:
    with open(os.path.join(os.path.dirname(__file__), "assets", "..", "assets", "note.txt")) as f:
        return (
            f.read(),
            [p.name for p in (HERE / "assets").glob("*.txt")],
            (HERE / "assets" / "note.txt").stat().st_size,
            (HERE / "x").exists(),
        )


USES: dict[str, Callable[[], object]] = {
    "futures": lambda: __import__("concurrent.futures").futures.Future().done(),
    "zlib": lambda: (
        zlib.decompress(bytes.fromhex("789c4b4c4a0600024d0127")),
        zlib.crc32(b"abc"),
        gzip.decompress(gzip.compress(DOCUMENT)),
    ),
    "etree": lambda: [(e.tag, e.attrib, e.text) for e in ET.fromstring(DOCUMENT).iter()],
    "dom": lambda: (xml.dom.minidom.parseString(DOCUMENT).toxml(), xml.sax.saxutils.quoteattr("<'")),
    "codecs": lambda: [
        "é日本ж".encode(name, "replace") for name in ("shift_jis", "gbk", "big5", "euc_kr", "koi8_r", "cp437", "utf_7", "utf_32_be")
    ],
    "archives": archives,
    "settings": settings,
    "email": mail,
    "files": files,
    "strftime": lambda: [datetime(2026, 1, 5, 3, 4).strftime(f) for f in ("at %l:%M %P", "%k|%-l|%^b %%l %-d%Z", "%z", "")],
    "accented": lambda: [datetime(2026, 1, 5, 15, 4).strftime(f) for f in ("%Y年%m月%d日 %k時", "%d %b · %l:%M %P", "%^b é %%k")],
    "zones": lambda: {"Europe/Berlin", "UTC", "Mars/Olympus"} & zoneinfo.available_timezones() == {"Europe/Berlin", "UTC"},
    "seeded": lambda: random.Random(7).random() == SEEDED.random(),
}


@dataclass
class Text:
    text: str


@weir.map
def evaluate(use: Text) -> Text:
    return Text(repr(USES[use.text]()))
