package all

import (
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/file"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
)

const metadataPrefix = "metadata."

var (
	readMetadata = connector.Field{Name: metadataPrefix + connector.AnyName, Type: connector.Text, Doc: "The record metadata to read into the column. Metadata columns must come after all other columns.",
		Choices: []connector.Choice{{Name: "key"}, {Name: "timestamp"}, {Name: "headers"}, {Name: "topic"}, {Name: "partition"}, {Name: "offset", Doc: "for a Weir topic, the message's sequence number"}}}
	writtenMetadata = connector.Field{Name: metadataPrefix + connector.AnyName, Type: connector.Text, Doc: "The record metadata to set from the column. Metadata columns must come after all other columns.",
		Choices: []connector.Choice{{Name: "timestamp"}, {Name: "headers"}}}
)

var fileMetadata = connector.Field{Name: metadataPrefix + connector.AnyName, Type: connector.Text, Doc: "The file metadata to read into the column. Metadata columns must come after all other columns.",
	Choices: []connector.Choice{{Name: string(file.MetaPath)}, {Name: string(file.MetaName)}, {Name: string(file.MetaSize)}, {Name: string(file.MetaTime)}, {Name: string(file.MetaFolder), Doc: "the value from a partition directory named COLUMN=value/"}}}

// metadataOf finds the columns that are a topic's metadata, and gives the others.
func metadataOf(spec connector.Spec, v connector.Values, rows *schema.Schema) (own *schema.Schema, of []jetstream.Metadata, err error) {
	return behind(spec, v, rows, jetstream.Metadata.Check)
}

// behind finds the columns that are metadata of some kind, and gives the others.
func behind[M ~string](spec connector.Spec, v connector.Values, rows *schema.Schema, check func(M, *schema.Type) error) (own *schema.Schema, of []M, err error) {
	if rows == nil {
		return nil, nil, nil
	}
	first := len(rows.Fields)
	for i := range rows.Fields {
		f := &rows.Fields[i]
		option := metadataPrefix + f.Name
		m := M(v.Text(option))
		switch {
		case m == "" && of != nil:
			return nil, nil, spec.Fault(metadataPrefix+rows.Fields[first].Name, "this metadata column comes before column %s; move it after all value columns", f.Name)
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
		return nil, nil, spec.Fault(metadataPrefix+rows.Fields[0].Name, "at least one column must not be a metadata column")
	}
	own, err = schema.New(rows.Fields[:first]...)
	return own, of, err
}
