package hashjoin

import (
	"math/bits"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/engine/operator/support/spill"
	"github.com/weirstream/weir/platform/record/batch"
)

const (
	// maxTableBytes keeps the string offsets and row numbers of a table within 32 bits.
	maxTableBytes = 1<<31 - 1
	// indexBytes is the most that the index of a table takes per row.
	indexBytes = 32
)

// table is a hash table over the rows of the build side, which are stored as columns. Rows with the same bucket form a
// chain in the order of their arrival. Links are row numbers plus one, and 0 ends a chain.
type table struct {
	side     int
	columns  []frame.Column
	keys     []frame.Column
	keySet   *keySet // can be nil
	buckets  []bucket
	hashes   []uint64
	next     []int32
	matched  []bool // nil unless rows of this side are emitted alone
	exact    bool   // hashes identify keys
	widest   int    // bytes of a row
	reserved int64
}

type bucket struct {
	first int32
	// filter has one bit set for each hash in the chain, so most keys without a match are rejected without reading it.
	filter uint32
}

func filterBit(hash uint64) uint32 { return 1 << (hash >> 59) }

// tableBytes returns the memory that a table of the given rows requires.
func tableBytes(s spill.Size) int64 { return int64(s.Bytes) + int64(s.Rows)*indexBytes }

// reserve reserves memory for a table, if the budget grants it.
func (j *joiner) reserve(s spill.Size) bool {
	return tableBytes(s) <= maxTableBytes && j.ctx.Memory.ReserveSpillable(tableBytes(s))
}

func (j *joiner) free(t *table) { j.ctx.Memory.Release(t.reserved) }

// buildAll consumes the buffer of one side and returns its table, or nil if that does not fit in memory.
func (j *joiner) buildAll(side int, buffers [sides]*spill.Buffer) (*table, error) {
	source := buffers[side]
	fits := j.reserve(source.Size())
	for _, b := range []*spill.Buffer{buffers[1-side], source} {
		if !fits {
			if err := b.Spill(); err != nil {
				return nil, err
			}
			fits = j.reserve(source.Size())
		}
	}
	if !fits {
		return nil, nil
	}
	defer source.Close()
	return j.build(side, source, 0, source.Blocks(), source.Size())
}

// build consumes a range of blocks and returns their table. The caller has reserved its memory.
func (j *joiner) build(side int, source *spill.Buffer, from, to int, size spill.Size) (*table, error) {
	t := &table{side: side, reserved: tableBytes(size), hashes: make([]uint64, 0, size.Rows), next: make([]int32, size.Rows)}
	key, rows := j.keys[side], frame.NewBuilder(j.ctx.Inputs[side])
	for block := from; block < to; block++ {
		err := source.Consume(block, func(b *batch.Batch) error {
			for i := range b.Columns {
				if block == from { // its share of the first block predicts the size of a string column
					rows.Column(i).Reserve(size.Rows, int(int64(len(b.Columns[i].Bytes))*int64(size.Bytes)/int64(source.BlockSize(from).Bytes))*17/16)
				}
				rows.Column(i).AppendRange(&b.Columns[i], 0, b.Len())
			}
			t.hashes = append(t.hashes, key.Hash(b.Columns, j.rows.Of(b))...)
			return nil
		})
		if err != nil {
			j.free(t)
			return nil, err
		}
	}
	if j.config.emitsAlone(side) {
		t.matched = make([]bool, size.Rows)
	}
	j.setRows(t, rows.Columns())
	return t, nil
}

// setRows stores and indexes the rows that t.hashes describes.
func (j *joiner) setRows(t *table, columns []frame.Column) {
	key := j.keys[t.side]
	key.Load(columns)
	t.columns, t.keys, t.exact, t.widest = columns, slices.Clone(key.Columns), key.Exact(), hashkey.WidestRow(columns)
	clear(key.Columns)
	t.index(j.config.NullsMatch)
	t.keySet = newKeySet(t.keys, j.config.NullsMatch)
}

// cluster stores the rows of each chain next to each other, so that a key causes the same few cache misses however many
// partners it has. It drops the rows that cannot match, so the table must not emit rows alone.
func (j *joiner) cluster(t *table) {
	order, hashes := make([]int32, 0, len(t.hashes)), make([]uint64, 0, len(t.hashes))
	for _, b := range t.buckets {
		for link := b.first; link != 0; link = t.next[link-1] {
			order, hashes = append(order, link-1), append(hashes, t.hashes[link-1])
		}
	}
	rows := frame.NewBuilder(j.ctx.Inputs[t.side])
	for i := range t.columns {
		rows.Column(i).Reserve(len(order), len(t.columns[i].Bytes))
		rows.Column(i).AppendRows(&t.columns[i], order)
	}
	t.hashes, t.next = hashes, t.next[:len(order)]
	j.setRows(t, rows.Columns())
}

// index links the rows into chains, except for those whose key cannot match because it contains NULL.
func (t *table) index(nullsMatch []int) {
	var nullable []*frame.Column
	for i := range t.keys {
		if t.keys[i].Validity != nil && !slices.Contains(nullsMatch, i) {
			nullable = append(nullable, &t.keys[i])
		}
	}
	t.buckets = make([]bucket, 1<<bits.Len(uint(len(t.hashes))))
	clear(t.buckets) // a new page that is read before it is written faults twice
	mask := uint64(len(t.buckets) - 1)
	for row, hash := range slices.Backward(t.hashes) {
		if nullable != nil && slices.ContainsFunc(nullable, func(c *frame.Column) bool { return c.Null(row) }) {
			continue
		}
		b := &t.buckets[hash&mask]
		t.next[row] = b.first
		b.first, b.filter = int32(row+1), b.filter|filterBit(hash)
	}
}

// skipMatched unlinks the matched rows that a link leads to, and returns the link.
func (t *table) skipMatched(link *int32) int32 {
	for *link != 0 && t.matched[*link-1] {
		*link = t.next[*link-1]
	}
	return *link
}
