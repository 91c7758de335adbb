package aggfunc

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// AddRow is like Add for row i alone. The calls must have neither a filter nor distinct values.
func (s *Set) AddRow(r *Rows, i int) error {
	bump(r.Accs[r.Groups[i]], r.sign(i))
	for at := range s.calls {
		if c := &s.calls[at]; !c.implied {
			if err := c.addRow(r, i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *call) addRow(r *Rows, i int) error {
	one, g := &c.sub, r.Groups[i]
	one.Columns, one.GroupMaps, one.Rows, one.Groups, one.Signs = r.Columns, r.GroupMaps, r.Rows[i:i+1], r.Groups[i:i+1], nil
	if r.Signs != nil {
		one.Signs = r.Signs[i : i+1]
	}
	if len(one.Accs) < len(r.Accs) {
		one.Accs = slices.Grow(one.Accs[:0], len(r.Accs))[:len(r.Accs)]
	}
	one.Accs[g] = r.Accs[g][c.offset:]
	return c.add(one)
}

// AddRunning adds inserted rows, and appends the results after each of them to a builder, starting at the column first.
// It equals AddRow and Write for each row, but processes one call at a time.
func (s *Set) AddRunning(r *Rows, out *batch.Builder, first int) error {
	counts := s.counts[:0]
	for _, g := range r.Groups {
		n := load(r.Accs[g]) + 1
		store(r.Accs[g], n)
		counts = append(counts, n)
	}
	s.counts = counts
	for at := range s.calls {
		if err := s.calls[at].addRunning(r, counts, out.Column(first+at)); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) addRunning(r *Rows, counts []int64, out *frame.ColumnBuilder) error {
	if c.implied {
		for _, n := range counts {
			out.AppendInt64(n)
		}
		return nil
	}
	if sum, ok := c.function.(sumInts); ok && !sum.mean && out.Type().Kind == schema.Int64 {
		if col := &r.Columns[c.over]; col.Validity == nil && col.Type.Kind == schema.Int64 {
			values := col.Int64s()
			for i, g := range r.Groups {
				acc := r.Accs[g][c.offset:][:16]
				if addToSum(acc, 1, values[r.Rows[i]], 1); load(acc)>>countBits == 0 {
					out.AppendInt64(load(acc[8:]))
				} else if err := sum.write(acc, nil, g, out); err != nil {
					return err
				}
			}
			return nil
		}
	}
	for i, g := range r.Groups {
		if err := c.addRow(r, i); err != nil {
			return err
		}
		if err := c.write(r.Accs[g][c.offset:], r.GroupMaps, g, out); err != nil {
			return err
		}
	}
	return nil
}
