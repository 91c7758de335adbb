package hashjoin

import (
	"math"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// An output batch has at most this many rows, and about this many bytes.
const (
	maxOutputRows  = 4096
	maxOutputBytes = 8 << 20
)

// joiner builds tables and joins batches with them.
type joiner struct {
	ctx       *operator.Context
	config    *Config
	keys      [sides]*hashkey.Key
	output    *output
	condition *expr.Program // nil if there is none
	root      int
	rows      hashkey.Sequence

	cursors    []cursor
	pairs      [sides][]int32 // candidates, as row numbers of both sides
	matched    []bool         // by physical row of the probe batch
	scratch    []int32
	candidates int64  // pairs that were examined
	loaded     uint64 // keeps the compiler from removing loads that only fill the cache
}

// cursor is the position of a probe row in its chain.
type cursor struct {
	hash      uint64
	row, link int32
}

func newJoiner(ctx *operator.Context, c *Config) (*joiner, error) {
	pair, err := (&equijoin.Config{Join: c.Join}).Pair(ctx.Inputs[left], ctx.Inputs[right])
	if err != nil {
		return nil, err
	}
	j := &joiner{ctx: ctx, config: c}
	if j.output, err = newOutput(pair, len(ctx.Inputs[left].Fields)); err != nil {
		return nil, err
	}
	for side := range sides {
		j.keys[side] = hashkey.New(ctx.Inputs[side], ctx.Key[side])
	}
	hashkey.Align(j.keys[left], j.keys[right])
	if c.Condition != nil {
		j.condition = expr.NewProgram(pair)
		j.root, err = j.condition.Add(c.Condition)
	}
	return j, err
}

// probe joins a batch with a table that contains all of its possible partners.
func (j *joiner) probe(t *table, b *batch.Batch) error {
	j.matched = slices.Grow(j.matched[:0], b.Physical())[:b.Physical()]
	clear(j.matched)
	if err := j.match(t, b); err != nil {
		return err
	}
	return j.emitProbeRows(1-t.side, b)
}

// match emits the pairs of a batch and a table, and marks their rows in j.matched and t.matched.
//
// Semi and anti joins require only one partner per left row, and must not enumerate all pairs of a hot key. If the left
// side is the table, its rows are unlinked once they have matched. Otherwise, the rows of the batch try 1, 2, 4 and
// more candidates per round until one matches.
func (j *joiner) match(t *table, b *batch.Batch) error {
	probe := 1 - t.side
	unlink, perRound := !j.config.emitsPairs() && t.side == left, math.MaxInt32
	if !j.config.emitsPairs() && probe == left {
		perRound = 1
	}
	limit := outputRows(t.widest + hashkey.WidestRow(b.Columns))
	j.findChains(t, b)
	probeRows, buildRows := j.pairs[probe][:0], j.pairs[t.side][:0]
	flush := func() error {
		j.pairs[probe], j.pairs[t.side] = probeRows, buildRows
		probeRows, buildRows = probeRows[:0], buildRows[:0]
		return j.acceptPairs(t, b)
	}
	for open := j.cursors; len(open) > 0; perRound = min(perRound, maxOutputRows) * 2 {
		remaining := open[:0]
		for _, c := range open {
			if unlink {
				c.link = t.skipMatched(&t.buckets[c.hash&uint64(len(t.buckets)-1)].first)
			}
			for taken := 0; c.link != 0 && taken < perRound; {
				row := c.link - 1
				if c.link = t.next[row]; unlink {
					c.link = t.skipMatched(&t.next[row])
				}
				if t.hashes[row] != c.hash {
					continue
				}
				taken++
				probeRows, buildRows = append(probeRows, c.row), append(buildRows, row)
				if len(probeRows) == limit {
					if err := flush(); err != nil {
						return err
					}
				}
			}
			if c.link != 0 {
				remaining = append(remaining, c)
			}
		}
		if err := flush(); err != nil {
			return err
		}
		open = slices.DeleteFunc(remaining, func(c cursor) bool { return j.matched[c.row] })
	}
	return nil
}

// findChains sets j.cursors to the rows of a batch that may have a partner. This loop has no branches that depend on
// the buckets, so their cache misses overlap.
func (j *joiner) findChains(t *table, b *batch.Batch) {
	rows, key := j.rows.Of(b), j.keys[1-t.side]
	if t.keySet != nil {
		key.Load(b.Columns)
		j.scratch = slices.Grow(j.scratch[:0], len(rows))[:len(rows)]
		rows = t.keySet.filter(j.scratch, key.Columns, rows)
	}
	cursors, n := slices.Grow(j.cursors[:0], len(rows))[:len(rows)], 0
	mask := uint64(len(t.buckets) - 1)
	for i, hash := range key.Hash(b.Columns, rows) {
		found := t.buckets[hash&mask]
		cursors[n] = cursor{hash, rows[i], found.first}
		n += int(found.filter >> (hash >> 59) & 1)
	}
	j.cursors = cursors[:n]
	if len(t.hashes) < hashkey.CachedKeys {
		return
	}
	var loaded uint64
	for _, c := range j.cursors { // overlaps the cache misses at the start of the chains
		row := max(c.link, 1) - 1 // a semi join can have unlinked the whole chain
		loaded += t.hashes[row] + uint64(t.next[row])
	}
	j.loaded = loaded
}

// acceptPairs keeps the candidates whose keys are equal and that satisfy the condition, marks them and emits them.
func (j *joiner) acceptPairs(t *table, b *batch.Batch) error {
	probe := 1 - t.side
	j.candidates += int64(len(j.pairs[probe]))
	if key := j.keys[probe]; !t.exact || !key.Exact() {
		j.scratch = hashkey.Mismatches(j.scratch[:0], key.Columns, j.pairs[probe], t.keys, j.pairs[t.side])
		j.removePairs(j.scratch)
	}
	if len(j.pairs[probe]) == 0 {
		return nil
	}
	var pairs *batch.Batch
	accepted := j.rows.First(len(j.pairs[probe]))
	if j.condition != nil || j.config.emitsPairs() {
		pairs = j.output.pairs(t.side, t.columns, b.Columns, j.pairs)
	}
	if j.condition != nil {
		if err := j.filter(pairs); err != nil {
			pairs.Release()
			return err
		}
		accepted = pairs.Sel
	}
	if j.config.emitsAlone(probe) {
		mark(j.matched, j.pairs[probe], accepted)
	}
	if t.matched != nil {
		mark(t.matched, j.pairs[t.side], accepted)
	}
	if j.config.emitsPairs() {
		return j.ctx.Output.Emit(0, pairs)
	}
	if pairs != nil {
		pairs.Release()
	}
	return nil
}

func mark(matched []bool, rows, indexes []int32) {
	for _, i := range indexes {
		matched[rows[i]] = true
	}
}

func (j *joiner) removePairs(indexes []int32) {
	if len(indexes) == 0 {
		return
	}
	for side, rows := range j.pairs {
		for _, i := range indexes {
			rows[i] = -1
		}
		j.pairs[side] = slices.DeleteFunc(rows, func(row int32) bool { return row < 0 })
	}
}

// filter selects the pairs that satisfy the condition. A pair for which the condition fails is a dead letter.
func (j *joiner) filter(pairs *batch.Batch) error {
	j.condition.Load(pairs, j.ctx.Clock())
	var err error
	if j.scratch, err = j.condition.JoinFilter(j.root, j.scratch, j.ctx.Refuse); err != nil {
		return err
	}
	copy(pairs.Select(len(j.scratch)), j.scratch)
	return nil
}

// emitProbeRows emits the rows of a batch that belong in the result alone, according to j.matched.
func (j *joiner) emitProbeRows(side int, b *batch.Batch) error {
	if !j.config.emitsAlone(side) {
		return nil
	}
	j.scratch = j.scratch[:0]
	for _, row := range j.rows.Of(b) {
		if j.matched[row] == (j.config.Join == equijoin.Semi) {
			j.scratch = append(j.scratch, row)
		}
	}
	if j.config.emitsPairs() {
		return j.emitAlone(side, b.Columns, j.scratch, maxOutputRows)
	}
	v := b.Retain().View()
	v.Times, v.Kinds, v.Hashes, v.Origin = nil, nil, nil, nil
	copy(v.Select(len(j.scratch)), j.scratch)
	return j.ctx.Output.Emit(0, v)
}

// finish emits the rows of a table that belong in the result alone, after all of their possible partners were probed.
func (j *joiner) finish(t *table) error {
	limit := outputRows(t.widest)
	j.scratch = j.scratch[:0]
	for row, matched := range t.matched {
		if matched == (j.config.Join == equijoin.Semi) {
			j.scratch = append(j.scratch, int32(row))
		}
		if len(j.scratch) == limit || row == len(t.matched)-1 {
			if err := j.emitAlone(t.side, t.columns, j.scratch, limit); err != nil {
				return err
			}
			j.scratch = j.scratch[:0]
		}
	}
	return nil
}

// outputRows returns the number of rows of the given size that fit in an output batch.
func outputRows(rowBytes int) int { return min(max(maxOutputBytes/max(rowBytes, 1), 1), maxOutputRows) }
