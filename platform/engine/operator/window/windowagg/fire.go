package windowagg

import (
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/state"
)

// fire emits one window.
func (o *Operator) fire(end int64) error {
	start := o.frames.start(end)
	last := len(o.starts)
	for last > 0 && o.starts[last-1] >= end {
		last--
	}
	first := 0
	for first < last && o.starts[first] < start {
		first++
	}
	parts := o.starts[first:last]
	if panes, ok := o.panes.(state.SpillablePanes); ok && panes.Spilled(parts) {
		o.running = running{set: o.set, memory: o.memory} // it would hold every key in memory
		return panes.Partitions(parts, func(partition state.Panes) error { return o.merge(partition, parts, end) })
	}
	if len(parts) != 1 && o.set.Additive() {
		if err := o.running.give(start, end, parts, o.scan); err != nil {
			return err
		}
		for i := range o.running.keys {
			if acc := o.running.acc(i); aggfunc.Count(acc) > 0 {
				if err := o.write(o.running.key(i), acc, nil, end, batch.Insert); err != nil {
					return err
				}
			}
		}
		return nil
	}
	return o.merge(o.panes, parts, end)
}

// merge emits the window that consists of the given slices.
func (o *Operator) merge(panes state.Panes, parts []int64, end int64) error {
	memory := panes.Memory()
	if len(parts) == 1 {
		return panes.Scan(parts, func(_ int64, rows []state.Row, _ []uint32) error {
			for _, r := range rows {
				if err := o.write(memory.Key(r), memory.Value(r), nil, end, batch.Insert); err != nil {
					return err
				}
			}
			return nil
		})
	}
	m := &o.merged
	m.reset(o.set.Width())
	err := panes.Scan(parts, func(_ int64, rows []state.Row, keys []uint32) error {
		for i, r := range rows {
			acc, first := m.of(keys[i], r)
			if first {
				copy(acc, memory.Value(r))
				continue
			}
			if err := o.set.Merge(acc, memory.Value(r), nil, 0, nil, 0); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, r := range m.rows {
		if err := o.write(memory.Key(r), m.acc(i), nil, end, batch.Insert); err != nil {
			return err
		}
	}
	return nil
}

// scan visits the rows of slices, without their key numbers.
func (o *Operator) scan(slices []int64, visit func([]state.Row)) error {
	if len(slices) == 0 {
		return nil
	}
	return o.panes.Scan(slices, func(_ int64, rows []state.Row, _ []uint32) error {
		visit(rows)
		return nil
	})
}

// merged holds the accumulators of a window of several slices, by key number.
type merged struct {
	width int
	rows  []state.Row // one per key
	accs  []byte
}

func (m *merged) reset(width int) { m.width, m.rows, m.accs = width, m.rows[:0], m.accs[:0] }

func (m *merged) acc(i int) []byte { return m.accs[i*m.width : (i+1)*m.width] }

func (m *merged) of(number uint32, r state.Row) (acc []byte, first bool) {
	if int(number) == len(m.rows) {
		m.rows = append(m.rows, r)
		if need := len(m.rows) * m.width; need <= cap(m.accs) {
			m.accs = m.accs[:need]
		} else {
			m.accs = append(m.accs, make([]byte, m.width)...)
		}
		first = true
	}
	return m.acc(int(number)), first
}
