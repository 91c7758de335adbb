package database

import (
	"testing"
	"time"
)

func TestStatementsAreShortUnlessTheirCostIsFixed(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name           string
		fixed, perRow  time.Duration
		most           int           // statements for 20,000 rows
		longestAllowed time.Duration // of any statement
	}{
		{"a fast database", ms, ms / 100, 8, time.Second},
		{"a distant database", 200 * ms, ms / 100, 16, time.Second},
		{"a statement-level trigger", 3 * time.Second, ms / 100, 16, 4 * time.Second},
		{"a row-level trigger", ms, 100 * ms, 2100, 2 * time.Second},
		{"a very slow row-level trigger", ms, 3 * time.Second, 20_000, 7 * time.Second},
	} {
		var size statementSize
		statements, longest := 0, time.Duration(0)
		for left := 20_000; left > 0; statements++ {
			rows := min(left, size.limit())
			took := c.fixed + time.Duration(rows)*c.perRow
			size.observe(rows, took)
			left, longest = left-rows, max(longest, took)
		}
		if statements > c.most || longest > c.longestAllowed {
			t.Errorf("%s: got %d statements of up to %s, want at most %d of up to %s", c.name, statements, longest, c.most, c.longestAllowed)
		}
	}
}

func TestStatementsGrowAgainAfterALockWait(t *testing.T) {
	var size statementSize
	for range 5 {
		size.observe(size.limit(), time.Millisecond)
	}
	size.observe(3, time.Millisecond)
	if size.limit() != chunkRows {
		t.Errorf("a short statement changed the limit to %d", size.limit())
	}
	if size.observe(3, time.Minute); size.limit() != 1 {
		t.Errorf("the limit is %d after a slow statement", size.limit())
	}
	for range 5 {
		size.observe(size.limit(), time.Millisecond)
	}
	if size.limit() != chunkRows || size.slow {
		t.Errorf("the limit stays at %d", size.limit())
	}
}
