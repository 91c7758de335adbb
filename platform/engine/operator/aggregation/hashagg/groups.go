package hashagg

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

// An output batch has at most this many rows. Results of variable size end it early, at about this many bytes.
const (
	maxOutputRows  = 4096
	maxOutputBytes = 8 << 20
)

// groups aggregates the whole input, or one partition of its overflow.
type groups struct {
	index
	op    *inMemory
	parts []part
}

// part computes consecutive results: one DISTINCT aggregate, or any number of others.
type part struct {
	*accumulators
	distinct *distinct // nil without DISTINCT
}

func (o *inMemory) newGroups(depth int) (*groups, error) {
	g := &groups{index: newIndex(o.ctx, o.ctx.Inputs[0], o.keys, depth), op: o}
	for calls := o.config.Calls; len(calls) > 0; {
		var p part
		var err error
		n := slices.IndexFunc(calls, isDistinct)
		if n < 0 {
			n = len(calls)
		}
		if n == 0 {
			n = 1
			p.distinct, err = newDistinct(o.ctx, calls[0])
			if err == nil {
				p.accumulators = p.distinct.accumulators
			}
		} else {
			p.accumulators, err = newAccumulators(calls[:n], o.arguments)
		}
		if err != nil {
			return nil, err
		}
		p.set.SetMemory(o.ctx.Memory)
		g.parts, calls = append(g.parts, p), calls[n:]
	}
	return g, nil
}

func isDistinct(c aggfunc.Call) bool { return c.Distinct && c.Fn != "MIN" && c.Fn != "MAX" }

func (g *groups) add(b *batch.Batch) error {
	rows, numbers, err := g.lookup(b.Columns, g.op.rows.Of(b))
	if err != nil {
		return err
	}
	g.grow()
	size := 0
	for _, p := range g.parts {
		switch {
		case g.op.config.Partial != "":
			err = p.merge(&b.Columns[len(b.Columns)-1], rows, numbers)
		case p.distinct != nil:
			err = p.distinct.add(b, rows, numbers)
		default:
			err = p.add(b.Columns, rows, numbers)
		}
		if err != nil {
			return err
		}
		size += p.size()
	}
	return g.account(size)
}

func (g *groups) grow() {
	for _, p := range g.parts {
		p.grow(g.table.Len())
	}
}

// finish emits the groups in memory, frees them, and then aggregates the overflow.
func (g *groups) finish() error {
	defer g.close()
	size := 0
	for _, p := range g.parts {
		if p.distinct != nil {
			if err := p.distinct.finish(); err != nil {
				return err
			}
		}
		size += p.size()
	}
	if err := g.account(size); err != nil {
		return err
	}
	if err := g.emit(); err != nil {
		return err
	}
	g.parts = nil
	g.release()
	return g.eachOverflow(func(partition *spill.Buffer) error {
		next, err := g.op.newGroups(g.depth + 1)
		if err != nil {
			return err
		}
		defer next.close()
		if err := partition.Drain(next.add); err != nil {
			return err
		}
		return next.finish()
	})
}

func (g *groups) emit() error {
	out, keys := g.op.out, g.table.Keys()
	rowBytes := hashkey.WidestRow(keys) + 1
	for _, p := range g.parts {
		rowBytes += p.groupMaps.bytes / max(g.table.Len(), 1)
	}
	limit := min(max(maxOutputBytes/rowBytes, 1), maxOutputRows)
	for from := 0; from < g.table.Len(); from += limit {
		to := min(from+limit, g.table.Len())
		for i := range keys {
			out.Column(i).AppendRange(&keys[i], from, to)
		}
		for group := from; group < to; group++ {
			column := len(keys)
			for _, p := range g.parts {
				if err := p.set.Write(p.of(group), &p.groupMaps, uint32(group), out, column); err != nil {
					return err
				}
				column += len(p.set.Results)
			}
			out.EndRow(batch.NoTime)
		}
		if err := operator.Flush(g.ctx.Output, out); err != nil {
			return err
		}
	}
	return nil
}

func (g *groups) close() {
	for _, p := range g.parts {
		if p.distinct != nil {
			p.distinct.seen.close()
		}
	}
	g.parts = nil
	g.index.close()
}
