package parquet

import (
	encoding "encoding/binary"
	"slices"

	pq "github.com/parquet-go/parquet-go"
	pqformat "github.com/parquet-go/parquet-go/format"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// timestampSlack covers the rounding of a timestamp to the precision of its column, in microseconds.
const timestampSlack = 1_000_000

// Restrict implements valuerange.Restricter. It skips the row groups whose statistics exclude a range, and filters the others.
func (r *rows) Restrict(ranges []valuerange.Range) {
	groups := r.file.Metadata().RowGroups
	r.skipped = map[int64]bool{}
	for _, wanted := range ranges {
		at := slices.IndexFunc(r.parts, func(n node) bool {
			return n.path == wanted.Column && (n.do == int32s || n.do == int64s || n.do == text)
		})
		if at < 0 {
			continue
		}
		r.filter.add(&r.parts[at], wanted)
		column := r.file.Root().Column(wanted.Column)
		for i := range groups {
			if column.Index() >= len(groups[i].Columns) {
				continue
			}
			low, high, ok := valueBounds(column, &groups[i].Columns[column.Index()].MetaData.Statistics, r.parts[at].column.Kind)
			if ok && (high < wanted.Min || low > wanted.Max) {
				r.skipped[int64(i)] = true
			}
		}
	}
}

// valueBounds returns bounds on the values of a signed column chunk, as they are read into a column of the given kind.
func valueBounds(column *pq.Column, s *pqformat.Statistics, kind schema.Kind) (low, high int64, ok bool) {
	low, hasLow := plainInteger(s.MinValue)
	high, hasHigh := plainInteger(s.MaxValue)
	if !hasLow || !hasHigh {
		return 0, 0, false
	}
	switch l := logical(column).(type) {
	case nil, *pqformat.IntType:
		return low, high, valuerange.IsInteger(kind)
	case *pqformat.DateType:
		return low, high, kind == schema.Date32
	case *pqformat.TimestampType:
		const limit = 1 << 52 // larger values would overflow
		switch l.Unit.Value.(type) {
		case *pqformat.MilliSeconds:
			ok, low, high = low > -limit && high < limit, low*1000, high*1000
		case *pqformat.MicroSeconds:
			ok = low > -limit && high < limit
		default:
			ok, low, high = true, low/1000, high/1000
		}
		return low - timestampSlack, high + timestampSlack, ok && (kind == schema.Timestamp || kind == schema.DateTime)
	}
	return 0, 0, false
}

func plainInteger(b []byte) (int64, bool) {
	switch len(b) {
	case 4:
		return int64(int32(encoding.LittleEndian.Uint32(b))), true
	case 8:
		return int64(encoding.LittleEndian.Uint64(b)), true
	}
	return 0, false
}
