package deploy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/avro"
	"github.com/weirstream/weir/platform/record/format/protobuf"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var (
	// readingOptions select or decode the records of a source, in addition to formatoptions.ReadFields.
	readingOptions = []string{
		"start", "start_offsets", "start_millis", "topic_pattern", "isolation", "snapshot",
		"format", "message", "header", "key_format", "key_columns", "key_prefix", "value_fields",
	}
	// exemptOptions are among formatoptions.ReadFields. The order of fields is compared by column, and a truncate event stops a
	// job instead of changing its rows.
	exemptOptions = []string{"fields", "on_truncate"}
	// defaultValues are the spellings of an option that are equivalent to omitting it.
	defaultValues = map[string][]string{
		"start": {"", "earliest", "start", "initial"}, "ignore_bad_values": {"false"}, "any_text": {"false"}, "empty_text": {"false"},
		"isolation": {"read_committed"},
	}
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
	names := slices.Clone(readingOptions)
	if is.HasSeveralTopics() {
		names = append(names, "topic")
	}
	for _, f := range formatoptions.ReadFields {
		names = append(names, f.Name)
	}
	replanned := from.PlanVersion != to.PlanVersion
	at := slices.IndexFunc(names, func(name string) bool {
		// Plan versions set different options to read empty CSV fields.
		implicit := name == "empty_text" || name == "null" && (was.Options[name] == nil || is.Options[name] == nil)
		return !slices.Contains(exemptOptions, name) && (!replanned || !implicit) && optionValue(was, name) != optionValue(is, name)
	})
	switch {
	case at >= 0:
		return "option " + names[at]
	case movesCSVFields(before, after, to.PlanVersion != 0 && !replanned):
		return "the order of CSV fields"
	}
	now := lineage.OutputSchema(after, 0)
	columns := slices.DeleteFunc(lineage.OutputSchema(before, 0).Names(), func(name string) bool { return now.Index(name) < 0 })
	for _, prefix := range []string{"", "key_"} {
		if decodesDifferently(was, is, prefix, columns) {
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
	case before == after:
		return false
	case strings.HasPrefix(format, "protobuf"):
		return protobuf.DecodesDifferently(before, after, message, columns)
	case prefix != "" || formats.TellsChanges(format): // the fields have other names, or are nested in an envelope
		columns = nil
	}
	return avro.DecodesDifferently(before, after, columns, formats.IsFramed(format) || is.Options["path"] != nil)
}

// optionValue identifies the effective value of an option.
func optionValue(c lineage.Connector, name string) string {
	value := c.Options[name]
	switch {
	case name == "format" && value == nil:
		path, _ := c.Options["path"].(string)
		value = cmp.Or(formats.OfFile(path), "json")
	case slices.Contains(defaultValues[name], strings.ToLower(fmt.Sprint(value))):
		value = nil
	}
	return lineage.Fingerprint(value)
}

// movesCSVFields reports whether a source reads a column from another position of a CSV record without a header. Without the
// fields option, the positions are those of the columns if columnsAreFields is set.
func movesCSVFields(before, after *jobgraph.Operator, columnsAreFields bool) bool {
	var positions [2][]string
	for i, o := range []*jobgraph.Operator{before, after} {
		c := lineage.ConnectorOf(o)
		fields, _ := c.Options["fields"].(string)
		switch {
		case optionValue(c, "format") != lineage.Fingerprint("csv") || c.Options["header"] == "yes":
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
