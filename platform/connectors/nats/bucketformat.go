package nats

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/rowkey"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// The headers of a message that deletes a key. Clients set the first, and the server sets the second.
const (
	operationHeader = "KV-Operation"
	markerHeader    = "Nats-Marker-Reason"
)

func isTombstone(h nats.Header) bool {
	operation := h.Get(operationHeader)
	return operation == "DEL" || operation == "PURGE" || h.Get(markerHeader) != ""
}

// validKey matches the keys that NATS clients accept.
var validKey = lazyregexp.New(`^[-/=\w]+(\.[-/=\w]+)*$`)

func keyText(column *frame.Column, row int) []byte {
	if column.Type.Kind.VarLen() {
		return column.BytesAt(row)
	}
	return scalar.AppendKeyText(nil, column, row)
}

// subjectOf returns the subject of a row's key. Only its last column can contain dots, so that keys are unambiguous.
func (b *bucket) subjectOf(of *batch.Batch, key []int, row int) (string, error) {
	subject := []byte(b.prefix)
	for i, at := range key {
		if of.Columns[at].Null(row) {
			return "", fmt.Errorf("key column %s is NULL", b.key[i])
		}
		text := keyText(&of.Columns[at], row)
		if !validKey.Match(text) || i < len(key)-1 && bytes.ContainsRune(text, '.') {
			return "", fmt.Errorf("invalid value %.200q in key column %s: expected letters, digits and the characters -/=_, with dots only inside the last column", text, b.key[i])
		}
		subject = append(append(subject, text...), '.')
	}
	if len(subject) > maxSubject {
		return "", fmt.Errorf("the key's subject is %d bytes long, but the limit is %d", len(subject), maxSubject)
	}
	return string(subject[:len(subject)-1]), nil
}

func (b *bucket) newEncoder() (format.Encoder, error) {
	split, err := rowkey.NewSplit(b.own, b.key, "", b.format == "raw")
	if err != nil {
		return nil, err
	}
	if split.Value == nil {
		return nil, bucketSinkSpec.Fault("format", "the raw format requires a column named value that is not part of the key")
	}
	values, err := formats.NewEncoder(b.format, split.Value, b.options)
	return split.ValueEncoder(values), err
}

// part decodes some columns of a row.
type part struct {
	format.Decoder // nil if none of the columns are read
	row            *batch.Builder
	columns        []int
}

// entryDecoder decodes the entries of a bucket. The record's key is the subject.
type entryDecoder struct {
	prefix string
	parts  []part        // one for each key column, and then the value
	kind   [1]batch.Kind // of the next record; only batch.UpdateAfter has a value
}

func (b *bucket) newDecoder() (*entryDecoder, error) {
	d := &entryDecoder{prefix: b.prefix, parts: make([]part, len(b.key)+1), kind: [1]batch.Kind{batch.UpdateAfter}}
	fields := make([][]schema.Field, len(d.parts))
	for column, f := range b.own.Fields {
		i := slices.Index(b.key, f.Name)
		if i < 0 {
			i = len(b.key)
		}
		fields[i], d.parts[i].columns = append(fields[i], f), append(d.parts[i].columns, column)
	}
	for i := range d.parts {
		if fields[i] == nil {
			continue
		}
		columns, err := schema.New(fields[i]...)
		if err == nil && i < len(b.key) {
			d.parts[i].Decoder, err = rowkey.NewTextDecoder(columns, rowkey.Raw, format.Options{})
		} else if err == nil {
			d.parts[i].Decoder, err = newDecoder(b.format, columns, b.options)
		}
		if err != nil {
			return nil, connector.InvalidConfig(err)
		}
		d.parts[i].row = batch.NewBuilder(columns)
	}
	return d, nil
}

func (b *bucket) newRows(d format.Decoder) rows {
	return newRows("nats-kv:"+b.name, b.columns, d, b.metadata, false)
}

// DecodeChanges implements format.Changes.
func (d *entryDecoder) DecodeChanges(b *batch.Builder, r *format.Record) ([]batch.Kind, error) {
	if err := d.Decode(b, r); err != nil {
		return nil, err
	}
	return d.kind[:], nil
}

// Decode implements format.Decoder.
func (d *entryDecoder) Decode(b *batch.Builder, r *format.Record) error {
	key, value := bytes.TrimPrefix(r.Key, []byte(d.prefix)), &d.parts[len(d.parts)-1]
	texts := bytes.SplitN(key, []byte("."), len(d.parts)-1)
	valid := len(texts) == len(d.parts)-1
	for i := 0; valid && i < len(texts); i++ {
		if p := &d.parts[i]; p.Decoder != nil { // with two spellings of a value, two keys would share a row
			valid = p.append(b, &format.Record{Value: texts[i]}) == nil && bytes.Equal(keyText(b.Rows.View(p.columns[0]), b.Len()), texts[i])
		}
	}
	var err error
	switch {
	case !valid:
		err = &format.Error{Reason: fmt.Sprintf("key %.200q does not match the key columns", key)}
	case d.kind[0] != batch.UpdateAfter:
		for _, column := range value.columns {
			b.Column(column).AppendNull()
		}
	case value.Decoder != nil:
		err = value.append(b, r)
	}
	if err != nil {
		b.Cancel()
	}
	return err
}

func (p *part) append(to *batch.Builder, r *format.Record) error {
	defer p.row.Reset()
	if err := p.Decode(p.row, r); err != nil {
		return err
	}
	for i, column := range p.columns {
		to.Column(column).AppendFrom(p.row.Rows.View(i), 0)
	}
	return nil
}
