"""Installs popular packages, and compares a typical use of each inside and outside the sandbox: go tool task test:libraries."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from test_host import BIN, PROJECTS, run

PROJECT = BIN / "python-packages"

# Statements that set "result", by requirement.
USES = {
    "arrow": "import arrow; result = arrow.get('2026-07-01T00:30:00Z').to('America/New_York').format('YYYY-MM-DD HH:mm ZZ')",
    "attrs": "import attrs; result = attrs.asdict(attrs.make_class('A', ['x'])(1))",
    "babel": "from babel.numbers import format_currency; result = format_currency(1099.5, 'EUR', locale='de_DE')",
    "beautifulsoup4": "import bs4; result = bs4.BeautifulSoup('<p>a<b>&eacute;</b>', 'html.parser').b.text",
    "cachetools": "import cachetools; result = cachetools.cached(cachetools.LRUCache(2))(abs)(-2)",
    "defusedxml": "from defusedxml import ElementTree; result = ElementTree.fromstring('<a>b</a>').text",
    "humanize": "import humanize; result = humanize.naturalsize(123456789), humanize.intword(1200000)",
    "idna": "import idna; result = idna.encode('münchen.de')",
    "isodate": "import isodate; result = isodate.parse_duration('P1DT2H')",
    "jinja2": "import jinja2; result = jinja2.Template('{{ a | upper | e }}').render(a='<b>')",
    "jmespath": "import jmespath; result = jmespath.search('a[?n > `1`].n', {'a': [{'n': 1}, {'n': 2}]})",
    "markdown": "import markdown; result = markdown.markdown('# a *b*')",
    "marshmallow": "import marshmallow as m; result = m.Schema.from_dict({'e': m.fields.Email()})().validate({'e': 'x'})",
    "more-itertools": "import more_itertools; result = list(more_itertools.chunked('abc', 2))",
    "msgpack": "import msgpack; result = msgpack.unpackb(msgpack.packb({'a': [1, 2.5]}))",
    "packaging": "from packaging.version import Version; result = Version('1.10') > Version('1.9')",
    "protobuf": "from google.protobuf import duration_pb2; result = duration_pb2.Duration(seconds=300).SerializeToString()",
    "pycountry": "import pycountry; result = pycountry.countries.get(alpha_2='NO').official_name",
    "pydantic<2": "import pydantic; result = pydantic.create_model('A', n=(int, ...))(n='7').dict()",
    "pyparsing": "import pyparsing as p; result = p.Word(p.nums)[...].parse_string('1 22').as_list()",
    "python-dateutil": "from dateutil import parser, tz; result = parser.parse('2026-07-01 0:30Z').astimezone(tz.gettz('Asia/Tokyo')).hour",
    "python-slugify": "import slugify; result = slugify.slugify('Ärger im Büro 影師')",
    "pytz": "import datetime, pytz; result = str(pytz.timezone('Europe/Oslo').localize(datetime.datetime(2026, 7, 1)))",
    "pyyaml": "import yaml; result = yaml.safe_load('a: [1, 2026-01-02]')",
    "simplejson": "import simplejson; result = simplejson.loads('[1.10]', use_decimal=True)",
    "ua-parser<1": "from ua_parser import user_agent_parser as p; result = p.ParseUserAgent('Mozilla/5.0 Firefox/120.0')",
    "xmltodict": "import xmltodict; result = xmltodict.parse('<a b=\"c\">d</a>')",
}
FUNCTION = """
import dataclasses, weir
Text = dataclasses.make_dataclass("Text", [("text", str)])

@weir.map
def evaluate(use: Text) -> Text:
    return Text(repr(result))
"""


@pytest.fixture(scope="module")
def python() -> Path:
    subprocess.run([sys.executable, "-m", "venv", PROJECT / ".venv"], check=True)
    subprocess.run([PROJECT / ".venv/bin/pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check", *USES], check=True)
    (PROJECT / "pipeline.yaml").write_text((PROJECTS / "libraries" / "pipeline.yaml").read_text())
    return PROJECT / ".venv/bin/python"


@pytest.mark.parametrize("package", USES)
def test_same_result(package: str, python: Path, tmp_path: Path) -> None:
    code = f"{USES[package]}\nprint(repr(result), end='')"
    want = subprocess.check_output([python, "-c", code], encoding="utf-8", env={**os.environ, "PYTHONUTF8": "1"})
    (PROJECT / "libraries.py").write_text(USES[package] + FUNCTION, encoding="utf-8")
    got, _ = run(str(PROJECT), [{"text": ""}], "out", work=tmp_path)
    assert got["out"] == [{"text": want}]
