// Package projection decodes single records of a source with a subset of its columns.
package projection

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/csv"
	"github.com/weirstream/weir/platform/record/recordmeta"
	"github.com/weirstream/weir/platform/record/rowdecoder"
)

// Layout describes the records of a source. It provides the hooks Project and Recover.
type Layout struct {
	Rows     *schema.Schema      // all columns
	Metadata []recordmeta.Column // the last columns of Rows
	Value    *schema.Schema      // the columns that are stored in the value; can be nil
	Format   string
	Options  format.Options
	// OriginPrefix precedes the name of the topic in connector.Raw.Topic.
	OriginPrefix string
	NewDecoder   func(name string, columns *schema.Schema, o format.Options) (format.Decoder, error)
}

// Project implements connector.Projector. The columns must be in the order of Rows.
func (l *Layout) Project(columns *schema.Schema) connector.Projection {
	var metadata []recordmeta.Column
	for _, f := range columns.Fields {
		if at := l.Rows.Index(f.Name) - (l.Rows.Len() - len(l.Metadata)); at >= 0 {
			metadata = append(metadata, l.Metadata[at])
		}
	}
	first := columns.Len() - len(metadata)
	newDecoder := func(lenient bool) *rowdecoder.Decoder {
		if d := l.decoder(columns.Fields[:first], lenient); d != nil {
			return rowdecoder.New(batch.NewBuilder(columns), d, rowdecoder.Config{Metadata: metadata})
		}
		return nil
	}
	strict, lenient := newDecoder(l.Options.Lenient), sync.OnceValue(func() *rowdecoder.Decoder { return newDecoder(true) })
	if strict == nil {
		return nil
	}
	return func(r *connector.Raw) *batch.Batch {
		d := strict
		if r.Lenient {
			d = lenient()
		}
		if d == nil {
			return nil
		}
		d.SetTopic(strings.TrimPrefix(r.Topic, l.OriginPrefix), r.Partition)
		if d.Decode(&format.Record{Key: r.Key, Value: r.Value, TimeMicros: r.TimeMicros, Headers: r.Headers}, connector.Offset{Sequence: r.Sequence}) != nil {
			return nil
		}
		rows := d.Finish("", 0)
		rows.Origin = nil // the caller knows where the record was read
		return rows
	}
}

// Recover implements connector.SourceHooks.Recover.
func (l *Layout) Recover(context.Context, *connector.Raw) error {
	if slices.Contains(l.Metadata, recordmeta.Headers) || l.Format == "raw" && l.Rows.Index("headers") >= 0 {
		return errors.New("the table reads the record's headers, which a dead letter does not contain")
	}
	return nil
}

// decoder returns nil if the fields cannot be decoded on their own.
func (l *Layout) decoder(fields []schema.Field, lenient bool) format.Decoder {
	o := l.Options
	o.Warn, o.Lenient = nil, lenient
	if l.Format == "csv" && o.Fields == "" && l.Value != nil {
		o.Fields, o.Header = strings.Join(l.Value.Names(), ";"), cmp.Or(o.Header, csvHeader(l.Value.Names(), o.Delimiter))
	}
	// Otherwise the columns define the encoding.
	byName := o.Fields != "" || o.Schema != "" || strings.Contains(l.Format, "json") || formats.IsFramed(l.Format)
	columns, err := schema.New(fields...)
	if err != nil || !byName && len(fields)+len(l.Metadata) < l.Rows.Len() {
		return nil
	}
	if d, err := l.NewDecoder(l.Format, columns, o); err == nil {
		return d
	}
	return nil
}

func csvHeader(names []string, delimiter string) string {
	separator, _ := csv.CheckDelimiter(delimiter) // the source has validated it
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	return strings.Join(quoted, string([]byte{separator}))
}

// Columns returns the named columns in the order of rows, or nil if there are none.
func Columns(rows *schema.Schema, names []string) *schema.Schema {
	fields := slices.DeleteFunc(slices.Clone(rows.Fields), func(f schema.Field) bool { return !slices.Contains(names, f.Name) })
	if columns, err := schema.New(fields...); err == nil && len(fields) > 0 {
		return columns
	}
	return nil
}
