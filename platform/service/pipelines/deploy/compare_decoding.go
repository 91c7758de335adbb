package deploy

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/avro"
	"github.com/weirstream/weir/platform/record/format/protobuf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var (
	// significantRoles are those of the options that determine the rows at a location, apart from their keys.
	significantRoles = []connector.Role{connector.RoleUndeclared, connector.RoleSelection, connector.RoleEncoding}
	// readingRoles are those of the options that determine which rows a source or a lookup returns.
	readingRoles = append([]connector.Role{connector.RoleKey}, significantRoles...)
	// columnOptions are the format options that SQL derives from the columns. They are compared column by column.
	columnOptions = []string{"schema", "key_schema", "fields", "field_types"}
)

// readingChanges describes the first change that makes a source produce other rows from the records that it has already
// read. It returns an empty string if there is none.
func readingChanges(from, to *jobgraph.Graph, sources ...string) (change string) {
	for _, source := range sources {
		change = cmp.Or(change, readingChange(from, to, source))
	}
	return change
}

func readingChange(from, to *jobgraph.Graph, source string) string {
	_, before, existed := from.Operator(source)
	_, after, exists := to.Operator(source)
	if !existed || !exists {
		return ""
	}
	was, is := lineage.ConnectorOf(before), lineage.ConnectorOf(after)
	columns := commonColumns(lineage.OutputSchema(before, 0), lineage.OutputSchema(after, 0))
	earlier, later := readingSettings(was, columns), readingSettings(is, columns)
	if option := earlier.Changed(later, readingRoles...); option != "" {
		return "option " + option
	}
	if movesCSVFields(before, after, to.SQL && !from.KeptOperators) {
		return "the order of CSV fields"
	}
	for _, prefix := range []string{"", "key_"} {
		if decodesDifferently(was, is, prefix, columns.Names()) {
			return "option " + prefix + "schema"
		}
	}
	return ""
}

// decodesDifferently reports whether a changed schema of values or keys produces other values for the columns of a source.
func decodesDifferently(was, is lineage.Connector, prefix string, columns []string) bool {
	before, _ := was.Options[prefix+"schema"].(string)
	after, _ := is.Options[prefix+"schema"].(string)
	format, _ := is.Options[prefix+"format"].(string)
	message, _ := is.Options["message"].(string)
	switch {
	case before == after, format == formats.FramedJSON: // only a sink uses the JSON Schema in the options
		return false
	case strings.HasPrefix(format, "protobuf"):
		return protobuf.DecodesDifferently(before, after, message, columns)
	case prefix != "" || formats.TellsChanges(format): // the fields have other names, or are nested in an envelope
		columns = nil
	}
	return avro.DecodesDifferently(before, after, columns, formats.IsFramed(format) || is.Options["path"] != nil)
}

// readingSettings returns the settings of a source without those that are compared column by column.
func readingSettings(c lineage.Connector, columns *schema.Schema) connector.Settings {
	s := c.SettingsFor(columns)
	maps.DeleteFunc(s, func(name string, _ connector.Setting) bool {
		return slices.Contains(columnOptions, name) || strings.HasPrefix(name, formatoptions.MetadataPrefix)
	})
	s["format"] = connector.Setting{Role: connector.RoleEncoding, Value: formatOf(c)}
	return s
}

func formatOf(c lineage.Connector) string {
	format, _ := c.Options["format"].(string)
	path, _ := c.Options["path"].(string)
	return cmp.Or(format, formats.OfFile(path), "json")
}

// commonColumns returns the columns of a whose names are also in b.
func commonColumns(a, b *schema.Schema) *schema.Schema {
	common, err := schema.New(slices.DeleteFunc(slices.Clone(a.Fields), func(f schema.Field) bool { return b.Index(f.Name) < 0 })...)
	if err != nil {
		return &schema.Schema{}
	}
	return common
}

// movesCSVFields reports whether a source reads a column from another position of a CSV record without a header. Without the
// fields option, the positions are those of the columns if columnsAreFields is set.
func movesCSVFields(before, after *jobgraph.Operator, columnsAreFields bool) bool {
	var positions [2][]string
	for i, o := range []*jobgraph.Operator{before, after} {
		c := lineage.ConnectorOf(o)
		fields, _ := c.Options["fields"].(string)
		switch {
		case formatOf(c) != "csv" || c.Options["header"] == "yes":
			return false
		case fields != "":
			positions[i] = strings.Split(fields, ";")
		case columnsAreFields || c.Options["path"] == nil:
			positions[i] = lineage.OutputSchema(o, 0).Names()
		}
	}
	return slices.ContainsFunc(lineage.OutputSchema(after, 0).Names(), func(name string) bool {
		was, is := slices.Index(positions[0], name), slices.Index(positions[1], name)
		return was >= 0 && is >= 0 && was != is
	})
}
