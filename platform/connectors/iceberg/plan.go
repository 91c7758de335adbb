package iceberg

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/parquet"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// plan describes how rows are converted to the files of a table.
type plan struct {
	rows    *schema.Schema // of the input
	columns *schema.Schema // of files: with the table's types
	ids     []parquet.ID
	types   map[int]typ // of the table's columns, by field ID
	parts   []part
	of      prepared // without files

	room []byte
}

// part is a partition field of the table.
type part struct {
	at int // the index of the input column, or -1 if there is none
	transform
	source typ
}

// prepared holds the files for a snapshot, and the schema and spec with which they were written.
type prepared struct {
	Schema int    `json:"schema"`
	Spec   int    `json:"spec"`
	Files  []made `json:"files"`
	// Table is the UUID of the table, and Columns the schema of the files. Older transactions have neither.
	Table   string `json:"table,omitempty"`
	Columns string `json:"columns,omitempty"`
	// Input is the schema of the sink's rows. Older transactions lack it.
	Input string `json:"input,omitempty"`
	// Keys is the list of the encoded values of the Key columns whose earlier rows are deleted.
	Key  []string `json:"key,omitempty"`
	Keys []byte   `json:"keys,omitempty"`

	filter *keyFilter
}

// made describes a Parquet file.
type made struct {
	Rows      int64       `json:"rows"`
	Size      int64       `json:"size"`
	Partition []byte      `json:"partition,omitempty"` // see singleValues
	Columns   []madeField `json:"columns"`
	Groups    []int64     `json:"groups"` // the offsets of the row groups

	path string
}

type madeField struct {
	ID           int    `json:"id"`
	Bytes        int64  `json:"bytes"`
	Values       int64  `json:"values"`
	Nulls        int64  `json:"nulls,omitempty"`
	Lower, Upper []byte `json:",omitempty"`
}

// planOf maps the columns of rows to a table.
func planOf(rows *schema.Schema, m *metadata) (*plan, error) {
	spec, err := m.spec(m.DefaultPartitionSpec())
	if err != nil {
		return nil, err
	}
	p := &plan{rows: rows, types: map[int]typ{}, of: prepared{Schema: m.CurrentSchema().ID, Spec: m.DefaultPartitionSpec()}}
	fields, ids, err := fit(rows.Fields, m.columns, "")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	if p.columns, err = schema.New(fields...); err != nil {
		return nil, fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	p.ids, p.of.Table, p.of.Columns = ids, m.uuid, p.columns.String()
	p.of.Input = rows.String()
	typesOf(m.columns, p.types)
	for _, f := range spec {
		by := part{at: -1, transform: parseTransform(f.Transform.String()), source: typ{Name: "int"}}
		if at := slices.IndexFunc(m.columns, func(c column) bool { return c.ID == f.SourceID() }); at >= 0 {
			by.at, by.source = rows.Index(m.columns[at].Name), m.columns[at].Type
		} else if by.name != void {
			return nil, fmt.Errorf("%w: partition field %s must be based on a top-level column", connector.ErrPermanent, f.Name)
		}
		if !by.takes(by.source) {
			return nil, fmt.Errorf("%w: the partition transform %s is not supported for a column of type %s", connector.ErrPermanent, f.Transform, by.source)
		}
		p.parts = append(p.parts, by)
	}
	return p, nil
}

// typesOf collects the types of columns, including nested ones, by field ID.
func typesOf(columns []column, into map[int]typ) {
	for _, c := range columns {
		into[c.ID] = c.Type
		typesOf(c.Type.Parts, into)
	}
}

// key appends the partition of a row. Each field is the length of its single value plus one, followed by the value. 0 means null.
func (p *plan) key(dst []byte, cols []frame.Column, row int) []byte {
	for i := range p.parts {
		by := &p.parts[i]
		if by.at < 0 || by.name == void || cols[by.at].Null(row) {
			dst = append(dst, 0)
			continue
		}
		p.room = by.appendValue(p.room[:0], by.source, &cols[by.at], row)
		dst = appendValue(dst, p.room)
	}
	return dst
}

// invalidRows returns the rows with a value that does not fit a uuid or fixed column, or a partition field.
func (p *plan) invalidRows(b *batch.Batch) (invalid []connector.RefusedRow) {
	if !slices.ContainsFunc(p.ids, parquet.ID.HasFixed) && !slices.ContainsFunc(p.parts, part.truncatesNumber) {
		return nil
	}
	for i := range b.Len() {
		row := b.Row(i)
		if batch.TakesBack(b.Kind(row)) { // only its key is used
			continue
		}
		if err := p.checkRow(b.Columns, row); err != nil {
			invalid = append(invalid, connector.RefusedRow{Row: row, Why: err})
		}
	}
	return invalid
}

func (p *plan) checkRow(cols []frame.Column, row int) error {
	for at, id := range p.ids {
		if err := id.Check(&cols[at], row); err != nil {
			return fmt.Errorf("column %q: %w", p.rows.Fields[at].Name, err)
		}
	}
	for _, by := range p.parts {
		if by.truncatesNumber() && !cols[by.at].Null(row) && p.overflows(by, &cols[by.at], row) {
			return fmt.Errorf("column %q: the result of the partition transform %s overflows %s", p.rows.Fields[by.at].Name, by.transform, by.source)
		}
	}
	return nil
}

// overflows reports whether truncating a number, which rounds down, leaves the range of its partition field.
func (p *plan) overflows(by part, c *frame.Column, row int) bool {
	if by.source.Name != decimalType {
		v, least := c.IntAt(row), int64(-1)<<(8*by.source.width()-1)
		return v < least+sqlvalue.FloorMod(v, by.width)
	}
	// A manifest has room for the column's digits and a sign bit, in whole bytes.
	size := int(math.Ceil((float64(by.source.Precision)*math.Log2(10) + 1) / 8))
	p.room = by.appendValue(p.room[:0], by.source, c, row)
	return len(p.room) > size
}

func (p part) truncatesNumber() bool {
	return p.at >= 0 && p.name == truncate && (p.source.Name == decimalType || p.source.width() > 0)
}

// maxPartitions bounds the files of a commit.
const maxPartitions = 10_000

// files encodes buffered rows as one file per partition.
func (p *plan) files(rows []byte) (files []made, contents [][]byte, err error) {
	if len(rows) == 0 {
		return nil, nil, nil
	}
	partitions := map[string][]byte{"": rows}
	if len(p.parts) > 0 {
		if partitions, err = p.divide(rows); err != nil {
			return nil, nil, err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(partitions)) { // so that equal rows produce equal transactions
		f, content, err := p.encode(func(write func(*batch.Batch) error) error { return rowbuffer.Each(partitions[key], p.rows, write) })
		if err != nil {
			return nil, nil, err
		}
		f.Partition = []byte(key)
		files, contents = append(files, f), append(contents, content)
	}
	return files, contents, nil
}

// divide distributes rows to their partitions.
func (p *plan) divide(rows []byte) (map[string][]byte, error) {
	partitions, of := map[string][]byte{}, map[string][]int32{}
	var key []byte
	err := rowbuffer.Each(rows, p.rows, func(b *batch.Batch) error {
		for i := range b.Len() {
			key = p.key(key[:0], b.Columns, i)
			if some, ok := of[string(key)]; ok {
				of[string(key)] = append(some, int32(i))
			} else {
				of[string(key)] = []int32{int32(i)}
			}
		}
		for key, some := range of {
			if len(some) == 0 {
				continue
			}
			v := b.Retain().View()
			copy(v.Select(len(some)), some)
			partitions[key] = rowbuffer.Append(partitions[key], v)
			v.Release()
			of[key] = some[:0]
		}
		if len(partitions) > maxPartitions {
			return fmt.Errorf("%w: a single commit would write to more than %d partitions: partition by a column with fewer distinct values, or by time", connector.ErrPermanent, maxPartitions)
		}
		return nil
	})
	return partitions, err
}

// encode returns a file with the batches that each passes to write. They must have no selection.
func (p *plan) encode(each func(write func(*batch.Batch) error) error) (f made, content []byte, err error) {
	var out bytes.Buffer
	w := parquet.NewNumberedWriter(&out, p.columns, p.ids)
	err = each(func(b *batch.Batch) error {
		if invalid := p.invalidRows(b); len(invalid) > 0 { // they were buffered for a table that has since been replaced
			return fmt.Errorf("%w: %w", connector.ErrPermanent, invalid[0].Why)
		}
		f.Rows += int64(b.Len())
		return w.Write(b.Columns, b.Len())
	})
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return f, nil, err
	}
	columns, groups := w.Statistics()
	f.Size, f.Groups = int64(out.Len()), groups
	for _, c := range columns {
		told := madeField{ID: c.Number, Bytes: c.Bytes, Values: c.Values, Nulls: c.Nulls}
		told.Lower, told.Upper = p.types[c.Number].bounds(c.Least, c.Most)
		f.Columns = append(f.Columns, told)
	}
	return f, out.Bytes(), nil
}
