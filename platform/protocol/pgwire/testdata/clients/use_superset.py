"""Adds Weir and PostgreSQL to Apache Superset through its REST API, and compares their charts of the table v.

Superset runs in this process, without its web frontend, which is the part that sends telemetry.
"""

import os
import secrets
import sys
from pathlib import Path
from typing import Any

config = Path(os.environ["SUPERSET_HOME"], "config.py")
config.write_text(f"SECRET_KEY = {secrets.token_hex()!r}\nWTF_CSRF_ENABLED = TALISMAN_ENABLED = RATELIMIT_ENABLED = False\nLOG_LEVEL = 'ERROR'\n")
os.environ.update(SUPERSET_CONFIG_PATH=str(config), SCARF_ANALYTICS="false")

from superset import appbuilder, db, security_manager
from superset.app import create_app

app = create_app()
password = secrets.token_hex()
with app.app_context():
    security_manager.user_model.metadata.create_all(db.engine)
    appbuilder.add_permissions(update_perms=True)
    security_manager.sync_role_definitions()
    security_manager.add_user("ann", "Ann", "Admin", "ann@example.com", security_manager.find_role("Admin"), password)
    db.session.commit()

client = app.test_client()
headers: dict[str, str] = {}


def call(path: str, body: dict[str, Any] | None = None) -> Any:
    response = client.open("/api/v1/" + path, method="POST" if body else "GET", json=body, headers=headers)
    assert response.status_code < 300, (path, body, response.text)
    return response.json


def add_dataset(name: str, url: str) -> int:
    database = call("database/", {"database_name": name, "sqlalchemy_uri": url.replace("postgres:", "postgresql:", 1)})["id"]
    assert "public" in call(f"database/{database}/schemas/")["result"]
    assert "v" in [table["value"] for table in call(f"database/{database}/tables/?q=(schema_name:public)")["result"]]
    assert len(call(f"database/{database}/table_metadata/?name=v&schema=public")["columns"]) == 12
    return int(call("dataset/", {"database": database, "schema": "public", "table_name": "v"})["id"])


def chart(dataset: int, column: str, grain: str) -> list[str]:
    metrics = ["sum(d)", "percentile_cont(0.5) WITHIN GROUP (ORDER BY n)", "string_agg(k, ',' ORDER BY k DESC)"]
    query = {
        "columns": [{"columnType": "BASE_AXIS", "expressionType": "SQL", "sqlExpression": column, "label": column, "timeGrain": grain}, "g"],
        "metrics": ["count", *({"expressionType": "SQL", "sqlExpression": sql, "label": f"m{i}"} for i, sql in enumerate(metrics))],
        "filters": [{"col": column, "op": "TEMPORAL_RANGE", "val": "2024-01-01 : 2026-12-24"}],
        "orderby": [["count", False]],
        "series_columns": ["g"],
        "series_limit": 5,
    }
    result = call("chart/data", {"datasource": {"id": dataset, "type": "table"}, "queries": [query]})["result"][0]
    return sorted(map(str, result["data"]))


headers["Authorization"] = "Bearer " + call("security/login", {"username": "ann", "password": password, "provider": "db"})["access_token"]
postgres, weir = add_dataset("postgres", sys.argv[2]), add_dataset("weir", sys.argv[1])
grains = [grain for grain, _ in call(f"dataset/{weir}")["result"]["time_grain_sqla"] if grain]
assert "PT15M" in grains
for column in ("ts", "at", "day"):
    for grain in grains:
        if column != "day" or not grain.startswith("PT"):
            want, got = chart(postgres, column, grain), chart(weir, column, grain)
            assert want and got == want, (column, grain, got, want)
print(f"the charts are equal for {len(grains)} time grains")
