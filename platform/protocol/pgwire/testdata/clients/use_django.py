"""Queries the table v through an unmanaged Django model."""
from datetime import UTC, datetime, timedelta

import django
from django.conf import settings
from django.db import models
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
