package all

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// Text describes a connector's record format, so that a file can replace the connector.
type Text struct {
	Key     string          // the value of the key option
	Format  string          // json if the columns are typed
	Header  textfile.Header // whether CSV has a header row
	Options format.Options
}

// File returns the options for reading a file in place of a source.
func (t Text) File() textfile.Options {
	return textfile.Options{Format: t.Format, Header: t.Header, Said: t.Options, Encoding: t.Options.Encoding}
}

// SourceText returns the format of a source, whose options must be valid.
func SourceText(kind string, options json.RawMessage) (Text, error) {
	spec, err := SourceSpec(kind)
	if err != nil {
		return Text{}, err
	}
	// CSV rows in a topic have no header, but a file that replaces the topic can have one.
	return textOf(kind, spec, options, textfile.HeaderIfNamed)
}

// SinkText returns the format of a sink, whose options must be valid.
func SinkText(kind string, options json.RawMessage) (Text, error) {
	spec, err := SinkSpec(kind)
	if err != nil {
		return Text{}, err
	}
	return textOf(kind, spec, options, textfile.NoHeader)
}

func textOf(kind string, spec connector.Spec, options json.RawMessage, header textfile.Header) (Text, error) {
	v, err := spec.Read(options)
	if err != nil {
		return Text{}, err
	}
	t := Text{Format: v.Text("format"), Key: v.Text("key"), Header: header, Options: formatoptions.Of(v)}
	if kind == File {
		t.Format, t.Header = file.FormatOf(v), textfile.Header(v.Text("header"))
		if spec.Kind == file.Connector.Source.Spec.Kind {
			t.Header = file.SourceHeader(v)
		}
	}
	if t.Format == "" || t.Format == formatoptions.Columns || formats.HasSchema(t.Format) || formats.IsTable(t.Format) {
		t.Options.Schema, t.Options.Message = "", ""
		t.Format = "json"
	}
	return t, nil
}
