package boundaries

import (
	"encoding/binary"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// codec is another implementation of a format, for the columns of one table.
type codec struct {
	format  string
	options format.Options // for Weir
	encode  func(model.Row) []byte
	// decode returns the row of a record, or all rows of a text file.
	decode func([]byte) ([]model.Row, error)
}

// newCodec returns a codec. If weirWrites is not set, it can use features that Weir only reads.
type newCodec func(g sample.Generator, tb *table, weirWrites bool) codec

func (c codec) encodeAll(tb *table) [][]byte {
	return mapSlice(tb.rows, func(_ int, row model.Row) []byte { return c.encode(row) })
}

func (c codec) decodeAll(t *testing.T, records [][]byte) (rows []model.Row) {
	for _, record := range records {
		decoded, err := c.decode(record)
		if err != nil {
			t.Fatalf("Weir wrote the invalid record %.300q: %v", record, err)
		}
		rows = append(rows, decoded...)
	}
	return rows
}

// decode returns the transfer in which Weir decodes a codec's records.
func decode(create newCodec) transfer {
	return func(_ *testing.T, g sample.Generator, tb *table) outcome {
		c := create(g, tb, false)
		return decodeRecords(c.format, c.options, tb.schema(), c.encodeAll(tb))
	}
}

func decodeRecords(name string, o format.Options, s *schema.Schema, records [][]byte) (out outcome) {
	o.Warn = func(warning string) { out.warnings = append(out.warnings, warning) }
	d, err := formats.NewDecoder(name, s, o)
	if err != nil {
		return outcome{err: err}
	}
	b := batch.NewBuilder(s)
	for _, value := range records {
		kinds, record := []batch.Kind{batch.Insert}, &format.Record{Value: value}
		if changes, ok := d.(format.Changes); ok {
			kinds, err = changes.DecodeChanges(b, record)
		} else {
			err = d.Decode(b, record)
		}
		if err != nil {
			out.rejected, kinds = append(out.rejected, err.Error()), nil
		}
		for _, kind := range kinds {
			b.EndChange(batch.NoTime, kind)
		}
	}
	if b.Len() > 0 {
		out.add(b.Finish("", 0))
	}
	return out
}

// add appends the rows of a batch, which can be nil, and releases it.
func (out *outcome) add(b *batch.Batch) {
	if b == nil {
		return
	}
	defer b.Release()
	for i := range b.Len() {
		c := sample.Change{Kind: b.Kind(b.Row(i)), Row: sample.RowAt(b.Columns, b.Row(i))}
		if out.changes = append(out.changes, c); !batch.TakesBack(c.Kind) {
			out.rows = append(out.rows, c.Row)
		}
	}
}

// encode returns the transfer in which a codec decodes Weir's records.
func encode(create newCodec) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		c := create(g, tb, true)
		records, err := encodeRecords(c.format, c.options, tb.schema(), tb.rows)
		return outcome{rows: c.decodeAll(t, records), err: err}
	}
}

func encodeRecords(name string, o format.Options, s *schema.Schema, rows []model.Row) ([][]byte, error) {
	e, err := formats.NewEncoder(name, s, o)
	if err != nil {
		return nil, err
	}
	b := sample.Batch(s, sample.Changes(batch.Insert, rows))
	defer b.Release()
	return mapSlice(rows, func(i int, _ model.Row) []byte { return e.Append(nil, b.Columns, i) }), nil
}

// bytesOf returns the bytes of a string or a binary value, or nil for NULL.
func bytesOf(v model.Value) []byte {
	switch v := v.(type) {
	case string:
		return []byte(v)
	case model.Binary:
		return []byte(v)
	}
	return nil
}

// A raw record has no room for the index of its row, so raw rows are transferred one at a time.

func decodeRaw(_ *testing.T, _ sample.Generator, tb *table) (out outcome) {
	for _, row := range tb.rows {
		one := decodeRecords("raw", format.Options{}, must(schema.New(tb.schema().Fields[1])), [][]byte{bytesOf(row[1])})
		for _, decoded := range one.rows {
			out.rows = append(out.rows, model.Row{row[0], decoded[0]})
		}
		out.rejected, out.err = append(out.rejected, one.rejected...), one.err
	}
	return out
}

func encodeRaw(_ *testing.T, _ sample.Generator, tb *table) (out outcome) {
	for _, row := range tb.rows {
		records, err := encodeRecords("raw", format.Options{}, must(schema.New(tb.schema().Fields[1])), []model.Row{row[1:]})
		if err != nil {
			return outcome{err: err}
		}
		out.rows = append(out.rows, model.Row{row[0], parseBare(tb.outside[1], string(records[0]))})
	}
	return out
}

// parseBare is sample.Parse for systems that store bytes as they are.
func parseBare(t model.Type, text string) model.Value {
	if t.Is(model.Bytes) {
		return model.Binary(text)
	}
	return sample.Parse(t, text)
}

// registry contains one schema under every ID.
type registry format.Schema

func (r registry) Find(int32) (format.Schema, error) { return format.Schema(r), nil }

// schemaID is the ID of the first schema in a registrytest.Server.
const schemaID = 100

// confluentHeader precedes the records of a registered schema.
func confluentHeader(id int) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))
}
