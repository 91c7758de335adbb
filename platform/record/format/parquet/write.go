package parquet

import (
	stdbinary "encoding/binary"
	"errors"
	"io"
	"slices"

	pq "github.com/parquet-go/parquet-go"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/typed"
	"github.com/weirstream/weir/platform/record/int128"
)

// Writer writes a file with snappy compression and dictionary encoding for repeated strings.
type Writer struct {
	out       *pq.GenericWriter[any]
	fields    []writing
	leaves    []leafID
	values    [][]pq.Value // by leaf, of the current rows
	unchecked []int        // by leaf, the bytes of strings since the last forced page; see writeLeaf
	room      []byte       // buffer for their long decimals and UUIDs
	err       error
}

// writing is a node of the file's schema.
type writing struct {
	do       step
	optional bool
	leaf     int // index of its first leaf
	leaves   int
	rep      int // of elements
	size     int // in bytes, of a long decimal
	parts    []writing
}

// group keeps its fields in their order.
type group struct {
	pq.Group
	fields []pq.Field
}

func (g group) Fields() []pq.Field { return g.fields }

func groupOfFields(names []string, nodes []pq.Node) pq.Node {
	g := group{Group: pq.Group{}}
	for i, name := range names {
		g.Group[name] = nodes[i]
	}
	sorted := g.Group.Fields()
	for _, name := range names {
		for _, f := range sorted {
			if f.Name() == name {
				g.fields = append(g.fields, f)
			}
		}
	}
	return g
}

// NewWriter starts a file for a schema's rows.
func NewWriter(out io.Writer, s *schema.Schema, o format.Options) (*Writer, error) {
	if o.Schema != "" {
		return nil, errors.New("format parquet does not support the schema option, because the schema is derived from the columns")
	}
	return NewNumberedWriter(out, s, nil), nil
}

// maxDictionary limits the size of a column's dictionary, so that strings that do not repeat are stored directly.
const maxDictionary = 1 << 20

// NewNumberedWriter starts a file whose columns have field IDs. All values must pass ID.Check.
func NewNumberedWriter(out io.Writer, s *schema.Schema, ids []ID) *Writer {
	w := &Writer{}
	root, fields := w.group(s.Fields, ID{Parts: ids}, 0)
	w.fields, w.unchecked = fields, make([]int, len(w.values))
	w.out = pq.NewGenericWriter[any](out, pq.NewSchema("row", root), pq.Compression(&pq.Snappy), pq.DataPageVersion(1), pq.CreatedBy("weir", "1", ""), pq.DictionaryMaxBytes(maxDictionary))
	return w
}

func (w *Writer) group(fields []schema.Field, id ID, rep int) (pq.Node, []writing) {
	var names []string
	var nodes []pq.Node
	var parts []writing
	for i := range fields {
		n, part := w.node(&fields[i].Type, id.part(i), rep)
		names, nodes, parts = append(names, fields[i].Name), append(nodes, n), append(parts, part)
	}
	return groupOfFields(names, nodes), parts
}

// node builds the schema node of a column. rep is the number of enclosing lists.
func (w *Writer) node(t *schema.Type, id ID, rep int) (n pq.Node, part writing) {
	part = writing{optional: t.Nullable, leaf: len(w.values)}
	switch t.Kind {
	case schema.Struct:
		part.do = structure
		n, part.parts = w.group(t.Fields, id, rep)
	case schema.List:
		part.do, part.rep, part.parts = list, rep+1, make([]writing, 1)
		n, part.parts[0] = w.node(t.Elem, id.part(0), rep+1)
		n = pq.List(n)
	case schema.Map:
		part.do, part.rep, part.parts = mapping, rep+1, make([]writing, 2)
		var key, value pq.Node
		key, part.parts[0] = w.node(t.Key, id.part(0), rep+1)
		value, part.parts[1] = w.node(t.Elem, id.part(1), rep+1)
		n = pq.Map(key, value)
	default:
		w.values, w.leaves = append(w.values, nil), append(w.leaves, leafID{id.Number, rep > 0})
		switch n, part.do = scalarNode(t); {
		case id.UUID:
			n, part.do = pq.UUID(), uuid
		case id.Length > 0:
			n, part.do = pq.Leaf(pq.FixedLenByteArrayType(id.Length)), binary
		}
		part.size = decimalBytes(t.Precision)
	}
	part.leaves = len(w.values) - part.leaf
	if t.Nullable {
		n = pq.Optional(n)
	}
	return id.on(n), part
}

// The maximum precisions of decimals that fit in 32-bit and 64-bit integers.
const (
	digitsOf32 = 9
	digitsOf64 = 18
)

// decimalBytes returns the number of bytes that a decimal with the given precision requires.
func decimalBytes(digits int) int { return typed.PutBigEndian(new([16]byte), int128.Pow10(digits)) }

func scalarNode(t *schema.Type) (pq.Node, step) {
	switch t.Kind {
	case schema.Bool:
		return pq.Leaf(pq.BooleanType), boolean
	case schema.Int8, schema.Int16, schema.Int32:
		return pq.Int(8 * t.Kind.Width()), int32s
	case schema.Float32:
		return pq.Leaf(pq.FloatType), floats
	case schema.Float64:
		return pq.Leaf(pq.DoubleType), doubles
	case schema.Decimal:
		switch {
		case t.Precision <= digitsOf32:
			return pq.Decimal(t.Scale, t.Precision, pq.Int32Type), uint32s
		case t.Precision <= digitsOf64:
			return pq.Decimal(t.Scale, t.Precision, pq.Int64Type), uint64s
		}
		return pq.Decimal(t.Scale, t.Precision, pq.FixedLenByteArrayType(decimalBytes(t.Precision))), decimal
	case schema.Utf8:
		return pq.Encoded(pq.String(), &pq.RLEDictionary), text
	case schema.Binary:
		return pq.Leaf(pq.ByteArrayType), text
	case schema.Date32:
		return pq.Date(), int32s
	case schema.Time:
		return pq.TimeAdjusted(pq.Microsecond, false), int64s
	case schema.Timestamp:
		return pq.Timestamp(pq.Microsecond), int64s
	case schema.DateTime:
		return pq.TimestampAdjusted(pq.Microsecond, false), int64s
	}
	return pq.Int(64), int64s
}

// Write implements format.TableWriter.
func (w *Writer) Write(cols []frame.Column, rows int) error {
	if w.err != nil {
		return w.err
	}
	w.room = w.room[:0]
	for i := range w.values {
		w.values[i] = w.values[i][:0]
	}
	for i := range w.fields {
		if n := &w.fields[i]; n.do < list {
			w.flat(n, &cols[i], rows)
			continue
		}
		for row := range rows {
			w.value(&w.fields[i], &cols[i], row, 0, 0)
		}
	}
	for i, c := range w.out.ColumnWriters() {
		if w.err = w.writeLeaf(i, c); w.err != nil {
			return w.err
		}
	}
	return nil
}

// writeLeaf writes the collected values of a leaf. The library checks the size of a dictionary only at the end of a page,
// and measures a page by its indexes. A page therefore also ends after maxDictionary bytes of strings, which keeps the
// dictionary below twice that size, plus one row.
func (w *Writer) writeLeaf(leaf int, c *pq.ColumnWriter) error {
	values, start := w.values[leaf], 0
	for i, v := range values {
		if w.unchecked[leaf] >= maxDictionary && v.RepetitionLevel() == 0 {
			if _, err := c.WriteRowValues(values[start:i]); err != nil {
				return err
			}
			if err := c.Flush(); err != nil {
				return err
			}
			start, w.unchecked[leaf] = i, 0
		}
		if v.Kind() == pq.ByteArray {
			w.unchecked[leaf] += len(v.ByteArray())
		}
	}
	_, err := c.WriteRowValues(values[start:])
	return err
}

// flat collects the values of a column that is not nested.
func (w *Writer) flat(n *writing, c *frame.Column, rows int) {
	values := slices.Grow(w.values[n.leaf], rows)[:rows]
	w.values[n.leaf] = values
	def := 0
	if n.optional {
		def = 1
	}
	for i := range values {
		if n.optional && c.Null(i) {
			values[i] = pq.NullValue().Level(0, 0, n.leaf)
			continue
		}
		values[i] = w.scalar(n, c, i).Level(0, def, n.leaf)
	}
}

func (w *Writer) add(leaf, rep, def int, v pq.Value) {
	w.values[leaf] = append(w.values[leaf], v.Level(rep, def, leaf))
}

// empty adds a null entry to every leaf of a node.
func (w *Writer) empty(n *writing, rep, def int) {
	for i := range n.leaves {
		w.add(n.leaf+i, rep, def, pq.NullValue())
	}
}

func (w *Writer) value(n *writing, c *frame.Column, i, rep, def int) {
	if n.optional {
		if c.Null(i) {
			w.empty(n, rep, def)
			return
		}
		def++
	}
	switch n.do {
	case structure:
		for k := range n.parts {
			w.value(&n.parts[k], &c.Children[k], i, rep, def)
		}
	case list, mapping:
		from, to := c.Span(i)
		if from == to {
			w.empty(n, rep, def)
			return
		}
		items := c.Children
		if n.do == mapping {
			items = c.Children[0].Children
		}
		for j := from; j < to; j++ {
			for k := range n.parts {
				w.value(&n.parts[k], &items[k], j, rep, def+1)
			}
			rep = n.rep
		}
	default:
		w.add(n.leaf, rep, def, w.scalar(n, c, i))
	}
}

func (w *Writer) scalar(n *writing, c *frame.Column, i int) pq.Value {
	switch n.do {
	case boolean:
		return pq.BooleanValue(c.Bool(i))
	case int32s:
		return pq.Int32Value(int32(c.IntAt(i)))
	case floats:
		return pq.FloatValue(float32(c.FloatAt(i)))
	case doubles:
		return pq.DoubleValue(c.FloatAt(i))
	case uint32s, uint64s, decimal:
		hi, lo := c.Decimal(i)
		switch n.do {
		case uint32s:
			return pq.Int32Value(int32(lo))
		case uint64s:
			return pq.Int64Value(int64(lo))
		}
		// Values made earlier keep the memory that room had before it grew.
		from := len(w.room)
		w.room = stdbinary.BigEndian.AppendUint64(w.room, uint64(hi))
		w.room = stdbinary.BigEndian.AppendUint64(w.room, lo)
		return pq.FixedLenByteArrayValue(w.room[from+16-n.size:])
	case uuid:
		w.room = appendUUID(w.room, c.BytesAt(i))
		return pq.FixedLenByteArrayValue(w.room[len(w.room)-uuidBytes:])
	case binary:
		return pq.FixedLenByteArrayValue(c.BytesAt(i))
	case text:
		return pq.ByteArrayValue(c.BytesAt(i))
	}
	return pq.Int64Value(c.IntAt(i))
}

// Close implements format.TableWriter.
func (w *Writer) Close() error {
	if w.err != nil {
		return w.err
	}
	return w.out.Close()
}
