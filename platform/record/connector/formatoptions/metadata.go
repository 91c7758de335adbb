package formatoptions

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// MetadataPrefix starts the options that map a column to metadata.
const MetadataPrefix = "metadata."

// The metadata options of topics.
var (
	ReadMetadata = connector.Field{Name: MetadataPrefix + connector.AnyName, Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record metadata to read into the column. Metadata columns must come after all other columns.",
		Choices: []connector.Choice{{Name: "key"}, {Name: "timestamp"}, {Name: "headers"}, {Name: "topic"}, {Name: "partition"}, {Name: "offset", Doc: "for a Weir topic, the message's sequence number"}}}
	WriteMetadata = connector.Field{Name: MetadataPrefix + connector.AnyName, Type: connector.Text, Role: connector.RoleEncoding, Doc: "The record metadata that the column's value is written to. Metadata columns must come after all other columns.",
		Choices: []connector.Choice{{Name: "timestamp"}, {Name: "headers"}}}
)

// SplitMetadata returns the value columns, and the metadata that each of the remaining columns contains.
func SplitMetadata[M ~string](spec connector.Spec, v connector.Values, rows *schema.Schema, check func(M, *schema.Type) error) (own *schema.Schema, of []M, err error) {
	if rows == nil {
		return nil, nil, nil
	}
	first := len(rows.Fields)
	for i := range rows.Fields {
		f := &rows.Fields[i]
		option := MetadataPrefix + f.Name
		m := M(v.Text(option))
		switch {
		case m == "" && of != nil:
			return nil, nil, spec.Fault(MetadataPrefix+rows.Fields[first].Name, "this metadata column comes before column %s; move it after all value columns", f.Name)
		case m == "":
			continue
		case of == nil:
			first = i
		}
		if err := check(m, &f.Type); err != nil {
			return nil, nil, spec.Fault(option, "%v", err)
		}
		of = append(of, m)
	}
	if of == nil {
		return rows, nil, nil
	}
	if first == 0 {
		return nil, nil, spec.Fault(MetadataPrefix+rows.Fields[0].Name, "at least one non-metadata column is required")
	}
	own, err = schema.New(rows.Fields[:first]...)
	return own, of, err
}

// CheckNoMetadataInKey rejects a key that includes a metadata column. rows are the columns without the metadata columns.
func CheckNoMetadataInKey(spec connector.Spec, v connector.Values, rows *schema.Schema, key []string) error {
	for _, name := range key {
		if rows != nil && rows.Index(name) < 0 && v.Has(MetadataPrefix+name) {
			return spec.Fault("key", "metadata column %s cannot be part of the key; if keys are unique only within a topic, define one table per topic and combine the tables with UNION ALL", name)
		}
	}
	return nil
}
