package datagen

import (
	"math"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

// sequence returns a generator that counts from start to end.
func (m *maker) sequence(path string, t *schema.Type) (value, int, error) {
	least, most := int64(math.MinInt64), int64(math.MaxInt64)
	scale := int64(1)
	var put func(to *frame.ColumnBuilder, n int64)
	width := t.Kind.Width()
	switch k := t.Kind; {
	case k == schema.Utf8:
		var text []byte
		put = func(to *frame.ColumnBuilder, n int64) {
			text = strconv.AppendInt(text[:0], n, 10)
			to.AppendBytes(text)
		}
		width = 16
	case k == schema.Float32:
		least, most = -1<<24, 1<<24 // the range in which it represents every integer
		put = func(to *frame.ColumnBuilder, n int64) { to.AppendFloat32(float32(n)) }
	case k == schema.Float64:
		least, most = -1<<53, 1<<53
		put = func(to *frame.ColumnBuilder, n int64) { to.AppendFloat64(float64(n)) }
	case k == schema.Decimal && t.Scale < maxDigits:
		for range t.Scale {
			scale *= 10
		}
		most = 1
		for range min(t.Precision, maxDigits) - t.Scale {
			most *= 10
		}
		most--
		least = -most
		put = func(to *frame.ColumnBuilder, n int64) {
			n *= scale
			to.AppendDecimal(n>>63, uint64(n))
		}
	case k.Integer():
		least, most = limits(t)
		put = func(to *frame.ColumnBuilder, n int64) { to.AppendInt(n) }
	default:
		return nil, 0, spec.Fault(path+".kind", "cannot generate a sequence for a column of type %s; use %s", t, random)
	}
	start, _, err := m.number(path+".start", 0, least, most)
	if err != nil {
		return nil, 0, err
	}
	end, given, err := m.number(path+".end", most, start, most)
	if err != nil {
		return nil, 0, err
	}
	if rows := uint64(end) - uint64(start); rows < math.MaxInt64 { // otherwise the sequence is effectively unbounded
		m.last = min(m.last, rows+1)
	}
	m.ends = m.ends || given
	return func(to *frame.ColumnBuilder, row, _ uint64, _ int64) { put(to, int64(uint64(start)+row)) }, width, nil
}
