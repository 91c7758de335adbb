package datagen

import (
	"context"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// Value appends one value. It must depend only on its seed and on the time of its row, in microseconds.
type Value func(to *frame.ColumnBuilder, seed uint64, at int64) error

// Generator returns the values of the scalar at an option path, such as fields.id or fields.tags.element.
type Generator func(path string, t *schema.Type) (Value, error)

// customValueBytes is the assumed size of a custom value.
const customValueBytes = 64

// NewSource returns a source of custom values with the pacing, splits and positions of datagen, and whether it is bounded.
// The options are RateFields, fields.#.null_rate and fields.#.length. Lists and maps have one element by default.
func NewSource(v connector.Values, columns *schema.Schema, values Generator) (src connector.Source, bounded bool, err error) {
	s, err := newSource(v, columns, values)
	if err != nil {
		return nil, false, err
	}
	return s, s.ends, nil
}

func (m *maker) generated(path string, seed uint64, t *schema.Type) (value, int, error) {
	generate, err := m.custom(path, t)
	return func(to *frame.ColumnBuilder, _, key uint64, at int64) {
		if m.err == nil {
			m.err = generate(to, mix(seed+key*step), at)
		}
	}, customValueBytes, err
}

// lookup generates one row for every key.
type lookup struct {
	*maker
	key  []int // the columns of the key
	text []byte
}

// NewLookup returns a lookup whose values depend only on the key and, for times, on the clock.
func NewLookup(v connector.Values, key []string, columns *schema.Schema, values Generator) (connector.Lookup, error) {
	m, err := newMaker(&source{columns: columns, values: v, custom: values, seed: uint64(v.Number("seed"))})
	if err != nil {
		return nil, err
	}
	l := &lookup{maker: m}
	for _, name := range key {
		l.key = append(l.key, columns.Index(name))
	}
	return l, nil
}

// Find implements connector.Lookup.
func (l *lookup) Find(_ context.Context, keys *batch.Batch) (rows *batch.Batch, of []int32, err error) {
	now := time.Now().UnixMicro()
	for i := range keys.Len() {
		row := keys.Row(i)
		l.text = l.text[:0]
		for c := range keys.Columns {
			l.text = append(scalar.AppendText(l.text, &keys.Columns[c], row), 0)
		}
		number := xxhash.Sum64(l.text)
		for at := range l.columns {
			if c, k := &l.columns[at], slices.Index(l.key, at); k >= 0 {
				c.to.AppendFrom(&keys.Columns[k], row)
			} else {
				c.append(c.to, number, number, now)
			}
		}
		if l.err != nil {
			l.builder.Reset()
			return nil, nil, connector.InvalidConfig(l.err)
		}
		l.builder.EndRow(batch.NoTime)
		of = append(of, int32(i))
	}
	return l.builder.Finish("", 0), of, nil
}

// Close does nothing.
func (*lookup) Close() error { return nil }
