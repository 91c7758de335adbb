package match

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/store/state"
)

// The runs of a key are stored in one of two forms. Numbers are varints, and rows are counted from the first stored row.
//
//	| number of runs | for each run: | start | element | count | number of rows | the variable of each row | |
//	| 0 | for each row: 1 if it is a start, or else 0 |
//
// All releases read the first form. Its size can be quadratic, and the second form replaces it where it would exceed the limit
// of a state value. The runs are then restored by applying the pattern to the stored rows again.

// runHeaderBytes is the maximum size of the numbers before the variables of a run.
const runHeaderBytes = 11

func (o *Operator) storeRuns(slot state.Slot, p *partition) error {
	p.starts, p.dirty = slices.DeleteFunc(p.starts, func(s *start) bool { return s.cohort == nil }), false
	count, size := 0, binary.MaxVarintLen32
	for _, s := range p.starts {
		count, size = count+len(s.cohort.runs), size+len(s.cohort.runs)*(runHeaderBytes+p.end()-s.row)
	}
	if size > state.MaxValueBytes {
		o.encoded = make([]byte, 1+len(p.keys))
		for _, s := range p.starts {
			o.encoded[1+s.row-p.first] = 1
		}
	} else {
		o.encoded = p.appendRuns(binary.AppendUvarint(o.encoded[:0], uint64(count)))
	}
	if err := o.ctx.State.Put(slot, runs, o.encoded); err != nil {
		return fmt.Errorf("cannot store %d partial matches: %w", count, err)
	}
	return nil
}

func (p *partition) appendRuns(dst []byte) []byte {
	for _, s := range p.starts {
		for i, r := range s.cohort.runs {
			for _, n := range []int{s.row - p.first, r.element, r.count, p.end() - s.row} {
				dst = binary.AppendUvarint(dst, uint64(n))
			}
			s.history(i).each(func(part *span) {
				for range part.count {
					dst = append(dst, byte(part.variable))
				}
			})
		}
	}
	return dst
}

var errRuns = errors.New("the stored partial matches of MATCH_RECOGNIZE are corrupt")

// loadRuns restores the runs of the current partition, whose rows have been read.
func (o *Operator) loadRuns(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	if b[0] == 0 {
		return o.replay(bytes.Clone(b[1:]))
	}
	bad := false
	next := func() int {
		n, size := binary.Uvarint(b)
		if size <= 0 || n > 1<<40 {
			bad, b = true, nil
			return 0
		}
		b = b[size:]
		return int(n)
	}
	for n := next(); n > 0; n-- {
		first, r, size := next(), run{element: next(), count: next()}, next()
		if bad || size == 0 || size > len(b) || first+size != o.partition.end() || r.element > len(o.config.Pattern) {
			return errRuns
		}
		o.addRun(first, r, b[:size])
		b = b[size:]
	}
	if bad || len(b) > 0 {
		return errRuns
	}
	return nil
}

// addRun restores a run from the variables of its rows. Each start has its own cohort until the next step.
func (o *Operator) addRun(first int, r run, variables []byte) {
	p := o.partition
	if len(p.starts) == 0 || p.starts[len(p.starts)-1].row != first {
		s := newStart(first, o.rows.timeAt(first))
		s.cohort.tail = &node{}
		s.node.next, p.starts, p.cohorts = s.cohort.tail, append(p.starts, s), append(p.cohorts, s.cohort)
	}
	s := p.starts[len(p.starts)-1]
	var history *span
	r.digests = make([]*digest, len(o.tracked))
	for from, to := 0, 0; from < len(variables); from = to {
		for to < len(variables) && variables[to] == variables[from] {
			to++
		}
		part := &span{first: first + from, count: to - from, variable: int(variables[from])}
		history, s.cohort.bytes = join(history, part), s.cohort.bytes+edgeBytes
		for at, ref := range o.tracked {
			switch d := r.digests[at]; {
			case !ref.includes(part.variable):
			case d != nil && ref.method == byMerge: // a merge would round differently
				_ = o.accumulate(ref, d.accumulator, nil, part.first, part.count) // only maps can fail
			default:
				r.digests[at] = o.concat(ref, d, o.digestOf(ref, part.first, part.count))
			}
		}
	}
	s.cohort.runs, s.node.edges = append(s.cohort.runs, r), append(s.node.edges, edge{span: history})
}

func (o *Operator) replay(isStart []byte) error {
	if len(isStart) != o.partition.end() {
		return errRuns
	}
	for row, flag := range isStart {
		if err := o.step(row, flag == 1); err != nil {
			return err
		}
	}
	return nil
}
