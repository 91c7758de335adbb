package datagen

import (
	"math"
	"math/bits"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The kinds of columns.
const (
	random   = "random"
	sequence = "sequence"
)

// maker generates rows from their numbers.
type maker struct {
	builder *batch.Builder
	columns []column
	width   int    // approximate size of a row in bytes
	last    uint64 // the number of rows in the sequences
	ends    bool   // one of them has an end

	custom Generator
	err    error // the first error of a custom value

	values connector.Values
	used   map[string]bool // options of columns
}

// column generates the values of a column or of one of its nested fields.
type column struct {
	to     *frame.ColumnBuilder
	make   value
	seed   uint64
	nulls  uint64 // a draw below it is a null
	always bool   // all are null
}

// value appends a value. The row's time is at; key is the row's number, or within a
// list also the element's, so that each has its own draws.
type value func(to *frame.ColumnBuilder, row, key uint64, at int64)

func newMaker(s *source) (*maker, error) {
	m := &maker{builder: batch.NewBuilder(s.columns), last: math.MaxInt64, values: s.values, custom: s.custom, used: map[string]bool{}}
	for i, f := range s.columns.Fields {
		c, width, err := m.column("fields."+f.Name, s.seed, &f.Type)
		if err != nil {
			return nil, err
		}
		c.to = m.builder.Column(i)
		m.columns, m.width = append(m.columns, c), m.width+width
	}
	if m.width > maxRowBytes {
		return nil, spec.Fault("fields", "a row has about %d MiB, but the limit is %d MiB: reduce the length of its strings and lists", m.width>>20, maxRowBytes>>20)
	}
	for _, name := range s.values.Given() {
		if path, ok := strings.CutPrefix(name, "fields."); ok && !m.used[name] && s.custom == nil {
			return nil, spec.Fault(name, "%s", m.why(path, s.columns))
		}
	}
	return m, nil
}

// why returns the reason why no column has used an option.
func (m *maker) why(path string, columns *schema.Schema) string {
	for _, f := range columns.Fields {
		if strings.HasPrefix(path, f.Name+".") {
			return "does not apply to a column of type " + f.Type.String() + " with this kind of generator"
		}
	}
	name := path[:strings.LastIndex(path, ".")]
	why := "unknown column " + strconv.Quote(name)
	if near := connector.Nearest(name, columns.Names()); near != "" {
		return why + ": did you mean " + strconv.Quote(near) + "?"
	}
	return why + ": the columns are " + strings.Join(columns.Names(), ", ")
}

// row generates a row.
func (m *maker) row(n uint64, at int64) {
	for i := range m.columns {
		c := &m.columns[i]
		c.append(c.to, n, n, at)
	}
	if m.err == nil {
		m.builder.EndRow(at)
	}
}

func (c *column) append(to *frame.ColumnBuilder, row, key uint64, at int64) {
	if c.nulls != 0 && (c.always || mix(^c.seed+key*step) < c.nulls) {
		to.AppendNull()
		return
	}
	c.make(to, row, key, at)
}

// column reads the options of a column and of its nested fields.
func (m *maker) column(path string, seed uint64, t *schema.Type) (column, int, error) {
	c := column{seed: mix(seed ^ xxhash.Sum64String(path))}
	if text, ok := m.option(path + ".null_rate"); ok {
		rate, err := strconv.ParseFloat(text, 64)
		if err != nil || !(rate >= 0 && rate <= 1) {
			return c, 0, spec.Fault(path+".null_rate", "invalid value %s: expected a number from 0 to 1", text)
		}
		if rate > 0 && !t.Nullable {
			return c, 0, spec.Fault(path+".null_rate", "the column has type %s, which is not nullable: remove NOT NULL, or append ? to the type in a pipeline file", t)
		}
		if c.always = rate == 1; c.always {
			c.nulls = 1
		} else {
			c.nulls = uint64(math.Ldexp(rate, 64))
		}
	}
	var width int
	var err error
	kind, _ := m.option(path + ".kind")
	switch {
	case m.custom != nil && !t.Kind.Nested():
		c.make, width, err = m.generated(path, c.seed, t)
	case kind == sequence:
		c.make, width, err = m.sequence(path, t)
	default:
		c.make, width, err = m.random(path, c.seed, t)
	}
	return c, width, err
}

func (m *maker) option(name string) (text string, given bool) {
	m.used[name] = true
	return m.values.Text(name), m.values.Has(name)
}

const step = 0x9e3779b97f4a7c15

// mix is the finalizer of splitmix64, which maps nearby numbers to distant ones.
func mix(z uint64) uint64 {
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// within maps a draw to [0, span). A span of 0 means the whole range.
func within(draw, span uint64) uint64 {
	if span == 0 {
		return draw
	}
	hi, _ := bits.Mul64(draw, span)
	return hi
}

// unit maps a draw to [0, 1).
func unit(draw uint64) float64 { return float64(draw>>11) * 0x1p-53 }
