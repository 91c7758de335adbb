package datagen

import (
	"context"
	"time"
)

// clock determines when rows are due.
type clock struct {
	start int64  // of row 0, microseconds
	rate  uint64 // rows per second
	paced bool   // rows are not emitted before they are due
}

const second = 1_000_000

// at returns the time of a row.
func (c *clock) at(row uint64) int64 {
	return c.start + int64(row/c.rate)*second + int64(row%c.rate*second/c.rate)
}

// come returns the number of rows that are due at a time.
func (c *clock) come(now int64) uint64 {
	if now < c.start {
		return 0
	}
	passed := uint64(now - c.start)
	return passed/second*c.rate + passed%second*c.rate/second + 1
}

// resume continues from a row at the time that an earlier clock assigned to it, even if the rate has changed.
func (c *clock) resume(row uint64, earlier clock) {
	c.start += earlier.at(row) - c.at(row)
}

// wait returns when a row is due.
func (c *clock) wait(ctx context.Context, row uint64) error {
	ahead := time.Duration(c.at(row)-time.Now().UnixMicro()) * time.Microsecond
	if !c.paced || ahead <= 0 {
		return ctx.Err()
	}
	t := time.NewTimer(ahead)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
