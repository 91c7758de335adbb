package deploy

import (
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/lineage"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// encoding describes what a reader must know to decode the records of a sink, apart from the name of the format.
type encoding struct {
	sink    lineage.Connector
	layout  string
	columns []schema.Field
	// retracts is set for a changelog format, in which a retraction must repeat the values of its row.
	retracts bool
}

func encodingOf(sink *jobgraph.Operator) (e encoding) {
	e.sink = lineage.ConnectorOf(sink)
	settings := e.sink.Settings()
	columns, err := schema.Parse(sink.Inputs[0])
	if err != nil {
		return e
	}
	e.columns = columns.Fields
	var parts []any
	switch format := settings.Text("format"); {
	case formats.TellsChanges(format):
		e.retracts = true
	case format == "csv":
		parts = append(parts, columns.Names())
	case !formats.HasSchema(format), formats.IsFramed(format): // each record names its fields or its schema
	case settings.Has("schema"):
		parts = append(parts, settings.Text("schema"), settings.Text("message"))
	default:
		parts = append(parts, sink.Inputs[0])
	}
	e.layout = lineage.Fingerprint(parts...)
	return e
}

// continues reports whether records in this encoding can follow those in an earlier one.
func (e encoding) continues(old encoding) bool {
	var common []schema.Field
	for i := range old.columns {
		was := &old.columns[i]
		at := slices.IndexFunc(e.columns, func(f schema.Field) bool { return f.Name == was.Name })
		if at < 0 && old.retracts || at >= 0 && changesValues(&was.Type, &e.columns[at].Type, old.retracts) {
			return false
		}
		if at >= 0 && was.Type.Kind == e.columns[at].Type.Kind {
			common = append(common, *was)
		}
	}
	return e.layout == old.layout && maps.Equal(e.optionsFor(common), old.optionsFor(common))
}

// optionsFor returns the options that determine the encoding of some columns, apart from those in the layout.
func (e encoding) optionsFor(columns []schema.Field) map[string]string {
	options := e.sink.SettingsFor(&schema.Schema{Fields: columns}).With(significantRoles...)
	for _, name := range []string{"format", "schema", "message"} { // their effect depends on the format
		delete(options, name)
	}
	return options
}

// changesValues reports whether a new column type renames nested fields or, if exact is set, can encode a value differently.
func changesValues(from, to *schema.Type, exact bool) bool {
	switch {
	case from.Kind.Nested():
		return strings.ReplaceAll(from.String(), "?", "") != strings.ReplaceAll(to.String(), "?", "") // nullability does not matter
	case from.Kind.Integer() && to.Kind.Integer():
		return exact && to.Kind.Width() < from.Kind.Width()
	}
	return exact && (from.Kind != to.Kind || from.Scale != to.Scale)
}
