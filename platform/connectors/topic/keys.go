package topic

import (
	"cmp"
	"encoding/json"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/recordmeta"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// RecordKeys returns the key reader of a topic source with the given options. Without names, it reads the primary key, and
// is nil if the source has none.
func RecordKeys(options json.RawMessage, rows *schema.Schema, names ...string) (keys jetstream.RecordKeys, err error) {
	v, err := sourceSpec.Read(options)
	if err != nil {
		return nil, err
	}
	own, metadata, err := formatoptions.SplitMetadata(sourceSpec, v, rows, recordmeta.Column.Check)
	if err != nil {
		return nil, err
	}
	if newKeys := keyReaders(layoutOf(v, rows, own, metadata), names...); newKeys != nil {
		keys = newKeys()
	}
	return keys, nil
}

func layoutOf(v connector.Values, rows, own *schema.Schema, metadata []recordmeta.Column) *projection.Layout {
	return &projection.Layout{
		Rows: rows, Metadata: metadata, Value: own, Format: cmp.Or(v.Text("format"), "json"),
		Options: formatoptions.WithKey(v, own), NewDecoder: formats.NewDecoder,
	}
}

// keyReaders returns a constructor for the result of RecordKeys, or nil.
func keyReaders(l *projection.Layout, names ...string) func() jetstream.RecordKeys {
	if len(names) == 0 {
		names = l.Options.Key
	}
	columns := projection.Columns(l.Rows, names)
	if columns == nil {
		return nil
	}
	return func() jetstream.RecordKeys {
		decode := l.Project(columns)
		if decode == nil {
			decode = l.Project(l.Rows)
		}
		if decode == nil {
			return func(*connector.Raw) []string { return nil }
		}
		return func(r *connector.Raw) (keys []string) {
			b := decode(r)
			if b == nil {
				return nil
			}
			defer b.Release()
			for row := range b.Len() {
				var encoded []byte
				for _, name := range names {
					encoded = key.AppendColumn(encoded, &b.Columns[b.Schema.Index(name)], row, key.Inner)
				}
				keys = append(keys, string(encoded))
			}
			return keys
		}
	}
}
