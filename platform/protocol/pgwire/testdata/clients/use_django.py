"""Queries the table v through an unmanaged Django model, and generates models with inspectdb."""
import io
from datetime import UTC, datetime, timedelta

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, models
from django.db.models.functions import Now

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "default"}}, USE_TZ=True)
django.setup()


class Sample(models.Model):
    k = models.TextField(primary_key=True)
    n = models.IntegerField()
    at = models.DateTimeField()

    class Meta:
        app_label = "samples"
        db_table = "v"
        managed = False


rows = Sample.objects.order_by("k")
assert [(row.k, rows.filter(n=row.n).count()) for row in rows.filter(n__gt=1).iterator(chunk_size=1)] == [("b", 1), ("c", 2), ("d", 2)]
later = rows.annotate(later=models.F("at") + timedelta(minutes=90, milliseconds=500)).get(pk="a").later
assert later == datetime(2026, 12, 25, 11, 30, 0, 500_000, tzinfo=UTC), later
earlier = rows.annotate(earlier=Now() - timedelta(hours=20)).get(pk="a").earlier
assert abs(datetime.now(UTC) - timedelta(hours=20) - earlier) < timedelta(minutes=30), earlier
assert rows.aggregate(total=models.Sum("n")) == {"total": 3999999996}

generated = io.StringIO()
call_command("inspectdb", include_views=True, stdout=generated)
source = generated.getvalue()
assert "Unable to inspect" not in source, source
for line in ["class Flink(", "class V(", "pk = models.CompositePrimaryKey('Region', 'id')", "name = models.TextField(primary_key=True)",
             "d = models.DecimalField(max_digits=10, decimal_places=2"]:
    assert line in source, source
index = connection.introspection.get_constraints(connection.cursor(), "totals")["by_n"]
assert (index["columns"], index["orders"], index["unique"]) == (["n", "name"], ["DESC", "ASC"], False), index
