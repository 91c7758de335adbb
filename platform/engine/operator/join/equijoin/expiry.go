package equijoin

import "github.com/weirstream/weir/platform/store/state"

// retracted looks up the row that is being retracted on a side with a TTL. If the row has expired, its
// retraction must not be stored: the negative count would cancel the next equal row.
func (o *Operator) retracted(own *side, slot state.Slot) (e stored, expired bool) {
	if value, ok := o.ctx.State.GetEntry(slot, own.id, own.key); ok {
		e = read(own.key, value)
	}
	return e, e.count <= 0 && o.config.TTLMs[own.number] > 0
}

// counts reports whether the rows of a side keep their number of matches up to date. On other sides, it is the
// number that the row found when it arrived.
func (c *Config) counts(side int) bool { return c.keeps(side) || side == 0 && c.Join == Semi }

// neverPaired reports whether a row of the other side cannot have been joined with an expired row of input.
// Otherwise the pair is retracted, as in Flink, so that sinks still receive the delete.
func (c *Config) neverPaired(input int, partner *stored) bool {
	other := 1 - input
	// A partner whose TTL is not longer is still alive only if it arrived after the expired row.
	arrivedLater := c.TTLMs[other] > 0 && c.TTLMs[other] <= c.TTLMs[input]
	return partner.matches <= 0 && (c.counts(other) || arrivedLater)
}
