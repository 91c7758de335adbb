package aggfunc

import (
	"math"
	"math/bits"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/int128"
)

// minRowsPerGroup is the average from which a batch of inserts is summarized.
const minRowsPerGroup = 4

// summaries aggregates a batch of inserts in small arrays, and then updates each accumulator once. Consecutive
// aggregates over the same column share one pass over its rows.
type summaries struct {
	rows    []int64 // by group
	passing []int64 // by group: the rows that a filter accepts
	filter  filterBits
	column  int // that values describes, or -1
	values  []summary
	sums    []int64 // by group; see addDecimals
}

// summary describes the 64-bit integers of one group.
type summary struct {
	sum      int128.Int
	min, max int64
}

// summarizer is a function that can add the summary of one or more values.
type summarizer interface {
	addSummary(acc []byte, count int64, s *summary)
}

func (meanOfBigInts) addSummary(acc []byte, count int64, s *summary) {
	bump(acc, count)
	sum, _ := loadWide(acc[valuesBytes:]).Add(s.sum)
	storeWide(acc[valuesBytes:], sum)
}

func (e quickExtreme) addSummary(acc []byte, _ int64, s *summary) {
	if e.max {
		e.take(acc, int128.Of(s.max))
	} else {
		e.take(acc, int128.Of(s.min))
	}
}

func zeroed[T any](s []T, n int) []T {
	s = slices.Grow(s[:0], n)[:n]
	clear(s)
	return s
}

// addRowCounts starts a batch.
func (s *summaries) addRowCounts(r *Rows) {
	rows := zeroed(s.rows, len(r.Accs))
	for _, g := range r.Groups {
		rows[g]++
	}
	s.rows, s.column = rows, -1
	addCounts(r.Accs, 0, rows)
}

func addCounts(accs [][]byte, offset int, counts []int64) {
	for g, n := range counts {
		if n > 0 {
			bump(accs[g][offset:], n)
		}
	}
}

// add adds the batch to a call, or reports false if the call requires the individual rows.
func (s *summaries) add(c *call, r *Rows) bool {
	if _, all := c.function.(countRows); all {
		s.passing = zeroed(s.passing, len(r.Accs))
		countAccepted(s.passing, r.Groups, r.Rows, s.filter.of(&r.Columns[c.filter]))
		addCounts(r.Accs, c.offset, s.passing)
		return true
	}
	if sum, ok := c.function.(sumDecimals); ok && c.filter < 0 {
		return s.addDecimals(sum, c.offset, r)
	}
	f, ok := c.function.(summarizer)
	if !ok || c.filter >= 0 {
		return false
	}
	col := &r.Columns[c.over]
	if kind := col.Type.Kind; kind.Width() != 8 || kind == schema.Float64 || col.HasNulls() {
		return false
	}
	if s.column != c.over {
		s.column, s.values = c.over, zeroed(s.values, len(r.Accs))
		summarize(s.values, r.Groups, r.Rows, col.Int64s())
	}
	for g, n := range s.rows {
		if n > 0 {
			f.addSummary(r.Accs[g][c.offset:], n, &s.values[g])
		}
	}
	return true
}

// addDecimals sums decimals in 64 bits. It reports false if a value is NULL, or so large that a sum could overflow.
func (s *summaries) addDecimals(f sumDecimals, offset int, r *Rows) bool {
	col := &r.Columns[f.column]
	if col.HasNulls() {
		return false
	}
	s.sums = zeroed(s.sums, len(r.Accs))
	sums, values, rows := s.sums, col.Decimals(), r.Rows[:len(r.Groups)]
	var high, magnitudes int64
	for i, g := range r.Groups {
		v := int128.Load(&values[rows[i]])
		low := int64(v.Lo)
		sums[g] += low
		high, magnitudes = high|(v.Hi^low>>63), magnitudes|(low^low>>63)
	}
	if high != 0 || bits.Len64(uint64(magnitudes))+bits.Len(uint(len(rows))) > 63 {
		return false
	}
	for g, n := range s.rows {
		if n > 0 {
			f.addSum(r.Accs[g][offset:], n, int128.Of(sums[g]))
		}
	}
	return true
}

func countAccepted(counts []int64, groups []uint32, rows []int32, accepted []uint8) {
	rows = rows[:len(groups)]
	for i, g := range groups {
		counts[g] += int64(accepted[rows[i]])
	}
}

func summarize(out []summary, groups []uint32, rows []int32, values []int64) {
	for g := range out {
		out[g].min, out[g].max = math.MaxInt64, math.MinInt64
	}
	rows = rows[:len(groups)]
	for i, g := range groups {
		s, v := &out[g], values[rows[i]]
		lo, carry := bits.Add64(s.sum.Lo, uint64(v), 0)
		hi, _ := bits.Add64(uint64(s.sum.Hi), uint64(v>>63), carry)
		s.sum.Lo, s.sum.Hi, s.min, s.max = lo, int64(hi), min(s.min, v), max(s.max, v)
	}
}

// filterBits expands the bits of a filter to bytes, which are cheaper to index.
type filterBits []uint8

// of returns 1 for each physical row in which the filter is TRUE, and otherwise 0.
func (f *filterBits) of(filter *frame.Column) []uint8 {
	const ones = 0x0101010101010101
	n := (filter.Length + 7) / 8
	out := slices.Grow((*f)[:0], 8*n)[:8*n]
	for i, b := range filter.Values[:n] {
		if filter.Validity != nil {
			b &= filter.Validity[i]
		}
		// Byte k keeps bit k, which the addition carries to the byte's highest bit.
		store(out[8*i:], int64((uint64(b)*ones&0x8040201008040201+0x7f*ones)>>7&ones))
	}
	*f = out
	return out
}
