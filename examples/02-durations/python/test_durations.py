"""Unit tests of each rule. The golden test in ../testdata covers them only in combination."""

from datetime import datetime, timedelta, timezone

from durations import LIMIT, Duration, Event, GaveUp, durations

import weir.testing

NINE = datetime(2026, 1, 5, 9, tzinfo=timezone.utc)


def test_an_end_before_its_start_waits_for_it() -> None:
    h = weir.testing.Harness(durations)
    h.send(Event("a", "END", NINE), Event("a", "START", NINE - timedelta(minutes=1)))
    assert h.rows() == [Duration("a", NINE - timedelta(minutes=1), NINE, 60)]


def test_a_run_without_an_end_is_given_up_after_four_hours() -> None:
    h = weir.testing.Harness(durations)
    h.send(Event("a", "START", NINE))
    h.advance(NINE + LIMIT - timedelta(seconds=1))
    assert h.rows("gave_up") == []
    h.advance(NINE + LIMIT)
    assert h.rows("gave_up") == [GaveUp("a", NINE)]
    assert h.state("run", "a") is None
