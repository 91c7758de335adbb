package match

import (
	"bytes"
	"container/heap"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
)

// Cohorts that stay in one loop, but differ in a value such as A.v, are parked in a band. A row is tested only against the cohorts
// with the extreme values, and is recorded once. A cohort catches up when it leaves the band. See ADR 161.
const (
	minSteadyRows = 4 // that a cohort has taken in the loop before it is parked
	minCohorts    = 8 // fewer are cheaper to advance separately
	parkedBytes   = 1024
	// maxOrderedTime leaves room for the constant intervals that a strict call does not check.
	maxOrderedTime = 1 << 62
)

// band contains the parked cohorts of a loop.
type band struct {
	*loop
	operator *Operator
	// heaps has a min-heap and a max-heap for each ordered reference, or else one unordered list. Each contains all cohorts.
	heaps   []parkedHeap
	history cohort // its only run takes every row
	rows    int    // the number of recorded rows
	bytes   int
}

// parked is a cohort in a band.
type parked struct {
	cohort    *cohort
	band      *band
	since     start    // in the band's history
	positions []int    // by heap
	keys      [][]byte // by ordered reference
	keyRows   int      // band.rows when keys were computed
	bytes     int
}

// parkSteadyCohorts moves cohorts to their bands after a step.
func (o *Operator) parkSteadyCohorts() {
	if p := o.partition; len(p.cohorts) >= minCohorts {
		p.cohorts = slices.DeleteFunc(p.cohorts, func(c *cohort) bool { return c.steady >= minSteadyRows && c.live > 0 && o.park(c) })
	}
}

func (o *Operator) park(c *cohort) bool {
	p, l := o.partition, o.loops[c.runs[0].element]
	if c.steady = 0; l == nil {
		return false
	}
	keys := make([][]byte, len(l.ordered))
	for i, at := range l.ordered {
		if keys[i] = o.sortKey(at, c.runs[0].digests[at]); keys[i] == nil {
			return false
		}
	}
	at := slices.IndexFunc(p.bands, func(b *band) bool { return b.loop == l })
	if at < 0 {
		b := &band{loop: l, operator: o, history: cohort{tail: &node{}}}
		for number := range max(2*len(l.ordered), 1) {
			b.heaps = append(b.heaps, parkedHeap{number: number})
		}
		at, p.bands = len(p.bands), append(p.bands, b)
	}
	b := p.bands[at]
	c.parked = &parked{cohort: c, band: b, since: start{cohort: &b.history, node: b.history.tail}, positions: make([]int, len(b.heaps)), keys: keys, keyRows: b.rows, bytes: c.bytes + parkedBytes}
	b.history.last, b.bytes = nil, b.bytes+c.parked.bytes
	for i := range b.heaps {
		heap.Push(&b.heaps[i], c.parked)
	}
	return true
}

// sortKey returns the sort key of a tracked reference, or nil for a value such as NULL or NaN that comparisons do not order.
func (o *Operator) sortKey(at int, d *digest) []byte {
	r := o.tracked[at]
	for index := range o.config.References {
		if index != r.index {
			o.refs.Column(index + 1).AppendNull()
		}
	}
	o.write(r, d)
	one := o.finishReferences()
	defer one.Release()
	c := &one.Columns[r.index+1]
	switch kind := c.Type.Kind; {
	case c.Null(0), !kind.Keyable(),
		(kind == schema.Float32 || kind == schema.Float64) && (math.IsNaN(c.FloatAt(0)) || math.IsInf(c.FloatAt(0), 0)),
		(kind == schema.Timestamp || kind == schema.DateTime) && (c.IntAt(0) > maxOrderedTime || c.IntAt(0) < -maxOrderedTime):
		return nil
	}
	return key.AppendColumn(nil, c, 0, key.Inner)
}

// advanceBands records the current row in the bands, after it has resumed the cohorts that the row affects otherwise.
func (o *Operator) advanceBands() {
	p, active := o.partition, len(o.partition.cohorts)
	p.bands = slices.DeleteFunc(p.bands, func(b *band) bool {
		for !b.keepsOrder() {
			b.heaps[0].items[0].resume()
		}
		for i := range b.heaps {
			for h := &b.heaps[i]; h.Len() > 0 && !h.items[0].stays(); {
				h.items[0].resume()
			}
		}
		b.history.record(o.row, []move{{variable: b.variable}})
		b.rows++
		return b.heaps[0].Len() == 0
	})
	if len(p.cohorts) > active && o.config.earliestWins() {
		slices.SortFunc(p.cohorts, func(a, b *cohort) int { return a.members[0].row - b.members[0].row })
	}
}

// grows reports whether the rows of the loop can change a tracked reference.
func (b *band) grows(at int) bool {
	r := b.operator.tracked[at]
	return r.includes(b.variable) && r.method != byFirst
}

// keepsOrder reports whether the current row keeps the order of the aggregates. It does not if only some sums wrap around.
func (b *band) keepsOrder() bool {
	for i, at := range b.ordered {
		if !b.grows(at) || b.heaps[0].Len() == 0 {
			continue
		}
		after := func(h *parkedHeap) []byte {
			return b.operator.sortKey(at, b.operator.extended(at, h.items[0].digests()[at], b.variable))
		}
		if least, most := after(&b.heaps[2*i]), after(&b.heaps[2*i+1]); least == nil || most == nil || bytes.Compare(least, most) > 0 {
			return false
		}
	}
	return true
}

// digests returns those of the cohort's run, including the rows that the band has recorded.
func (p *parked) digests() []*digest {
	o, out := p.band.operator, slices.Clone(p.cohort.runs[0].digests)
	if rows := p.since.history(0); rows != nil {
		for at, d := range o.digestsOf(rows, o.tracked, func(s *span) *[]*digest { return &s.tracked }) {
			out[at] = o.concat(o.tracked[at], out[at], d)
		}
	}
	return out
}

// stays reports whether the current row only extends the cohort's run.
func (p *parked) stays() bool {
	digests := p.digests()
	return !slices.ContainsFunc(p.band.tests, func(t loopTest) bool {
		holds, failure := p.band.operator.evaluate(p.band.program, t.compiled, digests, t.variable)
		return holds != t.holds || failure != ""
	})
}

func (p *parked) key(ordered int) []byte {
	if b := p.band; p.keyRows != b.rows {
		p.keyRows = b.rows
		for i, at := range b.ordered {
			if b.grows(at) {
				p.keys[i] = b.operator.sortKey(at, p.digests()[at])
			}
		}
	}
	return p.keys[ordered]
}

// resume returns the cohort to those that are advanced separately.
func (p *parked) resume() {
	p.remove()
	c, owner := p.cohort, p.band.operator.partition
	if rows := p.since.history(0); rows != nil {
		c.runs[0].digests = p.digests()
		c.tail.next, c.tail.edges = &node{}, []edge{{span: rows}}
		c.tail, c.last, c.bytes = c.tail.next, nil, c.bytes+edgeBytes
	}
	owner.cohorts = append(owner.cohorts, c)
}

func (p *parked) remove() {
	for i := range p.band.heaps {
		heap.Remove(&p.band.heaps[i], p.positions[i])
	}
	p.band.bytes, p.cohort.parked = p.band.bytes-p.bytes, nil
}

// parkedHeap implements heap.Interface.
type parkedHeap struct {
	number int // in band.heaps
	items  []*parked
}

func (h *parkedHeap) Len() int { return len(h.items) }

func (h *parkedHeap) Less(i, j int) bool {
	a, b := h.items[i], h.items[j]
	if h.number%2 == 1 {
		a, b = b, a
	}
	return len(a.keys) > 0 && bytes.Compare(a.key(h.number/2), b.key(h.number/2)) < 0
}

func (h *parkedHeap) Swap(i, j int) {
	h.items[i], h.items[j] = h.items[j], h.items[i]
	h.items[i].positions[h.number], h.items[j].positions[h.number] = i, j
}

func (h *parkedHeap) Push(item any) {
	p, _ := item.(*parked)
	p.positions[h.number], h.items = len(h.items), append(h.items, p)
}

func (h *parkedHeap) Pop() any {
	h.items = slices.Delete(h.items, len(h.items)-1, len(h.items))
	return nil
}
